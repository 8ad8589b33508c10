/**
 * Goal: restarts, crashes, resets, deletions and retention lose no popped message, and
 * an old receipt never acknowledges another one.
 * Method: raw requests to brokers whose clocks the tests move. A crash is a restart from older
 * offsets.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { ConsumerOffsetTable } from '../../../../net/protocol/consumer-offset.ts'
import { decodeBody, encodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { clockOfFile } from '../../../helpers/clock-of-file.ts'
import { until, whenBuilt } from '../../../helpers/until.ts'
import { bodiesOf, numbered, PopBroker, Subscription } from './pop-broker.ts'

const MINUTE_MS = 60_000
const ORDERLY = { order: true }

const clock = clockOfFile()
let running: PopBroker

beforeAll(async () => {
  running = await PopBroker.start()
})
afterAll(() => running[Symbol.asyncDispose]())

function offsetsPath(): string {
  return join(running.folder.path, 'config', 'consumerOffset.json')
}

function savedOffsets(): ConsumerOffsetTable {
  return decodeBody(ConsumerOffsetTable, readFileSync(offsetsPath()))
}

/** @param change what becomes of the saved offsets while the broker is down */
async function restart(change = (saved: ConsumerOffsetTable) => saved): Promise<void> {
  await running.broker.close()
  writeFileSync(offsetsPath(), encodeBody(ConsumerOffsetTable, change(savedOffsets())))
  await running.open()
}

describe('a restart', () => {
  test('keeps acknowledgements, invisible times, receipts and the locks of queues', async () => {
    const [reader, orderly] = [await running.subscribe(), await running.subscribe()]
    await reader.send(['open', 'acked', 'acked later', 'renewed', 'new'])
    await orderly.send(numbered(2))
    const [, acked, ackedLater, renewed] = await reader.take(4)
    await orderly.take(1, { ...ORDERLY, attemptId: 'one two' })
    await reader.ack(acked!)
    await reader.change(renewed!, 2 * MINUTE_MS)
    await restart()
    expect(await reader.progress()).toEqual({ lag: 4, inFlight: 3 })
    expect(await orderly.pop(ORDERLY)).toEqual([])
    expect(bodiesOf(await orderly.take(1, { ...ORDERLY, attemptId: 'one two' }))).toEqual([
      '订单 0',
    ])
    await reader.ack(ackedLater!)
    for (const body of ['new', 'open', 'renewed']) {
      const popped = await reader.take(1)
      expect(bodiesOf(popped)).toEqual([body])
      await reader.ack(...popped)
      running.nowMs += MINUTE_MS
    }
    await reader.whenDrained()
  })

  test('from older offsets repeats what happened since, and ignores newer receipts', async () => {
    const reader = await running.subscribe()
    await reader.send(numbered(3))
    const [first] = await reader.take(1)
    await clock.hurry(
      until(() => savedOffsets().popTable?.has(`${reader.topic}@${reader.group}`) === true),
      1000,
    )
    const older = savedOffsets()
    const [second] = await reader.take(1)
    await reader.ack(first!)
    await restart(() => older)
    running.nowMs += 1
    expect(bodiesOf(await reader.take(2))).toEqual(['订单 1', '订单 2'])
    await reader.ack(second!)
    expect(await reader.progress()).toEqual({ lag: 3, inFlight: 3 })
  })

  test.each([
    ['is missing, as after RocketMQ has run', undefined],
    ['is corrupt', 'AgD/////'],
  ])('continues at the oldest message in flight when the POP state %s', async (_, text) => {
    const reader = await running.subscribe()
    await reader.send(numbered(3))
    const [first, , third] = await reader.take(3)
    await reader.ack(first!, third!)
    const key = `${reader.topic}@${reader.group}`
    const popTable = text === undefined ? undefined : new Map([[key, new Map([[0, text]])]])
    await restart((saved) => ({ ...saved, popTable }))
    expect(bodiesOf(await reader.take(2))).toEqual(['订单 1', '订单 2'])
    const warning = `the POP state of ${key} queue 0 is unreadable`
    expect(running.log.some((line) => line.includes(warning))).toBe(text !== undefined)
  })

  test('without the end of the log delivers the messages that take its place', async () => {
    const [longer, reader] = [await running.subscribe(), await running.subscribe()]
    await longer.send(numbered(3))
    await reader.send(['kept'])
    const [, lost] = await longer.take(3)
    await restart(({ offsetTable, popTable, ...saved }) => {
      const [from, to] = [longer, reader].map(({ topic, group }) => `${topic}@${group}`)
      offsetTable.set(to!, offsetTable.get(from!)!)
      return { ...saved, offsetTable, popTable: popTable!.set(to!, popTable!.get(from!)!) }
    })
    running.nowMs += 1
    await reader.send(['successor'])
    expect(bodiesOf(await reader.take(1))).toEqual(['successor'])
    await reader.ack({ ...lost!, topic: reader.topic, group: reader.group })
    expect(await reader.progress()).toEqual({ lag: 2, inFlight: 2 })
  })
})

