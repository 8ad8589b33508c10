/**
 * Turns wanted ranges into requests to the disk. Cloud volumes limit both requests and bytes per
 * second, and a request is worth some tens of KiB. So only gaps that are smaller are read along.
 */
import { alignDown, KIB } from '../../engine/base/units.ts'
import type { ColdRange } from '../../engine/file/cold-range.ts'
import { CACHED_MS } from '../../engine/read/resident-blocks.ts'

/** Ranges with at most this gap between them are read together. */
export const GAP_BYTES_MAX = 16 * KIB
export const EXTENT_BYTES_MAX = 256 * KIB
/** A look-up reads at least this much, because its next step often needs what follows. */
const LOOK_UP_BYTES = 32 * KIB
/** A block has one cell for each bit of a word. */
const CELL_BYTES = GAP_BYTES_MAX
export const BLOCK_BYTES = 32 * CELL_BYTES
const DENSE_CELLS = 16
const BLOCKS_MAX = 16_384
const BLOCK_MS = 5_000
/** A later request for a block that was read whole may mean that it was evicted again. */
export const TAKEN_MS = 2 * CACHED_MS

/** The ranges of a load that are in one file. */
export interface FileRanges {
  readonly path: string
  /** A position and a length for each. */
  readonly ranges: number[]
  /** A mapping of the whole file in shared memory, which the caller retains. */
  readonly mapped?: Buffer | undefined
  /** Whether each range is one record of the log. */
  readonly areRecords?: boolean
}

/** One request to the disk. */
export interface Extent {
  readonly file: FileRanges
  readonly position: number
  lengthBytes: number
  /** Further bytes that are read along, and may be unreadable. */
  extraBytes: number
  /** Index in the file's `ranges` after the last one that ends in this extent, or before it. */
  rangesEnd: number
}

export function byFile(ranges: readonly ColdRange[]): FileRanges[] {
  const files: FileRanges[] = []
  for (const { path, position, lengthBytes } of ranges) {
    if (files.at(-1)?.path !== path) files.push({ path, ranges: [] })
    files.at(-1)!.ranges.push(position, lengthBytes)
  }
  return files
}

/** Joins neighbours, and splits long ranges. */
export function extentsOf(files: readonly FileRanges[]): Extent[] {
  const extents: Extent[] = []
  for (const file of files) {
    const { ranges } = file
    let last: Extent | undefined
    for (let index = 0; index < ranges.length; index += 2) {
      const end = ranges[index]! + ranges[index + 1]!
      for (let position = ranges[index]!; position < end; ) {
        if (last === undefined || !canJoin(last, position)) {
          last = { file, position, lengthBytes: 0, extraBytes: 0, rangesEnd: index }
          extents.push(last)
        }
        position = Math.min(end, last.position + EXTENT_BYTES_MAX)
        last.lengthBytes = Math.max(last.lengthBytes, position - last.position)
        if (position === end) last.rangesEnd = index + 2
      }
    }
  }
  const only = extents.length === 1 ? extents[0] : undefined
  if (only !== undefined && only.file.areRecords !== true) {
    only.extraBytes = Math.max(0, LOOK_UP_BYTES - only.lengthBytes)
  }
  return extents
}

function canJoin(extent: Extent, position: number): boolean {
  const distance = position - extent.position
  return distance >= 0 && distance < Math.min(extent.lengthBytes + GAP_BYTES_MAX, EXTENT_BYTES_MAX)
}

interface Block {
  cells: number
  cellCount: number
  /** Infinite until it is taken. */
  takenMs: number
}

const newBlock = (): Block => ({ cells: 0, cellCount: 0, takenMs: Number.POSITIVE_INFINITY })

/**
 * Joins neighbours across loads. When many queues catch up together, the records of each lie far
 * apart, although most of the log is wanted. A block is read whole once requests begin in half of
 * its cells.
 */
export class DenseBlocks {
  readonly #byPath = new Map<string, Map<number, Block>>()
  #count = 0
  #untilMs = 0

  /** Notes requests as early as they are known. */
  add(extents: readonly Extent[], nowMs: number): void {
    if (nowMs >= this.#untilMs || this.#count >= BLOCKS_MAX) {
      this.#byPath.clear()
      this.#count = 0
      this.#untilMs = nowMs + BLOCK_MS
    }
    for (const extent of extents) {
      const block = this.#blockOf(extent)
      if (nowMs - block.takenMs >= TAKEN_MS) Object.assign(block, newBlock())
      const cell = 1 << Math.floor((extent.position % BLOCK_BYTES) / CELL_BYTES)
      if ((block.cells & cell) === 0) block.cellCount += 1
      block.cells |= cell
    }
  }

  /** The position of the block around an extent, if that is dense and was not taken before. */
  take(extent: Extent, nowMs: number): number | undefined {
    const block = this.#blockOf(extent)
    if (block.takenMs <= nowMs || block.cellCount < DENSE_CELLS) return undefined
    block.takenMs = nowMs
    return alignDown(extent.position, BLOCK_BYTES)
  }

  /** Whether an extent lies within a block that was just taken, and so needs no request. */
  covers(extent: Extent, nowMs: number): boolean {
    const end = (extent.position % BLOCK_BYTES) + extent.lengthBytes + extent.extraBytes
    const ageMs = nowMs - this.#blockOf(extent).takenMs
    return end <= BLOCK_BYTES && ageMs >= 0 && ageMs < TAKEN_MS
  }

  #blockOf({ file: { path }, position }: Extent): Block {
    let blocks = this.#byPath.get(path)
    if (blocks === undefined) this.#byPath.set(path, (blocks = new Map()))
    const number = Math.floor(position / BLOCK_BYTES)
    let block = blocks.get(number)
    if (block === undefined) {
      blocks.set(number, (block = newBlock()))
      this.#count += 1
    }
    return block
  }
}
