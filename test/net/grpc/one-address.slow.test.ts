/**
 * Goal: one address serves all brokers, and a message group has one queue wherever it arrives.
 * Method: two brokers, and raw gRPC calls that name a load balancer as their endpoint.
 */

import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { javaHash } from '../../../engine/format/java-hash.ts'
import { AdminClient } from '../../../net/client/admin/index.ts'
import { NameServer } from '../../../net/namesrv/index.ts'
import { jumpHash } from '../../../net/protocol/jump-hash.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { RunningShards } from '../cli/shards/running-shards.ts'
import { createGroup, createTopic, storedIn } from './broker-setup.ts'
import {
  bodiesOf,
  consumerSettings,
  type Decoded,
  GrpcClient,
  messageOf,
  producerSettings,
} from './grpc-client.ts'

const topic = 'Orders'
const endpoints = { scheme: 'IPv4', addresses: [{ host: '127.0.0.1', port: 1 }] }
const QUERY = { topic: { name: topic }, group: { name: 'G' }, endpoints }
const GROUPS = Array.from({ length: 16 }, (_, at) => `order-${at}`)
const placeOf = (group: string, queueCount = 8) => jumpHash(javaHash(group), queueCount)

async function start(type: string) {
  const options = { transactionCheckIntervalMs: 1000 }
  const a = await RunningStandalone.start({ ...options, brokerName: 'a' })
  onTestFinished(() => a[Symbol.asyncDispose]())
  const namesrvAddresses = [a.server.nameServerAddress]
  const b = await RunningStandalone.start({ ...options, brokerName: 'b', namesrvAddresses })
  onTestFinished(() => b[Symbol.asyncDispose]())
  // Otherwise it asks its own name server first.
  await b.server.broker.configure({ namesrvAddresses })
  for (const broker of [a, b]) await createTopic(broker, type, { topic })
  const [toA, toB] = [connect(a.server.grpcAddress), connect(b.server.grpcAddress)]
  for (const client of [toA, toB]) await expect.poll(() => portsAt(client)).toHaveLength(2)
  return { a, b, toA, toB }
}

function connect(address: string | undefined): GrpcClient {
  const client = new GrpcClient(address, { clientId: 'client' })
  onTestFinished(() => client[Symbol.dispose]())
  return client
}

/** The port of each broker. */
async function portsAt(client: GrpcClient, method = 'QueryRoute'): Promise<unknown[]> {
  const { assignments, messageQueues } = await client.ask(method, QUERY)
  const brokers = (messageQueues ?? assignments).map(
    (one: Decoded) => (one.messageQueue ?? one).broker,
  )
  return [
    ...new Map(brokers.map((one: Decoded) => [one.name, one.endpoints.addresses[0].port])).values(),
  ]
}

/** Sends the name of each group to that group. @returns the status codes */
function sendAll(client: GrpcClient, bodyEncoding = 'IDENTITY'): Promise<string[]> {
  const sent = GROUPS.map((messageGroup) =>
    client.send(topic, bodyEncoding === 'GZIP' ? gzipSync(messageGroup) : messageGroup, {
      messageGroup,
      bodyEncoding,
    }),
  )
  return Promise.all(sent.map(async (one) => (await one).status.code))
}

/** The sorted bodies of each queue. */
function contentsOf(...brokers: RunningStandalone[]): Promise<string[][]> {
  const queues = brokers.flatMap((broker) => [0, 1, 2, 3].map((id) => storedIn(broker, topic, id)))
  return Promise.all(queues.map(async (one) => (await one).map(({ body }) => String(body)).sort()))
}

function hashed(groups: readonly string[], length: number): string[][] {
  return Array.from({ length }, (_, at) =>
    groups.filter((one) => placeOf(one, length) === at).sort(),
  )
}

const WITHOUT_SECOND = GROUPS.map((group) => (placeOf(group) < 4 ? 'OK' : 'HA_NOT_AVAILABLE'))

test('a message group has one queue, also while its broker is down', async () => {
  const { a, b, toA, toB } = await start('FIFO')
  await sendAll(toA)
  await sendAll(toB)
  expect(await contentsOf(a, b)).toEqual(hashed([...GROUPS, ...GROUPS], 8))
  const messages = GROUPS.map((messageGroup) => messageOf(topic, 'body', { messageGroup }))
  expect((await toA.ask('SendMessage', { messages })).status.code).toBe('BAD_REQUEST')

  await b.server.broker.close()
  await expect.poll(() => portsAt(toA)).toEqual([1])
  // After a change of the topic, no send uses what the broker knew before.
  await createTopic(a, 'FIFO', { topic, readQueueNums: 5 })
  // The scanner declines compressed bodies.
  for (const encoding of ['IDENTITY', 'GZIP'])
    expect(await sendAll(toA, encoding)).toEqual(WITHOUT_SECOND)
})

