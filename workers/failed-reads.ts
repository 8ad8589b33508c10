/** Counts and logs the reads that hold up a store's own work, see `RecordReader`. */
import { describeError, StoreError, systemErrorCode } from '../engine/base/errors.ts'
import { LimitedLogger } from '../engine/base/limited-logger.ts'
import type { Logger } from '../engine/base/logger.ts'
import type { ThreadedStore } from './threaded-store.ts'

/** Pause after a failed read. */
export const READ_RETRY_MS = 500

/** Since the store was opened. */
export interface ReadCounts {
  /** Reads that failed, and are repeated. */
  failedCount: number
  /** Records that were given up because they are corrupt. */
  corruptCount: number
}

/** Not a member of the store, because its type is public. */
const counts = new WeakMap<ThreadedStore, ReadCounts>()

export function readCountsOf(store: ThreadedStore): ReadCounts {
  if (!counts.has(store)) counts.set(store, { failedCount: 0, corruptCount: 0 })
  return counts.get(store)!
}

/** Whether the files or the system caused an error, and not a mistake of the program. */
export function isFailedRead(error: unknown): boolean {
  return error instanceof StoreError || /^E[A-Z]+$/.test(systemErrorCode(error) ?? '')
}

export class FailedReads {
  readonly #counts: ReadCounts
  readonly #log: LimitedLogger
  readonly #name: string

  /** @param name what waits for the reads, as in `delay level 3` */
  constructor(store: ThreadedStore, logger: Logger, name: string) {
    this.#counts = readCountsOf(store)
    this.#log = new LimitedLogger(logger)
    this.#name = name
  }

  report(error: unknown): void {
    this.#counts.failedCount += 1
    const message = `${this.#name} is stalled until a read succeeds: ${describeError(error)}`
    this.#log.error('stalled', message)
  }
}
