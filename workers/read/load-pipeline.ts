/**
 * The work of the loader's thread. It announces requests to the kernel, which starts them at once,
 * and then waits for the oldest. So one thread keeps many in flight.
 *
 *     short loads ─┬─ in turns ─▶ announced, in order ─▶ wait, map, verify ─▶ one report per load
 *     long loads ──┘
 */
import { describeError, systemErrorCode } from '../../engine/base/errors.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { KIB, MIB } from '../../engine/base/units.ts'
import { flawOf } from '../../engine/read/record-check.ts'
import { BLOCK_BYTES, DenseBlocks, type Extent, extentsOf, type FileRanges } from './load-plan.ts'

/** Also the most that a flush finds ahead of it in the disk's queue. */
export const IN_FLIGHT_COUNT_MAX = 64
export const IN_FLIGHT_BYTES_MAX = 2 * MIB
/** Includes the extents that wait for the request of another one. */
const WAITING_COUNT_MAX = 512
/** A turn covers a usual pull. */
const TURN_COUNT = 32
const TURN_BYTES = 512 * KIB
/** Such loads have every second turn, so a look-up does not wait behind all backlogs. */
const SHORT_COUNT_MAX = 2

export interface LoadRequest {
  readonly id: number
  readonly files: readonly FileRanges[]
}

export interface LoadFailure {
  readonly path: string
  readonly position: number
  readonly code: string | undefined
  readonly message: string
}

export interface LoadReport {
  readonly id: number
  /** Whether all ranges are records that are mapped and intact. */
  isVerified: boolean
  /** The first one. The other extents are loaded in spite of it. */
  failure?: LoadFailure
}

/** Each call may throw an error of the system. */
export interface Disk {
  open(path: string): number
  close(fd: number): void
  /** Starts to read a range into the page cache. */
  announce(fd: number, position: number, lengthBytes: number): void
  /** Returns when an extent is in memory. @returns false if the file ends before its end */
  wait(fd: number, extent: Extent): boolean
}

interface Job {
  readonly extents: readonly Extent[]
  readonly report: LoadReport
  announcedCount: number
  endedCount: number
}

interface Request {
  readonly job: Job
  readonly index: number
  readonly open: { readonly fd: number; requestCount: number }
  /** 0 when an earlier request covers the extent. */
  readonly lengthBytes: number
}

export class LoadPipeline {
  readonly #disk: Disk
  readonly #onReport: (report: LoadReport) => void
  readonly #dense = new DenseBlocks()
  readonly #short: Job[] = []
  readonly #long: Job[] = []
  readonly #inFlight: Request[] = []
  /** A file is open only while it has requests in flight, so none outlives its deletion. */
  readonly #files = new Map<string, Request['open']>()
  #inFlightCount = 0
  #inFlightBytes = 0
  #turn: { readonly job: Job; count: number; bytes: number } | undefined
  #wasShort = false

  constructor(disk: Disk, onReport: (report: LoadReport) => void) {
    this.#disk = disk
    this.#onReport = onReport
  }

  add({ id, files }: LoadRequest): void {
    const extents = extentsOf(files)
    const isVerified = files.every((file) => file.areRecords === true && file.mapped !== undefined)
    const job = { extents, report: { id, isVerified }, announcedCount: 0, endedCount: 0 }
    this.#dense.add(extents, performance.now())
    if (extents.length === 0) this.#onReport(job.report)
    else if (extents.length <= SHORT_COUNT_MAX) this.#short.push(job)
    else this.#long.push(job)
  }

  /** Fills the pipeline, and completes its oldest request. @returns false when there is none */
  step(): boolean {
    while (this.#hasRoom && (this.#turn ??= this.#nextTurn()) !== undefined) {
      const turn = this.#turn
      const { job } = turn
      turn.bytes += this.#announce(job)
      turn.count += 1
      const isLast = job.announcedCount === job.extents.length
      if (!isLast && turn.count < TURN_COUNT && turn.bytes < TURN_BYTES) continue
      this.#turn = undefined
      if (!isLast) this.#long.push(job)
    }
    const oldest = this.#inFlight.shift()
    if (oldest !== undefined) this.#complete(oldest)
    return oldest !== undefined
  }

  get #hasRoom(): boolean {
    if (this.#inFlight.length >= WAITING_COUNT_MAX) return false
    return this.#inFlightCount < IN_FLIGHT_COUNT_MAX && this.#inFlightBytes < IN_FLIGHT_BYTES_MAX
  }

  #nextTurn(): { job: Job; count: number; bytes: number } | undefined {
    this.#wasShort = this.#short.length > 0 && (!this.#wasShort || this.#long.length === 0)
    const job = (this.#wasShort ? this.#short : this.#long).shift()
    return job && { job, count: 0, bytes: 0 }
  }

  /** Announces the next extent of a job. @returns the number of bytes */
  #announce(job: Job): number {
    const index = job.announcedCount++
    const extent = job.extents[index]!
    const { path } = extent.file
    let open = this.#files.get(path)
    try {
      open ??= { fd: this.#disk.open(path), requestCount: 0 }
    } catch (error) {
      fail(job, extent, error)
      this.#end(job)
      return 0
    }
    if (open.requestCount++ === 0) this.#files.set(path, open)
    const lengthBytes = this.#request(open.fd, extent)
    this.#inFlight.push({ job, index, open, lengthBytes })
    this.#inFlightCount += Math.sign(lengthBytes)
    this.#inFlightBytes += lengthBytes
    return lengthBytes
  }

  /** @returns the number of bytes that the disk was asked for */
  #request(fd: number, extent: Extent): number {
    const nowMs = performance.now()
    if (this.#dense.covers(extent, nowMs)) return 0
    const lengthBytes = extent.lengthBytes + extent.extraBytes
    const block = this.#dense.take(extent, nowMs)
    if (block !== undefined) this.#disk.announce(fd, block, BLOCK_BYTES)
    this.#disk.announce(fd, extent.position, lengthBytes)
    return block === undefined ? lengthBytes : BLOCK_BYTES
  }

  #complete({ job, index, open, lengthBytes }: Request): void {
    const { extents, report } = job
    const extent = extents[index]!
    try {
      const isWhole = this.#disk.wait(open.fd, extent)
      report.isVerified &&= isWhole && areIntact(extent, extents[index - 1])
    } catch (error) {
      fail(job, extent, error)
    }
    this.#inFlightCount -= Math.sign(lengthBytes)
    this.#inFlightBytes -= lengthBytes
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

/** Verifies the records that end in an extent. */
function areIntact({ file, rangesEnd }: Extent, before: Extent | undefined): boolean {
  const { ranges } = file
  const memory = { bytes: file.mapped! }
  for (let index = before?.file === file ? before.rangesEnd : 0; index < rangesEnd; index += 2) {
    const record = { memory, start: ranges[index]!, lengthBytes: ranges[index + 1]! }
    if (flawOf(record) !== undefined) return false
  }
  return true
}
