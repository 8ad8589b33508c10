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

/** Connections that may wait in the kernel, which also limits them (`net.core.somaxconn`). */
export const ACCEPT_BACKLOG = 4096

/** After this many consecutive turns with a new connection, more are taken to be waiting. */
const TURNS_TO_BEGIN = 3
/** The short turns of a round take at most this multiple of its longest turn, and this time. */
const PAUSE_PER_FULL_TURN = 4
const PAUSE_MS_MAX = 50

/** A connection that has stopped reading in favour of new ones. */
export interface YieldingConnection {
  endYield(): void
}

class AcceptPriority {
  /** Whether a connection should pause after its read, and call {@link add}. */
  isActive = false
  readonly #paused: YieldingConnection[] = []
  #hasAccepted = false
  #turnCount = 0
  #roundStartMs = 0
  #turnStartMs = 0
  /** The longest turn of this round. */
  #fullTurnMs = 0

  /** Call it for each accepted connection. */
  readonly noteAccepted = (): void => {
    if (!this.#hasAccepted && this.#turnCount === 0) setImmediate(this.#afterTurn)
    this.#hasAccepted = true
  }

  add(connection: YieldingConnection): void {
    this.#paused.push(connection)
  }

  readonly #afterTurn = (): void => {
    const wasActive = this.isActive
    this.#turnCount = this.#hasAccepted ? this.#turnCount + 1 : 0
    this.#hasAccepted = false
    this.isActive = this.#turnCount >= TURNS_TO_BEGIN
    if (this.#turnCount > 0) setImmediate(this.#afterTurn)
    const nowMs = performance.now()
    this.#fullTurnMs = Math.max(this.#fullTurnMs, nowMs - this.#turnStartMs)
    this.#turnStartMs = nowMs
    const roundMs =
      this.#fullTurnMs + Math.min(PAUSE_PER_FULL_TURN * this.#fullTurnMs, PAUSE_MS_MAX)
    if (wasActive && this.isActive && nowMs - this.#roundStartMs < roundMs) return
    this.#roundStartMs = nowMs
    this.#fullTurnMs = 0
    for (const connection of this.#paused.splice(0)) connection.endYield()
  }
}

/** One for all ports of this thread, since they share its event loop. */
export const acceptPriority: AcceptPriority = new AcceptPriority()
