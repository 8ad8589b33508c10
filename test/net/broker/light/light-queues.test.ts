/**
 * Goal: every way into the log gives a message the next offsets of its light queues, a rejected
 * send stores nothing, and a light queue reads like a topic with one queue.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { ThreadedStore } from '../../../../workers/store/threaded-store.ts'
import { newName, RunningStandalone } from '../../../helpers/running-standalone.ts'
import { COMMIT, PRODUCER_GROUP, ROLLBACK } from '../../../helpers/transactions.ts'
import { until } from '../../../helpers/until.ts'
import { createTopic } from '../../grpc/broker-setup.ts'
import { GrpcClient } from '../../grpc/grpc-client.ts'
import { type Ask, numbered } from '../pop/pop-broker.ts'
import { into, LITE_PARENT, LightClient, lightClient, lite, WAITING } from './light-client.ts'

let running: RunningStandalone
let store: ThreadedStore
let home: LightClient
const ask: Ask = (...request) => running.ask(...request)
const newQueue = () => newName('%LMQ%门%2F+')

beforeAll(async () => {
  running = await RunningStandalone.start({ enableLmq: true })
  store = running.server.broker.store
  home = await lightClient({ ask })
})

afterAll(() => running[Symbol.asyncDispose]())

test('several topics feed a queue, and offsets from a client do not count', async () => {
  const [door, any] = [newQueue(), newQueue()]
  const office = await lightClient({ ask })
  await home.send(['on'], into(any))
  await office.send(['open'], { ...into(door, any, door, ''), INNER_MULTI_QUEUE_OFFSET: '7,0,7,1' })
  expect(await home.read(door)).toEqual(['0:open'])
  expect(await home.read(any)).toEqual(['0:on', '1:open'])
  expect(store.tails.filter(({ topic }) => topic.startsWith('%LMQ%'))).toEqual([])
})

test('concurrent sends and batches get consecutive offsets', async () => {
  const name = newQueue()
  await Promise.all(numbered(20).map(() => home.send(['x'], into(name))))
  expect((await home.tryBatch([into(name), {}, lite('a'), into(name)])).code).toBe(0)
  expect(await home.read(name)).toEqual([
    ...numbered(20, '').map((at) => `${at}:x`),
    '20:0',
    '21:3',
  ])
  expect(await home.read(home.liteName('a'))).toEqual(['0:2'])
})

test('a transaction enters at its commit, and never after a rollback', async () => {
  const name = newQueue()
  const begin = async (msgId: string) => {
    const properties = { ...into(name), TRAN_MSG: 'true', PGROUP: PRODUCER_GROUP, UNIQ_KEY: msgId }
    const { extFields } = await home.trySend(msgId, properties, { f: 4 })
    const commitLogOffset = Number.parseInt(extFields.get('msgId')!.slice(-16), 16)
    const tranStateTableOffset = extFields.get('queueOffset')!
    return { producerGroup: PRODUCER_GROUP, msgId, commitLogOffset, tranStateTableOffset }
  }
  const [lost, kept] = [await begin('lost'), await begin('kept')]
  await home.send(['plain'], into(name))
  await ask(RequestCode.END_TRANSACTION, { ...lost, commitOrRollback: ROLLBACK })
  await ask(RequestCode.END_TRANSACTION, { ...kept, commitOrRollback: COMMIT })
  expect(await home.read(name, { ...WAITING, queueOffset: 1 })).toEqual(['1:kept'])
})

test('a dead letter and a retry take no offset', async () => {
  const name = newQueue()
  await home.send(['first'], into(name))
  const [first] = messagesIn((await home.pull(name)).body)
  const back = { offset: first!.physicalOffset, group: home.group, delayLevel: -1, unitMode: false }
  await home.demand(RequestCode.CONSUMER_SEND_MSG_BACK, back)
  await new LightClient(ask, `%RETRY%${home.group}`).send(['retry'], into(name))
  await home.send(['second'], into(name))
  expect(await home.read(name)).toEqual(['0:first', '1:second'])
})

test.each([
  [into('%LMQ%good', 'no-prefix'), 'is illegal'],
  [into('%LMQ%'), 'is illegal'],
  [into('%LMQ%a/b'), 'is illegal'],
  [into('%LMQ%'.padEnd(1025, 'x')), 'at most 1024 bytes'],
  [into('%LMQ%$Other$a'), 'another topic'],
  [into(...numbered(2000, '%LMQ%')), 'no room for offsets'],
  [lite('a,%LMQ%b'), 'is illegal'],
  [lite('x'.repeat(65)), 'at most 64 characters'],
])('a bad name stores nothing, also in a batch (%#)', async (properties, remark) => {
  const before = [await home.range(home.topic), store.light!.count]
  const rejection = { code: ResponseCode.MESSAGE_ILLEGAL, remark: expect.stringContaining(remark) }
  expect(await home.trySend('x', properties)).toMatchObject(rejection)
  expect(await home.tryBatch([into(newQueue()), properties])).toMatchObject(rejection)
  expect([await home.range(home.topic), store.light!.count]).toEqual(before)
})

test('a batch that stays whole, and a topic with a light name, are rejected', async () => {
  const whole = await lightClient({ ask }, { attributes: '+queue.type=BatchCQ' })
  expect((await whole.tryBatch([into(newQueue())])).code).toBe(ResponseCode.MESSAGE_ILLEGAL)
  expect((await whole.tryBatch([{}])).code).toBe(0)
  const direct = new LightClient(ask, '%LMQ%direct')
  expect((await direct.trySend('x', {})).code).toBe(ResponseCode.INVALID_PARAMETER)
  await expect(direct.createTopic(1)).rejects.toThrow('light queues')
})

test('a full quota rejects only new names', async () => {
  const [one, two, three] = [newQueue(), newQueue(), newQueue()]
  const full = ResponseCode.LMQ_QUOTA_EXCEEDED
  await using _ = await running.change({ maxLmqConsumeQueueNum: store.light!.count + 1 })
  expect((await home.tryBatch([into(one), into(two)])).code).toBe(full)
  const sends = [into(one), into(two), into(one, three), into(one)].map((to) =>
    home.trySend('x', to),
  )
  expect((await Promise.all(sends)).map(({ code }) => code)).toEqual([0, full, full, 0])
  expect(await home.range(one)).toEqual([0, 2])
  using grpc = new GrpcClient(running.server.grpcAddress)
  const { status } = await grpc.send(await createTopic(running, 'LITE'), 'x', { liteTopic: 'a' })
  expect(status.code).toBe('LITE_TOPIC_QUOTA_EXCEEDED')
})

test('gRPC keeps a lite topic in one queue of its parent, which may have a namespace', async () => {
  const chats = new LightClient(ask, await createTopic(running, 'LITE', { topic: 'test%Chats' }))
  using grpc = new GrpcClient(running.server.grpcAddress)
  for (const body of ['a', 'b', 'c']) await grpc.send(chats.topic, body, { liteTopic: 'ann' })
  expect(await chats.read(chats.liteName('ann'))).toEqual(['0:a', '1:b', '2:c'])
  const { body } = await chats.pull(chats.topic, { liteTopic: 'ann' })
  expect([...messagesIn(body)].map(({ queueOffset }) => queueOffset)).toEqual([0, 1, 2])
  expect((await grpc.send(chats.topic, 'x')).status.code).toBe(
    'MESSAGE_PROPERTY_CONFLICT_WITH_TYPE',
  )
})

test('a pull obeys filters and limits, and waits for a name that does not exist yet', async () => {
  const name = newQueue()
  const waiting = home.read(name, { ...WAITING, subscription: 'b' })
  await home.send(['a', 'a'], { ...into(name), TAGS: 'a', size: 1 })
  await home.send(['b'], { ...into(name), TAGS: 'b', size: 2 })
  expect(await waiting).toEqual(['2:b'])
  const sql = { expressionType: 'SQL92', subscription: 'size > 1', maxMsgNums: 1 }
  expect(await home.read(name, sql)).toEqual(['2:b'])
  expect(await home.read(name, { maxMsgNums: 2 })).toEqual(['0:a', '1:a'])
  expect(await home.read(name, { maxMsgBytes: 1, queueOffset: 1 })).toEqual(['1:a'])
  expect((await home.pull(name, { queueOffset: 4 })).code).toBe(ResponseCode.PULL_OFFSET_MOVED)
  expect((await home.pull(name, { queueId: 1 })).code).toBe(ResponseCode.INVALID_PARAMETER)
})

test('a light group has offsets and resets, but no entry', async () => {
  const [name, group] = ['%LMQ%%retry%GID@@@7%', '%LMQ%GID@@@7']
  await home.send(['a', 'b'], into(name))
  expect(await home.committed(name, group)).toBe(0)
  await home.commit(name, 1, group)
  expect(await home.committed(name, group)).toBe(1)
  expect(await home.read(name, { consumerGroup: group, queueOffset: 1 })).toEqual(['1:b'])
  const reset = { topic: name, group, timestamp: 0, isForce: true }
  await home.demand(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, reset)
  expect(await home.committed(name, group)).toBe(0)
  const { body } = await ask(RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG, {})
  expect(body.toString()).not.toContain('%LMQ%')
})

test("a lite topic has its parent's permission, and its messages go with their topic", async () => {
  const chats = await lightClient({ ask }, LITE_PARENT)
  const [ann, shared] = [chats.liteName('ann'), newQueue()]
  await chats.send(['old'], lite('ann'))
  await chats.send(['gone'], into(shared))
  await chats.createTopic(1, { perm: 2 })
  expect((await chats.pull(ann)).code).toBe(ResponseCode.NO_PERMISSION)
  await chats.demand(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: chats.topic })
  await until(() => store.light!.isReady)
  expect((await chats.pull(ann)).code).toBe(ResponseCode.TOPIC_NOT_EXIST)
  await chats.createTopic(1, LITE_PARENT)
  await chats.send(['new'], lite('ann'))
  await chats.send(['kept'], into(shared))
  expect([await chats.read(ann), await chats.read(shared)]).toEqual([['0:new'], ['1:kept']])
})
