import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import { SeededRandom } from '../../../helpers/seeded-random.ts'
import { waitFor } from '../../wait-for.ts'
import { type GrpcProducer, INVISIBLE_MS_MIN } from '../driver.ts'
import type { ConsumeResult, Incoming } from '../requests.ts'
import type { Stage } from '../stage.ts'
import { bodiesOf, collectInto, type Scenario, withoutProxy } from './scenario.ts'

const BACKOFF_MS = 1_000
/** Three attempts. Behind Apache's proxy, Node ignores a back-off that is a list. */
export const SHORT_RETRIES = {
  retryMaxTimes: 2,
  groupRetryPolicy: {
    type: 'CUSTOMIZED',
    customizedRetryPolicy: { next: Array.from({ length: 8 }, () => BACKOFF_MS) },
    exponentialRetryPolicy: undefined,
  },
}
/** Longer than the 60 s for which a push consumer's messages are invisible at first. */
const SLOW_LISTENER_MS = 75_000
/** Apache's proxy renews the messages of a killed client for two minutes. */
const TAKEOVER_MS = 240_000
/** Half of a body, and more than all other responses to a client. */
const LOST_BYTES = 100_000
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

export const status: Scenario = {
  title: 'has a status for admin tools, with its threads',
  appliesTo: withoutProxy,
  async run(stage) {
    const [topic, group] = [await stage.topic(), await stage.group()]
    await stage.simpleConsumer(topic, { group })
    await stage.awaitMembers(group, 1)
    const { groups } = stage.server.admin
    const { clientId } = (await groups.connections(group))!.connectionSet[0]!
    const { jstack, subscriptionSet } = await groups.runningInfo(group, clientId, { stacks: true })
    expect(subscriptionSet).toMatchObject([{ topic }])
    expect(jstack).toContain(stage.language === 'Java' ? 'java.lang.Thread' : 'has none')
  },
}

export const broadcast: Scenario = {
  title: 'gets every message in a broadcasting group, and only its own retries',
  appliesTo: withoutProxy,
  async run(stage) {
    const topic = await stage.topic()
    const group = await stage.group({ ...SHORT_RETRIES, attributeChanges: '+broadcast=true' })
    const producer = await stage.producer([topic])
    await producer.send({ topic, body: 'before the start' })
    const [pushed, failing]: [Incoming[], Incoming[]] = [[], []]
    const failOnce = (message: Incoming): ConsumeResult => {
      failing.push(message)
      return message.body === 'b' && message.attempt === 1 ? 'FAILURE' : 'SUCCESS'
    }
    await stage.pushConsumer(topic, collectInto(pushed), { group })
    await stage.pushConsumer(topic, failOnce, { group })
    const simple = await stage.simpleConsumer(topic, { group })
    // Python's simple consumer has started before the broker has its settings.
    await stage.awaitMembers(group, 3)
    const bodies = ['a', 'b', 'c']
    for (const body of bodies) await producer.send({ topic, body })
    expect(bodiesOf(await simple.consume(bodies.length))).toEqual(bodies)
    await waitFor('all messages', async () => pushed.length >= 3 && failing.length >= 4)
    await stage.awaitNoLag(group, topic)
    expect([bodiesOf(pushed), bodiesOf(failing)]).toEqual([bodies, ['a', 'b', 'b', 'c']])
  },
}

export const oldHandle: Scenario = {
  title: 'acknowledges with the handle from before or after a change of the invisible time',
  // The proxy accepts the old handle and delivers the message again. It rejects a wait of 1 s.
  appliesTo: withoutProxy,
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
    await stage.awaitNoLag(group, topic)
  },
}

export const acknowledgments: Scenario = {
  title: 'leaves no lag after it has acknowledged messages in reverse order',
  async run(stage) {
    const [topic, group] = [await stage.topic(), await stage.group()]
    const producer = await stage.producer([topic])
    const bodies = Array.from({ length: 40 }, (_, at) => `message ${at}`).sort()
    for (const body of bodies) await producer.send({ topic, body })
    const consumer = await stage.simpleConsumer(topic, { group })
    const received = await consumer.receiveAll(bodies.length)
    expect(bodiesOf(received)).toEqual(bodies)
    for (const message of received.toReversed()) await consumer.ack(message)
    await stage.awaitNoLag(group, topic)
  },
}

export const retriesBetweenProtocols: Scenario = {
  title: 'receives the retry of a remoting consumer, which then receives its retry',
  async run(stage) {
    const [topic, group] = [await stage.topic(), await stage.group()]
    const message = { topic, body: '再试一次', tag: '已支付', keys: ['1871234567890123457'] }
    const { messageId } = await (await stage.producer([topic])).send(message)
    const failByRemoting = async () => {
      await using remoting = await stage.remotingConsumer(topic, group)
      const received = await waitFor('popped message', async () => (await remoting.receive())[0])
      await remoting.extend(received, 1_000)
      return received
    }
    expect(await failByRemoting()).toMatchObject({ messageId, reconsumeTimes: 0 })
    const consumer = await stage.simpleConsumer(topic, { group })
    const [second] = await consumer.receiveAll(1)
    expect(second).toMatchObject({ ...message, messageId, attempt: 2 })
    await consumer.changeInvisible(second!, 1_000)
    const third = await failByRemoting()
    expect(third).toMatchObject({ topic, messageId, tags: message.tag, reconsumeTimes: 2 })
    expect(third.body.toString()).toBe(message.body)
  },
}

