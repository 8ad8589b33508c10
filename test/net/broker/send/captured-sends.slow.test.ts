/**
 * Goal: the broker stores what real clients send, exactly as they meant it.
 * Method: each capture of test/fixtures/sends is replayed against a new broker. The records are
 * compared with the manifest that the client program wrote, and the responses with the records.
 */

import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import type {
  MessageQueue,
  ReadOptions,
  StoredMessage,
} from '../../../../net/client/admin/index.ts'
import { rotating } from '../../../helpers/rotation.ts'
import { CaptureBroker, QUEUE_COUNT } from './capture-broker.ts'
import {
  bodyHash,
  CAPTURE_NAMES,
  type Capture,
  type CapturedRequest,
  CLIENTS,
  isSend,
  isSignedCapture,
  loadCapture,
  type ManifestMessage,
  sentProperties,
} from './captures.ts'
import { physicalOffsetOf, replayCapture } from './replay-capture.ts'
import type { WireFrame } from './wire-frame.ts'

const LEVEL_TOPIC = 'SCHEDULE_TOPIC_XXXX'
const TIMER_TOPIC = 'rmq_sys_wheel_timer'
const HALF_TOPIC = 'RMQ_SYS_TRANS_HALF_TOPIC'
const LEVEL_COUNT = 18
const SEND_BATCH_MESSAGE = 320
const TIMER_SLACK_MS = 10_000
const WAIT = { timeout: 10_000, interval: 20 }
/** The absolute times of the captures are in 2024 or in 2080. */
const PAST_END_MS = Date.UTC(2025, 0, 1)
/** Properties that clients and brokers set themselves. */
const SYSTEM_PROPERTIES = new Set([
  ...['KEYS', 'TAGS', 'UNIQ_KEY', 'WAIT', 'CLUSTER', 'MSG_REGION', 'TRACE_ON', 'DELAY'],
  ...['MIN_OFFSET', 'MAX_OFFSET', 'REAL_TOPIC', 'REAL_QID', 'TRAN_MSG', 'PGROUP'],
  ...['__transactionId__', '__SHARDINGKEY'],
  ...['TIMER_DELAY_SEC', 'TIMER_DELAY_MS', 'TIMER_DELIVER_MS', 'TIMER_OUT_MS'],
])

/** Each client sends the same kinds of messages with and without signatures. */
const REPLAYED = [...CAPTURE_NAMES.filter(isSignedCapture), ...rotating(CLIENTS, 2)]

describe.each(REPLAYED)('the capture %s', (name) => {
  let capture: Capture
  let broker: CaptureBroker
  let responses: ReadonlyMap<CapturedRequest, WireFrame>
  let records: readonly StoredMessage[]

  beforeAll(async () => {
    capture = loadCapture(name)
    const { messages } = capture.manifest
    const topics = topicsOf(capture)
    broker = await CaptureBroker.start({ topics, isSigned: capture.isSigned })
    responses = await replayCapture(capture, broker.port)
    const count = messages.flatMap(storedTopicsOf).length
    records = await vi.waitFor(async () => {
      const stored = await readRecords(broker, topics)
      if (stored.length < count) throw new Error(`only ${stored.length} of ${count} records`)
      return stored
    }, WAIT)
  })
  afterAll(() => broker?.[Symbol.asyncDispose]())

  test('every request succeeds, in its own encoding', () => {
    for (const [request, { code, encoding, remark }] of responses) {
      expect({ code, encoding }, remark).toEqual({ code: 0, encoding: request.encoding })
    }
  })

  test('at least 99 % of the sends take the fast path, and nothing is denied', async () => {
    const runtime = await broker.admin.brokers.runtime(broker.server.brokerAddress)
    const [fast, slow] = ['fastPathSends', 'slowPathSends'].map((row) => Number(runtime.get(row)))
    expect(fast! + slow!).toBe(capture.requests.filter(isSend).length)
    expect(fast! / (fast! + slow!)).toBeGreaterThanOrEqual(0.99)
    expect(runtime.get('accessRefused') ?? '0').toBe('0')
  })

  test('the records are the messages of the manifest', () => {
    const { addedProperties, messages } = capture.manifest
    const hashes = records.map(({ body }) => bodyHash(body))
    for (const message of messages) {
      const own = records.filter((_, at) => hashes[at] === message.bodyHash)
      expect(own.map(({ queue }) => queue.topic).toSorted()).toEqual(storedTopicsOf(message))
      for (const record of own) {
        expect(contentOf(record, addedProperties)).toEqual(expectedContent(message))
        expectScheduling(record, message)
      }
    }
    expect(records).toHaveLength(messages.flatMap(storedTopicsOf).length)
  })

  test('each response points to the records of its request', () => {
    const byOffset = new Map(records.map((record) => [record.physicalOffset, record]))
    for (const [request, response] of responses) {
      if (!isSend(request)) continue
      const ids = response.fields.get('msgId')!.split(',')
      const own = ids.map((id) => byOffset.get(physicalOffsetOf(id))!)
      expect(own.map((record) => record?.offsetMessageId)).toEqual(ids)
      expectStoredAsRequested(request, response, own)
    }
  })

  test('consumers find the messages by tag and by key', async () => {
    const visible = records.filter(({ queue }) => !isSystemTopic(queue.topic))
    await expectFoundByTag(broker, visible)
    await expectFoundByKey(broker, visible)
  })
})

function topicsOf({ manifest }: Capture): readonly string[] {
  return [...new Set(manifest.messages.map(({ topic }) => topic))]
}

function isSystemTopic(topic: string): boolean {
  return [LEVEL_TOPIC, TIMER_TOPIC, HALF_TOPIC].includes(topic)
}

