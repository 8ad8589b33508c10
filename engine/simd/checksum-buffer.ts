import { assert } from '../base/assert.ts'
import { copyBytes } from './copy-bytes.ts'
import { bodyCrcOf } from './crc.ts'
import { LinearMemory } from './linear-memory.ts'

const FEW_BYTES = 16

/**
 * A buffer that computes checksums in linear memory: 50 instead of 75 ns for 128 bytes, 220 instead
 * of 410 ns for 1 KiB with `bodyCrcOf`, which works on any buffer. Without linear memory it is a
 * plain buffer.
 */
export class ChecksumBuffer {
  readonly bytes: Buffer
  readonly memory: LinearMemory | undefined
  /** Position of `bytes` in the memory. */
  readonly base: number

  /**
   * @param lengthBytes length of the buffer, filled with zeros
   * @param memory must have room for it. @default a new memory
   */
  constructor(lengthBytes: number, memory = LinearMemory.reserve(lengthBytes)) {
    this.bytes = memory?.allot(lengthBytes) ?? Buffer.alloc(lengthBytes)
    this.memory = memory
    this.base = memory?.positionOf(this.bytes) ?? 0
  }

  /** Checksum of `bytes[start, end)`, as stored in a record's `bodyCrc`; 0 for no bytes. */
  bodyCrc(start: number, end: number): number {
    assert(start >= 0 && start <= end && end <= this.bytes.length, 'a part of the buffer')
    if (this.memory === undefined) return bodyCrcOf(this.bytes, start, end)
    return this.memory.crc(this.base + start, this.base + end)
  }

  /** Copies to `bytes[at]` like {@link copyBytes}. Faster when the source is in the same memory. */
  copyFrom(source: Buffer, start: number, end: number, at: number): number {
    // Finding a buffer's memory takes longer than copying a whole buffer, or a few bytes.
    const isSimple = end - start === source.length || end - start <= FEW_BYTES
    const position = isSimple ? -1 : (this.memory?.positionOf(source) ?? -1)
    if (this.memory === undefined || position < 0) {
      return copyBytes(source, start, end, this.bytes, at)
    }
    assert(start >= 0 && end <= source.length, 'a part of the source')
    assert(at >= 0 && at + end - start <= this.bytes.length, 'room for the copy')
    return this.memory.copy(this.base + at, position + start, end - start) - this.base
  }
}
