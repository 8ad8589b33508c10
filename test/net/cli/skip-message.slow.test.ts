/** Goal: one message that blocks a queue becomes a dead letter, for each kind of consumer. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  Producer,
  PushConsumer,
  type PushConsumerOptions,
  SimpleConsumer,
  silentLogger,
} from '../../../net/client/index.ts'
import type { SkipOutcome } from '../../../net/console/action-answers.ts'
import type { MessageDetail } from '../../../net/console/message-answers.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { newName, RunningStandalone } from '../../helpers/running-standalone.ts'
import { openChats, SOON } from '../client/lite-scenarios.ts'
import { LiveView, textOf } from '../console/live-view.ts'
import { createTopic } from '../grpc/broker-setup.ts'
import { bodiesOf, consumerSettings, GrpcClient } from '../grpc/grpc-client.ts'

let running: RunningStandalone
let producer: Producer
const client = () => ({ nameServers: [running.server.nameServerAddress], logger: silentLogger })

beforeAll(async () => {
  running = await RunningStandalone.start({ enableLmq: true })
  producer = await Producer.start({ ...client(), group: 'shops' })
})
afterAll(async () => {
  await producer.close()
  await running[Symbol.asyncDispose]()
})

async function agena(words: string): Promise<string> {
  const end = await callAgena([...words.split(' '), '-n', running.server.nameServerAddress])
  if (end.exitCode !== 0) throw new Error(end.stderr)
  return end.stdout
}

/** A topic of one queue. The first letter of a body is its tag. */
async function queueWith(...bodies: string[]) {
  const topic = await createTopic(running, 'NORMAL', { readQueueNums: 1, writeQueueNums: 1 })
  const group = newName('G')
  const ids: string[] = []
  for (const body of bodies) {
    ids.push((await producer.send({ topic, body, tags: body[0] })).messageId)
  }
  const seen: string[] = []
  return {
    topic,
    group,
    ids,
    seen,
    skip: (more = '') => agena(`dlq skip ${group} -t ${topic} -q 0 ${more}`.trim()),
    deadLetters: () => agena(`dlq read ${group}`),
    consume: async (options: Partial<PushConsumerOptions> = {}) => {
      let failures = 0
      const consumer = await PushConsumer.start({
        ...client(),
        group,
        subscriptions: { [topic]: '*' },
        consumeFrom: 'first',
        consumeMode: 'orderly',
        suspendMs: 20,
        ...options,
        onMessage: async ([message]) => {
          const body = String(message!.body)
          if (body === 'bad') failures += 1
          else seen.push(body)
          return body === 'bad' ? 'later' : 'success'
        },
      })
      await expect.poll(() => failures, SOON).toBeGreaterThan(0)
      return consumer
    },
  }
}

test.each([
  ['pulls', {}],
  ['is too full to pull', { queueCountMax: 2, pullCountMax: 1 }],
  ['pops', { requestMode: 'pop' }],
] as const)('an ordered consumer that %s goes on', async (_, options) => {
  const queue = await queueWith('a', 'bad', 'c', 'd', 'e')
  await using _consumer = await queue.consume(options)
  await expect.poll(() => queue.skip('--dry-run'), SOON).toContain(queue.ids[1])
  await expect(queue.skip('-o 2')).rejects.toThrow('is at offset 1, not 2')
  expect(await queue.deadLetters()).toBe('')
  expect(await queue.skip('-o 1')).toContain(queue.ids[1])
  await expect.poll(() => queue.seen, SOON).toEqual(['a', 'c', 'd', 'e'])
  await expect(queue.skip('-o 1')).rejects.toThrow(/not 1|no message waits/)
  expect(await queue.deadLetters()).toBe('bad\n')
  expect(await agena(`dlq list ${queue.group}`)).toContain(queue.topic)
})

test('a message that the filter excludes is not the one to skip', async () => {
  const queue = await queueWith('x', 'y', 'bad', 'c')
  await using _consumer = await queue.consume({ subscriptions: { [queue.topic]: 'b || c' } })
  expect(await queue.skip()).toContain(queue.ids[2])
  await expect.poll(() => queue.seen, SOON).toEqual(['c'])
})

test('a group that pops without order keeps its later acknowledgements', async () => {
  const { deadLetters, group, skip, topic } = await queueWith('bad', 'b')
  const options = { group, subscriptions: { [topic]: '*' }, consumeFrom: 'first' } as const
  await using consumer = await SimpleConsumer.start({ ...client(), ...options })
  const held = []
  while (held.length < 2) held.push(...(await consumer.receive()))
  await consumer.ack(held[1]!)
  await skip()
  await producer.send({ topic, body: 'c' })
  expect((await consumer.receive()).map(({ body }) => String(body))).toEqual(['c'])
  expect(await deadLetters()).toBe('bad\n')
})

