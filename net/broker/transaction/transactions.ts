/**
 * Transactional messages (TransactionalMessageService): stores half messages, ends them when their
 * producers say how, and asks the producers when they do not.
 */

import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { createRecordView, readRecord } from '../../../engine/format/record-decoder.ts'
import { decodeMessage } from '../../../engine/format/stored-message.ts'
import { TRANSACTION_COMMIT_TYPE } from '../../../engine/format/sys-flag.ts'
import type { Store } from '../../../workers/store/store.ts'
import { TRANSACTIONS } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import type { EndTransactionRequestHeader } from '../../protocol/end-transaction.ts'
import {
  ROCKSDB_HALF_TOPIC,
  TRANSACTION_CHECK_TOPIC,
  TRANSACTION_HALF_TOPIC,
  TRANSACTION_OP_TOPIC,
} from '../../protocol/system-topics.ts'
import type { Connection } from '../../remoting/connection.ts'
import type { AccessGuard } from '../access/access-guard.ts'
import type { Capability } from '../base/capability.ts'
import { assertDurable, type Durability } from '../base/durability.ts'
import type { MessageWriter } from '../base/message-writer.ts'
import {
  type DeliveryContext,
  type OriginalMessage,
  originalMessageOf,
} from '../base/original-message.ts'
import type { RuntimeRows } from '../base/runtime-rows.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { KnownDecisions } from './decided-halves.ts'
import { DecisionCheck, halfMissing } from './decision-check.ts'
import { ExpiringHalves } from './expiring-halves.ts'
import { FinalMessage, movedHalf } from './final-message.ts'
import { HalfMessages } from './half-messages.ts'
import { HalfProperties } from './half-properties.ts'
import type { HalfRecords } from './half-records.ts'
import { HalfState, HalfTable } from './half-table.ts'
import { LateDecisions } from './late-decisions.ts'
import { OpenTransactions } from './open-transactions.ts'
import { ProducerGroups } from './producer-groups.ts'
import { TransactionRestore } from './restore-transactions.ts'
import { type ScannedEnd, ScannedEnds } from './scanned-ends.ts'
import { TransactionChecker } from './transaction-checker.ts'
import { HalfEnd, TransactionEnds } from './transaction-ends.ts'
import {
  TRANSACTION_GROUP,
  type TransactionOffsets,
  TransactionProgress,
} from './transaction-progress.ts'

export interface TransactionsParts extends DeliveryContext {
  /** What the broker has read as a slave. @default nothing */
  readonly known?: KnownDecisions | undefined
  readonly durability: Durability
  readonly store: Store
  readonly config: BrokerConfig
  readonly storeHost: Buffer
  readonly topics: TopicConfigs
  readonly offsets: ConsumerOffsets
  readonly clients: ClientRegistry
  readonly stats: BrokerStats
  readonly writer: MessageWriter
  readonly guard: AccessGuard
  readonly logger: Logger
}

export class Transactions implements Capability {
  /** Stores the first halves of transactions. */
  readonly halves: HalfMessages
  /** Shows undecided transactions, and decides them. */
  readonly open: OpenTransactions
  readonly #parts: TransactionsParts
  readonly #table: HalfTable
  readonly #records: HalfRecords
  readonly #properties: HalfProperties
  readonly #original: OriginalMessage
  readonly #ends: TransactionEnds
  readonly #scannedEnds: ScannedEnds
  readonly #checker: TransactionChecker
  readonly #check: DecisionCheck
  readonly #late: LateDecisions
  readonly #progress: TransactionProgress
  readonly #restore: TransactionRestore
  /** Resolves when the earlier decisions about local half messages are known. */
  readonly #locallyRestored: Promise<void>
  /** Resolves when all earlier decisions are known. */
  readonly #restored: Promise<void>
  readonly #endHold: () => void
  #isLocallyRestored = false
  #isRestored = false
  /** Whether the half messages from before the start are in the table. */
  #isRead = false
  #isClosed = false

