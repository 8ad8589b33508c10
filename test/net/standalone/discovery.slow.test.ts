/**
 * Brokers and clients find name servers and controllers behind a DNS name or an address server.
 * All of 127.0.0.0/8 is this host, so several servers can have the same port.
 */

import { readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { Controllers } from '../../../net/broker/failover/controllers.ts'
import { AdminClient } from '../../../net/client/admin/index.ts'
import { Producer, silentLogger } from '../../../net/client/index.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { createRequest, createResponse } from '../../../net/remoting/remoting-command.ts'
import { RemotingServer } from '../../../net/remoting/remoting-server.ts'
import type { RequestRoutes } from '../../../net/remoting/request-routes.ts'
import { NameServer, startStandalone } from '../../../net/standalone/index.ts'
import { runAgena } from '../../helpers/agena-process.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { Issuer } from '../../helpers/certificates.ts'
import { fakeDns } from '../../helpers/fake-dns.ts'
import { mockAddressServer } from '../../helpers/mock-address-server.ts'
import { until } from '../../helpers/until.ts'

const PATIENT = { logger: silentLogger, requestTimeoutMs: 15_000, sendTimeoutMs: 20_000 }
const MESSAGE = { topic: 'Orders', body: 'order 17' }

async function knowsBroker({ address }: NameServer): Promise<boolean> {
  await using admin = new AdminClient({ nameServers: [address] })
  return (await admin.brokers.list()).length === 1
}

test('a broker and a client follow a DNS name to new name servers', async () => {
  await using first = await NameServer.start({ host: '127.0.0.2', port: 0 })
  const { port } = first
  await using second = await NameServer.start({ host: '127.0.0.3', port })
  const records = { ns: ['127.0.0.2', '127.0.0.3'] }
  fakeDns(records)
  const nameServers = [`ns:${port}`]
  await using _ = await startStandalone({
    temporary: true,
    broker: { namesrvAddresses: nameServers },
  })
  for (const server of [first, second]) await until(() => knowsBroker(server))

  await using admin = new AdminClient({ nameServers, logger: silentLogger })
  await admin.nameServers.putValue({ namespace: 'shop', key: 'region', value: 'north' })
  for (const { address } of [first, second]) {
    await using one = new AdminClient({ nameServers: [address] })
    expect(await one.nameServers.value('shop', 'region')).toBe('north')
  }

  await using producer = await Producer.start({ ...PATIENT, nameServers, group: 'shop' })
  await producer.send(MESSAGE)
  await Promise.all([first.close(), second.close()])
  await using third = await NameServer.start({ host: '127.0.0.4', port })
  records.ns = ['127.0.0.4']
  await until(() => knowsBroker(third))
  expect((await producer.send({ ...MESSAGE, topic: 'Payments' })).status).toBe('SEND_OK')
})

test('TLS checks the DNS name, not the address that it was resolved to', async () => {
  await using issuer = await Issuer.make()
  const { certPath, keyPath } = await issuer.issue('ns')
  const tls = { serverCertPath: certPath, serverKeyPath: keyPath }
  await using server = await NameServer.start({
    host: '0.0.0.0',
    port: 0,
    accessControl: 'off',
    tls,
  })
  fakeDns({ ns: ['127.0.0.2', '127.0.0.3'], other: ['127.0.0.2', '127.0.0.3'] })
  const ca = await readFile(issuer.caPath)
  const brokersAt = async (name: string) => {
    const nameServers = [`${name}:${server.port}`]
    await using admin = new AdminClient({ nameServers, tls: { ca }, logger: silentLogger })
    return await admin.brokers.list()
  }
  expect(await brokersAt('ns')).toEqual([])
  await expect(brokersAt('other')).rejects.toMatchObject({ code: 'CLIENT_NAME_SERVER_UNREACHABLE' })
})

test('all controllers behind a name get heartbeats, also one that replaces them', async () => {
  const heard = new Set<string>()
  const routes: RequestRoutes = {
    route: (code) => (request, connection) => {
      if (code === RequestCode.BROKER_HEARTBEAT) heard.add(connection.localHost)
      return createResponse(request, 0, { remark: connection.localHost })
    },
  }
  await using first = await RemotingServer.listen({ host: '127.0.0.2' }, routes)
  await using second = await RemotingServer.listen({ host: '127.0.0.3', port: first.port }, routes)
  await using _ = await RemotingServer.listen({ host: '127.0.0.4', port: first.port }, routes)
  const records = { controller: ['127.0.0.2', '127.0.0.3'] }
  fakeDns(records)
  await using client = new RemotingClient()
  const group = { clusterName: 'cluster', brokerName: 'broker-a' }
  const controllers = new Controllers(client, [`controller:${first.port}`], group)
  const leader = () => controllers.ask(createRequest(1)).then(({ remark }) => remark, String)
  const beatUntil = (count: number) =>
    until(() => {
      controllers.beat({ brokerAddr: '127.0.0.1:1', brokerId: 1 }, () => undefined)
      return heard.size === count
    })
  await expect.poll(leader).toMatch(/^127\.0\.0\.[23]$/)
  await beatUntil(2)
  await Promise.all([first.close(), second.close()])
  records.controller = ['127.0.0.4']
  await beatUntil(3)
  await expect.poll(leader).toBe('127.0.0.4')
})

test('brokers, clients and commands use an address server that is down at first', async () => {
  await using first = await NameServer.start({ port: 0 })
  const mock = await mockAddressServer(first.address)
  mock.status = 503
  const nameServers = [mock.url]
  await using server = await startStandalone({
    temporary: true,
    broker: { namesrvAddresses: nameServers },
  })
  const unhealthy = await runAgena(['health', '--broker', server.brokerAddress])
  expect(unhealthy.stdout).toContain(`address server ${mock.url} failed: HTTP status 503`)
  await using admin = new AdminClient({ nameServers, logger: silentLogger })
  await expect(admin.masters()).rejects.toThrow(/no name server responded: .*HTTP status 503/)

  mock.status = 200
  await until(() => knowsBroker(first))
  await using producer = await Producer.start({ ...PATIENT, nameServers, group: 'shop' })
  await producer.send(MESSAGE)
  await using second = await NameServer.start({ port: 0 })
  mock.body = second.address
  await first.close()
  await until(() => knowsBroker(second))
  expect((await producer.send({ ...MESSAGE, topic: 'Payments' })).status).toBe('SEND_OK')
  const health = await callAgena(['health', '-n', mock.url])
  expect([health.exitCode, health.stdout]).toEqual([
    0,
    expect.stringMatching(/^healthy: 1 name server/),
  ])
})