/** The topics in which the message has a record, sorted. */
function storedTopicsOf({ decision, delayLevel, deliverAtMs, kind, topic }: ManifestMessage) {
  if (decision === 'rollback') return [HALF_TOPIC]
  if (decision !== undefined) return [HALF_TOPIC, topic].toSorted()
  if (delayLevel !== undefined) return [LEVEL_TOPIC]
  const isPast = deliverAtMs !== undefined && deliverAtMs < PAST_END_MS
  return kind === 'delayed' && !isPast ? [TIMER_TOPIC] : [topic]
}

async function readRecords(broker: CaptureBroker, topics: readonly string[]) {
  const { brokerName } = broker.server.broker.config
  const counts = topics.map((topic) => [topic, QUEUE_COUNT] as [string, number])
  counts.push([LEVEL_TOPIC, LEVEL_COUNT], [TIMER_TOPIC, 1], [HALF_TOPIC, 1])
  const queues = counts.flatMap(([topic, length]) =>
    Array.from({ length }, (_, queueId) => ({ topic, brokerName, queueId })),
  )
  const pages = queues.map((queue) => readQueue(broker, queue, { place: topics[0] }))
  return (await Promise.all(pages)).flat()
}

async function readQueue({ admin }: CaptureBroker, queue: MessageQueue, options: ReadOptions) {
  const messages: StoredMessage[] = []
  for (let offset = 0; ;) {
    const page = await admin.messages.read(queue, offset, undefined, options)
    messages.push(...page.messages)
    offset = page.nextOffset
    if (offset >= page.maxOffset) return messages
  }
}

function contentOf(record: StoredMessage, addedProperties: readonly string[]) {
  const { flag, keys, messageId, properties, queue, tags } = record
  const isOwn = (name: string) => !SYSTEM_PROPERTIES.has(name) && !addedProperties.includes(name)
  const own = Object.fromEntries([...properties].filter(([name]) => isOwn(name)))
  const topic = isSystemTopic(queue.topic) ? properties.get('REAL_TOPIC') : queue.topic
  return { topic, messageId, keys, tags, flag, properties: own }
}

/** RocketMQ's clients read a property with an empty value as missing. */
function expectedContent({ flag, keys, messageId, properties, tags, topic }: ManifestMessage) {
  const own = Object.fromEntries(Object.entries(properties).filter(([, value]) => value !== ''))
  return { topic, messageId: messageId ?? expect.any(String), keys, tags, flag, properties: own }
}

function expectScheduling(record: StoredMessage, message: ManifestMessage): void {
  const { properties, queue, storeTimestampMs } = record
  const { delayLevel, delayMs, delaySeconds, deliverAtMs, group } = message
  if (queue.topic === HALF_TOPIC) expect(properties.get('PGROUP')).toBe(group)
  if (queue.topic === LEVEL_TOPIC) expect(queue.queueId + 1).toBe(delayLevel)
  if (queue.topic !== TIMER_TOPIC) return
  const dueMs = deliverAtMs ?? storeTimestampMs + (delayMs ?? delaySeconds! * 1000)
  // Rounded to the timer's precision; a delay counts from shortly before the record's timestamp.
  expect(Math.abs(Number(properties.get('TIMER_OUT_MS')) - dueMs)).toBeLessThan(TIMER_SLACK_MS)
}

/** Compares the records of a send with its header, and with the positions in the response. */
function expectStoredAsRequested(
  request: WireFrame,
  { fields }: WireFrame,
  records: readonly StoredMessage[],
): void {
  const field = (short: string, long: string) =>
    Number(request.fields.get(short) ?? request.fields.get(long))
  const queueId = field('e', 'queueId')
  expect(fields.get('queueId')).toBe(String(queueId))
  for (const [at, record] of records.entries()) {
    const { bornTimestampMs, properties, queue, queueOffset } = record
    expect(queueOffset).toBe(Number(fields.get('queueOffset')) + at)
    expect(Number(properties.get('REAL_QID') ?? queue.queueId)).toBe(queueId)
    expect(bornTimestampMs).toBe(field('g', 'bornTimestamp'))
    expect(fields.has('recallHandle')).toBe(queue.topic === TIMER_TOPIC)
  }
  if (request.code === SEND_BATCH_MESSAGE) return
  const sent = [...sentProperties(request)].filter(([, value]) => value !== '')
  expect(Object.fromEntries(records[0]!.properties)).toMatchObject(Object.fromEntries(sent))
  expect(fields.get('transactionId')).toBe(records[0]!.messageId)
}

function offsetsOf(records: readonly StoredMessage[]): number[] {
  return records.map(({ physicalOffset }) => physicalOffset).toSorted((a, b) => a - b)
}

/** The broker filters by the hashes in the consume queue. One queue is enough for each tag. */
async function expectFoundByTag(broker: CaptureBroker, records: readonly StoredMessage[]) {
  for (const [tags, queue] of new Map(records.map((record) => [record.tags, record.queue]))) {
    if (tags === undefined) continue
    const isMatch = (record: StoredMessage): boolean =>
      record.tags === tags &&
      record.queue.topic === queue.topic &&
      record.queue.queueId === queue.queueId
    const found = await readQueue(broker, queue, { tags })
    expect(offsetsOf(found), tags).toEqual(offsetsOf(records.filter(isMatch)))
  }
}

async function expectFoundByKey({ admin }: CaptureBroker, records: readonly StoredMessage[]) {
  const lookups = records.flatMap(({ keys, physicalOffset, queue }) =>
    keys.map(async (key) => {
      const found = await admin.messages.byKey(queue.topic, key)
      expect(offsetsOf(found), key).toContain(physicalOffset)
    }),
  )
  await Promise.all(lookups)
}
