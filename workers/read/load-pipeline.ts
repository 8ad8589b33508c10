/**
 * The work of the loader's thread. It announces requests to the kernel, which starts them at once,
 * and then waits for a batch of the oldest. So one thread keeps many in flight.
 *
 *     loads ─▶ in turns ─▶ announced, in order ─▶ wait, map, verify ─▶ one report per load
 */
import { cachedViewOf } from '../../engine/base/data-view.ts'
import { describeError, systemErrorCode } from '../../engine/base/errors.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { flawOf, isRegionIntact, prefetchRecord } from '../../engine/read/record-check.ts'
import { BLOCK_BYTES, DenseBlocks, type Sweep } from './dense-blocks.ts'
import {
  DiskLimits,
  type EndedRequest,
  type Flushes,
  IN_FLIGHT_BYTES_MAX,
  IN_FLIGHT_COUNT_MAX,
} from './disk-limits.ts'
import { type Extent, extentsOf, type FileRanges } from './load-plan.ts'
import { LoadTurns } from './load-turns.ts'

/** Includes the extents that wait for the request of another one. */
const WAITING_COUNT_MAX = 512
/** Waiting for each request by itself would cost a thread switch, as much as the request does. */
const BATCH_COUNT = IN_FLIGHT_COUNT_MAX / 4
const BATCH_BYTES = IN_FLIGHT_BYTES_MAX / 4

/** Shared words that the thread writes, see `load-thread.ts`. Both are 0 until it has started. */
export const LoadWord = { STEP_COUNT: 0, THREAD_ID: 1 } as const

export interface LoadRequest {
  readonly id: number
  readonly files: readonly FileRanges[]
  /** @default none is expected */
  readonly flushes?: Flushes | undefined
}

export interface LoadFailure {
  readonly path: string
  readonly position: number
  readonly code: string | undefined
  readonly message: string
}

export interface LoadReport {
  readonly id: number
  /** Whether all ranges are mapped, and have passed their checks. */
  isVerified: boolean
  /** Whether a file ends before one of its ranges does. */
  isShort?: boolean
  /** Nothing was read: regions are a guess, for which a slow disk has no bandwidth to spare. */
  isDeclined?: boolean
  /** The first one. The other extents are loaded in spite of it. */
  failure?: LoadFailure
}

export interface DiskRange {
  readonly fd: number
  /** See {@link FileRanges}. */
  readonly mapped: Buffer | undefined
  readonly position: number
  readonly lengthBytes: number
}

export interface Disk {
  /** @throws an error of the system */
  open(path: string): number
  close(fd: number): void
  /** A hint whether a range is in memory. */
  has(range: DiskRange): boolean
  /** Starts to read ranges into the page cache. */
  announce(ranges: readonly DiskRange[]): void
  /** Like {@link announce}, for a long range that continues what was announced before. */
  sweep(range: DiskRange & Sweep): void
  /** Returns when ranges are in memory and mapped. @returns false if that has failed for any */
  map(ranges: readonly DiskRange[]): boolean
  /**
   * Returns when a range is in memory.
   * @returns false if the file ends before it does
   * @throws an error of the system
   */
  read(range: DiskRange): boolean
}

interface Job {
  readonly extents: readonly Extent[]
  readonly report: LoadReport
  announcedCount: number
  endedCount: number
}

interface Request extends DiskRange, EndedRequest {
  readonly job: Job
  readonly index: number
  readonly open: { readonly fd: number; requestCount: number }
}

interface Round {
  readonly startMs: number
  readonly count: number
}

export class LoadPipeline {
  readonly #disk: Disk
  readonly #onReport: (report: LoadReport) => void
  readonly #limits = new DiskLimits()
  readonly #dense = new DenseBlocks(this.#limits)
  readonly #turns = new LoadTurns<Job>()
  readonly #inFlight: Request[] = []
  /** A file is open only while it has requests in flight, so none outlives its deletion. */
  readonly #files = new Map<string, Request['open']>()
  #unannounced: DiskRange[] = []
  #inFlightCount = 0
  #inFlightBytes = 0
  /** Set while the requests in flight are a round of `request-probe.ts`. */
  #round: Round | undefined

  constructor(disk: Disk, onReport: (report: LoadReport) => void) {
    this.#disk = disk
    this.#onReport = onReport
  }

