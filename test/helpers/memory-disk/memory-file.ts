/**
 * A file of the simulated disk, in two states:
 *
 *   bytes     as running programs see it           |AAAA|BBBB|cccc|    |   dirty: block 2
 *   durable   as a loss of power leaves it         |AAAA|BBBB|    |    |
 *
 * Both are kept in blocks of 512 bytes, the most that a disk writes atomically. Writing a block
 * makes it dirty until it is persisted. A block that was persisted between two writes keeps that
 * state.
 *
 * As on Linux, a failed sync makes the dirty blocks clean without persisting them. Programs still
 * read them, and no later sync covers them unless they are written again.
 */
import { systemClock } from '../../../engine/base/real-timers.ts'
import { DISK_BLOCK_BYTES as BLOCK_BYTES } from '../../../engine/base/units.ts'

/**
 * A buffer grows by this factor, so that most writes do not move it and existing mappings stay
 * valid.
 */
const GROWTH = 2
const CAPACITY_MIN = 4096

export class MemoryFile {
  bytes: Buffer = Buffer.alloc(CAPACITY_MIN)
  lengthBytes = 0
  /** Time of the last write, in ms. Survives a loss of power. */
  modifiedMs = systemClock()
  #durable: Buffer = Buffer.alloc(CAPACITY_MIN)
  #durableLengthBytes = 0
  readonly #dirty = new Set<number>()
  /** Blocks of failed syncs, as they were then. In a mapping, only a change is a write. */
  readonly #failed = new Map<number, Buffer>()
  /** Writes through a mapping are not noticed, so every block may be dirty. */
  #isMapped = false

  write(source: Buffer, start: number, lengthBytes: number, position: number): number {
    const end = position + lengthBytes
    if (end > this.lengthBytes) this.setLength(end)
    this.modifiedMs = systemClock()
    this.#markDirty(position, end)
    return source.copy(this.bytes, position, start, start + lengthBytes)
  }

  zero(start: number, end: number): void {
    const last = Math.min(end, this.lengthBytes)
    if (start >= last) return
    this.#markDirty(start, last)
    this.bytes.fill(0, start, last)
  }

  setLength(lengthBytes: number): void {
    this.bytes = withRoom(this.bytes, lengthBytes, this.lengthBytes)
    if (lengthBytes < this.lengthBytes) {
      this.bytes.fill(0, lengthBytes, this.lengthBytes)
      this.#markDirty(lengthBytes, this.lengthBytes)
    }
    this.lengthBytes = lengthBytes
  }

  /** The file's own bytes, for a mapping. */
  map(start: number, end: number): Buffer {
    this.#isMapped = true
    return this.bytes.subarray(start, end)
  }

  /** Makes a new length durable without the data, as a file system's journal does. */
  persistLength(lengthBytes: number): void {
    this.#durable = withRoom(this.#durable, lengthBytes, this.#durableLengthBytes)
    if (lengthBytes < this.#durableLengthBytes) {
      this.#durable.fill(0, lengthBytes, this.#durableLengthBytes)
    }
    this.#durableLengthBytes = lengthBytes
  }

  /** fdatasync: makes all dirty blocks and the length durable. */
  persistAll(): void {
    this.persistLength(this.lengthBytes)
    for (const block of this.#dirtyBlocks()) this.#persistBlock(block)
    this.#dirty.clear()
  }

  /**
   * Makes those dirty blocks durable for which `isKept` returns true. The file's lengths must be
   * durable already. Blocks after the durable end extend the file, as with delayed allocation.
   */
  persistSome(isKept: () => boolean): void {
    for (const block of this.#dirtyBlocks()) {
      if (!isKept()) continue
      this.#dirty.delete(block)
      const [start, end] = this.#rangeOf(block)
      if (start < end && end > this.#durableLengthBytes) this.persistLength(end)
      this.#persistBlock(block)
    }
  }

  /** An fdatasync that fails. */
  failSync(): void {
    for (const block of this.#dirtyBlocks()) {
      this.#failed.set(block, Buffer.from(this.bytes.subarray(...this.#rangeOf(block))))
    }
    this.#dirty.clear()
  }

  /** Drops the clean blocks from the cache, so that those of failed syncs read as on the disk. */
  evict(): void {
    for (const block of this.#dirtyBlocks()) this.#failed.delete(block)
    for (const block of this.#failed.keys()) {
      const [start, end] = this.#rangeOf(block)
      if (start >= end) continue
      this.bytes.fill(0, start, end)
      this.#durable.subarray(start, end).copy(this.bytes, start)
    }
    this.#failed.clear()
  }

  /** Drops everything that is not durable. */
  lose(): void {
    if (this.#failed.size > 0) this.evict()
    const dirty = this.#dirtyBlocks()
    this.setLength(this.#durableLengthBytes)
    for (const block of dirty) {
      const [start, end] = this.#rangeOf(block)
      if (start < end) this.#durable.copy(this.bytes, start, start, end)
    }
    this.#dirty.clear()
    this.#isMapped = false
  }

  #persistBlock(block: number): void {
    this.#failed.delete(block)
    const [start, end] = this.#rangeOf(block)
    if (start < end) this.bytes.copy(this.#durable, start, start, end)
  }

  #rangeOf(block: number): [start: number, end: number] {
    return [block * BLOCK_BYTES, Math.min((block + 1) * BLOCK_BYTES, this.lengthBytes)]
  }

  #dirtyBlocks(): readonly number[] {
    if (this.#isMapped) this.#findDirty()
    return [...this.#dirty]
  }

  #findDirty(): void {
    const sharedBytes = Math.min(this.lengthBytes, this.#durableLengthBytes)
    for (let start = 0; start < this.lengthBytes; start += BLOCK_BYTES) {
      const end = Math.min(start + BLOCK_BYTES, this.lengthBytes)
      const isSame =
        this.#failed.get(start / BLOCK_BYTES)?.equals(this.bytes.subarray(start, end)) ??
        (end <= sharedBytes && this.bytes.compare(this.#durable, start, end, start, end) === 0)
      if (!isSame) this.#dirty.add(start / BLOCK_BYTES)
    }
  }

  #markDirty(start: number, end: number): void {
    const last = Math.ceil(end / BLOCK_BYTES)
    for (let block = Math.floor(start / BLOCK_BYTES); block < last; block += 1) {
      this.#dirty.add(block)
    }
  }
}

function withRoom(bytes: Buffer, lengthBytes: number, usedBytes: number): Buffer {
  if (lengthBytes <= bytes.length) return bytes
  const larger = Buffer.alloc(Math.max(lengthBytes, bytes.length * GROWTH))
  bytes.copy(larger, 0, 0, usedBytes)
  return larger
}
