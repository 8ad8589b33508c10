/**
 * Goal: a slave relays under mutual TLS and access control, and lends a client none of its rights.
 * Method: an elected pair in this process, and a least-privileged user.
 */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { parseBrokerConfig } from '../../../net/broker/options/broker-config.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import type { Credentials } from '../../../net/protocol/request-signature.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import { loadTls } from '../../../net/remoting/tls/load-tls.ts'
import { Issuer } from '../../helpers/certificates.ts'
import { LocalGroup } from '../../helpers/replicas/local-group.ts'
import { ROOT, SignedClient } from '../../helpers/secured-broker.ts'
import { until } from '../../helpers/until.ts'
import { LiveController } from '../controller/live-controller.ts'
import { MemoryGroupStore } from '../controller/memory-group-store.ts'
import { bodiesOf, GrpcClient } from './grpc-client.ts'

const SECURED = [
  'accessControl=enforce',
  `initAuthenticationUser=${JSON.stringify({ username: 'root', password: ROOT.secretKey })}`,
  'innerClientAuthenticationCredentials={"accessKey":"brokers","secretKey":"brokers-password"}',
  'controllerHeartBeatTimeoutMills=20000',
  'tls.server.mode=enforcing',
  'tls.server.need.client.auth=require',
  'tls.ha.enable=true',
]

test('a relayed client has the rights of its own user', { timeout: 90_000 }, async () => {
  await using issuer = await Issuer.make()
  const { certPath, keyPath } = await issuer.issue('broker', { alternative: 'IP:127.0.0.1' })
  const files = Object.entries({ certPath, keyPath, trustCertPath: issuer.caPath }).flatMap(
    ([key, path]) => [`tls.server.${key}=${path}`, `tls.client.${key}=${path}`],
  )
  const [ca, cert, key] = [issuer.caPath, certPath, keyPath].map((path) => readFileSync(path))
  const tls = { ca, cert, key }
  const permissive = await loadTls(parseBrokerConfig({ overrides: files }).config.tls, silentLogger)
  await using _files = { [Symbol.asyncDispose]: () => permissive.close() }
  await using controller = await LiveController.start(new MemoryGroupStore(), permissive.server)
  await using group = new LocalGroup({
    control: { controller: controller.address },
    brokerName: 'g',
    clusterName: 'c',
    settings: [...SECURED, ...files],
  })
  await group.startBroker('master')
  const { grpcPort } = await group.startBroker('slave')
  await until(async () => (await group.state())?.inSyncReplicas.length === 2)
  await using root = new SignedClient(group.member('master').address, ROOT, tls)
  await root.createTopic('Orders')
  const alice = await root.createUser('alice')
  await root.grant('alice', 'Allow Pub,Sub Topic:Orders', 'Allow Sub Group:billing')
  const connect = (credentials?: Credentials) =>
    new GrpcClient(`127.0.0.1:${grpcPort}`, { credentials, tls })

  using client = connect(alice)
  expect((await client.send('Orders', 'relayed')).status.code).toBe('OK')
  const [message] = await client.receive('billing', 'Orders')
  expect(bodiesOf([message])).toEqual(['relayed'])
  expect(await client.settle('AckMessage', 'billing', message)).toBe('OK')
  const route = () => client.route('Orders', 'JAVA')
  await expect
    .poll(async () => (await route()).messageQueues[0].broker.endpoints.addresses)
    .toHaveLength(2)

  expect((await client.send('Payroll', 'x')).status.code).toBe('UNAUTHORIZED')
  using unsigned = connect()
  expect((await unsigned.send('Orders', 'x')).status.code).toBe('UNAUTHORIZED')
  using uncertified = new GrpcClient(`127.0.0.1:${grpcPort}`, { credentials: alice, tls: { ca } })
  await expect(uncertified.send('Orders', 'x')).rejects.toThrow('gRPC status -1')
  await using direct = new SignedClient(group.member('master').address, alice, tls)
  expect((await direct.ask(RequestCode.OPEN_GRPC_RELAY)).code).toBe(ResponseCode.NO_PERMISSION)

  await root.demand(RequestCode.AUTH_DELETE_USER, { username: 'alice' })
  expect((await client.send('Orders', 'x')).status.code).toBe('UNAUTHORIZED')
})