  add({ id, files, flushes }: LoadRequest): void {
    const extents = extentsOf(files)
    const isVerified = files.every((file) => file.checks !== undefined && file.mapped !== undefined)
    const job = { extents, report: { id, isVerified }, announcedCount: 0, endedCount: 0 }
    const nowMs = performance.now()
    this.#limits.flushes = flushes
    this.#limits.update(nowMs)
    if (files[0]?.checks === 'regions' && !this.#limits.hasBandwidthToSpare) {
      return this.#onReport({ id, isVerified: false, isDeclined: true })
    }
    this.#dense.add(extents, nowMs)
    if (extents.length === 0) this.#onReport(job.report)
    else this.#turns.add(job)
  }

  /** Fills the pipeline, and completes its oldest requests. @returns false when there are none */
  step(): boolean {
    const startMs = performance.now()
    this.fill(startMs)
    const batch = this.#takeBatch()
    if (batch.length === 0) return false
    const isBusy = this.#limits.isBusy(this.#inFlightCount, this.#inFlightBytes)
    const areMapped = this.#disk.map(batch)
    let endMs = performance.now()
    for (const request of batch) this.#complete(request, areMapped)
    // Otherwise each request has waited by itself.
    if (!areMapped) endMs = performance.now()
    if (this.#round !== undefined) this.#endRound(this.#round, endMs)
    else if (isBusy) this.#limits.note(batch, endMs - startMs, endMs)
    this.#dense.review(endMs)
    return true
  }

  /** Starts requests, and waits for none. */
  fill(nowMs: number): void {
    const { probe } = this.#limits
    if (probe.isDue && this.#inFlight.length === 0) this.#startRound(nowMs)
    while (!probe.isDue) {
      const job = this.#nextJob()
      if (job === undefined) break
      this.#turns.noteStart(this.#start(job, false, nowMs))
    }
    this.#announce()
  }

  /** Loads that continue with a larger extent pass their turn, or they would show the bandwidth. */
  #startRound(startMs: number): void {
    const { probe, requestBytes } = this.#limits
    const bytesMax = Math.max(probe.extentBytes, requestBytes / 2)
    for (let job = this.#nextJob(); job !== undefined; job = this.#nextJob()) {
      if (job.extents[job.announcedCount]!.lengthBytes > bytesMax) this.#turns.pass()
      else this.#turns.noteStart(this.#start(job, true, startMs))
    }
    const havePassed = this.#turns.resume()
    if (this.#unannounced.length > 0) this.#round = { startMs, count: this.#missingCount }
    else if (havePassed) probe.postpone()
  }

  /** Loads also have records that others have brought into memory. */
  get #missingCount(): number {
    return this.#unannounced.filter((range) => !this.#disk.has({ ...range, lengthBytes: 1 })).length
  }

  #endRound({ count, startMs }: Round, nowMs: number): void {
    if (this.#inFlight.length > 0) return
    this.#round = undefined
    this.#limits.noteRound(count, nowMs - startMs, nowMs)
  }

  /** @returns undefined if there is no room, or no extent left */
  #nextJob(): Job | undefined {
    return this.#hasRoom ? this.#turns.open() : undefined
  }

  #announce(): void {
    if (this.#unannounced.length === 0) return
    this.#disk.announce(this.#unannounced)
    this.#unannounced = []
  }