test('clients choose the brokers of an older topic, until all have switched', async () => {
  const { a, b, toA, toB } = await start('NORMAL')
  const change = (broker: RunningStandalone, attributes: string) =>
    createTopic(broker, '', { topic, attributes })
  for (const broker of [a, b]) {
    for (const one of ['+message.type=FIFO', '-message.group.routing', '+message.type=FIFO'])
      await change(broker, one)
  }
  await change(a, '+message.group.routing=server')
  for (const client of [toA, toB]) {
    expect(await portsAt(client)).toEqual([a, b].map(({ server }) => server.broker.grpcPort))
    await sendAll(client)
  }
  expect(await contentsOf(a, b)).toEqual([...hashed(GROUPS, 4), ...hashed(GROUPS, 4)])
  await change(b, '+message.group.routing=server')
  expect(await portsAt(toB)).toEqual([1, 1])
})

test('all brokers give the same route, with the same permissions', async () => {
  const { a, toA, toB } = await start('FIFO')
  for (const client of [toA, toB]) {
    expect([await portsAt(client), await portsAt(client, 'QueryAssignment')].flat()).toEqual([
      1, 1, 1, 1,
    ])
  }
  const { nameServerAddress } = a.server
  await using admin = new AdminClient({ nameServers: [nameServerAddress] })
  await admin.nameServers.wipeWritePermission(nameServerAddress, 'a')
  expect(await toA.ask('QueryRoute', QUERY)).toEqual(await toB.ask('QueryRoute', QUERY))
})

test('a broker passes on the sends of a topic that only another one has', async () => {
  const { a, b, toA, toB } = await start('NORMAL')
  const name = await createTopic(b, 'NORMAL')
  const query = { ...QUERY, topic: { name } }
  await expect.poll(() => toA.ask('QueryRoute', query)).toEqual(await toB.ask('QueryRoute', query))
  await connect(a.server.grpcAddress).send(name, 'passed')
  expect(await storedIn(b, name)).toHaveLength(1)
})

test('sends without a group alternate between the brokers that work', async () => {
  const { a, b, toA } = await start('NORMAL')
  const sendFour = async (client: GrpcClient) => {
    for (const body of '1234') await client.send(topic, body)
    return (await contentsOf(a)).flat().length
  }
  expect(await sendFour(toA)).toBe(2)
  // This client has the address of each broker, and chooses by itself.
  const direct = connect(a.server.grpcAddress)
  await direct.route(topic)
  expect(await sendFour(direct)).toBe(6)
  await b.server.broker.close()
  expect(await sendFour(toA)).toBeGreaterThanOrEqual(9)
})

test('the broker of a forwarded transaction can ask its producer', async () => {
  const { toA } = await start('TRANSACTION')
  const telemetry = toA.introduce(producerSettings('Other'))
  await telemetry.next('settings')
  const half = { messageType: 'TRANSACTION', orphanedTransactionRecoveryDuration: { seconds: 0 } }
  for (const body of '12') await toA.send(topic, body, half)
  const checkedIds = async () => {
    await toA.ask('Heartbeat', {})
    return telemetry.responses.map((one) => one.recoverOrphanedTransactionCommand?.transactionId)
  }
  await expect.poll(checkedIds).toContainEqual(expect.stringMatching(/@b$/))
})

test('a broadcasting consumer starts at all brokers', async () => {
  const { a, b, toA, toB } = await start('NORMAL')
  for (const broker of [a, b])
    await createGroup(broker, { groupName: 'all', attributes: { '+broadcast': 'true' } })
  await toA.introduce(consumerSettings('all', topic)).next('settings')
  await connect(b.server.grpcAddress).send(topic, 'first')
  expect(bodiesOf(await toB.receive('all', topic))).toEqual(['first'])
})

test('shards agree on the queues of a topic from its first message on', async () => {
  using folder = temporaryFolder('shards')
  await using nameServer = await NameServer.start({ port: 0 })
  await using shards = await RunningShards.start(
    folder.path,
    2,
    '--set',
    `namesrvAddr=${nameServer.address}`,
  )
  const clients = shards.brokers.map(connect)
  for (const client of clients) await expect.poll(() => portsAt(client)).toEqual([1, 1])
  await Promise.all(clients.map((client) => sendAll(client)))
  await using admin = new AdminClient({ nameServers: [nameServer.address] })
  await expect
    .poll(async () => (await admin.topics.status(topic)).queues.map(({ maxOffset }) => maxOffset))
    .toEqual(hashed(GROUPS, 8).map(({ length }) => 2 * length))

  await shards.whileDown(0, async () => undefined)
  await shards.whileKeptDown(1, async () => {
    expect(await sendAll(connect(shards.brokers[0]))).toEqual(WITHOUT_SECOND)
  })
})
