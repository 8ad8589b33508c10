/**
 * Goal: order, limits and at-least-once delivery hold for any options, sizes, pauses and restarts,
 * and each call has taken effect when it resolves.
 * Method: a seeded series of sends and faults, with our broker. Hooks and the listener note each
 * broken rule. `AGENA_SEED` repeats the options and steps, though not their timing.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import {
  type ConsumeResult,
  type ConsumerOptions,
  LitePullConsumer,
  type MessageQueue,
  Producer,
  type ProducerOptions,
  PushConsumer,
  type ReceivedMessage,
  type SendContext,
  SimpleConsumer,
  silentLogger,
} from '../../../net/client/index.ts'
import { queueKey } from '../../../net/client/message/message-queue.ts'
import { startStandalone } from '../../../net/standalone/index.ts'
import { freeBrokerPort, freePort } from '../../../scripts/java/free-ports.ts'
import { firstSeed } from '../../helpers/rotation.ts'
import { RunningStandalone, SMALL_STORE } from '../../helpers/running-standalone.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { until } from '../../helpers/until.ts'

const KINDS = ['concurrently', 'orderly', 'lite', 'pop'] as const
const TOPICS = ['A', 'B']
const STEP_COUNT = 400

/** Messages have the number of their call as their flag. */
class Model {
  readonly broken = new Set<string>()
  readonly sent: { readonly body: string; readonly isOrdered: boolean }[] = []
  readonly acknowledged = new Set<number>()
  readonly consumed = new Set<number>()
  readonly paused = new Set<string>()
  /** The numbers of the consumed messages by offset, for each queue. */
  readonly queues = new Map<string, number[]>()

  require(rule: string, holds: boolean): void {
    if (!holds) this.broken.add(rule)
  }

  consume({ body, flag, queue, queueOffset }: ReceivedMessage, isInOrder: boolean): void {
    this.require('intact bodies', body.toString() === this.sent[flag]!.body)
    this.consumed.add(flag)
    if (!TOPICS.includes(queue.topic)) return
    const numbers = this.queues.get(queueKey(queue)) ?? []
    this.queues.set(queueKey(queue), numbers)
    this.require('delivery in order', !isInOrder || queueOffset <= numbers.length)
    numbers[queueOffset] = flag
  }
}

function producerOptions(model: Model, random: SeededRandom): Partial<ProducerOptions> {
  const [countMax, bytesMax] = [random.pick([0, 1, 8]), random.pick([0, 12_000])]
  const inFlight = new Set<SendContext>()
  const before = (context: SendContext): void => {
    if (!context.isOneway) inFlight.add(context)
    const messages = [...inFlight].flatMap((each) => each.messages)
    const bytes = messages.reduce((sum, { body }) => sum + body.length, 0)
    model.require('sendsInFlightMax', countMax === 0 || inFlight.size <= countMax)
    model.require('sendBytesInFlightMax', bytesMax === 0 || inFlight.size < 2 || bytes <= bytesMax)
  }
  return {
    sendsInFlightMax: countMax,
    sendBytesInFlightMax: bytesMax,
    autoBatch: random.pick([true, false]),
    compressType: random.pick(['zlib', 'lz4', 'zstd'] as const),
    compressFromBytes: random.pick([200, 4_096, 24_000]),
    messageBytesMax: 24_000,
    topicQueueCount: 2,
    sendTimeoutMs: 30_000,
    sendHooks: [{ name: 'limits', before, after: (context) => inFlight.delete(context) }],
  }
}

async function send(model: Model, random: SeededRandom, producer: Producer, queue: MessageQueue) {
  const options = random.pick([
    {},
    { queue },
    { queue },
    { shardingKey: 'k' },
    { selector: () => queue },
  ])
  const way = random.pick(['send', 'send', 'send', 'sendBatch', 'sendOneway'] as const)
  const messages = Array.from({ length: way === 'sendBatch' ? 4 : 1 }, () => {
    const flag = model.sent.length
    const body = ''.padEnd(random.pick([10, 10, 300, 5_000, 20_000]), `${flag} `)
    model.sent.push({ body, isOrdered: Object.keys(options).length > 0 })
    return { topic: queue.topic, body: Buffer.from(body), flag, tags: random.pick(['a', 'b']) }
  })
  await (way === 'sendBatch'
    ? producer[way](messages, options)
    : producer[way](messages[0]!, options)
  ).finally(() => {
    for (const { body } of messages) body.fill(0)
  })
  if (way !== 'sendOneway') for (const { flag } of messages) model.acknowledged.add(flag)
}

