import type { Durability } from '../../base/durability.ts'
import type { OfferedSend, Senders, SendTaker } from '../../base/send-taker.ts'
import type { SendBacklog } from '../send-backlog.ts'
import type { FastSends } from './fast-sends.ts'

export interface GatheredSendsParts {
  readonly fast: FastSends
  readonly backlog: Pick<SendBacklog, 'isFull'>
  readonly durability: Pick<Durability, 'isWaitedFor'>
  /** Whether the fast path may take sends at the moment. */
  readonly isOpen: () => boolean
}

/** Stores the sends of many connections in one call of the fast path, with one acknowledgement. */
export class GatheredSends implements SendTaker {
  readonly #parts: GatheredSendsParts
  /** Taken since the begin. The backlog counts them only at the end. */
  #count = 0
  #bytes = 0

  constructor(parts: GatheredSendsParts) {
    this.#parts = parts
  }

  begin(): boolean {
    const { durability, fast, isOpen } = this.#parts
    this.#count = 0
    this.#bytes = 0
    return isOpen() && fast.begin(durability.isWaitedFor)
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
}
