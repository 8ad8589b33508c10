/**
 * Reads the log ahead by position, when the queues that catch up want much of it between them. The
 * loader then maps and verifies each region once and in order, and needs no lists of records.
 *
 *     regions:  … ████████████▓▓▓▓▓▓▓▓▓▓▓▓▒▒▒▒▒▒▒▒▒▒▒▒ …
 *                 └─ behind ─┘└─ a read ─┘└─ ahead ──┘
 *
 * - A wide read spans regions, as with hundreds of queues, whose own windows would have no room. If
 *   such reads have made its span dense, that of its queue's next read is loaded, and for a fast
 *   reader that of one more. Nothing is loaded for the reads that a backlog no longer has. On a
 *   disk that is known to be fast, a read counts as soon as it misses, and gets its own span too.
 * - A narrow read has a window of its own, which guesses nothing. This one saves only CPU time, so
 *   it takes over after a run of full regions that were read in quick succession, and only as far
 *   as the queue's units show that its records continue without a gap.
 *
 * Like the windows of queues, this only saves time, and may be dropped at any moment.
 */
import { usableMemory } from '../base/host.ts'
import { performance } from '../base/real-timers.ts'
import { KIB, MIB, PAGE_BYTES } from '../base/units.ts'
import { within } from '../base/within.ts'
import type { ReadableQueue } from '../queue/readable-queue.ts'
import type { LogRange } from './log-span.ts'
import type { QueueRecords } from './queue-records.ts'
import { RESIDENT_MS, type RecordList } from './read-windows.ts'
import { MARGIN_BYTES } from './record-check.ts'
import { CACHED_MS } from './resident-blocks.ts'

export const REGION_BYTES = 4 * MIB
/** Loads overlap, so that their verified parts adjoin. */
export const REGION_LOAD_BYTES = REGION_BYTES + 2 * MARGIN_BYTES
/** A wider read gets nothing: what is loaded for it might be evicted before it is used. */
const SPAN_BYTES_MAX = Math.min(256 * MIB, usableMemory() / 16)
/** Regions of one load. They are reported together. */
const LOAD_COUNT_MAX = 4
/** Half a block of the loader, which reads a block whole when that has many wanted records. */
const CELL_BYTES = 256 * KIB
const FULL_BYTES = (REGION_BYTES * 7) / 8
/** Reads at this interval would often wait if only one span were loaded ahead. */
const FAST_READ_MS = RESIDENT_MS / 4
/**
 * For narrow reads: such a run, and the regions that are loaded after it. They are used well before
 * their trust ends. The time asks for about 80 MB/s, which a slow CPU also reaches with lists.
 * Whether the disk is fast enough is the loader's decision.
 */
const RUN_COUNT = 2
const RUN_MS = RESIDENT_MS / 8
const AHEAD_COUNT = 4
/** Lists of larger messages cost little per byte. */
const NARROW_MESSAGE_BYTES_MAX = 8 * KIB
/** The loader declines all loads on a slow disk. Elsewhere, those at the end of a segment fail. */
const FAILED_COUNT_MAX = 2
/** All is forgotten after such a pause, and at this age. */
const PAUSE_MS = 2 * CACHED_MS
const AGE_MS_MAX = 5_000

/**
 * Brings {@link REGION_LOAD_BYTES} from each offset into memory, unless the disk is slow. It never
 * rejects: the next read of a missing record reports why.
 * @param isGuess whether those in memory are left out. Otherwise reads wait for their verification.
 * @returns the offsets of those that are now mapped, and intact between their margins; undefined
 *   if none needs a load
 */
export type LoadRegions = (
  offsets: readonly number[],
  isGuess: boolean,
) => Promise<readonly number[]> | undefined

/** The physical offset of a message; undefined if it has no unit, or that is not in memory. */
export type LocateMessage = (queue: ReadableQueue, queueOffset: number) => number | undefined

