/**
 * Bounds the size of the content of LZ4 frames without decompressing them (LZ4 frame format 1.6):
 *
 *     ┌───────────────────────────────────────────────────────────────────┐
 *     │ magic 0x184D2204                                          4 bytes │
 *     │ flags: bit 4 block checksums, bit 3 content size,         1 byte  │
 *     │        bit 2 content checksum, bit 0 dictionary id                │
 *     │ bits 4 to 6: largest content of a block, 64 KiB to 4 MiB  1 byte  │
 *     │ content size                                         0 or 8 bytes │
 *     │ dictionary id                                        0 or 4 bytes │
 *     │ checksum of the header                                    1 byte  │
 *     ├───────────────────────────────────────────────────────────────────┤
 *     │ block header: bit 31 not compressed, rest size            4 bytes │ again
 *     │ block                                                  size bytes │ and
 *     │ checksum of the block                                0 or 4 bytes │ again
 *     ├───────────────────────────────────────────────────────────────────┤
 *     │ end mark: 0                                               4 bytes │
 *     │ checksum of the content                              0 or 4 bytes │
 *     └───────────────────────────────────────────────────────────────────┘
 *
 * Little-endian, unlike RocketMQ's own formats.
 */
import { I32_BYTES, I64_BYTES } from '../base/units.ts'

const MAGIC = 0x184d2204
const FLAGS_AT = I32_BYTES
const BLOCK_DESCRIPTOR_AT = FLAGS_AT + 1
/** Without the optional fields. */
const HEADER_BYTES = BLOCK_DESCRIPTOR_AT + 2
const BLOCK_CHECKSUM_FLAG = 1 << 4
const CONTENT_SIZE_FLAG = 1 << 3
const CONTENT_CHECKSUM_FLAG = 1 << 2
const DICTIONARY_FLAG = 1
const BLOCK_MAX_SHIFT = 4
const BLOCK_MAX_MASK = 0x7
const BLOCK_SIZE_MASK = 0x7fff_ffff
/** One byte of a match length stands for at most this many bytes. */
const EXPANSION_MAX = 255

/** Upper bound for the size of the content; undefined when these are not complete frames. */
export function lz4ContentBound(frames: Buffer): number | undefined {
  let bound = 0
  let at = 0
  do {
    if (at + HEADER_BYTES > frames.length || frames.readUInt32LE(at) !== MAGIC) return undefined
    const flags = frames[at + FLAGS_AT]!
    const optional = (flag: number, bytes: number): number => ((flags & flag) === 0 ? 0 : bytes)
    const blockMaxCode = (frames[at + BLOCK_DESCRIPTOR_AT]! >> BLOCK_MAX_SHIFT) & BLOCK_MAX_MASK
    const blockBytesMax = 2 ** (8 + 2 * blockMaxCode)
    at +=
      HEADER_BYTES + optional(CONTENT_SIZE_FLAG, I64_BYTES) + optional(DICTIONARY_FLAG, I32_BYTES)
    for (;;) {
      if (at + I32_BYTES > frames.length) return undefined
      const header = frames.readUInt32LE(at)
      at += I32_BYTES
      if (header === 0) break
      const size = header & BLOCK_SIZE_MASK
      const isCompressed = size === header
      bound += isCompressed ? Math.min(blockBytesMax, size * EXPANSION_MAX) : size
      at += size + optional(BLOCK_CHECKSUM_FLAG, I32_BYTES)
    }
    at += optional(CONTENT_CHECKSUM_FLAG, I32_BYTES)
  } while (at < frames.length)
  return at === frames.length ? bound : undefined
}
