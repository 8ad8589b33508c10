/**
 * Brings ranges of files into the page cache, for all stores of a process. See README.md.
 *
 * Occasional loads go through Node's thread pool, because a thread of our own takes memory, and as
 * long to start as a hundred reads. It starts when the pool is busy, and ends when it is idle.
 */
import { closeSync, openSync, read, statSync } from 'node:fs'
import process from 'node:process'
import { promisify } from 'node:util'
import type { Worker } from 'node:worker_threads'
import { type Deferred, deferred } from '../../engine/base/deferred.ts'
import { StoreError } from '../../engine/base/errors.ts'
import { clearTimeout, performance, setTimeout } from '../../engine/base/real-timers.ts'
import { startThread } from '../../engine/base/supervised-thread.ts'
import { MIB } from '../../engine/base/units.ts'
import type { ColdRange } from '../../engine/file/cold-range.ts'
import { fileAccess } from '../../engine/file/file-access.ts'
import { disableReadAhead } from '../../engine/file/hints.ts'
import { loadedPages } from '../../engine/file/loaded-pages.ts'
import { storeThreadOptions, threadScript } from '../threads/thread-script.ts'
import { Turns } from '../threads/turns.ts'
import type { LoadReport, LoadRequest } from './load-pipeline.ts'
import { EXTENT_BYTES_MAX, type Extent, extentsOf, type FileRanges } from './load-plan.ts'

/** One thread of the pool stays free for flushes and name look-ups. */
export const POOL_READS_MAX = Math.max(1, (Number(process.env['UV_THREADPOOL_SIZE']) || 4) - 1)
/** The thread starts when the pool gets more than this within the period. */
const POOL_COUNT_MAX = 128
const POOL_BYTES_MAX = 4 * MIB
const POOL_PERIOD_MS = 1_000
const IDLE_MS = 30_000
/** After the thread has failed, the pool does all loads for this long. */
const PAUSE_MS = 10_000

const readFile = promisify(read)

/**
 * @returns whether all ranges are records that are now mapped, and intact
 * @throws {StoreError} `STORE_IO_FAILED` when the disk cannot read them
 */
export type LoadFiles = (files: readonly FileRanges[]) => Promise<boolean>

export class Loader {
  readonly #script: URL
  readonly #turns = new Turns(POOL_READS_MAX)
  /** Concurrent reads share it, since nobody looks at the bytes. */
  #scratch: Buffer | undefined
  #period = { endMs: 0, count: 0, bytes: 0 }
  #thread: LoadThread | undefined
  #pausedUntilMs = 0

  constructor(script = threadScript('read/load-worker')) {
    this.#script = script
  }

