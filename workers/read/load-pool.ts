/**
 * Plain reads in Node's thread pool. A read that hangs keeps its thread, so others that would hang
 * on the same data wait here, and leave the remaining threads to other readers.
 */

import { closeSync, openSync, read } from 'node:fs'
import process from 'node:process'
import { promisify } from 'node:util'
import { StoreError } from '../../engine/base/errors.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { alignDown, alignUp, PAGE_BYTES } from '../../engine/base/units.ts'
import type { ColdRange } from '../../engine/file/cold-range.ts'
import { disableReadAhead, dropFolios } from '../../engine/file/hints.ts'
import { EXTENT_BYTES_MAX, type Extent } from './load-plan.ts'
import { PoolBlocks } from './pool-blocks.ts'

/** One thread of the pool stays free for flushes and name look-ups. */
export const POOL_READS_MAX = Math.max(1, (Number(process.env['UV_THREADPOOL_SIZE']) || 4) - 1)

const readFile = promisify(read)

export interface PoolLoad {
  /** A read this near to one in progress may hang with it, and does not get the last thread. */
  readonly reachBytes: number
  /** Whether it shares reads with other loads, see `pool-blocks.ts`. @default false */
  readonly isJoined?: boolean
  /** Ends the load early when it returns false. It is told how many extents are not queued yet. */
  readonly isWanted?: ((leftCount: number) => boolean) | undefined
}

/** The pages of a read. */
interface Claim {
  readonly load: PoolLoad
  readonly path: string
  readonly start: number
  readonly end: number
}

export class LoadPool {
  readonly #read: typeof readRange
  readonly #blocks = new PoolBlocks()
  readonly #running = new Set<Claim>()
  /** In order of arrival, each with the function that starts it. */
  readonly #waiting = new Map<Claim, () => void>()
  /** Concurrent reads share it, since nobody looks at the bytes. */
  #scratch: Buffer | undefined
  #busySinceMs = 0

  constructor(reader = readRange) {
    this.#read = reader
  }

  /** For how long it has had reads without a break. */
  get busyMs(): number {
    return this.#running.size === 0 ? 0 : performance.now() - this.#busySinceMs
  }

  /**
   * Copies a range.
   * @param room gives the memory to fill
   * @returns false when the file ends before the range does
   * @throws {StoreError} `STORE_IO_FAILED`
   */
  async copy(range: ColdRange, room: () => Buffer): Promise<boolean> {
    return (await this.#run(claimOf({ reachBytes: 0 }, range, 0), range, room)) === true
  }

  /**
   * Brings extents into memory. It queues only a few at a time, so concurrent loads take turns.
   * @returns false when a file ends before an extent does
   * @throws {StoreError} `STORE_IO_FAILED`
   */
  async load(extents: readonly Extent[], load: PoolLoad): Promise<boolean> {
    const scratch = (this.#scratch ??= Buffer.allocUnsafeSlow(EXTENT_BYTES_MAX))
    const blocks = load.isJoined === true ? this.#blocks.add(extents) : []
    const rest = extents.entries()
    let leftCount = extents.length
    let areWhole = true
    const isWanted = (): boolean => load.isWanted?.(leftCount) !== false
    // As a load of its own, it waits for each read that has a page of it.
    const readBlock = async (range: ColdRange): Promise<boolean> =>
      (await this.#run(claimOf({ ...load }, range, 0), range, () => scratch, isWanted)) === true
    const readers = extents.slice(0, POOL_READS_MAX).map(async () => {
      for (const [index, { file, position, lengthBytes, extraBytes }] of rest) {
        if (!isWanted()) return
        leftCount -= 1
        const block = blocks[index]
        if (block?.isDense === true && (await block.load(readBlock))) continue
        const range = { path: file.path, position, lengthBytes }
        const room = (): Buffer => scratch.subarray(0, lengthBytes + extraBytes)
        const claim = claimOf(load, range, extraBytes)
        if ((await this.#run(claim, range, room, isWanted)) === false) areWhole = false
      }
    })
    // No file may be open when the load has ended.
    await Promise.allSettled(readers)
    this.#blocks.remove(blocks)
    await Promise.all(readers)
    return areWhole
  }

  /** @returns undefined if it is no longer wanted when its turn comes */
  async #run(
    claim: Claim,
    range: ColdRange,
    room: () => Buffer,
    isWanted?: () => boolean,
  ): Promise<boolean | undefined> {
    if (this.#running.size === 0) this.#busySinceMs = performance.now()
    if (this.#mayStart(claim)) this.#running.add(claim)
    else await new Promise<void>((start) => this.#waiting.set(claim, start))
    try {
      if (isWanted?.() === false) return undefined
      return await this.#read(range, room()).catch((cause: unknown) => {
        throw unreadable(range, cause)
      })
    } finally {
      this.#running.delete(claim)
      this.#startWaiting()
    }
  }

  #startWaiting(): void {
    for (const [claim, start] of this.#waiting) {
      if (this.#running.size === POOL_READS_MAX) return
      if (!this.#mayStart(claim)) continue
      this.#waiting.delete(claim)
      this.#running.add(claim)
      start()
    }
  }

  #mayStart({ load, path, start, end }: Claim): boolean {
    const freeCount = POOL_READS_MAX - this.#running.size
    for (const other of this.#running) {
      if (other.path !== path) continue
      const gapBytes = Math.max(other.start - end, start - other.end)
      // The extents of one load share at most a page at their ends.
      if (gapBytes < 0 && other.load !== load) return false
      if (freeCount === 1 && load.reachBytes > 0 && gapBytes < load.reachBytes) return false
    }
    return freeCount > 0
  }
}

function claimOf(load: PoolLoad, range: ColdRange, extraBytes: number): Claim {
  const { path, position, lengthBytes } = range
  const end = alignUp(position + lengthBytes + extraBytes, PAGE_BYTES)
  return { load, path, start: alignDown(position, PAGE_BYTES), end }
}

/** @param target what it has beyond the range is filled if possible */
async function readRange(range: ColdRange, target: Buffer): Promise<boolean> {
  const { path, position, lengthBytes } = range
  const fd = openSync(path, 'r')
  try {
    disableReadAhead(fd)
    for (let done = 0; done < lengthBytes;) {
      const { bytesRead } = await readFile(fd, target, done, target.length - done, position + done)
      if (bytesRead === 0) return false
      done += bytesRead
    }
    return true
  } catch (error) {
    dropFolios(fd, position, lengthBytes)
    throw error
  } finally {
    closeSync(fd)
  }
}

export function unreadable(
  place: Pick<ColdRange, 'path' | 'position'>,
  cause: unknown,
): StoreError {
  const message = `cannot read ${place.path} at ${place.position}`
  return new StoreError('STORE_IO_FAILED', message, { cause })
}
