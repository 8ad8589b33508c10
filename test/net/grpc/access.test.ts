/**
 * Goal: the users and policies of the broker apply to every gRPC call.
 * Method: least-privileged users over TLS.
 */
import { once } from 'node:events'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import type { Credentials } from '../../../net/protocol/request-signature.ts'
import { newName } from '../../helpers/running-standalone.ts'
import { SecuredBroker } from '../../helpers/secured-broker.ts'
import {
  bodiesOf,
  consumerSettings,
  GrpcClient,
  messageOf,
  producerSettings,
  receiveRequest,
  responsesOf,
} from './grpc-client.ts'

let broker: SecuredBroker

beforeAll(async () => {
  broker = await SecuredBroker.start()
})

afterAll(() => broker[Symbol.asyncDispose]())

function connect(credentials: Credentials | undefined, clientId = newName('client')): GrpcClient {
  const options = { credentials, clientId, tls: { rejectUnauthorized: false } }
  return new GrpcClient(broker.running.server.grpcAddress, options)
}

async function user(...policies: readonly string[]): Promise<Credentials> {
  return (await broker.user(newName('user'), ...policies)).credentials!
}

async function hasMembers(consumerGroup: string): Promise<boolean> {
  const fields = { consumerGroup }
  return (await broker.root.ask(RequestCode.GET_CONSUMER_CONNECTION_LIST, fields)).code === 0
}

test('each call needs a valid signature and a permission', async () => {
  const [topic, group] = [{ name: 'Secret' }, { name: 'Insiders' }]
  const requests = {
    QueryRoute: { topic },
    QueryAssignment: { topic, group },
    SendMessage: { messages: [messageOf(topic.name, 'x')] },
    EndTransaction: { topic, resolution: 'COMMIT' },
    RecallMessage: { topic, recallHandle: 'x' },
    ReceiveMessage: receiveRequest(group.name, topic.name),
    AckMessage: { topic, group },
    ChangeInvisibleDuration: { topic, group },
    ForwardMessageToDeadLetterQueue: { topic, group },
    NotifyClientTermination: { group },
  }
  const outsider = await user('Allow Pub,Sub Topic:Public', 'Allow Sub Group:Public')
  for (const credentials of [undefined, { accessKey: 'root', secretKey: 'guess' }, outsider]) {
    using client = connect(credentials)
    for (const [method, request] of Object.entries(requests)) {
      expect((await client.ask(method, request)).status.code, method).toBe('UNAUTHORIZED')
    }
    expect((await client.introduce(consumerSettings(group.name, topic.name)).ended).status).toBe(7)
  }
  const created = await broker.root.ask(RequestCode.GET_TOPIC_CONFIG, { topic: topic.name })
  expect(created.code).not.toBe(0)
})

test('a producer needs Pub on its topic, and a consumer Sub on topic and group', async () => {
  const [topic, group] = [newName(), newName('G')]
  using producer = connect(await user(`Allow Pub Topic:${topic}`))
  using consumer = connect(await user(`Allow Sub Topic:${topic}`, `Allow Sub Group:${group}`))
  await producer.introduce(producerSettings(topic)).next('settings')
  await consumer.introduce(consumerSettings(group, topic)).next('settings')
  for (const client of [producer, consumer]) {
    expect((await client.route(topic)).status.code).toBe('OK')
    expect((await client.ask('Heartbeat', {})).status.code).toBe('OK')
  }
  const half = await producer.send(topic, 'paid', { messageType: 'TRANSACTION' })
  await producer.ask('EndTransaction', { ...half, topic: { name: topic }, resolution: 'COMMIT' })
  const [message] = await consumer.receive(group, topic)
  expect(bodiesOf([message])).toEqual(['paid'])
  expect(await consumer.settle('AckMessage', group, message)).toBe('OK')
})

test('a simple consumer starts outside of a denied group, and joins after a grant', async () => {
  const [topic, group] = [newName(), newName('G')]
  const config = { groupName: group, consumeMessageOrderly: true, retryMaxTimes: 5 }
  await broker.root.demand(RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, config)
  const credentials = await user(`Allow Sub Topic:${topic}`)
  using client = connect(credentials)
  const settings = consumerSettings(group, topic, { clientType: 'SIMPLE_CONSUMER' })
  const stream = client.introduce(settings)
  const hidden = { subscription: { fifo: false }, backoffPolicy: { maxAttempts: 1 } }
  expect(await stream.next('settings')).toMatchObject(hidden)
  const status = { code: 'UNAUTHORIZED', message: expect.stringContaining(group) }
  expect(await client.ask('ReceiveMessage', receiveRequest(group, topic))).toMatchObject({ status })
  expect(await client.ask('Heartbeat', {})).toMatchObject({ status })
  expect(await hasMembers(group)).toBe(false)

  await broker.root.grant(credentials.accessKey, `Allow Sub Group:${group}`)
  expect((await client.ask('Heartbeat', {})).status.code).toBe('OK')
  expect(await stream.next('settings')).toMatchObject({ backoffPolicy: { maxAttempts: 6 } })
  expect(await hasMembers(group)).toBe(true)

  const outside = client.introduce({ ...settings, subscription: { group: { name: 'Denied' } } })
  await outside.next('settings')
  await broker.root.demand(RequestCode.AUTH_DELETE_USER, { username: credentials.accessKey })
  for (const one of [stream, outside, client.introduce(settings)]) {
    expect((await one.ended).status).toBe(7)
  }
})