  /**
   * See {@link LoadFiles}.
   * @param onThreadFailure is told why the load was left to the pool, which is slower
   */
  async load(
    files: readonly FileRanges[],
    onThreadFailure?: (failure: StoreError) => void,
  ): Promise<boolean> {
    let report: LoadReport | undefined
    try {
      report = await this.#threadFor(files)?.load(files)
    } catch (cause) {
      this.#pausedUntilMs = performance.now() + PAUSE_MS
      onThreadFailure?.(new StoreError('STORE_WORKER_FAILED', 'the loader has failed', { cause }))
    }
    const isShort = report ? report.isShort : !(await this.#loadInPool(extentsOf(files)))
    if (report?.failure !== undefined) {
      const { message, code } = report.failure
      throw unreadable(report.failure, Object.assign(new Error(message), { code }))
    }
    // The readers of verified records ask no hint.
    if (report?.isVerified === true) return true
    for (const { path, ranges } of files) {
      loadedPages.add(path, ranges, isShort === true ? sizeOf(path) : undefined)
    }
    return false
  }

  /**
   * Copies a range in the pool.
   * @param room gives the memory to fill. What it has beyond the range is filled if possible.
   * @returns false when the file ends before the range does
   * @throws {StoreError} `STORE_IO_FAILED`
   */
  async copy(range: ColdRange, room: () => Buffer): Promise<boolean> {
    let isWhole = false
    await this.#turns.run(async () => {
      isWhole = await readRange(range, room()).catch((cause: unknown) => {
        throw unreadable(range, cause)
      })
    })
    return isWhole
  }

  #threadFor(files: readonly FileRanges[]): LoadThread | undefined {
    if (this.#thread?.isRunning === true) return this.#thread
    const nowMs = performance.now()
    if (fileAccess() === 'portable' || nowMs < this.#pausedUntilMs) return undefined
    if (nowMs >= this.#period.endMs) {
      this.#period = { endMs: nowMs + POOL_PERIOD_MS, count: 0, bytes: 0 }
    }
    const period = this.#period
    for (const { lengthBytes } of extentsOf(files)) {
      period.count += 1
      period.bytes += lengthBytes
    }
    if (period.count <= POOL_COUNT_MAX && period.bytes <= POOL_BYTES_MAX) return undefined
    this.#thread = new LoadThread(this.#script)
    return this.#thread
  }

  /** A load queues only a few extents at a time, so concurrent loads take turns. */
  async #loadInPool(extents: readonly Extent[]): Promise<boolean> {
    let areWhole = true
    const scratch = (this.#scratch ??= Buffer.allocUnsafeSlow(EXTENT_BYTES_MAX))
    const rest = extents.values()
    const readers = extents.slice(0, POOL_READS_MAX).map(async () => {
      for (const { file, position, lengthBytes, extraBytes } of rest) {
        const room = (): Buffer => scratch.subarray(0, lengthBytes + extraBytes)
        if (!(await this.copy({ path: file.path, position, lengthBytes }, room))) areWhole = false
      }
    })
    // No file may be open when the load has ended.
    await Promise.allSettled(readers)
    await Promise.all(readers)
    return areWhole
  }
}

/** Keeps the process alive only while it has loads. */
class LoadThread {
  isRunning = true
  readonly #worker: Worker
  readonly #pending = new Map<number, Deferred<LoadReport>>()
  readonly #idle: NodeJS.Timeout
  #lastId = 0

  constructor(script: URL) {
    this.#worker = startThread(script, storeThreadOptions('loader'), (failure) => {
      this.isRunning = false
      clearTimeout(this.#idle)
      for (const { reject } of this.#pending.values()) reject(failure ?? new Error('it has ended'))
    })
    this.#worker.on('message', (report: LoadReport) => this.#onReport(report))
    this.#idle = setTimeout(() => this.#endIfIdle(), IDLE_MS).unref()
  }

  /** @throws when the thread fails */
  load(files: readonly FileRanges[]): Promise<LoadReport> {
    const request: LoadRequest = { id: ++this.#lastId, files }
    const report = deferred<LoadReport>()
    this.#worker.postMessage(request)
    if (this.#pending.size === 0) this.#worker.ref()
    this.#pending.set(request.id, report)
    return report.promise
  }

  #onReport(report: LoadReport): void {
    this.#pending.get(report.id)!.resolve(report)
    this.#pending.delete(report.id)
    if (this.#pending.size > 0) return
    this.#worker.unref()
    this.#idle.refresh()
  }

  #endIfIdle(): void {
    if (this.#pending.size > 0) return
    this.isRunning = false
    void this.#worker.terminate()
  }
}

export const loader = new Loader()

async function readRange(range: ColdRange, target: Buffer): Promise<boolean> {
  const { path, position, lengthBytes } = range
  const fd = openSync(path, 'r')
  try {
    disableReadAhead(fd)
    for (let done = 0; done < lengthBytes; ) {
      const { bytesRead } = await readFile(fd, target, done, target.length - done, position + done)
      if (bytesRead === 0) return false
      done += bytesRead
    }
    return true
  } finally {
    closeSync(fd)
  }
}

function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0
}

export function unreadable(
  place: Pick<ColdRange, 'path' | 'position'>,
  cause: unknown,
): StoreError {
  const message = `cannot read ${place.path} at ${place.position}`
  return new StoreError('STORE_IO_FAILED', message, { cause })
}
