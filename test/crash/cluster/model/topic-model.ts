/** Model of a topic from its creation to its deletion. A topic that is created again is another. */
import type { StoredMessage } from '../../../../engine/format/stored-message.ts'
import type { Findings } from './findings.ts'
import type { Timeline } from './timeline.ts'

const PADDING = '订单 Grüße 1871234567890123457 '
/** Those of each message that a producer sends by itself. */
export const USER_PROPERTIES = { colour: 'röd' }

export interface MessageOptions {
  /** First word of the message's id. It also names the rules that the message breaks. */
  readonly kind: string
  readonly queueId: number
  /** Length of the body after the id, in characters. @default 0 */
  readonly padding?: number
  /** Whether a fault may store it again, because the broker stores it as it progresses.
   *  @default false */
  readonly isAtLeastOnce?: boolean
  /** Earliest time of its delivery, in ms since 1970. @default 0 */
  readonly dueMs?: number
}

export interface ModelMessage extends MessageOptions {
  readonly id: string
  readonly body: string
  /** Whether it has to reach its queue. */
  fate: 'required' | 'optional' | 'forbidden'
  dueMs?: number
  /** Position in the commit log at which it was acknowledged. */
  physicalOffset?: number
  /** Store time of each copy that was read, by queue offset. */
  readonly copies: Map<number, number>
}

interface Entry {
  readonly id: string
  readonly physicalOffset: number
}

/** The known part of a queue, from acknowledgements and reads. */
export interface QueueModel {
  readonly entries: Map<number, Entry>
  end: number
}

/** The messages of all topics. */
export class Ledger {
  readonly findings: Findings
  readonly timeline: Timeline
  /** Retention may have deleted the log below this offset. */
  expiredBelow = 0
  messageCount = 0
  /** Deliveries to push consumers of messages that they had consumed before. */
  duplicateCount = 0

  constructor(findings: Findings, timeline: Timeline) {
    this.findings = findings
    this.timeline = timeline
  }

  isRequired({ fate, physicalOffset = 0 }: ModelMessage): boolean {
    return fate === 'required' && physicalOffset >= this.expiredBelow
  }
}

export function idOf(body: string): string {
  return body.split(' ', 1)[0] ?? ''
}

export function kindOf(id: string): string {
  return id.slice(0, id.lastIndexOf('-'))
}

export class TopicModel {
  readonly name: string
  readonly queues: QueueModel[] = []
  readonly messages = new Map<string, ModelMessage>()
  isDeleted = false
  readonly #ledger: Ledger

  constructor(name: string, queueCount: number, ledger: Ledger) {
    this.name = name
    this.#ledger = ledger
    while (this.queues.length < queueCount) this.grow()
  }

  grow(): void {
    this.queues.push({ entries: new Map(), end: 0 })
  }

  /** Adds a message that is about to be sent. */
  newMessage(options: MessageOptions): ModelMessage {
    this.#ledger.messageCount += 1
    const id = `${options.kind}-${this.#ledger.messageCount}`
    const body = `${id} ${''.padEnd(options.padding ?? 0, PADDING)}`
    const message: ModelMessage = { ...options, id, body, fate: 'optional', copies: new Map() }
    this.messages.set(id, message)
    return message
  }

  /** Notes the message at an offset, which must never have another one. */
  place(queueId: number, offset: number, entry: Entry): void {
    const queue = this.queues[queueId]!
    const before = queue.entries.get(offset)
    if (before !== undefined && before.id !== entry.id) {
      this.#add('offset-reused', `${queueId}:${offset} had ${before.id}, and now has ${entry.id}`)
    } else if (
      before !== undefined &&
      before.physicalOffset !== entry.physicalOffset &&
      this.messages.get(entry.id)?.physicalOffset === before.physicalOffset
    ) {
      this.#add(
        'message-moved',
        `${entry.id} was acknowledged at ${before.physicalOffset}, now at ${entry.physicalOffset}`,
      )
    }
    queue.entries.set(offset, entry)
    queue.end = Math.max(queue.end, offset + 1)
  }

  /** Checks a message that was read from a queue. */
  observe(stored: StoredMessage): void {
    const { queueId, queueOffset, physicalOffset, storeTimestampMs } = stored
    const body = stored.body.toString()
    const id = idOf(body)
    const seen = `${queueId}:${queueOffset} has ${id}`
    this.place(queueId, queueOffset, { id, physicalOffset })
    const message = this.messages.get(id)
    if (message === undefined) {
      this.#add(`deleted-${kindOf(id)}-message`, `${seen}, which was not sent to this topic`)
      return
    }
    const { kind, fate, copies, dueMs = 0 } = message
    if (body !== message.body || queueId !== message.queueId) {
      this.#add('message-changed', `${seen}, with another body or of another queue`)
    }
    if (fate === 'forbidden') this.#add(`withdrawn-${kind}-message`, seen)
    if (storeTimestampMs < dueMs) {
      this.#add(`early-${kind}-message`, `${seen}, ${dueMs - storeTimestampMs} ms early`)
    }
    copies.set(queueOffset, storeTimestampMs)
    if (copies.size > 1) this.#checkCopies(message)
  }

  /** The first entry in a range of a queue that retention cannot have deleted. */
  firstRetained(queueId: number, from: number, to: number): string | undefined {
    for (let offset = from; offset < to; offset += 1) {
      const entry = this.queues[queueId]!.entries.get(offset)
      if (entry === undefined || entry.physicalOffset < this.#ledger.expiredBelow) continue
      return `${entry.id} at ${queueId}:${offset}`
    }
    return undefined
  }

  /** Required messages that were never read. */
  unread(): ModelMessage[] {
    const all = [...this.messages.values()]
    return all.filter((message) => this.#ledger.isRequired(message) && message.copies.size === 0)
  }

  #checkCopies({ id, kind, copies, isAtLeastOnce = false }: ModelMessage): void {
    const repeatedMs = [...copies.values()].sort((left, right) => left - right).slice(0, -1)
    const { timeline } = this.#ledger
    if (isAtLeastOnce && repeatedMs.every((ms) => timeline.mayHaveLost(ms, ms))) return
    const places = [...copies].map(([offset, ms]) => `${offset} (${new Date(ms).toISOString()})`)
    this.#add(`duplicate-${kind}-message`, `${id} is at ${places.join(' and ')}`)
  }

  #add(rule: string, detail: string): void {
    this.#ledger.findings.add(rule, `topic ${this.name}: ${detail}`)
  }
}
