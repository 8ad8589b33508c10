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
/** Blocks take 2 KiB each. One replaces another that is a multiple of 2 GiB away. */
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
  /** By {@link slotOf}. Empty until the first record is added. */
  #slots: (Block | undefined)[] = []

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
    if (block === undefined || block.untilMs <= nowMs) block = this.#renew(number, nowMs)
    const cell = cellOf(physicalOffset)
    block.cells[byteOf(cell)]! |= bitOf(cell)
    block.isEmpty = false
  }

  /** Forgets the records that start in a range, and at most a few around it. */
  clear(physicalOffset: number, lengthBytes: number): void {
    const endOffset = physicalOffset + lengthBytes
    for (let from = physicalOffset; from < endOffset;) {
      const number = blockOf(from)
      const to = Math.min(endOffset, (number + 1) * BLOCK_BYTES)
      this.#blockAt(number)?.cells.fill(0, byteOf(cellOf(from)), byteOf(cellOf(to - 1)) + 1)
      from = to
    }
  }

  /** Forgets all records in the blocks that a range touches. */
  forget(physicalOffset: number, lengthBytes: number): void {
    if (this.#slots.length === 0) return
    const last = blockOf(physicalOffset + lengthBytes - 1)
    for (let number = blockOf(physicalOffset); number <= last; number += 1) {
      // The block stays: when many queues catch up, nearly every record would need a new one.
      const block = this.#blockAt(number)
      if (block === undefined || block.isEmpty) continue
      block.cells.fill(0)
      block.isEmpty = true
    }
  }

  #blockAt(number: number): Block | undefined {
    const block = this.#slots[slotOf(number)]
    return block?.number === number ? block : undefined
  }

  /** Puts an empty block into its slot, with the cells of the one that it replaces. */
  #renew(number: number, nowMs: number): Block {
    if (this.#slots.length === 0) this.#slots = Array.from({ length: BLOCKS_MAX })
    const slot = slotOf(number)
    const cells =
      this.#slots[slot]?.cells.fill(0) ?? new Uint8Array(BLOCK_BYTES / CELL_BYTES / CELLS_PER_BYTE)
    return (this.#slots[slot] = { number, cells, untilMs: nowMs + REMEMBERED_MS, isEmpty: true })
  }
}

function slotOf(blockNumber: number): number {
  return blockNumber & (BLOCKS_MAX - 1)
}

function blockOf(physicalOffset: number): number {
  return Math.floor(physicalOffset / BLOCK_BYTES)
}

/** The mask sees the low 32 bits of an offset. The operator % is slow beyond 2 GiB. */
function cellOf(physicalOffset: number): number {
  return ((physicalOffset & (BLOCK_BYTES - 1)) / CELL_BYTES) | 0
}

function byteOf(cell: number): number {
  return (cell / CELLS_PER_BYTE) | 0
}

function bitOf(cell: number): number {
  return 1 << (cell % CELLS_PER_BYTE)
}

assert(RECORD_MIN_BYTES >= CELL_BYTES, 'a cell holds the start of one record')
