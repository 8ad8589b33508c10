/**
 * Words in shared memory through which the threads of a store communicate. Each word has a single
 * writer.
 *
 *   word               writer        unit              meaning
 *   WRITTEN            event loop    physical offset   the log is written up to here
 *   WRITTEN_TIMESTAMP  event loop    ms                store time of the newest written message
 *   FLUSH_WANTED       event loop    physical offset   a flush up to here is requested
 *   FLUSHED            flush         physical offset   the log is flushed up to here
 *   FLUSHED_TIMESTAMP  flush         ms                store time of the newest flushed message
 *   REPUT              reput         physical offset   queues and index are built up to here
 *   LAST_BUILT         reput         physical offset   the last record with a unit; -1 if unknown
 *   BUILD_LIMIT        event loop    physical offset   queues and index may be built up to here
 *   WRITTEN_COUNT      event loop    count             messages that were written with sync flush
 *   AWAITED_COUNT      flush         count             WRITTEN_COUNT for which it waits; 0 for none
 *   FLUSH_BEGAN        flush         monotonic ns      start of its work on the disk; 0 while idle
 *
 *   FLUSH_TICK         event loop    count             changes to wake the flush worker
 *   REPUT_TICK         event loop    count             changes to wake the reput worker
 *   FLUSH_SLEEPS       flush         0 or 1            the worker waits for its tick
 *   REPUT_SLEEPS       reput         0 or 1            the worker waits for its tick
 *   REPUT_WANTED       event loop    count             requests for a report of reput progress
 *   REPUT_IDLE         reput         0 or 1            the next write has to wake the worker
 *   STOP               event loop    StopStage         the threads that should finish and end
 *   SETTINGS           event loop    count             settings sent to the flush worker
 *   PREPARES_PAGES     event loop    0 or 1            the flush worker allocates the next pages
 *   SEGMENT_FDS[n]     event loop    descriptor        of a segment whose number is n modulo 256
 *
 * Write the data (file contents) first, then the offset word, then the tick, and then notify. A
 * worker reads its tick first, then the offset words, and sleeps only while the tick is unchanged,
 * so it never misses a change. Read a timestamp before its offset, so that it is never newer than
 * the offset.
 */

import { assert } from '../../engine/base/assert.ts'
import { hrtime } from '../../engine/base/real-timers.ts'
import { HISTOGRAM_BYTES, TimeHistogram } from '../../engine/base/time-histogram.ts'
import { I64_BYTES, NS_PER_MS } from '../../engine/base/units.ts'

const Offsets = {
  WRITTEN: 0,
  WRITTEN_TIMESTAMP: 1,
  FLUSH_WANTED: 2,
  FLUSHED: 3,
  FLUSHED_TIMESTAMP: 4,
  REPUT: 5,
  LAST_BUILT: 6,
  BUILD_LIMIT: 7,
  FLUSH_BEGAN: 8,
  WRITTEN_COUNT: 9,
  AWAITED_COUNT: 10,
} as const
const OFFSET_COUNT = Object.keys(Offsets).length

const Words = {
  FLUSH_TICK: 0,
  REPUT_TICK: 1,
  FLUSH_SLEEPS: 2,
  REPUT_SLEEPS: 3,
  REPUT_WANTED: 4,
  REPUT_IDLE: 5,
  STOP: 6,
  SETTINGS: 7,
  PREPARES_PAGES: 8,
} as const
const SEGMENT_FDS = Object.keys(Words).length
/** Larger than the number of segments that can wait for their last flush at the same time. */
const SEGMENT_FD_COUNT = 256
const WORD_COUNT = SEGMENT_FDS + SEGMENT_FD_COUNT

/** The threads that should finish and end, in the order of a clean stop; or all at once. */
export const StopStage = { NONE: 0, REPUT: 1, FLUSH: 2, ABORT: 3 } as const

export type TickWord = 'FLUSH' | 'REPUT'

interface RecoveredOffsets {
  readonly endOffset: number
  readonly redoFromOffset: number
  readonly lastBuiltOffset?: number
}

export class SharedState {
  readonly buffer: SharedArrayBuffer
  /** Durations of the log's syncs. The flush worker records them. */
  readonly flushTimes: TimeHistogram
  readonly #offsets: BigInt64Array
  readonly #words: Int32Array

