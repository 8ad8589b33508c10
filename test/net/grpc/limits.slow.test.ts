/**
 * Goal: every limit of docs/limits.md holds on the gRPC port, and the broker survives it.
 * Method: one process with a heap of 256 MiB, as in a small container. Each check has the name of
 * its row. For a row about something that gRPC does not have, it tries the nearest equivalent.
 */
import { readFileSync } from 'node:fs'
import { constants } from 'node:http2'
import { connect as connectSocket } from 'node:net'
import { join } from 'node:path'
import { setImmediate as nextTick } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { compressFrameSync } from 'lz4-napi'
import { afterAll, afterEach, assert, expect, test, vi } from 'vitest'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { COMPRESSED_FLAG, COMPRESSION_LZ4_TYPE } from '../../../engine/format/sys-flag.ts'
import { GrpcStatus } from '../../../net/grpc/transport/call.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { parseAddress } from '../../../net/remoting/address.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { packageRoot } from '../../../scripts/package-root.ts'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { type Fields, requestOf } from '../../helpers/request-of.ts'
import { newName, sendFields } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { until } from '../../helpers/until.ts'
import { createGroup, createTopic } from './broker-setup.ts'
import {
  type ClientCall,
  consumerSettings,
  type Decoded,
  frameOf,
  GrpcClient,
  messageOf,
  producerSettings,
  responsesOf,
} from './grpc-client.ts'

const OPEN_FILES = 1000
const BUSY = 'TOO_MANY_REQUESTS'

vi.setConfig({ testTimeout: 90_000 })
const folder = temporaryFolder('grpc-limits')
const ports = ['--namesrv-port', '0', '--broker-port', '0', '--console-port', '0']
const settings = [
  `mappedFileSizeCommitLog=${8 * MIB}`,
  `frameMaxLength=${16 * MIB}`,
  'flushDiskType=SYNC_FLUSH',
  'syncFlushTimeout=60000',
  'enableLmq=true',
  // Allows the longest namespaces.
  'grpcNamespaces=ignore',
]
const server = new AgenaProcess(
  ['standalone', '--data', folder.path, ...ports, ...settings.flatMap((line) => ['--set', line])],
  {
    env: { NODE_OPTIONS: '--max-old-space-size=256' },
    under: ['bash', '-c', `ulimit -n ${OPEN_FILES}; exec "$@"`, '-'],
    waitMs: 60_000,
  },
)
const { broker = '' } = await server.ready()
const [, address = ''] = await server.printed(/gRPC clients connect to (\S+)/)
const remoting = new RemotingClient()
/** Stays connected, and must be served after every check. */
const shop = new GrpcClient(address)
const others: GrpcClient[] = []
const resets: string[] = []

afterEach(async () => {
  await disconnect()
  for (const line of resets.splice(0)) await ask(RequestCode.UPDATE_BROKER_CONFIG, {}, line)
  assert.equal((await shop.send('T', 'small')).status.code, 'OK', 'others are still served')
})
afterAll(async () => {
  shop[Symbol.dispose]()
  await remoting.close()
  await server[Symbol.asyncDispose]()
  folder[Symbol.dispose]()
})

function ask(code: number, fields: Fields = {}, body: string | Buffer = '') {
  return remoting.invoke(broker, requestOf(code, fields, Buffer.from(body)), 60_000)
}

/** Changes a setting for one check. */
async function configure(name: string, value: number, usual: number): Promise<void> {
  const response = await ask(RequestCode.UPDATE_BROKER_CONFIG, {}, `${name}=${value}`)
  expect(response).toMatchObject({ code: 0 })
  resets.push(`${name}=${usual}`)
}

function connect(): GrpcClient {
  others.push(new GrpcClient(address))
  return others.at(-1)!
}

/** Not from an event of a session: Node's client can crash when it is destroyed there. */
async function disconnect(): Promise<void> {
  await nextTick()
  for (const client of others.splice(0)) client[Symbol.dispose]()
}

