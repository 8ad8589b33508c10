/**
 * Goal: exceeding any limit of docs/limits.md has the documented effect, and the server survives.
 * Method: one process with a name server and a broker, and a heap of 256 MiB as in a small
 * container. Each test has the name of its row in the manual.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { deflateSync } from 'node:zlib'
import { compressFrameSync } from 'lz4-napi'
import { afterAll, afterEach, assert, expect, test, vi } from 'vitest'
import { KIB, MIB } from '../../engine/base/units.ts'
import { messagesIn } from '../../engine/format/stored-message.ts'
import { COMPRESSED_FLAG, COMPRESSION_LZ4_TYPE } from '../../engine/format/sys-flag.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { parseAddress } from '../../net/remoting/address.ts'
import { encodeFrame } from '../../net/remoting/command-codec.ts'
import {
  FRAME_PREFIX_BYTES,
  SERIALIZE_TYPE_JSON,
  writeFrameWords,
} from '../../net/remoting/frame-format.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import type { RemotingCommand } from '../../net/remoting/remoting-command.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { AgenaProcess, runAgena } from '../helpers/agena-process.ts'
import { type Fields, requestOf } from '../helpers/request-of.ts'
import { newName, pullFields, sendFields } from '../helpers/running-standalone.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { until } from '../helpers/until.ts'
import { RawPeer } from './remoting/raw-peer.ts'

const { GET_HEALTH, HEART_BEAT, PULL_MESSAGE, QUERY_MESSAGE, REGISTER_BROKER } = RequestCode
const { SEND_MESSAGE_V2, UPDATE_AND_CREATE_TOPIC, UPDATE_BROKER_CONFIG } = RequestCode
const TESTED_ELSEWHERE = [
  // test/net/broker/send/send-flow.slow.test.ts
  'Sends that wait for a flush',
  // test/net/web/web-server.test.ts
  'HTTP request body',
  // test/net/broker/pop/pop-routes.test.ts
  'Waiting pops',
  'Popped messages in flight',
  // test/net/broker/light/light-queues.test.ts
  'Lite topics and light queues',
]
const OPEN_FILES = 1000
const SUSPEND_WITH_SUBSCRIPTION = 6
const env = { NODE_OPTIONS: '--max-old-space-size=256' }

vi.setConfig({ testTimeout: 90_000 })
const folder = temporaryFolder('limits')
const ports = ['--namesrv-port', '0', '--broker-port', '0', '--console-port', '0']
const settings = [
  `mappedFileSizeCommitLog=${8 * MIB}`,
  `frameMaxLength=${16 * MIB}`,
  'waitTimeMillsInSendQueue=20000',
]
const server = new AgenaProcess(
  ['standalone', '--data', folder.path, ...ports, ...settings.flatMap((line) => ['--set', line])],
  { env, under: ['bash', '-c', `ulimit -n ${OPEN_FILES}; exec "$@"`, '-'] },
)
const { broker = '', namesrv = '' } = await server.ready()
const client = new RemotingClient()
const peers: RawPeer[] = []

afterEach(async () => {
  await Promise.all(peers.splice(0).map((peer) => peer.close()))
  assert.equal((await ask(GET_HEALTH)).code, 0, 'the server is healthy')
})
afterAll(async () => {
  await client.close()
  await server[Symbol.asyncDispose]()
  folder[Symbol.dispose]()
})

function ask(code: number, fields: Fields = {}, body: string | Buffer = '', address = broker) {
  return client.invoke(address, requestOf(code, fields, Buffer.from(body)), 60_000)
}

function send(topic: string, body: string | Buffer, fields: Fields = {}) {
  return ask(SEND_MESSAGE_V2, sendFields(topic, fields), body)
}

function register(body: string | Buffer, more: Fields = {}) {
  const addresses = { brokerAddr: broker, haServerAddr: broker, brokerId: 0, bodyCrc32: 0 }
  const fields = {
    brokerName: 'other',
    clusterName: 'other',
    compressed: false,
    ...addresses,
    ...more,
  }
  return ask(REGISTER_BROKER, fields, body, namesrv)
}

async function configure(lines: string): Promise<void> {
  expect(await ask(UPDATE_BROKER_CONFIG, {}, lines)).toMatchObject({ code: 0 })
}

function rejection(code: number, remark: string) {
  return { code, remark: expect.stringContaining(remark) }
}

function countOf({ body }: RemotingCommand): number {
  return [...messagesIn(body)].length
}

async function connect(): Promise<RawPeer> {
  const peer = await RawPeer.connect(parseAddress(broker).port)
  peers.push(peer)
  return peer
}

/** Sends a request many times, and resolves with the responses up to a last, quick request. */
async function flood(request: RemotingCommand, count: number): Promise<RemotingCommand[]> {
  const peer = await connect()
  const frame = encodeFrame(request)
  peer.socket.write(Buffer.alloc(frame.length * count, frame))
  peer.send({ ...requestOf(RequestCode.GET_MAX_OFFSET, { topic: 'T', queueId: 0 }), opaque: -1 })
  const end = () => peer.commands.findIndex(({ opaque }) => opaque === -1)
  await until(() => end() >= 0)
  return peer.commands.slice(0, end())
}

