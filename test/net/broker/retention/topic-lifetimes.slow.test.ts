/**
 * Goal: a message that is older than its topic's `reserve.time` is not delivered or found in any
 * way, and is counted as lost by the groups that had not consumed it.
 * Method: raw requests to a broker whose clock only the test moves.
 */
import { expect, test, vi } from 'vitest'
import { encodeBatch } from '../../../../engine/format/batch-format.ts'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { messagesOf } from '../../../../net/cli/transfer/export-topic.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { TopicExpiry } from '../../../../workers/retention/topic-expiry.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { type Fields, requestOf } from '../../../helpers/request-of.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { until, whenBuilt } from '../../../helpers/until.ts'
import { bodiesOf, numbered, PopBroker, Subscription } from '../pop/pop-broker.ts'
import { commit, large, lossOf, minOffsetOf, queueLossOf } from './losses.ts'

const MINUTE_MS = 60_000
const ONE_HOUR = { attributes: '+reserve.time=1' }

async function pull(reader: Subscription, more: Fields = {}) {
  const fields = pullFields(reader.topic, { consumerGroup: 'TOOLS_CONSUMER', ...more })
  const { body, code, extFields } = await reader.ask(RequestCode.PULL_MESSAGE, fields)
  const messages = [...messagesIn(body)]
  const bodies = messages.map((message) => message.body.toString())
  return { code, messages, bodies, nextOffset: Number(extFields.get('nextBeginOffset')) }
}

test('no read finds an expired message, from the moment of its expiry', async () => {
  await using running = await PopBroker.start()
  const reader = await running.subscribe(1, ONE_HOUR)
  const plain = await running.subscribe()
  const { topic } = reader
  running.nowMs -= 61 * MINUTE_MS
  await plain.send(['kept'])
  await reader.send(numbered(70, 'old '), { KEYS: 'key' })
  await commit(reader, 2)
  running.nowMs += 60 * MINUTE_MS
  await reader.send(['new'], { KEYS: 'key' })
  // Otherwise a pull that skips the expired messages may be told to pull again.
  await whenBuilt(running.broker.store)
  const [first] = (await pull(reader)).messages
  expect(first?.body.toString()).toBe('old 0')

  running.nowMs += MINUTE_MS
  expect(await pull(reader)).toMatchObject({ bodies: ['new'], nextOffset: 71 })
  expect(await pull(reader, { maxMsgNums: 1 })).toMatchObject({
    code: ResponseCode.PULL_OFFSET_MOVED,
    nextOffset: 70,
  })
  expect(await minOffsetOf(reader)).toBe(70)
  expect(await reader.progress()).toEqual({ lag: 1, inFlight: 0 })
  expect(await lossOf(reader)).toMatchObject({ lost: 68 })
  expect(bodiesOf(await reader.take(1))).toEqual(['new'])
  expect(await pull(plain)).toMatchObject({ bodies: ['kept'] })

  const times = { beginTimestamp: 0, endTimestamp: Number.MAX_SAFE_INTEGER }
  const query = { topic, key: 'key', maxNum: 64, ...times }
  const { body } = await reader.demand(RequestCode.QUERY_MESSAGE, query)
  expect([...messagesIn(body)].map(({ queueOffset }) => queueOffset)).toEqual([70])
  const search = { topic, queueId: 0, timestamp: 0 }
  const atTime = await reader.demand(RequestCode.SEARCH_OFFSET_BY_TIMESTAMP, search)
  expect(atTime.extFields.get('offset')).toBe('70')
  const isFound = async (fields: Fields, language: string) => {
    const view = { ...fields, offset: first!.physicalOffset }
    const request = { ...requestOf(RequestCode.VIEW_MESSAGE_BY_ID, view), language }
    return (await running.client.invoke(running.address, request, 20_000)).code === 0
  }
  // Java's client 4 names no topic, nor does a slave, which needs every record.
  const views = [isFound({ topic }, 'OTHER'), isFound({}, 'JAVA'), isFound({}, 'OTHER')]
  expect(await Promise.all(views)).toEqual([false, false, true])
  const all = { queueId: undefined, from: undefined, to: undefined }
  const exported = messagesOf({ directory: running.folder.path, topic, ...all })
  expect((await Array.fromAsync(exported)).map(({ queueOffset }) => queueOffset)).toEqual([70])
})

test('a lifetime changes live, lasts over a restart, and ends with its topic', async () => {
  await using running = await PopBroker.start()
  const reader = await running.subscribe()
  await reader.send(['a', 'b'])
  await commit(reader, 0)
  running.nowMs += 10 * MINUTE_MS
  const bodiesWith = async (attributes: string) => {
    await reader.createTopic(1, { attributes })
    return (await pull(reader)).bodies
  }
  await whenBuilt(running.broker.store)
  expect(await bodiesWith('+reserve.time=11m')).toEqual(['a', 'b'])
  expect(await bodiesWith('+reserve.time=599s')).toEqual([])
  for (const longer of ['+reserve.time=1d', '+reserve.time=-1', '-reserve.time']) {
    expect(await bodiesWith(longer)).toEqual(['a', 'b'])
    expect(await bodiesWith('+reserve.time=5m')).toEqual([])
  }
  await running.broker.close()
  await running.open()
  expect(await pull(reader)).toMatchObject({ bodies: [], nextOffset: 2 })
  expect(await lossOf(reader)).toMatchObject({ lost: 2 })
  for (const value of ['1.5', '-2', '1w', 'm']) {
    await expect(bodiesWith(`+reserve.time=${value}`)).rejects.toThrow('a time such as 90s')
  }

  await reader.demand(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: reader.topic })
  await reader.createTopic(1, ONE_HOUR)
  await reader.send(['c'])
  expect(await pull(reader)).toMatchObject({ bodies: ['c'] })
})

