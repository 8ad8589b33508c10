/** BATCH_ACK_MESSAGE (200151). */
import type { ShapeOf } from '../json-shape.ts'
import { int32, int64, list, object, text, withDefault } from '../json-shape.ts'

const BYTE_BITS = 8

/** Acknowledges messages of one queue and one response. Java: BatchAck. */
export const BatchAck = object({
  /** See {@link encodeAckBits}. */
  b: text,
  /** Group. */
  c: text,
  /** Invisible time. */
  it: int64,
  /** Pop time. */
  pt: int64,
  /** Queue id. */
  q: int32,
  /** `RetryKind`, as a digit. */
  r: withDefault(text, '0'),
  /** Revive queue. */
  rq: int32,
  /** Start offset. */
  so: int64,
  /** The topic that was popped, also for retries. */
  t: text,
})
export type BatchAck = ShapeOf<typeof BatchAck>

/** Java: BatchAckMessageRequestBody. */
export const BatchAckRequestBody = object({
  acks: list(BatchAck),
  brokerName: withDefault(text, ''),
})
export type BatchAckRequestBody = ShapeOf<typeof BatchAckRequestBody>

/** A Java `BitSet` in base64: bit i, counted from the lowest, stands for `startOffset + i`. */
export function encodeAckBits(startOffset: number, queueOffsets: readonly number[]): string {
  const indexes = queueOffsets.map((offset) => offset - startOffset)
  const bits = Buffer.alloc(Math.ceil((Math.max(-1, ...indexes) + 1) / BYTE_BITS))
  for (const index of indexes) bits[Math.floor(index / BYTE_BITS)]! |= 1 << (index % BYTE_BITS)
  return bits.toString('base64')
}

/** The queue offsets of {@link encodeAckBits}, in ascending order. */
export function* decodeAckBits(startOffset: number, base64: string): Generator<number> {
  const bits = Buffer.from(base64, 'base64')
  for (let at = 0; at < bits.length; at += 1) {
    for (let bit = 0; bits[at]! >> bit !== 0; bit += 1) {
      if (((bits[at]! >> bit) & 1) === 1) yield startOffset + at * BYTE_BITS + bit
    }
  }
}
