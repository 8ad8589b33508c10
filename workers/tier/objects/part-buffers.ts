/**
 * The memory of uploads. It is used again, because new buffers of this size cost page faults and
 * full garbage collections. And it is linear, where a checksum takes a third of zlib's time.
 */
import { crc32 } from 'node:zlib'
import { MIB } from '../../../engine/base/units.ts'
import { crc32In, LinearMemory } from '../../../engine/simd/linear-memory.ts'

export const PART_BYTES = 8 * MIB
export const PARTS_IN_FLIGHT = 2

export class PartBuffers {
  readonly #memory = LinearMemory.reserve(PARTS_IN_FLIGHT * PART_BYTES)
  readonly #all = Array.from({ length: PARTS_IN_FLIGHT }, () => {
    return this.#memory?.allot(PART_BYTES) ?? Buffer.allocUnsafeSlow(PART_BYTES)
  })
  readonly #free = [...this.#all]

  /** A buffer of at least this size. It is a new one if none is free or large enough. */
  take(sizeBytes: number): Buffer {
    const free = sizeBytes <= PART_BYTES ? this.#free.pop() : undefined
    return free ?? Buffer.allocUnsafeSlow(sizeBytes)
  }

  release(buffer: Buffer): void {
    if (this.#all.includes(buffer)) this.#free.push(buffer)
  }

  crcOf(bytes: Buffer): number {
    const memory = this.#memory
    if (memory?.bytes.buffer !== bytes.buffer) return crc32(bytes)
    return crc32In(memory, bytes.byteOffset, bytes.byteOffset + bytes.length)
  }
}
