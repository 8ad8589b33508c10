/**
 * Goal: a message with a delivery time is stored like in RocketMQ, and comes once, unchanged, in
 * the millisecond that it asked for. Method: a running broker, and a folder with waiting messages
 * that a broker of Apache RocketMQ 5.5.0 wrote.
 */
import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import type { StoredMessage } from '../../../../engine/format/stored-message.ts'
import { decodeRecallHandle, encodeRecallHandle } from '../../../../net/protocol/recall-message.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { clockOfFile } from '../../../helpers/clock-of-file.ts'
import { startOnJavaStore } from '../../../helpers/java-store-broker.ts'
import { newName, RunningStandalone } from '../../../helpers/running-standalone.ts'
import { unpackStoreFixture } from '../../../helpers/store-fixtures.ts'
import { sendLater, storedFor, whenDelivered } from '../../../helpers/waiting-messages.ts'

const TIMER_TOPIC = 'rmq_sys_wheel_timer'
const WAIT = { timeout: 10_000, interval: 20 }

const clock = clockOfFile()
const running = await RunningStandalone.start()
afterAll(() => running[Symbol.asyncDispose]())
let topic: string

beforeEach(() => {
  topic = newName()
})

function send(properties: Readonly<Record<string, string>>, body = 'x') {
  return sendLater(running, topic, properties, { body })
}

function propertiesOf(message: StoredMessage | undefined): Readonly<Record<string, string>> {
  return Object.fromEntries(message?.properties ?? [])
}

function recall(recallHandle: string) {
  return running.ask(RequestCode.RECALL_MESSAGE, { topic, recallHandle, producerGroup: 'P' })
}

describe('a message with a time', () => {
  test.each([
    ['TIMER_DELAY_SEC', 1000, () => '1'],
    ['TIMER_DELAY_MS', 700, () => '700'],
    ['TIMER_DELIVER_MS', 700, (nowMs: number) => String(nowMs + 700)],
  ] as const)('%s comes at that time with all that it had', async (name, delayMs, valueAt) => {
    const queueOffset = running.server.broker.store.maxQueueOffset(TIMER_TOPIC, 0)
    const startMs = Date.now()
    const value = valueAt(startMs)
    const sent = { [name]: value, TAGS: 'red', UNIQ_KEY: 'mine', own: 'ä' }
    const answer = await send(sent, 'later')
    expect(answer).toMatchObject({ code: 0 })
    const waiting = await storedFor(running, answer)
    const dueMs = Number(waiting.properties.get('TIMER_DELIVER_MS'))
    expect(dueMs).toBeGreaterThanOrEqual(startMs + delayMs)
    expect(dueMs).toBeLessThanOrEqual(waiting.storeTimestampMs + delayMs)
    const outMs = Math.floor((dueMs - 1) / 1000) * 1000
    const all = {
      ...sent,
      MSG_REGION: 'DefaultRegion',
      TRACE_ON: 'true',
      CLUSTER: 'DefaultCluster',
      REAL_TOPIC: topic,
      REAL_QID: '1',
      TIMER_OUT_MS: String(outMs),
      TIMER_DELIVER_MS: String(dueMs),
    }
    expect(waiting).toMatchObject({ topic: TIMER_TOPIC, queueId: 0, queueOffset })
    expect(Object.fromEntries(waiting.properties)).toEqual(all)
    const handle = decodeRecallHandle(answer.extFields.get('recallHandle') ?? '')
    const { brokerName } = running.server.broker.config
    expect(handle).toEqual({ topic, brokerName, timestampMs: outMs + 1, messageId: 'mine' })

    const [message] = await clock.hurry(whenDelivered(running, topic, 1), 1500)
    const { bornHost, bornTimestampMs, storeHost, bodyCrc } = waiting
    expect(message).toMatchObject({ bornHost, bornTimestampMs, storeHost, bodyCrc, queueOffset: 0 })
    const { TIMER_ENQUEUE_MS, TIMER_DEQUEUE_MS, ...others } = propertiesOf(message)
    expect(others).toEqual(name === 'TIMER_DELIVER_MS' ? all : { ...all, [name]: `+${value}` })
    const enteredMs = Number(TIMER_ENQUEUE_MS)
    expect(enteredMs % 1000).toBe(0)
    expect(enteredMs).toBeGreaterThan(startMs - 1000)
    expect(enteredMs).toBeLessThanOrEqual(Number(TIMER_DEQUEUE_MS) + 1000)
    expect(Number(TIMER_DEQUEUE_MS)).toBeGreaterThanOrEqual(dueMs)
    expect(Number(TIMER_DEQUEUE_MS)).toBeLessThanOrEqual(message?.storeTimestampMs ?? 0)
  })

  test('does not wait for the end of its second', async () => {
    // A stall of the machine can delay any one message, but not all of them.
    const comesInItsSecond = async (): Promise<boolean> => {
      topic = newName()
      const secondMs = (Math.floor(Date.now() / 1000) + 1) * 1000
      await send({ TIMER_DELIVER_MS: String(secondMs + 300) })
      await clock.skip(Math.max(0, secondMs + 250 - Date.now()))
      const [message] = await whenDelivered(running, topic, 1)
      return (
        message!.properties.has('TIMER_DEQUEUE_MS') && message!.storeTimestampMs < secondMs + 550
      )
    }
    await expect.poll(comesInItsSecond).toBe(true)
  })

  test('says nothing about the log of a broker that had moved it', async () => {
    const moved = { TIMER_DELAY_SEC: '60', UNIQ_KEY: 'a', TIMER_MOVED_FROM: '999999999' }
    const { properties } = await storedFor(running, await send(moved))
    expect(properties.has('TIMER_OUT_MS')).toBe(true)
    expect(properties.has('TIMER_MOVED_FROM')).toBe(false)
  })

  test('in the past is an ordinary one', async () => {
    const past = { TIMER_DELIVER_MS: '99', UNIQ_KEY: 'a' }
    const answer = await send(past)
    expect(answer.extFields.has('recallHandle')).toBe(false)
    const stored = await storedFor(running, answer)
    expect(stored.topic).toBe(topic)
    expect(Object.fromEntries(stored.properties)).toMatchObject(past)
  })

  test('that is sent on waits only for what was set since its delivery', async () => {
    await send({ TIMER_DELAY_SEC: '1', UNIQ_KEY: 'again' })
    const received = propertiesOf((await clock.hurry(whenDelivered(running, topic, 1), 1500))[0])
    const waitOf = async (properties: Record<string, string>) => {
      const stored = await storedFor(running, await send(properties))
      if (stored.topic !== TIMER_TOPIC) return stored.topic
      const waitMs = Number(stored.properties.get('TIMER_DELIVER_MS')) - stored.storeTimestampMs
      return Math.round(waitMs / 1000)
    }
    expect(await waitOf(received)).toBe(topic)
    expect(await waitOf({ ...received, TIMER_DELAY_SEC: '1' })).toBe(1)
    expect(await waitOf({ ...received, TIMER_DELAY_MS: '60000' })).toBe(60)
    const inAnHour = String(Date.now() + 3_600_000)
    expect(await waitOf({ ...received, TIMER_DELIVER_MS: inAnHour })).toBeGreaterThan(3_000)
    expect(await waitOf({ ...received, DELAY: '9' })).toBe('SCHEDULE_TOPIC_XXXX')
    const retried = { DELAY: '3', REAL_TOPIC: '%RETRY%g', REAL_QID: '0' }
    expect(await waitOf({ ...retried, TIMER_DELAY_SEC: '60' })).toBe(60)
  })

  test.each([
    { TIMER_DELAY_SEC: '259201' },
    { TIMER_DELAY_MS: 'soon' },
    { TIMER_DELIVER_MS: '9999999999999999999' },
  ])('that is too far or no number is refused: %o', async (properties) => {
    const answer = await send(properties)
    expect(answer.code).toBe(ResponseCode.MESSAGE_ILLEGAL)
    expect(answer.remark).toContain('at most 259200000 ms ahead')
  })
})

