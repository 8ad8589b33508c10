/**
 * The responses that a push consumer is not known to have. A proxy acknowledges pings itself, so
 * only the client's own calls tell, on whichever connection they come:
 *
 *     it acknowledges or rejects one of the messages                  arrived
 *     it repeats the receive's attempt id                             missed
 *     it goes on with another receive for the topic                   arrived, unless in doubt
 *     it does so late, and not because its cache was full             in doubt
 *     its telemetry stream breaks before a receive or a heartbeat     in doubt
 *
 * In doubt, the client may be consuming the messages. They keep their invisible time, but are not
 * renewed. A consumer asks again as soon as it has a response, so a topic rarely has more than one.
 */
import { performance } from '../../../engine/base/real-timers.ts'
import { KIB } from '../../../engine/base/units.ts'
import type { Receipts } from '../operations.ts'
import type { ClientMemory } from './client-memory.ts'
import { INTERVAL_MS, type Renewals } from './renewals.ts'

/** The heap of a response with its names, without its renewals. */
const RESPONSE_BYTES = 2 * KIB
/** Bounds the work of a receive. */
const PER_TOPIC_MAX = 64
/** An earlier heartbeat may have crossed the response on its way. */
const CROSSING_MS = 1000
/** Consumers wait for 1 s after a failed receive. */
const BACKOFF_MS = 900

export interface UnconfirmedResponse {
  readonly receipts: Receipts
  readonly attemptId: string | undefined
  readonly sentMs: number
  /** Whether the peer of its connection has read it. */
  readonly isRead: boolean
  /** Whether the client was still in contact after it. */
  isFollowed: boolean
  /** Whether the topic's next receive is its successor. FIFO consumers have several at a time. */
  awaitsNext: boolean
  isInDoubt: boolean
  /** Whether it is one of the {@link UnconfirmedResponses}. */
  isTracked: boolean
  arrive(): void
  miss(): void
}

/** All times are by `performance.now()`. */
export class UnconfirmedResponses {
  /** The oldest of a topic comes first. */
  readonly #topics = new Map<string, UnconfirmedResponse[]>()
  readonly #renewals: Renewals
  readonly #memory: ClientMemory

  constructor(renewals: Renewals, memory: ClientMemory) {
    this.#renewals = renewals
    this.#memory = memory
  }

  add(response: UnconfirmedResponse): void {
    const { topic } = response.receipts
    const responses = this.#topics.get(topic)
    response.isTracked = true
    this.#memory.usedBytes += RESPONSE_BYTES
    if (responses === undefined) this.#topics.set(topic, [response])
    else if (responses.push(response) > PER_TOPIC_MAX) this.#giveUp(responses, 0)
  }

  delete(response: UnconfirmedResponse): void {
    if (!response.isTracked) return
    const responses = this.#topics.get(response.receipts.topic)!
    this.#take(responses, responses.indexOf(response))
  }

  /** A client repeats the attempt id of a receive only when it has got no messages for it. */
  noteReceive(topic: string, attemptId: string | undefined): void {
    const responses = this.#topics.get(topic)
    if (responses === undefined) return
    for (let at = responses.length - 1; at >= 0; at -= 1) {
      const response = responses[at]!
      const isRepeat = attemptId !== undefined && attemptId === response.attemptId
      if (isRepeat && this.#isUntouched(response)) {
        this.#take(responses, at).miss()
        return
      }
      if (response.awaitsNext) response.isInDoubt ||= this.#hasBackedOff(response)
      response.awaitsNext = false
      if (response.isRead && !response.isInDoubt) this.#take(responses, at).arrive()
      else response.isFollowed = true
    }
  }

  /** A consumer whose cache is full sends no further receive. */
  noteHeartbeat(nowMs: number): void {
    for (const one of this.#all()) one.isFollowed ||= nowMs - one.sentMs >= CROSSING_MS
  }

  /** The way to the client was interrupted. Not all clients repeat their attempt id after that. */
  noteInterruption(): void {
    for (const one of this.#all()) one.isInDoubt ||= !one.isFollowed
  }

  /** Call it before the renewals that are due. */
  everySecond(nowMs: number): void {
    for (const [topic, responses] of this.#topics) {
      for (let at = responses.length - 1; at >= 0; at -= 1) {
        const one = responses[at]!
        if (!this.#isUntouched(one)) this.#take(responses, at).arrive()
        else if (one.isInDoubt && one.sentMs + INTERVAL_MS <= nowMs) this.#giveUp(responses, at)
      }
      if (responses.length === 0) this.#topics.delete(topic)
    }
  }

  clear(): void {
    for (const responses of this.#topics.values()) {
      while (responses.length > 0) this.#take(responses, responses.length - 1)
    }
  }

  #all(): UnconfirmedResponse[] {
    return [...this.#topics.values()].flat()
  }

  /** A full cache delays the next receive too, but only until the consumer has ended a delivery. */
  #hasBackedOff({ sentMs }: UnconfirmedResponse): boolean {
    return this.#renewals.removedMs < sentMs && performance.now() - sentMs >= BACKOFF_MS
  }

  #isUntouched({ receipts }: UnconfirmedResponse): boolean {
    return this.#renewals.hasAll(receipts)
  }

  #giveUp(responses: UnconfirmedResponse[], at: number): void {
    const { isInDoubt, receipts } = this.#take(responses, at)
    if (isInDoubt) this.#renewals.remove(receipts)
  }

  #take(responses: UnconfirmedResponse[], at: number): UnconfirmedResponse {
    const response = at === responses.length - 1 ? responses.pop()! : responses.splice(at, 1)[0]!
    response.isTracked = false
    this.#memory.usedBytes -= RESPONSE_BYTES
    return response
  }
}
