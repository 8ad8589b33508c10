/**
 * Goal: any broker leads clients to the masters, through restarts and role changes.
 * Method: brokers in this process, and raw gRPC calls.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import type { Broker } from '../../../net/broker/broker.ts'
import { NameServer } from '../../../net/namesrv/index.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { BrokerPair } from '../../helpers/broker-pair.ts'
import { fakeDns } from '../../helpers/fake-dns.ts'
import { requestOf } from '../../helpers/request-of.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { CLUSTER, RunningShards } from '../cli/shards/running-shards.ts'
import { createTopic } from './broker-setup.ts'
import { bodiesOf, type Decoded, GrpcClient } from './grpc-client.ts'

/** The type of a topic in which clients choose the brokers of message groups. */
const CLIENT_FIFO = 'FIFO,+message.group.routing=client'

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

test('readable queues alternate between brokers, and message groups keep theirs', async () => {
  await using first = await RunningStandalone.start({ brokerName: 'a' })
  const namesrvAddresses = [first.server.nameServerAddress]
  await using second = await RunningStandalone.start({ brokerName: 'b', namesrvAddresses })
  for (const [topic, type] of Object.entries({ NORMAL: 'NORMAL', FIFO: CLIENT_FIFO })) {
    await createTopic(first, type, { topic })
    await createTopic(second, type, { topic, readQueueNums: 2, writeQueueNums: 2 })
  }
  using client = connect(first.server.broker)
  const queuesFor = async (language: string, name: string, use: string) => {
    const route = await client.ask('QueryRoute', { topic: { name } }, { 'x-mq-language': language })
    const usable = route.messageQueues.filter((one: Decoded) => one.permission.includes(use))
    return usable.map(({ broker, id }: Decoded) => broker.name + id).join(' ')
  }
  const [alternating, byBroker] = ['a0 b0 a1 a2 b1 a3', 'a0 a1 a2 a3 b0 b1']
  await expect.poll(() => queuesFor('RUST', 'NORMAL', '')).toBe(alternating)
  await expect.poll(() => queuesFor('RUST', 'FIFO', '')).toBe(byBroker)
  await expect.poll(() => queuesFor('JAVA', 'FIFO', 'READ')).toBe(alternating)
  await expect.poll(() => queuesFor('JAVA', 'FIFO', 'WRITE')).toBe(byBroker)
})

/** The places in the route and in the assignment that a client with this endpoint gets. */
function askerAt(host: string, port: number) {
  const endpoints = { scheme: 'DOMAIN_NAME', addresses: [{ host, port }] }
  const request = { topic: { name: 'All' }, group: { name: 'G' }, endpoints }
  return {
    route: async (client: GrpcClient) => placesIn(await client.ask('QueryRoute', request)),
    async assignment(client: GrpcClient) {
      const { assignments } = await client.ask('QueryAssignment', request)
      return placesIn({ messageQueues: assignments.map((one: Decoded) => one.messageQueue) })
    },
  }
}

test("a client with a broker's own address gets the others', also when it is down", async () => {
  await using first = await RunningStandalone.start({ brokerName: 'a' })
  const namesrvAddresses = [first.server.nameServerAddress]
  await using second = await RunningStandalone.start({ brokerName: 'b', namesrvAddresses })
  for (const broker of [first, second]) await createTopic(broker, 'NORMAL', { topic: 'All' })
  using toFirst = connect(first.server.broker)
  const ofSecond = askerAt('127.0.0.1', second.server.broker.grpcPort)
  const both = [`a ${first.server.grpcAddress}`, `b ${second.server.grpcAddress}`]
  await expect.poll(() => ofSecond.assignment(toFirst)).toEqual(both)
  await second.server.broker.close()
  await expect.poll(() => ofSecond.assignment(toFirst)).toEqual([both[0]])
})