test('another user with the same client id does not end a client', async () => {
  using owner = connect(await user(), 'shared-id')
  using other = connect(await user(), 'shared-id')
  await owner.introduce(producerSettings('Orders')).next('settings')
  await other.ask('NotifyClientTermination', {})
  expect((await owner.ask('Heartbeat', {})).status.code).toBe('OK')
})

test('a user that is deleted while it waits gets no message', async () => {
  const [topic, group] = [newName(), newName('G')]
  await broker.root.createTopic(topic)
  const credentials = await user(`Allow Sub Topic:${topic}`, `Allow Sub Group:${group}`)
  using consumer = connect(credentials)
  const waiting = consumer.startReceive(group, topic)
  await consumer.roundTrip()
  await broker.root.demand(RequestCode.AUTH_DELETE_USER, { username: credentials.accessKey })
  await broker.root.send(topic, 'secret')
  expect(await responsesOf(waiting)).toMatchObject([{ status: { code: 'UNAUTHORIZED' } }])
  using root = connect(broker.root.credentials)
  expect(bodiesOf(await root.receive(group, topic))).toEqual(['secret'])
})

test('a call without a valid signature is rejected before its request', async () => {
  for (const credentials of [undefined, { accessKey: 'root', secretKey: 'guess' }]) {
    using client = connect(credentials)
    const responses = await responsesOf(client.open('SendMessage'))
    expect(responses).toMatchObject([{ status: { code: 'UNAUTHORIZED' } }])
    expect((await client.open('Telemetry').ended).status).toBe(7)
  }
})

test.each([
  ['is deleted', RequestCode.AUTH_DELETE_USER, undefined],
  ['is disabled', RequestCode.AUTH_UPDATE_USER, { userStatus: 'disable' }],
  ['gets another password', RequestCode.AUTH_UPDATE_USER, { password: 'another' }],
])('the streams and calls of a user that %s end at once', async (_, code, change) => {
  const credentials = await user('Allow Sub Topic:*', 'Allow Sub Group:*')
  using client = connect(credentials)
  using other = connect(await user())
  const streams = [client, other].map((one) => one.introduce(producerSettings()))
  await Promise.all(streams.map((stream) => stream.next('settings')))
  const [silent, unfinished] = [client.open('Telemetry'), client.open('SendMessage')]
  const waiting = client.startReceive(newName('G'), newName())
  await client.roundTrip()
  await broker.root.demand(code, { username: credentials.accessKey }, change)
  for (const stream of [streams[0]!, silent]) expect((await stream.ended).status).toBe(7)
  for (const call of [unfinished, waiting]) {
    expect(await responsesOf(call)).toMatchObject([{ status: { code: 'UNAUTHORIZED' } }])
  }
  expect((await other.ask('Heartbeat', {})).status.code).toBe('OK')
})

test('a deleted user gets no more of a response that it has not read', async () => {
  const [topic, group] = [newName(), newName('G')]
  const credentials = await user(`Allow Sub Topic:${topic}`, `Allow Sub Group:${group}`)
  using consumer = connect(credentials)
  using root = connect(broker.root.credentials)
  await root.send(topic, Buffer.alloc(500_000))
  const call = consumer.startReceive(group, topic)
  await once(call.stream.pause(), 'response')
  await broker.root.demand(RequestCode.AUTH_DELETE_USER, { username: credentials.accessKey })
  call.stream.resume()
  expect((await call.ended).status).not.toBe(0)
  // Behind a proxy, other users share the connection.
  expect((await consumer.route(topic)).status.code).toBe('UNAUTHORIZED')
})

test('a lost permission ends the stream of a consumer, and is not remembered', async () => {
  const [topic, group] = [newName(), newName('G')]
  const credentials = await user(`Allow Pub,Sub Topic:${topic}`, `Allow Sub Group:${group}`)
  using client = connect(credentials)
  const stream = client.introduce(consumerSettings(group, topic))
  await stream.next('settings')
  for (const body of ['a', 'b']) expect((await client.send(topic, body)).status.code).toBe('OK')
  expect((await client.send(newName(), 'c')).status.code).toBe('UNAUTHORIZED')
  await broker.root.demand(RequestCode.AUTH_DELETE_ACL, {
    subject: `User:${credentials.accessKey}`,
  })
  expect(await stream.ended).toMatchObject({ status: 7, details: expect.stringContaining(group) })
  expect((await client.send(topic, 'd')).status.code).toBe('UNAUTHORIZED')
})
