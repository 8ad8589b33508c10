import type { ReceivedMessage } from '../../java-toolbox.ts'
import { contents } from '../contents.ts'
import { bodies, type Stage } from '../stage.ts'

const HOUR_MS = 3_600_000

/** Messages with a delivery time: when they arrive, and with which properties. */
export async function deliveryTimes(stage: Stage): Promise<unknown> {
  const topic = await stage.createTopic(1)
  const producer = await stage.producer()
  const consumer = await stage.consumer()
  const nowMs = Date.now()
  const messages = [
    { body: 'a delay', deliverAfterMs: 1_500 },
    { body: 'in the past', deliverAtMs: nowMs - HOUR_MS },
    { body: 'at once' },
  ]
  await producer.send({ topic, messages })
  // The first send may take seconds, and a time that has passed by then gives a plain message.
  const deliverAtMs = Date.now() + 5_000
  await producer.send({ topic, messages: [{ body: 'a time', deliverAtMs }] })
  const received = await consumer.settled(messages.length + 1)
  const dueMs = new Map([
    ['a delay', nowMs + 1_500],
    ['a time', deliverAtMs],
  ])
  return received
    .map((message) => ({
      ...withoutTimes(message),
      isEarly: message.startMs < (dueMs.get(message.body) ?? 0),
    }))
    .sort((left, right) => left.body.localeCompare(right.body))
}

/** Recalls of a waiting message, of a delivered one, and with the name of another topic. */
export async function recall(stage: Stage): Promise<unknown> {
  const topic = await stage.createTopic(1)
  const other = await stage.createTopic(1, `${stage.name}-other`)
  const producer = await stage.producer()
  const consumer = await stage.consumer()
  const messages = [
    { body: 'delivered', deliverAfterMs: 500 },
    { body: 'recalled', deliverAfterMs: 6_000 },
    { body: 'last', deliverAfterMs: 7_000 },
  ]
  const [delivered, recalled, last] = await producer.send({ topic, messages })
  const { messageId } = await stage.recall(topic, recalled?.recallHandle)
  const foreign = await stage.recall(other, last?.recallHandle)
  const received = await consumer.settled(2)
  const late = await stage.recall(topic, delivered?.recallHandle)
  return {
    isRecalled: messageId === recalled?.msgId,
    received: bodies(received),
    isForeignRefused: foreign.failure !== undefined,
    lateCode: late.failure?.code,
  }
}

/**
 * Replaces times, which differ in each run. Removes TIMER_DELIVER_MS, which Agena also adds to
 * messages with a delay.
 */
function withoutTimes(message: ReceivedMessage) {
  const { properties, ...others } = contents(message)
  const entries = Object.entries(properties)
    .filter(([name]) => name !== 'TIMER_DELIVER_MS')
    .map(([name, value]) => [name, name.startsWith('TIMER_') ? 'a time' : value])
  return { ...others, properties: Object.fromEntries(entries) }
}
