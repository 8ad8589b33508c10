/**
 * Limits the connections of a port, with a reserve for replicas, controllers and probes. Only a
 * request shows who has connected. So a connection beyond the limit is a guest until its first
 * request, and is closed unless that is a reserved one. A new guest displaces the oldest.
 */
import type { LimitedLogger } from '../../engine/base/limited-logger.ts'
import { performance } from '../../engine/base/real-timers.ts'
import type { ClientSocket } from './client-socket.ts'
import { plainSocketOf } from './socket-handle.ts'

const RESERVE_SHARE = 1 / 8
const RESERVE_COUNT_MIN = 16
/** Clients that were rejected come back within this time. */
const REPORT_MS = 10_000

export interface LimitParts {
  readonly countMax: number
  /** Counts the sockets of the port, also those in their handshake. */
  readonly openCount: () => number
  /** Without any, there is no reserve. */
  readonly reservedCodes: ReadonlySet<number> | undefined
  readonly log: LimitedLogger
}

export class ConnectionLimit {
  readonly #parts: LimitParts
  readonly #reserveCount: number
  /** In the order of their arrival. */
  readonly #guests = new Set<ClientSocket>()
  #rejectedMs = Number.NEGATIVE_INFINITY

  constructor(parts: LimitParts) {
    const share = Math.max(RESERVE_COUNT_MIN, Math.floor(parts.countMax * RESERVE_SHARE))
    this.#parts = parts
    this.#reserveCount = parts.reservedCodes === undefined ? 0 : share
  }

  /** The limit, if it has rejected a connection lately. */
  get reachedCount(): number | undefined {
    return performance.now() - this.#rejectedMs < REPORT_MS ? this.#parts.countMax : undefined
  }

  /** Opens an accepted socket, or closes it. @param open returns the socket that reads it */
  accept(accepted: ClientSocket, open: () => ClientSocket | undefined): void {
    const excess = this.#parts.openCount() - this.#parts.countMax
    if (excess >= this.#reserveCount) {
      const [oldest = accepted] = this.#guests
      this.#reject(oldest)
      if (oldest === accepted) return
    }
    const socket = open()
    if (excess >= 0 && socket !== undefined) this.#addGuest(socket)
  }

  noteMoved(socket: ClientSocket, moved: ClientSocket): void {
    if (this.#guests.delete(socket)) this.#addGuest(moved)
  }

  isGuest(socket: ClientSocket): boolean {
    return this.#guests.size > 0 && this.#guests.has(plainSocketOf(socket))
  }

  /** Lets a guest stay with its first request, or closes it. */
  admit(guest: ClientSocket, code: number): boolean {
    const { countMax, openCount, reservedCodes } = this.#parts
    const mayStay = openCount() - this.#guests.size < countMax || reservedCodes?.has(code) === true
    this.#guests.delete(plainSocketOf(guest))
    if (!mayStay) this.#reject(guest)
    return mayStay
  }

  #addGuest(socket: ClientSocket): void {
    this.#guests.add(socket)
    socket.once('close', () => this.#guests.delete(socket))
  }

  #reject(socket: ClientSocket): void {
    const { countMax, log } = this.#parts
    log.warn('REMOTING_OVERLOADED', `a connection was rejected, ${countMax} are open`)
    this.#rejectedMs = performance.now()
    this.#guests.delete(socket)
    socket.destroy()
  }
}
