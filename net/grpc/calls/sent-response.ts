/**
 * Follows a response with messages until it is known what became of it. Written to the socket is
 * not received:
 *
 *     the call ends before all of it is written           missed, see `MissedResponses`
 *     the peer acknowledges the ping behind it            read, but perhaps only by a proxy
 *     the call or its connection ends in between          in doubt
 *
 * For a push consumer, `UnconfirmedResponses` decides the last two. The messages of a simple
 * consumer return after their invisible time anyway.
 */
import { performance } from '../../../engine/base/real-timers.ts'
import { type Client, changeInvisibleTime, moveToDeadLetters } from '../clients/client.ts'
import { type Suspect, suspectOf } from '../clients/missed-responses.ts'
import type { UnconfirmedResponse } from '../clients/unconfirmed-responses.ts'
import type { Caller, Receipts, Received, ReceiveRequest } from '../operations.ts'
import type { CallContext, ServiceParts } from './call-context.ts'

type Delivered = Received['deliveries'][number]

/** It outlasts its call, so it keeps neither that nor a message. */
export class SentResponse implements UnconfirmedResponse {
  readonly sentMs = performance.now()
  readonly receipts: Receipts
  readonly attemptId: string | undefined
  awaitsNext: boolean
  isRead = false
  isFollowed = false
  isInDoubt = false
  isTracked = false
  readonly #parts: ServiceParts
  readonly #caller: Caller
  readonly #invisibleMs: number
  readonly #reader: string
  readonly #isRepeatable: boolean
  readonly #retryCountMax: number
  #client: Client | undefined
  /** Undefined once the outcome is known. */
  #suspect: Suspect | undefined

  constructor(
    parts: ServiceParts,
    context: CallContext,
    request: ReceiveRequest,
    { deliveries, reader, isRepeatable, retryCountMax }: Received,
  ) {
    const { group, topic } = request
    this.#parts = parts
    this.#caller = context.caller
    // Only a repeat can have messages that are being renewed already.
    this.#client = isRepeatable ? parts.clients.find(context) : undefined
    this.#invisibleMs = request.invisibleMs
    this.attemptId = request.attemptId
    this.receipts = { group, topic, receiptHandles: deliveries.map((one) => one.receiptHandle) }
    this.#reader = reader
    this.#isRepeatable = isRepeatable
    this.awaitsNext = !isRepeatable
    this.#retryCountMax = retryCountMax
  }

  /** Nothing of it was sent. */
  withdraw(): void {
    this.#stopRenewals()
    if (!this.#isRepeatable) this.#giveBack(this.receipts.receiptHandles)
  }

  /** The client gets an error instead, after which older ones do not repeat their attempt id. */
  giveBackAll(): void {
    this.#stopRenewals()
    this.#giveBack(this.receipts.receiptHandles)
  }

  /** Call it before the response is written. @param isRenewed for a push consumer */
  follow(context: CallContext, largest: Delivered, isRenewed: boolean): void {
    const { call } = context
    this.#suspect = suspectOf(this.#reader, largest)
    if (isRenewed) {
      this.#client = this.#parts.clients.admit(context)
      this.#client.renewals.add(this.receipts, this.sentMs)
      this.#client.unconfirmed.add(this)
    }
    call.onArrival((isRead) => {
      if (this.#suspect === undefined) return
      this.isRead = isRead
      if (!isRead && (!call.isWritten || this.#isRepeatable)) this.miss()
      else if (this.isTracked) this.isInDoubt ||= !isRead
      else if (isRead) this.arrive()
      else this.#stopRenewals()
    })
  }

  /** Only the first call of this or {@link miss} counts. */
  arrive(): void {
    if (this.#suspect !== undefined) this.#parts.missed.noteArrival(this.#suspect)
    this.#suspect = undefined
  }

  miss(): void {
    const suspect = this.#suspect
    if (suspect === undefined) return
    this.#suspect = undefined
    this.#stopRenewals()
    // A repeat may get the same receipt handles, whose renewals are not those of this response.
    this.#client?.unconfirmed.delete(this)
    const { group, topic } = this.receipts
    const caller = this.#caller
    const invisibleMs = this.#invisibleMs
    const missCount = this.#parts.missed.noteMiss(suspect, performance.now())
    const isFailed = missCount > 1
    if (isFailed) {
      const what = `message ${suspect.messageId} of topic ${topic} does not reach group ${group}`
      const why = 'the client may be overloaded, or its limit for responses too low'
      this.#parts.log.warn(`missed ${group}`, `${what}: ${why}`)
    }
    const failed = { group, topic, receiptHandles: [suspect.receiptHandle] }
    if (this.#isRepeatable) {
      // The client repeats its request, for which the broker counts no attempts.
      const isLast = missCount > Math.max(0, this.#retryCountMax) + 1
      if (isLast) void moveToDeadLetters(this.#parts, caller, failed)
      return
    }
    const { receiptHandles } = this.receipts
    this.#giveBack(receiptHandles.filter((one) => !isFailed || one !== suspect.receiptHandle))
    // A failed message is rejected for the usual time, and then returns with one more attempt.
    if (isFailed) {
      changeInvisibleTime(this.#parts, caller, { ...failed, invisibleMs, isSuspended: false })
    }
  }

  #stopRenewals(): void {
    this.#client?.renewals.remove(this.receipts)
  }

  /** The messages become visible at once, and no attempt is counted. */
  #giveBack(receiptHandles: readonly string[]): void {
    if (receiptHandles.length === 0) return
    const change = { ...this.receipts, receiptHandles, invisibleMs: 0, isSuspended: true }
    changeInvisibleTime(this.#parts, this.#caller, change)
  }
}
