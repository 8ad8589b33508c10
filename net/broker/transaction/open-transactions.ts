/** Shows undecided transactions to the people who operate the broker, and lets them decide. */
import { performance, systemClock } from '../../../engine/base/real-timers.ts'
import { KEY_SEPARATOR, PropertyName } from '../../../engine/format/message-const.ts'
import {
  decodeMessage,
  messagesIn,
  type StoredMessage,
} from '../../../engine/format/stored-message.ts'
import type { Store } from '../../../workers/store/store.ts'
import type { EndTransactionRequestHeader } from '../../protocol/end-transaction.ts'
import {
  DecisionOutcome,
  type ListOpenTransactionsRequestHeader,
  type OpenTransaction,
} from '../../protocol/open-transaction.ts'
import { TRANSACTION_CHECK_TOPIC, TRANSACTION_HALF_TOPIC } from '../../protocol/system-topics.ts'
import { messageAt, messagesByKey } from '../base/messages-by-key.ts'
import { ReadBudget } from '../base/read-budget.ts'
import { whenCaughtUp } from '../base/reput-wait.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import { HalfState, type HalfTable } from './half-table.ts'
import type { ProducerGroups } from './producer-groups.ts'
import { HalfEnd, type TransactionEnds } from './transaction-ends.ts'

/** Copies of one half message that a look-up reads at most. */
const MATCHES_MAX = 64
const TOPICS = [TRANSACTION_HALF_TOPIC, TRANSACTION_CHECK_TOPIC]

const { KEYS, PRODUCER_GROUP, REAL_TOPIC, UNIQ_CLIENT_MESSAGE_ID_KEYIDX } = PropertyName

export interface OpenTransactionsParts {
  readonly store: Store
  readonly clients: ClientRegistry
  readonly table: HalfTable
  readonly groups: ProducerGroups
  readonly ends: TransactionEnds
  /** Resolves when the half messages from before the start are in the table. */
  readonly whenRead: () => Promise<void>
  /** Resolves when the end of a message is written. */
  readonly whenEnded: (offset: number) => Promise<void>
  /** Puts back a half message that was given up. */
  readonly resume: (physicalOffset: number) => Promise<void>
}

interface OpenQuery extends ListOpenTransactionsRequestHeader {
  /** Whether the user may read a topic. */
  readonly mayRead: (topic: string) => boolean
}

export interface OpenPage {
  readonly transactions: OpenTransaction[]
  /** Where the next request goes on; undefined at the end. */
  readonly next: number | undefined
  readonly isAbandoned: true | undefined
}

export class OpenTransactions {
  readonly #parts: OpenTransactionsParts

  constructor(parts: OpenTransactionsParts) {
    this.#parts = parts
  }

  /** A producer answered that it does not know yet how a transaction ends. */
  noteUnknown(header: EndTransactionRequestHeader): void {
    const { table } = this.#parts
    const offset = header.tranStateTableOffset
    if (this.#isOpen(offset) && table.physicalOffsetOf(offset) === header.commitLogOffset) {
      table.noteUnknown(offset, systemClock())
    }
  }

