/**
 * The event loop's side of the loader's thread. That thread completes requests in order, so one
 * that hangs holds up all others. It counts its steps in a shared word, which is watched from here.
 */
import type { Worker } from 'node:worker_threads'
import { clearTimeout, setTimeout } from '../../engine/base/real-timers.ts'
import { startThread } from '../../engine/base/supervised-thread.ts'
import { isRunnable } from '../../engine/base/thread-state.ts'
import { storeThreadOptions } from '../threads/thread-script.ts'
import type { Flushes } from './disk-limits.ts'
import { type LoadReport, type LoadRequest, LoadWord } from './load-pipeline.ts'
import type { FileRanges } from './load-plan.ts'

const IDLE_MS = 30_000
const WATCH_MS = 20
/** A step is a stall if it takes this much longer than a multiple of the recent ones. */
const STALL_MS = 40
const STALL_FACTOR = 4
/** Weight of a step in the average, and the most that it counts: a stall is no usual step. */
const STEP_WEIGHT = 1 / 4
const STEP_MS_MAX = 250

export interface ThreadLoad {
  /** Rejects when the thread fails. */
  readonly report: Promise<LoadReport>
  /** Like the report, but undefined if the thread stalls first. */
  reportOrStall(): Promise<LoadReport | undefined>
}

interface Pending {
  readonly report: PromiseWithResolvers<LoadReport>
  onStall?: (report: undefined) => void
}

/** Keeps the process alive only while it has loads. */
export class LoadThread {
  isRunning = true
  readonly #worker: Worker
  readonly #pending = new Map<number, Pending>()
  readonly #words = new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT))
  readonly #idle: NodeJS.Timeout
  readonly #watch: NodeJS.Timeout
  #lastId = 0
  #seenStepCount = 0
  /** Of the current step. It is counted in timers, so a pause of the process adds little. */
  #stepMs = 0
  #usualStepMs = 0

  constructor(script: URL) {
    this.#worker = startThread(script, storeThreadOptions('loader'), (failure) => {
      this.isRunning = false
      clearTimeout(this.#idle)
      for (const { report } of this.#pending.values()) {
        report.reject(failure ?? new Error('it has ended'))
      }
      this.#pending.clear()
    })
    this.#worker.postMessage(this.#words)
    this.#worker.on('message', (report: LoadReport) => this.#onReport(report))
    this.#idle = setTimeout(() => this.#endIfIdle(), IDLE_MS).unref()
    this.#watch = setTimeout(() => this.#check(), WATCH_MS).unref()
  }

  get isStalled(): boolean {
    const isLong = this.#stepMs >= STALL_MS + STALL_FACTOR * this.#usualStepMs
    return isLong && this.#pending.size > 0 && !this.#hasStepped
  }

  load(files: readonly FileRanges[], flushes: Flushes | undefined): ThreadLoad {
    const request: LoadRequest = { id: ++this.#lastId, files, flushes }
    const pending: Pending = { report: Promise.withResolvers() }
    const report = pending.report.promise
    this.#worker.postMessage(request)
    if (this.#pending.size === 0) {
      this.#worker.ref()
      this.#watch.refresh()
    }
    this.#pending.set(request.id, pending)
    const reportOrStall = (): Promise<LoadReport | undefined> =>
      new Promise((resolve, reject) => {
        pending.onStall = resolve
        report.then(resolve, reject)
      })
    return { report, reportOrStall }
  }

  get #hasStepped(): boolean {
    return Atomics.load(this.#words, LoadWord.STEP_COUNT) !== this.#seenStepCount
  }

  #check(): void {
    if (this.#hasStepped) {
      this.#seenStepCount = Atomics.load(this.#words, LoadWord.STEP_COUNT)
      this.#usualStepMs += (Math.min(this.#stepMs, STEP_MS_MAX) - this.#usualStepMs) * STEP_WEIGHT
      this.#stepMs = 0
    } else if (this.#pending.size > 0 && this.#seenStepCount !== 0) {
      // If it only lacks a core, the pool would be no faster, and take more CPU time.
      if (!isRunnable(Atomics.load(this.#words, LoadWord.THREAD_ID))) this.#stepMs += WATCH_MS
    }
    if (this.#pending.size > 0) this.#watch.refresh()
    if (!this.isStalled) return
    for (const { onStall } of this.#pending.values()) onStall?.(undefined)
  }

  #onReport(report: LoadReport): void {
    this.#pending.get(report.id)!.report.resolve(report)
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
