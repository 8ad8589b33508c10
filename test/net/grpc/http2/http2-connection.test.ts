/**
 * Goal: flow control, confirmations and the bounds of a connection, which h2spec does not examine.
 * Method: frames to a connection in memory.
 */
import { expect, test } from 'vitest'
import { ALLOWANCE_MAX } from '../../../../net/grpc/http2/allowance.ts'
import { textReader } from '../../../../net/grpc/http2/field-names.ts'
import { ErrorCode, Flag, FrameType, Setting } from '../../../../net/grpc/http2/frames.ts'
import { HeaderSchema } from '../../../../net/grpc/http2/header-decoder.ts'
import { encodeFields } from '../../../../net/grpc/http2/header-encoder.ts'
import {
  BLOCK_FRAMES_MAX,
  CONNECTION_WINDOW_BYTES,
  STREAM_COUNT_MAX,
} from '../../../../net/grpc/http2/http2-connection.ts'
import { OUTPUT_BYTES_HIGH } from '../../../../net/grpc/http2/response-sender.ts'
import {
  frame,
  type HeaderField,
  headers,
  OPENING,
  REQUEST_FIELDS,
  reset,
  setting,
  text,
  windowUpdate,
} from './client-frames.ts'
import { MemoryServer } from './memory-server.ts'

const { DATA, HEADERS, CONTINUATION, PING, RST_STREAM, GOAWAY, WINDOW_UPDATE } = FrameType
const MIB = 2 ** 20
const OK = encodeFields({ ':status': '200' })
/** `POST`, `http` and `/`, from the static table. */
const SHORT_BLOCK = Buffer.of(0x83, 0x86, 0x84)

function open(...frames: Buffer[]): MemoryServer {
  const server = new MemoryServer()
  server.receive(OPENING, ...frames)
  return server
}

function request(id: number, ...more: number[]): Buffer {
  const block = Buffer.concat([SHORT_BLOCK, Buffer.from(more)])
  return frame(HEADERS, Flag.END_HEADERS | Flag.END_STREAM, id, block)
}

function respond(server: MemoryServer, id: number, bodyBytes = 0): void {
  const { sender } = server.http2
  const stream = server.stream(id)
  stream.wantsConfirmation = true
  sender.append(stream, Buffer.alloc(bodyBytes))
  sender.end(stream, OK)
}

function resetsOf(server: MemoryServer): number[][] {
  return server.take(RST_STREAM).map(({ streamId, payload }) => [streamId, payload.readUInt32BE()])
}

/** Copies of frames for the streams from 1 on. */
function perStream(count: number, ...frames: Buffer[]): Buffer {
  const unit = Buffer.concat(frames)
  const bytes = Buffer.alloc(count * unit.length, unit)
  for (let index = 0, at = 0; index < count; index += 1) {
    for (const { length } of frames) {
      bytes.writeUInt32BE(1 + 2 * index, at + 5)
      at += length
    }
  }
  return bytes
}

test('a repeated value is read once, whether or not the client indexes it', () => {
  const read: string[] = []
  const server = new MemoryServer(new HeaderSchema([textReader('x-id', (id) => read.push(id))]))
  const literal = (first: number, value: string) => [first, ...text('x-id'), ...text(value, true)]
  server.receive(OPENING, request(1, ...literal(0x40, 'a')), request(3, ...literal(0, 'b')))
  server.receive(request(5, 0x80 + 62), request(7, ...literal(0x10, 'b')))
  expect(read).toEqual(['a', 'b'])
  expect([...server.requests.values()].map(({ values }) => values)).toEqual([[1], [2], [1], [2]])
})

test.each<HeaderField>([
  ['x-other', 'a\nb'],
  ['x-id', 'a\0'],
  ['x-id', ' a'],
  ['x other', 'a'],
  ['', 'a'],
  ['content-length', '-1'],
])('the field %j: %j resets only its stream', (...field) => {
  const server = open(headers(1, [...REQUEST_FIELDS, field]), frame(DATA, 1, 1), request(3))
  expect(resetsOf(server)).toEqual([[1, ErrorCode.PROTOCOL_ERROR]])
  expect([...server.requests.keys()]).toEqual([3])
})

