/**
 * Keeps dead letters until they are finished. It holds a segment while the master moves its
 * letters, and counts the lost ones.
 */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { SerialTasks } from '../../../engine/base/serial-tasks.ts'
import { byteText } from '../../../engine/base/written-units.ts'
import { messagesIn } from '../../../engine/format/stored-message.ts'
import {
  type DeletionCause,
  type Holder,
  type Occasion,
  type Question,
  type QueueKey,
  type SegmentRange,
} from '../../../workers/store/store.ts'
import { MOVED_LETTERS } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import { DEAD_LETTER_PREFIX } from '../../protocol/system-topics.ts'
import type { Capability } from '../base/capability.ts'
import type { Table } from '../base/table.ts'
import type { LossReason } from '../retention/lost-messages.ts'
import { REASONS, type Retention } from '../retention/retention.ts'
import { keyOf } from './letter-ledger.ts'
import { LetterMover, type LetterMoverParts } from './letter-mover.ts'
import type { LetterReads } from './letter-reads.ts'

const REVIEW_MS = 60_000
/** Pause after a failed move, and between a slave's looks at its master's progress. */
const RETRY_MS = 1_000
/** The log warns when moved letters have taken this share of their space. */
const WARNING_SHARE = 0.5
const WAYS_OUT = 'resend or purge them (agena dlq list, resend, purge)'
const FILL_LOG = `the log has little but dead letters, so a move frees no space: ${WAYS_OUT}`
const NOT_MOVED = `dead letters hold the oldest segment until the master moves them: ${WAYS_OUT}`

export interface LetterKeeperParts extends Omit<LetterMoverParts, 'tasks'> {
  readonly letterReads: LetterReads
  readonly retention: Pick<Retention, 'rules'>
  readonly logger: Logger
}

export class LetterKeeper implements Capability, Holder {
  readonly tables: readonly Table[]
  readonly mover: LetterMover
  readonly #parts: LetterKeeperParts
  readonly #log: LimitedLogger
  readonly #tasks = new SerialTasks()
  /** The oldest unfinished letter of each queue, as of the last look. */
  #oldest = new Map<string, { readonly queueOffset: number; readonly physicalOffset: number }>()
  /** No unfinished letter lies before this physical offset. */
  #clearOffset = 0
  #clearing: Promise<void> | undefined
  /** Why the last attempt has left letters in their segment. */
  #obstacle: { readonly reason: string; readonly atMs: number } | undefined
  #movedBytes = 0
  #lossReason: LossReason = 'unknown'
  #reviewMs = 0
  #isMaster = false
  #isClosed = false

