/**
 * libuv accepts one connection per port and turn of the event loop (nodejs/node#57364). A turn that
 * serves hundreds of clients takes milliseconds, so the last of a thousand new ones would wait for
 * seconds. While connections queue up, the turns are therefore kept short: each client is read once
 * per round, and then paused.
 *
 *     turn    ├── all clients ──┤├┤├┤├┤├┤├┤├┤├┤├┤├┤├┤├── all clients ──┤├┤├┤├┤├── as usual ──┤
 *     round   └─────────────────────────────────────┘└───────────────────────┘ nobody waits
 *
 * Unlike a loop over `accept4`, this needs no native call. Replication and outgoing connections are
 * never paused, and a probe or heartbeat waits for one round at most.
 */
import { performance, setImmediate } from '../../engine/base/real-timers.ts'

/** Connections that may wait in the kernel, which also limits them (`net.core.somaxconn`). */
export const ACCEPT_BACKLOG = 4096

/**
 * After this many new connections with no turn that lacks one, more are taken to be waiting. The
 * pauses begin within the turn: while 1,024 sockets are ready, libuv polls up to 48 times in one.
 */
const ACCEPTS_TO_BEGIN = 3
/** The short turns of a round take this multiple of its longest turn, up to this time. */
const PAUSE_PER_FULL_TURN = 4
const PAUSE_MS_MAX = 50
/**
 * The responses to thousands of clients leave in later turns, and can use up that time. A round
 * therefore goes on until it has accepted this share of the paused ones, within a longer limit.
 */
const ACCEPTS_PER_PAUSED = 0.25
const LONG_PAUSE_MS_MAX = 500

/** A connection that has stopped reading in favour of new ones. */
export interface YieldingConnection {
  endYield(): void
}

class AcceptPriority {
  /** Whether a connection should pause after its read, and call {@link add}. */
  isActive = false
  readonly #paused: YieldingConnection[] = []
  #hasAccepted = false
  #acceptCount = 0
  #roundAcceptCount = 0
  #roundStartMs = 0
  #turnStartMs = 0
  /** The longest turn of this round. */
  #fullTurnMs = 0

  /** Call it for each accepted connection. */
  readonly noteAccepted = (): void => {
    this.#hasAccepted = true
    this.#acceptCount += 1
    this.#roundAcceptCount += 1
    if (this.#acceptCount === 1) setImmediate(this.#afterTurn)
    if (this.#acceptCount !== ACCEPTS_TO_BEGIN) return
    this.isActive = true
    this.#beginRound(performance.now())
  }

  add(connection: YieldingConnection): void {
    this.#paused.push(connection)
  }

  readonly #afterTurn = (): void => {
    if (this.#hasAccepted) setImmediate(this.#afterTurn)
    else this.#acceptCount = 0
    this.#hasAccepted = false
    this.isActive = this.#acceptCount >= ACCEPTS_TO_BEGIN
    const nowMs = performance.now()
    this.#fullTurnMs = Math.max(this.#fullTurnMs, nowMs - this.#turnStartMs)
    this.#turnStartMs = nowMs
    const roundMs = this.#fullTurnMs + this.#pauseMs
    if (!this.isActive || nowMs - this.#roundStartMs >= roundMs) this.#beginRound(nowMs)
  }

  get #pauseMs(): number {
    if (this.#roundAcceptCount < ACCEPTS_PER_PAUSED * this.#paused.length) return LONG_PAUSE_MS_MAX
    return Math.min(PAUSE_PER_FULL_TURN * this.#fullTurnMs, PAUSE_MS_MAX)
  }

  #beginRound(nowMs: number): void {
    this.#roundAcceptCount = 0
    this.#turnStartMs = nowMs
    this.#roundStartMs = nowMs
    this.#fullTurnMs = 0
    for (const connection of this.#paused.splice(0)) connection.endYield()
  }
}

/** One for all ports of this thread, since they share its event loop. */
export const acceptPriority: AcceptPriority = new AcceptPriority()