test('pops and acknowledgements are saved before the interval of offsets ends', async () => {
  await using rarely = await PopBroker.start({ flushConsumerOffsetIntervalMs: 60 * MINUTE_MS })
  const reader = await rarely.subscribe()
  const path = join(rarely.folder.path, 'config', 'consumerOffset.json')
  const saved = () => decodeBody(ConsumerOffsetTable, readFileSync(path))
  const key = `${reader.topic}@${reader.group}`
  await reader.send(numbered(2))
  const [first] = await reader.take(2)
  await clock.hurry(
    until(() => existsSync(path) && saved().popTable?.has(key) === true),
    1000,
  )
  await reader.ack(first!)
  await clock.hurry(
    until(() => saved().offsetTable.get(key)?.get(0) !== 0),
    1000,
  )
  expect(saved().offsetTable.get(key)?.get(0)).toBe(1)
})

describe('messages in flight', () => {
  async function withRetry(): Promise<Subscription> {
    const reader = await running.subscribe()
    await reader.send(['retried'])
    await reader.change((await reader.take(1))[0]!, 0)
    await reader.ack(...(await reader.take(1)))
    await reader.whenDrained()
    return reader
  }

  test('end with a reset, which waiting requests notice', async () => {
    const reader = await running.subscribe()
    await reader.send(numbered(2))
    const old = await reader.take(2)
    running.nowMs += 1
    const waiting = reader.take(1)
    await reader.whenWaiting(1)
    const { topic, group } = reader
    const reset = { topic, group, timestamp: 0, isForce: true, queueId: 0, offset: 1 }
    await reader.demand(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, reset)
    const again = await waiting
    expect(bodiesOf(again)).toEqual(['订单 1'])
    await reader.ack(...old)
    await restart()
    expect(await reader.progress()).toEqual({ lag: 1, inFlight: 1 })
    await reader.ack(...again)
    await reader.whenDrained()
  })

  test('end with their topic, whose successor starts from nothing', async () => {
    const reader = await withRetry()
    await reader.send(['old'])
    const old = await reader.take(1)
    await reader.demand(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: reader.topic })
    await reader.createTopic(1)
    running.nowMs += MINUTE_MS
    await reader.send(numbered(2))
    const popped = await reader.take(2)
    await reader.ack(...old)
    expect(bodiesOf(popped)).toEqual(numbered(2))
    expect(await reader.progress()).toEqual({ lag: 2, inFlight: 2 })
    await reader.change(popped[1]!, 0)
    expect(bodiesOf(await reader.take(1))).toEqual(['订单 1'])
  })

  test('end with their group, whose successor gets none of its retries', async () => {
    const reader = await withRetry()
    await reader.send(['open'])
    await reader.take(1)
    const deletion = { groupName: reader.group, cleanOffset: true }
    await reader.demand(RequestCode.DELETE_SUBSCRIPTIONGROUP, deletion)
    running.nowMs += MINUTE_MS
    const popped = await reader.take(2)
    expect(popped.map(({ stored }) => stored.reconsumeTimes)).toEqual([0, 0])
    await reader.ack(...popped)
    expect(await reader.progress()).toEqual({ lag: 0, inFlight: 0 })
  })

  test('that retention deletes are no longer in flight', async () => {
    const store = { fileReservedMs: 0, deleteSegmentIntervalMs: 10, cleanResourceIntervalMs: 100 }
    await using expiring = await PopBroker.start({ store, keepUnconsumedMessages: false })
    const reader = await expiring.subscribe()
    await reader.send(numbered(13, 'x'.repeat(100_000)))
    await reader.take(12)
    await whenBuilt(expiring.broker.store)
    expiring.nowMs += MINUTE_MS - 1
    await reader.demand(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
    await clock.hurry(expect.poll(() => reader.committedOffset()).toBe(10), 1000)
    expect((await reader.progress()).inFlight).toBe(2)
    expect(expiring.log.join('\n')).toContain(`has lost 10 unconsumed messages of ${reader.topic}`)
  })

  test('that retention deletes do not hold up their queues', async () => {
    const store = { fileReservedMs: 0, deleteSegmentIntervalMs: 10, cleanResourceIntervalMs: 100 }
    await using expiring = await PopBroker.start({ store, keepUnconsumedMessages: false })
    const reader = await expiring.subscribe()
    const [orderly, late] = [0, 1].map(() => new Subscription(expiring.ask, reader.topic))
    await reader.send(numbered(13, 'x'.repeat(100_000)))
    await reader.take(1)
    await orderly!.take(1, ORDERLY)
    await whenBuilt(expiring.broker.store)
    expiring.nowMs += MINUTE_MS - 1
    await reader.demand(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
    await until(() => expiring.broker.store.minQueueOffset(reader.topic, 0) === 10)
    expiring.nowMs += 1
    const firsts = [
      await reader.take(1),
      await orderly!.take(1, ORDERLY),
      await late!.take(1, { initMode: 1 }),
    ]
    expect(firsts.map(([one]) => one!.stored.queueOffset)).toEqual([10, 10, 12])
    await clock.hurry(expect.poll(() => reader.committedOffset()).toBe(10), 1000)
    expect(expiring.log.join('\n')).toContain(`group ${reader.group} has lost 10 unconsumed`)
  })
})

test('after retention, only a group that is new to a topic skips messages', async () => {
  const store = { fileReservedMs: 0, deleteSegmentIntervalMs: 10, cleanResourceIntervalMs: 100 }
  await using expiring = await PopBroker.start({ store, keepUnconsumedMessages: false })
  const known = await expiring.subscribe()
  const LAST = { initMode: 1 }
  await known.pop(LAST)
  await known.createTopic(2)
  await known.send(numbered(13, 'x'.repeat(100_000)), { queueId: 1 })
  await whenBuilt(expiring.broker.store)
  expiring.nowMs += MINUTE_MS
  await known.demand(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
  await until(() => expiring.broker.store.minQueueOffset(known.topic, 1) === 10)
  const late = new Subscription(expiring.ask, known.topic)
  // Its consumers pop their assigned queues one after the other.
  await late.pop({ ...LAST, queueId: 0 })
  const firsts = [await known.take(1, LAST), await late.take(1, { ...LAST, queueId: 1 })]
  expect(firsts.map(([one]) => one!.stored.queueOffset)).toEqual([10, 12])
})

describe('checkpoints that RocketMQ left', () => {
  test('revive what neither their bits nor later records acknowledge, once', async () => {
    const reader = await running.subscribe()
    await reader.send(numbered(7))
    await reader.saveGroup({})
    const { topic, group } = reader
    const commit = { consumerGroup: group, topic, queueId: 0, commitOffset: 7 }
    await reader.demand(RequestCode.UPDATE_CONSUMER_OFFSET, commit)
    const reviveTopic = `rmq_sys_REVIVE_LOG_${running.broker.config.clusterName}`
    const log = new Subscription(running.ask, reviveTopic, 'CID_RMQ_SYS_REVIVE_GROUP')
    const batch = { bn: 'broker-a', c: group, t: topic, q: 0, so: 0, pt: running.nowMs - 20_000 }
    const checkpoint = { ...batch, bm: 0b10, d: [0, 2, 3, 4, 5, 6], it: 20_000, n: 6, sp: false }
    await log.send([JSON.stringify(checkpoint), '{'], { TAGS: 'ck' })
    await log.send([JSON.stringify({ ...batch, ao: 3 })], { TAGS: 'ack' })
    await log.send([JSON.stringify({ ...batch, ao: -1, aol: [4, 6] })], { TAGS: 'bAck' })
    // A record for a later time shows that all acknowledgements have arrived.
    const later = { ...batch, so: 99, ao: 99 }
    await log.send([JSON.stringify(later)], {
      TAGS: 'ack',
      TIMER_DELIVER_MS: running.nowMs + 5_000,
    })
    running.nowMs += 10_000
    const revived = await clock.hurry(reader.take(2), 1000)
    expect(bodiesOf(revived)).toEqual(['订单 0', '订单 5'])
    await reader.ack(...revived)
    await clock.hurry(expect.poll(() => log.committedOffset()).toBe(4), 1000)
    await restart()
    expect(await reader.progress()).toEqual({ lag: 0, inFlight: 0 })
  })

  test('are not held up by a corrupt record', async () => {
    await using own = await PopBroker.start()
    const before = await own.subscribe()
    await before.send(numbered(1))
    await before.saveGroup({})
    const { topic, group } = before
    const commit = { consumerGroup: group, topic, queueId: 0, commitOffset: 1 }
    await before.demand(RequestCode.UPDATE_CONSUMER_OFFSET, commit)
    const log = new Subscription(own.ask, `rmq_sys_REVIVE_LOG_${own.broker.config.clusterName}`)
    const batch = { bn: 'broker-a', c: group, t: topic, q: 0, so: 0, pt: own.nowMs }
    const checkpoint = { ...batch, bm: 0, d: [0], it: 20_000, n: 1, sp: false }
    await log.send([JSON.stringify(checkpoint), 'will rot', '{'], { TAGS: 'ck' })
    await own.broker.close()
    const path = join(own.folder.path, 'commitlog', '0'.repeat(20))
    const segment = readFileSync(path)
    segment.write('W', segment.indexOf('will rot'))
    writeFileSync(path, segment)
    await own.open()
    await clock.hurry(
      until(() => own.log.some((line) => line.includes('record 1 of'))),
      1000,
    )
    await clock.hurry(
      until(() => own.log.some((line) => line.includes('at offset 2'))),
      1000,
    )
    own.nowMs += MINUTE_MS
    expect(bodiesOf(await clock.hurry(before.take(1), 1000))).toEqual(['订单 0'])
  })
})