  /** @param buffer the state of another thread; without it, a new one is created */
  constructor(buffer?: SharedArrayBuffer) {
    const offsetBytes = OFFSET_COUNT * I64_BYTES
    const wordsStart = offsetBytes + HISTOGRAM_BYTES
    const bytes = wordsStart + WORD_COUNT * Int32Array.BYTES_PER_ELEMENT
    this.buffer = buffer ?? new SharedArrayBuffer(bytes)
    assert(this.buffer.byteLength === bytes, 'both threads know the same words')
    this.#offsets = new BigInt64Array(this.buffer, 0, OFFSET_COUNT)
    this.flushTimes = new TimeHistogram(this.buffer, offsetBytes)
    this.#words = new Int32Array(this.buffer, wordsStart, WORD_COUNT)
    if (buffer === undefined) this.limitBuilding(Number.MAX_SAFE_INTEGER)
  }

  get writtenOffset(): number {
    return this.#offset(Offsets.WRITTEN)
  }

  get writtenTimestampMs(): number {
    return this.#offset(Offsets.WRITTEN_TIMESTAMP)
  }

  get flushWantedOffset(): number {
    return this.#offset(Offsets.FLUSH_WANTED)
  }

  get flushedOffset(): number {
    return this.#offset(Offsets.FLUSHED)
  }

  get flushedTimestampMs(): number {
    return this.#offset(Offsets.FLUSHED_TIMESTAMP)
  }

