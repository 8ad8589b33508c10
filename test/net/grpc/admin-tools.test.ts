/**
 * Goal: admin tools, such as Apache's dashboard, track and resend the messages of a gRPC group.
 * Method: their requests to one broker, and a raw telemetry stream as the consumer.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { newName, RunningStandalone } from '../../helpers/running-standalone.ts'
import { createTopic, storedIn } from './broker-setup.ts'
import { bodiesOf, consumerSettings, GrpcClient } from './grpc-client.ts'

let broker: RunningStandalone
let topic: string
let msgId: string

beforeAll(async () => {
  broker = await RunningStandalone.start()
  topic = await createTopic(broker, 'NORMAL', { readQueueNums: 1, writeQueueNums: 1 })
  using producer = new GrpcClient(broker.server.grpcAddress)
  await producer.send(topic, 'order')
  msgId = (await storedIn(broker, topic))[0]!.messageId
})

afterAll(() => broker[Symbol.asyncDispose]())

/** Asks the broker to resend the message, and waits until the client has the command. */
async function resendTo(client: GrpcClient) {
  const consumerGroup = newName('G')
  const telemetry = client.introduce(consumerSettings(consumerGroup, topic))
  await telemetry.next('settings')
  const fields = { consumerGroup, clientId: client.clientId, msgId, topic }
  const response = broker.ask(RequestCode.CONSUME_MESSAGE_DIRECTLY, fields)
  const { message, nonce } = await telemetry.next('verifyMessageCommand')
  const reply = (code: string, field = 'verifyMessageResult', given: string = nonce): void => {
    telemetry.stream.write(telemetry.encode({ status: { code }, [field]: { nonce: given } }))
  }
  return { message, reply, response }
}

test.each([
  ['PUSH_CONSUMER', 'CONSUME_PASSIVELY'],
  ['SIMPLE_CONSUMER', 'CONSUME_ACTIVELY'],
])("a %s is listed as %s, as by Apache's proxy", async (clientType, consumeType) => {
  using client = new GrpcClient(broker.server.grpcAddress)
  const consumerGroup = newName('G')
  await client.introduce(consumerSettings(consumerGroup, topic, { clientType })).next('settings')
  const { body } = await broker.ask(RequestCode.GET_CONSUMER_CONNECTION_LIST, { consumerGroup })
  expect(JSON.parse(body.toString())).toMatchObject({ consumeType })
})

test.each([
  ['OK', 'CR_SUCCESS'],
  ['FAILED_TO_CONSUME_MESSAGE', 'CR_LATER'],
])('a resent message with the status %s has the result %s', async (code, consumeResult) => {
  using client = new GrpcClient(broker.server.grpcAddress)
  const { message, reply, response } = await resendTo(client)
  expect([message.topic.name, ...bodiesOf([message])]).toEqual([topic, 'order'])
  reply('NOT_IMPLEMENTED', 'verifyMessageResult', 'another nonce')
  reply(code)
  expect(JSON.parse((await response).body.toString())).toMatchObject({ consumeResult })
})

test('a resend fails when the client does not support it', async () => {
  using client = new GrpcClient(broker.server.grpcAddress)
  const { reply, response } = await resendTo(client)
  reply('NOT_IMPLEMENTED', 'verifyMessageCommand')
  const remark = expect.stringContaining('does not consume single messages')
  expect(await response).toMatchObject({ code: ResponseCode.SYSTEM_ERROR, remark })
})

test('a resend fails at once when the client disconnects', async () => {
  using client = new GrpcClient(broker.server.grpcAddress)
  const { response } = await resendTo(client)
  client.session.destroy()
  const remark = expect.stringContaining('has disconnected')
  expect(await response).toMatchObject({ code: ResponseCode.SYSTEM_ERROR, remark })
})

/** A push consumer, and the command line for its group. */
async function joined(client: GrpcClient, language: string) {
  const group = newName('G')
  const userAgent = { language, version: '5.2.2' }
  const more = { clientType: 'PUSH_CONSUMER', userAgent }
  const telemetry = client.introduce(consumerSettings(group, topic, more))
  await telemetry.next('settings')
  const admin = async (...words: string[]): Promise<string> => {
    const place = ['-g', group, '-n', broker.server.nameServerAddress]
    const { exitCode, stderr, stdout } = await callAgena(['admin', ...words, ...place])
    expect([exitCode, stderr]).toEqual([0, ''])
    return stdout
  }
  const reply = (command: object) =>
    telemetry.stream.write(telemetry.encode({ status: { code: 'OK' }, ...command }))
  return { admin, reply, telemetry }
}

test('consumerStatus has the subscriptions and the stacks of a consumer', async () => {
  using client = new GrpcClient(broker.server.grpcAddress)
  const { admin, reply, telemetry } = await joined(client, 'JAVA')
  const status = admin('consumerStatus', '-i', client.clientId, '-s')
  const { nonce } = await telemetry.next('printThreadStackTraceCommand')
  reply({ threadStackTrace: { nonce, threadStackTrace: 'main is RUNNABLE' } })
  const text = await status
  expect(text).toMatch(/PROP_CONSUME_TYPE +: CONSUME_PASSIVELY/)
  expect(text).toMatch(/PROP_CONSUMER_START_TIMESTAMP +: \d{13}/)
  expect(text).toMatch(/PROP_CLIENT_VERSION +: 5\.2\.2/)
  expect(text).toContain(`Topic: ${topic}`)
  expect(text).toContain('main is RUNNABLE')
})

test('a client without real stacks is not asked for them', async () => {
  using client = new GrpcClient(broker.server.grpcAddress)
  const { admin } = await joined(client, 'NODE_JS')
  expect(await admin('consumerStatus', '-i', client.clientId, '-s')).toContain('NODE_JS has none')
})

test('queryMsgById hands a message to a consumer', async () => {
  using client = new GrpcClient(broker.server.grpcAddress)
  const { admin, reply, telemetry } = await joined(client, 'JAVA')
  const result = admin('queryMsgById', '-t', topic, '-i', msgId, '-d', client.clientId)
  reply({ verifyMessageResult: { nonce: (await telemetry.next('verifyMessageCommand')).nonce } })
  expect(await result).toContain('consumeResult=CR_SUCCESS')
})
