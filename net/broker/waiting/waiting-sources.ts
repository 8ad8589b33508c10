/** Reads the waiting messages of one delay level, or of the timer's wheel, in their order. */
import { javaHash } from '../../../engine/format/java-hash.ts'
import {
  decodeMessage,
  messagesIn,
  type StoredMessage,
} from '../../../engine/format/stored-message.ts'
import { TIMER_RECORD_BYTES } from '../../../engine/format/timer-format.ts'
import type { WheelPlace, WheelScan } from '../../../engine/timer/wheel-scan.ts'
import type { Store } from '../../../workers/store/store.ts'
import { SCHEDULE_TOPIC } from '../../protocol/system-topics.ts'
import type { WaitingMessage } from '../../protocol/waiting-message.ts'
import type { ReadBudget } from '../base/read-budget.ts'
import type { TimerService } from '../timer/timer-service.ts'
import { isKeyIn, originOf, type StoredWaiting } from './stored-waiting.ts'

/** Messages of a level that are read together. */
const LEVEL_MESSAGES = 32

export interface WaitingFilter {
  readonly topic: string | undefined
  /** Key or unique id. */
  readonly key: string | undefined
  readonly beginTimestamp: number
  readonly endTimestamp: number
  /** Whether the user may read a topic. */
  readonly mayRead: (topic: string) => boolean
}

export interface WaitingSourceParts {
  readonly store: Store
  readonly stored: StoredWaiting
  readonly filter: WaitingFilter
  readonly budget: ReadBudget
}

export interface WaitingSource {
  /**
   * The next message that the filter lets through; undefined when there is none, or when the budget
   * is spent.
   */
  readonly head: WaitingMessage | undefined
  /** The place of {@link head}, or where to go on; undefined for the level's next message. */
  readonly place: string | undefined
  /** Finds the first {@link head}, or the one after it. */
  advance(): Promise<void>
}

export class LevelSource implements WaitingSource {
  head: WaitingMessage | undefined
  readonly #parts: WaitingSourceParts
  readonly #level: number
  #messages: readonly StoredMessage[] = []
  #index = 0
  /** Queue offset of the next message to deliver. */
  readonly #nextOffset: number
  /** Queue offset of the next message to look at. */
  #offset: number

  /** @param offset where the page before ended */
  constructor(level: number, nextOffset: number, offset: number, parts: WaitingSourceParts) {
    this.#level = level
    this.#nextOffset = nextOffset
    this.#offset = Math.max(offset, nextOffset)
    this.#parts = parts
  }

  get place(): string | undefined {
    const offset = this.head === undefined ? this.#offset : this.#offset - 1
    return offset === this.#nextOffset ? undefined : `${this.#level}.${offset}`
  }

  async advance(): Promise<void> {
    this.head = await this.#next()
  }

  async #next(): Promise<WaitingMessage | undefined> {
    const { budget, filter, stored } = this.#parts
    while (!budget.isSpent) {
      const message = this.#messages[this.#index]
      if (message === undefined) {
        if (await this.#read()) continue
        return undefined
      }
      const described = stored.describe(message)
      if (described.deliverTimestamp > filter.endTimestamp) return undefined
      this.#index += 1
      this.#offset = message.queueOffset + 1
      await budget.spendMessage(message.totalBytes)
      if (isWanted(message, described, filter) && stored.isUndelivered(message)) return described
    }
    return undefined
  }

  /** @returns false at the end. A read also finds nothing where messages are lost or expired */
  async #read(): Promise<boolean> {
    const { budget, store } = this.#parts
    const request = { queueOffset: this.#offset, messageCountMax: LEVEL_MESSAGES }
    const { records, nextBeginOffset } = await store.read(SCHEDULE_TOPIC, this.#level - 1, request)
    this.#messages = [...messagesIn(records)]
    this.#index = 0
    if (this.#messages.length > 0) return true
    if (nextBeginOffset <= this.#offset) return false
    this.#offset = nextBeginOffset
    await budget.spendMessage(0)
    return true
  }
}

export class WheelSource implements WaitingSource {
  head: WaitingMessage | undefined
  readonly #parts: WaitingSourceParts
  readonly #timer: TimerService
  readonly #scan: WheelScan
  /** Java's hash of the wanted topic, which the entries have. */
  readonly #topicHash: number | undefined
  #place: WheelPlace

  constructor(scan: WheelScan, timer: TimerService, parts: WaitingSourceParts) {
    const { topic } = parts.filter
    this.#scan = scan
    this.#place = scan.place
    this.#timer = timer
    this.#parts = parts
    this.#topicHash = topic === undefined ? undefined : javaHash(topic)
  }

  get place(): string {
    const { second, position } = this.#place
    return position === undefined ? `0.${second}` : `0.${second}.${position}`
  }

  async advance(): Promise<void> {
    this.head = await this.#next()
    if (this.head === undefined) this.#place = this.#scan.place
  }

  async #next(): Promise<WaitingMessage | undefined> {
    const { budget, filter, store, stored } = this.#parts
    const scan = this.#scan
    while (!budget.isSpent) {
      this.#place = scan.place
      const next = store.reads.run((missing) => scan.next(missing))
      if ((next instanceof Promise ? await next : next) !== true) return undefined
      await budget.spend(TIMER_RECORD_BYTES)
      if (scan.record.slotMs > filter.endTimestamp) return undefined
      if (!this.#mayMatch()) continue
      const record = await store.readRecord(scan.record.physicalOffset)
      if (record === undefined) continue
      await budget.spendMessage(record.length)
      const message = decodeMessage(record)
      const described = stored.describe(message)
      if (isWanted(message, described, filter) && stored.isUndelivered(message)) return described
    }
    return undefined
  }

  /** Whether the entry alone does not rule the message out. */
  #mayMatch(): boolean {
    const { dueMs, isTombstone, physicalOffset, realTopicHash } = this.#scan.record
    if (isTombstone || physicalOffset < this.#timer.movedOffset) return false
    if (this.#topicHash !== undefined && realTopicHash !== this.#topicHash) return false
    // RocketMQ's entries have no exact time.
    return dueMs === 0 || isDueWithin(dueMs, this.#parts.filter)
  }
}

export function isWanted(
  stored: StoredMessage,
  message: WaitingMessage,
  filter: WaitingFilter,
): boolean {
  const { key, mayRead, topic } = filter
  const isOfTopic = topic === undefined || topic === message.topic
  const hasKey = key === undefined || key === message.msgId || isKeyIn(message.keys, key)
  return (
    isOfTopic &&
    hasKey &&
    isDueWithin(message.deliverTimestamp, filter) &&
    mayRead(originOf(stored))
  )
}

function isDueWithin(dueMs: number, { beginTimestamp, endTimestamp }: WaitingFilter): boolean {
  return dueMs >= beginTimestamp && dueMs <= endTimestamp
}
