import { performance } from '../../engine/base/real-timers.ts'
import type { Throttle } from '../../engine/base/throttle.ts'
import { MIB, SECOND_MS } from '../../engine/base/units.ts'

/** Words that the event loop shares with the threads that run its jobs. */
export const JobWord = {
  /** Set to 1 by the event loop to end the threads soon. */
  STOP: 0,
  /** Index of the next job that is not taken. */
  NEXT_JOB: 1,
  /** Number of MiB that all threads have read. */
  DONE_MEBIBYTES: 2,
  /** Grows with each read for which a client waits on the disk. */
  WAITING_READS: 3,
  COUNT: 4,
} as const

export function createJobWords(): SharedArrayBuffer {
  return new SharedArrayBuffer(JobWord.COUNT * Int32Array.BYTES_PER_ELEMENT)
}

/** Asks all threads to end. */
export function stopJobs(words: SharedArrayBuffer): void {
  const view = new Int32Array(words)
  Atomics.store(view, JobWord.STOP, 1)
  Atomics.notify(view, JobWord.STOP)
}

/** Slows the threads down for a moment, because a client waits for the disk. */
export function giveWay(words: Int32Array): void {
  Atomics.add(words, JobWord.WAITING_READS, 1)
}

/** While clients wait for the disk, a thread is slower by this factor. It never stands still. */
const GIVING_WAY_FACTOR = 16
/** After a delay, a thread catches up by at most this time. */
const BEHIND_MS_MAX = 100

/** The throttle of a thread: counts the bytes that it reads, and sleeps when it is too fast. */
export class ThreadThrottle implements Throttle {
  readonly #words: Int32Array
  readonly #bytesPerSecond: number
  /** The time at which the next byte may be read. */
  #dueMs = performance.now()
  #uncountedBytes = 0
  #waitingReads: number

  /** @param bytesPerSecond infinity for no limit */
  constructor(words: SharedArrayBuffer, bytesPerSecond: number) {
    this.#words = new Int32Array(words)
    this.#bytesPerSecond = bytesPerSecond
    this.#waitingReads = Atomics.load(this.#words, JobWord.WAITING_READS)
  }

  get isStopped(): boolean {
    return Atomics.load(this.#words, JobWord.STOP) !== 0
  }

  /** Sleeps for some time, or until the threads are asked to end. */
  sleep(durationMs: number): void {
    Atomics.wait(this.#words, JobWord.STOP, 0, durationMs)
  }

  mayContinue(bytes: number): boolean {
    this.#uncountedBytes += bytes
    const mebibytes = Math.floor(this.#uncountedBytes / MIB)
    if (mebibytes > 0) Atomics.add(this.#words, JobWord.DONE_MEBIBYTES, mebibytes)
    this.#uncountedBytes -= mebibytes * MIB
    const nowMs = performance.now()
    const dueMs = Math.max(this.#dueMs, nowMs - BEHIND_MS_MAX)
    const waitingReads = Atomics.load(this.#words, JobWord.WAITING_READS)
    const factor = waitingReads === this.#waitingReads ? 1 : GIVING_WAY_FACTOR
    this.#waitingReads = waitingReads
    this.#dueMs = dueMs + (factor * bytes * SECOND_MS) / this.#bytesPerSecond
    if (this.#dueMs - nowMs > 1) this.sleep(this.#dueMs - nowMs)
    return !this.isStopped
  }
}
