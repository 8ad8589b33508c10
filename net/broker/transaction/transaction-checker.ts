/**
 * Asks producers about half messages that nobody has committed or rolled back in time
 * (TransactionalMessageServiceImpl.check, AbstractTransactionalMessageCheckListener).
 *
 * Only questions that went out count. While a group has no connected producer, its messages wait,
 * until they are as old as `fileReservedTime` and the log is about to expire. With
 * `keepUnconsumedMessages=true` it does not expire under them.
 */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { nextTurn, performance } from '../../../engine/base/real-timers.ts'
import { offsetMessageIdOf } from '../../../engine/format/message-id.ts'
import { createRecordView, readRecord } from '../../../engine/format/record-decoder.ts'
import { encodeRecord, recordBytes } from '../../../engine/format/record-encoder.ts'
import type { Store } from '../../../workers/store/store.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { TRANSACTION_CHECK_TOPIC } from '../../protocol/system-topics.ts'
import type { AccessGuard } from '../access/access-guard.ts'
import type { OriginalMessage } from '../base/original-message.ts'
import { needToSend } from '../base/permissions.ts'
import type { TransactionQuestion } from '../clients/client-channel.ts'
import type { ClientMember } from '../clients/client-member.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { topicConfig } from '../topics/first-topics.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { type HalfProperties, UNIQUE_KEY } from './half-properties.ts'
import { noteLoss } from './half-records.ts'
import { HalfState, type HalfTable } from './half-table.ts'
import type { ProducerGroups } from './producer-groups.ts'
import { HalfEnd, type TransactionEnds } from './transaction-ends.ts'

/**
 * Most questions to one group in a second. A Java client drops questions when 2000 of them wait.
 */
const GROUP_QUESTIONS_MAX = 500
/**
 * When the table has more messages than this, and most of them are decided, the oldest undecided
 * ones go to the end of the half topic, so that the table can forget the others.
 */
const TABLE_COUNT_MAX = 1_000_000
/** Most messages that are moved at once. */
const MOVED_MAX = 1000

export interface TransactionCheckerParts {
  readonly store: Store
  readonly config: BrokerConfig
  readonly topics: TopicConfigs
  readonly clients: ClientRegistry
  readonly guard: Pick<AccessGuard, 'recheck'>
  readonly table: HalfTable
  readonly groups: ProducerGroups
  readonly properties: HalfProperties
  readonly original: OriginalMessage
  readonly ends: TransactionEnds
  readonly logger: Logger
}

/** Messages that are looked at before other work gets its turn. */
const MESSAGES_PER_TICK = 4096

/** One pass over the table. */
interface Pass {
  /** Queue offset of the first message that is not part of it. */
  readonly end: number
  /** By `performance.now()`. */
  readonly nowMs: number
  /** Messages from before this time are about to expire. */
  readonly oldestMs: number
  /** Number of messages that may still be moved to the end of the half topic. */
  renewalsLeft: number
  /** By the number of their group. */
  readonly askable: Map<number, Askable>
}

/** The connected producers of a group during one pass. */
interface Askable {
  readonly members: readonly ClientMember[]
  count: number
}

export class TransactionChecker {
  readonly #parts: TransactionCheckerParts
  readonly #view = createRecordView()
  readonly #log: LimitedLogger
  readonly #startedMs: number
  #turn = 0
  #isAsking = false

  constructor(parts: TransactionCheckerParts) {
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
    this.#startedMs = parts.store.log.clock()
  }

  /** Asks about all messages that are due. Never runs twice at the same time. */
  async ask(): Promise<void> {
    if (this.#isAsking) return
    this.#isAsking = true
    try {
      const { store, table } = this.#parts
      const pass = this.#startPass()
      for (let first = table.start; first < pass.end; first += MESSAGES_PER_TICK) {
        // The table may have become shorter meanwhile.
        const end = Math.min(first + MESSAGES_PER_TICK, pass.end, table.end)
        const due = this.#due(first, end, pass)
        await store.reads.preloadRecords(due.map((offset) => table.physicalOffsetOf(offset)))
        for (const offset of due) {
          if (this.#isInHistory(offset)) this.#askAside(offset, pass.askable)
          else await this.#askAbout(offset, pass.askable)
        }
        await nextTurn()
      }
    } catch (error) {
      this.#report(error)
    } finally {
      this.#isAsking = false
    }
  }

  /** Stores an open half message again, because retention is about to delete its segment. */
  evict(offset: number): void {
    if (this.#hasAgedWhileDown(offset, this.#oldestMs)) this.#parts.ends.add(offset, HalfEnd.RENEW)
    else this.#giveUp(offset, 'retention deletes its segment')
  }

  /** Messages from before this time are about to expire. */
  get #oldestMs(): number {
    const { config, log } = this.#parts.store
    const mayExpire = config.expire && this.#parts.config.keepUnconsumedMessages !== true
    return mayExpire ? log.clock() - config.fileReservedMs : 0
  }

  /** Nobody could be asked while the broker did not run. */
  #hasAgedWhileDown(offset: number, oldestMs: number): boolean {
    return this.#parts.table.storedMsOf(offset) < Math.min(oldestMs, this.#startedMs)
  }

  #startPass(): Pass {
    const { table } = this.#parts
    const { end, start, undecidedCount } = table
    const isSparse = end - start > TABLE_COUNT_MAX && undecidedCount < (end - start) / 2
    return {
      end,
      nowMs: performance.now(),
      oldestMs: this.#oldestMs,
      renewalsLeft: isSparse ? MOVED_MAX : 0,
      askable: new Map(),
    }
  }

