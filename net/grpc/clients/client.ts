import { describeError } from '../../../engine/base/errors.ts'
import type { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { KIB } from '../../../engine/base/units.ts'
import type { Peer } from '../../remoting/peer.ts'
import type { Caller, InvisibleTime, Operations, PeerAddress, Receipts } from '../operations.ts'
import { Code } from '../protocol/status.ts'
import type { Wait } from '../wait.ts'
import type { ClientMemory } from './client-memory.ts'
import { RENEWED_MS, Renewals } from './renewals.ts'
import type { TelemetryStream } from './telemetry-stream.ts'
import { UnconfirmedResponses } from './unconfirmed-responses.ts'

/** Clients open a broken telemetry stream again after 1 s, or go on with other calls. */
const RECONNECT_MS = 6000
/** Longer than the wait of a receive. */
const SILENCE_MS = 30_000
/** The messages of a client that has left are delivered again after this time. */
const RELEASE_MS = 1000
/** An estimate of the heap that the broker takes for a member without subscriptions. */
const MEMBER_BYTES = 4 * KIB

export interface ClientParts {
  readonly broker: Operations
  readonly log: LimitedLogger
}

/** One producer or consumer. It outlasts its connections. Times are by `performance.now()`. */
export class Client {
  readonly renewals: Renewals
  readonly unconfirmed: UnconfirmedResponses
  /** Its receives in progress. */
  readonly waits = new Set<Wait>()
  /** A client has one for each address under which it knows this broker. The last is the newest. */
  readonly streams = new Set<TelemetryStream>()
  /** Of its latest authorized call. Renewals are made in its name. */
  #caller: Caller
  #goneMs = 0
  #standIn: Peer | undefined
  readonly #parts: ClientParts
  readonly #memory: ClientMemory

  constructor(parts: ClientParts, caller: Caller, memory: ClientMemory) {
    this.renewals = new Renewals(memory)
    this.unconfirmed = new UnconfirmedResponses(this.renewals, memory)
    this.#parts = parts
    this.#memory = memory
    this.#caller = caller
  }

  noteCall(caller: Caller): void {
    this.#caller = caller
    this.#goneMs = performance.now() + SILENCE_MS
  }

  /** The stream on a connection. A proxy may spread the calls, so otherwise it is the newest. */
  streamOn(connection: PeerAddress): TelemetryStream | undefined {
    const streams = [...this.streams]
    return streams.findLast(({ address }) => address === connection) ?? streams.at(-1)
  }

  /** The peer as which it is a member of its group until it opens a stream. */
  standInAt(address: PeerAddress): Peer {
    if (this.#standIn?.callable === true) return this.#standIn
    this.#memory.usedBytes += MEMBER_BYTES
    const onClosed = (): void => void (this.#memory.usedBytes -= MEMBER_BYTES)
    this.#standIn = this.#parts.broker.open(address, { onClosed })
    return this.#standIn
  }

  /** A further stream may replace one whose end a proxy has not noticed. */
  attach(stream: TelemetryStream): void {
    if (this.streams.size > 0 && !this.streams.has(stream)) this.unconfirmed.noteInterruption()
    this.streams.add(stream)
    void this.#standIn?.close()
  }

  detach(stream: TelemetryStream): void {
    if (!this.streams.delete(stream)) return
    this.#goneMs = performance.now() + RECONNECT_MS
    this.unconfirmed.noteInterruption()
  }

  /** Python's client opens no stream after it has reconnected, but goes on receiving. */
  isGone(nowMs: number): boolean {
    return this.streams.size === 0 && this.waits.size === 0 && nowMs >= this.#goneMs
  }

  everySecond(nowMs: number): void {
    for (const stream of this.streams) stream.repeatSettings()
    this.unconfirmed.everySecond(nowMs)
    for (const due of this.renewals.takeDue(nowMs)) this.#hide(due, RENEWED_MS)
  }

  /**
   * Leaves its groups, and gives its messages back. If it is lost, one of them may be the cause.
   */
  end(how: 'left' | 'lost'): void {
    for (const stream of this.streams) stream.unregister()
    void this.#standIn?.close()
    for (const wait of this.waits) wait.cancel()
    for (const open of this.renewals.takeAll()) this.#hide(open, RELEASE_MS, how === 'left')
  }

  #hide(receipts: Receipts, invisibleMs: number, isSuspended = false): void {
    const request = { ...receipts, invisibleMs, isSuspended, isOnBehalf: true }
    const ended = changeInvisibleTime(this.#parts, this.#caller, request)
    this.renewals.remove({ ...receipts, receiptHandles: ended })
  }
}

/**
 * Changes invisible times in the name of a client, whose connection may be gone.
 * @returns the handles whose deliveries have ended
 */
export function changeInvisibleTime(
  { broker, log }: ClientParts,
  caller: Caller,
  request: Receipts & InvisibleTime,
): string[] {
  try {
    const statuses = broker.changeInvisibleTime(caller, request)
    return request.receiptHandles.filter((_, at) => statuses[at]?.code !== Code.OK)
  } catch (error) {
    const what = `messages of group ${request.group} keep their invisible time`
    log.warn('renewal', `${what}: ${describeError(error)}`)
    return []
  }
}

/** Like {@link changeInvisibleTime}, for the dead-letter queue. */
export async function moveToDeadLetters(
  { broker, log }: ClientParts,
  caller: Caller,
  receipts: Receipts,
): Promise<void> {
  try {
    await broker.deadLetter(caller, receipts)
  } catch (error) {
    const what = `a message of group ${receipts.group} stays in its queue`
    log.warn('dead letter', `${what}: ${describeError(error)}`)
  }
}