test('a small block that expands beyond the limit resets its stream, and the table goes on', () => {
  const large = [0x40, ...text('x-id'), ...text('a'.repeat(4000))]
  const server = open(request(1, ...large, ...Array(1000).fill(0x80 + 62)), request(3, 0x80 + 62))
  expect(resetsOf(server)).toEqual([[1, ErrorCode.ENHANCE_YOUR_CALM]])
  expect(server.requests.get(3)!.values).toContain('a'.repeat(4000))
})

test.each([
  ['frames', BLOCK_FRAMES_MAX - 1, 0],
  ['bytes', 2, 16_000],
])('a header block with too many %s ends the connection', (_, count, bytes) => {
  const more = frame(CONTINUATION, 0, 1, Buffer.alloc(bytes))
  const server = open(frame(HEADERS, 0, 1, SHORT_BLOCK))
  const { frameMark } = server.http2
  server.receive(...Array(count).fill(more))
  expect([server.error, server.http2.frameMark]).toEqual([undefined, frameMark])
  server.receive(more)
  expect(server.take(GOAWAY)[0]!.payload.readUInt32BE(4)).toBe(ErrorCode.ENHANCE_YOUR_CALM)
})

test.each([
  ['pings', frame(PING, 0, 0, Buffer.alloc(8))],
  ['unasked acknowledgements', frame(PING, Flag.ACK, 0, Buffer.alloc(8))],
  ['settings', frame(FrameType.SETTINGS, 0, 0)],
  ['window updates', windowUpdate(0, 1)],
  ['empty frames', frame(DATA, 0, 1)],
  ['unknown frames', frame(0x77, 0, 0)],
])('a flood of %s ends the connection', (_, one) => {
  const server = open(headers(1), Buffer.alloc(one.length * ALLOWANCE_MAX, one))
  expect(server.error?.code).toBe('HTTP2_ENHANCE_YOUR_CALM')
})

test('a client may cancel all its calls twice at once, and more as time passes', () => {
  const count = 2 * STREAM_COUNT_MAX
  const frames = perStream(2 * count, request(1), reset(1))
  const at = (index: number): number => (frames.length / (2 * count)) * index
  const server = open(frames.subarray(0, at(count)))
  server.http2.pass(10_000)
  server.receive(frames.subarray(at(count), at(ALLOWANCE_MAX + 9000)))
  expect(server.error).toBeUndefined()
  server.receive(frames.subarray(at(ALLOWANCE_MAX + 9000)))
  expect(server.error?.code).toBe('HTTP2_ENHANCE_YOUR_CALM')
})

test('resets that a client provokes count as its own', () => {
  const server = open(perStream(ALLOWANCE_MAX, frame(HEADERS, Flag.END_HEADERS, 1)))
  expect(server.error?.code).toBe('HTTP2_ENHANCE_YOUR_CALM')
})

test('each DATA frame of a response earns the client further control frames', () => {
  const ping = frame(PING, 0, 0, Buffer.alloc(8))
  const server = open(request(1), Buffer.alloc(ping.length * (ALLOWANCE_MAX - 1), ping))
  server.takeBytes()
  respond(server, 1, 1)
  server.receive(ping, ping, ping, ping)
  expect(server.error).toBeUndefined()
})

test('a response waits for its windows, and a small one passes a large one', () => {
  const server = open(setting(Setting.INITIAL_WINDOW_SIZE, MIB), request(1), request(3))
  respond(server, 1, 2 * MIB)
  respond(server, 3, 10)
  const sentBytes = (): number =>
    server.take(DATA).reduce((sum, one) => sum + one.payload.length, 0)
  expect(sentBytes()).toBe(65_535)
  server.receive(windowUpdate(0, 20_000))
  expect([sentBytes(), server.events]).toEqual([20_000, ['3 written']])
  server.receive(windowUpdate(0, 4 * MIB))
  expect(server.unsentBytes).toBeLessThan(OUTPUT_BYTES_HIGH + 16_384)
  let bytes = 65_535 + 20_000 - 10
  for (; server.unsentBytes > 0; server.http2.sender.resume()) bytes += sentBytes()
  expect(bytes).toBe(MIB)
})