class Region {
  /** What wide reads have wanted, with a further page for the CPU time of listing each record. */
  wideBytes = 0
  /** A bit for each cell in which one of those records begins, and the size of these cells. */
  cells = 0
  cellBytes = 0
  /** What narrow reads have wanted, as if the records of a read were spread evenly. */
  narrowBytes = 0
  narrowMs = 0
  isRequested = false
  /** Until its load has ended, or has taken so long that its result would be out of date. */
  pending: Promise<unknown> | undefined
  /** Until then, its records are known to be intact and in memory. */
  residentUntilMs = 0
}

/** The part of the log that a read spans. */
interface Read {
  readonly start: number
  readonly end: number
  /** How many such reads its queue has left. */
  readonly restCount: number
  readonly atMs: number
}

export class SharedWindow {
  readonly #load: LoadRegions
  readonly #locate: LocateMessage
  /** By their numbers. */
  #regions = new Map<number, Region>()
  /** The foremost of each queue, so that further groups do not count. */
  readonly #lastReads = new Map<ReadableQueue, Read>()
  #pendingCount = 0
  #beganMs = 0
  #usedMs = 0
  /** The latest `residentUntilMs`. */
  #trustedUntilMs = 0
  /** Loads in a row that have verified nothing. Infinite at first, and after one that was late. */
  #failedCount = Number.POSITIVE_INFINITY

  constructor(load: LoadRegions, locate: LocateMessage) {
    this.#load = load
    this.#locate = locate
  }

  get isLoading(): boolean {
    return this.#pendingCount > 0
  }

  /** @param recentOffset the log from here on is in memory */
  note(queue: ReadableQueue, records: QueueRecords, recentOffset: number): void {
    const { spans, totalBytes, messageCount, maxOffset, nextBeginOffset } = records
    if (messageCount < 2) return
    const start = spans[0]!.physicalOffset
    const end = spans.at(-1)!.physicalOffset + spans.at(-1)!.lengthBytes
    const spanBytes = end - start
    if (spanBytes > SPAN_BYTES_MAX || end >= recentOffset) return
    const isWide = spanBytes >= REGION_BYTES
    if (!isWide && totalBytes > messageCount * NARROW_MESSAGE_BYTES_MAX) return
    const restCount = (maxOffset - nextBeginOffset) / messageCount
    const read = { start, end, restCount, atMs: performance.now() }
    const before = this.#advance(queue, read)
    if (before === 'behind') return
    if (!isWide) {
      this.#noteNarrow(read, totalBytes)
      return this.#requestInRun(queue, read, records)
    }
    for (const { physicalOffset, lengthBytes } of spans) this.#noteWide(physicalOffset, lengthBytes)
    this.#requestAfter(read, before)
  }

