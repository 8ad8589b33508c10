/**
 * Limits how many repeatedly abandoned messages a push consumer has at a time: first 32, then one.
 * So a message that kills its consumers is found, and takes no others with it (`attempts.ts`).
 *
 * The messages carry their counts. Who holds them is not saved: after a restart, a consumer may get
 * one more set.
 */
import { type Clock, setImmediate } from '../../../engine/base/real-timers.ts'
import { ABANDONED_COUNT_MAX } from './attempts.ts'
import type { Delivery } from './deliveries.ts'
import type { PopQueue } from './pop-queue.ts'

/** More than the listener threads of a client, so the first step costs little throughput. */
const CAPACITY = 32

interface Holder {
  held: { readonly queue: PopQueue; readonly delivery: Delivery }[]
  /** Queues whose next message waits for room. */
  readonly waiting: Set<PopQueue>
}

export class PoisonMessageLimiter {
  /** By the id of the consumer. */
  readonly #holders = new Map<string, Holder>()
  /** The queues of all held messages. */
  readonly #queues = new Set<PopQueue>()
  readonly #clock: Clock
  readonly #onRoom: (queue: PopQueue) => void
  #isReleasing = false

  constructor(clock: Clock, onRoom: (queue: PopQueue) => void) {
    this.#clock = clock
    this.#onRoom = onRoom
  }

  /** @returns false when the consumer must not get the message yet. `onRoom` follows then. */
  admit(consumer: string, queue: PopQueue, delivery: Delivery): boolean {
    let weight = weightOf(delivery)
    if (weight === 0) return true
    const holder = this.#holders.get(consumer) ?? { held: [], waiting: new Set() }
    // An orderly queue counts as one suspect, and each pop replaces its deliveries.
    if (queue.isOrderly) holder.held = holder.held.filter((one) => one.queue !== queue)
    const nowMs = delivery.popTimeMs
    for (const one of holder.held) {
      // Those of this response may not be in flight yet.
      const isHeld = one.delivery.popTimeMs === nowMs || one.queue.isHeld(one.delivery, nowMs)
      if (isHeld) weight += weightOf(one.delivery)
    }
    this.#holders.set(consumer, holder)
    if (weight > CAPACITY) {
      holder.waiting.add(queue)
      return false
    }
    holder.held.push({ queue, delivery })
    this.#queues.add(queue)
    return true
  }

  /** Call it when a consumer has acknowledged or rejected a message. */
  noteOutcome(queue: PopQueue): void {
    if (!this.#queues.has(queue) || this.#isReleasing) return
    this.#isReleasing = true
    setImmediate(() => this.release())
  }

  /** Forgets the messages that their consumers no longer have. */
  release(): void {
    this.#isReleasing = false
    this.#queues.clear()
    const nowMs = this.#clock()
    const freed = new Set<PopQueue>()
    for (const [consumer, holder] of this.#holders) {
      const held = holder.held.filter(({ queue, delivery }) => queue.isHeld(delivery, nowMs))
      for (const { queue } of held) this.#queues.add(queue)
      if (held.length === holder.held.length) continue
      holder.held = held
      for (const queue of holder.waiting) freed.add(queue)
      holder.waiting.clear()
      if (held.length === 0) this.#holders.delete(consumer)
    }
    for (const queue of freed) this.#onRoom(queue)
  }
}

function weightOf({ abandonedCount }: Delivery): number {
  if (abandonedCount === ABANDONED_COUNT_MAX) return CAPACITY
  return abandonedCount === ABANDONED_COUNT_MAX - 1 ? 1 : 0
}