async function startConsumer(
  model: Model,
  random: SeededRandom,
  kind: (typeof KINDS)[number],
  nameServers: readonly string[],
): Promise<LitePullConsumer | PushConsumer> {
  const [queueCountMax, pullCountMax] = [random.pick([2, 20]), random.pick([1, 8])]
  const isInOrder = kind === 'orderly' || kind === 'lite'
  const wants = ({ queue, queueOffset }: ReceivedMessage): boolean => {
    const ahead = queueOffset - (model.queues.get(queueKey(queue))?.length ?? 0)
    // A polled message leaves the consumer before the model has it.
    model.require('queueCountMax', !isInOrder || ahead <= queueCountMax + pullCountMax)
    return true
  }
  const options = {
    nameServers,
    group: 'readers',
    logger: silentLogger,
    subscriptions: { A: '*', B: '*' },
    consumeFrom: 'first',
    queueCountMax,
    pullCountMax,
    totalBytesMax: random.pick([30_000, -1]),
    filterHooks: [{ name: 'limits', wants }],
  } as const
  if (kind === 'lite') {
    const consumer = await LitePullConsumer.start(options)
    void (async () => {
      for await (const message of consumer) model.consume(message, true)
    })()
    return consumer
  }
  const [consumeConcurrency, batchSizeMax] = [random.pick([1, 3, 20]), random.pick([1, 5])]
  const running: string[] = []
  return PushConsumer.start({
    ...options,
    consumeConcurrency,
    batchSizeMax,
    suspendMs: 10,
    ...(kind === 'pop' ? { requestMode: kind, invisibleMs: 2_000 } : { consumeMode: kind }),
    onMessage: async (messages, context): Promise<ConsumeResult> => {
      const { reconsumeTimes, topic } = messages[0]!
      const key = queueKey(context.queue)
      model.require('no call in a pause', !model.paused.has(topic))
      model.require('one call per queue', !isInOrder || !running.includes(key))
      model.require('consumeConcurrency', running.push(key) <= consumeConcurrency)
      model.require('batchSizeMax', messages.length <= batchSizeMax)
      if (random.below(3) === 0) await sleep(1)
      running.splice(running.indexOf(key), 1)
      context.delayLevel = 1
      if (reconsumeTimes === 0 && random.below(15) === 0) return 'later'
      for (const message of messages) model.consume(message, isInOrder)
      return 'success'
    },
  })
}

function togglePause(model: Model, consumer: LitePullConsumer | PushConsumer, topic: string): void {
  const verb = model.paused.delete(topic) ? 'resume' : 'pause'
  if (verb === 'pause') model.paused.add(topic)
  if (consumer instanceof PushConsumer) consumer[`${verb}Topic`](topic)
  else consumer[verb](consumer.assigned.filter((queue) => queue.topic === topic))
}

test.each(KINDS)(
  `the rules hold with a consumer of kind %s (seed ${firstSeed()})`,
  async (kind) => {
    const random = new SeededRandom(firstSeed() * KINDS.length + KINDS.indexOf(kind))
    const model = new Model()
    using folder = temporaryFolder('client-model')
    const broker = { store: SMALL_STORE, waitTimeInSendQueueMs: 10_000, grpcServerEnable: false }
    const ports = { namesrvPort: await freePort(), brokerPort: await freeBrokerPort() }
    const start = () => startStandalone({ dataDirectory: folder.path, ...ports, broker })
    let server = await start()
    await using _server = { [Symbol.asyncDispose]: () => server.close() }
    const nameServers = [server.nameServerAddress]
    await using producer = await Producer.start({
      nameServers,
      group: 'writers',
      logger: silentLogger,
      ...producerOptions(model, random),
    })
    const queues = (await Promise.all(TOPICS.map((topic) => producer.fetchQueues(topic)))).flat()
    for (const queue of queues) await send(model, random, producer, queue)
    const join = () => startConsumer(model, new SeededRandom(random.below(1e9)), kind, nameServers)
    let consumer = await join()
    await using _consumer = { [Symbol.asyncDispose]: () => consumer.close() }

    const [stopAt, replaceAt] = [50 + random.below(150), 250 + random.below(100)]
    const sends: Promise<unknown>[] = []
    for (let step = 0; step < STEP_COUNT; step += 1) {
      const sending = send(model, random, producer, random.pick(queues))
      sends.push(sending.catch((error) => model.require(`no ${error}`, step <= stopAt + 30)))
      if (random.below(8) === 0) await sleep(random.below(10))
      if (random.below(25) === 0) togglePause(model, consumer, random.pick(TOPICS))
      if (step === stopAt) await server.close()
      if (step === stopAt + 30) server = await start()
      if (step !== replaceAt) continue
      await consumer.close()
      model.paused.clear()
      consumer = await join()
    }
    await Promise.all(sends)
    for (const topic of model.paused) togglePause(model, consumer, topic)
    await until(() => [...model.acknowledged].every((flag) => model.consumed.has(flag)))

    expect([...model.broken]).toEqual([])
    for (const numbers of model.queues.values()) {
      const ordered = numbers.filter((flag) => model.sent[flag]!.isOrdered)
      expect(ordered).toEqual([...new Set(ordered)].sort((a, b) => a - b))
    }
  },
)