  /** Finds the messages to ask about in `[first, end)`, and moves those that wait in vain. */
  #due(first: number, end: number, pass: Pass): number[] {
    const { config, ends, store, table } = this.#parts
    const { askable, nowMs, oldestMs } = pass
    const { startOffset } = store.reads
    const due: number[] = []
    for (let offset = first; offset < end; offset += 1) {
      if (table.state(offset) !== HalfState.OPEN) continue
      if (table.physicalOffsetOf(offset) < startOffset) {
        this.#expire(offset)
        continue
      }
      if (table.dueMsOf(offset) > nowMs) continue
      const checkCount = table.questionCountOf(offset)
      if (this.#hasAgedWhileDown(offset, oldestMs) || pass.renewalsLeft > 0) {
        pass.renewalsLeft -= 1
        ends.add(offset, HalfEnd.RENEW)
      } else if (table.storedMsOf(offset) < oldestMs) {
        this.#giveUp(offset, 'it is older than fileReservedTime')
      } else if (checkCount >= config.transactionCheckMax) {
        this.#giveUp(offset, `its producers did not decide after ${checkCount} checks`)
      } else if (this.#mayAsk(table.groupOf(offset), askable)) {
        due.push(offset)
      }
    }
    return due
  }

  #giveUp(offset: number, why: string): void {
    const { ends, logger, topics } = this.#parts
    if (topics.find(TRANSACTION_CHECK_TOPIC) === undefined) {
      topics.put(topicConfig(TRANSACTION_CHECK_TOPIC, 1))
    }
    logger.error(`${this.#describe(offset)} goes to ${TRANSACTION_CHECK_TOPIC}: ${why}`)
    ends.add(offset, HalfEnd.GIVE_UP)
  }

  #expire(offset: number): void {
    const { ends, logger, store, table } = this.#parts
    const loss = noteLoss(store, table.physicalOffsetOf(offset))
    logger.error(`${this.#describe(offset)} ${loss} before it was committed or rolled back`)
    ends.add(offset, HalfEnd.EXPIRE)
  }

  #describe(offset: number): string {
    const { groups, table } = this.#parts
    return `half message ${offset} of producer group ${groups.nameOf(table.groupOf(offset))}`
  }

  #mayAsk(group: number, askable: Map<number, Askable>): boolean {
    let known = askable.get(group)
    if (known === undefined) {
      const { clients, groups } = this.#parts
      const members = clients.producers(groups.nameOf(group)) ?? []
      known = { members: members.filter(isCallable), count: 0 }
      askable.set(group, known)
    }
    if (known.members.length === 0 || known.count >= GROUP_QUESTIONS_MAX) return false
    known.count += 1
    return true
  }

  #isInHistory(offset: number): boolean {
    const { store, table } = this.#parts
    const isOpen = table.state(offset) === HalfState.OPEN
    return isOpen && table.physicalOffsetOf(offset) < store.reads.unitsOffset
  }

  /** The tier may be slow or away, which must not delay the checks of other messages. */
  #askAside(offset: number, askable: Map<number, Askable>): void {
    const { config, table } = this.#parts
    table.postpone(offset, performance.now() + config.transactionCheckIntervalMs)
    this.#askAbout(offset, askable).catch((error: unknown) => this.#report(error))
  }

  #report(error: unknown): void {
    this.#log.error('check', `transaction check failed: ${describeError(error)}`)
  }

  async #askAbout(offset: number, askable: Map<number, Askable>): Promise<void> {
    const { config, guard, store, table } = this.#parts
    const record = await store.readRecord(table.physicalOffsetOf(offset))
    // It may have been decided meanwhile.
    if (table.state(offset) !== HalfState.OPEN) return
    if (record === undefined) {
      this.#expire(offset)
      return
    }
    table.postpone(offset, performance.now() + config.transactionCheckIntervalMs)
    const question = this.#question(record)
    if (question === undefined) return
    // Every user can join any producer group, and the request contains the message.
    const needs = [needToSend(question.topic)]
    const members = askable
      .get(table.groupOf(offset))!
      .members.filter(isCallable)
      .filter((member) => guard.recheck(member, RequestCode.END_TRANSACTION, needs) === undefined)
    const member = members[this.#turn % members.length]
    this.#turn += 1
    if (member === undefined) return
    member.channel.checkTransaction(question)
    // A commit cannot be stored on a full disk, which must not make the broker give it up.
    if (store.log.obstacle === undefined) table.countQuestion(offset)
  }

  /** @returns undefined for a half message without a valid queue to go to */
  #question(record: Buffer): TransactionQuestion | undefined {
    const { config, original, properties } = this.#parts
    const view = this.#view
    readRecord(record, 0, record.length, view, { checkCrc: false })
    const target = original.take(record, view)
    if (target === undefined) return undefined
    const { source } = original
    const { physicalOffset, queueOffset, storeTimestampMs } = view
    const body = Buffer.alloc(recordBytes(source))
    encodeRecord(body, 0, source, queueOffset, physicalOffset, storeTimestampMs)
    properties.scan(record, view.propertiesStart, view.propertiesEnd)
    const { finder } = properties
    const uniqueKey = finder.has(UNIQUE_KEY)
      ? record.toString('utf8', finder.startOf(UNIQUE_KEY), finder.endOf(UNIQUE_KEY))
      : undefined
    const { storeHostStart, storeHostEnd } = view
    return {
      record: body,
      topic: target.topic,
      uniqueKey,
      brokerName: config.brokerName,
      queueOffset,
      physicalOffset,
      offsetMessageId: offsetMessageIdOf(record, storeHostStart, storeHostEnd, physicalOffset),
    }
  }
}

function isCallable({ connection }: ClientMember): boolean {
  return connection.callable
}
