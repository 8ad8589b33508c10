/**
 * Goal: dead letters are listed, read, sent again and purged from a terminal, and keep their ids.
 * Method: the commands against a standalone in this process, whose dead letters
 * a consumer that gives up has made.
 */

import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import {
  LitePullConsumer,
  Producer,
  PushConsumer,
  type ReceivedMessage,
} from '../../../net/client/index.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { bodiesOf, Subscription } from '../broker/pop/pop-broker.ts'

const GROUP = 'readers'
const WAIT = { timeout: 10_000, interval: 20 }

let running: RunningStandalone
let names: string[]
let ids: string[]
/** The messages that the group received first. */
let first: ReceivedMessage[]

beforeAll(async () => {
  running = await RunningStandalone.start()
  const nameServer = running.server.nameServerAddress
  names = ['-n', nameServer]
  await using producer = await Producer.start({ nameServers: [nameServer], group: 'writers' })
  const bodies = ['one', 'two', 'three']
  ids = []
  for (const body of bodies) {
    const sent = await producer.send({ topic: 'Orders', body, keys: body, tags: 'paid' })
    ids.push(sent.messageId)
  }
  first = await consume(async (context) => {
    context.delayLevel = -1
    return 'later'
  }, 3)
  const { store } = running.server.broker
  const all = 3
  await vi.waitUntil(() => store.maxQueueOffset(`%DLQ%${GROUP}`, 0) === all, WAIT)
})
afterAll(() => running[Symbol.asyncDispose]())

/** The first `count` messages that the group receives. */
async function consume(
  answer: (context: { delayLevel: number }) => Promise<'success' | 'later'>,
  count: number,
): Promise<ReceivedMessage[]> {
  const received: ReceivedMessage[] = []
  const consumer = await PushConsumer.start({
    nameServers: [running.server.nameServerAddress],
    group: GROUP,
    consumeFrom: 'first',
    subscriptions: { Orders: '*' },
    onMessage: async (messages, context) => {
      received.push(...messages)
      return answer(context)
    },
  })
  try {
    await vi.waitFor(() => expect(received).toHaveLength(count), WAIT)
  } finally {
    await consumer.close()
  }
  return received
}

function linesOf(text: string): string[] {
  return text.split('\n').filter((line) => line !== '')
}

test('list says when, which, how often tried, and where from', async () => {
  const listed = await callAgena(['dlq', 'list', GROUP, ...names])
  expect(listed).toMatchObject({ exitCode: 0, stderr: '' })
  const rows = linesOf(listed.stdout).map((line) => line.split(' '))
  expect(new Set(rows.map(([, id]) => id))).toEqual(new Set(ids))
  for (const [time, id, tries, topic, originId, keys] of rows) {
    const origin = first.find(({ messageId }) => messageId === id)
    expect(time).toMatch(/^\d{4}-\d\d-\d\dT.*Z$/)
    const facts = ['1', 'Orders', origin?.offsetMessageId, origin?.body.toString()]
    expect([tries, topic, originId, keys]).toEqual(facts)
  }
  const json = await callAgena(['dlq', 'list', GROUP, ...names, '--json', '--count', '1'])
  expect(JSON.parse(json.stdout)).toMatchObject({ originTopic: 'Orders', reconsumeTimes: 1 })
})

test('a group that never gave up has none, and a misspelt one is an error', async () => {
  const list = () => callAgena(['dlq', 'list', 'others', ...names])
  expect(await list()).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('a group named'),
  })
  await new Subscription((...request) => running.ask(...request), 'Orders', 'others').saveGroup({})
  expect(await list()).toEqual({ exitCode: 0, stdout: '', stderr: 'others has no dead letters\n' })
})

test('list selects by key and time, and names the group if it has none', async () => {
  const list = async (...words: string[]) =>
    linesOf((await callAgena(['dlq', 'list', ...names, ...words])).stdout)
  expect(await list('--key', 'two')).toEqual([expect.stringMatching(/^readers 20.* two$/)])
  expect(await list('--since', '-1h')).toHaveLength(3)
  expect(await list('--until', '-1h')).toEqual([])
})

test('read prints bodies, or everything', async () => {
  const all = await callAgena(['dlq', 'read', GROUP, ...names])
  expect(new Set(linesOf(all.stdout))).toEqual(new Set(['one', 'two', 'three']))
  const words = ['dlq', 'read', GROUP, ...names, '--id', ids[1] ?? '', '--json']
  const message = JSON.parse((await callAgena(words)).stdout)
  expect(message).toMatchObject({ messageId: ids[1], body: 'two', originTopic: 'Orders' })
})

test('resend gives them to the group once more, with the same id and origin', async () => {
  const which = await callAgena(['dlq', 'resend', GROUP, ...names])
  expect(which).toMatchObject({ exitCode: 2, stdout: '' })
  expect(which.stderr).toContain('--id or --all')
  const words = ['dlq', 'resend', GROUP, ...names, '--id', ids[0] ?? '']
  const sent = await callAgena(words)
  expect(sent).toMatchObject({ exitCode: 0, stderr: `sent 1 dead letter of ${GROUP} again\n` })
  const [message] = await consume(async () => 'success', 1)
  const origin = first.find(({ messageId }) => messageId === ids[0])
  expect(message).toMatchObject({
    messageId: ids[0],
    topic: 'Orders',
    tags: 'paid',
    keys: ['one'],
    reconsumeTimes: 0,
  })
  expect(message?.properties.get('ORIGIN_MESSAGE_ID')).toBe(origin?.offsetMessageId)
})