test('delivery continues in a store of RocketMQ, without what was recalled there', async () => {
  await using java = await unpackStoreFixture('timed')
  const waiting = java.expected.messages.filter((message) => message.topic === TIMER_TOPIC)
  const lastMs = Math.max(...waiting.map(({ properties }) => Number(properties['TIMER_OUT_MS'])))
  expect(Date.now(), 'all are due by now').toBeGreaterThan(lastMs + 1000)
  await using server = await startOnJavaStore(java)
  const { store } = server.broker
  const count = () =>
    [0, 1, 2, 3].reduce((sum, queueId) => sum + store.maxQueueOffset('Alarm', queueId), 0)
  // One was delivered by RocketMQ. Of the other four, one is recalled.
  await expect.poll(count, WAIT).toBe(4)
})

describe('a recall', () => {
  test('shortly before the time keeps the message away', async () => {
    const dueMs = String(Date.now() + 1000)
    const first = await send({ TIMER_DELIVER_MS: dueMs, UNIQ_KEY: 'first' })
    await send({ TIMER_DELIVER_MS: dueMs, UNIQ_KEY: 'second' })
    const handle = first.extFields.get('recallHandle') ?? ''
    const answer = await recall(handle)
    expect(answer).toMatchObject({ code: 0 })
    expect(answer.extFields.get('msgId')).toBe('first')
    const messages = await clock.hurry(whenDelivered(running, topic, 1), 1500)
    expect(messages[0]?.properties.get('UNIQ_KEY')).toBe('second')
  })

  test('does not keep away a message that is sent again with the same key', async () => {
    const properties = { TIMER_DELIVER_MS: String(Date.now() + 1500), UNIQ_KEY: 'again' }
    const first = await send(properties, 'first')
    const answer = await recall(first.extFields.get('recallHandle') ?? '')
    expect(answer).toMatchObject({ code: 0 })
    await send(properties, 'second')
    const [message] = await clock.hurry(whenDelivered(running, topic, 1), 1500)
    expect(message?.body.toString()).toBe('second')
  })

  test('is refused when the message is delivered, out of range, or of another topic', async () => {
    const sent = await send({ TIMER_DELAY_MS: '50', UNIQ_KEY: 'gone' })
    const handle = sent.extFields.get('recallHandle') ?? ''
    await clock.hurry(whenDelivered(running, topic, 1), 1500)
    const late = await recall(handle)
    expect(late).toMatchObject({ code: ResponseCode.ILLEGAL_OPERATION })
    const { brokerName } = running.server.broker.config
    const unknown = { topic, brokerName, timestampMs: Date.now() + 9000, messageId: 'nobody' }
    const refused = [
      [encodeRecallHandle({ ...unknown, timestampMs: 1001 }), 'time has passed'],
      [encodeRecallHandle({ ...unknown, timestampMs: 2 ** 45 }), 'beyond timerMaxDelaySec'],
      [encodeRecallHandle({ ...unknown, topic: 'U' }), 'for another topic'],
      [encodeRecallHandle({ ...unknown, brokerName: 'b' }), 'for another broker'],
      ['nonsense', 'the handle is malformed'],
    ] as const
    expect(await recall(encodeRecallHandle(unknown))).toMatchObject({ code: 0 })
    for (const [text, why] of refused) {
      const answer = await recall(text)
      expect(answer.code).toBe(ResponseCode.ILLEGAL_OPERATION)
      expect(answer.remark).toContain(why)
    }
  })
})
