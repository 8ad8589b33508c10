/**
 * Sends that have to wait for a new topic, a flush or the next segment. The connection of each is
 * not read any further. When the reason may be gone, all are tried again, the oldest first. After
 * `waitTimeMillsInSendQueue` a send is refused with SYSTEM_BUSY, and so are the next ones of its
 * connection until one is accepted: heartbeats and pulls of the same client wait no longer than
 * that (Java: BrokerFastFailure).
 */
import type { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import { BrokerError } from '../base/broker-error.ts'
import { connectionState } from '../base/connection-state.ts'
import type { BrokerConfig } from '../options/broker-options.ts'

export interface HeldSendsParts {
  readonly config: Pick<BrokerConfig, 'brokerFastFailureEnable' | 'waitTimeInSendQueueMs'>
  readonly log: LimitedLogger
}

export class HeldSends {
  readonly #parts: HeldSendsParts
  /** The one that has waited longest is first. */
  #connections = new Set<Connection>()
  #timer: NodeJS.Timeout | undefined

  constructor(parts: HeldSendsParts) {
    this.#parts = parts
  }

  /** Number of sends that wait. */
  get count(): number {
    return this.#connections.size
  }

  /** Waiting time of the oldest, in ms; 0 when none waits. */
  oldestWaitMs(nowMs: number): number {
    const [oldest] = this.#connections
    return oldest === undefined ? 0 : Math.floor(nowMs - connectionState(oldest).heldSinceMs)
  }

  /**
   * Keeps a connection, whose first frame has to wait, until {@link retryAll}.
   * @param why the reason, with its numbers
   * @throws {BrokerError} SYSTEM_BUSY when the connection has waited too long
   */
  hold(connection: Connection, why: () => string): void {
    this.#checkWait(connection, why)
    this.#connections.add(connection)
    this.#watchTime()
  }

  #checkWait(connection: Connection, why: () => string): void {
    const { config, log } = this.#parts
    const nowMs = performance.now()
    const state = connectionState(connection)
    const { brokerFastFailureEnable, waitTimeInSendQueueMs } = config
    // The time starts again for a connection that was refused and then sent nothing for a while.
    const isNew = state.heldSinceMs === 0 || nowMs - state.heldNotedMs > waitTimeInSendQueueMs
    if (isNew) state.heldSinceMs = nowMs
    state.heldNotedMs = nowMs
    const waitedMs = Math.floor(nowMs - state.heldSinceMs)
    if (!brokerFastFailureEnable || waitedMs < waitTimeInSendQueueMs) return
    const cause = why()
    log.warn('SYSTEM_BUSY', `sends are rejected, ${connection.remoteAddress} first: ${cause}`)
    // Begin with Java's text, because people search their logs for it.
    const remark =
      '[TIMEOUT_CLEAN_QUEUE]broker busy, start flow control for a while, ' +
      `period in queue: ${waitedMs}ms, size of queue: ${this.count}; ${cause}`
    throw new BrokerError(ResponseCode.SYSTEM_BUSY, remark)
  }

  /** Tries all sends again. Those that still have to wait are held again. */
  retryAll(): void {
    const held = [...this.#connections]
    this.#connections.clear()
    for (const connection of held) connection.retryHeld()
    if (this.#connections.size > 1) this.#sort()
  }

  close(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
  }

  /** Connections that got a message through go behind those that got none. */
  #sort(): void {
    const since = (connection: Connection) => connectionState(connection).heldSinceMs
    const sorted = [...this.#connections].sort((left, right) => since(left) - since(right))
    this.#connections = new Set(sorted)
  }

  #watchTime(): void {
    const { config } = this.#parts
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      this.retryAll()
    }, sweepMs(config.waitTimeInSendQueueMs)).unref()
  }
}

/** Short enough that no send waits much longer than `waitTimeMillsInSendQueue`. */
function sweepMs(waitMs: number): number {
  return Math.max(1, Math.ceil(waitMs / SWEEPS_PER_WAIT))
}

const SWEEPS_PER_WAIT = 10
