/** Goal: consumers that pop work with Agena's broker, in combination with other features. */
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import {
  type ClientOptions,
  Producer,
  PushConsumer,
  type PushConsumerOptions,
  type ReceivedMessage,
  SimpleConsumer,
  silentLogger,
} from '../../../../net/client/index.ts'
import { EXPIRING, expireFirstSegment } from '../../../helpers/expired-segment.ts'
import { bodiesOf, createTopic, receiveCount, texts } from '../../../helpers/popping.ts'
import { newName, RunningStandalone } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'

const HOUR_MS = 3_600_000

let running: RunningStandalone
let common: ClientOptions
let admin: AdminClient
let producer: Producer

beforeAll(async () => {
  running = await RunningStandalone.start()
  const nameServers = [running.server.nameServerAddress]
  common = { nameServers, requestTimeoutMs: 20_000, logger: silentLogger }
  admin = new AdminClient(common)
  producer = await Producer.start({ ...common, group: 'writers', sendTimeoutMs: 20_000 })
})
afterAll(async () => {
  await Promise.all([producer.close(), admin.close()])
  await running[Symbol.asyncDispose]()
})

async function filledTopic(bodies: readonly string[], topic = newName()): Promise<string> {
  await createTopic(admin, running.server.brokerAddress, topic, 1)
  for (const body of bodies) await producer.send({ topic, body })
  return topic
}

function optionsOf(topic: string) {
  const subscriptions = { [topic]: '*' }
  return { ...common, group: `of-${topic}`, subscriptions, invisibleMs: HOUR_MS }
}

function push(topic: string, options: Partial<PushConsumerOptions>): Promise<PushConsumer> {
  const onMessage = async (): Promise<'success'> => 'success'
  return PushConsumer.start({ ...optionsOf(topic), requestMode: 'pop', onMessage, ...options })
}

/** A listener that adds the bodies of its messages to `bodies`. */
function collectInto(bodies: string[]): PushConsumerOptions['onMessage'] {
  return async (messages) => {
    bodies.push(...bodiesOf(messages))
    return 'success'
  }
}

async function lagOf(topic: string): Promise<number> {
  return (await admin.groups.progress(`of-${topic}`, topic)).lag
}

test('a message and its retry are in the namespace of the consumer', async () => {
  const topic = newName()
  await filledTopic(['one'], `shop%${topic}`)
  await using consumer = await SimpleConsumer.start({ ...optionsOf(topic), namespace: 'shop' })
  await consumer.extend(await receiveCount(consumer, 1), 0)
  const retries = await receiveCount(consumer, 1)
  expect(retries).toMatchObject([{ topic, reconsumeTimes: 1 }])
  await consumer.ack(retries)
})

test('a consumer follows a topic that is created later, deleted and created again', async () => {
  const topic = newName()
  await using consumer = await SimpleConsumer.start(optionsOf(topic))
  await filledTopic(['old 1', 'old 2'], topic)
  expect(bodiesOf(await receiveCount(consumer, 2))).toEqual(['old 1', 'old 2'])
  await admin.topics.deleteOn(running.server.brokerAddress, topic)
  expect(await consumer.receive({ timeoutMs: 0 })).toEqual([])
  await filledTopic(['new'], topic)
  expect(bodiesOf(await receiveCount(consumer, 1))).toEqual(['new'])
})

test('a message can be acknowledged after its topic is unsubscribed', async () => {
  const topic = await filledTopic(['one', 'two'])
  await using consumer = await SimpleConsumer.start(optionsOf(topic))
  const first = await receiveCount(consumer, 1)
  await consumer.unsubscribe(topic)
  await consumer.ack(first)
  expect(await consumer.receive({ timeoutMs: 0 })).toEqual([])
  expect(await lagOf(topic)).toBe(1)
})

test('a retry that arrives in a pause stays with the consumer until it resumes', async () => {
  const topic = await filledTopic([])
  const [paused, queues] = [Promise.withResolvers<void>(), [] as string[]]
  const wants = ({ reconsumeTimes }: ReceivedMessage) => {
    if (reconsumeTimes === 1) paused.resolve(consumer.pauseTopic(topic))
    return true
  }
  await using consumer: PushConsumer = await push(topic, {
    consumeFrom: 'first',
    filterHooks: [{ name: 'pause', wants }],
    onMessage: async (_, context) => {
      context.delayLevel = 1
      return queues.push(context.queue.topic) === 1 ? 'later' : 'success'
    },
  })
  await producer.send({ topic, body: 'one' })
  await paused.promise
  await sleep(200)
  expect(queues).toEqual([topic])
  consumer.resumeTopic(topic)
  await expect.poll(() => queues).toEqual([topic, `%RETRY%of-${topic}_${topic}`])
})

test('messages that a filter hook rejects are acknowledged', async () => {
  const topic = await filledTopic(['no', 'yes', 'no'])
  const bodies: string[] = []
  await using _ = await push(topic, {
    filterHooks: [{ name: 'yes', wants: ({ body }) => body.toString() === 'yes' }],
    onMessage: collectInto(bodies),
  })
  await until(async () => bodies.length > 0 && (await lagOf(topic)) === 0)
  expect(bodies).toEqual(['yes'])
})

