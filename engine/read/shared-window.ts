/**
 * Reads the log ahead by position, when the queues that catch up want most of it between them. The
 * loader then maps and verifies each region once and in order, and needs no lists of records.
 *
 *     regions:  … ████████████▓▓▓▓▓▓▓▓▓▓▓▓▒▒▒▒▒▒▒▒▒▒▒▒ …
 *                 └─ behind ─┘└─ a read ─┘└─ ahead ──┘
 *
 * - A wide read spans regions, as with hundreds of queues, whose own windows would have no room. If
 *   it begins in or after a dense region, as much is loaded after it as it spans.
 * - A narrow read has a window of its own, which guesses nothing. This one takes over only after a
 *   run of full regions that were read quickly, and stays ahead by a quarter of that run.
 *
 * Like the windows of queues, this only saves time, and may be dropped at any moment.
 */
import { usableMemory } from '../base/host.ts'
import { performance } from '../base/real-timers.ts'
import { KIB, MIB } from '../base/units.ts'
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
/** So at most half of what is loaded is not wanted. */
const DENSE_BYTES = REGION_BYTES / 2
const FULL_BYTES = (REGION_BYTES * 7) / 8
/** For narrow reads: the regions ahead, and the full ones behind for each of them. */
const AHEAD_COUNT_MAX = 3
const BEHIND_PER_AHEAD = 4
/** Lists of larger messages cost little per byte. */
const NARROW_MESSAGE_BYTES_MAX = 8 * KIB
/** All is forgotten after such a pause, and at this age. */
const PAUSE_MS = 2 * CACHED_MS
const AGE_MS_MAX = 5_000

/**
 * Brings {@link REGION_LOAD_BYTES} from each offset into memory, unless they are there. It never
 * rejects: the next read of a missing record reports why.
 * @returns the offsets of those that are now mapped, and intact between their margins
 */
export type LoadRegions = (offsets: readonly number[]) => Promise<readonly number[]>

class Region {
  /** A read counts as if its records were spread evenly. */
  wantedBytes = 0
  wantedMs = 0
  isRequested = false
  /** Until then, its records are known to be intact and in memory. */
  residentUntilMs = 0
}

export class SharedWindow {
  readonly #load: LoadRegions
  /** By their numbers. */
  #regions = new Map<number, Region>()
  /** Where the last read of each queue has ended, so that further groups do not count. */
  readonly #countedOffsets = new Map<ReadableQueue, number>()
  #beganMs = 0
  #usedMs = 0

  constructor(load: LoadRegions) {
    this.#load = load
  }

  /** @param recentOffset the log from here on is in memory */
  note(queue: ReadableQueue, records: QueueRecords, recentOffset: number): void {
    const { spans, totalBytes, messageCount } = records
    if (messageCount < 2) return
    const start = spans[0]!.physicalOffset
    const end = spans.at(-1)!.physicalOffset + spans.at(-1)!.lengthBytes
    const spanBytes = end - start
    if (spanBytes > SPAN_BYTES_MAX || end >= recentOffset) return
    const isWide = spanBytes >= REGION_BYTES
    if (!isWide && totalBytes > messageCount * NARROW_MESSAGE_BYTES_MAX) return
    const nowMs = performance.now()
    this.#expire(nowMs)
    if (start < (this.#countedOffsets.get(queue) ?? 0)) return
    this.#countedOffsets.set(queue, end)
    const [first, last] = [regionOf(start), regionOf(end)]
    if (isWide) {
      const bytes = (totalBytes * REGION_BYTES) / spanBytes
      for (let number = first; number < last; number += 1) this.#want(number, bytes, nowMs)
      if (!this.#isDense(first) && !this.#isDense(first - 1)) return
      this.#request(last, regionOf(end + spanBytes) + 1)
    } else {
      const share = first === last ? 1 : (last * REGION_BYTES - start) / spanBytes
      this.#want(first, share * totalBytes, nowMs)
      this.#want(last, (1 - share) * totalBytes, nowMs)
      this.#request(last + 1, last + this.#aheadCountAt(first, nowMs))
    }
  }

  /** Whether the log at an offset was loaded a moment ago, or is on its way. */
  covers(physicalOffset: number, nowMs: number): boolean {
    if (nowMs - this.#usedMs >= PAUSE_MS) return false
    return this.#regions.get(regionOf(physicalOffset))?.isRequested === true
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
    this.#countedOffsets.clear()
  }

  #want(number: number, bytes: number, nowMs: number): void {
    const region = this.#regionAt(number)
    region.wantedBytes += bytes
    region.wantedMs = nowMs
  }

  #isDense(number: number): boolean {
    return this.#regionAt(number).wantedBytes >= DENSE_BYTES
  }

  /** The region just before the read does not count, since other queues may still be in it. */
  #aheadCountAt(number: number, nowMs: number): number {
    let count = 0
    for (; count < AHEAD_COUNT_MAX * BEHIND_PER_AHEAD; count += 1) {
      const region = this.#regions.get(number - 2 - count)
      if (region === undefined || region.wantedBytes < FULL_BYTES) break
      if (nowMs - region.wantedMs >= CACHED_MS) break
    }
    return Math.floor(count / BEHIND_PER_AHEAD)
  }

  #request(first: number, last: number): void {
    const offsets: number[] = []
    for (let number = first; number <= last; number += 1) {
      const region = this.#regionAt(number)
      if (!region.isRequested) offsets.push(number * REGION_BYTES)
      region.isRequested = true
    }
    if (offsets.length > 0) void this.#loadInto(this.#regions, offsets)
  }

  /** The trust counts from the start, because a slow disk takes seconds for many regions. */
  async #loadInto(regions: Map<number, Region>, offsets: readonly number[]): Promise<void> {
    const untilMs = performance.now() + RESIDENT_MS
    for (const offset of await this.#load(offsets)) {
      regions.get(regionOf(offset))!.residentUntilMs = untilMs
    }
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