test('messages in flight and retries expire with their originals', async () => {
  await using running = await PopBroker.start()
  const retried = await running.subscribe(1, ONE_HOUR)
  const held = new Subscription(running.ask, retried.topic)
  await retried.send(['a', 'b', 'c'])
  await retried.take(3, { invisibleTime: 50 * MINUTE_MS })
  await held.ack((await held.take(3, { invisibleTime: 70 * MINUTE_MS }))[1]!)
  running.nowMs += 50 * MINUTE_MS
  const { store } = running.broker
  await until(() => store.maxQueueOffset(retried.retryTopic, 0) === 3)
  await whenBuilt(store)
  await retried.ack(...(await retried.take(1)))

  // Nobody reads the topic itself, so a sweep finds them.
  running.nowMs += 11 * MINUTE_MS
  await until(async () => (await held.committedOffset()) === 3)
  running.nowMs += 10 * MINUTE_MS
  await retried.send(['d'])
  for (const reader of [retried, held]) {
    await reader.ack(...(await reader.take(1)).filter(({ body }) => body === 'd'))
    await until(async () => (await reader.pop()).length === 0 && (await lossOf(reader)).lost > 0)
    expect(await reader.progress()).toEqual({ lag: 0, inFlight: 0 })
    expect(await lossOf(reader)).toMatchObject({ lost: 2 })
  }
})

test('a group is warned in the last quarter, and a delay does not count as age', async () => {
  const store = { cleanResourceIntervalMs: 50 }
  await using running = await PopBroker.start({ store, keepUnconsumedMessages: true })
  const reader = await running.subscribe(1, { attributes: '+reserve.time=20m' })
  await commit(reader, 0)
  await reader.send(['plain'])
  await reader.send(['delayed'], { DELAY: 16 })
  running.nowMs += 16 * MINUTE_MS
  await expect.poll(() => lossOf(reader), { timeout: 20_000 }).toEqual({ lost: 0, atRisk: 1 })
  expect((await queueLossOf(reader))?.keptCount).toBeUndefined()
  running.nowMs += 15 * MINUTE_MS
  expect(bodiesOf(await reader.take(1))).toEqual(['delayed'])
})

test('a message that expires during a search is not delivered', async () => {
  await using running = await PopBroker.start()
  const reader = await running.subscribe(1, ONE_HOUR)
  await reader.send(['old'])
  const { store } = running.broker
  await whenBuilt(store)
  using search = vi.spyOn(TopicExpiry.prototype, 'firstFrom')
  search.mockImplementationOnce(async () => {
    running.nowMs += 61 * MINUTE_MS
    return 0
  })
  await store.reads.expiry!.advance(store.readableQueue(reader.topic, 0))
  expect(await pull(reader)).toMatchObject({ bodies: [] })
})

test('a topic that keeps batches whole expires batch by batch', async () => {
  await using running = await PopBroker.start()
  const reader = await running.subscribe(1, { attributes: '+queue.type=BatchCQ,+reserve.time=1' })
  const sendWhole = async (length: number) => {
    const message = { flag: 0, body: Buffer.from('one'), properties: new Map<string, string>() }
    const fields = sendFields(reader.topic, { m: true, i: `UNIQ_KEY\u0001batch-${length}` })
    const body = encodeBatch(Array.from({ length }, () => message))
    expect((await reader.ask(RequestCode.SEND_BATCH_MESSAGE, fields, body)).code).toBe(0)
  }
  await sendWhole(100)
  running.nowMs += 61 * MINUTE_MS
  await sendWhole(5)
  await whenBuilt(running.broker.store)
  const { messages, nextOffset } = await pull(reader)
  expect([messages.map(({ queueOffset }) => queueOffset), nextOffset]).toEqual([[100], 105])
})

test('a new slave copies hidden messages, and hides them too', async () => {
  await using pair = new BrokerPair()
  await pair.startMaster(['fileReservedTime=0'])
  const reader = new Subscription((...request) => pair.ask('master', ...request))
  const onSlave = new Subscription((...request) => pair.ask('slave', ...request), reader.topic)
  await reader.createTopic(1, ONE_HOUR)
  await reader.send(large(13))
  await whenBuilt(pair.master.store)
  await reader.demand(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
  await until(async () => (await minOffsetOf(reader)) === 10)
  pair.skip(61 * MINUTE_MS)
  expect(await pull(reader, { queueOffset: 10 })).toMatchObject({ bodies: [], nextOffset: 13 })

  await pair.startSlave()
  await pair.caughtUp()
  await whenBuilt(pair.slave.store)
  await until(async () => (await pull(onSlave, { queueOffset: 10 })).nextOffset === 13)
  expect(await pull(onSlave, { queueOffset: 10 })).toMatchObject({ bodies: [] })
  await reader.createTopic(1, { attributes: '-reserve.time' })
  await until(async () => (await pull(onSlave, { queueOffset: 10 })).bodies.length > 0)
})