function rejection(code: string, message: string) {
  return { status: { code, message: expect.stringContaining(message) } }
}

function failure(status: GrpcStatus, details: string) {
  return { status, details: expect.stringContaining(details) }
}

function sendBytes(method: string, bytes: Buffer, client = shop): ClientCall['ended'] {
  const call = client.open(method)
  call.stream.end(bytes)
  return call.ended
}

/** The broker's reason for closing a connection. Its log does not repeat such lines. */
function whyClosed({ session }: GrpcClient): Promise<string> {
  return new Promise((resolve) => session.once('goaway', (_code, _id, why) => resolve(String(why))))
}

function times<T>(count: number, make: (at: number) => T): T[] {
  return Array.from({ length: count }, (_, at) => make(at))
}

async function firstOf(call: ClientCall): Promise<Decoded> {
  return (await responsesOf(call))[0]
}

/** The first response to one of many calls, of which the others wait. */
function firstOfAny(calls: readonly ClientCall[]): Promise<Decoded> {
  return Promise.race(calls.map((call) => call.ended.then(() => call.responses[0])))
}

/** Receives from an empty topic, in as many groups as `popPollingSize` requires. */
function wait(client: GrpcClient, count: number, more: object = {}): ClientCall[] {
  const [group, topic] = [newName('G'), newName()]
  const fields = { longPollingTimeout: { seconds: 60 }, ...more }
  return times(count, (at) => client.startReceive(`${group}-${at >> 10}`, topic, fields))
}

function filter(type: string, expression: string): object {
  return { filterExpression: { type, expression } }
}

