/**
 * Goal: consumers receive, acknowledge, prolong and reject messages of both protocols.
 * Method: raw gRPC calls to one broker.
 */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { deflateSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { newName, RunningStandalone, sendFields } from '../../helpers/running-standalone.ts'
import { whenBuilt } from '../../helpers/until.ts'
import { createGroup, createTopic, storedIn } from './broker-setup.ts'
import {
  bodiesOf,
  consumerSettings,
  GrpcClient,
  receiveRequest,
  responsesOf,
} from './grpc-client.ts'

const NO_WAIT = { longPollingTimeout: { seconds: 0 } }
const AT_ONCE = { invisibleDuration: { seconds: 0 } }
let broker: RunningStandalone
let client: GrpcClient

beforeAll(async () => {
  broker = await RunningStandalone.start()
  client = new GrpcClient(broker.server.grpcAddress)
})

afterAll(async () => {
  client[Symbol.dispose]()
  await broker[Symbol.asyncDispose]()
})

/** A new group and a new topic with one queue and these messages. */
async function filled(bodies: readonly string[], config: object = {}) {
  const topic = await createTopic(broker, 'NORMAL', { writeQueueNums: 1, readQueueNums: 1 })
  for (const body of bodies) await client.send(topic, body, { tag: body })
  await whenBuilt(broker.server.broker.store)
  return { topic, group: await createGroup(broker, config) }
}

async function receiveCode(group: string, topic: string, more: object = {}): Promise<string> {
  const request = receiveRequest(group, topic, { ...NO_WAIT, ...more })
  return (await client.ask('ReceiveMessage', request)).status.code
}

test('a consumer that waits before the topic exists gets its first message whole', async () => {
  const [topic, group] = [newName(), newName('G')]
  const waiting = client.startReceive(group, topic)
  await client.roundTrip()
  const fields = {
    messageId: '01AB',
    tag: '已付款',
    keys: ['k1', 'k2'],
    messageGroup: '订单-7',
    bornHost: 'shop-7.example',
    bornTimestamp: { seconds: 1_700_000_000, nanos: 123_000_000 },
    traceContext: '00-4bf9',
  }
  await client.send(topic, '订单', { ...fields, userProperties: { region: '华东' } })
  const [{ status }, { message }, { deliveryTimestamp }] = await responsesOf(waiting)
  expect(status.code).toBe('OK')
  expect(deliveryTimestamp.seconds).toBeGreaterThan(1_700_000_000)
  expect(bodiesOf([message])).toEqual(['订单'])
  expect(message.userProperties).toEqual({ region: '华东' })
  const checksum = createHash('md5').update('订单').digest('hex').toUpperCase()
  expect(message.systemProperties).toMatchObject({
    ...fields,
    messageType: 'FIFO',
    bodyEncoding: 'IDENTITY',
    bodyDigest: { type: 'MD5', checksum },
    deliveryAttempt: 1,
  })
})

test('a handle stays valid when the message is prolonged, and ends with its ack', async () => {
  const { topic, group } = await filled(['a'])
  const [message] = await client.receive(group, topic)
  expect(await receiveCode(group, topic)).toBe('MESSAGE_NOT_FOUND')
  const longer = { invisibleDuration: { seconds: 900 } }
  expect(await client.settle('ChangeInvisibleDuration', group, message, longer)).toBe('OK')
  expect(await client.settle('AckMessage', group, message)).toBe('OK')
  const ended = await client.settle('ChangeInvisibleDuration', group, message, longer)
  expect(ended).toBe('INVALID_RECEIPT_HANDLE')
})

test.each([false, true])('a repeated ack succeeds, a late one fails (FIFO: %s)', async (isFifo) => {
  const { topic, group } = await filled(['done', 'late'], { consumeMessageOrderly: isFifo })
  const [done, late] = await client.receive(group, topic, 2)
  expect(await client.settle('AckMessage', group, done)).toBe('OK')
  expect(await client.settle('ChangeInvisibleDuration', group, late, AT_ONCE)).toBe('OK')
  await client.receive(group, topic)
  // The first delivery ends when the copy for the second one is flushed.
  const forward = () => client.settle('ForwardMessageToDeadLetterQueue', group, late)
  await expect.poll(forward).toBe('OK')
  expect(await client.settle('AckMessage', group, done)).toBe('OK')
  expect(await client.settle('AckMessage', group, late)).toBe('INVALID_RECEIPT_HANDLE')
  expect(await client.settle('AckMessage', newName('G'), done)).toBe('INVALID_RECEIPT_HANDLE')
})

test('a repeated forward to the dead letters succeeds, and stores nothing more', async () => {
  const { topic, group } = await filled(['bad'], { consumeMessageOrderly: true })
  const [message] = await client.receive(group, topic)
  const forward = () => client.settle('ForwardMessageToDeadLetterQueue', group, message)
  expect(await Promise.all([forward(), forward()])).toContain('OK')
  expect(await forward()).toBe('OK')
  expect(await storedIn(broker, `%DLQ%${group}`)).toHaveLength(1)
})

test('each entry of an ack has its own status', async () => {
  const { topic, group } = await filled(['a'])
  const [message] = await client.receive(group, topic)
  const own: string = message.systemProperties.receiptHandle
  const handles = [`${own}-1`, 'nonsense', own]
  const { status, entries } = await client.ask('AckMessage', {
    group: { name: group },
    topic: { name: topic },
    entries: handles.map((receiptHandle) => ({ receiptHandle })),
  })
  expect(status.code).toBe('MULTIPLE_RESULTS')
  const codes = ['HA_NOT_AVAILABLE', 'INVALID_RECEIPT_HANDLE', 'OK']
  expect(entries).toMatchObject(codes.map((code) => ({ status: { code } })))
})

test.each([false, true])('a rejected message ends as a dead letter (FIFO: %s)', async (isFifo) => {
  const config = { retryMaxTimes: 1, consumeMessageOrderly: isFifo }
  const { topic, group } = await filled(['poison'], config)
  for (const deliveryAttempt of [1, 2]) {
    const [message] = await client.receive(group, topic)
    expect(message).toMatchObject({ topic: { name: topic }, systemProperties: { deliveryAttempt } })
    expect(await client.settle('ChangeInvisibleDuration', group, message, AT_ONCE)).toBe('OK')
  }
  const waiting = client.startReceive(group, topic)
  const [dead] = await client.receive(newName('G'), `%DLQ%${group}`)
  expect(dead.systemProperties.deadLetterQueue).toMatchObject({ topic })
  await client.send(topic, 'next')
  const [, { message }] = await responsesOf(waiting)
  expect(bodiesOf([message])).toEqual(['next'])
})

test('a FIFO queue waits for its first message, which the same attempt gets again', async () => {
  const { topic, group } = await filled(['a', 'b'], { consumeMessageOrderly: true })
  await client.receive(group, topic, 1, { attemptId: 'lost' })
  expect(await receiveCode(group, topic, { attemptId: 'other' })).toBe('MESSAGE_NOT_FOUND')
  const [again] = await client.receive(group, topic, 1, { attemptId: 'lost' })
  expect(await client.settle('ForwardMessageToDeadLetterQueue', group, again)).toBe('OK')
  expect(bodiesOf(await client.receive(group, topic))).toEqual(['b'])
  expect(bodiesOf(await client.receive(newName('G'), `%DLQ%${group}`))).toEqual(['a'])
})

test('the receipts of a FIFO receive outlast a late copy of that receive', async () => {
  const { topic, group } = await filled(['a', 'b'], { consumeMessageOrderly: true })
  const receive = async (attemptId: string) => {
    // A receipt has the time of its receive.
    const beforeMs = Date.now()
    await expect.poll(() => Date.now()).toBeGreaterThan(beforeMs + 1)
    return (await client.receive(group, topic, 1, { attemptId }))[0]
  }
  const expired = await receive('earlier')
  await client.settle('ChangeInvisibleDuration', group, expired, { invisibleDuration: {} })
  const consumed = await receive('twice')
  await receive('twice')
  expect(await client.settle('AckMessage', group, expired)).toBe('INVALID_RECEIPT_HANDLE')
  expect(await client.settle('AckMessage', group, consumed)).toBe('OK')
  expect(bodiesOf([await receive('next')])).toEqual(['b'])
})

test('an assignment has one entry for the broker, or one for each queue in order', async () => {
  const topic = { name: await createTopic(broker, 'FIFO') }
  const assigned = async (config: object) => {
    const group = { name: await createGroup(broker, config) }
    return (await client.ask('QueryAssignment', { topic, group })).assignments
  }
  const entries = (...ids: number[]) => ids.map((id) => ({ messageQueue: { id } }))
  expect(await assigned({})).toMatchObject(entries(-1))
  expect(await assigned({ consumeMessageOrderly: true })).toMatchObject(entries(0, 1, 2, 3))
})

test('filters select by tags, also among those with the same hash, and by SQL92', async () => {
  const { topic, group } = await filled(['BB', 'Aa', 'other', '已付款'])
  const filtered = async (name: string, count: number, type: string, expression: string) =>
    bodiesOf(await client.receive(name, topic, count, { filterExpression: { type, expression } }))
  expect(await filtered(group, 2, 'TAG', 'Aa || 已付款')).toEqual(['Aa', '已付款'])
  expect(await filtered(newName('G'), 1, 'SQL', "TAGS = 'other'")).toEqual(['other'])
  const filterExpression = { type: 'SQL', expression: 'a >' }
  expect(await receiveCode(group, topic, { filterExpression })).toBe('ILLEGAL_FILTER_EXPRESSION')
})

test('a body that a remoting producer has compressed arrives decompressed', async () => {
  const { topic, group } = await filled([])
  for (const body of [deflateSync('packed'), Buffer.from('corrupt')]) {
    await broker.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic, { f: 1 }), body)
  }
  const [packed, corrupt] = await client.receive(group, topic, 2)
  expect(bodiesOf([packed])).toEqual(['packed'])
  expect(corrupt.systemProperties.bodyDigest.checksum).toBe('UNREADABLE')
})

