/**
 * The records that are loaded for the readers of queues. A queue's units name every record that
 * its reader will want, so nothing is guessed from positions in the log.
 *
 *     units:  … consumed │ in use │ loaded │ loading │ not requested …
 *                        └──────── a window ─────────┘
 *
 * A window opens when a read misses a record, with only the records of that read. It moves ahead
 * once a second read continues the first. Its loads grow whenever the reader has to wait for one,
 * and shrink when they end long before it needs them. So a slow consumer causes an even trickle of
 * requests, and no bursts that delay live messages. Readers have no identity: whoever wants a
 * record of a window uses it. A window only saves time, and may be dropped at any moment.
 */
import { usableMemory } from '../base/host.ts'
import { performance } from '../base/real-timers.ts'
import { KIB, MIB, PAGE_BYTES } from '../base/units.ts'
import type { ReadableQueue } from '../queue/readable-queue.ts'
import type { FlatRanges } from './log-span.ts'
import { CACHED_MS } from './resident-blocks.ts'

/** Nothing is read ahead while all windows together have this much of the page cache. */
export const WINDOWS_BYTES_MAX = Math.min(32 * MIB, usableMemory() / 8)
/** A load takes at most this share of what is left, so busy windows converge to the same size. */
const ROOM_SHARE = 1 / 8
const LOAD_BYTES_MIN = 64 * KIB
const LOAD_BYTES_MAX = MIB
const GROWTH = 4
/** A load is half as large as the one before, if that has ended at least this long ago. */
const EARLY_MS = 5
/** The one in use, and two that keep the disk busy. */
const WINDOW_LOADS_MAX = 3
const QUEUE_WINDOWS_MAX = 64
/** A window closes when it was not used for this long. */
export const WINDOW_IDLE_MS = 2_000
/** New pages are the last that the kernel evicts, so they are trusted for longer than others. */
export const RESIDENT_MS = 4 * CACHED_MS

/** Records of one queue, in ascending order. */
export class RecordList {
  /** See {@link FlatRanges}. */
  readonly records: number[] = []
  /** Whether it has every record of the queue between its first and its last. */
  readonly isUnfiltered: boolean
  /** An estimate of the page cache that they take. */
  costBytes = 0
  /** Where the last record ends in the log. */
  physicalEnd = Number.NEGATIVE_INFINITY
  /** Queue offset after the last unit that was considered. */
  endOffset = 0

  constructor(isUnfiltered: boolean) {
    this.isUnfiltered = isUnfiltered
  }

  add(physicalOffset: number, lengthBytes: number): void {
    this.records.push(physicalOffset, lengthBytes)
    this.costBytes +=
      lengthBytes + Math.min(Math.abs(physicalOffset - this.physicalEnd), PAGE_BYTES)
    this.physicalEnd = physicalOffset + lengthBytes
  }

  has(physicalOffset: number): boolean {
    const { records } = this
    if (physicalOffset >= this.physicalEnd || physicalOffset < records[0]!) return false
    let [low, high] = [0, records.length / 2 - 1]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (records[2 * middle]! < physicalOffset) low = middle + 1
      else high = middle
    }
    return records[2 * low] === physicalOffset
  }
}

/** Brings records into memory. @returns whether it has also mapped them, and found all intact */
export type LoadRecords = (records: FlatRanges) => Promise<boolean>

export interface Load {
  readonly list: RecordList
  readonly window: ReadWindow
  /** Undefined once it has ended. Never rejects: the next read of a missing record reports why. */
  pending: Promise<unknown> | undefined
  /** Until then, its records are known to be intact and in memory. */
  residentUntilMs: number
}

export interface ReadWindow {
  /** In the order of the queue. */
  readonly loads: Load[]
  /** Queue offset of the read that has opened it. */
  readonly startOffset: number
  /** Queue offset at which its next load begins. */
  endOffset: number
  /** Size of its next load; 0 while it does not read ahead. */
  aheadBytes: number
  /** Enough for one read. */
  readonly aheadBytesMin: number
  /** When a load has last ended. */
  loadedMs: number
  usedMs: number
}

/** The records from a queue offset on that a reader will want; undefined when none need a load. */
export type ListAhead = (queueOffset: number, bytesMax: number) => RecordList | undefined

export class ReadWindows {
  readonly #load: LoadRecords
  readonly #byQueue = new Map<ReadableQueue, ReadWindow[]>()
  #usedBytes = 0
  #sweepMs = 0

  constructor(load: LoadRecords) {
    this.#load = load
  }

