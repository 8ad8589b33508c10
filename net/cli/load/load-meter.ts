import {
  clearInterval,
  performance,
  setInterval,
  systemClock,
} from '../../../engine/base/real-timers.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { LoadError, refusal } from './errors.ts'
import type { LatencyLog, LatencySummary } from './latency-log.ts'
import type { Waiting } from './send-schedule.ts'

/** The measurements of one phase. */
export interface LoadFigures {
  readonly messageCount: number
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

/** Limits of one phase, which ends at the first that it reaches. */
export interface PhaseLimits {
  readonly messageCountMax: number
  readonly durationMs: number
}

export interface Phase extends PhaseLimits {
  readonly latencies: LatencyLog
  readonly onProgress?: (progress: LoadProgress) => void
  /** Messages a second, for sends on a schedule. @default as fast as responses come back */
  readonly ratePerSecond?: number | undefined
  /** How to wait for the next scheduled request. @default spin */
  readonly waiting?: Waiting
}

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
 * Measures one phase: from `begin`, which starts its requests, until `done` is resolved. Reports
 * once a second.
 * @throws {LoadError} `LOAD_STALLED`, and the error that `done` is rejected with
 */
export async function measurePhase(
  { latencies, onProgress }: Pick<Phase, 'latencies' | 'onProgress'>,
  begin: (meter: LoadMeter, done: PromiseWithResolvers<void>) => void,
): Promise<LoadFigures> {
  latencies.start(systemClock())
  const done = Promise.withResolvers<void>()
  const meter = new LoadMeter(latencies)
  const startMs = meter.lastMs
  let reported = { elapsedMs: 0, messageCount: 0 }
  const timer = setInterval(() => {
    const silentMs = Math.round(performance.now() - meter.lastMs)
    if (silentMs > STALL_MS) {
      done.reject(
        new LoadError('LOAD_STALLED', `the broker has answered nothing for ${silentMs} ms`),
      )
    }
    const before = reported
    reported = { elapsedMs: performance.now() - startMs, messageCount: meter.messageCount }
    const count = reported.messageCount - before.messageCount
    const ratePerSecond = (count * 1000) / (reported.elapsedMs - before.elapsedMs)
    const latency = latencies.endInterval(systemClock())
    onProgress?.({ ...reported, ratePerSecond, latency })
  }, INTERVAL_MS)
  try {
    begin(meter, done)
    await done.promise
  } finally {
    clearInterval(timer)
  }
  latencies.endInterval(systemClock())
  const { messageCount, bytes, lastMs, refusals } = meter
  return {
    messageCount,
    bytes,
    elapsedMs: lastMs - startMs,
    latency: latencies.summary(),
    refusals,
  }
}

/** Counts the responses of one phase. Times are those of `performance.now()`. */
export class LoadMeter {
  messageCount = 0
  bytes = 0
  lastMs = performance.now()
  readonly refusals: Record<string, number> = {}
  readonly #latencies: LatencyLog

  constructor(latencies: LatencyLog) {
    this.#latencies = latencies
  }

  /** Counts a request, or `count` that began and ended together, with all their messages. */
  record(messageCount: number, bytes: number, sinceMs: number, nowMs: number, count = 1): void {
    this.messageCount += messageCount
    this.bytes += bytes
    this.lastMs = nowMs
    this.#latencies.record(nowMs - sinceMs, count)
  }

  /** Counts a request that was answered with `code`. @throws {LoadError} `LOAD_REFUSED` */
  refuse(code: number, remark: string, nowMs: number): void {
    if (!PASSING_CODES.has(code)) throw refusal('the load', code, remark)
    this.refusals[code] = (this.refusals[code] ?? 0) + 1
    this.lastMs = nowMs
  }
}
