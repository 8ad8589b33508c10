/**
 * Goal: delayed messages are stored like in RocketMQ, and delivered once, not early, and unchanged.
 * Method: a running broker and its clients, and a folder with waiting messages that a broker of
 * Apache RocketMQ 5.5.0 wrote.
 */
import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import { messagesIn, type StoredMessage } from '../../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { clockOfFile } from '../../../helpers/clock-of-file.ts'
import { startOnJavaStore } from '../../../helpers/java-store-broker.ts'
import { newName, pullFields, RunningStandalone } from '../../../helpers/running-standalone.ts'
import { unpackStoreFixture } from '../../../helpers/store-fixtures.ts'
import { readQueue } from '../../../helpers/transactions.ts'
import { QUEUE_ID, sendLater, storedFor, whenDelivered } from '../../../helpers/waiting-messages.ts'

const { PULL_MESSAGE } = RequestCode
const SCHEDULE = 'SCHEDULE_TOPIC_XXXX'
const HOUR_MS = 3_600_000
const LEVELS = { store: { delayLevels: '1s 2s 1h' } }
const WAIT = { timeout: 10_000, interval: 20 }

const clock = clockOfFile()
const running = await RunningStandalone.start(LEVELS)
afterAll(() => running[Symbol.asyncDispose]())
let topic: string

beforeEach(() => {
  topic = newName()
})

async function send(
  properties: Readonly<Record<string, string>>,
  body = 'x',
): Promise<StoredMessage> {
  const answer = await sendLater(running, topic, properties, { body, fields: { h: 7, j: 2 } })
  expect(answer.remark).toBeUndefined()
  expect(answer.extFields.get('queueId')).toBe(String(QUEUE_ID))
  return storedFor(running, answer)
}

describe('a message with a level', () => {
  test('waits in its queue of the schedule topic and comes with all that it had', async () => {
    const sent = { DELAY: '2', TAGS: 'red', KEYS: 'k', UNIQ_KEY: 'mine', own: 'ä' }
    const queueOffset = running.server.broker.store.maxQueueOffset(SCHEDULE, 1)
    const waiting = await send(sent, 'later')
    const all = {
      ...sent,
      MSG_REGION: 'DefaultRegion',
      TRACE_ON: 'true',
      CLUSTER: 'DefaultCluster',
      REAL_TOPIC: topic,
      REAL_QID: '1',
    }
    expect(waiting).toMatchObject({ topic: SCHEDULE, queueId: 1, queueOffset })
    expect(Object.fromEntries(waiting.properties)).toEqual(all)
    expect(await readQueue(running, topic, QUEUE_ID)).toEqual([])

    const [message] = await clock.hurry(whenDelivered(running, topic, 1), 2000)
    expect(message?.storeTimestampMs).toBeGreaterThanOrEqual(waiting.storeTimestampMs + 2000)
    expect(Object.fromEntries(message?.properties ?? [])).toEqual(all)
    const { bornHost, bornTimestampMs, storeHost, bodyCrc } = waiting
    const kept = { bornHost, bornTimestampMs, storeHost, bodyCrc, flag: 7, reconsumeTimes: 2 }
    expect(message).toMatchObject({ ...kept, queueOffset: 0, preparedTransactionOffset: 0 })
    expect(message?.body.toString()).toBe('later')
    const byTag = pullFields(topic, { queueId: 1, subscription: 'red' })
    expect((await running.ask(PULL_MESSAGE, byTag)).code).toBe(0)
    const byOther = pullFields(topic, { queueId: 1, subscription: 'blue' })
    expect((await running.ask(PULL_MESSAGE, byOther)).code).not.toBe(0)
  })

  test('above the longest gets that one, and a level goes before a time', async () => {
    const waiting = await send({ DELAY: '99', TIMER_DELAY_SEC: '5', REAL_TOPIC: 'other' })
    expect(waiting).toMatchObject({ topic: SCHEDULE, queueId: 2 })
    expect(waiting.properties.get('DELAY')).toBe('3')
    expect(waiting.properties.get('REAL_TOPIC')).toBe(topic)
    expect(waiting.properties.has('TIMER_DELAY_SEC')).toBe(false)
  })

  test.each(['0', '-1'])('of %s is delivered at once', async (DELAY) => {
    expect(await send({ DELAY })).toMatchObject({ topic, queueId: 1 })
  })

  test('of a clock that was set back waits its delay and no longer, and not less', async () => {
    await send({ DELAY: '1' }, 'before')
    const startedMs = performance.now()
    clock.setBack(HOUR_MS)
    try {
      await send({ DELAY: '1' }, 'after')
      const messages = await clock.hurry(whenDelivered(running, topic, 2), 2000)
      expect(messages.map(({ body }) => body.toString())).toEqual(['before', 'after'])
      expect(performance.now() - startedMs).toBeGreaterThanOrEqual(1000)
    } finally {
      clock.setBack(-HOUR_MS)
    }
  })
})

test('delivery takes over what a broker of Apache RocketMQ left waiting', async () => {
  await using java = await unpackStoreFixture('broker')
  const waiting = java.expected.messages.filter(
    (message) => message.topic === SCHEDULE && ['5', '18'].includes(message.properties['DELAY']!),
  )
  expect(waiting).toHaveLength(8)
  await using server = await startOnJavaStore(java)
  const { store } = server.broker
  const ends = () => [0, 1, 2, 3].map((queueId) => store.maxQueueOffset('Reminder', queueId))
  await expect.poll(ends, WAIT).toEqual([3, 3, 3, 3])
  const ids: string[] = []
  for (const queueId of [0, 1, 2, 3]) {
    const read = () => store.read('Reminder', queueId, { queueOffset: 0, messageCountMax: 9 })
    await expect.poll(async () => (await read()).messageCount, WAIT).toBe(3)
    const messages = [...messagesIn((await read()).records)].slice(1)
    ids.push(...messages.map(({ properties }) => properties.get('UNIQ_KEY') ?? ''))
  }
  expect(new Set(ids)).toEqual(new Set(waiting.map(({ uniqueKey }) => uniqueKey)))
})