test('a reset frees a waiting response at once', () => {
  const server = open(request(1))
  respond(server, 1, MIB)
  expect(server.http2.sender.queuedBytes).toBe(MIB)
  server.receive(reset(1), windowUpdate(0, MIB))
  expect([server.http2.sender.queuedBytes, server.events]).toEqual([0, ['1 abandoned']])
})

test('a response is stalled from its last progress on, and so is an open ping', () => {
  const server = open(request(1))
  const { http2 } = server
  respond(server, 1, 70_000)
  expect([http2.pass(1000), http2.pass(1000), server.stream(1).stalledMs]).toEqual([0, 0, 2000])
  server.receive(windowUpdate(0, MIB), windowUpdate(1, 1))
  expect([http2.pass(1000), server.stream(1).stalledMs]).toEqual([0, 1000])
  server.receive(windowUpdate(1, MIB))
  expect([http2.pass(500), server.events]).toEqual([500, ['1 written']])
  server.receive(frame(PING, Flag.ACK, 0, server.take(PING)[0]!.payload))
  expect(http2.pass(500)).toBe(0)
})

test('a client gets window only when it is granted, and may not exceed it', () => {
  const part = frame(DATA, 0, 1, Buffer.alloc(16_384))
  const server = open(headers(1), part, part, part, part)
  expect(resetsOf(server)).toEqual([[1, ErrorCode.FLOW_CONTROL_ERROR]])
  const fill = (bytes: number): Buffer => Buffer.alloc((bytes / 16_384) * part.length, part)
  server.receive(fill(CONNECTION_WINDOW_BYTES - 65_536))
  expect([server.take(WINDOW_UPDATE), server.error]).toEqual([[], undefined])
  server.http2.grantWindow()
  expect(server.take(WINDOW_UPDATE)[0]!.payload.readUInt32BE()).toBe(CONNECTION_WINDOW_BYTES)
  server.receive(fill(CONNECTION_WINDOW_BYTES), part)
  expect(server.error?.code).toBe('HTTP2_FLOW_CONTROL_ERROR')
})

test('a response has arrived when the next ping is acknowledged, unless it is reset', () => {
  const server = open(request(1), request(3), request(5), request(7))
  for (const id of [1, 3, 5, 7]) respond(server, id)
  const pings = server.take(PING)
  server.events.length = 0
  server.receive(reset(3), reset(5, ErrorCode.NO_ERROR))
  server.receive(frame(PING, Flag.ACK, 0, pings[2]!.payload))
  server.http2.close()
  expect(server.events).toEqual(['3 lost', '1 arrived', '5 arrived', '7 lost'])
})

test('many responses share few pings', () => {
  const server = open(perStream(100, request(1)))
  for (const id of server.requests.keys()) respond(server, id)
  const counts: number[] = []
  for (let pings = server.take(PING); pings.length > 0; pings = server.take(PING)) {
    server.receive(...pings.map(({ payload }) => frame(PING, Flag.ACK, 0, payload)))
    counts.push(pings.length, server.events.filter((one) => one.endsWith('arrived')).length)
  }
  expect(counts).toEqual([16, 16, 1, 100])
})

test('after GOAWAY, open streams continue and new ones are refused', () => {
  const server = open(headers(1))
  server.http2.goAway()
  expect(server.take(GOAWAY)[0]!.payload.readUInt32BE()).toBe(1)
  server.receive(headers(3), frame(DATA, Flag.END_STREAM, 3), frame(DATA, Flag.END_STREAM, 1))
  expect(resetsOf(server)).toEqual([[3, ErrorCode.REFUSED_STREAM]])
  expect([...server.requests]).toMatchObject([[1, { isEnded: true }]])
})
