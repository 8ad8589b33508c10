/**
 * Goal: each official client gets settings that it can read, and admin tools list it.
 * Method: raw telemetry streams to one broker.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { newName, RunningStandalone } from '../../helpers/running-standalone.ts'
import { createGroup } from './broker-setup.ts'
import {
  consumerSettings,
  type Decoded,
  GrpcClient,
  producerSettings,
  receiveRequest,
} from './grpc-client.ts'

let broker: RunningStandalone

beforeAll(async () => {
  broker = await RunningStandalone.start()
})

afterAll(() => broker[Symbol.asyncDispose]())

function connect(): GrpcClient {
  return new GrpcClient(broker.server.grpcAddress)
}

async function membersOf(consumerGroup: string): Promise<Decoded[]> {
  const { body, code } = await broker.ask(RequestCode.GET_CONSUMER_CONNECTION_LIST, {
    consumerGroup,
  })
  return code === 0 ? JSON.parse(body.toString()).connectionSet : []
}

test('a consumer gets the settings of its group, and their changes with a heartbeat', async () => {
  using client = connect()
  const group = newName('G')
  const telemetry = client.introduce(consumerSettings(group, 'Orders'))
  const first = await telemetry.next('settings')
  expect(first).toMatchObject({
    subscription: { fifo: false, receiveBatchSize: 32, longPollingTimeout: { seconds: 20 } },
    backoffPolicy: { maxAttempts: 17 },
  })
  const secondsOf = ({ backoffPolicy }: Decoded): number[] =>
    backoffPolicy.customizedBackoff.next.slice(0, 4).map(({ seconds }: Decoded) => seconds)
  expect(secondsOf(first)).toEqual([1, 5, 10, 30])

  const exponentialRetryPolicy = { initial: 2000, max: 10_000, multiplier: 2 }
  const groupRetryPolicy = { type: 'EXPONENTIAL', exponentialRetryPolicy }
  const config = { consumeMessageOrderly: true, retryMaxTimes: 2, groupRetryPolicy }
  await createGroup(broker, { ...config, groupName: group })
  await client.ask('Heartbeat', {})
  const next = await telemetry.next('settings')
  expect(next).toMatchObject({ subscription: { fifo: true }, backoffPolicy: { maxAttempts: 3 } })
  expect(secondsOf(next)).toEqual([2, 4, 8, 10])
})

test('the Node.js client gets its back-off as a formula, and its settings again', async () => {
  using client = connect()
  const userAgent = { language: 'NODE_JS', version: '1.0.8' }
  const telemetry = client.introduce(consumerSettings(newName('G'), 'Orders', { userAgent }))
  const { backoffPolicy } = await telemetry.next('settings')
  // It takes these seconds for milliseconds.
  expect(backoffPolicy.exponentialBackoff).toMatchObject({
    initial: { seconds: 1000 },
    max: { seconds: 7_200_000 },
  })
  expect(await telemetry.next('settings')).toMatchObject({ backoffPolicy })
})

test('a consumer is a member of its group until it terminates', async () => {
  using client = connect()
  const group = newName('G')
  expect((await client.ask('Heartbeat', {})).status.code).toBe('UNRECOGNIZED_CLIENT_TYPE')
  const userAgent = { language: 'PYTHON' }
  await client.introduce(consumerSettings(group, 'Orders', { userAgent })).next('settings')
  expect(await membersOf(group)).toMatchObject([{ clientId: client.clientId, language: 'PYTHON' }])
  const { status } = await client.ask('NotifyClientTermination', { group: { name: group } })
  expect(status.code).toBe('OK')
  await expect.poll(() => membersOf(group)).toEqual([])
})

test.for(['GO', 'PYTHON'])('a consumer of %s is a member without a stream', async (language) => {
  using client = connect()
  using other = connect()
  const name = newName('G')
  const request = { group: { name }, clientType: 'PUSH_CONSUMER' }
  for (const one of [client, client])
    await one.ask('Heartbeat', request, { 'x-mq-language': language })
  expect(await membersOf(name)).toMatchObject([{ clientId: client.clientId, language }])

  await client.introduce(consumerSettings(name, 'Orders')).next('settings')
  await other.ask('Heartbeat', request, { 'x-mq-language': language })
  expect(await membersOf(name)).toHaveLength(2)
  const { body } = await broker.ask(RequestCode.GET_CONSUMER_CONNECTION_LIST, {
    consumerGroup: name,
  })
  expect(JSON.parse(body.toString()).subscriptionTable).toHaveProperty('Orders')
  for (const one of [client, other]) await one.ask('NotifyClientTermination', request)
  await expect.poll(() => membersOf(name)).toEqual([])
})

test('only the first stream that a client opens after its termination is ended', async () => {
  using client = connect()
  const name = newName('G')
  await client.ask('NotifyClientTermination', { group: { name } })
  expect((await client.introduce(consumerSettings(name, 'Orders')).ended).status).toBe(0)
  expect(await membersOf(name)).toEqual([])
  await client.introduce(consumerSettings(name, 'Orders')).next('settings')
})

test('a consumer leaves its group when its connection is lost', async () => {
  const group = newName('G')
  {
    using client = connect()
    await client.introduce(consumerSettings(group, 'Orders')).next('settings')
    expect(await membersOf(group)).toHaveLength(1)
  }
  await expect.poll(() => membersOf(group)).toEqual([])
})

test.each<[object, number, string]>([
  [producerSettings('no topic'), 3, 'illegal characters'],
  [consumerSettings('CID_RMQ_SYS_TRANS', 'Orders'), 3, 'system group'],
  [{ clientType: 'PRODUCER' }, 3, 'neither'],
  [consumerSettings('G', 'Orders', { clientType: 'LITE_PUSH_CONSUMER' }), 12, 'lite topics'],
])('invalid settings end the stream with the reason (%#)', async (settings, status, why) => {
  using client = connect()
  const ended = await client.introduce(settings).ended
  expect(ended).toEqual({ status, details: expect.stringContaining(why) })
})

test('a simple consumer with an illegal group starts, and its calls get the reason', async () => {
  using client = connect()
  const settings = consumerSettings('bill.x', 'Orders', { clientType: 'SIMPLE_CONSUMER' })
  await client.introduce(settings).next('settings')
  const rejected = { status: { code: 'ILLEGAL_CONSUMER_GROUP' } }
  const request = receiveRequest('bill.x', 'Orders')
  expect(await client.ask('ReceiveMessage', request)).toMatchObject(rejected)
  expect(await client.ask('Heartbeat', {})).toMatchObject(rejected)
})

test('lite subscriptions need their setting', async () => {
  using client = connect()
  expect((await client.ask('SyncLiteSubscription', {})).status).toEqual({
    code: 'UNSUPPORTED',
    message: 'lite topics need the broker setting enableLmq=true',
  })
})
