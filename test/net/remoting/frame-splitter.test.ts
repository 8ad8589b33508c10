/**
 * Goal: frames come out whole, in order and once, however the bytes come in; bytes that cannot be
 * a frame end the stream; a length word alone costs no memory.
 * Method: the same stream is fed whole, byte by byte, cut at every position and in random pieces,
 * from one buffer that is overwritten after each call, with frames held at random.
 */
import { assert, expect, test } from 'vitest'
import { decodeFrame, encodeFrame } from '../../../net/remoting/command-codec.ts'
import { FrameBuffers } from '../../../net/remoting/frame-buffers.ts'
import type { FrameSink, RawFrame } from '../../../net/remoting/frame-splitter.ts'
import { FrameSplitter } from '../../../net/remoting/frame-splitter.ts'
import type { SerializeType } from '../../../net/remoting/remoting-command.ts'
import { createRequest, createResponse } from '../../../net/remoting/remoting-command.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'

const FRAME_BYTES_MAX = 1 << 20
const MIB = 1 << 20

function frameOf(code: number, bodyBytes: number, type: SerializeType = 'JSON'): Buffer {
  return encodeFrame(createRequest(code, { body: Buffer.alloc(bodyBytes, code) }, type))
}

const FRAMES = [
  frameOf(1, 0),
  frameOf(2, 1, 'ROCKETMQ'),
  frameOf(3, 300),
  frameOf(4, 0, 'ROCKETMQ'),
  frameOf(5, 20),
]
const STREAM = Buffer.concat(FRAMES)
const TEXTS = FRAMES.map((frame) => frame.toString('hex'))

/** Copies the frames it is given, and holds one when `holds` says so. */
class Collector implements FrameSink {
  /** In hexadecimal, since strings are compared much faster than buffers. */
  readonly frames: string[] = []
  headersFit = true
  holds: () => boolean = () => false

  onFrame(frame: RawFrame): boolean {
    if (this.holds()) return false
    const { buffer, frameStart, headerStart, headerEnd, bodyEnd } = frame
    this.headersFit &&=
      headerStart === frameStart + 8 &&
      headerEnd === headerStart + (buffer.readUInt32BE(frameStart + 4) & 0xff_ffff)
    this.frames.push(buffer.toString('hex', frameStart, bodyEnd))
    return true
  }
}

/** Feeds pieces through one buffer, which is overwritten after each call. */
function feed(splitter: FrameSplitter, pieces: readonly Buffer[]): void {
  const received = Buffer.alloc(Math.max(...pieces.map((piece) => piece.length)))
  for (const piece of pieces) {
    piece.copy(received)
    splitter.feed(received, piece.length)
    received.fill(0xff)
  }
}

test('a stream in one piece', () => {
  const sink = new Collector()
  const splitter = new FrameSplitter(sink, FRAME_BYTES_MAX)
  feed(splitter, [STREAM])
  expect(sink.frames).toEqual(TEXTS)
  expect(sink.headersFit).toBe(true)
  expect(splitter.bufferCapacityBytes).toBe(0)
})

test('a stream byte by byte', () => {
  const sink = new Collector()
  const bytes = Array.from({ length: STREAM.length }, (_, at) => STREAM.subarray(at, at + 1))
  feed(new FrameSplitter(sink, FRAME_BYTES_MAX), bytes)
  expect(sink.frames).toEqual(TEXTS)
})

test('a stream cut at every position', () => {
  for (let cut = 1; cut < STREAM.length; cut += 1) {
    const sink = new Collector()
    const pieces = [STREAM.subarray(0, cut), STREAM.subarray(cut)]
    feed(new FrameSplitter(sink, FRAME_BYTES_MAX), pieces)
    expect(sink.frames, `cut at ${cut}`).toEqual(TEXTS)
  }
})

test('a frame with any of its last bytes missing does not come out', () => {
  for (const frame of FRAMES) {
    for (let length = 0; length < frame.length; length += 1) {
      const sink = new Collector()
      feed(new FrameSplitter(sink, FRAME_BYTES_MAX), [FRAMES[0]!, frame.subarray(0, length)])
      expect(sink.frames, `${length} of ${frame.length}`).toEqual([TEXTS[0]])
    }
  }
})

test.each([1, 2, 3, 4, 5])('random pieces with frames held at random (seed %i)', (seed) => {
  const random = new SeededRandom(seed)
  for (let round = 0; round < 200; round += 1) {
    const sink = new Collector()
    sink.holds = () => random.below(3) === 0
    const splitter = new FrameSplitter(sink, FRAME_BYTES_MAX)
    for (let at = 0; at < STREAM.length;) {
      const next = at + 1 + random.below(random.pick([2, 40, STREAM.length]))
      feed(splitter, [STREAM.subarray(at, next)])
      at = next
      if (random.below(2) === 0) splitter.retry()
    }
    for (let tries = 0; splitter.held && tries < 100; tries += 1) splitter.retry()
    expect(sink.frames, `seed ${seed}, round ${round}`).toEqual(TEXTS)
  }
})

