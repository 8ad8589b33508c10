import { assert } from '../../engine/base/assert.ts'
import {
  clearTimeout,
  performance,
  setImmediate,
  setTimeout,
} from '../../engine/base/real-timers.ts'
import type { ReceivedCommand } from './command-reader.ts'
import { RemotingError } from './errors.ts'
import type { RemotingCommand } from './remoting-command.ts'

/** The caller of a request. Neither method may throw. */
export interface ResponseWaiter {
  /** @internal The end of its time limit by `performance.now`, which saves reading the clock. */
  readonly deadlineMs?: number | undefined
  /** `response` is valid only during the call. */
  resolve(response: ReceivedCommand): void
  reject(error: Error): void
}

interface PendingRequest {
  readonly opaque: number
  readonly waiter: ResponseWaiter
  readonly code: number
  readonly timeoutMs: number
  readonly deadlineMs: number
}

const OPAQUE_MAX = 0x7fff_ffff
/** A power of two. */
const SLOTS_FIRST = 16
/** Shortest time between two checks of the deadlines, in milliseconds. */
const CHECK_MS_MIN = 5
/** Longest time that responses get after a stall of the event loop, in milliseconds. */
const GRACE_MS_MAX = 100

/**
 * Requests of one connection that wait for their responses, with deadlines.
 *
 * The low bits of an opaque are the index of its slot. At least half of the slots are free, so the
 * next free one is near. One timer serves all requests: it is set to the earliest deadline, and a
 * request that is answered in time costs no timer.
 */
export class PendingRequests {
  #slots: (PendingRequest | undefined)[] = []
  #count = 0
  readonly #peer: string
  #nextOpaque = 0
  #timer: NodeJS.Timeout | undefined
  #timerAtMs = Number.POSITIVE_INFINITY

  /** @param peer the other side, for error messages */
  constructor(peer: string) {
    this.#peer = peer
  }

  get size(): number {
    return this.#count
  }

  /** An opaque that no pending request has. */
  takeOpaque(): number {
    if (2 * this.#count >= this.#slots.length) this.#grow()
    do {
      this.#nextOpaque = this.#nextOpaque === OPAQUE_MAX ? 0 : this.#nextOpaque + 1
    } while (this.#slots[this.#slotOf(this.#nextOpaque)] !== undefined)
    return this.#nextOpaque
  }

  /** `waiter` waits at most `timeoutMs` for the response to `request`, which carries its opaque. */
  add(request: RemotingCommand, timeoutMs: number, waiter: ResponseWaiter): void {
    const { code, opaque } = request
    const deadlineMs = waiter.deadlineMs ?? performance.now() + timeoutMs
    const slot = this.#slotOf(opaque)
    assert(this.#slots[slot] === undefined, 'an opaque that was taken has its slot')
    this.#slots[slot] = { opaque, waiter, code, timeoutMs, deadlineMs }
    this.#count += 1
    if (deadlineMs < this.#timerAtMs) this.#arm(deadlineMs)
  }

  /** Gives `response` to its caller; false when the request is no longer pending. */
  complete(response: ReceivedCommand): boolean {
    const { opaque } = response
    const pending = this.#slots[this.#slotOf(opaque)]
    if (pending?.opaque !== opaque) return false
    this.#remove(pending)
    pending.waiter.resolve(response)
    return true
  }

  /** Fails all pending requests. */
  failAll(error: Error): void {
    clearTimeout(this.#timer)
    this.#timerAtMs = Number.POSITIVE_INFINITY
    const failed = this.#slots
    this.#slots = []
    this.#count = 0
    for (const pending of failed) pending?.waiter.reject(error)
  }

  #slotOf(opaque: number): number {
    return opaque & (this.#slots.length - 1)
  }

  #remove({ opaque }: PendingRequest): void {
    this.#slots[this.#slotOf(opaque)] = undefined
    this.#count -= 1
  }

  #grow(): void {
    const waiting = this.#slots
    this.#slots = new Array(Math.max(SLOTS_FIRST, 2 * waiting.length)).fill(undefined)
    for (const pending of waiting) {
      if (pending !== undefined) this.#slots[this.#slotOf(pending.opaque)] = pending
    }
  }

  #arm(deadlineMs: number): void {
    clearTimeout(this.#timer)
    this.#timerAtMs = deadlineMs
    const delayMs = Math.max(CHECK_MS_MIN, deadlineMs - performance.now())
    this.#timer = setTimeout(() => this.#expireAfterReading(deadlineMs), delayMs)
    // The connection keeps the process alive, so the timer need not.
    this.#timer.unref()
  }

  /**
   * Timers run before sockets are read. After a stall of the event loop the timer is late, and
   * a response may be waiting in the socket, or its request may only just have been written.
   */
  #expireAfterReading(deadlineMs: number): void {
    const nowMs = performance.now()
    const graceMs = Math.min(Math.max(0, nowMs - deadlineMs), GRACE_MS_MAX)
    this.#timer = setTimeout(() => setImmediate(() => this.#expire(nowMs)), graceMs).unref()
  }

  #expire(nowMs: number): void {
    const late: PendingRequest[] = []
    let earliestMs = Number.POSITIVE_INFINITY
    for (const pending of this.#slots) {
      if (pending === undefined) continue
      if (pending.deadlineMs <= nowMs) late.push(pending)
      else earliestMs = Math.min(earliestMs, pending.deadlineMs)
    }
    this.#timerAtMs = Number.POSITIVE_INFINITY
    if (earliestMs !== Number.POSITIVE_INFINITY) this.#arm(earliestMs)
    for (const pending of late) this.#remove(pending)
    for (const { code, timeoutMs, waiter } of late) {
      const limit = `${Math.round(timeoutMs)} ms`
      const message = `no response to request ${code} from ${this.#peer} in ${limit}`
      waiter.reject(new RemotingError('REMOTING_TIMEOUT', message))
    }
  }
}