  async list(header: OpenQuery): Promise<OpenPage> {
    const { store, table, whenRead } = this.#parts
    await whenRead()
    if (header.isAbandoned) return this.#listAbandoned(header)
    const budget = new ReadBudget()
    const transactions: OpenTransaction[] = []
    let offset = Math.max(header.position, table.start)
    for (; offset < table.end && transactions.length < header.maxNum; offset += 1) {
      if (budget.isSpent) break
      const pause = budget.spend(1)
      if (pause !== undefined) await pause
      if (!this.#isOpen(offset)) continue
      const record = await store.readRecord(table.physicalOffsetOf(offset))
      if (record === undefined) continue
      await budget.spendMessage(record.length)
      const described = this.#describe(offset, decodeMessage(record))
      if (described !== undefined && isWanted(described, header)) transactions.push(described)
    }
    return { transactions, next: offset < table.end ? offset : undefined, isAbandoned: undefined }
  }

  /** A copy stays in the check topic after its transaction was resumed, and is skipped then. */
  async #listAbandoned(header: OpenQuery): Promise<OpenPage> {
    const { store } = this.#parts
    await whenCaughtUp(store)
    const budget = new ReadBudget()
    const transactions: OpenTransaction[] = []
    const end = store.maxQueueOffset(TRANSACTION_CHECK_TOPIC, 0)
    let offset = Math.max(header.position, store.reads.minOffsetSync(TRANSACTION_CHECK_TOPIC, 0))
    for (; offset < end && transactions.length < header.maxNum && !budget.isSpent; offset += 1) {
      const request = { queueOffset: offset, messageCountMax: 1 }
      const [message] = messagesIn((await store.read(TRANSACTION_CHECK_TOPIC, 0, request)).records)
      await budget.spendMessage(message?.totalBytes ?? 0)
      if (message === undefined) continue
      const described = this.#described(message, message.properties.get(PRODUCER_GROUP) ?? '')
      if (!isWanted(described, header)) continue
      const newest = (await this.#find(described.msgId)) ?? message
      if (newest.physicalOffset === message.physicalOffset) transactions.push(described)
    }
    return { transactions, next: offset < end ? offset : undefined, isAbandoned: true }
  }

  /**
   * Commits a transaction or rolls it back, also one that the broker has given up.
   * @param id unique id or offset message id
   * @returns a `DecisionOutcome`
   */
  async decide(id: string, isCommit: boolean): Promise<string> {
    const { ends, resume, whenEnded, whenRead } = this.#parts
    await whenRead()
    let half = await this.#find(id)
    if (half?.topic === TRANSACTION_CHECK_TOPIC && uniqueIdOf(half) !== undefined) {
      await resume(half.physicalOffset)
      half = await this.#find(id)
    }
    if (half?.topic !== TRANSACTION_HALF_TOPIC) return DecisionOutcome.NOT_FOUND
    const offset = half.queueOffset
    if (!this.#isOpen(offset)) return DecisionOutcome.DECIDED_BEFORE
    ends.add(offset, isCommit ? HalfEnd.COMMIT : HalfEnd.ROLLBACK)
    await whenEnded(offset)
    return DecisionOutcome.DECIDED
  }

  /** Undefined when the message was decided while its record was read. */
  #describe(offset: number, message: StoredMessage): OpenTransaction | undefined {
    const { groups, table } = this.#parts
    if (!this.#isOpen(offset)) return undefined
    return {
      ...this.#described(message, groups.nameOf(table.groupOf(offset))),
      questionCount: table.questionCountOf(offset),
      nextQuestionTimestamp: Math.round(systemClock() + table.dueMsOf(offset) - performance.now()),
      unknownTimestamp: table.unknownMsOf(offset),
    }
  }

  /** Without the state of its checks. */
  #described(message: StoredMessage, producerGroup: string): OpenTransaction {
    const { messageId, properties, storeTimestampMs } = message
    const producers = this.#parts.clients.producers(producerGroup) ?? []
    return {
      topic: properties.get(REAL_TOPIC) ?? '',
      producerGroup,
      msgId: uniqueIdOf(message) ?? messageId,
      offsetMsgId: messageId,
      storeTimestamp: storeTimestampMs,
      questionCount: 0,
      nextQuestionTimestamp: 0,
      unknownTimestamp: 0,
      producers: producers.map(({ clientId }) => clientId),
      keys: properties.get(KEYS) ?? '',
    }
  }

  /** The newest copy of a half message, in the half topic or among those that were given up. */
  async #find(id: string): Promise<StoredMessage | undefined> {
    const { store } = this.#parts
    await whenCaughtUp(store)
    const exact = await messageAt(store, TOPICS, id)
    const key = exact === undefined ? id : uniqueIdOf(exact)
    if (key === undefined) return exact
    let newest: StoredMessage | undefined
    for (const topic of TOPICS) {
      for (const message of await messagesByKey(store, topic, key, MATCHES_MAX)) {
        const isNewer = message.physicalOffset > (newest?.physicalOffset ?? -1)
        if (isNewer && uniqueIdOf(message) === key) newest = message
      }
    }
    return newest
  }

  #isOpen(offset: number): boolean {
    const { table } = this.#parts
    return offset >= table.start && offset < table.end && table.state(offset) === HalfState.OPEN
  }
}

function isWanted(transaction: OpenTransaction, header: OpenQuery): boolean {
  const { key, mayRead, producerGroup, topic } = header
  if (!mayRead(transaction.topic)) return false
  const keys = [transaction.msgId, ...transaction.keys.split(KEY_SEPARATOR)]
  if (key !== undefined && !keys.includes(key)) return false
  const isOfTopic = topic === undefined || topic === transaction.topic
  return isOfTopic && (producerGroup === undefined || producerGroup === transaction.producerGroup)
}

function uniqueIdOf({ properties }: StoredMessage): string | undefined {
  return properties.get(UNIQ_CLIENT_MESSAGE_ID_KEYIDX)
}
