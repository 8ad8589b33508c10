/** Goal: the client, the commands and the console handle the lite topics of several brokers. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import {
  PushConsumer,
  SimpleConsumer,
  type SimpleConsumerOptions,
} from '../../../net/client/index.ts'
import { LiteSubscription } from '../../../net/client/pop/lite-subscription.ts'
import type { LiteTopics } from '../../../net/console/topic-answers.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { BrokerPair } from '../../helpers/broker-pair.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { SecuredBroker } from '../../helpers/secured-broker.ts'
import { LiveView } from '../console/live-view.ts'
import {
  consume,
  type LitePlace,
  OPTIONS,
  openChats,
  SOON,
  testLiteClients,
} from './lite-scenarios.ts'

let running: RunningStandalone
let other: BrokerPair
let place: LitePlace

beforeAll(async () => {
  running = await RunningStandalone.start({ enableLmq: true })
  const { brokerAddress, nameServerAddress: nameServer } = running.server
  other = new BrokerPair(nameServer, ['enableLmq=true'])
  await other.startMaster()
  place = { nameServer, brokers: [brokerAddress, other.masterAddress] }
}, SOON.timeout)

afterAll(async () => {
  await other[Symbol.asyncDispose]()
  await running[Symbol.asyncDispose]()
})

testLiteClients(() => place)

test('a member takes a name back, although it has not heard of its eviction', OPTIONS, async () => {
  await using chats = await openChats(place, ',+lite.sub.model=Exclusive')
  using notices = vi.spyOn(LiteSubscription.prototype, 'evict').mockReturnValue(false)
  await using first = await SimpleConsumer.start({ ...chats.options, liteTopics: ['ann'] })
  await using _second = await SimpleConsumer.start({ ...chats.options, liteTopics: ['ann'] })
  await vi.waitUntil(() => notices.mock.calls.length > 0, SOON)
  await first.subscribeLite('ann')
  await chats.send('ann:0')
  expect(await consume(first, 1)).toEqual(['ann:0'])
})

test.each([
  { kind: 'slow', count: 4, limits: {} },
  { kind: 'failing', count: 4, limits: {} },
  { kind: 'slow', count: 8, limits: { queueCountMax: 40 } },
  { kind: 'slow', count: 8, limits: { queueBytesMax: 60_000 } },
  { kind: 'failing', count: 30, limits: { queueCountMax: 10 } },
])('$count $kind names hold up no other, with $limits', OPTIONS, async (row) => {
  const { count, kind, limits } = row
  await using chats = await openChats(place, ',+lite.sub.wildcard=true')
  const names = Array.from({ length: count }, (_, at) => `stuck${at}`)
  const bodiesOf = (name: string) => Array.from({ length: 33 }, (_, at) => `${name}:${at}`)
  await Promise.all(names.map((name) => chats.send(...bodiesOf(name))))
  const called = new Set<string>()
  const consumed: string[] = []
  const recovery = Promise.withResolvers<void>()
  let isStuck = true
  await using _consumer = await PushConsumer.start({
    ...chats.options,
    ...limits,
    suspendMs: 50,
    onMessage: async ([message]) => {
      const name = message!.liteTopic!
      called.add(name)
      if (name !== 'new' && isStuck && kind === 'failing') return 'later'
      if (name !== 'new') await recovery.promise
      consumed.push(String(message!.body))
      return 'success'
    },
  })
  try {
    await expect.poll(() => called.size, SOON).toBe(count)
    await chats.send('new:0')
    await expect.poll(() => consumed, SOON).toEqual(['new:0'])
  } finally {
    isStuck = false
    recovery.resolve()
  }
  await expect.poll(() => consumed.length, SOON).toBe(33 * count + 1)
  for (const name of names) {
    expect(consumed.filter((body) => body.startsWith(`${name}:`))).toEqual(bodiesOf(name))
  }
})

test('a slow name holds up no other when the broker delivers it again', OPTIONS, async () => {
  await using chats = await openChats(place)
  const { agena, group, topic } = chats
  await chats.send(...Array.from({ length: 8 }, (_, at) => `slow:${at}`))
  const recovery = Promise.withResolvers<void>()
  const consumed: string[] = []
  let signal: AbortSignal | undefined
  await using _consumer = await PushConsumer.start({
    ...chats.options,
    liteTopics: ['slow', 'new0', 'new1', 'new2', 'new3'],
    queueCountMax: 4,
    onMessage: async ([message], context) => {
      if (message!.liteTopic !== 'slow') consumed.push(String(message!.body))
      else signal ??= context.signal
      if (message!.liteTopic === 'slow') await recovery.promise
      return 'success'
    },
  })
  try {
    await expect.poll(() => signal, SOON).toBeDefined()
    await agena(`admin resetOffsetByTime -g ${group} -s 0 -t %LMQ%$${topic}$slow -c ${topic}`)
    await expect.poll(() => signal!.aborted, SOON).toBe(true)
    // Some of these are on the broker of the slow name.
    await chats.send('new0:0', 'new1:0', 'new2:0', 'new3:0')
    await expect.poll(() => consumed.length, SOON).toBe(4)
  } finally {
    recovery.resolve()
  }
})

test('bad names and options are rejected with their codes', async () => {
  await using chats = await openChats(place, ',+lite.sub.client.quota=1')
  const { options, producer, topic } = chats
  await using consumer = await SimpleConsumer.start(options)
  const message = { topic, body: 'x', liteTopic: 'ann' }
  const start = (more: Partial<SimpleConsumerOptions>) =>
    SimpleConsumer.start({ ...options, ...more })
  const calls = {
    CLIENT_MESSAGE_ILLEGAL: [() => chats.send('a b'), () => producer.sendBatch([message])],
    CLIENT_OPTION_INVALID: [
      () => producer.send(message, { shardingKey: 'k' }),
      () => start({ consumeMode: 'concurrently' }),
      () => start({ subscriptions: { Other: '*' } }),
      () => start({ parentTopic: undefined, liteTopics: ['ann'] }),
      () => consumer.subscribeLite('ann', { tail: -1 }),
    ],
    CLIENT_SUBSCRIPTION_INVALID: [
      () => consumer.subscribeLite('a$b'),
      () => consumer.subscribe('Other'),
    ],
    CLIENT_REQUEST_REFUSED: [
      () => start({ group: 'unbound' }),
      () => consumer.subscribeLite(['ann', 'bo']),
    ],
  }
  for (const [code, list] of Object.entries(calls)) {
    for (const call of list) await expect(call()).rejects.toMatchObject({ code })
  }
  expect(consumer.liteTopics).toEqual([])
})

test('a reset names one lite topic, and errors say how', SOON, async () => {
  await using chats = await openChats(place)
  const { agena, group, topic } = chats
  await using consumer = await SimpleConsumer.start({ ...chats.options, liteTopics: ['ann'] })
  await chats.send('ann:0')
  await consume(consumer, 1)
  const reset = (words: string) => agena(`admin resetOffsetByTime -g ${group} -s 0 ${words}`)
  await expect(reset(`-t ${topic}`)).rejects.toThrow(`-t '%LMQ%$${topic}$NAME' -c ${topic}`)
  await expect(reset(`-t %LMQ%$${topic}$ann`)).rejects.toThrow('name its parent')
  await reset(`-t %LMQ%$${topic}$ann -c ${topic}`)
  expect(await consume(consumer, 1)).toEqual(['ann:0'])
})

test('commands that would miss a lite topic fail', SOON, async () => {
  await using chats = await openChats(place)
  const { agena, group, topic } = chats
  await chats.send('ann:0')
  const failures = {
    [`admin resetOffsetByTime -g ${group} -s 0 -t %LMQ%$${topic}$anne -c ${topic}`]:
      'no broker has',
    [`admin deleteTopic -c DefaultCluster -t %LMQ%$${topic}$ann`]: 'cannot be deleted',
    [`consume -t ${topic} -g ${group} --from first --count 1`]: '--lite-topic',
    [`admin updateSubGroup -c DefaultCluster -g other --attributes +lite.bind.topic=a$b`]:
      'the name of a topic',
  }
  for (const [words, text] of Object.entries(failures)) {
    await expect(agena(words)).rejects.toThrow(text)
  }
})

test('a rejected subscription is reported once, with its cause', async () => {
  await using chats = await openChats(place)
  const lines: string[] = []
  const note = (line: string) => void lines.push(line)
  const logger = { info: () => undefined, warn: note, error: note }
  const options = { ...chats.options, liteTopics: ['ann'], logger }
  await expect(SimpleConsumer.start({ ...options, group: 'unbound' })).rejects.toThrow('lite.bind')
  expect(lines).toEqual([])
  await using consumer = await SimpleConsumer.start(options)
  await expect(consumer.subscribeLite('bo', { offset: -1 })).rejects.toThrow('offset cannot be -1')
})

test('the console lists the lags of all brokers', SOON, async () => {
  await using chats = await openChats(place, ',+lite.sub.wildcard=true')
  await chats.send(...'abcdefgh'.split(''), 'c')
  await using view = await LiveView.open(place.nameServer, 2_000)
  const { lags, liteTopicCount } = await view.get<LiteTopics>(`/api/lite-topics/${chats.topic}`)
  expect([liteTopicCount, lags.length]).toEqual([8, 8])
  expect(new Set(lags.map(({ brokerName }) => brokerName)).size).toBe(2)
  expect(lags[0]).toMatchObject({ liteTopic: 'c', group: chats.group, lagCount: 2 })
})

test('a consumer subscribes again before its first pop after a restart', SOON, async () => {
  await using chats = await openChats({ ...place, brokers: [other.masterAddress] })
  await using consumer = await SimpleConsumer.start({ ...chats.options, liteTopics: ['ann'] })
  await chats.send('ann:0')
  await consume(consumer, 1)
  await other.stop('master')
  await other.startMaster()
  await chats.send('ann:1')
  expect(await consumer.receive({ timeoutMs: 15_000 })).toMatchObject([{ queueOffset: 1 }])
})

test('commands say how to name a light queue, each with its own option', SOON, async () => {
  await using chats = await openChats(place)
  const name = `%LMQ%$${chats.topic}$ann`
  const advice = { topicStatus: 'with -c', printMsg: 'with -l', topicRoute: 'this command needs' }
  for (const [command, words] of Object.entries(advice)) {
    await expect(chats.agena(`admin ${command} -t ${name}`)).rejects.toThrow(words)
  }
})

test('a consumer of all names says that it needs a wildcard group', SOON, async () => {
  await using chats = await openChats(place)
  const words = `consume -n ${place.nameServer} -t ${chats.topic} -g ${chats.group} --lite-topic *`
  await using consumer = new AgenaProcess(words.split(' '))
  await expect.poll(() => consumer.stderr, SOON).toContain('if it has lite.sub.wildcard')
})

test('a consumer reports that it may no longer end its subscription', SOON, async () => {
  await using secured = await SecuredBroker.start({ enableLmq: true })
  const { root } = secured
  const queues = { readQueueNums: 1, writeQueueNums: 1, perm: 6, attributes: '+message.type=LITE' }
  const topic = { topic: 'Chats', defaultTopic: 'TBW102', topicFilterType: 'SINGLE_TAG' }
  await root.demand(RequestCode.UPDATE_AND_CREATE_TOPIC, { ...topic, ...queues, order: false })
  const group = { groupName: 'gateways', attributes: { '+lite.bind.topic': 'Chats' } }
  await root.demand(RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, group)
  const { credentials } = await secured.user('ann', 'Allow Sub Topic:Chats', 'Allow Sub Group:*')
  const lines: string[] = []
  const note = (line: string) => void lines.push(line)
  const consumer = await SimpleConsumer.start({
    nameServers: [secured.running.server.nameServerAddress],
    group: 'gateways',
    parentTopic: 'Chats',
    liteTopics: ['ann'],
    credentials,
    logger: { info: () => undefined, warn: note, error: note },
  })
  await root.grant('ann', 'Deny Sub Group:gateways')
  await consumer.close()
  expect(lines.join()).toContain('unsubscribing from lite topics failed')
})
