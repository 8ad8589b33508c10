/**
 * Ends transactions: appends the final messages of one event-loop tick, and behind them an op
 * message that names their half messages.
 *
 *   log:   … | final | final | final | op: 7,8,9, | …      one write
 *
 * The op message is never in front: after a write that stopped halfway, a message may come twice,
 * but none is lost.
 */
import { describeError, StoreError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import {
  clearImmediate,
  performance,
  setImmediate,
  setTimeout,
} from '../../../engine/base/real-timers.ts'
import {
  createRecordView,
  RecordVerdict,
  readRecord,
} from '../../../engine/format/record-decoder.ts'
import {
  AppendOutcome,
  isFailedRead,
  isTransient,
  type QueueTail,
  type Store,
  type StoreListener,
} from '../../../workers/store/store.ts'
import {
  TRANSACTION_CHECK_TOPIC,
  TRANSACTION_HALF_TOPIC,
  TRANSACTION_OP_TOPIC,
} from '../../protocol/system-topics.ts'
import { outcomeError } from '../base/store-failure.ts'
import { appendAgain, appenderFor } from '../base/stored-again.ts'
import { type EndDurability, EndWaiters } from './end-waiters.ts'
import { type FinalMessage, movedHalf } from './final-message.ts'
import type { HalfProperties } from './half-properties.ts'
import { type HalfRecords, noteLoss } from './half-records.ts'
import { HalfState, type HalfTable } from './half-table.ts'
import { OpMessage } from './op-messages.ts'
import { OpProgress } from './op-progress.ts'

/** Time until a producer is asked about a decision that could not be stored, in milliseconds. */
const RETRY_MS = 1000
/** Bounds the time and the space that a stop spends for RocketMQ 4: about 15 MB. */
export const REPEATED_MAX = 100_000

/** What becomes of a half message. */
export const HalfEnd = {
  COMMIT: 0,
  ROLLBACK: 1,
  /** It goes to the topic of messages that nobody decided about. */
  GIVE_UP: 2,
  /** It goes to the end of the half topic, and waits there. */
  RENEW: 3,
  /** Retention has deleted it. */
  EXPIRE: 4,
} as const
export type HalfEnd = (typeof HalfEnd)[keyof typeof HalfEnd]

export interface TransactionEndsParts {
  readonly store: Store
  readonly storeHost: Buffer
  readonly table: HalfTable
  readonly records: HalfRecords
  readonly properties: HalfProperties
  readonly final: FinalMessage
  readonly durability: EndDurability
  /** The op messages that are read already. @default none */
  readonly ops?: OpProgress | undefined
  readonly logger: Logger
}

/** Half messages that have ended, and the end of the record that replaces each; 0 for none. */
class EndedHalves {
  offsets: number[] = []
  recordEnds: number[] = []

  add(offset: number, recordEnd: number): void {
    this.offsets.push(offset)
    this.recordEnds.push(recordEnd)
  }

  /** Moves the first ones to the end of another list. */
  moveTo(other: EndedHalves, count: number): void {
    other.offsets = other.offsets.concat(this.offsets.splice(0, count))
    other.recordEnds = other.recordEnds.concat(this.recordEnds.splice(0, count))
  }

  /** Removes those whose record the log took back. @returns their offsets */
  rollBack(fromOffset: number): number[] {
    const { offsets, recordEnds } = this
    const isLost = (_: number, index: number) => recordEnds[index]! > fromOffset
    const lost = offsets.filter(isLost)
    this.offsets = offsets.filter((offset, index) => !isLost(offset, index))
    this.recordEnds = recordEnds.filter((end) => end <= fromOffset)
    return lost
  }
}

export class TransactionEnds implements StoreListener {
  /** Tells which op messages a restart needs. */
  readonly progress: OpProgress
  readonly waiters: EndWaiters
  /** Decisions since the start. */
  commitCount = 0
  rollbackCount = 0
  /** Transactions that were given up or have expired. */
  abandonedCount = 0
  /** The last op message has found no room on the disk. */
  isBlocked = false
  readonly #parts: TransactionEndsParts
  readonly #log: LimitedLogger
  readonly #halfTail: QueueTail
  readonly #opTail: QueueTail
  readonly #view = createRecordView()
  readonly #opMessage: OpMessage
  /** Decisions to carry out at the end of this tick. */
  #offsets: number[] = []
  #ends: HalfEnd[] = []
  /** Their final message is appended, and no op message names them yet. */
  readonly #unnamed = new EndedHalves()
  /** An op message names them, which is not written yet. */
  readonly #named = new EndedHalves()
  #immediate: NodeJS.Immediate | undefined

  constructor(parts: TransactionEndsParts) {
    const { store, storeHost, table } = parts
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
    this.progress = parts.ops ?? new OpProgress()
    this.waiters = new EndWaiters(store, table, parts.durability)
    this.#halfTail = store.tail(TRANSACTION_HALF_TOPIC, 0)
    this.#opTail = store.tail(TRANSACTION_OP_TOPIC, 0)
    this.#opMessage = new OpMessage(storeHost)
    store.listen(this)
  }

  /** Number of decisions that are not written yet. */
  get pendingCount(): number {
    return this.#offsets.length + this.#unnamed.offsets.length + this.#named.offsets.length
  }

  /** Ends an open half message. */
  add(offset: number, end: HalfEnd): void {
    if (end === HalfEnd.COMMIT) this.commitCount += 1
    else if (end === HalfEnd.ROLLBACK) this.rollbackCount += 1
    else if (end !== HalfEnd.RENEW) this.abandonedCount += 1
    this.#parts.table.ending(offset)
    this.#queue(offset, end)
  }

  onWritten(): void {
    const { offsets } = this.#named
    if (offsets.length === 0) return
    this.isBlocked = false
    for (const offset of offsets) this.#parts.table.ended(offset)
    this.#named.offsets = []
    this.#named.recordEnds = []
    this.waiters.wake()
  }

  onRolledBack(fromOffset: number): void {
    const { table } = this.#parts
    this.progress.truncate(this.#opTail.nextQueueOffset)
    if (this.#named.offsets.length > 0) this.isBlocked = true
    this.#named.moveTo(this.#unnamed, this.#named.offsets.length)
    const lost = this.#unnamed.rollBack(fromOffset)
    for (const offset of lost) this.#reopen(offset)
    table.truncate(this.#halfTail.nextQueueOffset)
    this.waiters.wake()
  }

  onReady(): void {
    if (this.#offsets.length + this.#unnamed.offsets.length > 0) this.#schedule()
  }

  onReadOnly(): void {
    this.waiters.wake()
  }

  /** Carries out everything that was decided, as far as the log takes it. */
  flush(): void {
    clearImmediate(this.#immediate)
    this.#immediate = undefined
    const offsets = this.#offsets
    const ends = this.#ends
    this.#offsets = []
    this.#ends = []
    let done = 0
    while (done < offsets.length && this.#end(offsets[done]!, ends[done]!)) done += 1
    // The log has no room at the moment: see onReady.
    this.#offsets = offsets.slice(done).concat(this.#offsets)
    this.#ends = ends.slice(done).concat(this.#ends)
    this.#nameEnded()
  }

  /**
   * Names the decided half messages after the oldest undecided one again, each in its own op
   * message. RocketMQ 4 cannot read lists, and would check and deliver them a second time.
   * @returns false when there are too many, or the log has no room
   */
  repeatSingly(): boolean {
    const { store, table } = this.#parts
    if (table.end - table.start - table.undecidedCount > REPEATED_MAX) return false
    for (let offset = table.start; offset < table.end; offset += 1) {
      if (table.state(offset) !== HalfState.ENDED) continue
      this.#opMessage.takeSingle(offset)
      const outcome = store.append(this.#opMessage.source, this.#opTail)
      if (outcome !== AppendOutcome.APPENDED) return false
    }
    return true
  }

  #queue(offset: number, end: HalfEnd): void {
    this.#offsets.push(offset)
    this.#ends.push(end)
    this.#schedule()
  }

  #schedule(): void {
    this.#immediate ??= setImmediate(() => this.flush())
  }

  /** @returns false when the log has no room at the moment */
  #end(offset: number, end: HalfEnd): boolean {
    if (end === HalfEnd.ROLLBACK || end === HalfEnd.EXPIRE) {
      this.#unnamed.add(offset, 0)
      return true
    }
    const { records, table } = this.#parts
    const physicalOffset = table.physicalOffsetOf(offset)
    const span = records.spanInMemory(physicalOffset)
    if (span === undefined) {
      void this.#endLater(offset, end, physicalOffset)
      return true
    }
    try {
      return this.#replace(span.memory.bytes, span.start, offset, end)
    } catch (error) {
      // The end of the queue that it goes to may have to be read.
      if (!isFailedRead(error)) throw error
      this.#onFailed(offset, end, error)
      return true
    }
  }

  /** Reads the half message from the disk first. */
  async #endLater(offset: number, end: HalfEnd, physicalOffset: number): Promise<void> {
    const { store, logger } = this.#parts
    try {
      const record = await store.readRecord(physicalOffset)
      if (record === undefined) {
        logger.error(
          `half message ${offset} ${noteLoss(store, physicalOffset)} before it was ended`,
        )
        this.#unnamed.add(offset, 0)
        this.#schedule()
      } else if (this.#replace(record, 0, offset, end)) {
        this.#schedule()
      } else {
        this.#queue(offset, end)
      }
    } catch (error) {
      this.#onFailed(offset, end, error)
    }
  }

  /** A producer is asked about its commit again. The broker's own ends keep holding the segment. */
  #onFailed(offset: number, end: HalfEnd, error: unknown): void {
    if (end !== HalfEnd.COMMIT && isTransient(error)) {
      this.#log.error('failed', `half message ${offset} is ended later: ${describeError(error)}`)
      setTimeout(() => this.#queue(offset, end), RETRY_MS).unref()
      return
    }
    this.#parts.logger.error(`half message ${offset} cannot be ended: ${describeError(error)}`)
    this.#reopen(offset)
    this.waiters.wake()
  }

  /**
   * Appends the message that replaces a half message, whose record is at `bytes[start]`.
   * @returns false when the log has no room at the moment
   */
  #replace(bytes: Buffer, start: number, offset: number, end: HalfEnd): boolean {
    const { store, logger } = this.#parts
    const verdict = readRecord(bytes, start, bytes.length, this.#view, { checkCrc: true })
    if (verdict === RecordVerdict.WHOLE && this.#parts.final.isOrphaned(bytes, this.#view)) {
      this.#unnamed.add(offset, 0)
      return true
    }
    const outcome = verdict === RecordVerdict.WHOLE ? this.#append(bytes, end) : undefined
    if (outcome === AppendOutcome.NOT_READY) return false
    if (outcome === AppendOutcome.APPENDED) {
      this.#unnamed.add(offset, store.log.appendedOffset)
      return true
    }
    const cause =
      outcome === undefined
        ? new StoreError('STORE_RECORD_CORRUPT', `its record is corrupt (${verdict})`)
        : outcomeError(outcome, store)
    logger.error(`half message ${offset} cannot be ended: ${describeError(cause)}`)
    this.#reopen(offset)
    this.waiters.wake()
    return true
  }

  /** @returns undefined for a half message without a valid queue to go to */
  #append(bytes: Buffer, end: HalfEnd): AppendOutcome | undefined {
    const { final, store } = this.#parts
    const view = this.#view
    const appender = appenderFor(store, view.physicalOffset)
    if (end === HalfEnd.COMMIT) {
      const target = final.take(bytes, view)
      if (target === undefined) return undefined
      const outcome = appendAgain(appender, final.source, target.tail)
      if (outcome === AppendOutcome.APPENDED) target.stats.count(1, store.log.lastRecordBytes)
      return outcome
    }
    const topic = end === HalfEnd.RENEW ? TRANSACTION_HALF_TOPIC : TRANSACTION_CHECK_TOPIC
    const outcome = appendAgain(appender, movedHalf(bytes, view, topic), store.tail(topic, 0))
    if (outcome === AppendOutcome.APPENDED && end === HalfEnd.RENEW) this.#openAgain(bytes)
    return outcome
  }

  /** The half message of the last append replaces the one in {@link #view}. */
  #openAgain(bytes: Buffer): void {
    const { properties, store, table } = this.#parts
    const { lastPhysicalOffset, lastQueueOffset, nextTimestampMs } = store.log
    const half = properties.describe(bytes, this.#view)
    const physicalOffset = lastPhysicalOffset
    table.open(lastQueueOffset, { ...half, physicalOffset, storedMs: nextTimestampMs })
  }

  /** Appends op messages for all half messages that have ended. */
  #nameEnded(): void {
    const { store } = this.#parts
    // Any of them may be the one that holds the log, and op messages are small.
    const appender = appenderFor(store, 0)
    while (this.#unnamed.offsets.length > 0) {
      const { offsets } = this.#unnamed
      const count = this.#opMessage.take(offsets, 0)
      const latest = offsets.slice(0, count).reduce((left, right) => Math.max(left, right))
      const outcome = appender.append(this.#opMessage.source, this.#opTail)
      if (outcome === AppendOutcome.DISK_FULL) this.isBlocked = true
      if (outcome !== AppendOutcome.APPENDED) return
      this.progress.note(store.log.lastQueueOffset, latest)
      this.#unnamed.moveTo(this.#named, count)
    }
  }

  #reopen(offset: number): void {
    this.#parts.table.reopen(offset, performance.now() + RETRY_MS)
  }
}
