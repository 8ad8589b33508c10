import { kindOf, type Ledger, type TopicModel } from './topic-model.ts'

/** Consumers fail the first delivery of a message of this kind. */
export const FAILING_KIND = 'failing'

export interface Delivery {
  readonly id: string
  readonly queueId: number
  readonly queueOffset: number
  readonly reconsumeTimes: number
  /** In ms since 1970. */
  readonly atMs: number
}

/** The deliveries to a push consumer that is the only one of its group. */
export class ConsumerModel {
  readonly name: string
  readonly group: string
  readonly #isOrderly: boolean
  readonly #topic: TopicModel
  readonly #ledger: Ledger
  readonly #deliveries = new Map<string, { readonly firstMs: number; count: number }>()
  /** The offset after the highest delivered one, by queue. */
  readonly #ends = new Map<number, number>()

  constructor(name: string, isOrderly: boolean, topic: TopicModel, ledger: Ledger) {
    this.name = name
    this.group = `shop-${name}`
    this.#isOrderly = isOrderly
    this.#topic = topic
    this.#ledger = ledger
  }

  hasConsumed(id: string): boolean {
    return (this.#deliveries.get(id)?.count ?? 0) > (kindOf(id) === FAILING_KIND ? 1 : 0)
  }

  deliver(delivery: Delivery): void {
    const { id, queueId, queueOffset, reconsumeTimes, atMs } = delivery
    const { findings, timeline } = this.#ledger
    if (!this.#topic.messages.has(id)) findings.add(`${this.name}-invents`, `it got ${id}`)
    if (this.hasConsumed(id)) this.#ledger.duplicateCount += 1
    const seen = this.#deliveries.get(id) ?? { firstMs: atMs, count: 0 }
    seen.count += 1
    this.#deliveries.set(id, seen)
    if (reconsumeTimes > 0) return
    // An agreement includes this group's offsets, at the ends of the queues.
    if (timeline.isAgreedBetween(seen.firstMs, atMs)) {
      const got = `after ${atMs - seen.firstMs} ms it got ${id} at ${queueId}:${queueOffset}`
      findings.add(`${this.name}-replays`, `${got} again, although all members had its commit`)
    }
    if (this.#isOrderly) this.#checkOrder(delivery)
  }

  #checkOrder({ id, queueId, queueOffset }: Delivery): void {
    const end = this.#ends.get(queueId) ?? 0
    const skipped = this.#topic.firstRetained(queueId, end, queueOffset)
    if (skipped !== undefined) {
      this.#ledger.findings.add(`${this.name}-skips`, `it got ${id} before ${skipped}`)
    }
    this.#ends.set(queueId, Math.max(end, queueOffset + 1))
  }
}