export const invisibleTime: Scenario = {
  title: 'receives only the message again that was neither acknowledged nor prolonged',
  async run(stage) {
    const topic = await stage.topic('NORMAL', 1)
    const producer = await stage.producer([topic])
    for (const body of ['acknowledged', 'prolonged', 'left']) await producer.send({ topic, body })
    const consumer = await stage.simpleConsumer(topic)
    const invisibleMs = 2 * INVISIBLE_MS_MIN
    const startMs = performance.now()
    const [acknowledged, prolonged] = await consumer.receiveAll(3, invisibleMs)
    await consumer.ack(acknowledged!)
    await consumer.changeInvisible(prolonged!, 600_000)
    expect(await consumer.consume(1)).toMatchObject([{ body: 'left', attempt: 2 }])
    expect(performance.now() - startMs).toBeGreaterThan(invisibleMs)
    expect(await consumer.receive()).toEqual([])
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
    if (stage.language === 'Node' && stage.server.kind.hasProxy) return
    expect(failed[1]!.atMs - failed[0]!.atMs).toBeGreaterThan(BACKOFF_MS)
    expect(failed[2]!.atMs - failed[1]!.atMs).toBeGreaterThan(BACKOFF_MS)
  },
}

export const slowListener: Scenario = {
  title: 'calls a listener that takes more than a minute once',
  async run(stage) {
    const [topic, group] = [await stage.topic(), await stage.group()]
    const bodies: string[] = []
    const listener = async ({ body }: Incoming): Promise<ConsumeResult> => {
      bodies.push(body)
      if (body === 'slow') await sleep(SLOW_LISTENER_MS)
      bodies.push(`${body} done`)
      return 'SUCCESS'
    }
    // A second member would get a message that became visible.
    await stage.pushConsumer(topic, listener, { group })
    await stage.pushConsumer(topic, listener, { group })
    const producer = await stage.producer([topic])
    await producer.send({ topic, body: 'slow' })
    await waitFor('result', async () => bodies.includes('slow done'), 2 * SLOW_LISTENER_MS)
    await producer.send({ topic, body: 'last' })
    await waitFor('last message', async () => bodies.includes('last done'))
    expect(bodies).toEqual(['slow', 'slow done', 'last', 'last done'])
  },
}

export const fifo: Scenario = {
  title: 'keeps the order of message groups with two consumers and a failure',
  async run(stage) {
    const { topic, group, producer } = await prepareFifo(stage)
    const consumed: Incoming[] = []
    // Without a back-off, Node gives a message up at its first failure.
    let mustFail = !(stage.language === 'Node' && stage.server.kind.hasProxy)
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

export const lostResponse: Scenario = {
  title: 'repeats a FIFO receive whose response was lost, and gets the same attempt',
  // The other clients do not keep their attempt id.
  appliesTo: (_, language) => language === 'Java',
  async run(stage) {
    const { topic, group, producer } = await prepareFifo(stage)
    const bodies = [new SeededRandom(1).bytes(LOST_BYTES).toString('hex'), 'next']
    for (const body of bodies) await producer.send({ topic, body, messageGroup: 'order' })
    const mapping = await stage.server.mapPort()
    mapping.cutAfter(LOST_BYTES)
    const connection = { ...stage.connection, endpoints: `127.0.0.1:${mapping.port}` }
    const consumed: Incoming[] = []
    await stage.pushConsumer(topic, collectInto(consumed), { group, connection })
    await waitFor('both messages', async () => consumed.length >= bodies.length)
    expect(consumed.map(({ body, attempt }) => [bodies.indexOf(body), attempt])).toEqual([
      [0, 1],
      [1, 1],
    ])
    expect(mapping.passedBytes).toBeGreaterThan(bodies[0]!.length + LOST_BYTES)
  },
}

export const fifoTakeover: Scenario = {
  title: 'keeps the order of message groups when a consumer is killed',
  async run(stage) {
    const { topic, group, producer } = await prepareFifo(stage)
    const consumed: Incoming[] = []
    const consume = collectInto(consumed)
    const stuck = Promise.withResolvers<void>()
    const hang = (message: Incoming): ConsumeResult | Promise<never> => {
      if (message.body !== STEPS[3]) return consume(message)
      stuck.resolve()
      return Promise.withResolvers<never>().promise
    }
    const driver = await stage.startDriver()
    await stage.pushConsumer(topic, hang, { group, driver })
    await sendSteps(producer, topic)
    await stuck.promise
    await stage.pushConsumer(topic, consume, { group })
    await driver.kill()
    const isDone = async () => stepsByGroup(consumed).every((steps) => steps.includes('step 7'))
    await waitFor('the last steps', isDone, TAKEOVER_MS)
    // The acknowledgments that the kill interrupted cause duplicates.
    const firstDeliveries = stepsByGroup(consumed).map((steps) => [...new Set(steps)])
    expect(firstDeliveries).toEqual(MESSAGE_GROUPS.map(() => STEPS))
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