  constructor(parts: LetterKeeperParts) {
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
    this.tables = [parts.ledger]
    this.mover = new LetterMover({ ...parts, tasks: this.#tasks })
    parts.store.holds.add('dead letters', this)
  }

  onPromotion(): void {
    this.#isMaster = true
    this.#parts.ledger.lead()
    this.#parts.letterReads.lead()
  }

  onTopicChange(topic: string, isDeleted: boolean): void {
    if (!topic.startsWith(DEAD_LETTER_PREFIX)) return
    this.#parts.ledger.onTopicChange(topic, isDeleted)
    if (isDeleted) this.#parts.letterReads.forgetTopic(topic)
    this.#oldest.clear()
    this.#clearOffset = 0
    this.#reviewMs = 0
  }

  everySecond(nowMs: number): void {
    if (!this.#isMaster || nowMs < this.#reviewMs) return
    this.#reviewMs = nowMs + REVIEW_MS
    try {
      this.#review()
    } catch (error) {
      this.#log.error('review', `cannot count the dead letters: ${describeError(error)}`)
    }
  }

  /** Letters were finished, so their figures are outdated. */
  reviewSoon(): void {
    this.#reviewMs = 0
    this.#obstacle = undefined
  }

  holds({ endOffset }: SegmentRange, { occasion }: Question): boolean | string {
    const { ledger, retention } = this.#parts
    const { rules } = retention
    if (rules.hasSilentMaster || !rules.keeps('dead letter', occasion)) return false
    if (this.#clearing !== undefined) return true
    if (endOffset <= this.#clearOffset || ledger.queues().length === 0) return false
    const obstacle = this.#obstacle
    if (obstacle !== undefined && performance.now() < obstacle.atMs + RETRY_MS) {
      return obstacle.reason
    }
    this.#clearing = this.#clear(endOffset, occasion).finally(() => {
      this.#clearing = undefined
      this.#parts.store.retention.checkSoon()
    })
    return true
  }

  onDeleting(cause: DeletionCause): void {
    if (this.#parts.retention.rules.keeps('dead letter', 'early')) return
    this.#lossReason = REASONS[cause]
    this.#reviewMs = 0
  }

  writeMetrics(writer: SnapshotWriter): void {
    if (!this.#isMaster || !writer.row(MOVED_LETTERS)) return
    writer.value(this.#movedBytes / Math.max(1, this.mover.spaceBytes))
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#clearing
    await this.#tasks.settled()
  }

  async #clear(endOffset: number, occasion: Occasion): Promise<void> {
    const { store } = this.#parts
    const keep = (reason: string): void => {
      this.#obstacle = { reason, atMs: performance.now() }
    }
    try {
      const find = () => this.#queuesBefore(endOffset)
      const queues = await (this.#isMaster ? this.mover.alone(find) : find())
      this.#obstacle = undefined
      if (queues.length === 0 || this.#isClosed) return
      if (!this.#isMaster) return keep(NOT_MOVED)
      const isEarly = occasion === 'early' || store.config.fileReservedMs === 0
      if (isEarly && this.#isMoveInVain(endOffset)) return keep(FILL_LOG)
      await this.mover.move(queues, endOffset, occasion === 'early')
      this.#clearOffset = endOffset
      this.#review()
    } catch (error) {
      const isFull = error === store.log.obstacle
      const why = isFull ? 'the disk has no room' : describeError(error)
      keep(`dead letters hold the oldest segment, and cannot be moved (${why}): ${WAYS_OUT}`)
    }
  }

  /**
   * Copies are due again at once while another program fills the disk. A move frees only the other
   * bytes of the log, so these have to pay for it, unless sends wait for any space.
   */
  #isMoveInVain(endOffset: number): boolean {
    const { log } = this.#parts.store
    const { segmentBytes } = log.segments
    const startOffset = endOffset - segmentBytes
    const copyBytes = this.mover.copyBytesFrom(startOffset)
    const otherBytes = log.appendedOffset - startOffset - copyBytes
    return otherBytes < Math.max(segmentBytes / 2, log.obstacle === undefined ? copyBytes : 0)
  }

  /** The queues with unfinished letters before a physical offset. */
  async #queuesBefore(endOffset: number): Promise<QueueKey[]> {
    const { ledger, store } = this.#parts
    const before = this.#oldest
    const found: QueueKey[] = []
    let clearOffset = store.reputOffset
    this.#oldest = new Map()
    for (const queue of ledger.queues()) {
      await store.reads.loadMinOffset(queue.topic, queue.queueId)
      const [range] = ledger.unfinished(queue)
      if (range === undefined) continue
      const known = before.get(keyOf(queue))
      const oldest = known?.queueOffset === range.from ? known : await this.#at(queue, range.from)
      if (oldest === undefined) continue
      this.#oldest.set(keyOf(queue), oldest)
      clearOffset = Math.min(clearOffset, oldest.physicalOffset)
      if (oldest.physicalOffset < endOffset) found.push(queue)
    }
    this.#clearOffset = clearOffset
    return found
  }

  /** Undefined for a letter that is not built yet. One that cannot be read counts as the oldest. */
  async #at({ topic, queueId }: QueueKey, queueOffset: number) {
    const read = await this.#parts.store.read(topic, queueId, { queueOffset, messageCountMax: 1 })
    if (read.nextBeginOffset <= queueOffset) return undefined
    const [message] = messagesIn(read.records)
    return { queueOffset, physicalOffset: message?.physicalOffset ?? 0 }
  }

  #review(): void {
    const { ledger, store } = this.#parts
    const { spaceBytes } = this.mover
    this.#movedBytes = 0
    for (const { bytes, queue, run } of this.mover.runs()) {
      // A copy is younger than its letter, so the store does not hide it in time.
      const isExpired = store.reads.expiry?.hasExpired(queue.topic, run.newestMs) === true
      if (isExpired) ledger.expire(queue, run, 'topic')
      else this.#movedBytes += bytes
    }
    for (const queue of ledger.queues()) ledger.review(queue, this.#lossReason)
    if (spaceBytes === 0 || this.#movedBytes < WARNING_SHARE * spaceBytes) return
    const fact = `old dead letters take ${byteText(Math.round(this.#movedBytes))}`
    const limit = `${byteText(Math.round(spaceBytes))}, a tenth of the disk`
    this.#log.warn('space', `${fact}; beyond ${limit}, the oldest expire: ${WAYS_OUT}`)
  }
}
