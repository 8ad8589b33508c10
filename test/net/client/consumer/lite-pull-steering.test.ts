/**
 * Goal: a lite pull consumer does not pull paused queues, and continues at the offset that an
 * administrator resets it to.
 * Method: a fake name server and a fake broker with queues in memory, on loopback.
 */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { LitePullConsumer } from '../../../../net/client/consumer/lite-pull-consumer.ts'
import { encodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResetOffsetBody } from '../../../../net/protocol/reset-offset.ts'
import { createRequest } from '../../../../net/remoting/remoting-command.ts'
import { FakeCluster, type FakePeer } from '../../../helpers/fake-cluster.ts'
import { FakeMessageBroker } from '../../../helpers/fake-message-broker.ts'

const GROUP = 'tests'
const SOON = { timeoutMs: 10_000 }
const NOW = { timeoutMs: 60 }
const FIRST = { topic: 'T', brokerName: 'broker-a', queueId: 0 }

let cluster: FakeCluster
let peer: FakePeer
let broker: FakeMessageBroker
let consumer: LitePullConsumer

beforeEach(async () => {
  cluster = await FakeCluster.start('broker-a')
  peer = cluster.brokers[0]!
  broker = new FakeMessageBroker(peer)
  cluster.setTopic('T', [{ broker: peer, count: 2 }])
  consumer = await LitePullConsumer.start({
    nameServers: [cluster.nameServer.address],
    group: GROUP,
    subscriptions: { T: '*' },
    consumeFrom: 'first',
    persistIntervalMs: 10,
  })
})
afterEach(async () => {
  await consumer.close()
  await cluster[Symbol.asyncDispose]()
})

const append = (queueId: number, body: string) => broker.append('T', queueId, { body })
const poll = async (options: { timeoutMs: number } = SOON) =>
  (await consumer.poll(options)).map(({ body }) => body.toString())

async function resetTo(offset: number): Promise<number> {
  const [connection] = peer.connections
  const extFields = new Map(
    Object.entries({ topic: 'T', group: GROUP, timestamp: '0', isForce: 'true' }),
  )
  const body = encodeBody(ResetOffsetBody, { offsetTable: [[FIRST, offset]] })
  const code = RequestCode.RESET_CONSUMER_CLIENT_OFFSET
  const answer = await connection!.invoke(createRequest(code, { extFields, body }), 10_000)
  return answer.code
}

test('a paused queue is not pulled until it is resumed, and the others are', async () => {
  append(0, 'a')
  expect(await poll()).toEqual(['a'])
  consumer.pause([FIRST])
  // A pull in progress may still return the first message.
  append(0, 'b')
  append(1, 'c')
  const seen = [...(await poll()), ...(await poll(NOW))]
  expect(seen).toContain('c')
  append(0, 'd')
  append(1, 'e')
  seen.push(...(await poll()), ...(await poll(NOW)))
  expect(seen).toContain('e')
  expect(seen).not.toContain('d')
  consumer.resume([FIRST])
  while (!seen.includes('d')) seen.push(...(await poll()))
  expect(seen.filter((body) => 'bd'.includes(body))).toEqual(['b', 'd'])
})

test('messages that were pulled before a pause can be polled during it', async () => {
  append(0, 'a')
  await expect.poll(() => peer.requestsOf(RequestCode.LITE_PULL_MESSAGE).length).toBeGreaterThan(2)
  consumer.pause([FIRST])
  expect(await poll()).toEqual(['a'])
})

test('a reset drops the pulled messages and commits the new offset', async () => {
  for (const body of ['a', 'b', 'c']) append(0, body)
  expect(await poll()).toEqual(['a', 'b', 'c'])
  expect(await poll(NOW)).toEqual([])
  await expect.poll(() => broker.committed(GROUP, 'T', 0)).toBe(3)
  append(0, 'd')
  const pulls = () => peer.requestsOf(RequestCode.LITE_PULL_MESSAGE)
  await expect.poll(() => pulls().map((one) => one.extFields.get('queueOffset'))).toContain('4')
  expect(await resetTo(1)).toBe(0)
  const seen = await poll()
  while (!seen.includes('d')) seen.push(...(await poll()))
  expect(seen).toEqual(['b', 'c', 'd'])
  await poll(NOW)
  await expect.poll(() => broker.committed(GROUP, 'T', 0)).toBe(4)
})

test('a paused queue that is reset continues there when it is resumed', async () => {
  for (const body of ['a', 'b']) append(0, body)
  expect(await poll()).toEqual(['a', 'b'])
  consumer.pause([FIRST])
  expect(await resetTo(0)).toBe(0)
  expect(await poll(NOW)).toEqual([])
  consumer.resume([FIRST])
  expect(await poll()).toEqual(['a', 'b'])
})

test('a poll waits for a seek in progress, and the last seek wins', async () => {
  for (const body of ['a', 'b', 'c', 'd']) append(0, body)
  await consumer.poll({ ...SOON, countMax: 1 })
  const seeks = [consumer.seek(FIRST, 'first'), consumer.seek(FIRST, 3)]
  expect(await poll()).toEqual(['d'])
  await Promise.all(seeks)
})

test('after a failed seek, the queue continues where it was', async () => {
  for (const body of ['a', 'b']) append(0, body)
  await consumer.poll({ ...SOON, countMax: 1 })
  const ends = await Promise.allSettled([consumer.seek(FIRST, 9), poll()])
  expect(ends).toMatchObject([{ status: 'rejected' }, { value: ['b'] }])
})

test('a rebalance in progress assigns no queue after unsubscribe', async () => {
  await consumer.unsubscribe('T')
  const [asked, answered] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const usual = peer.handlerOf(RequestCode.QUERY_CONSUMER_OFFSET)!
  peer.on(RequestCode.QUERY_CONSUMER_OFFSET, async (request, connection) => {
    asked.resolve()
    await answered.promise
    return usual(request, connection)
  })
  const subscribed = consumer.subscribe('T')
  await asked.promise
  await consumer.unsubscribe('T')
  answered.resolve()
  await subscribed
  expect(consumer.assigned).toEqual([])
})

test('a seek in onAssigned comes before the first pull', async () => {
  await consumer.close()
  for (const body of ['a', 'b', 'c']) append(0, body)
  consumer = await LitePullConsumer.start({
    nameServers: [cluster.nameServer.address],
    group: 'seekers',
    consumeFrom: 'first',
    onAssigned: (queue) => void consumer.seek(queue, 2),
  })
  await consumer.assign([FIRST])
  expect(await poll()).toEqual(['c'])
  const pulls = peer.requestsOf(RequestCode.LITE_PULL_MESSAGE).map(({ extFields }) => extFields)
  const first = pulls.find((fields) => fields.get('consumerGroup') === 'seekers')
  expect(first?.get('queueOffset')).toBe('2')
})