test('a host name counts as its address, in an older store only with the setting', async () => {
  fakeDns({ 'mq.example': ['127.0.0.1'] })
  using folder = temporaryFolder()
  mkdirSync(join(folder.path, 'config'))
  const table = '{"separatesNamespaces":true,"topicConfigTable":{}}'
  writeFileSync(join(folder.path, 'config/topics.json'), table)
  const warnings: string[] = []
  const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) }
  await using old = await RunningStandalone.start(
    { brokerName: 'a' },
    { dataDirectory: folder.path, logger },
  )
  const namesrvAddresses = [old.server.nameServerAddress]
  await using fresh = await RunningStandalone.start({ brokerName: 'b', namesrvAddresses })
  const [a, b] = [old.server.broker, fresh.server.broker]
  await b.configure({ namesrvAddresses })
  for (const broker of [old, fresh]) await createTopic(broker, 'NORMAL', { topic: 'All' })
  const portsAt = async (broker: Broker) => {
    using client = connect(broker)
    const places = await askerAt('mq.example', broker.grpcPort).route(client)
    return places.map((place) => Number(place.split(':')[1]))
  }
  await expect.poll(() => portsAt(b)).toEqual([a.grpcPort, b.grpcPort])
  expect(await portsAt(a)).toEqual([a.grpcPort, a.grpcPort])
  expect(warnings).toContainEqual(expect.stringContaining('set grpcRoutes=resolve'))
  await a.configure({ grpcRoutes: 'resolve' })
  expect(await portsAt(a)).toEqual([a.grpcPort, b.grpcPort])
})

test("the host of a client's endpoint selects the advertised addresses", async () => {
  const entriesOf = (port: number) => [`mq.example=out.example:${port}`, `::1=[::2]:${port}`]
  const settings = { brokerName: 'a', grpcAdvertisedAddresses: entriesOf(1) }
  await using first = await RunningStandalone.start(settings)
  await using second = await RunningStandalone.start({
    brokerName: 'b',
    namesrvAddresses: [first.server.nameServerAddress],
    grpcAdvertisedAddresses: entriesOf(2),
  })
  for (const broker of [first, second]) await createTopic(broker, 'NORMAL', { topic: 'All' })
  using toFirst = connect(first.server.broker)
  using toSecond = connect(second.server.broker)
  const outside = askerAt('MQ.example', 8081)
  const expected = ['a out.example:1', 'b out.example:2']
  await expect.poll(() => outside.route(toFirst)).toEqual(expected)
  expect(await outside.assignment(toSecond)).toContain('b out.example:2')
  // Python's client names the address that its route has for the broker.
  expect(await askerAt('out.example', 1).assignment(toFirst)).toEqual(expected)
  expect(await askerAt('::1', 8081).route(toFirst)).toEqual(['a ::2:1', 'b ::2:2'])
  const inside = [`a ${first.server.grpcAddress}`, `b ${second.server.grpcAddress}`]
  expect(placesIn(await toFirst.route('All'))).toEqual(inside)
})

