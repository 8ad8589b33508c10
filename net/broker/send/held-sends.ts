/**
 * Sends that have to wait for a new topic, a flush or the next segment. The later sends of the
 * same peer wait behind it. When the reason may be gone, all are tried again, the oldest first.
 * After `waitTimeMillsInSendQueue` a send is refused with SYSTEM_BUSY, and so are the next ones of
 * its connection until one is accepted: heartbeats and pulls of the same client wait no longer than
 * that (Java: BrokerFastFailure).
 */
import type { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { clearTimeout, performance, setTimeout } from '../../../engine/base/real-timers.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Peer } from '../../remoting/peer.ts'
import { BrokerError } from '../base/broker-error.ts'
import { connectionState } from '../base/connection-state.ts'
import type { BrokerConfig } from '../options/broker-options.ts'

export interface HeldSendsParts {
  readonly config: Pick<BrokerConfig, 'brokerFastFailureEnable' | 'waitTimeInSendQueueMs'>
  readonly log: LimitedLogger
}

/** Keeps the waiting sends of one peer. */
export interface HeldSender {
  /** Tries them again, in their order. */
  retryHeld(): void
}

export class HeldSends {
  readonly #parts: HeldSendsParts
  /** The one that has waited longest is first. */
  #senders = new Map<Peer, HeldSender>()
  /** The peer whose sends {@link retryAll} is trying. */
  #retried: Peer | undefined
  #timer: NodeJS.Timeout | undefined

  constructor(parts: HeldSendsParts) {
    this.#parts = parts
  }

  /** Number of sends that wait. */
  get count(): number {
    return this.#senders.size
  }

  /** Waiting time of the oldest, in ms; 0 when none waits. */
  oldestWaitMs(nowMs: number): number {
    const [oldest] = this.#senders.keys()
    return oldest === undefined ? 0 : Math.floor(nowMs - connectionState(oldest).heldSinceMs)
  }

  /**
   * Keeps a peer, whose first send has to wait, until {@link retryAll}.
   * @param why the reason, with its numbers
   * @throws {BrokerError} SYSTEM_BUSY when the peer has waited too long
   */
  hold(peer: Peer, sender: HeldSender, why: () => string): void {
    if (!this.holdUnlessOverdue(peer, sender)) this.#reject(peer, why)
  }

  /** Like {@link hold}. @returns false instead of throwing */
  holdUnlessOverdue(peer: Peer, sender: HeldSender): boolean {
    const { brokerFastFailureEnable, waitTimeInSendQueueMs } = this.#parts.config
    const nowMs = performance.now()
    const state = connectionState(peer)
    // The time starts again for a connection that was refused and then sent nothing for a while.
    // A late retry is no such silence: an overloaded broker would never refuse anything.
    const wasSilent = peer !== this.#retried && nowMs - state.heldNotedMs > waitTimeInSendQueueMs
    if (state.heldSinceMs === 0 || wasSilent) state.heldSinceMs = nowMs
    state.heldNotedMs = nowMs
    if (brokerFastFailureEnable && nowMs - state.heldSinceMs >= waitTimeInSendQueueMs) return false
    this.#senders.set(peer, sender)
    this.#watchTime()
    return true
  }

  #reject(peer: Peer, why: () => string): never {
    const { log } = this.#parts
    const { heldNotedMs, heldSinceMs } = connectionState(peer)
    const waitedMs = Math.floor(heldNotedMs - heldSinceMs)
    const cause = why()
    log.warn('SYSTEM_BUSY', `sends are rejected, ${peer.remoteAddress} first: ${cause}`)
    // Begin with Java's text, because people search their logs for it.
    const remark =
      '[TIMEOUT_CLEAN_QUEUE]broker busy, start flow control for a while, ' +
      `period in queue: ${waitedMs}ms, size of queue: ${this.count}; ${cause}`
    throw new BrokerError(ResponseCode.SYSTEM_BUSY, remark)
  }

  /** Tries all sends again. Those that still have to wait are held again. */
  retryAll(): void {
    const held = [...this.#senders]
    this.#senders.clear()
    for (const [peer, sender] of held) {
      this.#retried = peer
      sender.retryHeld()
    }
    this.#retried = undefined
    if (this.#senders.size > 1) this.#sort()
  }

  close(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
  }

  /** Connections that got a message through go behind those that got none. */
  #sort(): void {
    const since = (peer: Peer) => connectionState(peer).heldSinceMs
    const sorted = [...this.#senders].sort(([left], [right]) => since(left) - since(right))
    this.#senders = new Map(sorted)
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