test('times outside their limits are rejected, and a deadline shortens the wait', async () => {
  const { topic, group } = await filled([])
  for (const seconds of [9, 12 * 3600 + 1]) {
    const code = await receiveCode(group, topic, { invisibleDuration: { seconds } })
    expect(code).toBe('ILLEGAL_INVISIBLE_TIME')
  }
  const long = receiveRequest(group, topic, { longPollingTimeout: { seconds: 60 } })
  const { status } = await client.ask('ReceiveMessage', long, { 'grpc-timeout': '600m' })
  expect(status.code).toBe('MESSAGE_NOT_FOUND')
})

test('abandoned receives take no message', async () => {
  const { topic, group } = await filled([])
  const calls = Array.from({ length: 50 }, () => client.startReceive(group, topic))
  await client.roundTrip()
  for (const { stream } of calls) stream.close(8)
  // Node.js lets a request overtake the cancellations that wait for a write to end.
  await Promise.all(calls.map(({ ended }) => ended))
  await client.send(topic, 'kept')
  const [message] = await client.receive(group, topic)
  expect(message.systemProperties.deliveryAttempt).toBe(1)
})

describe('a message above the limit of its client', () => {
  const LARGE = 'x'.repeat(200_000)

  /** Cancels the call at the first bytes of a message, as gRPC libraries do. */
  async function miss(group: string, topic: string, more: object): Promise<void> {
    const { stream } = client.startReceive(group, topic, more)
    stream.on('data', () => stream.close(8))
    await once(stream, 'close')
  }

  async function filledWithLarge(config: object) {
    const { topic, group } = await filled(['small'], config)
    await client.send(topic, LARGE)
    await whenBuilt(broker.server.broker.store)
    return { topic, group }
  }

  const endOf = (topic: string) => broker.server.broker.store.maxQueueOffset(topic, 0)

  test('returns once at no cost, and then holds up no other message', async () => {
    const { topic, group } = await filledWithLarge({})
    await miss(group, topic, {})
    await expect.poll(() => endOf(`%RETRY%${group}_${topic}`)).toBe(2)
    await whenBuilt(broker.server.broker.store)
    await miss(group, topic, {})
    const messages = await client.receive(group, topic)
    expect(bodiesOf(messages)).toEqual(['small'])
    expect(messages[0].systemProperties.deliveryAttempt).toBe(1)
    expect(endOf(`%RETRY%${group}_${topic}`)).toBe(3)
  })

  test('becomes a dead letter when an orderly consumer repeats its request', async () => {
    const { topic, group } = await filledWithLarge({
      consumeMessageOrderly: true,
      retryMaxTimes: 1,
    })
    const repeated = { attemptId: 'the same' }
    for (let count = 0; count < 3; count += 1) await miss(group, topic, repeated)
    await expect.poll(() => endOf(`%DLQ%${group}`)).toBe(1)
    expect(bodiesOf(await client.receive(group, topic, 1, repeated))[0]).toBe('small')
  })
})

test('a push consumer that terminates stops waiting, and gives its messages back', async () => {
  const { topic, group } = await filled(['a'])
  using leaving = new GrpcClient(broker.server.grpcAddress)
  await leaving.introduce(consumerSettings(group, topic)).next('settings')
  await leaving.receive(group, topic, 1, { autoRenew: true })
  const waiting = leaving.startReceive(group, topic, { longPollingTimeout: { seconds: 60 } })
  await leaving.ask('NotifyClientTermination', { group: { name: group } })
  expect(await responsesOf(waiting)).toMatchObject([{ status: { code: 'MESSAGE_NOT_FOUND' } }])
  expect(bodiesOf(await client.receive(group, topic))).toEqual(['a'])
})
