/**
 * Joins neighbours across the loads of a stall, as `dense-blocks.ts` does in the thread. The pool
 * has only a few threads: record by record, a dense backlog would hardly move until the stall ends.
 */
import { performance } from '../../engine/base/real-timers.ts'
import { alignDown, PAGE_BYTES } from '../../engine/base/units.ts'
import type { ColdRange } from '../../engine/file/cold-range.ts'
import { CACHED_MS } from '../../engine/read/resident-blocks.ts'
import { REQUEST_BYTES_MIN } from './disk-limits.ts'
import { EXTENT_BYTES_MAX, type Extent } from './load-plan.ts'

const DENSE_COUNT_MIN = EXTENT_BYTES_MAX / REQUEST_BYTES_MIN

export class PoolBlock {
  /** Extents of the loads in progress. */
  extentCount = 0
  readonly key: string
  readonly #range: ColdRange
  /** Where extents begin, so groups that read the same records count once. */
  readonly #pages = new Set<number>()
  #reading: Promise<boolean> | undefined
  /** Finite only after a successful read, whose pages may leave memory again. */
  #untilMs = Number.POSITIVE_INFINITY

  constructor(key: string, range: ColdRange) {
    this.key = key
    this.#range = range
  }

  get isDense(): boolean {
    return this.#pages.size >= DENSE_COUNT_MIN
  }

  add({ position }: Extent): void {
    this.extentCount += 1
    if (!this.isDense) this.#pages.add(alignDown(position, PAGE_BYTES))
  }

  /** Reads it once for all loads. @returns false if each extent needs a read of its own */
  load(read: (range: ColdRange) => Promise<boolean>): Promise<boolean> {
    if (this.#reading !== undefined && performance.now() < this.#untilMs) return this.#reading
    this.#untilMs = Number.POSITIVE_INFINITY
    return (this.#reading = this.#read(read))
  }

  async #read(read: (range: ColdRange) => Promise<boolean>): Promise<boolean> {
    // After a failure, the reads of the extents report it to those whom it concerns.
    const [result] = await Promise.allSettled([read(this.#range)])
    if (result.status === 'rejected' || !result.value) return false
    this.#untilMs = performance.now() + CACHED_MS
    return true
  }
}

export class PoolBlocks {
  readonly #byKey = new Map<string, PoolBlock>()

  /** @returns the block of each extent, unless that crosses its end */
  add(extents: readonly Extent[]): (PoolBlock | undefined)[] {
    return extents.map((extent) => {
      const position = alignDown(extent.position, EXTENT_BYTES_MAX)
      if (extent.position + extent.lengthBytes > position + EXTENT_BYTES_MAX) return undefined
      const { path } = extent.file
      const block = this.#byKey.getOrInsertComputed(
        `${position} ${path}`,
        (key) => new PoolBlock(key, { path, position, lengthBytes: EXTENT_BYTES_MAX }),
      )
      block.add(extent)
      return block
    })
  }

  /** Takes the result of {@link add} when its load has ended. */
  remove(blocks: readonly (PoolBlock | undefined)[]): void {
    for (const block of blocks) {
      if (block !== undefined && --block.extentCount === 0) this.#byKey.delete(block.key)
    }
  }
}
