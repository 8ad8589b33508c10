/**
 * Goal: the console's figures and statements equal what the test knows independently.
 * Method: real brokers and clients, and the API that the page reads. The tests mostly wait.
 */
import { execFileSync } from 'node:child_process'
import { test, vi } from 'vitest'
import { Broker } from '../../../net/broker/broker.ts'
import { type BrokerOptions, parseBrokerConfig } from '../../../net/broker/options/broker-config.ts'
import { Producer, PushConsumer, silentLogger } from '../../../net/client/index.ts'
import type { Pending } from '../../../net/console/action-answers.ts'
import type { GroupDetail } from '../../../net/console/group-answers.ts'
import type { MessageDetail, MessagePage } from '../../../net/console/message-answers.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { EXPIRING, expireFirstSegment } from '../../helpers/expired-segment.ts'
import { RunningStandalone, SMALL_STORE, sendFields } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { answeringProducer, deliveredBodies, sendHalf } from '../../helpers/transactions.ts'
import { LiveView, textOf } from './live-view.ts'

const WAIT = { timeout: 60_000, interval: 200 }
const HOUR_MS = 3_600_000
const GIB = 1024 ** 3
const UNKNOWN = 0

vi.setConfig({ testTimeout: 120_000 })

async function start(options: BrokerOptions = {}) {
  const running = await RunningStandalone.start(options)
  const { nameServerAddress } = running.server
  const view = await LiveView.open(nameServerAddress)
  const client = { nameServers: [nameServerAddress], logger: silentLogger }
  const producer = await Producer.start({ ...client, group: 'shop', sendTimeoutMs: 20_000 })
  const close = async () => {
    await producer.close()
    await view[Symbol.asyncDispose]()
    await running[Symbol.asyncDispose]()
  }
  return { running, view, client, producer, [Symbol.asyncDispose]: close }
}

test.concurrent('reports failed deliveries, and how often a message failed', async ({ expect }) => {
  await using cluster = await start({ store: { delayLevels: '1s '.repeat(18).trim() } })
  const { client, producer, view } = cluster
  const { messageId } = await producer.send({ topic: 'Orders', body: '订单' })
  let failedCount = 0
  await using _consumer = await PushConsumer.start({
    ...client,
    group: 'billing',
    subscriptions: { Orders: '*' },
    consumeFrom: 'first',
    reconsumeTimesMax: 7,
    onMessage: async () => {
      failedCount += 1
      return 'later'
    },
  })
  const headline = 'billing had 8 failed deliveries in the last minute.'
  await expect.poll(() => view.headlines, WAIT).toEqual([headline])
  expect(failedCount).toBe(8)
  expect(view.now.groups).toMatchObject([{ name: 'billing', isFailing: true }])
  const { events } = await view.get<MessageDetail>(`/api/message?topic=Orders&id=${messageId}`)
  expect(events.filter(({ kind }) => kind === 'failed').map(({ says }) => textOf(says))).toEqual([
    'Retried after billing had failed 7 times',
    'Moved to the dead-letter queue after billing had failed 8 times',
  ])
})

test.concurrent('reports a lost broker until it is dismissed, and free space as df does', async ({
  expect,
}) => {
  await using cluster = await start()
  const { running, view } = cluster
  using folder = temporaryFolder('second')
  const overrides = [`storePathRootDir=${folder.path}`, 'listenPort=0', 'brokerIP1=127.0.0.1']
  overrides.push('brokerName=broker-b', `namesrvAddr=${running.server.nameServerAddress}`)
  const { config } = parseBrokerConfig({ defaults: { store: SMALL_STORE }, overrides })
  await using second = await Broker.start(config)
  const { address } = second
  await expect.poll(() => view.now.brokers.length, WAIT).toBe(2)
  const df = execFileSync('df', ['--output=avail', '-B1', running.directory], { encoding: 'utf8' })
  const differenceBytes = view.now.brokers[0]!.diskFreeBytes! - Number(/\d+/.exec(df))
  // Other programs write meanwhile.
  expect(Math.abs(differenceBytes)).toBeLessThan(8 * GIB)

  await second.close()
  await expect.poll(() => view.headlines, WAIT).toEqual(['broker-b has been missing since ….'])
  expect(await view.get<Pending>('/api/pending')).toMatchObject({
    unable: [{ brokerName: 'broker-b' }],
  })
  expect((await view.act('dismiss-broker', { brokerName: 'broker-b', address })).status).toBe(200)
  await expect.poll(() => view.headlines.join(), WAIT).toMatch(/^No problems detected: 1 broker/)
})

