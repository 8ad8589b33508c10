/**
 * Brings parts of files into memory by reading them in Node's thread pool for files. The bytes
 * themselves are dropped: the caller then reads them through the mapping, where they are in the
 * page cache now. A bad sector is an error here; through the mapping it would be a signal that
 * kills the process.
 *
 *   wanted:         |--|       |--|
 *   read:     |  block  |  block  |  block  |  block  |
 *                                  ^ ahead, while few reads wait
 *
 * Files are read in aligned blocks of several times the wanted size, because consumers continue
 * behind the messages they were given, and consumers of the topic's other queues want the records
 * in between. Two requests for the same block share one read. Records that lie close together are
 * read as one range.
 *
 * Consumers that read on sequentially are then served by {@link ReadAhead} and its thread.
 *
 * A file is opened for each block. That costs little beside the disk access, and no descriptor is
 * closed during another read or stays open after its file was deleted.
 */

import { closeSync, openSync, readv } from 'node:fs'
import { availableParallelism } from 'node:os'
import { promisify } from 'node:util'
import { StoreError } from '../../engine/base/errors.ts'
import { alignDown, KIB } from '../../engine/base/units.ts'
import type { ColdRange } from '../../engine/file/cold-range.ts'
import { disableReadAhead } from '../../engine/file/posix.ts'
import type { ReadAhead } from '../../engine/read/read-ahead.ts'
import type { ReadFailures } from '../../engine/read/read-failures.ts'
import { Turns } from '../threads/turns.ts'
import { blockBytesFor, GAP_BYTES_MAX } from './load-sizes.ts'
import { LoadThread } from './load-thread.ts'

const SCRATCH_BYTES = 256 * KIB
/** Blocks to read ahead, unless more reads than this are waiting. */
const BLOCKS_AHEAD = 6
/**
 * Reads at the same time. They copy, so each takes processor time from the event loop, and each
 * occupies one of Node's four file threads. On two cores, a second read made cold pulls 40 % faster
 * and slowed down hot ones by as much.
 */
const READS_MAX = availableParallelism() < 4 ? 1 : 2

const readVectors = promisify(readv)

export class ColdReader {
  /** Reads in progress, by range and path. */
  readonly #reads = new Map<string, Promise<void>>()
  readonly #turns = new Turns(READS_MAX)
  readonly #scratches: Buffer[] = []
  readonly #failures: ReadFailures | undefined
  readonly #sequential: ReadAhead | undefined
  readonly #thread: LoadThread | undefined

  /**
   * @param failures is told of reads that fail on the disk
   * @param sequential gets a thread for its loads. @default everything is read on demand
   */
  constructor(failures?: ReadFailures, sequential?: ReadAhead) {
    this.#failures = failures
    this.#sequential = sequential
    if (sequential === undefined) return
    this.#thread = new LoadThread(failures)
    sequential.loader = this.#thread
  }

  /** @throws {StoreError} `STORE_IO_FAILED` when the disk cannot read the bytes. */
  async warm(ranges: readonly ColdRange[]): Promise<void> {
    const loads = new Set<Promise<boolean>>()
    const others = ranges.filter((range) => this.#sequential?.collectLoads(range, loads) !== true)
    await this.#readNow(others)
    const areLoaded = await Promise.all(loads)
    // The unreadable part of a block may be outside of the ranges.
    if (areLoaded.includes(false)) await this.#readNow(ranges)
  }

  /** Ends the thread, and waits for the reads ahead: their open files would keep a volume busy. */
  async close(): Promise<void> {
    await Promise.allSettled(this.#reads.values())
    await this.#thread?.close()
  }

  async #readNow(ranges: readonly ColdRange[]): Promise<void> {
    const stretches = joinNeighbours(ranges)
    const wanted = stretches.flatMap((stretch) => this.#readBlocks(stretch))
    const last = stretches.at(-1)
    if (last !== undefined) this.#readAhead(last)
    // Wait for all of them first: a caller that tries again must not join a read that is already
    // failing.
    await Promise.allSettled(wanted)
    await Promise.all(wanted)
  }

  #readBlocks({ path, position, lengthBytes }: ColdRange): Promise<void>[] {
    const blockBytes = blockBytesFor(lengthBytes)
    const reads: Promise<void>[] = []
    const end = position + lengthBytes
    for (let at = alignDown(position, blockBytes); at < end; at += blockBytes) {
      reads.push(this.#read({ path, position: at, lengthBytes: blockBytes }))
    }
    return reads
  }

  #readAhead({ path, position, lengthBytes }: ColdRange): void {
    const blockBytes = blockBytesFor(lengthBytes)
    const lastBlock = alignDown(position + lengthBytes - 1, blockBytes)
    for (let count = 1; count <= BLOCKS_AHEAD; count += 1) {
      if (this.#turns.waitingCount > BLOCKS_AHEAD) return
      const block = { path, position: lastBlock + count * blockBytes, lengthBytes: blockBytes }
      // The next request for this block reads it again and reports the error.
      this.#read(block).catch(() => undefined)
    }
  }

  #read(block: ColdRange): Promise<void> {
    const key = `${block.position}+${block.lengthBytes} ${block.path}`
    const known = this.#reads.get(key)
    if (known !== undefined) return known
    const read = this.#turns
      .run(() => this.#readBlock(block))
      .finally(() => this.#reads.delete(key))
    this.#reads.set(key, read)
    return read
  }

  async #readBlock({ path, position, lengthBytes }: ColdRange): Promise<void> {
    const scratch = this.#scratches.pop() ?? Buffer.allocUnsafeSlow(SCRATCH_BYTES)
    try {
      await readAndDrop(path, { position, lengthBytes, scratch })
    } catch (error) {
      const message = `cannot read ${path} at ${position}`
      const failure = new StoreError('STORE_IO_FAILED', message, { cause: error })
      this.#failures?.report(failure)
      throw failure
    } finally {
      this.#scratches.push(scratch)
    }
  }
}

/**
 * Reads a block with a single call. All parts go into the same memory, which stays in the
 * processor's cache.
 */
async function readAndDrop(
  path: string,
  block: { readonly position: number; readonly lengthBytes: number; readonly scratch: Buffer },
): Promise<void> {
  const { position, lengthBytes, scratch } = block
  const target = scratch.subarray(0, Math.min(lengthBytes, scratch.length))
  const targets = Array.from({ length: lengthBytes / target.length }, () => target)
  const fd = openSync(path, 'r')
  try {
    disableReadAhead(fd)
    await readVectors(fd, targets, position)
  } finally {
    closeSync(fd)
  }
}

/**
 * Joins ranges that are close together. Between the records of one queue lie those of others that
 * arrived at the same time, and one large read is many times faster than a small one for each
 * record.
 */
function joinNeighbours(ranges: readonly ColdRange[]): ColdRange[] {
  const joined: ColdRange[] = []
  for (const range of ranges) {
    const last = joined.at(-1)
    const end = range.position + range.lengthBytes
    const gapBytes =
      last?.path === range.path ? range.position - (last.position + last.lengthBytes) : -1
    if (last === undefined || gapBytes < 0 || gapBytes > GAP_BYTES_MAX) joined.push(range)
    else joined[joined.length - 1] = { ...last, lengthBytes: end - last.position }
  }
  return joined
}