  /**
   * Notes a read that has missed records.
   * @param found its records before those
   * @param maxOffset of its queue
   * @returns the load that it should wait for, instead of loading them itself
   */
  noteMiss(
    queue: ReadableQueue,
    found: readonly LogRange[],
    missed: RecordList,
    maxOffset: number,
  ): Promise<unknown> | undefined {
    const { records, physicalEnd: end, endOffset, isUnfiltered } = missed
    const [start, lastOffset] = [found[0]?.physicalOffset ?? records[0]!, records.at(-2)!]
    const isWide = lastOffset - start >= REGION_BYTES && end - start <= SPAN_BYTES_MAX
    if (!this.#isDiskFast || !isUnfiltered || !isWide) return undefined
    const restCount = (maxOffset - endOffset) / (found.length + records.length / 2)
    const read = { start, end, restCount, atMs: performance.now() }
    const before = this.#advance(queue, read)
    if (before !== 'behind') {
      for (const one of found) this.#noteWide(one.physicalOffset, one.lengthBytes)
      for (let at = 0; at < records.length; at += 2) this.#noteWide(records[at]!, records[at + 1]!)
      if (this.#isDense(read)) this.#request(regionOf(start), regionOf(lastOffset), false)
      this.#requestAfter(read, before)
    }
    return this.covers(records[0]!, read.atMs) ? this.awaitedAt(start, lastOffset) : undefined
  }

  /** Whether the log at an offset was verified a moment ago, or is on its way. */
  covers(physicalOffset: number, nowMs: number): boolean {
    if (nowMs - this.#usedMs >= PAUSE_MS) return false
    const region = this.#regions.get(regionOf(physicalOffset))
    return region !== undefined && (region.pending !== undefined || nowMs < region.residentUntilMs)
  }

  /**
   * The load that a read should wait for, if it is wide. Otherwise both would verify its records,
   * and the read would take CPU time from a loader that is late already.
   * @param firstOffset of its first record
   * @param lastOffset of its last one
   */
  awaitedAt(firstOffset: number, lastOffset: number): Promise<unknown> | undefined {
    if (lastOffset - firstOffset < REGION_BYTES) return undefined
    return this.#regions.get(regionOf(lastOffset - MARGIN_BYTES))?.pending
  }

  /** How far the records from an offset on are intact and in memory. At most that offset if not. */
  verifiedEnd(physicalOffset: number, nowMs: number): number {
    if (!this.#trustsAny(nowMs)) return 0
    let number = regionOf(physicalOffset - MARGIN_BYTES)
    while (nowMs < (this.#regions.get(number)?.residentUntilMs ?? 0)) number += 1
    return number * REGION_BYTES + MARGIN_BYTES
  }

  /** Where to ask again, if {@link verifiedEnd} has not vouched for an offset. */
  unverifiedEnd(physicalOffset: number, nowMs: number): number {
    if (!this.#trustsAny(nowMs)) return Number.POSITIVE_INFINITY
    return (regionOf(physicalOffset - MARGIN_BYTES) + 1) * REGION_BYTES + MARGIN_BYTES
  }

  /** Loads that are in progress then report to the old regions. */
  clear(): void {
    this.#regions = new Map()
    this.#lastReads.clear()
  }

  get #isDiskFast(): boolean {
    return this.#failedCount <= FAILED_COUNT_MAX
  }

  #trustsAny(nowMs: number): boolean {
    return nowMs < this.#trustedUntilMs && nowMs - this.#usedMs < PAUSE_MS
  }

  /** Makes a read the foremost of its queue, unless it is behind. @returns the one before it */
  #advance(queue: ReadableQueue, read: Read): Read | undefined | 'behind' {
    this.#expire(read.atMs)
    const before = this.#lastReads.get(queue)
    if (before !== undefined && read.start < before.end) return 'behind'
    this.#lastReads.set(queue, read)
    return before
  }

  #noteWide(physicalOffset: number, lengthBytes: number): void {
    const number = regionOf(physicalOffset)
    const region = this.#regionAt(number)
    const cell = 1 << ((physicalOffset - number * REGION_BYTES) / CELL_BYTES)
    if ((region.cells & cell) === 0) region.cellBytes += Math.max(lengthBytes, CELL_BYTES)
    region.cells |= cell
    region.wideBytes += lengthBytes + PAGE_BYTES
  }

  #requestAfter(read: Read, before: Read | undefined): void {
    const { start, end, restCount, atMs } = read
    // The first queue to reach a span finds only the one before it dense.
    if (restCount === 0 || !((before && this.#isDense(before)) || this.#isDense(read))) return
    // One long span may only be the gap between two bursts.
    const spanBytes = Math.min(end - start, before ? before.end - before.start : SPAN_BYTES_MAX)
    const isFast = before !== undefined && atMs - before.atMs < FAST_READ_MS
    const aheadBytes = Math.min(spanBytes * Math.min(isFast ? 2 : 1, restCount), SPAN_BYTES_MAX)
    this.#request(regionOf(end), regionOf(end + aheadBytes) + 1)
  }

  #noteNarrow({ start, end, atMs }: Read, totalBytes: number): void {
    const [first, last] = [regionOf(start), regionOf(end)]
    const share = first === last ? 1 : (last * REGION_BYTES - start) / (end - start)
    const region = this.#regionAt(first)
    region.narrowBytes += share * totalBytes
    region.narrowMs = atMs
    if (last > first) this.#regionAt(last).narrowBytes += (1 - share) * totalBytes
  }

  #requestInRun(queue: ReadableQueue, { start, end, atMs }: Read, records: QueueRecords): void {
    const last = regionOf(end) + AHEAD_COUNT
    if (this.#regions.get(last)?.isRequested === true) return
    // Other queues may still be in the region before this one.
    if (!this.#endsRun(regionOf(start) - 2, atMs)) return
    const { messageCount, nextBeginOffset, maxOffset } = records
    const aheadCount = (messageCount * ((last + 1 / 2) * REGION_BYTES - end)) / (end - start)
    const queueOffset = Math.min(nextBeginOffset + Math.floor(aheadCount), maxOffset - 1)
    const reached = regionOf(this.#locate(queue, queueOffset) ?? Number.POSITIVE_INFINITY)
    if (reached <= last + 1) this.#request(regionOf(end) + 1, Math.min(reached, last))
  }

  /**
   * Whether half of a span is wanted. An eighth suffices for scattered messages of 1 KiB, since the
   * disk would read all of it anyway. Bursts count only with their cells.
   */
  #isDense({ start, end }: Read): boolean {
    const [first, last] = [regionOf(start), regionOf(end)]
    let bytes = 0
    for (let number = first; number < last; number += 1) {
      const region = this.#regions.get(number)
      if (region !== undefined) bytes += Math.min(region.wideBytes, region.cellBytes)
    }
    return bytes > 0 && 2 * bytes >= (last - first) * REGION_BYTES
  }

  #endsRun(last: number, nowMs: number): boolean {
    for (let number = last - RUN_COUNT + 1; number <= last; number += 1) {
      const region = this.#regions.get(number)
      if (region === undefined || region.narrowBytes < FULL_BYTES) return false
      if (nowMs - region.narrowMs >= RUN_MS) return false
    }
    return true
  }

  #request(first: number, last: number, isGuess = true): void {
    const offsets: number[] = []
    for (let number = first; number <= last; number += 1) {
      const region = this.#regionAt(number)
      if (!region.isRequested) offsets.push(number * REGION_BYTES)
      region.isRequested = true
    }
    for (let at = 0; at < offsets.length; at += LOAD_COUNT_MAX) {
      this.#start(offsets.slice(at, at + LOAD_COUNT_MAX), isGuess)
    }
  }

  #start(offsets: readonly number[], isGuess: boolean): void {
    // The trust counts from the start, because many regions may take seconds.
    const untilMs = performance.now() + RESIDENT_MS
    const load = this.#load(offsets, isGuess)
    if (load === undefined) return
    const regions = offsets.map((offset) => this.#regionAt(regionOf(offset)))
    const pending = within(RESIDENT_MS, load).then((verified) => {
      this.#failedCount += verified === undefined ? Number.POSITIVE_INFINITY : 1
      for (const offset of verified ?? []) {
        regions[offsets.indexOf(offset)]!.residentUntilMs = untilMs
        this.#trustedUntilMs = Math.max(this.#trustedUntilMs, untilMs)
        this.#failedCount = 0
      }
      for (const region of regions) region.pending = undefined
      this.#pendingCount -= 1
    })
    for (const region of regions) region.pending = pending
    this.#pendingCount += 1
  }

  #regionAt(number: number): Region {
    let region = this.#regions.get(number)
    if (region === undefined) this.#regions.set(number, (region = new Region()))
    return region
  }

  #expire(nowMs: number): void {
    if (nowMs - this.#usedMs >= PAUSE_MS || nowMs - this.#beganMs >= AGE_MS_MAX) {
      this.clear()
      this.#beganMs = nowMs
    }
    this.#usedMs = nowMs
  }
}

function regionOf(physicalOffset: number): number {
  return Math.floor(physicalOffset / REGION_BYTES)
}