test('a slave leads to its master, and serves its connections once it is promoted', async () => {
  await using nameServer = await NameServer.start({ port: 0 })
  await using pair = new BrokerPair(nameServer.address)
  using toMaster = connect(await pair.startMaster())
  using toSlave = connect(await pair.startSlave())
  const half = await toMaster.send('Orders', 'half', { messageType: 'TRANSACTION' })
  const master = [`pair 127.0.0.1:${pair.master.grpcPort}`]
  await expect.poll(async () => placesIn(await toSlave.route('Orders'))).toEqual(master)
  await expect.poll(async () => (await toSlave.send('Other', 'passed')).status.code).toBe('OK')
  const [passed] = await toSlave.receive('G', 'Other')
  expect(await toSlave.settle('AckMessage', 'G', passed)).toBe('OK')

  await pair.caughtUp()
  await pair.master.close()
  expect((await toSlave.send('Orders', 'lost')).status.code).toBe('HA_NOT_AVAILABLE')
  expect(await toSlave.settle('AckMessage', 'G', passed)).toBe('HA_NOT_AVAILABLE')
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

test('a shard keeps its place even if it is down before the first route', async () => {
  using folder = temporaryFolder('shards')
  await using nameServer = await NameServer.start({ port: 0 })
  const namesrv = ['--set', `namesrvAddr=${nameServer.address}`]
  await using shards = await RunningShards.start(folder.path, 2, ...namesrv)
  const fifo = ['-r', '4', '-w', '4', '-a', `+message.type=${CLIENT_FIFO}`]
  await shards.admin('updateTopic', ...CLUSTER, '-t', 'Steps', ...fifo)
  using client = new GrpcClient(shards.brokers[0])
  const usesOf = async (topic: string) =>
    (await client.route(topic)).messageQueues.map((one: Decoded) => one.permission)
  const uses = ['READ_WRITE', 'WRITE'].flatMap((use) => new Array(4).fill(use))
  await shards.whileKeptDown(1, async () => {
    await expect.poll(() => usesOf('Steps')).toEqual(uses)
  })
  await shards.server.printed(/topic Steps .* \+message.group.routing=server/)
})

test('a broker that is down keeps its place among the queues of message groups', async () => {
  await using live = await RunningStandalone.start({ brokerName: 'b' })
  const namesrvAddresses = [live.server.nameServerAddress]
  await using other = await RunningStandalone.start({ brokerName: 'a', namesrvAddresses })
  const types = { Ordered: CLIENT_FIFO, Left: CLIENT_FIFO, Plain: 'NORMAL' }
  using client = connect(live.server.broker)
  const both = [`a ${other.server.grpcAddress}`, `b ${live.server.grpcAddress}`]
  const placesOf = async (topic: string) => placesIn(await client.route(topic))
  for (const [topic, type] of Object.entries(types)) {
    for (const broker of [live, other]) await createTopic(broker, type, { topic })
    await expect.poll(() => placesOf(topic)).toEqual(both)
  }
  await other.ask(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: 'Left' })
  // The name server forgets a topic only as a whole, and learns of it again from the other broker.
  await using remoting = new RemotingClient()
  const deletion = requestOf(RequestCode.DELETE_TOPIC_IN_NAMESRV, { topic: 'Left' })
  await remoting.invoke(live.server.nameServerAddress, deletion, 30_000)
  await createTopic(live, 'FIFO', { topic: 'Left', readQueueNums: 2, writeQueueNums: 2 })
  await expect.poll(() => placesOf('Left')).toEqual([both[1]])
  await other.server.broker.close()
  await expect.poll(() => placesOf('Plain')).toEqual([both[1]])

  const route = await client.route('Ordered')
  expect(placesIn(route)).toEqual([`a ${live.server.grpcAddress}`, both[1]])
  const usesOf = ({ messageQueues }: Decoded) =>
    messageQueues.map((one: Decoded) => `${one.permission} ${one.acceptMessageTypes ?? ''}`)
  const served = new Array(4).fill('READ_WRITE FIFO')
  expect(usesOf(route)).toEqual([...new Array(4).fill('WRITE '), ...served])
  const request = { topic: { name: 'Ordered' }, group: { name: 'G' }, endpoints: client.endpoints }
  expect((await client.ask('QueryAssignment', request)).assignments).toHaveLength(1)
  const ofNode = await client.ask('QueryRoute', request, { 'x-mq-language': 'HTTP' })
  expect(placesIn(ofNode)).toEqual(both.toReversed())
  expect(usesOf(ofNode)).toEqual(['NONE FIFO', ...new Array(4).fill('WRITE FIFO'), ...served])

  await live.server.broker.configure({ grpcAbsentBrokerMs: 1 })
  await expect.poll(() => placesOf('Ordered')).toEqual([both[1]])
})
