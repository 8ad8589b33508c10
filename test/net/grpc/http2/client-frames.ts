/** Builds what a client sends, and reads what a server has sent. */
import { Flag, FrameType, PREFACE, writeHead } from '../../../../net/grpc/http2/frames.ts'
import { CODE_BITS } from '../../../../net/grpc/http2/huffman.ts'

export type HeaderField = readonly [name: string, value: string]

export interface SentFrame {
  readonly type: number
  readonly flags: number
  readonly streamId: number
  readonly payload: Buffer
}

export const REQUEST_FIELDS: readonly HeaderField[] = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/echo'],
  [':authority', 'localhost'],
]
export const CANCEL = 8
export const OPENING = Buffer.concat([PREFACE, frame(FrameType.SETTINGS, 0, 0)])

export function frame(
  type: number,
  flags: number,
  streamId: number,
  payload: Uint8Array = Buffer.alloc(0),
): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(9), payload])
  writeHead(bytes, 0, payload.length, type, flags, streamId)
  return bytes
}

export function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(value)
  return bytes
}

export function setting(id: number, value: number): Buffer {
  return frame(FrameType.SETTINGS, 0, 0, Buffer.concat([Buffer.of(0, id), uint32(value)]))
}

export function windowUpdate(streamId: number, bytes: number): Buffer {
  return frame(FrameType.WINDOW_UPDATE, 0, streamId, uint32(bytes))
}

export function reset(streamId: number, errorCode = CANCEL): Buffer {
  return frame(FrameType.RST_STREAM, 0, streamId, uint32(errorCode))
}

/** A HEADERS frame whose fields are plain literals. */
export function headers(streamId: number, fields = REQUEST_FIELDS, flags = 0): Buffer {
  const block = fields.flatMap(([name, value]) => [0, ...text(name), ...text(value)])
  return frame(FrameType.HEADERS, Flag.END_HEADERS | flags, streamId, Buffer.from(block))
}

/** The whole frames at the start of `bytes`. */
export function framesOf(bytes: Buffer): SentFrame[] {
  const frames: SentFrame[] = []
  for (let at = 0; at + 9 <= bytes.length;) {
    const end = at + 9 + bytes.readUIntBE(at, 3)
    if (end > bytes.length) break
    const [type, flags, streamId] = [bytes[at + 3]!, bytes[at + 4]!, bytes.readUInt32BE(at + 5)]
    frames.push({ type, flags, streamId, payload: bytes.subarray(at + 9, end) })
    at = end
  }
  return frames
}

/** An integer of HPACK, in the low `bits` of a byte that begins as `first`. */
export function integer(first: number, bits: number, value: number): number[] {
  const mask = 2 ** bits - 1
  if (value < mask) return [first | value]
  const bytes = [first | mask]
  let rest = value - mask
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push(128 + (rest % 128))
  return [...bytes, rest]
}

const CODES = new Map<number, string>()
for (let bits = 1, code = 0; bits <= 30; bits += 1, code *= 2) {
  for (const [symbol, length] of CODE_BITS.entries()) {
    if (length === bits) CODES.set(symbol, (code++).toString(2).padStart(bits, '0'))
  }
}

/** A name or value of HPACK. */
export function text(value: string, isHuffman = false): number[] {
  let bytes = [...Buffer.from(value, 'latin1')]
  if (isHuffman) {
    const bits = bytes.map((byte) => CODES.get(byte)).join('')
    bytes = (bits.match(/.{1,8}/g) ?? []).map((part) => Number.parseInt(part.padEnd(8, '1'), 2))
  }
  return [...integer(isHuffman ? 128 : 0, 7, bytes.length), ...bytes]
}
