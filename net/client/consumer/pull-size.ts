/**
 * The number of messages that the pulls of one queue ask for. A pull costs the broker as much as
 * dozens of small messages, so a consumer that lags asks for twice as many as it got last:
 *
 *     got     1    32   64   128   256   490   490   17
 *     asks   32    64  128   256   490   490   490   34
 *
 * A broker with a lower limit of its own, such as RocketMQ's, is never asked for much more.
 */
import { memoryOf, type QueueLimits, type WaitingMessage } from './process-queue.ts'

/** The largest `pullBatchSize` that Java's consumer accepts. */
const GROWN_COUNT_MAX = 1024
/** Half of a queue's messages are consumed while the other half is pulled. */
const COUNT_SHARE = 1 / 2
/** One pull may exceed the limits of size and span, by about this share. */
export const EXCESS_SHARE = 1 / 4

/** Bounds for the number of messages that a pull asks for. */
export interface PullCounts {
  readonly usual: number
  /** While the consumer lags. */
  readonly grown: number
}

/** Pulls grow unless the application has set `pullCountMax`, or limits their rate. */
export function pullCountsOf(
  given: { readonly pullCountMax?: number | undefined },
  config: { readonly pullCountMax: number; readonly pullIntervalMs: number },
): PullCounts {
  const isFixed = given.pullCountMax !== undefined || config.pullIntervalMs > 0
  return { usual: config.pullCountMax, grown: isFixed ? config.pullCountMax : GROWN_COUNT_MAX }
}

export class PullSize {
  /** Number of messages that the next pull asks for. */
  count: number
  readonly #counts: PullCounts

  constructor(counts: PullCounts) {
    this.#counts = counts
    this.count = counts.usual
  }

  /** Number of messages that the buffer needs room for. A usual pull may exceed its limit. */
  get roomCount(): number {
    return this.count > this.#counts.usual ? this.count : 1
  }

  /** Adapts to the messages of a pull, and to the limits of their buffer. */
  adapt(messages: readonly WaitingMessage[], buffer: { readonly limits: QueueLimits }): void {
    const { usual, grown } = this.#counts
    const wanted = Math.min(2 * messages.length, grown)
    this.count =
      wanted > usual ? Math.max(usual, Math.min(wanted, fitting(messages, buffer.limits))) : usual
  }
}

/** How many messages like these one pull may bring. */
function fitting(messages: readonly WaitingMessage[], limits: QueueLimits): number {
  const { countMax, bytesMax, spanMax, busyCountMax = 0 } = limits
  const meanBytes = memoryOf(messages) / messages.length
  const byCount = (countMax - busyCountMax) * COUNT_SHARE
  return Math.floor(Math.min(byCount, Math.min(bytesMax / meanBytes, spanMax) * EXCESS_SHARE))
}
