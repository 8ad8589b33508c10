/** The event loop's side of the thread that reads history, and how its reads go. */
import type { StoreError } from '../../engine/base/errors.ts'
import { LimitedLogger } from '../../engine/base/limited-logger.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { performance } from '../../engine/base/real-timers.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import {
  type History,
  queueKeyOf,
  type TierQueue,
  type TierSegment,
} from '../../engine/tier/manifest.ts'
import type { HistoryIndex } from './history-index.ts'
import { type ResultOf, TierThread, type ValuesOf } from './tier-thread.ts'

/** A failure is reported for this long. An outage also ends when the log is read again. */
const FAILURE_MS = 30_000

export class Downloads {
  /** Of the log, since the store was opened. */
  totalBytes = 0
  failedCount = 0
  /** Lost messages that readers have skipped. Each counts once. */
  skippedCount = 0
  history: History
  /** By queue and end of a range of lost messages, the first one that is counted. */
  readonly #skipped = new Map<string, number>()
  readonly #log: LimitedLogger
  readonly #thread: TierThread<HistoryIndex>
  /** The one that the thread has. */
  #told: History | undefined
  #failure: { readonly error: StoreError; readonly atMs: number } | undefined

  constructor(store: { readonly config: StoreConfig }, history: History, logger: Logger) {
    this.#log = new LimitedLogger(logger)
    this.history = history
    this.#thread = new TierThread(() => ({
      kind: 'read',
      config: store.config,
      history: this.history,
    }))
  }

  get problem(): StoreError | undefined {
    const failure = this.#failure
    return failure && performance.now() < failure.atMs + FAILURE_MS ? failure.error : undefined
  }

  /** @returns the distances from `physicalOffset` of verified records */
  async readLog(physicalOffset: number, targets: readonly Buffer[]): Promise<Uint32Array> {
    const starts = await this.call('readBlocks', physicalOffset, targets)
    for (const { length } of targets) this.totalBytes += length
    if (this.#failure?.error.code !== 'STORE_TIER_CORRUPT') this.#failure = undefined
    return starts
  }

  async call<Name extends keyof HistoryIndex>(
    name: Name,
    ...values: ValuesOf<HistoryIndex[Name]>
  ): Promise<ResultOf<HistoryIndex[Name]>> {
    const history = this.history
    const adopted = this.#told === history ? undefined : this.#thread.call('adopt', history)
    this.#told = history
    try {
      const [result] = await Promise.all([this.#thread.call(name, ...values), adopted])
      return result
    } catch (error) {
      // Otherwise its segment may just have expired.
      if (history.startOffset === this.history.startOffset) this.noteFailure(error as StoreError)
      throw error
    }
  }

  noteFailure(error: StoreError): void {
    this.failedCount += 1
    this.#failure = { error, atMs: performance.now() }
    // The store's reader logs the failures that it repeats.
    if (error.code === 'STORE_TIER_CORRUPT') this.#log.error(error.message, error.message)
  }

  noteSkipped(queue: TierQueue, fromOffset: number, endOffset: number): void {
    const key = `${endOffset} ${queue.sinceOffset} ${queueKeyOf(queue)}`
    const countedOffset = this.#skipped.get(key) ?? endOffset
    if (fromOffset >= countedOffset) return
    this.#skipped.set(key, fromOffset)
    this.skippedCount += countedOffset - fromOffset
    const messages = `the messages ${fromOffset} to ${endOffset - 1} of queue ${queue.queueId}`
    this.#log.warn(key, `${messages} of ${queue.topic} are skipped: the tier has lost them`)
  }

  /** For a reader of the log itself, which cannot tell the number of messages. */
  noteSkippedSegment({ id, startOffset, endOffset }: TierSegment): void {
    const part = `the log between the offsets ${startOffset} and ${endOffset}`
    this.#log.warn(id, `${part} is skipped: the tier has lost it`)
  }

  close(): Promise<void> {
    return this.#thread.close()
  }
}
