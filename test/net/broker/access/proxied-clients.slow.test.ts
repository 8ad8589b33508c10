/**
 * Goal: policies and messages have the address of a client behind a TCP load balancer.
 * Method: HAProxy with the PROXY protocol, and a user whose policy has a source address.
 */
import { once } from 'node:events'
import { connect } from 'node:net'
import { describe, expect, test } from 'vitest'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import type { Credentials } from '../../../../net/protocol/request-signature.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { parseAddress } from '../../../../net/remoting/address.ts'
import { Issuer } from '../../../helpers/certificates.ts'
import { startTcpProxy } from '../../../helpers/http2-proxy.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { SignedClient } from '../../../helpers/secured-broker.ts'
import { findProgram } from '../../../helpers/server-program.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { CLUSTER, ROOT, ROOT_SETTING, RunningShards } from '../../cli/shards/running-shards.ts'
import { type ClientOptions, GrpcClient } from '../../grpc/grpc-client.ts'

const ADMIN = { accessKey: ROOT.AGENA_ACCESS_KEY, secretKey: ROOT.AGENA_SECRET_KEY }
const ALICE: Credentials = { accessKey: 'alice', secretKey: 'alice-password' }
const [IPV4, IPV6] = ['192.0.2.7', '2001:db8::7']
const SECURED = ['accessControl=enforce', ROOT_SETTING, 'proxyProtocolHosts=127.0.0.1']
const VERSIONS = [
  { keywords: 'send-proxy', source: IPV4 },
  { keywords: 'send-proxy-v2', source: IPV4 },
  { keywords: 'send-proxy-v2 proxy-v2-options crc32c', source: IPV6 },
]

function start(folder: string, count: number | 'none', ...more: string[]): Promise<RunningShards> {
  return RunningShards.start(
    folder,
    count,
    ...[...SECURED, ...more].flatMap((one) => ['--set', one]),
  )
}

async function provision(running: RunningShards): Promise<void> {
  await running.admin('createUser', ...CLUSTER, '-u', 'alice', '-p', ALICE.secretKey)
  const policy = `-s User:alice -r Topic:T,Group:G -a Pub,Sub -d Allow -i ${IPV4},${IPV6}`
  await running.admin('createAcl', ...CLUSTER, ...policy.split(' '))
  await running.admin('updateTopic', ...CLUSTER, '-t', 'T', '-r', '1', '-w', '1')
}

async function sendByGrpc(address: string, options: ClientOptions = {}): Promise<string> {
  using client = new GrpcClient(address, { ...options, credentials: ALICE })
  return (await client.send('T', 'x')).status.code
}

describe.skipIf(findProgram('haproxy') === undefined)('behind HAProxy', () => {
  test.for([0, 2])('both ports know the client, with %i network threads', async (threadCount) => {
    using folder = temporaryFolder('proxied')
    await using issuer = await Issuer.make()
    const { certPath, keyPath } = await issuer.issue('broker', { alternative: 'IP:127.0.0.1' })
    const files = [`tls.server.certPath=${certPath}`, `tls.server.keyPath=${keyPath}`]
    await using running = await start(
      folder.path,
      'none',
      `networkThreads=${threadCount}`,
      ...files,
    )
    await provision(running)
    const [broker = ''] = running.brokers
    const [, grpc = ''] = await running.server.printed(/gRPC clients connect to (\S+)/)
    await using admin = new SignedClient(broker, ADMIN)
    for (const { keywords, source } of VERSIONS) {
      await using toBroker = await startTcpProxy(broker, keywords, source)
      await using toGrpc = await startTcpProxy(grpc, keywords, source)
      for (const options of [{}, { tls: { rejectUnauthorized: false } }]) {
        await using alice = new SignedClient(toBroker.address, ALICE, options.tls)
        // The second one can take the fast path.
        for (const body of ['x'.repeat(200_000), 'x']) {
          const { code, extFields } = await alice.send('T', body)
          expect(code).toBe(0)
          const wait = {
            queueOffset: extFields.get('queueOffset')!,
            sysFlag: 6,
            suspendTimeoutMillis: 9000,
          }
          const [stored] = messagesIn((await admin.pull('T', wait)).body)
          expect(parseAddress(stored!.bornHost).host).toBe(source)
        }
        expect(await sendByGrpc(toBroker.address, options)).toBe('OK')
        expect(await sendByGrpc(toGrpc.address, options)).toBe('OK')
      }
    }
    expect(running.server.stderr).not.toMatch(/rejected|failed/)
    await using direct = new SignedClient(broker, ALICE)
    expect((await direct.send('T', 'x')).code).toBe(ResponseCode.NO_PERMISSION)
    expect(await sendByGrpc(grpc)).toBe('UNAUTHORIZED')
  })

  test('a shard forwards calls under the address of the client', async () => {
    using folder = temporaryFolder('proxied')
    await using running = await start(folder.path, 2)
    await provision(running)
    await using toFirst = await startTcpProxy(running.brokers[0]!, 'send-proxy-v2', IPV4)
    await using toSecond = await startTcpProxy(running.brokers[1]!, 'send-proxy', IPV4)
    using first = new GrpcClient(toFirst.address, { credentials: ALICE })
    using second = new GrpcClient(toSecond.address, { credentials: ALICE })
    await second.send('T', 'x')
    const [message] = await second.receive('G', 'T')
    expect(await first.settle('AckMessage', 'G', message)).toBe('OK')
  })

  test('the protocol is off by default, and the setting is live', async () => {
    await using broker = await RunningStandalone.start()
    for (const target of [broker.server.brokerAddress, broker.server.grpcAddress!]) {
      await using proxy = await startTcpProxy(target, 'send-proxy', IPV4)
      await expect(sendByGrpc(proxy.address)).rejects.toThrow('gRPC status -1')
      await using _listed = await broker.change({ proxyProtocolHosts: '127.0.0.0/8' })
      expect(await sendByGrpc(proxy.address)).toBe('OK')
    }
  })

  test('a client cannot add a header of its own', async () => {
    await using broker = await RunningStandalone.start({ proxyProtocolHosts: ['0.0.0.0/0'] })
    for (const target of [broker.server.brokerAddress, broker.server.grpcAddress!]) {
      await using listed = await startTcpProxy(target, 'send-proxy', IPV4)
      await using own = await startTcpProxy(listed.address, 'send-proxy', IPV4)
      await expect(sendByGrpc(own.address)).rejects.toThrow('gRPC status -1')
    }
  })

  test('a port that serves only plain remoting takes the header too', async () => {
    const options = { proxyProtocolHosts: ['127.0.0.1'], grpcServerEnable: false }
    await using broker = await RunningStandalone.start(options)
    await using proxy = await startTcpProxy(broker.server.brokerAddress, 'send-proxy-v2', IPV4)
    await using client = new SignedClient(proxy.address, undefined)
    expect((await client.ask(RequestCode.GET_BROKER_CONFIG)).code).toBe(0)
  })
})

test('a connection with half a header ends after the idle time', async () => {
  await using broker = await RunningStandalone.start({
    proxyProtocolHosts: ['127.0.0.1'],
    idleMs: 1000,
  })
  for (const address of [broker.server.brokerAddress, broker.server.grpcAddress!]) {
    const socket = connect(parseAddress(address)).resume()
    socket.write('PROXY TCP4 ')
    await once(socket, 'close')
    expect(socket.bytesRead).toBe(0)
  }
})
