/**
 * Reads the log ahead by position, when the queues that catch up want most of it between them. The
 * loader then maps and verifies each region once and in order, and needs no lists of records.
 *
 *     regions:  … ████████████▓▓▓▓▓▓▓▓▓▓▓▓▒▒▒▒▒▒▒▒▒▒▒▒ …
 *                 └─ behind ─┘└─ a read ─┘└─ ahead ──┘
 *
 * - A wide read spans regions, as with hundreds of queues, whose own windows would have no room. If
 *   such reads have made its beginning dense, the span of its queue's next read is loaded, and for
 *   a fast reader that of one more. Nothing is loaded for the reads that a backlog no longer has.
 * - A narrow read has a window of its own, which guesses nothing. This one saves only CPU time, so
 *   it takes over after a run of full regions that were read in quick succession.
 *
 * Like the windows of queues, this only saves time, and may be dropped at any moment.
 */
import { usableMemory } from '../base/host.ts'
import { performance } from '../base/real-timers.ts'
import { KIB, MIB } from '../base/units.ts'
import { within } from '../base/within.ts'
import type { ReadableQueue } from '../queue/readable-queue.ts'
import type { QueueRecords } from './queue-records.ts'
import { RESIDENT_MS } from './read-windows.ts'
import { MARGIN_BYTES } from './record-check.ts'
import { CACHED_MS } from './resident-blocks.ts'

export const REGION_BYTES = 4 * MIB
/** Loads overlap, so that their verified parts adjoin. */
export const REGION_LOAD_BYTES = REGION_BYTES + 2 * MARGIN_BYTES
/** A wider read gets nothing: what is loaded for it might be evicted before it is used. */
const SPAN_BYTES_MAX = Math.min(256 * MIB, usableMemory() / 16)
/** Regions of one load. They are reported together. */
const LOAD_COUNT_MAX = 4
/** So at most half of what is loaded is not wanted. */
const DENSE_BYTES = REGION_BYTES / 2
const FULL_BYTES = (REGION_BYTES * 7) / 8
/** Reads at this interval would often wait if only one span were loaded ahead. */
const FAST_READ_MS = RESIDENT_MS / 4
/**
 * For narrow reads: such a run, and the regions that are loaded after it. They are used well before
 * their trust ends. The time asks for about 80 MB/s, which a slow CPU also reaches with lists.
 * Whether the disk is fast enough is the loader's decision.
 */
const RUN_COUNT = 8
const RUN_MS = RESIDENT_MS / 2
const AHEAD_COUNT = 4
/** Lists of larger messages cost little per byte. */
const NARROW_MESSAGE_BYTES_MAX = 8 * KIB
/** All is forgotten after such a pause, and at this age. */
const PAUSE_MS = 2 * CACHED_MS
const AGE_MS_MAX = 5_000

/**
 * Brings {@link REGION_LOAD_BYTES} from each offset into memory, unless they are there or the disk
 * is slow. It never rejects: the next read of a missing record reports why.
 * @returns the offsets of those that are now mapped, and intact between their margins; undefined
 *   if none needs a load
 */
export type LoadRegions = (offsets: readonly number[]) => Promise<readonly number[]> | undefined

class Region {
  /** What each kind of read has wanted, as if the records of a read were spread evenly. */
  wideBytes = 0
  narrowBytes = 0
  narrowMs = 0
  isRequested = false
  /** Until its load has ended, or has taken so long that its result would be out of date. */
  pending: Promise<unknown> | undefined
  /** Until then, its records are known to be intact and in memory. */
  residentUntilMs = 0
}

/** The part of the log that a read spans, and the size of its records. */
interface Read {
  readonly start: number
  readonly end: number
  readonly totalBytes: number
  /** How many such reads its queue has left. */
  readonly restCount: number
  readonly atMs: number
}

export class SharedWindow {
  readonly #load: LoadRegions
  /** By their numbers. */
  #regions = new Map<number, Region>()
  /** The foremost of each queue, so that further groups do not count. */
  readonly #lastReads = new Map<ReadableQueue, Read>()
  #pendingCount = 0
  #beganMs = 0
  #usedMs = 0

  constructor(load: LoadRegions) {
    this.#load = load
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
    const nowMs = performance.now()
    this.#expire(nowMs)
    const before = this.#lastReads.get(queue)
    if (before !== undefined && start < before.end) return
    const restCount = (maxOffset - nextBeginOffset) / messageCount
    const read = { start, end, totalBytes, restCount, atMs: nowMs }
    this.#lastReads.set(queue, read)
    if (isWide) this.#noteWide(read, before)
    else this.#noteNarrow(read)
  }

