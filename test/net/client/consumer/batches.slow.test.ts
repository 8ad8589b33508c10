/** Goal: waiting batches and single failures work with a real broker, in each way to consume. */
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  type MessageListener,
  Producer,
  PushConsumer,
  type QueueSelector,
} from '../../../../net/client/index.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'

const LONG = { timeout: 20_000 }
let running: RunningStandalone
let producer: Producer
let nameServers: string[]
beforeAll(async () => {
  running = await RunningStandalone.start()
  nameServers = [running.server.nameServerAddress]
  producer = await Producer.start({ nameServers, group: 'shops' })
})
afterAll(async () => {
  await producer.close()
  await running[Symbol.asyncDispose]()
})

async function send(topic: string, bodies: readonly string[]): Promise<void> {
  const selector: QueueSelector = (queues) => queues[0]!
  await producer.sendBatch(
    bodies.map((body) => ({ topic, body })),
    { selector },
  )
}

async function start(
  topic: string,
  options: object,
  answer: MessageListener = async () => 'success',
) {
  const batches: string[][] = []
  const consumer = await PushConsumer.start({
    nameServers,
    group: topic,
    subscriptions: { [topic]: '*' },
    consumeFrom: 'first',
    onMessage: async (messages, context) => {
      batches.push(messages.map(({ body }) => body.toString()))
      return answer(messages, context)
    },
    ...options,
  })
  return { batches, consumer, [Symbol.asyncDispose]: () => consumer.close() }
}

const numbers = (count: number) => Array.from({ length: count }, (_, at) => String(at))

test('a batch takes several pops, and its messages stay invisible while it waits', async () => {
  await send('Pops', numbers(130))
  await using started = await start('Pops', {
    requestMode: 'pop',
    invisibleMs: 2000,
    batchSizeMax: 100,
    batchWaitMs: 5000,
  })
  await expect.poll(() => started.batches.flat().length, LONG).toBeGreaterThanOrEqual(130)
  expect(started.batches).toEqual([numbers(100), numbers(130).slice(100)])
})

test('a full feed ends the wait, and a close releases the messages that wait', async () => {
  await send('Full', numbers(25))
  const options = { requestMode: 'pop', pullCountMax: 1, batchSizeMax: 100, invisibleMs: 600_000 }
  await using first = await start('Full', { ...options, queueCountMax: 10, batchWaitMs: 600_000 })
  await expect.poll(() => first.batches.map(({ length }) => length), LONG).toEqual([10, 10])
  await first.consumer.close()
  await using second = await start('Full', options)
  await expect.poll(() => second.batches.flat().sort(), LONG).toEqual(numbers(25).slice(20))
})

test.each([
  ['Pull', {}],
  ['Pop', { requestMode: 'pop' }],
  ['Broadcast', { messageModel: 'broadcasting' }],
])('only the failed message comes again: %s', async (topic, options) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'agena-offsets-'))
  await send(topic, ['a', 'bad', 'c'])
  await using started = await start(
    topic,
    { ...options, offsetFolder: folder.path, batchSizeMax: 3, batchWaitMs: 1000 },
    async (messages, context) => {
      context.delayLevel = 1
      return {
        failed: messages.filter((one) => `${one.body.toString()}${one.reconsumeTimes}` === 'bad0'),
      }
    },
  )
  await expect.poll(() => started.batches, LONG).toEqual([['a', 'bad', 'c'], ['bad']])
  await expect
    .poll(() => started.consumer.stats())
    .toMatchObject({ consumedCount: 3, failedCount: 1 })
})