test('a lite topic goes on', async () => {
  const { brokerAddress, nameServerAddress: nameServer } = running.server
  await using chats = await openChats({ nameServer, brokers: [brokerAddress] })
  await chats.send('bo:0', 'ann:0', 'ann:1')
  await using consumer = await SimpleConsumer.start({ ...chats.options, liteTopics: ['ann'] })
  await consumer.receive()
  const skip = `dlq skip ${chats.group} -t ${chats.topic}`
  await expect(agena(`${skip} -q 0`)).rejects.toThrow('name one of them')
  await agena(`${skip} --lite-topic ann -o 0`)
  expect((await consumer.receive()).map(({ body }) => String(body))).toEqual(['ann:1'])
  expect(await agena(`dlq read ${chats.group}`)).toBe('ann:0\n')
})

test.each(['SIMPLE_CONSUMER', 'PUSH_CONSUMER'])('a gRPC %s in order', async (clientType) => {
  const { group, skip, topic } = await queueWith('bad', 'b')
  await agena(`admin updateSubGroup -b ${running.server.brokerAddress} -g ${group} -o true`)
  using grpc = new GrpcClient(running.server.grpcAddress)
  await grpc.introduce(consumerSettings(group, topic, { clientType })).next('settings')
  const autoRenew = clientType === 'PUSH_CONSUMER'
  expect(bodiesOf(await grpc.receive(group, topic, 2, { autoRenew }))).toEqual(['bad', 'b'])
  if (autoRenew) return await expect(skip()).rejects.toThrow('Stop it first')
  await skip()
  expect(bodiesOf(await grpc.receive(group, topic))).toEqual(['b'])
})

test('mistakes are rejected, and make no dead letter', async () => {
  const queue = await queueWith('bad')
  const { group, skip, topic } = queue
  await expect(skip()).rejects.toThrow(`group ${group} does not exist`)
  await agena(`admin updateSubGroup -b ${running.server.brokerAddress} -g ${group}`)
  await expect(skip()).rejects.toThrow('has not consumed')
  await expect(skip('-b other')).rejects.toThrow('no master named other')
  await expect(agena(`dlq skip ${group} -t ${topic} -q 1`)).rejects.toThrow('has no queue 1')
  await expect(agena(`dlq skip ${group} -t ${topic}`)).rejects.toThrow('--queue or --lite-topic')
  const broadcasts = `-b ${running.server.brokerAddress} -g ${group} --attributes +broadcast=true`
  await agena(`admin updateSubGroup ${broadcasts}`)
  await expect(skip('-o 0')).rejects.toThrow('broadcasts')
  expect(await queue.deadLetters()).toBe('')
})

test('resetOffsetByTime needs no time with an offset', async () => {
  const { group, topic } = await queueWith('a')
  const broker = `-b ${running.server.brokerAddress}`
  await agena(`admin updateSubGroup ${broker} -g ${group}`)
  const reset = `admin resetOffsetByTime -g ${group} -t ${topic} ${broker} -q 0`
  expect(await agena(`${reset} -o 1`)).toContain('offset to 1')
  await expect(agena(reset)).rejects.toThrow('--timestamp is required')
})

test('the console skips the message of its preview, once', async () => {
  const { consume, group, ids, seen, skip, topic } = await queueWith('bad', 'b', 'bad')
  await using _consumer = await consume()
  await using view = await LiveView.open(running.server.nameServerAddress)
  const [brokerName] = (await skip('--dry-run')).split(/\s/)
  const queue = { group, topic, brokerName, queueId: 0 }
  const preview = (await view.act('preview-skip', queue)).body as SkipOutcome
  expect(preview).toMatchObject({ messageId: ids[0], offset: 0 })
  expect((await view.act('skip', { ...queue, offset: 0 })).status).toBe(200)
  await expect.poll(() => seen, SOON).toEqual(['b'])
  expect((await view.act('skip', { ...queue, offset: 0 })).status).not.toBe(200)
})

test.each([
  ['tags', 'b'],
  ['SQL92', { sql: "TAGS = 'b'" }],
])('the console shows a message that %s exclude as filtered', async (_, filter) => {
  const { consume, group, ids, topic } = await queueWith('a', 'b', 'bad')
  await using _consumer = await consume({ subscriptions: { [topic]: filter } })
  await using view = await LiveView.open(running.server.nameServerAddress)
  const kindsOf = async (id: string | undefined) => {
    const { events } = await view.get<MessageDetail>(`/api/message?topic=${topic}&id=${id}`)
    return events.filter(({ says }) => textOf(says).includes(group)).map(({ kind }) => kind)
  }
  await expect.poll(() => kindsOf(ids[1]), SOON).toEqual(['done'])
  expect(await kindsOf(ids[0])).toEqual(['filtered'])
})
