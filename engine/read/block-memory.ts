/** The memory of block caches. It has one limit for all the stores of a thread. */
import { setImmediate } from '../base/real-timers.ts'
import type { LogMemory } from './log-span.ts'

/** The part of a budget that may wait for its next use. */
const SPARE_SHARE = 1 / 8

/** A copy of a range of the log. Its first `lengthBytes` never change. */
export class Block implements LogMemory {
  readonly physicalOffset: number
  readonly bytes: Buffer
  readonly budget: BlockBudget
  lengthBytes = 0
  references = 0

  constructor(physicalOffset: number, bytes: Buffer, budget: BlockBudget) {
    this.physicalOffset = physicalOffset
    this.bytes = bytes
    this.budget = budget
  }

  get endOffset(): number {
    return this.physicalOffset + this.lengthBytes
  }

  retain(): void {
    this.references += 1
  }

  release(): void {
    this.references -= 1
  }
}

/**
 * Drops blocks beyond its limit, and uses their memory again. New memory for each block
 * would cost page faults and full garbage collections.
 */
export class BlockBudget {
  readonly #bytesMax: number
  readonly #isInOrder: boolean
  /** With the function that takes each out of its cache; in the order of their dropping. */
  readonly #blocks = new Map<Block, (block: Block) => void>()
  #newest: Block | undefined
  #usedBytes = 0
  /** Dropped in this tick, so a reader may still use them. */
  readonly #dropped = new Set<Block>()
  #droppedBytes = 0
  readonly #spares: Buffer[] = []
  #spareBytes = 0

  /** @param dropped which block goes first */
  constructor(bytesMax: number, dropped: 'oldest' | 'least-used' = 'least-used') {
    this.#isInOrder = dropped === 'oldest'
    this.#bytesMax = bytesMax
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  /** An empty block with room for `roomBytes`. It counts when it is added. */
  create(physicalOffset: number, roomBytes: number): Block {
    const at = this.#spares.findLastIndex((spare) => spare.length === roomBytes)
    const [spare] = at < 0 ? [] : this.#spares.splice(at, 1)
    this.#spareBytes -= spare?.length ?? 0
    return new Block(physicalOffset, spare ?? Buffer.allocUnsafeSlow(roomBytes), this)
  }

  has(block: Block): boolean {
    return this.#blocks.has(block)
  }

  add(block: Block, onDropped: (block: Block) => void): void {
    this.#blocks.set(block, onDropped)
    this.#newest = block
    this.#usedBytes += block.bytes.length
  }

  touch(block: Block): void {
    if (block === this.#newest || this.#isInOrder) return
    const onDropped = this.#blocks.get(block)!
    this.#blocks.delete(block)
    this.#blocks.set(block, onDropped)
    this.#newest = block
  }

  /** Returns to the limit. @param keptCount so many of the newest blocks stay in any case */
  settle(keptCount: number): void {
    while (this.#usedBytes > this.#bytesMax && this.#blocks.size > keptCount) {
      this.drop(this.#blocks.keys().next().value!)
    }
  }

  drop(block: Block): void {
    this.#blocks.get(block)!(block)
    this.#blocks.delete(block)
    this.#usedBytes -= block.bytes.length
    if (this.#droppedBytes + block.bytes.length > this.#bytesMax * SPARE_SHARE) return
    if (this.#dropped.size === 0) setImmediate(() => this.#collectSpares()).unref()
    this.#dropped.add(block)
    this.#droppedBytes += block.bytes.length
  }

  /** A block that is still leased is left to the garbage collector. */
  #collectSpares(): void {
    for (const block of this.#dropped) {
      if (block.references > 0 || this.has(block)) continue
      this.#spares.push(block.bytes)
      this.#spareBytes += block.bytes.length
    }
    this.#dropped.clear()
    this.#droppedBytes = 0
    const bytesMax = this.#blocks.size === 0 ? 0 : this.#bytesMax * SPARE_SHARE
    while (this.#spareBytes > bytesMax) this.#spareBytes -= this.#spares.shift()!.length
  }
}
