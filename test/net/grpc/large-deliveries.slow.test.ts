/**
 * Goal: compressed and large bodies arrive whole, in responses of a bounded size, at no cost of
 * attempts or order.
 * Method: a remoting producer and raw gRPC calls to one broker.
 */
import { hash } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { MIB } from '../../../engine/base/units.ts'
import { COMPRESS_ALGORITHMS, type CompressType } from '../../../net/client/message/compress.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { RunningStandalone, sendFields } from '../../helpers/running-standalone.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { createGroup, createTopic } from './broker-setup.ts'
import { type Decoded, GrpcClient, responsesOf } from './grpc-client.ts'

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

async function topicWith(type: CompressType, bodies: readonly Buffer[]): Promise<string> {
  const topic = await createTopic(broker, 'NORMAL', { writeQueueNums: 1, readQueueNums: 1 })
  const { compress, flags } = COMPRESS_ALGORITHMS[type]
  for (const body of bodies) {
    const fields = sendFields(topic, { f: flags })
    await broker.ask(RequestCode.SEND_MESSAGE_V2, fields, await compress(body, 1))
  }
  return topic
}

function md5Of(body: Uint8Array): string {
  return hash('md5', body).toUpperCase()
}

function summaryOf({ body, systemProperties }: Decoded): unknown[] {
  return [md5Of(body), systemProperties.bodyDigest.checksum, systemProperties.deliveryAttempt]
}

test.each([
  ['zlib', false],
  ['lz4', true],
  ['zstd', false],
] as const)('a response is bounded after %s (FIFO: %s)', async (type, consumeMessageOrderly) => {
  const bodies = Array.from({ length: 6 }, (_, at) => Buffer.alloc(4 * MIB - 100, at))
  const topic = await topicWith(type, bodies)
  const group = await createGroup(broker, { consumeMessageOrderly })
  const summaries: unknown[] = []
  while (summaries.length < bodies.length) {
    const responses = await responsesOf(client.startReceive(group, topic, { batchSize: 32 }))
    const messages = responses.flatMap(({ message }) => message ?? [])
    expect(messages.length).toBeGreaterThan(0)
    expect(messages.length).toBeLessThanOrEqual(4)
    summaries.push(...messages.map(summaryOf))
    for (const one of messages) expect(await client.settle('AckMessage', group, one)).toBe('OK')
  }
  expect(summaries).toEqual(bodies.map((body) => [md5Of(body), md5Of(body), 1]))
})

test('a body that would exceed 64 MiB gets a wrong checksum, and holds up no other', async () => {
  const small = Buffer.from('small')
  const topic = await topicWith('zlib', [Buffer.alloc(64 * MIB + 1), small])
  const [huge, next] = await client.receive(await createGroup(broker, {}), topic, 2)
  expect(huge.body.length).toBeLessThan(MIB)
  expect(huge.systemProperties.bodyDigest.checksum).toBe('UNREADABLE')
  expect(summaryOf(next)).toEqual([md5Of(small), md5Of(small), 1])
})

test('a large body that is not compressed has its checksum', async () => {
  const topic = await topicWith('zlib', [])
  const body = new SeededRandom(1).bytes(MIB / 2)
  await broker.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic), body)
  const [message] = await client.receive(await createGroup(broker, {}), topic)
  expect(summaryOf(message)).toEqual([md5Of(body), md5Of(body), 1])
})