  /** Whether the log at an offset was verified a moment ago, or is on its way. */
  covers(physicalOffset: number, nowMs: number): boolean {
    if (nowMs - this.#usedMs >= PAUSE_MS) return false
    const region = this.#regions.get(regionOf(physicalOffset))
    return region !== undefined && (region.pending !== undefined || nowMs < region.residentUntilMs)
  }

  /**
   * The load that a read should wait for, if the last one of its queue was wide. Otherwise both
   * would verify its records, and the read would take CPU time from a loader that is late already.
   * @param physicalOffset of its last record
   */
  awaitedAt(queue: ReadableQueue, physicalOffset: number): Promise<unknown> | undefined {
    const before = this.#lastReads.get(queue)
    if (before === undefined || before.end - before.start < REGION_BYTES) return undefined
    return this.#regions.get(regionOf(physicalOffset - MARGIN_BYTES))?.pending
  }

  /** How far the records from an offset on are intact and in memory. At most that offset if not. */
  verifiedEnd(physicalOffset: number, nowMs: number): number {
    if (nowMs - this.#usedMs >= PAUSE_MS) return 0
    let number = regionOf(physicalOffset - MARGIN_BYTES)
    while (nowMs < (this.#regions.get(number)?.residentUntilMs ?? 0)) number += 1
    return number * REGION_BYTES + MARGIN_BYTES
  }

  /** Loads that are in progress then report to the old regions. */
  clear(): void {
    this.#regions = new Map()
    this.#lastReads.clear()
  }

  #noteWide({ start, end, totalBytes, restCount, atMs }: Read, before: Read | undefined): void {
    const [first, last] = [regionOf(start), regionOf(end)]
    const bytes = (totalBytes * REGION_BYTES) / (end - start)
    for (let number = first; number < last; number += 1) this.#regionAt(number).wideBytes += bytes
    // The last region of a read gets its share from the next one.
    const passed = regionOf(before?.end ?? start) - 1
    if (restCount === 0 || !(this.#isDense(first) || this.#isDense(passed))) return
    // One long span may only be the gap between two bursts.
    const spanBytes = Math.min(end - start, before ? before.end - before.start : SPAN_BYTES_MAX)
    const isFast = before !== undefined && atMs - before.atMs < FAST_READ_MS
    const aheadBytes = Math.min(spanBytes * Math.min(isFast ? 2 : 1, restCount), SPAN_BYTES_MAX)
    this.#request(last, regionOf(end + aheadBytes) + 1)
  }

  #noteNarrow({ start, end, totalBytes, atMs }: Read): void {
    const [first, last] = [regionOf(start), regionOf(end)]
    const share = first === last ? 1 : (last * REGION_BYTES - start) / (end - start)
    const region = this.#regionAt(first)
    region.narrowBytes += share * totalBytes
    region.narrowMs = atMs
    if (last > first) this.#regionAt(last).narrowBytes += (1 - share) * totalBytes
    // Other queues may still be in the region before this one.
    if (this.#endsRun(first - 2, atMs)) this.#request(last + 1, last + AHEAD_COUNT)
  }

  #isDense(number: number): boolean {
    return this.#regionAt(number).wideBytes >= DENSE_BYTES
  }

  #endsRun(last: number, nowMs: number): boolean {
    for (let number = last - RUN_COUNT + 1; number <= last; number += 1) {
      const region = this.#regions.get(number)
      if (region === undefined || region.narrowBytes < FULL_BYTES) return false
      if (nowMs - region.narrowMs >= RUN_MS) return false
    }
    return true
  }

  #request(first: number, last: number): void {
    const offsets: number[] = []
    for (let number = first; number <= last; number += 1) {
      const region = this.#regionAt(number)
      if (!region.isRequested) offsets.push(number * REGION_BYTES)
      region.isRequested = true
    }
    for (let at = 0; at < offsets.length; at += LOAD_COUNT_MAX) {
      this.#start(offsets.slice(at, at + LOAD_COUNT_MAX))
    }
  }

  #start(offsets: readonly number[]): void {
    // The trust counts from the start, because many regions may take seconds.
    const untilMs = performance.now() + RESIDENT_MS
    const load = this.#load(offsets)
    if (load === undefined) return
    const regions = offsets.map((offset) => this.#regionAt(regionOf(offset)))
    const pending = within(RESIDENT_MS, load).then((verified = []) => {
      for (const offset of verified) regions[offsets.indexOf(offset)]!.residentUntilMs = untilMs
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
