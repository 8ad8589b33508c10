import type { Connection } from '../../../remoting/connection.ts'
import type { OfferedSend, Senders, SendIntake } from '../../../remoting/send-intake.ts'
import { connectionState } from '../../base/connection-state.ts'
import type { Durability } from '../../base/durability.ts'
import type { RequestGate } from '../../base/request-gate.ts'
import type { OnewayQueues } from '../oneway-queues.ts'
import type { SendBacklog } from '../send-backlog.ts'
import type { FastSends } from './fast-sends.ts'

/** A request lacks at most its permission and those of the next three, its queue and its hook. */
const LOOKUPS_MAX = 8

export interface FastIntakeParts {
  readonly fast: FastSends
  readonly backlog: Pick<SendBacklog, 'isFull'>
  readonly durability: Pick<Durability, 'isWaitedFor' | 'refusal'>
  readonly oneways: Pick<OnewayQueues, 'stalledCount'>
  readonly gate?: RequestGate | undefined
}

/** Decides which sends are offered to the fast path, which checks their permissions itself. */
export class FastIntake implements SendIntake {
  readonly #parts: FastIntakeParts
  /** Taken since the begin. The backlog counts them only at the end. */
  #count = 0
  #bytes = 0

  constructor(parts: FastIntakeParts) {
    this.#parts = parts
  }

  readonly takeBurst = (buffer: Buffer, start: number, end: number, sender: Connection): number => {
    const { backlog, fast, durability } = this.#parts
    if (!this.#isOpen) return start
    const state = connectionState(sender)
    let at = start
    for (let lookups = 0; lookups < LOOKUPS_MAX && !backlog.isFull(state.waitingBytes);) {
      const next = fast.take(buffer, at, end, sender, durability.isWaitedFor)
      const hasTaken = next > at
      at = next
      lookups = hasTaken ? 0 : lookups + 1
      if (!fast.mayContinue(hasTaken)) break
    }
    return at
  }

  begin(): boolean {
    const { durability, fast } = this.#parts
    this.#count = 0
    this.#bytes = 0
    return this.#isOpen && fast.begin(durability.isWaitedFor)
  }

  take({ at, end, bornHostAt, bornHostBytes, waitingBytes }: OfferedSend): boolean {
    const { backlog, fast } = this.#parts
    if (backlog.isFull(waitingBytes, this.#count, this.#bytes)) return false
    if (fast.add(at, end, bornHostAt, bornHostBytes) === at) return false
    this.#count += 1
    this.#bytes += end - at
    return true
  }

  end(senders: Senders): void {
    this.#parts.fast.end(senders)
  }

  get #isOpen(): boolean {
    const { durability, gate, oneways } = this.#parts
    const isRejecting = durability.isWaitedFor && durability.refusal !== undefined
    return !isRejecting && oneways.stalledCount === 0 && gate?.isOpen !== false
  }
}
