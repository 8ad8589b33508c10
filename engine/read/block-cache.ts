/**
 * Finds ranges of one log in blocks of any length, which may overlap. It knows nothing of where
 * they come from.
 */
import { KIB } from '../base/units.ts'
import type { Block } from './block-memory.ts'
import type { LogSpan } from './log-span.ts'

/** A block is listed in each cell that it touches. */
const CELL_BYTES = 256 * KIB
/** The garbage collector keeps memory that only its readers know. */
const UNCOUNTED = { retain: () => undefined, release: () => undefined }

export class BlockCache {
  /** By number of the cell; the newest block is last. */
  readonly #cells = new Map<number, Block[]>()
  readonly #onDropped = (block: Block): void => this.#remove(block)

  /** Adds blocks, and drops others. These stay for now, even if they exceed their budget. */
  add(blocks: readonly Block[]): void {
    for (const block of blocks) {
      if (block.budget.has(block)) block.budget.touch(block)
      else this.#insert(block)
    }
    for (const { budget } of blocks) budget.settle(blocks.length)
  }

  /** A range that is spread over several blocks is copied. */
  find(physicalOffset: number, lengthBytes: number): LogSpan | undefined {
    const endOffset = physicalOffset + lengthBytes
    const memory = this.blockWith(physicalOffset, endOffset)
    if (memory === undefined) return this.#join(physicalOffset, endOffset)
    memory.budget.touch(memory)
    return { physicalOffset, lengthBytes, memory, start: physicalOffset - memory.physicalOffset }
  }

  /** The newest block that has a whole range. */
  blockWith(physicalOffset: number, endOffset: number): Block | undefined {
    return this.#cells
      .get(Math.floor(physicalOffset / CELL_BYTES))
      ?.findLast((block) => block.physicalOffset <= physicalOffset && endOffset <= block.endOffset)
  }

  clear(): void {
    for (const block of new Set([...this.#cells.values()].flat())) block.budget.drop(block)
  }

  #join(physicalOffset: number, endOffset: number): LogSpan | undefined {
    const blocks: Block[] = []
    for (let at = physicalOffset; at < endOffset; at = blocks.at(-1)!.endOffset) {
      const block = this.blockWith(at, at + 1)
      if (block === undefined) return undefined
      blocks.push(block)
    }
    const bytes = Buffer.allocUnsafe(endOffset - physicalOffset)
    let done = 0
    for (const block of blocks) {
      block.budget.touch(block)
      const start = physicalOffset + done - block.physicalOffset
      done += block.bytes.copy(bytes, done, start, block.lengthBytes)
    }
    return { physicalOffset, lengthBytes: done, memory: { bytes, ...UNCOUNTED }, start: 0 }
  }

  #insert(block: Block): void {
    block.budget.add(block, this.#onDropped)
    for (const cell of cellsOf(block))
      this.#cells.set(cell, [...(this.#cells.get(cell) ?? []), block])
  }

  #remove(block: Block): void {
    for (const cell of cellsOf(block)) {
      const others = this.#cells.get(cell)!.filter((other) => other !== block)
      if (others.length > 0) this.#cells.set(cell, others)
      else this.#cells.delete(cell)
    }
  }
}

/** Including those that the block may grow into. */
function* cellsOf({ physicalOffset, bytes }: Block): Generator<number> {
  const last = Math.floor((physicalOffset + bytes.length - 1) / CELL_BYTES)
  for (let cell = Math.floor(physicalOffset / CELL_BYTES); cell <= last; cell += 1) yield cell
}