async function waitingPull(subscription: string): Promise<RemotingCommand> {
  const topic = newName()
  await send(topic, 'first')
  const wait = { sysFlag: SUSPEND_WITH_SUBSCRIPTION, suspendTimeoutMillis: 600_000 }
  return requestOf(PULL_MESSAGE, pullFields(topic, { ...wait, queueOffset: 1, subscription }))
}

/** A topic with five messages of 4 MiB that have the key `k`. */
let largeTopic: Promise<string> | undefined
function large(): Promise<string> {
  largeTopic ??= (async () => {
    for (let count = 0; count < 5; count += 1) {
      const sent = await send('Large', Buffer.alloc(4 * MIB, count), { i: 'KEYS\u0001k\u0002' })
      expect(sent).toMatchObject({ code: 0 })
    }
    return 'Large'
  })()
  return largeTopic
}

function query(topic: string, key: string): Fields {
  return { topic, key, maxNum: 1000, beginTimestamp: 0, endTimestamp: 2 ** 52 }
}

test('Message body', async () => {
  const sizes = [4 * MIB + 1, 5 * MIB, 1]
  const [over, far, small] = await Promise.all(sizes.map((size) => send('T', Buffer.alloc(size))))
  const reply = await ask(RequestCode.SEND_REPLY_MESSAGE_V2, sendFields('T'), Buffer.alloc(5 * MIB))
  for (const response of [over, far, reply]) {
    expect(response).toMatchObject(rejection(13, '4194304 bytes (maxMessageSize)'))
  }
  expect(small).toMatchObject({ code: 0 })
})

test('Request', async () => {
  const body = Buffer.alloc(40 * MIB)
  const [over, small] = await Promise.all([send('T', body), send('T', 'small')])
  expect(over).toMatchObject(rejection(13, 'the limit of 16777216 bytes (frameMaxLength)'))
  expect(small).toMatchObject({ code: 0 })
  expect(await register(body)).toMatchObject(rejection(13, 'frameMaxLength'))
})

test('Message body in a frame', async () => {
  await configure(`maxMessageSize=${20 * MIB}`)
  const response = await send('T', Buffer.alloc(16 * MIB - KIB))
  expect(response).toMatchObject(rejection(13, '16711680 bytes, which fit into a frame'))
})

test('Message or batch in the log', async () => {
  await configure(`maxMessageSize=${20 * MIB}`)
  const response = await send('T', Buffer.alloc(9 * MIB))
  expect(response).toMatchObject(rejection(13, 'mappedFileSizeCommitLog'))
})

test('Properties of a message', async () => {
  for (const count of [11_000, 100_000]) {
    const response = await send('T', 'x', { i: `name\u0001${'长'.repeat(count)}\u0002` })
    expect(response).toMatchObject(rejection(13, '32767 bytes'))
  }
})

test('Decompressed body', async () => {
  const topic = newName()
  const bomb = compressFrameSync(Buffer.alloc(300 * MIB))
  await send(topic, bomb, { f: COMPRESSED_FLAG | COMPRESSION_LZ4_TYPE })
  const words = ['-n', namesrv, '-t', topic, '-g', 'unpackers', '--from', 'first', '--count', '1']
  const { stdout, stderr } = await runAgena(['consume', ...words, '--wait'], { env })
  expect(stderr).toContain('at most 268435456 are allowed')
  expect(stdout.length).toBeLessThanOrEqual(bomb.length + 1)
})

