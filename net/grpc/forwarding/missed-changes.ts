/**
 * Changes of lite subscriptions that another broker has missed. They follow in order when it
 * returns, because a client's repetition evicts nobody. A late add starts no deliveries.
 */
import { describeError } from '../../../engine/base/errors.ts'
import type { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { performance, sleep } from '../../../engine/base/real-timers.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { within } from '../../../engine/base/within.ts'
import { Code, type Status } from '../protocol/status.ts'
import type { Call } from '../transport/call.ts'
import { decodeResponse, encodeRequest, type Links } from './links.ts'
import { TIMEOUT_MS } from './spread-clients.ts'

/** The note of such a change. */
export const LATE = 'late'
const RETRY_MS = 250
/** By then, an evicted client has usually given up its name. It is below `ORDERED_MS`. */
const KEPT_MS = 120_000
/** Of all brokers. */
const BYTES_MAX = 16 * MIB
/** An estimate of the objects of a change and its call. */
const CHANGE_BYTES = 2 * KIB

interface Change {
  readonly call: Call
  readonly message: Uint8Array
  /** By `performance.now()`. */
  readonly untilMs: number
}

export class MissedChanges {
  readonly #links: Links
  readonly #log: LimitedLogger
  /** By the name of the broker. The oldest change comes first. */
  readonly #queues = new Map<string, Set<Change>>()
  /** Each ends with the queue of that broker. */
  readonly #deliveries = new Map<string, Promise<void>>()
  #bytes = 0
  #isClosed = false

  constructor(links: Links, log: LimitedLogger) {
    this.#links = links
    this.#log = log
  }

  /** Whether a broker's next change has to follow earlier ones. */
  has(brokerName: string): boolean {
    return this.#queues.has(brokerName)
  }

  /** Waits a moment for a broker that has just returned to get its changes. */
  async catchUp(brokerName: string): Promise<void> {
    const delivery = this.#deliveries.get(brokerName)
    if (delivery !== undefined) await within(3 * RETRY_MS, delivery)
  }

  add(brokerName: string, call: Call, request: object): void {
    if (this.#isClosed) return
    if (this.#bytes >= BYTES_MAX) {
      const rest = 'it gets further ones when their clients repeat them'
      this.#log.warn('missed', `${brokerName} has missed too many lite subscriptions: ${rest}`)
      return
    }
    const message = Buffer.from(encodeRequest(call, request))
    const known = this.#queues.get(brokerName)
    const queue = known ?? new Set()
    queue.add({ call, message, untilMs: performance.now() + KEPT_MS })
    this.#bytes += CHANGE_BYTES + message.length
    this.#queues.set(brokerName, queue)
    if (known === undefined) this.#deliveries.set(brokerName, this.#deliverAll(brokerName, queue))
  }

  close(): void {
    this.#isClosed = true
  }

  async #deliverAll(brokerName: string, queue: Set<Change>): Promise<void> {
    for (const change of queue) {
      while (!this.#isClosed && performance.now() < change.untilMs) {
        if (await this.#deliver(brokerName, change)) break
        await sleep(RETRY_MS, undefined, { ref: false })
      }
      queue.delete(change)
      this.#bytes -= CHANGE_BYTES + change.message.length
    }
    this.#queues.delete(brokerName)
    this.#deliveries.delete(brokerName)
  }

  /** @returns false if another attempt may succeed. The links log the reason. */
  #deliver(brokerName: string, { call, message }: Change): Promise<boolean> {
    return new Promise((resolve) => {
      const pieces: Buffer[] = []
      const onData = (bytes: Buffer, start: number, end: number) =>
        void pieces.push(Buffer.from(bytes.subarray(start, end)))
      // A broker that starts serves no gRPC for a moment, so every failure is retried.
      const onEnd = (why: string | undefined) =>
        resolve(why === undefined && this.#isFinal(brokerName, call, pieces))
      const options = { timeoutMs: TIMEOUT_MS, note: LATE }
      this.#links.start(brokerName, call, message, { onData, onEnd }, options)
    })
  }

  #isFinal(brokerName: string, call: Call, pieces: Buffer[]): boolean {
    try {
      const { status } = decodeResponse(call, Buffer.concat(pieces)) as { status: Status }
      if (status.code === Code.HA_NOT_AVAILABLE) return false
      if (status.code !== Code.OK) throw new Error(status.message)
    } catch (error) {
      const what = `${brokerName} has rejected a lite subscription that it had missed`
      this.#log.warn('missed', `${what}: ${describeError(error)}`)
    }
    return true
  }
}
