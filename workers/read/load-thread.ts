import { StoreError } from '../../engine/base/errors.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { type BlockLoader, LOADS_MAX, type LogBlock } from '../../engine/read/read-ahead.ts'
import type { ReadFailures } from '../../engine/read/read-failures.ts'
import { TaskThread } from '../threads/task-thread.ts'
import { threadScript } from '../threads/thread-script.ts'

/** The thread ends after this time without a task, in ms, which also closes its files. */
const IDLE_MS = 30_000
/** After a failure, everything is read on demand for this time, in ms. */
const PAUSE_MS = 10_000

/** Loads blocks of the log in a thread that runs while consumers read from the disk. */
export class LoadThread implements BlockLoader {
  /** It gets all tasks at once, so that it never waits for the event loop. */
  readonly #thread = new TaskThread<LogBlock | undefined, Uint32Array>(
    threadScript('read/load-task'),
    IDLE_MS,
    LOADS_MAX,
  )
  readonly #failures: ReadFailures | undefined
  #pausedUntilMs = 0
  #runningUntilMs = 0
  #isStarting = false

  constructor(failures?: ReadFailures) {
    this.#failures = failures
  }

  /** Starting the thread takes as long as hundreds of reads, so consumers do not wait for it. */
  prepare(): boolean {
    const nowMs = performance.now()
    if (nowMs < this.#pausedUntilMs) return false
    if (nowMs < this.#runningUntilMs) return true
    if (!this.#isStarting) void this.#start()
    return false
  }

  /** @param block undefined only starts the thread */
  async load(block: LogBlock | undefined): Promise<Uint32Array | undefined> {
    try {
      const starts = await this.#thread.run(block)
      this.#runningUntilMs = performance.now() + IDLE_MS
      return starts
    } catch (cause) {
      this.#runningUntilMs = 0
      this.#pausedUntilMs = Math.max(this.#pausedUntilMs, performance.now() + PAUSE_MS)
      const message = `cannot read ahead in ${block?.path ?? 'the log'}`
      this.#failures?.report(new StoreError('STORE_IO_FAILED', message, { cause }))
      return undefined
    }
  }

  /** Waits for the loads in progress. */
  close(): Promise<void> {
    this.#pausedUntilMs = Number.POSITIVE_INFINITY
    return this.#thread.close()
  }

  async #start(): Promise<void> {
    this.#isStarting = true
    await this.load(undefined)
    this.#isStarting = false
  }
}