test.concurrent('does not count expired messages as lag', async ({ expect }) => {
  await using cluster = await start(EXPIRING)
  const { running, view } = cluster
  const remaining = await expireFirstSegment(running, 'Old')
  await running.ask(RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG, { group: 'billing' })
  const offset = { consumerGroup: 'billing', topic: 'Old', queueId: 0, commitOffset: 1 }
  await running.ask(RequestCode.UPDATE_CONSUMER_OFFSET, offset)
  await expect.poll(() => view.now.groups, WAIT).toMatchObject([{ waitingCount: remaining }])
  const { queues } = await view.get<GroupDetail>('/api/groups/billing')
  expect(queues[0]?.behindMs).toBeLessThan(HOUR_MS)
  const last = `${queues[0]?.brokerName}:0:${queues[0]!.end - 1}`
  const { events } = await view.get<MessageDetail>(`/api/message?topic=Old&at=${last}`)
  expect(textOf(events.at(-1)?.says)).toBe('billing has not received it: 2 messages ahead of it')
})

test.concurrent('counts the lag in queues that are no longer written', async ({ expect }) => {
  await using cluster = await start()
  const { running, view } = cluster
  await running.ask(RequestCode.SEND_MESSAGE_V2, sendFields('Shrunk', { e: 3 }), Buffer.from('x'))
  const queueCounts = { readQueueNums: 4, writeQueueNums: 2 }
  const topic = { topic: 'Shrunk', defaultTopic: 'TBW102', perm: 6, topicFilterType: 'SINGLE_TAG' }
  await running.ask(RequestCode.UPDATE_AND_CREATE_TOPIC, { ...topic, ...queueCounts, order: false })
  await running.ask(RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG, { group: 'billing' })
  const offset = { consumerGroup: 'billing', topic: 'Shrunk', queueId: 3, commitOffset: 0 }
  await running.ask(RequestCode.UPDATE_CONSUMER_OFFSET, offset)
  const row = { waitingCount: 1, behindMs: expect.toSatisfy((ms: number | null) => ms! > 0) }
  await expect.poll(() => view.now.groups, WAIT).toMatchObject([row])
})

test.concurrent('marks lists that are cut short, and filters them', async ({ expect }) => {
  await using cluster = await start()
  const { producer, view } = cluster
  const send = (topic: string, keys: string, delayMs = HOUR_MS) =>
    producer.send({ topic, keys, delayMs, body: 'x' })
  await Promise.all(Array.from({ length: 230 }, (_, at) => send('Many', `many-${at}`)))
  await send('Few', '订单-1', 2 * HOUR_MS)
  const timers = async (query: string) => {
    const { isCut, rows } = (await view.get<Pending>(`/api/pending?${query}`)).timers
    return [rows.length, isCut]
  }
  expect(await timers('')).toEqual([200, true])
  expect(await timers('topic=Few')).toEqual([1, false])
  expect(await timers('key=订单-1')).toEqual([1, false])
  expect(await timers('topic=Few&key=many-7')).toEqual([0, false])

  await Promise.all(Array.from({ length: 70 }, () => send('Now', 'same', 0)))
  const search = (query: string) => view.get<MessagePage>(`/api/messages?key=same&${query}`)
  await expect.poll(() => search('topic=Now'), WAIT).toMatchObject({ isPartial: true })
  expect(await search('')).toMatchObject({ isPartial: true })
  expect(await search('topic=Now&until=1000')).toMatchObject({ messages: [], isPartial: false })
})

test.concurrent('lists an abandoned transaction until it is decided', async ({ expect }) => {
  await using cluster = await start()
  const { running, view } = cluster
  const checks = { transactionTimeOut: 50, transactionCheckInterval: 100, transactionCheckMax: 1 }
  await running.change(checks)
  const pending = async (query = '') => {
    const { abandoned, transactions } = await view.get<Pending>(`/api/pending?${query}`)
    return [transactions, abandoned].map(({ rows }) => rows.map(({ keys }) => keys))
  }
  for (const body of ['a', 'b']) await sendHalf(running, body, { KEYS: `order-${body}` })
  expect(await pending('key=order-b')).toEqual([['order-b'], []])
  await using _producer = await answeringProducer(running.server.brokerAddress, () => UNKNOWN)
  await expect.poll(() => pending(), WAIT).toEqual([[], ['order-a', 'order-b']])
  const { brokerName } = running.server.broker.config
  const commit = () => view.act('decide', { brokerName, messageId: 'key-a', isCommit: true })
  expect((await commit()).body).toEqual({ outcome: 'DECIDED' })
  expect((await commit()).body).toEqual({ outcome: 'DECIDED_BEFORE' })
  expect(await pending()).toEqual([[], ['order-b']])
  expect(await deliveredBodies(running)).toEqual(['a'])
})
