/**
 * Goal: every public call does exactly what its arguments say, or rejects with a coded error.
 * Method: calls as JavaScript without type checks makes them, against a real broker.
 */
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { propertiesFromString } from '../../../engine/format/properties-codec.ts'
import { AdminClient, type StoredMessage } from '../../../net/client/admin/index.ts'
import { searchPages } from '../../../net/client/admin/key-pages.ts'
import {
  allocateByConfig,
  allocateByMachineRoom,
  allocateNearby,
  createReply,
  LitePullConsumer,
  type MessageQueue,
  Producer,
  silentLogger,
  TransactionProducer,
} from '../../../net/client/index.ts'
import { batchOf } from '../../../net/client/producer/outgoing-message.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'

type Row = [name: string, call: () => unknown]

const COUNT = 50
const HALF_PAIR = '订单😀'.slice(0, 3)
const message = { topic: 'T', body: 'x' }
const bad = (value: unknown): never => value as never

let running: RunningStandalone
let options: { nameServers: string[]; group: string; logger: typeof silentLogger }
let producer: TransactionProducer
let batcher: Producer
let consumer: LitePullConsumer
let admin: AdminClient
let broker: string
/** Has `COUNT` messages with the key `k`. */
let queue: MessageQueue

beforeAll(async () => {
  running = await RunningStandalone.start()
  broker = running.server.brokerAddress
  options = { nameServers: [running.server.nameServerAddress], group: 'g', logger: silentLogger }
  producer = await TransactionProducer.start({ ...options, checkTransaction: () => 'unknown' })
  batcher = await Producer.start({ ...options, autoBatch: true })
  consumer = await LitePullConsumer.start(options)
  admin = new AdminClient(options)
  const keyed = { topic: 'Keyed', body: '订单', keys: 'k' }
  queue = (await producer.send(keyed)).queue
  for (let count = 1; count < COUNT; count += 1) await producer.send(keyed, { queue })
  await vi.waitUntil(async () => (await admin.topics.names()).includes('Keyed'), 10_000)
})

afterAll(async () => {
  await Promise.all([producer, batcher, consumer, admin].map((client) => client.close()))
  await running[Symbol.asyncDispose]()
})

test.each<[string, object]>([
  ['no body', { body: undefined }],
  ['a Float64Array', { body: new Float64Array(3) }],
  ['a DataView', { body: new DataView(new ArrayBuffer(8)) }],
  ['an ArrayBuffer', { body: new ArrayBuffer(8) }],
  ['a number as topic', { topic: 5 }],
  ['a number as waitForStore', { waitForStore: 1 }],
  ['a BigInt as flag', { flag: 1n }],
  ['a BigInt as priority', { priority: 1n }],
])('rejects a message with %s in every kind of send', async (_, fields) => {
  const given = { ...message, ...fields }
  const sends = [producer.send(given), producer.sendBatch([given]), batcher.send(given)]
  for (const result of await Promise.allSettled(sends)) {
    expect(result).toMatchObject({ reason: { code: 'CLIENT_MESSAGE_ILLEGAL' } })
  }
})

test.each<Row>([
  ['a number as sharding key', () => producer.sendBatch([message], bad({ shardingKey: 7 }))],
  ['a reply to nothing', async () => createReply(bad(undefined), 'x')],
])('rejects %s as an illegal message', async (_, call) => {
  await expect(call()).rejects.toMatchObject({ code: 'CLIENT_MESSAGE_ILLEGAL' })
})

test.each([-1, 0.5, Number.NaN, 2 ** 31, '', '0x1', undefined])(
  'rejects the queue id %s',
  async (id) => {
    const given = { ...queue, queueId: bad(id) }
    const calls = [
      producer.send({ topic: 'Keyed', body: 'x' }, { queue: given }),
      producer.maxOffset(given),
      consumer.assign([given]),
      consumer.committed(given),
      admin.offsets.max(given),
      admin.offsets.set(broker, 'g', given, 0),
      admin.messages.read(given, 0),
      (async () => allocateByConfig([given]))(),
    ]
    for (const result of await Promise.allSettled(calls)) {
      expect(result).toMatchObject({ reason: { code: 'CLIENT_OPTION_INVALID' } })
    }
  },
)

const reset = { group: 'g', topic: 'Keyed', timestampMs: 0 }
const acl = (entry: object): never => bad({ subject: 'User:a', policies: [{ entries: [entry] }] })