test('a stuck member holds few messages, and releases them at its close', async () => {
  const sent = texts('job', 100)
  const topic = await filledTopic(sent)
  const called = Promise.withResolvers<void>()
  await using stuck = await push(topic, {
    consumeConcurrency: 1,
    pullCountMax: 4,
    closeTimeoutMs: 0,
    onMessage: () => {
      called.resolve()
      return Promise.withResolvers<'success'>().promise
    },
  })
  await called.promise
  const bodies: string[] = []
  await using _ = await push(topic, { batchSizeMax: 7, onMessage: collectInto(bodies) })
  await until(() => bodies.length >= 92)
  await stuck.close()
  await until(() => bodies.length >= 100)
  expect(bodies.sort()).toEqual(sent.sort())
})

test.each(['concurrently', 'orderly'] as const)(
  'an unsubscribe aborts the call, and releases the messages that wait: %s',
  async (consumeMode) => {
    const sent = texts('job', 5)
    const topic = await filledTopic(sent)
    const signals: AbortSignal[] = []
    await using leaving = await push(topic, {
      consumeMode,
      consumeConcurrency: 1,
      onMessage: async (_, { signal }) => {
        signals.push(signal!)
        await once(signal!, 'abort')
        return 'success'
      },
    })
    await until(() => signals.length > 0)
    await leaving.unsubscribe(topic)
    expect(signals[0]!.reason).toMatchObject({ code: 'CLIENT_QUEUE_NOT_ASSIGNED' })
    const bodies: string[] = []
    await using _ = await push(topic, { consumeMode, onMessage: collectInto(bodies) })
    // The result of an orderly call still counts.
    const rest = consumeMode === 'orderly' ? sent.slice(1) : sent
    await until(() => bodies.length >= rest.length)
    expect(bodies.sort()).toEqual(rest)
    expect(signals).toHaveLength(1)
  },
)

test.each([
  ['concurrently', 0],
  ['concurrently', 2],
  ['orderly', 2],
] as const)(
  'popped messages stay within the memory limit: %s, after %i small ones',
  async (consumeMode, smallCount) => {
    const large = texts('x'.repeat(100_000), 9)
    const topic = await filledTopic([...texts('small', smallCount), ...large])
    const batches: (readonly ReceivedMessage[])[] = []
    await using _ = await push(topic, {
      consumeMode,
      batchSizeMax: 32,
      totalBytesMax: 250_000,
      onMessage: async (messages) => {
        batches.push(messages.filter(({ body }) => body.length > 100_000))
        return 'success'
      },
    })
    await until(() => batches.flat().length >= large.length)
    expect(Math.max(...batches.map(({ length }) => length))).toBeLessThanOrEqual(3)
    const order = batches.flat().map(({ body }) => large.indexOf(body.toString()))
    expect(consumeMode === 'orderly' ? order : order.sort((a, b) => a - b)).toEqual([
      ...large.keys(),
    ])
    expect(batches.flat().filter(({ reconsumeTimes }) => reconsumeTimes > 0)).toHaveLength(0)
  },
)

test('a group that changes from pull to pop keeps its offsets and its retries', async () => {
  const topic = await filledTopic(['consumed', 'failed'])
  const called = Promise.withResolvers<void>()
  await using pulling = await push(topic, {
    requestMode: 'pull',
    onMessage: async ([message], context) => {
      if (message!.body.toString() === 'consumed') return 'success'
      context.delayLevel = 1
      called.resolve()
      return 'later'
    },
  })
  await called.promise
  await pulling.close()
  await producer.send({ topic, body: 'new' })
  const bodies: string[] = []
  await using _ = await push(topic, { onMessage: collectInto(bodies) })
  await until(() => bodies.length >= 2)
  expect(bodies.sort()).toEqual(['failed', 'new'])
})

test('a manual commit is a failure of the listener', async () => {
  const topic = await filledTopic(['one'])
  const attempts: number[] = []
  await using _ = await push(topic, {
    consumeMode: 'orderly',
    suspendMs: 10,
    onMessage: async ([message], context) => {
      context.autoCommit = attempts.push(message!.reconsumeTimes) > 1
      return 'success'
    },
  })
  await until(async () => attempts.length > 0 && (await lagOf(topic)) === 0)
  expect(attempts).toEqual([0, 1])
})

test.each([
  { requestMode: 'push' },
  { messageModel: 'broadcasting' },
  { consumeFrom: new Date() },
  { invisibleMs: 999 },
])('a push consumer rejects %j', async (options) => {
  await expect(push('T', options as never)).rejects.toMatchObject({ code: 'CLIENT_OPTION_INVALID' })
})

test('a new group in an old topic gets all that is sent after its start', async () => {
  await using old = await RunningStandalone.start(EXPIRING)
  await expireFirstSegment(old, 'Old')
  const options = { ...common, nameServers: [old.server.nameServerAddress], group: 'late' }
  await using sender = await Producer.start(options)
  await until(async () => (await sender.viewMessage('Old', 'x').catch(() => null)) !== null)
  await using consumer = await SimpleConsumer.start({ ...options, subscriptions: { Old: '*' } })
  const [queue] = await sender.fetchQueues('Old')
  for (const body of ['a', 'b', 'c']) await sender.send({ topic: 'Old', body }, { queue })
  // Messages from just before the start may come first.
  const bodies: string[] = []
  await until(async () => {
    bodies.push(...bodiesOf(await consumer.receive({ timeoutMs: 1000 })))
    return bodies.includes('c')
  })
  expect(bodies.slice(-3)).toEqual(['a', 'b', 'c'])
})