  /** How long the present flush has waited for the disk; 0 without one. */
  get flushingMs(): number {
    const beganNs = Atomics.load(this.#offsets, Offsets.FLUSH_BEGAN)
    return beganNs === 0n ? 0 : Number(hrtime.bigint() - beganNs) / NS_PER_MS
  }

  get reputOffset(): number {
    return this.#offset(Offsets.REPUT)
  }

  get lastBuiltOffset(): number {
    return this.#offset(Offsets.LAST_BUILT)
  }

  /** The part of the log that is written, and may be built. */
  get buildableOffset(): number {
    return Math.min(this.writtenOffset, this.#offset(Offsets.BUILD_LIMIT))
  }

  get stopStage(): number {
    return Atomics.load(this.#words, Words.STOP)
  }

  get reputWanted(): number {
    return Atomics.load(this.#words, Words.REPUT_WANTED)
  }

  get writtenCount(): number {
    return this.#offset(Offsets.WRITTEN_COUNT)
  }

  get preparesPages(): boolean {
    return Atomics.load(this.#words, Words.PREPARES_PAGES) === 1
  }

  /** For the event loop. */
  preparePages(isOn: boolean): void {
    Atomics.store(this.#words, Words.PREPARES_PAGES, Number(isOn))
  }

  get isReputIdle(): boolean {
    return Atomics.load(this.#words, Words.REPUT_IDLE) === 1
  }

  /** For the event loop, before the workers start: publishes the recovered log. */
  start(
    segments: Iterable<{ startOffset: number; sizeBytes: number; fd: number }>,
    { endOffset, redoFromOffset, lastBuiltOffset = -1 }: RecoveredOffsets,
  ): void {
    for (const { startOffset, sizeBytes, fd } of segments)
      this.setSegmentFd(startOffset / sizeBytes, fd)
    this.publishWritten(endOffset, 0)
    this.publishFlushed(endOffset, 0)
    this.publishReput(redoFromOffset)
    this.publishLastBuilt(lastBuiltOffset)
  }

  /** For the event loop: the log is written up to `offset`. */
  publishWritten(offset: number, timestampMs: number): void {
    Atomics.store(this.#offsets, Offsets.WRITTEN, BigInt(offset))
    Atomics.store(this.#offsets, Offsets.WRITTEN_TIMESTAMP, BigInt(timestampMs))
  }

  /** For the event loop: nothing beyond `offset` is built. */
  limitBuilding(offset: number): void {
    Atomics.store(this.#offsets, Offsets.BUILD_LIMIT, BigInt(offset))
  }

  /** For the event loop: requests a flush of the log up to `offset`. */
  wantFlush(offset: number): void {
    Atomics.store(this.#offsets, Offsets.FLUSH_WANTED, BigInt(offset))
    if (this.writtenCount >= this.#offset(Offsets.AWAITED_COUNT)) this.wake('FLUSH')
  }

  /** For the event loop, between {@link publishWritten} and {@link wantFlush}. */
  addWritten(messageCount: number): void {
    Atomics.add(this.#offsets, Offsets.WRITTEN_COUNT, BigInt(messageCount))
  }

  /**
   * For the flush worker: sleeps until {@link writtenCount} has reached `count`, for at
   * most `timeoutMs`. Requests for a flush do not wake it earlier.
   */
  awaitCount(count: number, timeoutMs: number): void {
    const tick = this.tick('FLUSH')
    Atomics.store(this.#offsets, Offsets.AWAITED_COUNT, BigInt(count))
    if (this.writtenCount < count) this.sleep('FLUSH', tick, timeoutMs)
    Atomics.store(this.#offsets, Offsets.AWAITED_COUNT, 0n)
  }

  /** For the event loop: requests a report of the next progress of reput. */
  wantReput(): void {
    Atomics.add(this.#words, Words.REPUT_WANTED, 1)
  }

  /** Number of times that settings were sent. They are in the worker's port before this changes. */
  get settingsCount(): number {
    return Atomics.load(this.#words, Words.SETTINGS)
  }

  /** For the event loop, after it has sent settings to the flush worker. */
  noteSettings(): void {
    Atomics.add(this.#words, Words.SETTINGS, 1)
    this.wake('FLUSH')
  }

  /** For the event loop: asks threads to finish, see {@link StopStage}. */
  stop(stage: number): void {
    Atomics.store(this.#words, Words.STOP, stage)
    this.wake('REPUT')
    this.wake('FLUSH')
  }

  /** For the flush worker, around the calls that may wait for the disk. */
  setFlushing(isFlushing: boolean): void {
    Atomics.store(this.#offsets, Offsets.FLUSH_BEGAN, isFlushing ? hrtime.bigint() : 0n)
  }

  /** For the flush worker. */
  publishFlushed(offset: number, timestampMs: number): void {
    Atomics.store(this.#offsets, Offsets.FLUSHED, BigInt(offset))
    Atomics.store(this.#offsets, Offsets.FLUSHED_TIMESTAMP, BigInt(timestampMs))
  }

  /** For the reput worker. */
  publishReput(offset: number): void {
    Atomics.store(this.#offsets, Offsets.REPUT, BigInt(offset))
  }

  /** For the reput worker. */
  publishLastBuilt(offset: number): void {
    Atomics.store(this.#offsets, Offsets.LAST_BUILT, BigInt(offset))
  }

  /** For the reput worker, before it reads the written offset a last time and sleeps. */
  setReputIdle(isIdle: boolean): void {
    Atomics.store(this.#words, Words.REPUT_IDLE, isIdle ? 1 : 0)
  }

  /** Wakes a worker if it sleeps. */
  wake(worker: TickWord): void {
    const tick = worker === 'FLUSH' ? Words.FLUSH_TICK : Words.REPUT_TICK
    const sleeps = worker === 'FLUSH' ? Words.FLUSH_SLEEPS : Words.REPUT_SLEEPS
    Atomics.add(this.#words, tick, 1)
    if (Atomics.load(this.#words, sleeps) === 1) Atomics.notify(this.#words, tick)
  }

  /** The worker's tick. Read it before the words that decide whether to sleep. */
  tick(worker: TickWord): number {
    return Atomics.load(this.#words, worker === 'FLUSH' ? Words.FLUSH_TICK : Words.REPUT_TICK)
  }

  /** Sleeps until the tick differs from `seen`, at most `timeoutMs`. */
  sleep(worker: TickWord, seen: number, timeoutMs: number): void {
    const tick = worker === 'FLUSH' ? Words.FLUSH_TICK : Words.REPUT_TICK
    const sleeps = worker === 'FLUSH' ? Words.FLUSH_SLEEPS : Words.REPUT_SLEEPS
    Atomics.store(this.#words, sleeps, 1)
    Atomics.wait(this.#words, tick, seen, timeoutMs)
    Atomics.store(this.#words, sleeps, 0)
  }

  /** Like {@link sleep}, without blocking the thread. Undefined when the tick differs already. */
  sleepAsync(worker: TickWord, seen: number, timeoutMs: number): Promise<unknown> | undefined {
    const tick = worker === 'FLUSH' ? Words.FLUSH_TICK : Words.REPUT_TICK
    const sleeps = worker === 'FLUSH' ? Words.FLUSH_SLEEPS : Words.REPUT_SLEEPS
    const wakeUp = () => Atomics.store(this.#words, sleeps, 0)
    Atomics.store(this.#words, sleeps, 1)
    const wait = Atomics.waitAsync(this.#words, tick, seen, timeoutMs)
    if (wait.async) return wait.value.then(wakeUp)
    wakeUp()
    return undefined
  }

  /** For the event loop: publishes the descriptor of a segment before its first write. */
  setSegmentFd(segmentNumber: number, fd: number): void {
    Atomics.store(this.#words, SEGMENT_FDS + (segmentNumber % SEGMENT_FD_COUNT), fd)
  }

  segmentFd(segmentNumber: number): number {
    return Atomics.load(this.#words, SEGMENT_FDS + (segmentNumber % SEGMENT_FD_COUNT))
  }

  #offset(index: number): number {
    return Number(Atomics.load(this.#offsets, index))
  }
}
