/** Kafka's record batch (magic 2) without compression and idempotence. */

import type { MixMessage } from '../../../net/cli/load/mix/message-mix.ts'
import { array, int16, int32, int64, sized } from '../loads/binary-fields.ts'
import { headersOf, keysOf } from './stream-protocol.ts'

const MAGIC = 2
const NONE = -1
const CRC32C_POLYNOMIAL = 0x82f6_3b78
const CRC32C_TABLE = Int32Array.from({ length: 0x100 }, (_, byte) => {
  let crc = byte
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? CRC32C_POLYNOMIAL : 0)
  return crc
})

/** The messages as one batch. A record has the keys as its key, and the other fields as headers. */
export function recordBatchOf(messages: readonly MixMessage[], nowMs: number): Buffer {
  const checked = Buffer.concat([
    int16(0), // attributes
    int32(messages.length - 1), // last offset delta
    int64(nowMs), // first timestamp
    int64(nowMs), // highest timestamp
    int64(NONE), // producer id
    int16(NONE), // producer epoch
    int32(NONE), // first sequence number
    array(messages.map(recordOf)),
  ])
  const leaderEpoch = int32(NONE)
  const batch = Buffer.concat([leaderEpoch, Buffer.of(MAGIC), int32(crc32c(checked)), checked])
  return Buffer.concat([int64(0), sized(batch)])
}

function recordOf(message: MixMessage, offsetDelta: number): Buffer {
  const headers = headersOf(message)
  const key = keysOf(message)
  return varintSized(
    Buffer.concat([
      Buffer.of(0), // attributes
      varint(0), // timestamp delta
      varint(offsetDelta),
      key === undefined ? varint(NONE) : varintSized(Buffer.from(key)),
      varintSized(message.body),
      varint(headers.length),
      ...headers.flat().map((text) => varintSized(Buffer.from(text))),
    ]),
  )
}

export function crc32c(bytes: Uint8Array): number {
  let crc = -1
  for (const byte of bytes) crc = CRC32C_TABLE[(crc ^ byte) & 0xff]! ^ (crc >>> 8)
  return ~crc
}

/** Zigzag encoding, seven bits in each byte. */
function varint(value: number): Buffer {
  const bytes: number[] = []
  let rest = ((value << 1) ^ (value >> 31)) >>> 0
  for (; rest > 0x7f; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80)
  return Buffer.of(...bytes, rest)
}

function varintSized(bytes: Buffer): Buffer {
  return Buffer.concat([varint(bytes.length), bytes])
}