  /** The load with a record: one that is still trusted, or else one that has ended. */
  find(queue: ReadableQueue, physicalOffset: number, nowMs: number): Load | undefined {
    if (this.#byQueue.size === 0) return undefined
    if (nowMs >= this.#sweepMs) this.#sweep(nowMs)
    let found: Load | undefined
    for (const { loads } of this.#byQueue.get(queue) ?? []) {
      for (const load of loads) {
        if (!load.list.has(physicalOffset)) continue
        if (nowMs < load.residentUntilMs) return load
        if (found === undefined || found.pending !== undefined) found = load
      }
    }
    return found
  }

  /**
   * Loads the records that a read has missed. Its window replaces the one that the read continues.
   * @param reachCount how many units before `startOffset` that window may end
   * @throws as the load
   */
  async open(
    queue: ReadableQueue,
    list: RecordList,
    { startOffset, reachCount }: { readonly startOffset: number; readonly reachCount: number },
  ): Promise<void> {
    const windows = this.#byQueue.get(queue) ?? []
    this.#byQueue.set(queue, windows)
    const { endOffset } = list
    const before = windows.findIndex(
      (one) =>
        one.startOffset < startOffset &&
        one.endOffset < endOffset &&
        one.endOffset + reachCount > startOffset,
    )
    if (before >= 0 || windows.length === QUEUE_WINDOWS_MAX) {
      this.#close(windows.splice(Math.max(before, 0), 1)[0]!)
    }
    const aheadBytes = before < 0 ? 0 : Math.max(list.costBytes, LOAD_BYTES_MIN)
    const window: ReadWindow = {
      loads: [],
      startOffset,
      endOffset,
      aheadBytes,
      aheadBytesMin: aheadBytes,
      loadedMs: 0,
      usedMs: performance.now(),
    }
    windows.push(window)
    await this.#start(window, list)
  }

  /** Moves a window on, after a read from `queueOffset` has got as far as one of its loads. */
  advance({ window, pending }: Load, queueOffset: number, listAhead: ListAhead): void {
    const { loads } = window
    window.usedMs = performance.now()
    // Not those that this read has passed: a read that waits is repeated.
    this.#dropBefore(window, queueOffset)
    if (pending !== undefined) resize(window, GROWTH)
    else if (loads.length < WINDOW_LOADS_MAX) resize(window, isEarly(window) ? 1 / 2 : 1)
    while (loads.length < WINDOW_LOADS_MAX) {
      const roomBytes = (WINDOWS_BYTES_MAX - this.#usedBytes) * ROOM_SHARE
      const bytesMax = Math.min(window.aheadBytes, roomBytes)
      const list = bytesMax < LOAD_BYTES_MIN ? undefined : listAhead(window.endOffset, bytesMax)
      if (list === undefined) return
      window.endOffset = list.endOffset
      if (list.records.length === 0) return
      void this.#start(window, list)
    }
  }

  /** Closes all windows, because the log was cut. */
  clear(): void {
    for (const windows of this.#byQueue.values()) for (const one of windows) this.#close(one)
    this.#byQueue.clear()
  }

  #start(window: ReadWindow, list: RecordList): Promise<unknown> {
    const done = this.#load(list.records)
    const end = (isVerified: boolean): void => {
      window.usedMs = window.loadedMs = performance.now()
      load.pending = undefined
      if (isVerified) load.residentUntilMs = window.usedMs + RESIDENT_MS
    }
    const pending = done.then(end, () => this.#close(window))
    const load: Load = { list, window, pending, residentUntilMs: 0 }
    window.loads.push(load)
    this.#usedBytes += list.costBytes
    return done
  }

  #sweep(nowMs: number): void {
    this.#sweepMs = nowMs + WINDOW_IDLE_MS / 4
    for (const [queue, windows] of this.#byQueue) {
      for (const window of windows) {
        if (!isLoading(window) && window.usedMs + WINDOW_IDLE_MS <= nowMs) this.#close(window)
      }
      const open = windows.filter(({ loads }) => loads.length > 0)
      if (open.length === 0) this.#byQueue.delete(queue)
      else this.#byQueue.set(queue, open)
    }
  }

  #close(window: ReadWindow): void {
    this.#dropBefore(window, Number.POSITIVE_INFINITY)
  }

  #dropBefore({ loads }: ReadWindow, queueOffset: number): void {
    while (loads.length > 0 && loads[0]!.list.endOffset <= queueOffset) {
      this.#usedBytes -= loads.shift()!.list.costBytes
    }
  }
}

function isLoading({ loads }: ReadWindow): boolean {
  return loads.some(({ pending }) => pending !== undefined)
}

function isEarly(window: ReadWindow): boolean {
  return window.usedMs - window.loadedMs >= EARLY_MS && !isLoading(window)
}

function resize(window: ReadWindow, factor: number): void {
  const bytes = Math.max(window.aheadBytes * factor, window.aheadBytesMin)
  window.aheadBytes = Math.min(bytes, LOAD_BYTES_MAX)
}