test.each<Row>([
  ['null as queue', () => producer.send(message, { queue: bad(null) })],
  ['text as selector', () => producer.send(message, { selector: bad('first') })],
  ['no local transaction', () => producer.sendInTransaction(message, bad(undefined))],
  ['no topic for fetchQueues', () => producer.fetchQueues(bad(undefined))],
  ['a list for unsubscribe', () => consumer.unsubscribe(bad(['T']))],
  ['a Date as timestamp', () => producer.searchOffset(queue, bad(new Date()))],
  ['a number as key', () => producer.queryMessages('Keyed', bad(17))],
  ['an unpaired surrogate as key', () => producer.queryMessages('Keyed', HALF_PAIR)],
  ['a number as id', () => producer.viewMessage('Keyed', bad(17))],
  ['NaN as fromMs', () => producer.queryMessages('Keyed', 'k', { fromMs: Number.NaN })],
  ['text as isTag', () => admin.messages.byKey('Keyed', 'k', { isTag: bad('true') })],
  ['a negative count', () => admin.messages.read(queue, 0, -1)],
  ['a fractional offset', () => admin.messages.read(queue, 0.5)],
  ['text as options', () => admin.messages.read(queue, 0, 1, bad('TagA'))],
  ['a negative reset time', () => admin.offsets.reset({ ...reset, timestampMs: -5 })],
  ['a number as isForced', () => admin.offsets.reset({ ...reset, isForced: bad(1) })],
  ['no group', () => admin.offsets.set(broker, bad(undefined), queue, 0)],
  ['no broker', () => admin.brokers.haStatus(bad(undefined))],
  ['a number as withOffsets', () => admin.groups.deleteOn(broker, 'other', bad(1))],
  ['NaN as timeout', () => admin.groups.progressOn(broker, { timeoutMs: Number.NaN })],
  ['null as setting', () => admin.brokers.updateConfig(broker, bad({ fileReservedTime: null }))],
  [
    'a record as value',
    () => admin.nameServers.putValue(bad({ namespace: 'n', key: 'k', value: {} })),
  ],
  ['malformed attributes', () => admin.groups.save(broker, bad({ attributeChanges: 'a' }))],
  ['a fraction in a body', () => admin.groups.save(broker, bad({ groupName: 'f', brokerId: 0.5 }))],
  ['text as actions', () => admin.access.createAcl(broker, acl({ resource: '*', actions: 'Pub' }))],
  ['text as broker names', () => admin.controllers.replicas(broker, bad('broker-a'))],
  ['text as request body', () => admin.ask(broker, 26, { body: bad('x') })],
  ['text as codes', () => Producer.start({ ...options, retryResponseCodes: bad(['1']) })],
  ['a 33-bit pull size', () => LitePullConsumer.start({ ...options, pullCountMax: 2 ** 32 })],
  ['null as strategy', () => LitePullConsumer.start({ ...options, allocateStrategy: bad(null) })],
  ['a number as room', async () => allocateByMachineRoom(bad([1]))],
  ['no inner strategy', async () => allocateNearby(bad(undefined), bad({}))],
])('rejects %s as an invalid option', async (_, call) => {
  await expect(call()).rejects.toMatchObject({ code: 'CLIENT_OPTION_INVALID' })
})

test('sends an unpaired surrogate as U+FFFD, like every UTF-8 encoder', async () => {
  const given = { topic: 'T', body: HALF_PAIR, tags: HALF_PAIR, properties: { name: HALF_PAIR } }
  const sent = await producer.send({ ...given, waitForStore: bad('true') })
  const { body, properties, tags } = (await producer.viewMessage('T', sent.offsetMessageId))!
  expect([body.toString(), tags, properties.get('name')]).toEqual(Array(3).fill('订单\ufffd'))
})

test('reads numbers that are given as text or BigInt', async () => {
  const given = { ...queue, queueId: bad(String(queue.queueId)) }
  expect(await admin.offsets.max(given)).toBe(COUNT)
  expect(await admin.offsets.atTime(given, bad(0n))).toBe(0)
  const page = await admin.messages.read(given, bad('1'), bad('2'))
  expect(page.messages.map(({ queueOffset }) => queueOffset)).toEqual([1, 2])
  const usual = (await admin.groups.configs(broker)).get('TOOLS_CONSUMER')
  const texts = { groupName: 'texts', retryMaxTimes: '3', consumeEnable: 1, attributeChanges: '' }
  await admin.groups.save(broker, bad({ ...usual, ...texts }))
  await admin.ask(broker, bad('26'), { timeoutMs: bad('10000') })
  expect((await admin.groups.configs(broker)).get('texts')?.retryMaxTimes).toBe(3)
  expect(await admin.offsets.set(broker, 'texts', given, bad('7'))).toBe(7)
  const resetting = { group: 'texts', topic: 'Keyed', timestampMs: '0', isForced: 'true' }
  expect(await admin.offsets.reset(bad(resetting))).toContainEqual({ ...queue, offset: 0 })
  const found = await producer.queryMessages('Keyed', 'k', { fromMs: bad('0'), countMax: 2 })
  expect(found).toHaveLength(2)
})

