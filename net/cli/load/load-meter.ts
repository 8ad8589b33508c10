import { type Deferred, deferred } from '../../../engine/base/deferred.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { LoadError, refusal } from './errors.ts'
import type { LatencyLog, LatencySummary } from './latency-log.ts'

/** The measurements of one phase. */
export interface LoadFigures {
  readonly messageCount: number
  readonly requestCount: number
  /** Bytes of message bodies or, for a consumer, of pulled records. */
  readonly bytes: number
  /** From the first request to the last response. */
  readonly elapsedMs: number
  readonly latency: LatencySummary
  /** Number of refused requests by response code. */
  readonly refusals: Readonly<Record<string, number>>
}

/** The progress of a running phase, reported once a second. */
export interface LoadProgress {
  readonly elapsedMs: number
  readonly messageCount: number
  /** Messages a second since the last report. */
  readonly ratePerSecond: number
  /** Latencies since the last report. */
  readonly latency: LatencySummary
}

export type OnProgress = (progress: LoadProgress) => void

const INTERVAL_MS = 1000
const STALL_MS = 30_000

/** Codes after which a producer goes on: the broker was busy, or slow to flush or to replicate. */
const PASSING_CODES: ReadonlySet<number> = new Set([
  ResponseCode.SYSTEM_BUSY,
  ResponseCode.FLUSH_DISK_TIMEOUT,
  ResponseCode.SLAVE_NOT_AVAILABLE,
  ResponseCode.FLUSH_SLAVE_TIMEOUT,
])

/**
 * Measures one phase: from `begin`, which starts its requests, until `done` is resolved.
 * @throws {LoadError} `LOAD_STALLED`, and the error that `done` is rejected with
 */
export async function measurePhase(
  { latencies, onProgress }: { readonly latencies: LatencyLog; readonly onProgress: OnProgress },
  begin: (meter: LoadMeter, done: Deferred<void>) => void,
): Promise<LoadFigures> {
  const done = deferred<void>()
  const meter = new LoadMeter(latencies, onProgress, done.reject)
  try {
    begin(meter, done)
    await done.promise
  } finally {
    meter.stop()
  }
  return meter.figures()
}

/** Counts the answers in one phase, and reports once a second. */
export class LoadMeter {
  messageCount = 0
  readonly #latencies: LatencyLog
  readonly #onProgress: OnProgress
  readonly #onStall: (error: LoadError) => void
  readonly #refusals = new Map<number, number>()
  readonly #timer: NodeJS.Timeout
  readonly #startMs: number
  #requestCount = 0
  #bytes = 0
  #lastMs: number
  #reportMs: number
  #reportedCount = 0

  constructor(latencies: LatencyLog, onProgress: OnProgress, onStall: (error: LoadError) => void) {
    this.#latencies = latencies
    this.#onProgress = onProgress
    this.#onStall = onStall
    latencies.start(Date.now())
    this.#startMs = performance.now()
    this.#lastMs = this.#startMs
    this.#reportMs = this.#startMs
    this.#timer = setInterval(() => this.#report(), INTERVAL_MS)
  }

  /**
   * Counts an answered request, or `requestCount` of them that began and ended together, with all
   * their messages and bytes. Times are those of `performance.now()`.
   */
  record(
    messageCount: number,
    bytes: number,
    sinceMs: number,
    nowMs: number,
    requestCount = 1,
  ): void {
    this.messageCount += messageCount
    this.#requestCount += requestCount
    this.#bytes += bytes
    this.#lastMs = nowMs
    this.#latencies.record(nowMs - sinceMs, requestCount)
  }

  /** Counts a request that was answered with `code`. @throws {LoadError} `LOAD_REFUSED` */
  refuse(code: number, remark: string, nowMs: number): void {
    if (!PASSING_CODES.has(code)) throw refusal('the load', code, remark)
    this.#refusals.set(code, (this.#refusals.get(code) ?? 0) + 1)
    this.#lastMs = nowMs
  }

  /** Ends the phase. */
  stop(): void {
    clearInterval(this.#timer)
    this.#latencies.endInterval(Date.now())
  }

  /** The measurements, after {@link stop}. */
  figures(): LoadFigures {
    return {
      messageCount: this.messageCount,
      requestCount: this.#requestCount,
      bytes: this.#bytes,
      elapsedMs: this.#lastMs - this.#startMs,
      latency: this.#latencies.summary(),
      refusals: Object.fromEntries(this.#refusals),
    }
  }

  #report(): void {
    const nowMs = performance.now()
    if (nowMs - this.#lastMs > STALL_MS) {
      const message = `the broker has answered nothing for ${Math.round(nowMs - this.#lastMs)} ms`
      this.#onStall(new LoadError('LOAD_STALLED', message))
      return
    }
    const count = this.messageCount - this.#reportedCount
    this.#onProgress({
      elapsedMs: nowMs - this.#startMs,
      messageCount: this.messageCount,
      ratePerSecond: (count * 1000) / (nowMs - this.#reportMs),
      latency: this.#latencies.endInterval(Date.now()),
    })
    this.#reportMs = nowMs
    this.#reportedCount = this.messageCount
  }
}
