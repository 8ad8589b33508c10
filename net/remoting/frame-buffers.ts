import { alignUp, MIB } from '../../engine/base/units.ts'

/** Most memory of the unused buffers. */
const FREE_BYTES_MAX = 32 * MIB
/** Sizes are rounded up to this many binary digits, which adds less than a quarter. */
const SIZE_DIGITS = 3

/**
 * Buffers for the large frames that a server receives in pieces. With a new one for each frame, a
 * third of its CPU time went into garbage collection and page faults.
 */
export class FrameBuffers {
  readonly #freeBySize = new Map<number, Buffer[]>()
  #freeBytes = 0
  #isInUse = false

  /** A buffer of at least this size, with any content. */
  take(lengthBytes: number): Buffer {
    const size = alignUp(lengthBytes, 2 ** (Math.ceil(Math.log2(lengthBytes)) - SIZE_DIGITS))
    const buffer = this.#freeBySize.get(size)?.pop()
    this.#isInUse = true
    this.#freeBytes -= buffer?.length ?? 0
    return buffer ?? Buffer.allocUnsafeSlow(size)
  }

  give(buffer: Buffer): void {
    // Dropping only this one would keep the sizes of an earlier load for ever.
    if (this.#freeBytes + buffer.length > FREE_BYTES_MAX) this.clear()
    const free = this.#freeBySize.get(buffer.length)
    if (free === undefined) this.#freeBySize.set(buffer.length, [buffer])
    else free.push(buffer)
    this.#freeBytes += buffer.length
  }

  /** Frees the buffers if none was taken since the last call. */
  sweep(): void {
    if (!this.#isInUse) this.clear()
    this.#isInUse = false
  }

  clear(): void {
    this.#freeBySize.clear()
    this.#freeBytes = 0
  }
}