test('resend to the topic is for all its groups; an unknown id is an error', async () => {
  const { store } = running.server.broker
  const ends = () =>
    [0, 1, 2, 3].reduce((sum, queueId) => sum + store.maxQueueOffset('Orders', queueId), 0)
  const before = ends()
  const sent = await callAgena(['dlq', 'resend', GROUP, ...names, '--all', '--to-topic'])
  expect(sent.exitCode).toBe(0)
  expect(linesOf(sent.stdout).map((line) => line.split(' ')[1])).toEqual(Array(2).fill('Orders'))
  expect(ends(), 'the third was resent before').toBe(before + 2)
  const unknown = await callAgena(['dlq', 'resend', GROUP, ...names, '--id', 'nobody'])
  expect(unknown.exitCode).toBe(1)
  expect(unknown.stderr).toContain('no dead letter')
})

test('resend reaches an orderly group while it holds its locks', async () => {
  const received: string[] = []
  await using _consumer = await PushConsumer.start({
    nameServers: [running.server.nameServerAddress],
    group: 'orderly',
    consumeMode: 'orderly',
    consumeFrom: 'first',
    reconsumeTimesMax: 0,
    subscriptions: { Orders: '*' },
    onMessage: async ([message]) => {
      received.push(message!.properties.get('RETRY_TOPIC') ?? 'first delivery')
      return received.length === 1 ? 'later' : 'success'
    },
  })
  const { store } = running.server.broker
  await vi.waitUntil(() => store.maxQueueOffset('%DLQ%orderly', 0) === 1, WAIT)
  await callAgena(['dlq', 'resend', 'orderly', ...names, '--all'])
  expect(store.maxQueueOffset('%DLQ%orderly', 0)).toBe(1)
  await expect.poll(() => received, WAIT).toContain('Orders')
})

test('resend reaches a popping group without a route for its retries', async () => {
  await using closed = await RunningStandalone.start({ autoCreateTopicEnable: false })
  const reader = new Subscription((code, fields, body) => closed.ask(code, fields, body))
  await reader.createTopic(1)
  await reader.saveGroup({ retryMaxTimes: 0, retryQueueNums: 4 })
  await reader.send(['a', 'b', 'c'])
  for (const message of await reader.take(3)) await reader.change(message, 0)
  await reader.whenDrained()
  const words = [reader.group, '-n', closed.server.nameServerAddress]
  const list = async () => linesOf((await callAgena(['dlq', 'list', ...words])).stdout)
  await expect.poll(list, WAIT).toHaveLength(3)
  const id = (await list())[1]!.split(' ')[1]!
  const purged = await callAgena(['dlq', 'purge', ...words, '--id', id])
  expect(purged).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('purged 1 dead') })
  expect(await callAgena(['dlq', 'resend', ...words, '--all'])).toMatchObject({ exitCode: 0 })
  expect(bodiesOf(await reader.take(2))).toEqual(['a', 'c'])
  expect(await list()).toEqual([])
})

test('a letter that was popped again goes to its topic, not to that of its retries', async () => {
  const nameServers = [running.server.nameServerAddress]
  await using producer = await Producer.start({ nameServers, group: 'poppers' })
  await producer.send({ topic: 'Popped', body: 'poison' })
  {
    await using _consumer = await PushConsumer.start({
      nameServers,
      group: 'popping',
      requestMode: 'pop',
      consumeFrom: 'first',
      reconsumeTimesMax: 1,
      subscriptions: { Popped: '*' },
      onMessage: async (_, context) => {
        context.delayLevel = 1
        return 'later'
      },
    })
    await expect.poll(() => running.server.broker.store.maxQueueOffset('%DLQ%popping', 0)).toBe(1)
  }
  const sent = await callAgena(['dlq', 'resend', 'popping', ...names, '--all', '--to-topic'])
  expect(linesOf(sent.stdout).map((line) => line.split(' ')[1])).toEqual(['Popped'])
})

test('resend fails for a group that polls, whether it runs or not', async () => {
  const dlq = (...words: string[]) => callAgena(['dlq', ...words, 'polling', ...names])
  const resend = () => dlq('resend', '--all')
  const failure = { exitCode: 1, stderr: expect.stringContaining('--to-topic') }
  const reader = new Subscription((...request) => running.ask(...request), 'Polled', 'polling')
  await reader.createTopic(1)
  await reader.saveGroup({})
  await reader.send(['poison'])
  await dlq('skip', '-t', 'Polled', '-q', '0', '-o', '0')
  expect(await resend()).toMatchObject(failure)
  await using _consumer = await LitePullConsumer.start({
    nameServers: [running.server.nameServerAddress],
    group: 'polling',
    subscriptions: { Polled: '*' },
  })
  expect(await resend()).toMatchObject(failure)
  expect(await dlq('purge')).toMatchObject({ exitCode: 2 })
  expect((await dlq('purge', '--all')).stderr).toBe('purged 1 dead letter of polling\n')
})
