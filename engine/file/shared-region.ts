/**
 * Maps files over the inside of SharedArrayBuffers. Such mappings cost no garbage collection, and
 * every thread that gets the buffer sees them. They end when zero pages are mapped over them.
 *
 *   SharedArrayBuffer  |..|====== slot ======|====== slot ======| … |..|
 *                        ^ page-aligned; a file is mapped over each slot in use
 *
 * A buffer that once had a mapping must never be garbage-collected: its memory could be reused
 * while writes to it still reach the file. So buffers stay in a pool until the thread ends, and
 * small files share one in slots of equal size. When a thread ends, another one clears the mappings
 * that it left.
 *
 * A buffer starts as reserved address space and gets its length after the first file is mapped over
 * it. It never takes memory of its own, so a machine can map segments that are larger than its
 * memory, and V8 sees no reason for a full garbage collection.
 */
import { assert } from '../base/assert.ts'
import { StoreError } from '../base/errors.ts'
import { alignUp, MIB } from '../base/units.ts'
import { isRangeResident } from './hints.ts'
import { addressOf } from './libc.ts'
import { CountedRegion, type MappedRegion, type RegionProvider } from './mapped-region.ts'
import { mapFileAt, mapZerosAt, systemPageBytes } from './posix.ts'

const ARENA_BYTES_MIN = 64 * MIB

interface Slot {
  readonly buffer: SharedArrayBuffer
  /** Offset of the slot in the buffer. */
  readonly start: number
  readonly address: number
  readonly sizeBytes: number
}

/** All buffers that ever had a mapping. They must stay alive until the thread ends, see above. */
const arenas: SharedArrayBuffer[] = []
let keepForLonger: ((arena: SharedArrayBuffer) => void) | undefined

/**
 * Passes every new buffer to `keep` before a file is mapped over it. For threads that may end
 * before the process does: another thread keeps the buffers and calls {@link clearArena} when this
 * one has ended.
 */
export function handArenasTo(keep: (arena: SharedArrayBuffer) => void): void {
  keepForLonger = keep
}

/** Removes all mappings from a buffer whose thread has ended. */
export function clearArena(arena: SharedArrayBuffer): void {
  const { address, lengthBytes } = insideOf(arena, systemPageBytes())
  // Nothing writes there any more, and V8 takes the pages back from the kernel.
  mapZerosAt(address, lengthBytes, { isWritable: false })
}

export class SharedRegions implements RegionProvider {
  readonly name = 'shared'
  /** Page size of the system: 4 KiB, or 16 or 64 KiB on some ARM machines. */
  readonly #pageBytes: number
  readonly #freeSlotsBySize = new Map<number, Slot[]>()
  /** The slots that were never used. */
  readonly #newSlotsBySize = new Map<number, Iterator<Slot, undefined>>()

  constructor(pageBytes: number) {
    this.#pageBytes = pageBytes
  }

  map(fd: number, lengthBytes: number, position = 0): MappedRegion {
    assert(lengthBytes > 0, 'length of a mapping')
    const slot = this.#takeSlot(this.#slotBytes(lengthBytes))
    const { buffer } = slot
    try {
      mapFileAt(slot.address, lengthBytes, fd, position)
      if (buffer.byteLength === 0) buffer.grow(buffer.maxByteLength)
    } catch (error) {
      this.#giveBack(slot)
      throw error
    }
    return new SharedRegion(slot, lengthBytes, () => this.#giveBack(slot))
  }

  /**
   * Slots of small files have a power of two as their size, so that a free slot fits the next file
   * of the same kind.
   */
  #slotBytes(lengthBytes: number): number {
    if (lengthBytes >= ARENA_BYTES_MIN) return alignUp(lengthBytes, this.#pageBytes)
    let size = this.#pageBytes
    while (size < lengthBytes) size *= 2
    return size
  }

  #takeSlot(sizeBytes: number): Slot {
    const free = this.#freeSlotsBySize.get(sizeBytes) ?? []
    this.#freeSlotsBySize.set(sizeBytes, free)
    const slot = free.pop() ?? this.#newSlotsBySize.get(sizeBytes)?.next().value
    if (slot !== undefined) return slot
    this.#newSlotsBySize.set(sizeBytes, this.#makeSlots(sizeBytes))
    return this.#takeSlot(sizeBytes)
  }

  *#makeSlots(sizeBytes: number): Iterator<Slot, undefined> {
    const arenaBytes = Math.max(sizeBytes, ARENA_BYTES_MIN)
    const buffer = makeBuffer(arenaBytes + this.#pageBytes)
    arenas.push(buffer)
    keepForLonger?.(buffer)
    const inside = insideOf(buffer, this.#pageBytes)
    for (let at = 0; at < arenaBytes; at += sizeBytes) {
      yield { buffer, start: inside.start + at, address: inside.address + at, sizeBytes }
    }
  }

  #giveBack(slot: Slot): void {
    const { address, sizeBytes } = slot
    mapZerosAt(address, sizeBytes, { isWritable: sizeBytes < ARENA_BYTES_MIN })
    this.#freeSlotsBySize.get(sizeBytes)?.push(slot)
  }
}

let regionsOfThread: SharedRegions | undefined

export const sharedRegions: RegionProvider = {
  name: 'shared',
  map(fd, lengthBytes, position) {
    regionsOfThread ??= new SharedRegions(systemPageBytes())
    return regionsOfThread.map(fd, lengthBytes, position)
  },
}

/** @throws {StoreError} `STORE_MAPPING_FAILED` */
function makeBuffer(lengthBytes: number): SharedArrayBuffer {
  try {
    return new SharedArrayBuffer(0, { maxByteLength: lengthBytes })
  } catch (error) {
    const limits = 'a limit of the process, such as ulimit -v, may be too low'
    const message = `there is no address space for ${lengthBytes} bytes of a file: ${limits}`
    throw new StoreError('STORE_MAPPING_FAILED', message, { cause: error })
  }
}

/** The page-aligned part of a buffer. */
function insideOf(
  arena: SharedArrayBuffer,
  pageBytes: number,
): { start: number; address: number; lengthBytes: number } {
  const base = addressOf(new Uint8Array(arena))
  const address = alignUp(base, pageBytes)
  return { start: address - base, address, lengthBytes: arena.maxByteLength - pageBytes }
}

class SharedRegion extends CountedRegion {
  readonly bytes: Buffer
  readonly #slot: Slot
  readonly #giveBack: () => void

  constructor(slot: Slot, lengthBytes: number, giveBack: () => void) {
    super()
    this.#slot = slot
    this.#giveBack = giveBack
    this.bytes = Buffer.from(slot.buffer, slot.start, lengthBytes)
  }

  isResident(start: number, lengthBytes: number): boolean {
    return isRangeResident(this.#slot.address + start, lengthBytes)
  }

  protected unmap(): void {
    this.#giveBack()
  }
}
