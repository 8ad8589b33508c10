/**
 * Goal: any broker leads clients to the masters, through restarts and role changes.
 * Method: brokers in this process, and raw gRPC calls.
 */
import { expect, test } from 'vitest'
import type { Broker } from '../../../net/broker/broker.ts'
import { NameServer } from '../../../net/namesrv/index.ts'
import { BrokerPair } from '../../helpers/broker-pair.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { createTopic } from './broker-setup.ts'
import { bodiesOf, type Decoded, GrpcClient } from './grpc-client.ts'

function connect({ grpcPort }: Broker): GrpcClient {
  return new GrpcClient(`127.0.0.1:${grpcPort}`)
}

/** `NAME HOST:PORT` of each broker in a route. */
function placesIn({ messageQueues }: Decoded): string[] {
  const places = messageQueues.map(({ broker: { name, endpoints } }: Decoded) => {
    const [{ host, port }] = endpoints.addresses
    return `${name} ${host}:${port}`
  })
  return [...new Set<string>(places)]
}

test('a route has every master with a gRPC port, by its own address', async () => {
  await using first = await RunningStandalone.start({ brokerName: 'b' })
  const namesrvAddresses = [first.server.nameServerAddress]
  await using second = await RunningStandalone.start({ brokerName: 'a', namesrvAddresses })
  const closed = { brokerName: 'c', namesrvAddresses, grpcServerEnable: false }
  await using third = await RunningStandalone.start(closed)
  for (const broker of [first, second, third]) await createTopic(broker, 'NORMAL', { topic: 'All' })
  await createTopic(third, 'NORMAL', { topic: 'Closed' })
  using client = connect(first.server.broker)
  const expected = [`a ${second.server.grpcAddress}`, `b ${first.server.grpcAddress}`]
  await expect.poll(async () => placesIn(await client.route('All'))).toEqual(expected)
  await expect.poll(async () => (await client.route('Closed')).status.code).toBe('HA_NOT_AVAILABLE')

  // Of several addresses, the broker cannot tell which one is its own.
  const addresses = [1, 2].map((port) => ({ host: '127.0.0.1', port }))
  const request = { topic: { name: 'All' }, endpoints: { scheme: 'IPv4', addresses } }
  expect(placesIn(await client.ask('QueryRoute', request))).toEqual(expected)
})

test('a slave leads to its master, and serves its connections once it is promoted', async () => {
  await using nameServer = await NameServer.start({ port: 0 })
  await using pair = new BrokerPair()
  const settings = [`namesrvAddr=${nameServer.address}`]
  using toMaster = connect(await pair.startMaster(settings))
  using toSlave = connect(await pair.startSlave(settings))
  const half = await toMaster.send('Orders', 'half', { messageType: 'TRANSACTION' })
  const master = [`pair 127.0.0.1:${pair.master.grpcPort}`]
  await expect.poll(async () => placesIn(await toSlave.route('Orders'))).toEqual(master)
  expect((await toSlave.send('Orders', 'lost')).status.code).toBe('HA_NOT_AVAILABLE')
  await expect(toSlave.receive('G', 'Orders')).rejects.toThrow('HA_NOT_AVAILABLE')

  await pair.caughtUp()
  await pair.master.close()
  await pair.slave.lead()
  const commit = { ...half, topic: { name: 'Orders' }, resolution: 'COMMIT' }
  expect((await toSlave.ask('EndTransaction', commit)).status.code).toBe('OK')
  expect(placesIn(await toSlave.route('Orders'))).toEqual([`pair 127.0.0.1:${pair.slave.grpcPort}`])
  expect(bodiesOf(await toSlave.receive('G', 'Orders'))).toEqual(['half'])
})

test('a send waits for the slave like any other, and reports that there is none', async () => {
  await using pair = new BrokerPair()
  using client = connect(await pair.startMaster(['brokerRole=SYNC_MASTER', 'inSyncReplicas=2']))
  expect((await client.send('Orders', 'alone')).status.code).toBe('HA_NOT_AVAILABLE')
  await pair.startSlave()
  await expect.poll(async () => (await client.send('Orders', 'copied')).status.code).toBe('OK')
})
