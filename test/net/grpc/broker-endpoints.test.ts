/** Goal: the addresses in a route, by endpoint, client and `grpcRoutes`. */
import { promises as dns } from 'node:dns'
import { expect, test, vi } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { BrokerEndpoints } from '../../../net/grpc/calls/broker-endpoints.ts'
import { HostNames } from '../../../net/grpc/calls/host-names.ts'
import { traitsOf } from '../../../net/grpc/clients/client-traits.ts'
import type { Route } from '../../../net/grpc/operations.ts'
import { parseAddress } from '../../../net/remoting/address.ts'
import { fakeDns } from '../../helpers/fake-dns.ts'

const [A, B] = ['192.0.2.1', '192.0.2.2']
const RECORDS = { 'a.test': [A], 'b.test': [B], 'all.test': [A, B], 'lb.test': ['192.0.2.9'] }
const placeOf = (host: string) => ({ host, port: 8081, brokerPort: 10_911, advertised: [] })
const QUEUES = { isAbsent: false, readQueueCount: 4, writeQueueCount: 4, replicas: [] }
const brokerAt = (host: string) => ({ ...QUEUES, ...placeOf(host), name: host })
const CLUSTERS = {
  masters: [A, B].map(brokerAt),
  named: ['a.test', 'b.test'].map(brokerAt),
  shards: [8081, 8091].map((port) => ({ ...brokerAt('127.0.0.1'), port })),
  mixed: [
    brokerAt('192.0.2.9'),
    { ...brokerAt('b.test'), replicas: ['a.test', 'b.test'].map(placeOf) },
  ],
  elected: [{ ...brokerAt(B), replicas: [A, B].map(placeOf) }],
}

/** The result has `=` for the client's endpoint. With `ACL`, forwarding hides its address. */
test.each<[Route['mode'], keyof typeof CLUSTERS, string, string, string]>([
  ['resolve', 'masters', 'JAVA', `${A}:8081`, `= ${B}`],
  ['resolve', 'masters', 'JAVA', 'a.test:8081', `= ${B}`],
  ['resolve', 'masters', 'JAVA TLS', 'a.test:8081', `= ${B}`],
  ['resolve', 'masters', 'PYTHON', 'b.test:8081', `${A} =`],
  ['resolve', 'masters', 'PYTHON TLS', 'a.test:8081', '= ='],
  ['resolve', 'masters', 'PYTHON TLS CERTIFIED', 'a.test:8081', `= ${B}`],
  ['resolve', 'masters', 'GO', 'a.test:8081', '= ='],
  ['resolve', 'masters', 'JAVA', 'a.test:18081', '= ='],
  ['resolve', 'masters', 'JAVA', 'all.test:8081', '= ='],
  ['resolve', 'masters', 'JAVA', 'lb.test:8081', '= ='],
  ['resolve', 'masters', 'JAVA', 'unknown.test:8081', '= ='],
  ['resolve', 'named', 'JAVA', `${A}:8081`, '= b.test'],
  ['resolve', 'shards', 'JAVA', 'a.test:8081', '= a.test'],
  ['resolve', 'elected', 'JAVA', 'a.test:8081', `${A},${B}`],
  ['resolve', 'elected', 'DOTNET', 'a.test:8081', '='],
  ['resolve', 'mixed', 'JAVA', 'lb.test:8081', `= ${A},${B}`],
  ['resolve', 'mixed', 'DOTNET', 'lb.test:8081', '= ='],
  ['literal', 'mixed', 'JAVA', 'lb.test:8081', '= ='],
  ['literal', 'masters', 'JAVA', 'a.test:8081', '= ='],
  ['literal', 'masters', 'JAVA', `${A}:8081`, `= ${B}`],
  ['forwarded', 'masters', 'JAVA', `${A}:8081`, '= ='],
  ['forwarded', 'elected', 'JAVA', `${A}:8081`, '='],
  ['direct', 'masters', 'GO', 'lb.test:8081', `${A} ${B}`],
  ['direct', 'elected', 'GO 5.1.4 TLS', 'lb.test:8081', `${A},${B}`],
  ['literal', 'masters', 'GO', `${A}:8081`, `= ${B}`],
  ['literal', 'elected', 'GO 5.1.4 TLS', `${A}:8081;${B}:8081`, `${A},${B}`],
  ['resolve', 'masters', 'GO', `${A}:8081`, '= ='],
  ['resolve', 'masters', 'GO ACL', `${A}:8081`, `= ${B}`],
  ['resolve', 'masters', 'GO ACL DENIED', 'a.test:8081', `= ${B}`],
  ['literal', 'masters', 'JAVA ACL', 'a.test:8081', '= ='],
  ['literal', 'masters', 'JAVA ACL DENIED', 'a.test:8081', `= ${B}`],
  ['literal', 'masters', 'JAVA ACL DENIED', 'lb.test:8081', '= ='],
  ['literal', 'masters', 'PYTHON TLS ACL DENIED', 'a.test:8081', '= ='],
  ['forwarded', 'masters', 'JAVA ACL DENIED', 'a.test:8081', '= ='],
  ['resolve', 'shards', 'GO', `${A}:8081`, '= ='],
  ['resolve', 'masters', 'GO 5.1.4 TLS', `${A}:8081;${B}:8081`, '= ='],
  ['resolve', 'masters', 'GO 5.1.4 TLS', 'a.test:8081;b.test:8081', `${A} ${B}`],
  ['resolve', 'masters', 'GO 5.0.1-rc1', `${A}:8081;${B}:8081`, `${A} ${B}`],
  ['resolve', 'elected', 'GO 5.1.4 TLS', `${A}:8081`, `${A},${B}`],
  ['resolve', 'elected', 'GO 5.0.1-rc1', `${A}:8081`, '='],
])('%s, %s: %s at %s gets %s', async (mode, cluster, client, endpoint, expected) => {
  fakeDns(RECORDS)
  const brokers = CLUSTERS[cluster]
  const route = {
    mode,
    brokers,
    isHostCertified: client.includes('CERTIFIED'),
    places: [],
    messageTypes: [],
    isFifo: false,
    needsOwnAddresses: false,
    forwardsAddresses: !client.includes('ACL'),
    isDeniedIfForwarded: client.includes('DENIED'),
  }
  const [language = '', version = ''] = client.split(' ')
  const given = { scheme: 3, addresses: endpoint.split(';').map((one) => parseAddress(one)) }
  const address = {
    localHost: A,
    localPort: 8081,
    remoteHost: '192.0.2.7',
    remotePort: 1,
    isEncrypted: client.includes('TLS'),
  }
  const endpointsOf = await new BrokerEndpoints(silentLogger).of(route, {
    given,
    address,
    traits: traitsOf(language, version),
  })
  const shown = brokers
    .map(endpointsOf)
    .map((one) => (one === given ? '=' : one.addresses.map(({ host }) => host).join()))
  expect(shown.join(' ')).toBe(expected)
})

test('a resolver that hangs gets one lookup, and holds up no route', async () => {
  fakeDns(RECORDS)
  const names = new HostNames()
  await names.addressesOf('a.test')
  const hanging = Promise.withResolvers<never>()
  const lookups = vi.mocked(dns.lookup).mockClear().mockReturnValue(hanging.promise)
  const found = await Promise.all(
    ['x.test', 'y.test', 'a.test'].map((one) => names.addressesOf(one)),
  )
  expect(found).toEqual([[], [], [A]])
  expect(lookups).toHaveBeenCalledOnce()
  hanging.reject(new Error('timed out'))
  await expect.poll(() => lookups.mock.calls).toHaveLength(2)
})
