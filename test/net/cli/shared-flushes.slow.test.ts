/**
 * Goal: the ordered sends of commands share flushes, and leave no gap.
 * Method: the commands against a standalone in this process, whose flushes are counted.
 */
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { messagesIn } from '../../../engine/format/stored-message.ts'
import { PushConsumer } from '../../../net/client/index.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'

const LINES = Array.from({ length: 400 }, (_, at) => `line ${at + 1}`)
const ORDERS = [
  ['--sharding-key', '+message.type=FIFO'],
  ['--lite-topic', '+message.type=LITE'],
] as const

let running: RunningStandalone
beforeAll(async () => {
  running = await RunningStandalone.start({ enableLmq: true })
})
afterAll(() => running[Symbol.asyncDispose]())

let topicCount = 0

function agena(line: string, lines: readonly string[] = []) {
  const words = [...line.split(' '), '-n', running.server.nameServerAddress]
  return callAgena(words, { input: lines.join('\n') })
}

async function newTopic(attribute: string) {
  const topic = `Orders${++topicCount}`
  const place = `-b ${running.server.brokerAddress} -t ${topic} -r 1 -w 1`
  expect(await agena(`admin updateTopic ${place} -a ${attribute}`)).toMatchObject({ exitCode: 0 })
  return topic
}

async function bodiesIn(topic: string) {
  const { store } = running.server.broker
  const bodies: string[] = []
  await vi.waitUntil(async () => {
    const read = await store.read(topic, 0, { queueOffset: bodies.length, messageCountMax: 1000 })
    for (const { body } of messagesIn(read.records)) bodies.push(body.toString())
    return bodies.length === store.maxQueueOffset(topic, 0)
  }, 10_000)
  return bodies
}

async function flushCount() {
  const { body } = await running.ask(RequestCode.GET_BROKER_RUNTIME_INFO, {})
  return Number(JSON.parse(body.toString()).table.commitLogFlushCount)
}

async function flushesOf(command: () => Promise<object>) {
  const before = await flushCount()
  expect(await command()).toMatchObject({ exitCode: 0 })
  return (await flushCount()) - before
}

test.each(ORDERS)('produce %s and a resend of its letters', async (flag, attribute) => {
  const topic = await newTopic(attribute)
  const produce = () => agena(`produce -t ${topic} ${flag} ann`, LINES)
  expect(await flushesOf(produce)).toBeLessThan(LINES.length / 4)
  expect(await bodiesIn(topic)).toEqual(LINES)

  const group = `readers-${topic}`
  const consumer = await PushConsumer.start({
    nameServers: [running.server.nameServerAddress],
    group,
    consumeFrom: 'first',
    reconsumeTimesMax: 0,
    subscriptions: { [topic]: '*' },
    onMessage: async () => 'later',
  })
  const { store } = running.server.broker
  await vi.waitUntil(() => store.maxQueueOffset(`%DLQ%${group}`, 0) === LINES.length, 20_000)
  await consumer.close()
  const letters = await bodiesIn(`%DLQ%${group}`)
  const resend = () => agena(`dlq resend ${group} --all --to-topic`)
  expect(await flushesOf(resend)).toBeLessThan(LINES.length / 4)
  expect(await bodiesIn(topic)).toEqual([...LINES, ...letters])
})

test.each(ORDERS)('produce %s stores nothing after a rejected line', async (flag, attribute) => {
  const topic = await newTopic(attribute)
  await using _ = await running.change({ maxMessageSize: 1024 })
  const lines = LINES.with(99, 'x'.repeat(2000))
  const { exitCode, stderr } = await agena(`produce -t ${topic} ${flag} ann`, lines)
  expect(exitCode).toBe(1)
  expect(stderr).toMatch(/^sent 99 messages .*\nagena: line 100: /)
  expect(await bodiesIn(topic)).toEqual(LINES.slice(0, 99))
})

test('produce keeps the order under a rate limit', async () => {
  const topic = await newTopic('+message.type=FIFO')
  const limit = `-b ${running.server.brokerAddress} -r Topic:${topic} -d send -m 100`
  expect(await agena(`admin updateRateLimit ${limit}`)).toMatchObject({ exitCode: 0 })
  const sent = await agena(`produce -t ${topic} --sharding-key ann --in-flight 256`, LINES)
  expect(sent).toMatchObject({ exitCode: 0 })
  expect(await bodiesIn(topic)).toEqual(LINES)
})

test('produce --lite-topic fails until its topic is a parent', async () => {
  const topic = await newTopic('+message.type=NORMAL')
  for (const name of [topic, 'Mistyped']) {
    const { exitCode, stderr } = await agena(`produce -t ${name} --lite-topic ann`, LINES)
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining('message.type=LITE')])
  }
  expect(await bodiesIn(topic)).toEqual([])
})