  /**
   * It ends with a load, whose report must not wait for the requests of others. In a sweep, most
   * extents have no request, and any number of those may follow.
   */
  #takeBatch(): Request[] {
    const isSweeping = this.#limits.sweepBytes > 0
    let [count, bytes] = [0, 0]
    for (const { job, index, lengthBytes, askedBytes } of this.#inFlight) {
      if (count >= BATCH_COUNT && (askedBytes > 0 || !isSweeping)) break
      count += 1
      bytes += lengthBytes
      if (bytes >= BATCH_BYTES || index === job.extents.length - 1) break
    }
    return this.#inFlight.splice(0, count)
  }

  get #hasRoom(): boolean {
    if (this.#inFlight.length >= WAITING_COUNT_MAX) return false
    const { inFlightBytesMax, inFlightCountMax } = this.#limits
    return this.#inFlightCount < inFlightCountMax && this.#inFlightBytes < inFlightBytesMax
  }

  /** Takes the next extent of a job. @returns the number of bytes that the disk is asked for */
  #start(job: Job, isProbe: boolean, nowMs: number): number {
    const index = job.announcedCount++
    const extent = job.extents[index]!
    const { path, mapped } = extent.file
    let open = this.#files.get(path)
    try {
      open ??= { fd: this.#disk.open(path), requestCount: 0 }
    } catch (error) {
      fail(job, extent, error)
      this.#end(job)
      return 0
    }
    if (open.requestCount++ === 0) this.#files.set(path, open)
    const { fd } = open
    const { position, lengthBytes } = extent
    const askedBytes = this.#ask(fd, extent, isProbe, nowMs)
    const holeCount = askedBytes >= BLOCK_BYTES ? this.#dense.holeCountAt(extent, nowMs) : 0
    this.#inFlight.push({
      fd,
      mapped,
      position,
      lengthBytes,
      job,
      index,
      open,
      askedBytes,
      holeCount,
    })
    this.#inFlightCount += Math.sign(askedBytes)
    this.#inFlightBytes += askedBytes
    return askedBytes
  }

  #ask(fd: number, extent: Extent, isProbe: boolean, nowMs: number): number {
    if (this.#dense.takeAlone(extent, isProbe, nowMs)) return this.#askForExtent(fd, extent)
    this.#checkOldBlock(fd, extent, nowMs)
    if (this.#dense.covers(extent, nowMs))
      return this.#sweep(fd, extent, this.#dense.lead(extent, nowMs))
    const takenBytes = this.#askForBlocks(fd, extent, nowMs)
    if (takenBytes === 0) return this.#askForExtent(fd, extent)
    if (!this.#dense.covers(extent, nowMs)) this.#askForExtent(fd, extent)
    return takenBytes
  }

  #askForExtent(fd: number, extent: Extent): number {
    const lengthBytes = extent.lengthBytes + extent.extraBytes
    const { file, position } = extent
    this.#unannounced.push({ fd, mapped: file.mapped, position, lengthBytes })
    return lengthBytes
  }

  /** Without a request, the pages of an evicted block would be read one after the other. */
  #checkOldBlock(fd: number, extent: Extent, nowMs: number): void {
    if (!this.#dense.isDoubtful(extent, nowMs)) return
    const { file, position } = extent
    const isThere = this.#disk.has({ fd, mapped: file.mapped, position, lengthBytes: 1 })
    if (!isThere) this.#dense.release(extent, nowMs)
  }

  /** @returns the size of the whole blocks that are read for an extent */
  #askForBlocks(fd: number, extent: Extent, nowMs: number): number {
    const sweptBytes = this.#sweep(fd, extent, this.#dense.sweep(extent, nowMs))
    if (sweptBytes > 0) return sweptBytes
    const position = this.#dense.take(extent, nowMs)
    if (position === undefined) return 0
    this.#unannounced.push({ fd, mapped: extent.file.mapped, position, lengthBytes: BLOCK_BYTES })
    return BLOCK_BYTES
  }

  /** @returns its size */
  #sweep(fd: number, { file }: Extent, sweep: Sweep | undefined): number {
    if (sweep === undefined) return 0
    this.#announce()
    this.#disk.sweep({ fd, mapped: file.mapped, ...sweep })
    return sweep.lengthBytes
  }

  #complete(request: Request, isMapped: boolean): void {
    const { job, index, open, askedBytes } = request
    const { extents, report } = job
    const extent = extents[index]!
    try {
      const isWhole = isMapped || this.#disk.read(request)
      if (!isWhole) report.isShort = true
      report.isVerified &&= isWhole && areIntact(extent, extents[index - 1])
    } catch (error) {
      this.#limits.noteFailure()
      fail(job, extent, error)
    }
    this.#inFlightCount -= Math.sign(askedBytes)
    this.#inFlightBytes -= askedBytes
    if (--open.requestCount === 0) {
      this.#files.delete(extent.file.path)
      this.#disk.close(open.fd)
    }
    this.#end(job)
  }

  #end(job: Job): void {
    if (++job.endedCount === job.extents.length) this.#onReport(job.report)
  }
}

/** No further record of the job is verified, since the mapping of a bad sector is fatal. */
function fail({ report }: Job, { file: { path }, position }: Extent, error: unknown): void {
  report.isVerified = false
  report.failure ??= { path, position, code: systemErrorCode(error), message: describeError(error) }
}

/** Verifies the ranges that end in an extent. */
function areIntact({ file, rangesEnd }: Extent, before: Extent | undefined): boolean {
  const { ranges } = file
  const memory = { bytes: file.mapped! }
  const log = cachedViewOf(memory.bytes)
  const first = before?.file === file ? before.rangesEnd : 0
  for (let index = first; index < rangesEnd; index += 2) {
    prefetchRecord(log, ranges[index]!, ranges[index + 1]!)
  }
  for (let index = first; index < rangesEnd; index += 2) {
    const range = { memory, start: ranges[index]!, lengthBytes: ranges[index + 1]! }
    const isIntact = file.checks === 'regions' ? isRegionIntact(range) : flawOf(range) === undefined
    if (!isIntact) return false
  }
  return true
}
