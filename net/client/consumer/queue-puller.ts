import { backoffMs } from '../../../engine/base/backoff.ts'
import { AgenaError } from '../../../engine/base/errors.ts'
import { performance, sleep, systemClock } from '../../../engine/base/real-timers.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { ClientLog } from '../instance/client-log.ts'
import { ClientError } from '../message/client-error.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import type { DecodedPull, DecodeRange } from '../message/pulled-messages.ts'
import type { PullResult } from './pull-client.ts'
import { EXCESS_SHARE, type PullCounts, PullSize } from './pull-size.ts'
import type { QueueBuffer } from './queue-buffer.ts'

/** Options of a {@link QueuePuller}. */
export interface QueuePullerOptions {
  readonly queue: MessageQueue
  readonly startOffset: number
  readonly sink: QueueBuffer
  readonly log: ClientLog
  readonly counts: PullCounts
  /** Pause after a pull that brings messages. */
  readonly intervalMs: number
  readonly pull: (offset: number, countMax: number) => Promise<PullResult>
  readonly decode: (body: Buffer, range: DecodeRange) => Promise<DecodedPull>
  /** Called after a pull that brought `count` messages in `ms` milliseconds. */
  readonly onPulled: (count: number, ms: number) => void
  readonly onFailed: () => void
  /** Resolves when the queue is not paused. */
  readonly resumed: () => Promise<void>
  /** Called when the broker does not know the subscription. */
  readonly onUnknownSubscription: () => Promise<void>
}

/** First and longest pause after a failed pull, in milliseconds. */
const PAUSE_MS_MIN = 50
const PAUSE_MS_MAX = 500
/** Pause when the broker limits the flow (Java: PULL_TIME_DELAY_MILLS_WHEN_BROKER_FLOW_CONTROL). */
const FLOW_CONTROL_PAUSE_MS = 20

/** Response codes of a broker that has got no heartbeat with the subscription. */
const UNKNOWN_CODES: ReadonlySet<number> = new Set([
  ResponseCode.SUBSCRIPTION_NOT_EXIST,
  ResponseCode.SUBSCRIPTION_NOT_LATEST,
  ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST,
])

/** Pulls one queue, one request after the other, until it is stopped. */
export class QueuePuller {
  readonly #options: QueuePullerOptions
  readonly #stopping = new AbortController()
  readonly #size: PullSize
  #failureCount = 0
  #lastPullAtMs = systemClock()

  constructor(options: QueuePullerOptions) {
    this.#options = options
    this.#size = new PullSize(options.counts)
    void this.#run()
  }

  get queue(): MessageQueue {
    return this.#options.queue
  }

  /** Start of the last pull, in ms since 1970. */
  get lastPullAtMs(): number {
    return this.#lastPullAtMs
  }

  get sink(): QueueBuffer {
    return this.#options.sink
  }

  /** Pulls no more. The messages of a pull in progress are discarded. */
  stop(): void {
    this.#stopping.abort()
  }

  /** Pulls no more, and finishes the sink: see {@link QueueBuffer.finish}. */
  finish(): Promise<void> | undefined {
    this.stop()
    return this.#options.sink.finish()
  }

  /** Pulls no more, and closes the sink. */
  close(): void {
    this.stop()
    this.#options.sink.close()
  }

  /** Never rejects: a failed pull is repeated after a pause. */
  async #run(): Promise<void> {
    const { resumed, startOffset, sink } = this.#options
    let offset = startOffset
    while (!this.#stopping.signal.aborted) {
      await sink.room(this.#size.roomCount)
      await resumed()
      if (this.#stopping.signal.aborted) return
      try {
        offset = await this.#step(offset)
        this.#failureCount = 0
      } catch (error) {
        if (this.#stopping.signal.aborted) return
        await this.#afterFailure(error)
      }
    }
  }

  /** Pulls once and returns the offset of the next pull. */
  async #step(offset: number): Promise<number> {
    const { decode, intervalMs, log, onPulled, pull, queue, sink } = this.#options
    this.#lastPullAtMs = systemClock()
    const startedMs = performance.now()
    const { status, nextOffset: endOffset, body, isReset } = await pull(offset, this.#size.count)
    const range = { offset, unpackedBytesMax: sink.limits.bytesMax * EXCESS_SHARE }
    const { messages, nextOffset = endOffset } = await decode(body, range)
    if (this.#stopping.signal.aborted) return nextOffset
    if (status === 'FOUND') onPulled(messages.length, performance.now() - startedMs)
    if (status === 'OFFSET_ILLEGAL') {
      const why = isReset ? 'was reset' : 'does not exist'
      const change = `offset ${offset} ${why}, continuing at ${nextOffset}`
      log.warn(status, `${queueKey(queue)}: ${change}`)
    }
    if (status === 'OFFSET_ILLEGAL' && nextOffset < offset) sink.rewind(nextOffset)
    else sink.accept(messages, nextOffset)
    this.#size.adapt(messages, sink)
    if (intervalMs > 0 && messages.length > 0) await this.#pause(intervalMs)
    return nextOffset
  }

  async #afterFailure(error: unknown): Promise<void> {
    const { log, onFailed, onUnknownSubscription, queue } = this.#options
    const responseCode = error instanceof ClientError ? error.responseCode : undefined
    if (responseCode === ResponseCode.FLOW_CONTROL) return this.#pause(FLOW_CONTROL_PAUSE_MS)
    onFailed()
    const kind = error instanceof AgenaError ? error.code : 'other'
    log.failed(`pull ${kind}`, `pull of ${queueKey(queue)} failed`, error)
    if (responseCode !== undefined && UNKNOWN_CODES.has(responseCode)) await onUnknownSubscription()
    this.#failureCount += 1
    return this.#pause(backoffMs(this.#failureCount, PAUSE_MS_MIN, PAUSE_MS_MAX))
  }

  async #pause(pauseMs: number): Promise<void> {
    const { signal } = this.#stopping
    try {
      await sleep(pauseMs, undefined, { signal, ref: false })
    } catch (error) {
      if (!signal.aborted) throw error
    }
  }
}