test('Delay of a scheduled message', async () => {
  const response = await send('T', 'x', { i: 'TIMER_DELAY_SEC\u0001259201\u0002' })
  expect(response).toMatchObject(rejection(13, 'at most 259200000 ms ahead'))
})

test('Topic name', async () => {
  expect(await send('t'.repeat(127), 'x')).toMatchObject({ code: 0 })
  expect(await send('t'.repeat(128), 'x')).toMatchObject(rejection(29, 'longer than 127'))
})

test('Group name', async () => {
  const body = JSON.stringify({ groupName: 'g'.repeat(121) })
  const response = await ask(RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, body)
  expect(response).toMatchObject(rejection(29, 'longer than 120'))
})

test('Queues of a topic', async () => {
  const queues = { readQueueNums: 65_536, writeQueueNums: 65_536 }
  const rest = { defaultTopic: 'TBW102', perm: 6, topicFilterType: 'SINGLE_TAG', order: false }
  const response = await ask(UPDATE_AND_CREATE_TOPIC, { topic: 'Wide', ...queues, ...rest })
  expect(response).toMatchObject(rejection(29, '65535'))
})

test('Request header', async () => {
  const peer = await connect()
  const frame = Buffer.alloc(FRAME_PREFIX_BYTES + MIB + 1, ' ')
  writeFrameWords(frame, 0, SERIALIZE_TYPE_JSON, frame.length, 0)
  peer.socket.write(frame)
  await peer.whenClosed()
  expect(await server.printed(/a header has 1048577 bytes/)).toHaveLength(1)
})

test('Nesting of a JSON body', async () => {
  const nested = (depth: number) =>
    `{"clientID":"c","x":${'['.repeat(depth - 1)}${']'.repeat(depth - 1)}}`
  expect(await ask(HEART_BEAT, {}, nested(64))).toMatchObject({ code: 0 })
  for (const depth of [65, 200_000]) {
    expect(await ask(HEART_BEAT, {}, nested(depth))).toMatchObject(rejection(1, '64 levels'))
  }
  expect(await register(nested(7_000_000))).toMatchObject({ code: 1 })
})

test('Size of a JSON request', async () => {
  const list = (item: string, count: number) => `[${`${item},`.repeat(count)}${item}]`
  for (const body of [list('{}', 5_000_000), list('0', 2_000_000), `'${'\\q'.repeat(2e6)}'`]) {
    expect(await ask(HEART_BEAT, {}, body)).toMatchObject(rejection(1, 'the body has more than'))
    expect(await register(body)).toMatchObject(rejection(1, 'the body has more than'))
  }
  // Just within the limits, in both dialects.
  const members = Array.from({ length: 399_000 }, (_, at) => `"k${at.toString(36)}":0`).join()
  for (const body of [members, `${members},`, `'x':${list('{}', 249_000)}`]) {
    expect(await ask(HEART_BEAT, {}, `{"clientID":"c",${body}}`)).toMatchObject({ code: 0 })
  }
  expect(await ask(HEART_BEAT, {}, `${'\n'.repeat(16e6)}?`)).toMatchObject(rejection(1, 'not JSON'))
})

test('Compressed broker registration', async () => {
  const bomb = deflateSync(Buffer.alloc(257 * MIB), { level: 1 })
  expect(await register(bomb, { compressed: true })).toMatchObject(
    rejection(1, 'cannot be inflated'),
  )
})

test('Nesting of an SQL92 filter', async () => {
  const subscription = `${'('.repeat(100_000)}a = 1${')'.repeat(100_000)}`
  await send('T', 'x')
  const fields = pullFields('T', { subscription, expressionType: 'SQL92' })
  expect(await ask(PULL_MESSAGE, fields)).toMatchObject({ code: 23 })
})

test('Messages in a pull response', async () => {
  const fields = pullFields(await large(), { maxMsgNums: 1_000_000 })
  await ask(QUERY_MESSAGE, query('Large', 'none'))
  expect(countOf(await ask(PULL_MESSAGE, fields))).toBe(1)
  await configure(`maxTransferBytesOnMessageInMemory=${100 * MIB}`)
  expect(countOf(await ask(PULL_MESSAGE, fields))).toBeLessThanOrEqual(3)
})

