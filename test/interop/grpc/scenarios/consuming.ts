import { expect } from 'vitest'
import { waitFor } from '../../wait-for.ts'
import type { GrpcProducer } from '../driver.ts'
import type { ConsumeResult, Incoming } from '../requests.ts'
import type { Stage } from '../stage.ts'
import { bodiesOf, collectInto, type Scenario } from './scenario.ts'

const BACKOFF_MS = 1_000
/** Three attempts. */
const SHORT_RETRIES = {
  retryMaxTimes: 2,
  groupRetryPolicy: {
    type: 'CUSTOMIZED',
    customizedRetryPolicy: { next: Array.from({ length: 8 }, () => BACKOFF_MS) },
    exponentialRetryPolicy: undefined,
  },
}
const MESSAGE_GROUPS = ['order-1', 'order-2', '订单-3']
const STEPS = Array.from({ length: 8 }, (_, step) => `step ${step}`)

export const redelivery: Scenario = {
  title: 'receives a message again after its invisible time was shortened',
  async run(stage) {
    const topic = await stage.topic()
    const { messageId } = await (await stage.producer([topic])).send({ topic, body: 'again' })
    const consumer = await stage.simpleConsumer(topic)
    const [first] = await consumer.receiveAll(1)
    await consumer.changeInvisible(first!, 1_000)
    expect(await consumer.consume(1)).toMatchObject([{ messageId, topic, attempt: 2 }])
  },
}

export const oldHandle: Scenario = {
  title: 'acknowledges with the handle from before or after a change of the invisible time',
  async run(stage) {
    const [topic, group] = [await stage.topic(), await stage.group()]
    const consumer = await stage.simpleConsumer(topic, { group, awaitMs: 1_000 })
    expect(await consumer.receive()).toEqual([])
    const producer = await stage.producer([topic])
    for (const body of ['old', 'new']) await producer.send({ topic, body })
    const lag = async () => (await stage.server.admin.groups.progress(group, topic)).lag
    for (const message of await consumer.receiveAll(2)) {
      const changed = await consumer.changeInvisible(message, 900_000)
      expect(await lag()).toBeGreaterThan(0)
      await consumer.ack(message.body === 'old' ? message : changed)
    }
    await waitFor('lag of 0', async () => (await lag()) === 0)
  },
}

export const deadLetter: Scenario = {
  title: 'retries a failed message, and then moves it to the dead letter queue',
  async run(stage) {
    const [topic, group] = [await stage.topic(), await stage.group(SHORT_RETRIES)]
    const calls: (Incoming & { readonly atMs: number })[] = []
    const listener = (message: Incoming): ConsumeResult => {
      calls.push({ ...message, atMs: performance.now() })
      return message.body === 'poison' ? 'FAILURE' : 'SUCCESS'
    }
    await stage.pushConsumer(topic, listener, { group })
    const producer = await stage.producer([topic])
    await producer.send({ topic, body: 'fine' })
    const { messageId } = await producer.send({ topic, body: 'poison', tag: 'tag' })
    const [dead] = await stage.readByRemoting(`%DLQ%${group}`, 1)
    expect([dead!.messageId, dead!.body.toString()]).toEqual([messageId, 'poison'])
    expect(bodiesOf(calls)).toEqual(['fine', 'poison', 'poison', 'poison'])
    const failed = calls.filter(({ body }) => body === 'poison')
    expect(failed).toMatchObject([1, 2, 3].map((attempt) => ({ attempt, topic, tag: 'tag' })))
    expect(failed[1]!.atMs - failed[0]!.atMs).toBeGreaterThan(BACKOFF_MS)
    expect(failed[2]!.atMs - failed[1]!.atMs).toBeGreaterThan(BACKOFF_MS)
  },
}

export const fifo: Scenario = {
  title: 'keeps the order of message groups with two consumers and a failure',
  async run(stage) {
    const { topic, group, producer } = await prepareFifo(stage)
    const consumed: Incoming[] = []
    let mustFail = true
    const listener = (message: Incoming): ConsumeResult => {
      if (!mustFail || message.body !== STEPS[2]) return collectInto(consumed)(message)
      mustFail = false
      return 'FAILURE'
    }
    await stage.pushConsumer(topic, listener, { group })
    await stage.pushConsumer(topic, listener, { group })
    await sendSteps(producer, topic)
    await waitFor('all steps', async () => consumed.length >= MESSAGE_GROUPS.length * STEPS.length)
    expect(stepsByGroup(consumed)).toEqual(MESSAGE_GROUPS.map(() => STEPS))
  },
}

async function prepareFifo(stage: Stage) {
  const topic = await stage.topic('FIFO')
  const group = await stage.group({ ...SHORT_RETRIES, consumeMessageOrderly: true })
  return { topic, group, producer: await stage.producer([topic]) }
}

async function sendSteps(producer: GrpcProducer, topic: string): Promise<void> {
  for (const body of STEPS) {
    await Promise.all(
      MESSAGE_GROUPS.map((name) => producer.send({ topic, body, messageGroup: name })),
    )
  }
}

function stepsByGroup(messages: readonly Incoming[]): string[][] {
  return MESSAGE_GROUPS.map((name) => {
    return messages.filter(({ messageGroup }) => messageGroup === name).map(({ body }) => body)
  })
}