test('sends no request for an empty list of brokers to forget', async () => {
  // A broker would reject the request.
  const forgetting = admin.controllers.forgetBrokers(broker, { brokerName: 'b', brokerIds: [] })
  await expect(forgetting).resolves.toBeUndefined()
})

test('overflows no timer with long timeouts', async () => {
  const warn = vi.spyOn(process, 'emitWarning')
  const longMs = Number.MAX_SAFE_INTEGER
  await using patient = await Producer.start({ ...options, heartbeatIntervalMs: longMs })
  await patient.send(message, { timeoutMs: Number.POSITIVE_INFINITY })
  await admin.groups.progressOn(broker, { timeoutMs: longMs })
  const idle = await LitePullConsumer.start(options)
  await Promise.all([idle.poll({ timeoutMs: longMs }), idle.close()])
  expect(warn).not.toHaveBeenCalled()
  warn.mockRestore()
})

test('adds no empty key to a batch, and reads null as the default', () => {
  const entries = [[], ['a'], ''].map((keys) => {
    const given = { ...message, keys, tags: bad(null), waitForStore: bad(null) }
    return { message: given, topic: 'T', messageId: 'id', bytes: Buffer.from('x') }
  })
  const properties = Object.fromEntries(propertiesFromString(batchOf(entries).properties))
  expect(properties).toEqual({ UNIQ_KEY: 'id', WAIT: 'true', KEYS: 'a' })
})

test('reads and polls more messages than one pull returns', async () => {
  const page = await admin.messages.read(queue, 1, 40, { tags: '' })
  expect([page.messages.length, page.nextOffset]).toEqual([40, 41])
  expect((await admin.messages.read(queue, 0, 1_000)).messages).toHaveLength(COUNT)
  let pulledCount = 0
  const wants = (): boolean => {
    pulledCount += 1
    return true
  }
  await using reader = await LitePullConsumer.start({
    ...options,
    group: 'readers',
    consumeFrom: 'first',
    filterHooks: [{ name: 'count', wants }],
  })
  await reader.assign([queue])
  await expect.poll(() => pulledCount, { timeout: 10_000 }).toBe(COUNT)
  const polled = await reader.poll({ countMax: 35 })
  expect(polled.map(({ queueOffset }) => queueOffset)).toEqual([...Array(35).keys()])
  expect((await reader.poll())[0]?.queueOffset).toBe(35)
})

test('finds exactly the newest messages of a time range by key', async () => {
  const all = await producer.queryMessages('Keyed', 'k', { countMax: 2 ** 40, toMs: Infinity })
  expect(all).toHaveLength(COUNT)
  const [fromMs, toMs] = [all[10]!.storeTimestampMs, all[20]!.storeTimestampMs]
  const inRange = all.filter(({ storeTimestampMs: ms }) => ms >= fromMs && ms <= toMs)
  for (const countMax of [3, COUNT]) {
    const found = await producer.queryMessages('Keyed', 'k', { fromMs, toMs, countMax })
    const offsets = found.map(({ queueOffset }) => queueOffset)
    expect(offsets).toEqual(inRange.slice(-countMax).map(({ queueOffset }) => queueOffset))
  }
})

test.each([
  { stepMs: 100, foundCount: 200, gapCount: 0 },
  { stepMs: 10, foundCount: 3 * 64, gapCount: 3 },
])('pages through an index with a message every $stepMs ms', async ({ stepMs, ...expected }) => {
  const stored = Array.from({ length: 300 }, (_, at) => {
    return { storeTimestampMs: at * stepMs, physicalOffset: at, queueOffset: at } as StoredMessage
  })
  const onGap = vi.fn<(atMs: number) => void>()
  const found = await searchPages({
    fromMs: 0,
    toMs: Number.MAX_SAFE_INTEGER,
    countMax: 200,
    pageCountMax: 64,
    hasKey: () => true,
    readPage: async (endMs, count) => {
      const indexed = stored.filter(({ storeTimestampMs: ms }) => ms - (ms % 1_000) <= endMs)
      return { messages: indexed.slice(-count), isFull: indexed.length >= count }
    },
    onGap,
  })
  expect({ foundCount: found.length, gapCount: onGap.mock.calls.length }).toEqual(expected)
  expect(found.at(-1)).toBe(stored.at(-1))
})
