/** Keeps the messages of a push consumer invisible to its group while it works on them. */
import type { Receipts } from '../operations.ts'

/** The invisible time of each delivery and each renewal. */
export const RENEWED_MS = 60_000
/** Leaves 20 s for a broker that is busy. */
const INTERVAL_MS = 40_000
/** As in RocketMQ, a listener that hangs loses its message after three hours. */
const TOTAL_MS_MAX = 3 * 3_600_000

interface Renewal {
  readonly group: string
  readonly topic: string
  readonly receiptHandle: string
  readonly deliveredMs: number
  dueMs: number
}

/** All times are by `performance.now()`. */
export class Renewals {
  /** In the order in which they are due. Handles are unique only within a topic. */
  readonly #open = new Map<string, Renewal>()

  add({ group, topic, receiptHandles }: Receipts, nowMs: number): void {
    for (const receiptHandle of receiptHandles) {
      const key = keyOf(topic, receiptHandle)
      const dueMs = nowMs + INTERVAL_MS
      this.#open.delete(key)
      this.#open.set(key, { group, topic, receiptHandle, deliveredMs: nowMs, dueMs })
    }
  }

  remove({ topic, receiptHandles }: Receipts): void {
    for (const receiptHandle of receiptHandles) this.#open.delete(keyOf(topic, receiptHandle))
  }

  /** The deliveries to renew now. They are due again after the interval. */
  takeDue(nowMs: number): Receipts[] {
    const due: Renewal[] = []
    for (const [key, renewal] of this.#open) {
      if (renewal.dueMs > nowMs) break
      this.#open.delete(key)
      if (nowMs - renewal.deliveredMs >= TOTAL_MS_MAX) continue
      renewal.dueMs = nowMs + INTERVAL_MS
      this.#open.set(key, renewal)
      due.push(renewal)
    }
    return byTopic(due)
  }

  takeAll(): Receipts[] {
    const all = byTopic(this.#open.values())
    this.#open.clear()
    return all
  }
}

function keyOf(topic: string, receiptHandle: string): string {
  return `${topic} ${receiptHandle}`
}

function byTopic(renewals: Iterable<Renewal>): Receipts[] {
  const lists = new Map<string, Receipts & { readonly receiptHandles: string[] }>()
  for (const { group, topic, receiptHandle } of renewals) {
    const key = `${group} ${topic}`
    const list = lists.get(key) ?? { group, topic, receiptHandles: [] }
    list.receiptHandles.push(receiptHandle)
    lists.set(key, list)
  }
  return [...lists.values()]
}