test('Messages in a query response', async () => {
  const topic = newName()
  await Promise.all(Array.from({ length: 70 }, () => send(topic, 'x', { i: 'KEYS\u0001k\u0002' })))
  expect(countOf(await ask(QUERY_MESSAGE, query(topic, 'k')))).toBe(64)
  const { body } = await ask(QUERY_MESSAGE, query(await large(), 'k'))
  expect([...messagesIn(body)].map((message) => message.body[0])).toEqual([2, 3, 4])
})

test('Long polls per connection', async () => {
  const responses = await flood(await waitingPull('*'), 50_010)
  expect(responses).toMatchObject(Array(10).fill(rejection(2, 'waitingPullsPerConnectionMax')))
})

test('Long polls per broker', async () => {
  const full = rejection(2, 'a quarter of the heap')
  const short = await waitingPull('*')
  await flood(short, 50_000)
  await flood(short, 50_000)
  await flood(short, 30_000)
  expect((await flood(short, 45_000)).at(-1)).toMatchObject(full)
  await Promise.all(peers.splice(0).map((peer) => peer.close()))
  const long = await waitingPull(Array.from({ length: 20_000 }, (_, at) => `t${at}`).join('||'))
  await until(async () => (await flood(long, 1)).length === 0)
  expect((await flood(long, 100)).at(-1)).toMatchObject(full)
})

test('Requests in progress', async () => {
  // The last request is read only when the others are back within the limit.
  const responses = await flood(requestOf(RequestCode.VIEW_MESSAGE_BY_ID, { offset: 1 }), 9000)
  expect(responses.length).toBeGreaterThanOrEqual(9000 - (32 * MIB) / (4 * KIB))
})

test('Unread responses', async () => {
  const request = await waitingPull('*')
  await flood(request, 500)
  peers.at(-1)!.socket.pause()
  await send(request.extFields.get('topic')!, Buffer.alloc(4 * MIB - KIB))
  const [, unread] = await server.printed(/at most 134217728 bytes unread: (\d+) bytes/)
  expect(Number(unread)).toBeLessThan(144 * MIB)
})

test('Incomplete requests', async () => {
  const frame = encodeFrame(
    requestOf(SEND_MESSAGE_V2, sendFields('T'), Buffer.alloc(16 * MIB - KIB)),
  )
  for (let count = 0; count < 33; count += 1) (await connect()).socket.write(frame.subarray(0, -1))
  await server.printed(/unfinished frames take too much memory/)
  await expect.poll(() => peers.some(({ isClosed }) => isClosed)).toBe(true)
})

test('Connections', async () => {
  for (let count = 0; count < OPEN_FILES / 10 + 1; count += 1) await connect()
  peers.at(-1)!.send(requestOf(SEND_MESSAGE_V2, sendFields('T'), Buffer.from('x')))
  await peers.at(-1)!.whenClosed()
  expect(peers[0]?.isClosed).toBe(false)
  const probe = await connect()
  probe.send(requestOf(RequestCode.GET_HEALTH, {}))
  expect(String((await probe.receive(1))[0]!.body)).toContain('CONNECTION_LIMIT')
})

test('Log message', async () => {
  const brokerName = `a\n2030-01-01 ERROR forged\u001b[2J${'x'.repeat(100_000)}`
  await register('', { brokerName })
  const [line] = await server.printed(/^.*a\\n2030-01-01 ERROR forged\\u001b\[2Jx+…$/m)
  expect(line.length).toBeLessThan(16_500)
})

test('the manual lists exactly these limits', ({ task }) => {
  const tested = task.file.tasks.slice(0, -1).map(({ name }) => name)
  // The later sections are tested in test/net/grpc/limits.slow.test.ts.
  const [table = ''] = readFileSync(join(packageRoot, 'docs/limits.md'), 'utf8').split('\n## ')
  const rows = [...table.matchAll(/^\| ([A-Z].*?) +\|/gm)].map(([, row]) => row)
  expect(new Set(rows)).toEqual(new Set([...tested, ...TESTED_ELSEWHERE]))
})
