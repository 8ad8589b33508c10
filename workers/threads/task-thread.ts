import { closeSync, openSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Piscina } from 'piscina'
import { setImmediate } from '../../engine/base/real-timers.ts'
import {
  assertRoomForThread,
  CODE_LIMITS,
  hasRoomForThread,
  threadFlags,
} from '../../engine/base/supervised-thread.ts'

/**
 * Runs tasks in a thread that starts on demand and ends when it is idle. A thread that fails, also
 * while it loads, rejects its tasks and nothing else. The next task starts a new one.
 */
export class TaskThread<Task, Result> {
  readonly #script: URL
  readonly #idleMs: number
  readonly #queuedMax: number
  readonly #running = new Set<PromiseWithResolvers<Result>>()
  #pool: Piscina<Task, Result> | undefined
  #destroyed: Promise<unknown> | undefined

  /** @param queuedMax number of tasks that are handed to the thread at the same time */
  constructor(script: URL, idleMs: number, queuedMax = 1) {
    this.#queuedMax = queuedMax
    this.#script = script
    this.#idleMs = idleMs
  }

  /** Whether the thread runs, or has room to start. */
  get canRun(): boolean {
    return this.#hasThread || hasRoomForThread()
  }

  async run(task: Task): Promise<Result> {
    if (!this.#hasThread) assertRoomForThread()
    this.#pool ??= this.#open()
    const result = Promise.withResolvers<Result>()
    this.#running.add(result)
    this.#pool.run(task).then(result.resolve, result.reject)
    return result.promise.finally(() => this.#running.delete(result))
  }

  /** Waits for the tasks in progress. */
  async close(): Promise<void> {
    // Piscina would terminate a thread that is still loading, which can abort the process.
    await Promise.allSettled([...this.#running].map(({ promise }) => promise))
    await Promise.all([this.#pool?.close(), this.#destroyed])
  }

  get #hasThread(): boolean {
    return this.#pool !== undefined && this.#pool.threads.length > 0
  }

  #open(): Piscina<Task, Result> {
    // Without a free descriptor, Node would take the package for missing, and never look again.
    closeSync(openSync(this.#script, 'r'))
    // Loaded here, because most stores need no such thread for a long time.
    const piscina = createRequire(import.meta.url)('piscina') as typeof import('piscina')
    const pool = new piscina.Piscina<Task, Result>({
      ...threadFlags(),
      filename: this.#script.href,
      resourceLimits: CODE_LIMITS,
      minThreads: 0,
      // A second thread might still be loading its native module when the pool closes, and
      // terminating it then would abort the process.
      maxThreads: 1,
      concurrentTasksPerWorker: this.#queuedMax,
      idleTimeout: this.#idleMs,
    })
    // Piscina emits the errors that it cannot attribute to a task. Unhandled, they end the process.
    pool.on('error', (error: Error) => this.#abandon(pool, error))
    // It would leave queued tasks waiting until a new one starts a thread.
    pool.on('workerDestroy', () => setImmediate(() => this.#abandonIfStranded(pool)))
    return pool
  }

  /** Call it a turn after the thread's end, when the exact reason has reached whom it can. */
  #abandonIfStranded(pool: Piscina<Task, Result>): void {
    if (pool.threads.length > 0 || pool.queueSize === 0) return
    this.#abandon(pool, new Error('the thread ended before it began the task'))
  }

  #abandon(pool: Piscina<Task, Result>, error: Error): void {
    if (this.#pool !== pool) return
    this.#pool = undefined
    for (const { reject } of this.#running) reject(error)
    this.#destroyed = Promise.allSettled([this.#destroyed, pool.destroy()])
  }
}