test('a held frame is offered again, and later ones wait', () => {
  const sink = new Collector()
  const splitter = new FrameSplitter(sink, FRAME_BYTES_MAX)
  sink.holds = () => sink.frames.length === 2
  feed(splitter, [STREAM])
  expect(sink.frames).toEqual(TEXTS.slice(0, 2))
  expect(splitter.held).toBe(true)
  splitter.retry()
  expect(sink.frames).toEqual(TEXTS.slice(0, 2))
  feed(splitter, [STREAM])
  sink.holds = () => false
  splitter.retry()
  expect(sink.frames).toEqual([...TEXTS, ...TEXTS])
  expect(splitter.held).toBe(false)
})

test('bodies of responses stay as they are, and a large one is not copied again', () => {
  const sizes = [100_000, 9000, 9000, 20, 100_000, 100_000]
  const sent = sizes.map((bytes, index) => Buffer.alloc(bytes, index + 1))
  const request = createRequest(11)
  const stream = Buffer.concat(
    sent.map((body) => encodeFrame(createResponse(request, 0, { body }))),
  )
  const bodies: Buffer[] = []
  const shared: boolean[] = []
  const onFrame = (frame: RawFrame): boolean => {
    const { body } = decodeFrame(frame)
    bodies.push(body)
    shared.push(body.buffer === frame.buffer.buffer)
    return true
  }
  const splitter = new FrameSplitter({ onFrame }, FRAME_BYTES_MAX)
  const received = Buffer.alloc(4096)
  for (let at = 0; at < stream.length; at += received.length) {
    splitter.feed(received, stream.copy(received, 0, at))
  }
  expect(bodies.map((body, index) => body.equals(sent[index]!))).toEqual(sizes.map(() => true))
  expect(shared).toEqual([true, false, false, false, true, true])
})

test('retry without a held frame does nothing', () => {
  const sink = new Collector()
  const splitter = new FrameSplitter(sink, FRAME_BYTES_MAX)
  feed(splitter, [STREAM.subarray(0, 3)])
  splitter.retry()
  feed(splitter, [STREAM.subarray(3)])
  expect(sink.frames).toEqual(TEXTS)
})

test('a length word alone costs no memory, and memory follows what arrives', () => {
  const splitter = new FrameSplitter(new Collector(), 16 * MIB)
  const frame = frameOf(1, 8 * MIB)
  const piece = 64 * 1024
  for (let at = 0; at + piece < frame.length; at += piece) {
    feed(splitter, [frame.subarray(at, at + piece)])
    const arrived = at + piece
    expect(splitter.bufferCapacityBytes).toBeLessThanOrEqual(Math.max(2 * arrived, 1024))
  }
  feed(splitter, [frame.subarray(frame.length - (frame.length % piece || piece))])
  expect(splitter.bufferCapacityBytes).toBe(0)
})

test('a frame of a trusted length gets its buffer once, and a longer one does not', () => {
  const sink = new Collector()
  const splitter = new FrameSplitter(sink, 16 * MIB, MIB)
  const trusted = frameOf(1, MIB / 2)
  feed(splitter, [trusted.subarray(0, 100)])
  expect(splitter.bufferCapacityBytes).toBe(trusted.length)
  feed(splitter, [trusted.subarray(100), frameOf(2, 2 * MIB).subarray(0, 100)])
  expect(sink.frames).toHaveLength(1)
  expect(splitter.bufferCapacityBytes).toBe(1024)
})

test.each([1, 3, 7, 100])('trusted frames may arrive in pieces of %i bytes', (bytes) => {
  const sink = new Collector()
  const splitter = new FrameSplitter(sink, FRAME_BYTES_MAX, MIB)
  for (let at = 0; at < STREAM.length; at += bytes)
    feed(splitter, [STREAM.subarray(at, at + bytes)])
  expect(sink.frames).toEqual(TEXTS)
})

const word = (value: number): Buffer => {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(value)
  return bytes
}