const CHECKS: Readonly<Record<string, () => Promise<void>>> = {
  async 'Message body'() {
    const tooLarge = rejection('MESSAGE_BODY_TOO_LARGE', '4194304 bytes (maxMessageSize)')
    expect(await shop.send('T', Buffer.alloc(4 * MIB + 1))).toMatchObject(tooLarge)
    const bomb = Buffer.concat(Array(1000).fill(gzipSync(Buffer.alloc(MIB))))
    expect(await shop.send('T', bomb, { bodyEncoding: 'GZIP' })).toMatchObject(tooLarge)
    const each = messageOf('T', gzipSync(Buffer.alloc(4 * MIB)), { bodyEncoding: 'GZIP' })
    const response = await shop.ask('SendMessage', { messages: Array(1024).fill(each) })
    expect(response).toMatchObject(rejection('MESSAGE_BODY_TOO_LARGE', 'decompressed'))
  },

  async Request() {
    const sizes = { SendMessage: 32 * MIB, AckMessage: 4 * MIB, QueryRoute: 64 * KIB }
    for (const [method, bytesMax] of Object.entries(sizes)) {
      expect(await sendBytes(method, frameOf(Buffer.alloc(0), bytesMax + 1))).toEqual(
        failure(GrpcStatus.RESOURCE_EXHAUSTED, `at most ${bytesMax}`),
      )
    }
  },

  async 'Message body in a frame'() {
    await configure('maxMessageSize', 20 * MIB, 4 * MIB)
    const { status } = await shop.send('T', Buffer.alloc(16 * MIB - KIB))
    expect(status.message).toContain('16711680 bytes')
  },

  async 'Message or batch in the log'() {
    await configure('maxMessageSize', 20 * MIB, 4 * MIB)
    const { status } = await shop.send('T', Buffer.alloc(9 * MIB))
    expect(status.message).toContain('mappedFileSizeCommitLog')
  },

  async 'Properties of a message'() {
    const userProperties = { name: '长'.repeat(6000) }
    expect(await shop.send('T', 'x', { userProperties })).toMatchObject(
      rejection('MESSAGE_PROPERTIES_TOO_LARGE', '16384 bytes'),
    )
    for (const field of ['messageId', 'bornHost', 'traceContext']) {
      const { status } = await shop.send('T', 'x', { [field]: 'x'.repeat(MIB) })
      expect(status.message, field).toContain('32767 bytes')
    }
  },

  async 'Decompressed body'() {
    const topic = newName()
    const bomb = compressFrameSync(Buffer.alloc(300 * MIB))
    const fields = sendFields(topic, { f: COMPRESSED_FLAG | COMPRESSION_LZ4_TYPE })
    await ask(RequestCode.SEND_MESSAGE_V2, fields, bomb)
    const [message] = await shop.receive('Unpackers', topic)
    expect(message.body).toHaveLength(bomb.length)
    expect(message.systemProperties.bodyDigest.checksum).toBe('UNREADABLE')
  },

  async 'Delay of a scheduled message'() {
    const deliveryTimestamp = { seconds: Math.ceil(Date.now() / 1000) + 259_300 }
    expect(await shop.send('T', 'x', { deliveryTimestamp })).toMatchObject(
      rejection('ILLEGAL_DELIVERY_TIME', 'timerMaxDelaySec'),
    )
  },

  async 'Topic name'() {
    expect((await shop.send('t'.repeat(127), 'x')).status.code).toBe('OK')
    for (const length of [128, 20 * MIB]) {
      const { status } = await shop.send('t'.repeat(length), 'x')
      expect(status.code).toBe('ILLEGAL_TOPIC')
      expect(status.message.length).toBeLessThanOrEqual(KIB)
    }
  },

  async 'Group name'() {
    expect(await firstOf(shop.startReceive('g'.repeat(121), 'T'))).toMatchObject(
      rejection('ILLEGAL_CONSUMER_GROUP', 'longer than 120'),
    )
  },

  // A route repeats parts of its request for each queue.
  async 'Queues of a topic'() {
    const queues = { readQueueNums: 65_535, writeQueueNums: 65_535 }
    const topic = { name: await createTopic({ ask }, 'NORMAL', queues) }
    const { messageQueues } = await shop.route(topic.name)
    const ids = times(65_535, (id) => id)
    expect(messageQueues.map(({ id }: Decoded) => id)).toEqual(ids)
    const group = { name: await createGroup({ ask }, { consumeMessageOrderly: true }) }
    const { assignments } = await shop.ask('QueryAssignment', { topic, group })
    expect(assignments.map(({ messageQueue }: Decoded) => messageQueue.id)).toEqual(ids)
    const addresses = [{ host: 'h'.repeat(60_000), port: 1 }]
    const resourceNamespace = 'n'.repeat(60_000)
    for (const more of [{ endpoints: { addresses } }, { topic: { ...topic, resourceNamespace } }]) {
      expect((await shop.ask('QueryRoute', { topic, ...more })).status.code).toBe('BAD_REQUEST')
    }
    const greedy = connect()
    const longest = {
      topic: { ...topic, resourceNamespace: 'n'.repeat(300) },
      endpoints: { addresses: [{ host: 'h'.repeat(300), port: 1 }] },
    }
    // Each has 42 MB. Two fill half of the connection's memory, and the others wait for it to read.
    const calls = times(500, () => greedy.start('QueryRoute', longest))
    const begun = new Set<ClientCall>()
    for (const call of calls) call.stream.pause().on('response', () => begun.add(call))
    await until(() => begun.size === 2)
    expect((await shop.route(topic.name)).status.code).toBe('OK')
    await greedy.roundTrip()
    expect(begun.size).toBe(2)
    for (const { stream } of begun) stream.close(constants.NGHTTP2_CANCEL)
    await until(() => begun.size === 4)
  },

  async 'Request header'() {
    const client = connect()
    const call = client.start('Heartbeat', {}, { 'x-mq-client-id': 'c'.repeat(40_000) })
    expect((await call.ended).status).not.toBe(GrpcStatus.OK)
  },

  async 'Nesting of a JSON body'() {
    const startOfGroup = 0x7b
    expect(await sendBytes('SendMessage', frameOf(Buffer.alloc(MIB, startOfGroup)))).toEqual(
      failure(GrpcStatus.INTERNAL, 'max depth'),
    )
  },

  async 'Size of a JSON request'() {
    const emptyMessages = frameOf(Buffer.alloc(16e6, Buffer.of(0x0a, 0)))
    expect(await sendBytes('SendMessage', emptyMessages)).toEqual(
      failure(GrpcStatus.RESOURCE_EXHAUSTED, 'bytes of memory'),
    )
    // Just within the limit.
    const call = shop.open('SendMessage')
    call.stream.end(frameOf(emptyMessages.subarray(5, 5 + 2 * 390_000)))
    expect(await firstOf(call)).toMatchObject(rejection('BAD_REQUEST', '1 to 1024 messages'))
  },

  async 'Compressed broker registration'() {
    const compressed = frameOf(gzipSync(Buffer.alloc(MIB))).fill(1, 0, 1)
    expect(await sendBytes('SendMessage', compressed)).toEqual(
      failure(GrpcStatus.UNIMPLEMENTED, 'compressed'),
    )
  },

  async 'Nesting of an SQL92 filter'() {
    const nested = filter('SQL', `${'('.repeat(100_000)}a = 1${')'.repeat(100_000)}`)
    const { status } = await firstOf(shop.startReceive('Filters', 'T', nested))
    expect(status.code).toBe('ILLEGAL_FILTER_EXPRESSION')
  },

  async 'Messages in a pull response'() {
    const [small, large] = [newName(), newName()]
    await shop.ask('SendMessage', { messages: times(40, () => messageOf(small, 'x')) })
    await shop.ask('SendMessage', { messages: times(5, () => messageOf(large, Buffer.alloc(MIB))) })
    const countIn = async (topic: string) => {
      const responses = await responsesOf(shop.startReceive('Readers', topic, { batchSize: 1e6 }))
      return responses.filter(({ message }) => message !== undefined).length
    }
    expect([await countIn(small), await countIn(large)]).toEqual([32, 1])
  },

  async 'Messages in a query response'() {
    expect((await shop.start('PullMessage', {}).ended).status).toBe(GrpcStatus.UNIMPLEMENTED)
  },

  async 'Long polls per connection'() {
    await configure('waitingPullsPerConnectionMax', 100, 50_000)
    expect(await firstOfAny(wait(connect(), 101))).toMatchObject(
      rejection(BUSY, 'waitingPullsPerConnectionMax'),
    )
  },

  async 'Long polls per broker'() {
    const long = filter('TAG', times(20_000, (at) => `t${at}`).join('||'))
    const calls = wait(connect(), 100, long)
    expect(await firstOfAny(calls)).toMatchObject(rejection(BUSY, 'a quarter of the heap'))
    await until(() => calls.every(({ stream }) => stream.writableFinished || stream.destroyed))
  },

  async 'Waiting pops'() {
    const client = connect()
    const calls = times(1025, () => client.startReceive('Crowd', 'Empty'))
    expect(await firstOfAny(calls)).toMatchObject(rejection(BUSY, 'popPollingSize'))
  },

  async 'Popped messages in flight'() {
    await configure('popInFlightMessagesMax', 1000, 1_500_000)
    const topic = await createTopic({ ask }, 'NORMAL', { readQueueNums: 1, writeQueueNums: 1 })
    const messages = times(1000, () => messageOf(topic, 'x'))
    for (const _ of [1, 2]) await shop.ask('SendMessage', { messages })
    await expect(shop.receive('Hoarders', topic, 2000)).rejects.toThrow(BUSY)
  },

  async 'Sends that wait for a flush'() {
    await configure('sendThreadPoolQueueCapacity', 10, 10_000)
    const [client, topic] = [connect(), newName()]
    const entries = await Promise.all(times(2000, () => client.send(topic, 'x')))
    const codes = entries.map(({ status }) => status.code as string)
    expect(codes.filter((code) => code !== 'OK' && code !== BUSY)).toEqual([])
    let storedCount = 0
    for (const queueId of [0, 1, 2, 3]) {
      const { extFields } = await ask(RequestCode.GET_MAX_OFFSET, { topic, queueId })
      storedCount += Number(extFields.get('offset'))
    }
    expect(storedCount).toBe(codes.filter((code) => code === 'OK').length)
  },

  // Together they are more than a connection may hold, so they have to wait for each other.
  async 'Requests in progress'() {
    const client = connect()
    const request = client.open('SendMessage').encode({
      messages: times(4, () => messageOf('', Buffer.alloc(4 * MIB))),
    })
    const ends = await Promise.all(times(10, () => sendBytes('SendMessage', request, client)))
    expect(ends.map(({ status }) => status)).toEqual(Array(10).fill(GrpcStatus.OK))
  },

  async 'Unread responses'() {
    const [client, large, small] = [connect(), newName(), newName()]
    const calls = times(60, (at) => client.startReceive(`Slow-${at}`, large))
    await client.roundTrip()
    await shop.send(large, Buffer.alloc(3 * MIB))
    // These wait for their checksum, so only as many are taken as have room.
    const codes = await Promise.all(calls.map(async (call) => (await firstOf(call)).status.code))
    expect(new Set(codes)).toEqual(new Set(['OK', BUSY]))
    expect(await shop.receive(`Slow-${codes.indexOf(BUSY)}`, large)).toMatchObject([
      { systemProperties: { deliveryAttempt: 1 } },
    ])

    const paused = times(20, (at) => client.startReceive(`Slow-${at}`, small))
    for (const call of paused) call.stream.pause()
    await client.roundTrip()
    // These are small until they are decompressed.
    const fields = sendFields(small, { f: COMPRESSED_FLAG | COMPRESSION_LZ4_TYPE })
    await ask(RequestCode.SEND_MESSAGE_V2, fields, compressFrameSync(Buffer.alloc(10 * MIB)))
    const [, held] = await server.printed(/are reset: .* may hold 134217728 bytes: it has (\d+)/)
    expect(Number(held)).toBeLessThan(144 * MIB)
    await client.roundTrip()
  },

  async 'Incomplete requests'() {
    // More than the first window, so a write completes only when its request has room.
    const begun = frameOf(Buffer.alloc(128 * KIB), 32 * MIB)
    const clients = times(20, connect)
    let grantedCount = 0
    for (const client of clients) {
      times(4, () => client.open('SendMessage').stream.write(begun, () => (grantedCount += 1)))
    }
    await until(() => grantedCount >= 8)
    await Promise.all(clients.map((client) => client.roundTrip()))
    expect(grantedCount * 32 * MIB).toBeLessThan(512 * MIB)
    expect((await shop.send('T', Buffer.alloc(4 * MIB))).status.code).toBe('OK')
  },

  async Connections() {
    const clients = times(OPEN_FILES / 10, connect)
    const ends = await Promise.all(clients.map((client) => client.start('Heartbeat', {}).ended))
    const servedCount = ends.filter(({ status }) => status === GrpcStatus.OK).length
    expect(servedCount).toBeLessThan(clients.length)
    await server.printed(/a connection was rejected, 100 are open/)
    await disconnect()
    await until(async () => (await connect().start('Heartbeat', {}).ended).status === GrpcStatus.OK)
  },

  async 'HTTP request body'() {
    const socket = connectSocket(parseAddress(address).port, '127.0.0.1').resume()
    // It may be reset while it writes.
    socket.on('error', () => undefined)
    socket.write(`POST / HTTP/1.1\r\nContent-Length: ${2 * MIB}\r\n\r\n${'x'.repeat(2 * MIB)}`)
    await until(() => socket.destroyed)
  },

  async 'Log message'() {
    const group = `a\n2030-01-01 ERROR forged${'x'.repeat(100_000)}`
    const clientId = `forger${'c'.repeat(10_000)}`
    using client = new GrpcClient(address, { clientId })
    await client.introduce(consumerSettings(group, 'T')).ended
    const [line] = await server.printed(/^.*gRPC client forger.*$/m)
    expect(line.length).toBeLessThan(16_500)
    expect(server.stdout + server.stderr).not.toMatch(/^2030/m)
  },

  async 'Open calls per connection'() {
    const client = connect()
    const calls = wait(client, 4000, { attemptId: 'a'.repeat(250), ...filter('TAG', '*') })
    const long = { 'x-mq-client-id': 'c'.repeat(15_000) }
    // Node's client reports flooding if thousands of its calls are rejected at once.
    for (let step = 0; step < 50 && calls.every(({ responses }) => !responses.length); step += 1) {
      calls.push(...times(100, () => client.open('ReceiveMessage', long)))
      await client.roundTrip()
    }
    expect(await firstOfAny(calls)).toMatchObject(rejection(BUSY, 'the open calls'))
    expect(client.session.destroyed).toBe(false)
  },

  // Each stream keeps the settings of its client.
  async 'Open calls per port'() {
    const many = producerSettings(...times(12_000, (at) => `P${at}`))
    const clients = times(12, connect)
    // Opened first, or they would be rejected for the heap that the earlier ones have taken.
    const streams = clients.map((client) => client.open('Telemetry'))
    await Promise.all(clients.map((client) => client.roundTrip()))
    for (const call of streams) call.stream.write(call.encode({ settings: many }))
    expect(await Promise.race(clients.map(whyClosed))).toContain('bytes of heap')
    await until(() =>
      streams.every(({ stream }) => stream.destroyed || stream.writableLength === 0),
    )
  },

  // Each group gets all messages, and none is acknowledged.
  async 'Messages of push consumers'() {
    const [client, topic] = [connect(), newName()]
    const messages = times(1000, () => messageOf(topic, 'x'))
    for (const _ of [1, 2, 3]) await shop.ask('SendMessage', { messages })
    const push = { autoRenew: true }
    const hoard = async (): Promise<void> => {
      for (let at = 0; at < 10; at += 1) await client.receive(newName('G'), topic, 3000, push)
    }
    for (const outcome of await Promise.allSettled(times(4, hoard))) {
      expect(outcome).toMatchObject({ reason: { message: expect.stringContaining('heap') } })
    }
    expect(await shop.receive(newName('G'), topic, 1, push)).toHaveLength(1)
  },

  async 'Lite topics and light queues'() {
    const topic = await createTopic({ ask }, 'LITE')
    await configure('maxLmqConsumeQueueNum', 1, 2_000_000)
    const codeOf = async (liteTopic: string) =>
      (await shop.send(topic, 'x', { liteTopic })).status.code
    const codes = [await codeOf('ann'), await codeOf('bo'), await codeOf('ann')]
    expect(codes).toEqual(['OK', 'LITE_TOPIC_QUOTA_EXCEEDED', 'OK'])
  },

  async 'Attempt id'() {
    const call = shop.startReceive('Repeaters', 'T', { attemptId: 'a'.repeat(257) })
    expect(await firstOf(call)).toMatchObject(rejection('BAD_REQUEST', '256 characters'))
  },
}

test.each(Object.entries(CHECKS))('%s', async (_, check) => {
  await expect(check()).resolves.toBeUndefined()
})

test('the manual lists exactly these limits', () => {
  const page = readFileSync(join(packageRoot, 'docs/limits.md'), 'utf8')
  const rows = [...page.matchAll(/^\| ([A-Z].*?) +\|/gm)].map(([, row]) => row)
  expect(new Set(rows)).toEqual(new Set(Object.keys(CHECKS)))
})
