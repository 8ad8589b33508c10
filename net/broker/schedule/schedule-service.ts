/**
 * Delayed delivery by level (ScheduleMessageService): stores delayed messages, delivers them when
 * they are due, and notes how far it has come.
 */
import type { Logger } from '../../../engine/base/logger.ts'
import { listQueueIds } from '../../../engine/file/folder-entries.ts'
import { storeDisk } from '../../../engine/file/store-writes.ts'
import { DelayLevels } from '../../../engine/queue/delay-levels.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { DELAY_LEVELS } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import type { DelayOffsetTable } from '../../protocol/delay-offset.ts'
import { SCHEDULE_TOPIC } from '../../protocol/system-topics.ts'
import type { Capability } from '../base/capability.ts'
import { DeliveryScheduler } from '../base/delivery-scheduler.ts'
import {
  type DeliveryContext,
  type OriginalMessage,
  originalMessageOf,
} from '../base/original-message.ts'
import type { RuntimeRows } from '../base/runtime-rows.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import type { CancelledDelays, DelayedPosition } from './cancelled-delays.ts'
import type { DelayOffsets } from './delay-offsets.ts'
import type { DelayTables } from './delay-tables.ts'
import { DelayedMessages, queueIdOf } from './delayed-messages.ts'
import { DeliveredOffsets, type DeliveredOffsetsParts } from './delivered-offsets.ts'
import { LevelQueue } from './level-queue.ts'

export interface ScheduleServiceParts extends DeliveryContext {
  readonly store: ThreadedStore
  readonly stats: BrokerStats
  readonly delays: Pick<DelayTables, 'offsets' | 'cancelled'>
  readonly durability: DeliveredOffsetsParts['durability']
  readonly logger: Logger
  /** Stores the messages that are due. @default in this broker */
  readonly scheduler?: DeliveryScheduler
}

export class ScheduleService implements Capability {
  /** Stores messages that are to be delivered later. */
  readonly delayed: DelayedMessages
  readonly #store: ThreadedStore
  readonly #offsets: DelayOffsets
  readonly #cancelled: CancelledDelays
  readonly #scheduler: DeliveryScheduler
  readonly #original: OriginalMessage
  /** Level 1 is at index 0. */
  readonly #levels: readonly LevelQueue[]
  /** Where the log started when the levels were last checked for expired messages. */
  #logStartOffset = 0

  /** Starts delivery. */
  constructor(given: ScheduleServiceParts) {
    const { store, stats, logger, scheduler, delays } = given
    const { delaysMs, levelMax } = new DelayLevels(store.config.delayLevels)
    this.#store = store
    this.#offsets = delays.offsets
    this.#cancelled = delays.cancelled
    this.#scheduler = scheduler ?? new DeliveryScheduler(store)
    this.#original = originalMessageOf(given)
    const delivered = new DeliveredOffsets({ ...given, offsets: delays.offsets })
    const parts = {
      store,
      scheduler: this.#scheduler,
      original: this.#original,
      cancelled: this.#cancelled,
      logger,
      onDelivered: (level: number, offset: number) => delivered.note(level, offset),
    }
    const levelCount = Math.max(levelMax, highestUsedLevel(store))
    this.#levels = Array.from({ length: levelCount }, (_, index) => {
      const level = index + 1
      // Messages may still wait at a level that the setting has lost. It counts as the last one.
      const delayMs = delaysMs[Math.min(level, levelMax) - 1]!
      return new LevelQueue({ level, delayMs, offset: this.#startOffset(level, logger) }, parts)
    })
    const delayedStats = stats.sendStats(SCHEDULE_TOPIC)
    this.delayed = new DelayedMessages({
      levelMax,
      place: (queueId) => ({ tail: store.tail(SCHEDULE_TOPIC, queueId), stats: delayedStats }),
      onDelayed: (level) => this.#noteMessage(level),
    })
    for (const level of this.#levels) this.#scheduler.schedule(level)
  }

  /** The offsets of all levels, as code 45 and `delayOffset.json` have them. */
  table(): DelayOffsetTable {
    return this.#offsets.table()
  }

  /** The cancelled messages, as `agena/cancelled-delays` has them. */
  get cancelledDelays(): Buffer {
    return this.#cancelled.snapshot(undefined)
  }

  /** Queue offset of the next message to deliver at each level, from level 1 on. */
  get nextOffsets(): readonly number[] {
    return this.#levels.map(({ nextOffset }) => nextOffset)
  }

  /** Whether a message of the schedule topic is still to be delivered. */
  isWaiting(level: number, position: DelayedPosition): boolean {
    const next = this.#levels[level - 1]?.nextOffset ?? Number.POSITIVE_INFINITY
    return position.queueOffset >= next && !this.#cancelled.has(level, position)
  }

  /** Cancels a message that {@link isWaiting}. Resolves when that is on the disk. */
  cancel(level: number, position: DelayedPosition): Promise<void> {
    return this.#cancelled.add(level, position)
  }

  /**
   * The offset of the next delivery and the end of the queue, for each level
   * (ScheduleMessageService.buildRunningStats).
   */
  runtimeRows(): RuntimeRows {
    return [...this.#offsets.table().offsetTable].map(([level, offset]) => {
      const end = this.#store.maxQueueOffset(SCHEDULE_TOPIC, queueIdOf(level))
      return [`scheduleMessageOffset_${level}`, `${offset},${end}`] as const
    })
  }

  everySecond(): void {
    const { startOffset } = this.#store.reads
    if (startOffset === this.#logStartOffset) return
    this.#logStartOffset = startOffset
    for (const level of this.#levels) level.skipExpired()
  }

  writeMetrics(writer: SnapshotWriter): void {
    if (!writer.row(DELAY_LEVELS)) return
    writer.value(this.#levels.reduce((sum, { expiredCount }) => sum + expiredCount, 0))
  }

  onTopicChange(topic: string): void {
    this.#original.forget(topic)
  }

  /** Stops delivery. */
  async close(): Promise<void> {
    for (const level of this.#levels) level.close()
    await this.#scheduler.close()
  }

  #noteMessage(level: number): void {
    this.#levels[level - 1]?.noteMessage()
  }

  /**
   * The offset at which a level continues. It is never beyond the end of the queue
   * (ScheduleMessageService.correctDelayOffset).
   */
  #startOffset(level: number, logger: Logger): number {
    const saved = this.#offsets.get(level)
    const end = this.#store.maxQueueOffset(SCHEDULE_TOPIC, queueIdOf(level))
    if (saved <= end) return saved
    logger.error(`delay level ${level} goes back from ${saved} to the end of its queue at ${end}`)
    this.#offsets.set(level, end)
    return end
  }
}

/** A higher queue id comes from a corrupt record, and must not create that many levels. */
const FORMER_LEVELS_MAX = 1024

/** The highest level with messages, in queue files or still to be built; 0 for none. */
export function highestUsedLevel(store: ThreadedStore): number {
  const built = listQueueIds(
    storeDisk(store.layout.work),
    store.layout.consumeQueue,
    SCHEDULE_TOPIC,
  )
  const known = store.tails.filter(({ topic }) => topic === SCHEDULE_TOPIC)
  const queueIds = [...built, ...known.map(({ queueId }) => queueId)]
  const isUsed = (id: number) =>
    id < FORMER_LEVELS_MAX && store.maxQueueOffset(SCHEDULE_TOPIC, id) > 0
  return Math.max(-1, ...queueIds.filter(isUsed)) + 1
}