test.each<[string, Buffer, string]>([
  ['a length word of 4 GiB', word(0xffff_ffff), 'REMOTING_FRAME_TOO_LARGE'],
  ['a negative length word', word(0x8000_0000), 'REMOTING_FRAME_TOO_LARGE'],
  ['a frame of one byte too many', word(FRAME_BYTES_MAX - 3), 'REMOTING_FRAME_TOO_LARGE'],
  ['a length word of 0', word(0), 'REMOTING_FRAME_INVALID'],
  ['a length word of 3', word(3), 'REMOTING_FRAME_INVALID'],
  ['a header longer than its frame', Buffer.concat([word(10), word(7)]), 'REMOTING_FRAME_INVALID'],
  ['an unknown encoding', Buffer.concat([word(10), word(0x0200_0001)]), 'REMOTING_FRAME_INVALID'],
  ['a TLS handshake', Buffer.from('160301', 'hex'), 'REMOTING_TLS_UNSUPPORTED'],
  ['text', Buffer.from('GET / HTTP/1.1\r\n\r\n'), 'REMOTING_FRAME_TOO_LARGE'],
])('%s ends the stream', (_name, bytes, code) => {
  const behind = [FRAMES[0]!, bytes, Buffer.alloc(64)]
  const refused = expect.objectContaining({ code })
  const whole = new FrameSplitter(new Collector(), FRAME_BYTES_MAX)
  expect(() => feed(whole, [Buffer.concat(behind)])).toThrow(refused)
  const single = new FrameSplitter(new Collector(), FRAME_BYTES_MAX)
  const singles = [...Buffer.concat(behind)].map((byte) => Buffer.of(byte))
  expect(() => feed(single, singles)).toThrow(refused)
})

test.each([1, 2, 3])('the body of an oversized frame is skipped, unbuffered (seed %i)', (seed) => {
  const random = new SeededRandom(seed)
  const oversized = frameOf(6, 20_000)
  const stream = Buffer.concat([oversized, STREAM, oversized, oversized, STREAM])
  for (const pieceBytesMax of [1, 9, 300, 30_000, stream.length]) {
    const sink = new Collector()
    sink.holds = () => random.below(4) === 0
    const onOversized = (head: RawFrame, frameBytes: number): boolean =>
      !sink.holds() && sink.frames.push(`${head.bodyEnd - head.frameStart} of ${frameBytes}`) > 0
    const splitter = new FrameSplitter({ onFrame: (one) => sink.onFrame(one), onOversized }, 1000)
    for (let at = 0; at < stream.length;) {
      const piece = stream.subarray(at, at + 1 + random.below(pieceBytesMax))
      splitter.feed(piece, piece.length)
      while (splitter.held) splitter.retry()
      if (pieceBytesMax <= 300) assert(splitter.bufferCapacityBytes <= 2048, 'no body is buffered')
      at += piece.length
    }
    const head = `${oversized.length - 20_000} of ${oversized.length}`
    expect(sink.frames).toEqual([head, ...TEXTS, head, head, ...TEXTS])
    expect(splitter.isMidFrame).toBe(false)
  }
})

test('the largest frame that is accepted comes out', () => {
  const sink = new Collector()
  const frame = frameOf(1, FRAME_BYTES_MAX - frameOf(1, 0).length)
  expect(frame.length).toBe(FRAME_BYTES_MAX)
  feed(new FrameSplitter(sink, FRAME_BYTES_MAX), [frame])
  expect(sink.frames).toHaveLength(1)
  expect(sink.frames[0] === frame.toString('hex')).toBe(true)
})

test.each([1, 2, 3])('random bytes are frames or an error with a code (seed %i)', (seed) => {
  const random = new SeededRandom(seed)
  for (let round = 0; round < 500; round += 1) {
    const splitter = new FrameSplitter(new Collector(), FRAME_BYTES_MAX)
    const bytes = Buffer.concat([word(random.below(40)), random.bytes(random.below(60))])
    if (random.below(2) === 0 && bytes.length > 4) bytes[4] = 0
    if (random.below(2) === 0 && bytes.length > 6) bytes.fill(0, 5, 7)
    try {
      feed(splitter, [bytes])
    } catch (error) {
      expect(error, `seed ${seed}, round ${round}`).toMatchObject({
        code: expect.stringMatching(/^REMOTING_/),
      })
    }
  }
})

test('large frames of interleaved connections reuse buffers, and keep their bytes', () => {
  const pool = new FrameBuffers()
  const buffers = new Set<Buffer>()
  let frames: Buffer[] = []
  const intact: boolean[] = []
  const splitters = [0, 1].map((index) => {
    const onFrame = ({ buffer, frameStart, bodyEnd }: RawFrame) => {
      buffers.add(buffer)
      return intact.push(frames[index]!.equals(buffer.subarray(frameStart, bodyEnd))) > 0
    }
    return new FrameSplitter({ onFrame }, FRAME_BYTES_MAX, 0, pool)
  })
  for (let round = 0; round < 10; round++) {
    frames = [frameOf(round, 300_000 + round), frameOf(100 + round, 300_000)]
    for (let at = 0; at < 310_000; at += 10_000) {
      for (const [index, splitter] of splitters.entries()) {
        const piece = frames[index]!.subarray(at, at + 10_000)
        splitter.feed(piece, piece.length)
      }
    }
  }
  expect(intact).toEqual(Array(20).fill(true))
  expect(buffers.size).toBe(2)
  pool.sweep()
  pool.sweep()
  expect(buffers.has(pool.take(300_100))).toBe(false)
})
