import { StoreError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { clearTimeout, setTimeout } from '../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../engine/base/units.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import type { SharedState } from '../threads/shared-state.ts'

/** Clients give up after 3 s, and a send can wait for two flushes. */
const STALL_MS = 1_000
const CHECK_MS = 250

export interface DiskStallsParts {
  readonly state: Pick<SharedState, 'flushedOffset' | 'flushWantedOffset' | 'flushingMs'>
  readonly config: () => Pick<StoreConfig, 'flush' | 'syncFlushTimeoutMs'>
  readonly logger: Logger
}

/** Logs the writes and flushes that keep senders waiting, while they last and when they end. */
export class DiskStalls {
  readonly #parts: DiskStallsParts
  #timer: NodeJS.Timeout | undefined
  /** The flush that was reported: the flushed offset before it, and its duration so far. */
  #stall: { readonly flushedOffset: number; durationMs: number } | undefined

  constructor(parts: DiskStallsParts) {
    this.#parts = parts
  }

  /** Set while the present flush exceeds `syncFlushTimeout`. */
  get obstacle(): StoreError | undefined {
    const { state, config } = this.#parts
    const { syncFlushTimeoutMs: limitMs } = config()
    if (state.flushingMs <= limitMs) return undefined
    const message = `a flush has taken more than ${limitMs} ms (syncFlushTimeout)`
    return new StoreError('STORE_NOT_READY', message)
  }

  /** The same for a flush that was requested. Cheap enough for each send. */
  get isOverdue(): boolean {
    return this.#stall !== undefined && this.obstacle !== undefined
  }

  /** Call it when a flush is requested. It watches until no request is left. */
  watch(): void {
    this.#timer ??= setTimeout(() => this.#check(), CHECK_MS).unref()
  }

  /** A write blocks the event loop, so it can be reported only afterwards. */
  noteWrite(durationMs: number): void {
    if (durationMs < STALL_MS) return
    const what = `a write to the log took ${seconds(durationMs)}, and delayed all requests`
    this.#parts.logger.warn(`the disk has stalled: ${what}`)
  }

  close(): void {
    clearTimeout(this.#timer)
    this.#stall = undefined
  }

  #check(): void {
    const { state, logger } = this.#parts
    const { flushedOffset, flushingMs } = state
    if (this.#stall !== undefined && this.#stall.flushedOffset < flushedOffset) {
      logger.info(`the stalled flush has ended after ${seconds(this.#stall.durationMs)}`)
      this.#stall = undefined
    }
    if (this.#stall !== undefined) {
      this.#stall.durationMs = Math.max(this.#stall.durationMs, flushingMs)
    } else if (flushingMs >= this.#limitMs) {
      this.#stall = { flushedOffset, durationMs: flushingMs }
      logger.warn(`the disk stalls: a flush of the log has taken ${seconds(flushingMs)} so far`)
    }
    this.#timer = undefined
    if (state.flushWantedOffset > flushedOffset) this.watch()
  }

  /** An asynchronous flush is large, and only copies of messages wait for it. */
  get #limitMs(): number {
    const { flush, syncFlushTimeoutMs } = this.#parts.config()
    return flush === 'sync' ? Math.min(STALL_MS, syncFlushTimeoutMs) : syncFlushTimeoutMs
  }
}

function seconds(ms: number): string {
  return `${(ms / SECOND_MS).toFixed(1)} s`
}
