import { alignUp } from '../base/units.ts'
import type { LinearMemory } from '../simd/linear-memory.ts'
import { dropPageTable, isRangeResident } from './hints.ts'
import { addressOf } from './libc.ts'
import { CountedRegion, type MappedRegion, type RegionProvider } from './mapped-region.ts'
import { mapFileAt, mapZerosAt, systemPageBytes } from './posix.ts'
import { sharedRegions } from './shared-region.ts'

/**
 * Maps files into a linear memory, so that WebAssembly code can write them. Only a few large files
 * fit; the others are mapped elsewhere, like all files without such a memory.
 */
export class LinearRegions implements RegionProvider {
  readonly name = 'shared'
  readonly #slots: Buffer[]
  readonly #slotBytes: number

  /** Bytes that the slots take of a linear memory. They use no memory of the machine. */
  static memoryBytes(slotCount: number, fileBytes: number): number {
    return slotCount * alignUp(fileBytes, systemPageBytes()) + systemPageBytes()
  }

  constructor(memory: LinearMemory, slotCount: number, fileBytes: number) {
    this.#slotBytes = alignUp(fileBytes, systemPageBytes())
    const area = memory.allot(LinearRegions.memoryBytes(slotCount, fileBytes))
    const address = addressOf(area)
    const inside = alignUp(address, systemPageBytes()) - address
    this.#slots = Array.from({ length: slotCount }, (_, index) => {
      const start = inside + index * this.#slotBytes
      return area.subarray(start, start + this.#slotBytes)
    })
  }

  map(fd: number, lengthBytes: number, position = 0): MappedRegion {
    const slot = lengthBytes <= this.#slotBytes ? this.#slots.pop() : undefined
    if (slot === undefined) return sharedRegions.map(fd, lengthBytes, position)
    try {
      mapFileAt(addressOf(slot), lengthBytes, fd, position)
    } catch (error) {
      this.#slots.push(slot)
      throw error
    }
    return new LinearRegion(slot, lengthBytes, () => this.#slots.push(slot))
  }
}

/**
 * Call this before the sync of a file that was written through an open mapping. For each changed
 * page that is still in the page table, a sync interrupts all cores on which the process runs. This
 * takes all pages out with one interruption. Their contents stay.
 */
export function prepareSync(region: MappedRegion): void {
  if (region instanceof LinearRegion) dropPageTable(addressOf(region.bytes), region.lengthBytes)
}

class LinearRegion extends CountedRegion {
  readonly bytes: Buffer
  readonly #slot: Buffer
  readonly #giveBack: () => void

  constructor(slot: Buffer, lengthBytes: number, giveBack: () => void) {
    super()
    this.#slot = slot
    this.#giveBack = giveBack
    this.bytes = slot.subarray(0, lengthBytes)
  }

  isResident(start: number, lengthBytes: number): boolean {
    return isRangeResident(addressOf(this.#slot) + start, lengthBytes)
  }

  protected unmap(): void {
    mapZerosAt(addressOf(this.#slot), this.#slot.length, { isWritable: true })
    this.#giveBack()
  }
}