/** A message that stays invisible is missing at the end. */
const POP = { requestMode: 'pop', invisibleMs: 3_600_000 } as const
const PUSH_MODES = {
  concurrently: {},
  orderly: { consumeMode: 'orderly' },
  broadcasting: { messageModel: 'broadcasting' },
  pop: POP,
  'orderly pop': { ...POP, consumeMode: 'orderly' },
} as const
const MODES = [
  ...(Object.keys(PUSH_MODES) as (keyof typeof PUSH_MODES)[]),
  'lite',
  'simple',
] as const

async function joinIn(
  mode: (typeof MODES)[number],
  options: Omit<ConsumerOptions, 'consumeFrom'>,
  deliver: (message: ReceivedMessage) => void,
): Promise<PushConsumer | LitePullConsumer | SimpleConsumer> {
  if (mode !== 'lite' && mode !== 'simple') {
    const onMessage = ([message]: readonly ReceivedMessage[]) => {
      deliver(message!)
      return sleep(1, 'success' as const)
    }
    return PushConsumer.start({ ...options, ...PUSH_MODES[mode], onMessage })
  }
  const consumer = await (mode === 'lite'
    ? LitePullConsumer.start(options)
    : SimpleConsumer.start({ ...options, invisibleMs: POP.invisibleMs }))
  void (async () => {
    for await (const message of consumer) {
      deliver(message)
      if (consumer instanceof SimpleConsumer) void consumer.ack(message)
    }
  })()
  return consumer
}

test.each(MODES)('each call has taken effect when it resolves, in mode %s', async (mode) => {
  const model = new Model()
  using folder = temporaryFolder('client-model')
  await using broker = await RunningStandalone.start()
  const nameServers = [broker.server.nameServerAddress]
  const options = { nameServers, group: 'g', logger: silentLogger, requestTimeoutMs: 30_000 }
  await using producer = await Producer.start({
    ...options,
    topicQueueCount: 1,
    sendTimeoutMs: 30_000,
  })
  const buffer = Buffer.alloc(2_000)
  const sendNext = async (way: 'send' | 'sendOneway'): Promise<void> => {
    const flag = model.sent.length
    model.sent.push({ body: buffer.fill(`${flag} `).toString(), isOrdered: false })
    await producer[way]({ topic: 'A', body: buffer, flag, tags: flag % 2 === 0 ? 'a' : 'b' })
  }
  await sendNext('send')
  const traffic = (async () => {
    for (; producer.status === 'open'; await sleep(2)) {
      await sendNext(model.sent.length % 3 === 0 ? 'sendOneway' : 'send')
    }
  })()
  const offsets: number[] = []
  const join = (filter: string) =>
    joinIn(
      mode,
      { ...options, offsetFolder: folder.path, subscriptions: { A: filter } },
      (message) => {
        offsets.push(message.queueOffset)
        model.consume(message, false)
      },
    )
  const grown = (list: readonly unknown[], count = list.length + 5) =>
    until(() => list.length >= count)
  const requireSilence = async (call: string, count = offsets.length): Promise<void> => {
    await grown(model.sent)
    model.require(`no delivery after ${call}`, offsets.length === count)
  }

  let consumer = await join('a')
  await using _consumer = { [Symbol.asyncDispose]: () => consumer.close() }
  await grown(offsets)
  await consumer.subscribe('A', '*')
  const firstWanted = model.sent.length
  await grown(offsets)
  if (consumer instanceof PushConsumer) {
    consumer.pause()
    await requireSilence('pause')
    consumer.resume()
  } else if (consumer instanceof LitePullConsumer) {
    const [queue, polled] = [consumer.assigned[0]!, offsets.at(-1)!]
    await consumer.commit()
    expect(await consumer.committed(queue)).toBeGreaterThan(polled)
    await grown(offsets)
    const count = offsets.length
    await Promise.all([consumer.seek(queue, 1), grown(offsets)])
    expect(offsets[count]).toBe(1)
  }
  await consumer.unsubscribe('A')
  await requireSilence('unsubscribe')
  await consumer.subscribe('A', '*')
  for (let round = 0; round < 3; round += 1) {
    await grown(offsets)
    if (consumer instanceof PushConsumer && round === 0) consumer.pause()
    await grown(model.sent)
    await consumer.close()
    await requireSilence('close')
    expect(consumer.stats().consumedCount).toBe(offsets.splice(0).length)
    consumer = await join('*')
  }
  await Promise.all([producer.close(), traffic])
  const wanted = [...model.sent.keys()].slice(firstWanted)
  await expect.poll(() => wanted.filter((flag) => !model.consumed.has(flag))).toEqual([])
  expect([...model.broken]).toEqual([])
})
