/**
 * Remembers which records matched their checksums, so that they are not checked again for every
 * consumer group. Forgets records that left memory, since they are read from the disk again, and
 * those that were checked too long ago.
 */
import { assert } from '../base/assert.ts'
import { MIB } from '../base/units.ts'
import { RECORD_MIN_BYTES } from '../format/record-format.ts'

const BLOCK_BYTES = MIB
/** Records are longer than a cell, so two records never start in the same one. */
const CELL_BYTES = 64
const CELLS_PER_BYTE = 8
/** Maximum number of blocks, which take 2 KiB each: enough for 2 GiB of the log. */
const BLOCKS_MAX = 2048
/** Pages can leave memory and be read again unnoticed, so every result expires. */
export const REMEMBERED_MS = 60_000

interface Block {
  readonly number: number
  /** One bit for each cell. */
  readonly cells: Uint8Array
  readonly untilMs: number
  isEmpty: boolean
}

export class VerifiedRecords {
  /** By block number, oldest first. */
  readonly #blocks = new Map<number, Block>()
  /** Consecutive calls are mostly for the same block. */
  #latest: Block | undefined

  /** Whether the record at a physical offset was added and not forgotten. */
  has(physicalOffset: number, nowMs: number): boolean {
    const block = this.#blockAt(blockOf(physicalOffset))
    if (block === undefined || block.untilMs <= nowMs) return false
    const cell = cellOf(physicalOffset)
    return (block.cells[byteOf(cell)]! & bitOf(cell)) !== 0
  }

  add(physicalOffset: number, nowMs: number): void {
    const number = blockOf(physicalOffset)
    let block = this.#blockAt(number)
    if (block === undefined || block.untilMs <= nowMs) {
      const cells = this.#takeCells(number)
      block = { number, cells, untilMs: nowMs + REMEMBERED_MS, isEmpty: true }
      this.#blocks.set(number, block)
    }
    const cell = cellOf(physicalOffset)
    block.cells[byteOf(cell)]! |= bitOf(cell)
    block.isEmpty = false
  }

  /** Forgets the records that start in a range, and at most a few around it. */
  clear(physicalOffset: number, lengthBytes: number): void {
    const endOffset = physicalOffset + lengthBytes
    for (let from = physicalOffset; from < endOffset; ) {
      const number = blockOf(from)
      const to = Math.min(endOffset, (number + 1) * BLOCK_BYTES)
      this.#blocks.get(number)?.cells.fill(0, byteOf(cellOf(from)), byteOf(cellOf(to - 1)) + 1)
      from = to
    }
  }

  /** Forgets all records in the blocks that a range touches. */
  forget(physicalOffset: number, lengthBytes: number): void {
    if (this.#blocks.size === 0) return
    const last = blockOf(physicalOffset + lengthBytes - 1)
    for (let number = blockOf(physicalOffset); number <= last; number += 1) {
      // The block stays: when many queues catch up, nearly every record would need a new one.
      const block = this.#blocks.get(number)
      if (block === undefined || block.isEmpty) continue
      block.cells.fill(0)
      block.isEmpty = true
    }
  }

  #blockAt(number: number): Block | undefined {
    if (this.#latest?.number !== number) this.#latest = this.#blocks.get(number)
    return this.#latest
  }

  /**
   * Returns empty cells for a new or expired block. Reuses those of the oldest block when there are
   * too many.
   */
  #takeCells(number: number): Uint8Array {
    this.#latest = undefined
    const isFull = this.#blocks.size >= BLOCKS_MAX && !this.#blocks.has(number)
    const given = isFull ? this.#blocks.keys().next().value! : number
    const cells = this.#blocks.get(given)?.cells
    this.#blocks.delete(given)
    return cells?.fill(0) ?? new Uint8Array(BLOCK_BYTES / CELL_BYTES / CELLS_PER_BYTE)
  }
}

function blockOf(physicalOffset: number): number {
  return Math.floor(physicalOffset / BLOCK_BYTES)
}

/** The operator % is slow for offsets beyond 2 GiB. */
function cellOf(physicalOffset: number): number {
  return Math.floor((physicalOffset - blockOf(physicalOffset) * BLOCK_BYTES) / CELL_BYTES)
}

function byteOf(cell: number): number {
  return Math.floor(cell / CELLS_PER_BYTE)
}

function bitOf(cell: number): number {
  return 1 << (cell % CELLS_PER_BYTE)
}

assert(RECORD_MIN_BYTES >= CELL_BYTES, 'a cell holds the start of one record')
