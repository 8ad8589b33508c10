import { performance } from '../../../engine/base/real-timers.ts'
import type { ExtraInfo } from '../../protocol/pop/extra-info.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { ClientError } from '../message/client-error.ts'

/** Identifies one delivery of a message. */
export interface PopHandle extends ExtraInfo {
  readonly liteTopic?: string
}

/** Requests about popped messages, which a {@link Receipt} makes. */
export interface ReceiptRequests {
  ack(topic: string, info: PopHandle): Promise<void>
  /** Resolves with the next handle of the message. */
  change(topic: string, info: PopHandle, change: InvisibleChange): Promise<PopHandle>
}

export interface InvisibleChange {
  /** Time from now until the message is delivered again, in milliseconds. */
  readonly invisibleMs: number
  /** Whether the application never got the message, so that its delivery does not count. */
  readonly isUndelivered?: boolean
}

/**
 * The right to acknowledge one popped message. Each change of the invisible time replaces its
 * handle, so its requests are made one after the other.
 */
export class Receipt {
  readonly #requests: ReceiptRequests
  /** The topic that was popped, also for a retry. */
  readonly #topic: string
  #info: PopHandle
  /** By `performance.now()`. Counted from the response, so the broker's time ends a bit earlier. */
  #visibleAtMs: number
  #isAcked = false
  /** Resolves when the last request has ended; undefined without one in progress. */
  #turn: Promise<void> | undefined

  constructor(requests: ReceiptRequests, topic: string, info: PopHandle) {
    this.#requests = requests
    this.#topic = topic
    this.#info = info
    this.#visibleAtMs = performance.now() + info.invisibleMs
  }

  /** Time until the message is delivered again, in milliseconds; negative after that. */
  get leftMs(): number {
    return this.#visibleAtMs - performance.now()
  }

  /** Whether a request is in progress. */
  get isBusy(): boolean {
    return this.#turn !== undefined
  }

  /**
   * Acknowledges the message. A late acknowledgement is sent too, because it counts until the
   * broker has prepared the next delivery.
   * @throws {ClientError} `CLIENT_RECEIPT_EXPIRED`, and as any request
   */
  ack(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#isAcked) return
      const isLate = this.leftMs <= 0
      await this.#unlessEnded(this.#requests.ack(this.#topic, this.#info))
      if (isLate) throw this.#expired('is past its invisible time, and may be delivered again')
      this.#isAcked = true
    })
  }

  /**
   * Sets a new invisible time. RocketMQ's broker would deliver one more copy of a message that is
   * acknowledged or visible, so these are not sent.
   * @throws {ClientError} `CLIENT_RECEIPT_EXPIRED`, and as any request
   */
  change(change: InvisibleChange): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#isAcked) throw this.#expired('is acknowledged')
      if (this.leftMs <= 0) throw this.#expired('is past its invisible time')
      this.#info = await this.#unlessEnded(this.#requests.change(this.#topic, this.#info, change))
      this.#visibleAtMs = performance.now() + change.invisibleMs
    })
  }

  /** A broker may end a delivery early: in a failover, a reset of offsets, or by retention. */
  async #unlessEnded<T>(request: Promise<T>): Promise<T> {
    try {
      return await request
    } catch (error) {
      const code = error instanceof ClientError ? error.responseCode : undefined
      if (code !== ResponseCode.NO_MESSAGE) throw error
      this.#visibleAtMs = performance.now()
      throw this.#expired('is no longer in flight', error)
    }
  }

  #inTurn(request: () => Promise<void>): Promise<void> {
    const result = this.#turn === undefined ? request() : this.#turn.then(request)
    const end = (): void => {
      if (this.#turn === turn) this.#turn = undefined
    }
    const turn = result.then(end, end)
    this.#turn = turn
    return result
  }

  #expired(state: string, cause?: unknown): ClientError {
    const { brokerName, liteTopic, queueId, queueOffset } = this.#info
    const place = `${this.#topic} ${brokerName}:${liteTopic ?? queueId} at ${queueOffset}`
    return new ClientError('CLIENT_RECEIPT_EXPIRED', `the message of ${place} ${state}`, { cause })
  }
}
