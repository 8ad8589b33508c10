/**
 * Reads the log ahead by position, when many queues catch up together. Each of their reads spans
 * tens of MiB, and their own windows would have no room. But between them they want most of it.
 *
 *     regions:  … ████████████▓▓▓▓▓▓▓▓▓▓▓▓▒▒▒▒▒▒▒▒▒▒▒▒ …
 *                             └─ a read ─┘└─ ahead ──┘
 *
 * A read that begins in a dense region has as much loaded after it as it spans. Like the windows of
 * queues, this only saves time, and may be dropped at any moment.
 */
import { usableMemory } from '../base/host.ts'
import { performance } from '../base/real-timers.ts'
import { MIB } from '../base/units.ts'
import type { ReadableQueue } from '../queue/readable-queue.ts'
import type { QueueRecords } from './queue-records.ts'
import { CACHED_MS } from './resident-blocks.ts'

export const REGION_BYTES = 4 * MIB
/** A wider read gets nothing: what is loaded for it might be evicted before it is used. */
const SPAN_BYTES_MAX = Math.min(256 * MIB, usableMemory() / 16)
/** So at most half of what is loaded is not wanted. */
const DENSE_BYTES = REGION_BYTES / 2
/** All is forgotten after such a pause, and at this age. */
const PAUSE_MS = 2 * CACHED_MS
const AGE_MS_MAX = 5_000

export class SharedWindow {
  readonly #load: (regionOffsets: readonly number[]) => void
  /** By the number of a region. A read counts as if its records were spread evenly. */
  readonly #wantedBytes = new Map<number, number>()
  readonly #loaded = new Set<number>()
  /** Where the last read of each queue has ended, so that further groups do not count. */
  readonly #countedOffsets = new Map<ReadableQueue, number>()
  #beganMs = 0
  #usedMs = 0

  /** @param load brings {@link REGION_BYTES} from each offset into memory, unless they are there */
  constructor(load: (regionOffsets: readonly number[]) => void) {
    this.#load = load
  }

  /** @param recentOffset the log from here on is in memory */
  note(queue: ReadableQueue, { spans, totalBytes }: QueueRecords, recentOffset: number): void {
    if (spans.length < 2) return
    const [start, end] = [spans[0]!.physicalOffset, spans.at(-1)!.physicalOffset]
    const spanBytes = end - start
    if (spanBytes < REGION_BYTES || spanBytes > SPAN_BYTES_MAX || end >= recentOffset) return
    this.#expire(performance.now())
    if (start < (this.#countedOffsets.get(queue) ?? 0)) return
    this.#countedOffsets.set(queue, end)
    const [first, last] = [regionOf(start), regionOf(end)]
    const bytes = (totalBytes * REGION_BYTES) / spanBytes
    for (let region = first; region < last; region += 1) {
      this.#wantedBytes.set(region, (this.#wantedBytes.get(region) ?? 0) + bytes)
    }
    if (this.#wantedBytes.get(first)! < DENSE_BYTES) return
    this.#loadRegions(last, regionOf(end + spanBytes) + 1)
  }

  #loadRegions(first: number, last: number): void {
    const offsets: number[] = []
    for (let region = first; region <= last; region += 1) {
      if (this.#loaded.has(region)) continue
      this.#loaded.add(region)
      offsets.push(region * REGION_BYTES)
    }
    if (offsets.length > 0) this.#load(offsets)
  }

  #expire(nowMs: number): void {
    if (nowMs - this.#usedMs >= PAUSE_MS || nowMs - this.#beganMs >= AGE_MS_MAX) {
      this.#wantedBytes.clear()
      this.#loaded.clear()
      this.#countedOffsets.clear()
      this.#beganMs = nowMs
    }
    this.#usedMs = nowMs
  }
}

function regionOf(physicalOffset: number): number {
  return Math.floor(physicalOffset / REGION_BYTES)
}
