/** Keeps the messages of a push consumer invisible to its group while it works on them. */
import { performance } from '../../../engine/base/real-timers.ts'
import type { Receipts } from '../operations.ts'
import type { ClientMemory } from './client-memory.ts'

/** The invisible time of each delivery and each renewal. */
export const RENEWED_MS = 60_000
/** Leaves 20 s for a broker that is busy. */
export const INTERVAL_MS = 40_000
/** As in RocketMQ, a listener that hangs loses its message after three hours. */
const TOTAL_MS_MAX = 3 * 3_600_000
/** The heap of a receipt handle with its entry. */
const RENEWAL_BYTES = 256

/** Shared by the deliveries of one response. */
interface Renewal {
  readonly group: string
  readonly deliveredMs: number
  readonly dueMs: number
}

/** All times are by `performance.now()`. */
export class Renewals {
  /** When a delivery was last removed. */
  removedMs = 0
  /** By topic and receipt handle. Those of a topic are in the order in which they are due. */
  readonly #topics = new Map<string, Map<string, Renewal>>()
  readonly #memory: ClientMemory
  #count = 0

  constructor(memory: ClientMemory) {
    this.#memory = memory
  }

  get count(): number {
    return this.#count
  }

  get heapBytes(): number {
    return this.#count * RENEWAL_BYTES
  }

  add({ group, topic, receiptHandles }: Receipts, nowMs: number): void {
    const open = this.#topics.get(topic) ?? new Map<string, Renewal>()
    const renewal = { group, deliveredMs: nowMs, dueMs: nowMs + INTERVAL_MS }
    const { size } = open
    this.#topics.set(topic, open)
    for (const receiptHandle of receiptHandles) {
      open.delete(receiptHandle)
      open.set(receiptHandle, renewal)
    }
    this.#addCount(open.size - size)
  }

  remove({ topic, receiptHandles }: Receipts): void {
    const open = this.#topics.get(topic)
    if (open === undefined) return
    const { size } = open
    for (const receiptHandle of receiptHandles) open.delete(receiptHandle)
    if (open.size < size) this.removedMs = performance.now()
    this.#addCount(open.size - size)
  }

  hasAll({ topic, receiptHandles }: Receipts): boolean {
    const open = this.#topics.get(topic)
    return open !== undefined && receiptHandles.every((one) => open.has(one))
  }

  /** The deliveries to renew now. They are due again after the interval. */
  takeDue(nowMs: number): Receipts[] {
    const lists: Receipts[] = []
    for (const [topic, open] of this.#topics) {
      const { size } = open
      const due: [string, Renewal][] = []
      for (const [receiptHandle, renewal] of open) {
        if (renewal.dueMs > nowMs) break
        open.delete(receiptHandle)
        if (nowMs - renewal.deliveredMs >= TOTAL_MS_MAX) continue
        open.set(receiptHandle, { ...renewal, dueMs: nowMs + INTERVAL_MS })
        due.push([receiptHandle, renewal])
      }
      this.#addCount(open.size - size)
      if (open.size === 0) this.#topics.delete(topic)
      lists.push(...byGroup(topic, due))
    }
    return lists
  }

  takeAll(): Receipts[] {
    const all = [...this.#topics].flatMap(([topic, open]) => byGroup(topic, open))
    this.#topics.clear()
    this.#addCount(-this.#count)
    return all
  }

  #addCount(delta: number): void {
    this.#count += delta
    this.#memory.usedBytes += delta * RENEWAL_BYTES
  }
}

function byGroup(topic: string, renewals: Iterable<[string, Renewal]>): Receipts[] {
  const lists = new Map<string, string[]>()
  for (const [receiptHandle, { group }] of renewals) {
    const list = lists.get(group) ?? []
    list.push(receiptHandle)
    lists.set(group, list)
  }
  return [...lists].map(([group, receiptHandles]) => ({ group, topic, receiptHandles }))
}