  constructor(parts: TransactionsParts) {
    const { store, stats, offsets, durability, known, logger } = parts
    this.#parts = parts
    this.#progress = new TransactionProgress(store, offsets, durability)
    this.#warnOfExpired()
    const start = this.#progress.load()
    const halfEnd = store.maxQueueOffset(TRANSACTION_HALF_TOPIC, 0)
    const table = known?.table ?? new HalfTable(start.half, halfEnd)
    table.extendTo(halfEnd)
    const groups = new ProducerGroups()
    const properties = new HalfProperties(groups, parts.config, store.log.clock)
    const original = originalMessageOf(parts)
    const final = new FinalMessage(original)
    const records = store.reads
    const ends = new TransactionEnds({
      ...parts,
      table,
      records,
      properties,
      final,
      ops: known?.ops,
    })
    this.#table = table
    this.#records = records
    this.#properties = properties
    this.#original = original
    this.#ends = ends
    this.#scannedEnds = new ScannedEnds({
      ...parts,
      table,
      groups,
      ends,
      records,
      properties,
      original,
    })
    this.#check = new DecisionCheck(properties)
    this.#checker = new TransactionChecker({ ...parts, table, groups, properties, original, ends })
    this.halves = new HalfMessages({
      config: parts.config,
      table,
      groups,
      properties,
      log: store.log,
      place: {
        tail: store.tail(TRANSACTION_HALF_TOPIC, 0),
        stats: stats.sendStats(TRANSACTION_HALF_TOPIC),
      },
    })
    this.#restore = new TransactionRestore({ store, table, ends, properties, logger })
    // Without half messages there is nothing to know about them.
    const opOffset = table.start < table.end ? (known?.opOffset ?? start.op) : undefined
    this.#locallyRestored = this.#restoreLocalOps(opOffset)
    this.#restored = this.#restoreEarlierOps(opOffset)
    const read = this.#restoreHalves(halfEnd)
    const deciding = { ...parts, table, ends, whenRead: () => read, resume: this.resume.bind(this) }
    this.#late = new LateDecisions(deciding)
    this.open = new OpenTransactions({ ...deciding, groups, whenEnded: this.whenEnded.bind(this) })
    this.#endHold = store.holds.add(
      'transactions',
      new ExpiringHalves({
        store,
        table,
        checker: this.#checker,
        ends,
        isRead: () => this.#isRead,
      }),
    )
    this.#warnOfRocksDb()
  }

  /**
   * Commits a half message or rolls it back. For one that has ended, see {@link LateDecisions}.
   * @returns a promise when that needs the disk
   * @throws {BrokerError} with RocketMQ's code and remark
   */
  end(header: EndTransactionRequestHeader): Promise<void> | undefined {
    const isKnown = this.#isRestored || (this.#isLocallyRestored && this.#isLocal(header))
    const span = isKnown ? this.#records.spanInMemory(header.commitLogOffset) : undefined
    if (span === undefined) return this.#endLater(header)
    return this.#end(span.memory.bytes, span.start, header)
  }

  /** Like {@link end}, for the fast path. @returns false when it leaves the request to that */
  endScanned(end: ScannedEnd, connection: Connection): boolean {
    return this.#isRestored && this.#scannedEnds.take(end, connection)
  }

  /** {@link EndWaiters.whenEnded} */
  whenEnded(offset: number): Promise<void> {
    return this.#ends.waiters.whenEnded(offset)
  }

  /**
   * Puts back a half message that was given up, so that its producers are asked again.
   * @throws {BrokerError} SYSTEM_ERROR when there is none at the physical offset
   */
  async resume(physicalOffset: number): Promise<void> {
    const { store, writer } = this.#parts
    const record = await store.readRecord(physicalOffset)
    const view = createRecordView()
    if (record === undefined) throw halfMissing()
    readRecord(record, 0, record.length, view, { checkCrc: false })
    const topic = record.toString('utf8', view.topicStart, view.topicEnd)
    if (topic !== TRANSACTION_CHECK_TOPIC) throw halfMissing()
    const source = movedHalf(record, view, TRANSACTION_HALF_TOPIC)
    const tail = store.tail(TRANSACTION_HALF_TOPIC, 0)
    const written = await writer.put(source, () => tail)
    const half = this.#properties.describe(record, view)
    const { queueOffset, late } = written
    const table = this.#table
    // Its producer may have decided meanwhile.
    if (queueOffset >= table.end || table.state(queueOffset) === HalfState.UNREAD) {
      const times = { storedMs: store.log.clock(), dueMs: performance.now() }
      table.open(queueOffset, { ...half, physicalOffset: written.physicalOffset, ...times })
    }
    assertDurable(late)
  }

  everySecond(): void {
    // After a failed write, some decisions are still to be written.
    if (this.#ends.pendingCount > 0) this.#ends.flush()
    if (this.#isRestored) this.#progress.note(this.#offsets())
    if (this.#isLocallyRestored) void this.#checker.ask()
  }

  onTopicChange(topic: string): void {
    this.#original.forget(topic)
  }

  runtimeRows(): RuntimeRows {
    return [['EndTransactionQueueSize', this.#ends.pendingCount]]
  }

  writeMetrics(writer: SnapshotWriter): void {
    if (!writer.row(TRANSACTIONS)) return
    writer.value(this.#table.undecidedCount)
    writer.value(this.#ends.commitCount)
    writer.value(this.#ends.rollbackCount)
    writer.value(this.#ends.abandonedCount)
  }

  /**
   * Writes the decisions in the form that RocketMQ 4 reads, for a rollback. Slaves must
   * still copy the log: one that is promoted without these records would reject this broker.
   */
  async prepareStop(): Promise<void> {
    const { config, logger, store } = this.#parts
    // RocketMQ 4 has no controller mode.
    if (config.enableControllerMode || !this.#isRestored || store.log.refusal !== undefined) return
    const risk = 'RocketMQ 4 would repeat transactions of this store'
    try {
      this.#ends.flush()
      await store.progress.whenWritten(store.log.appendedOffset)
      if (!this.#ends.repeatSingly()) logger.info(`${risk}: some are open`)
      await store.progress.whenWritten(store.log.appendedOffset)
    } catch (error) {
      logger.warn(`${risk}: ${describeError(error)}`)
    }
  }

  /** Writes all decisions, and saves from where the next start has to read. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#endHold()
    this.#restore.stop()
    this.#ends.flush()
    const { log, progress } = this.#parts.store
    if (!this.#isRestored || log.refusal !== undefined) return
    try {
      await progress.whenWritten(log.appendedOffset)
      await this.#progress.finish(this.#offsets())
    } catch (error) {
      // The next start reads from the offsets that were saved before.
      this.#parts.logger.warn(`the progress of transactions is not saved: ${describeError(error)}`)
    }
  }

  #offsets(): TransactionOffsets {
    const half = this.#table.start
    const opEnd = this.#parts.store.maxQueueOffset(TRANSACTION_OP_TOPIC, 0)
    return { half, op: this.#ends.progress.firstNeeded(half, opEnd) }
  }

  async #endLater(header: EndTransactionRequestHeader): Promise<void> {
    // A decision that is rejected on a full disk is asked for again by the next check.
    const restored = this.#isLocal(header) ? this.#locallyRestored : this.#restored
    if (!this.#isRestored) await this.#parts.store.progress.unlessPaused(() => restored)
    const record = await this.#parts.store.readRecord(header.commitLogOffset)
    if (record === undefined) throw halfMissing()
    await this.#end(record, 0, header)
  }

  #end(
    bytes: Buffer,
    start: number,
    header: EndTransactionRequestHeader,
  ): Promise<void> | undefined {
    this.#check.check(bytes, start, header)
    const offset = header.tranStateTableOffset
    const table = this.#table
    // Decisions may come before this start has read the half message.
    if (table.state(offset) === HalfState.UNREAD) {
      table.open(offset, this.#properties.describe(bytes, this.#check.view))
    }
    const isCommit = header.commitOrRollback === TRANSACTION_COMMIT_TYPE
    if (table.state(offset) === HalfState.OPEN) {
      this.#ends.add(offset, isCommit ? HalfEnd.COMMIT : HalfEnd.ROLLBACK)
      return undefined
    }
    // A check that has crossed a commit may not have found the local transaction yet.
    if (header.fromTransactionCheck && !isCommit) return undefined
    const record = Buffer.from(bytes.subarray(start, start + this.#check.view.totalBytes))
    return this.#late.decide(decodeMessage(record), isCommit)
  }

  #isLocal({ tranStateTableOffset }: EndTransactionRequestHeader): boolean {
    return tranStateTableOffset >= this.#restore.localHalfOffset
  }

  async #restoreLocalOps(opOffset: number | undefined): Promise<void> {
    if (opOffset !== undefined) await this.#restore.readLocalOps(opOffset)
    this.#isLocallyRestored = true
  }

  async #restoreEarlierOps(opOffset: number | undefined): Promise<void> {
    if (opOffset !== undefined) {
      await this.#locallyRestored
      await this.#restore.readEarlierOps(opOffset)
    }
    this.#isRestored = true
  }

  async #restoreHalves(end: number): Promise<void> {
    try {
      const hasHistory = this.#table.start < this.#restore.localHalfOffset
      const local = this.#locallyRestored.then(() =>
        hasHistory ? this.#restore.readHalves(end, true) : undefined,
      )
      await Promise.all([local, this.#restored])
      await this.#restore.readHalves(end, false)
    } catch (error) {
      if (this.#isClosed) return
      this.#parts.logger.error(`open transactions cannot be read: ${describeError(error)}`)
    } finally {
      this.#isRead = true
    }
  }

  /** A slave or RocketMQ deletes segments without looking at transactions. */
  #warnOfExpired(): void {
    const { logger, offsets, store } = this.#parts
    const saved = offsets.get(TRANSACTION_GROUP, TRANSACTION_HALF_TOPIC, 0)
    const first = store.reads.minOffsetSync(TRANSACTION_HALF_TOPIC, 0)
    if (saved < 0 || saved >= first) return
    logger.warn(`half messages ${saved} to ${first - 1} have expired, possibly while undecided`)
  }

  #warnOfRocksDb(): void {
    const { logger, store } = this.#parts
    const count =
      store.maxQueueOffset(ROCKSDB_HALF_TOPIC, 0) - store.reads.minOffsetSync(ROCKSDB_HALF_TOPIC, 0)
    if (count <= 0) return
    logger.warn(
      `${count} transactional messages in ${ROCKSDB_HALF_TOPIC} are left alone: RocketMQ kept ` +
        'their state in RocksDB (transRocksDBEnable)',
    )
  }
}
