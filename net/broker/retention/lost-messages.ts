/**
 * Counts the messages that retention took before a group consumed them, in
 * `agena/lost-messages.json`.
 *
 * Each count is stored with the queue offset up to which it has counted. So a range may be reported
 * any number of times, as it is after a restart or by the next master, and still counts once.
 */
import { join } from 'node:path'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { LIGHT_PREFIX } from '../../../engine/format/light-names.ts'
import type { Store } from '../../../workers/store/store.ts'
import { int64, numberMap, object, textMap } from '../../protocol/json-shape.ts'
import { objectFormat, SavedMap } from '../base/saved-map.ts'
import type { ReplicatedTable } from '../base/table.ts'
import { offsetKeyOf, topicAndGroup } from '../offsets/consumer-offsets.ts'

/** Time between two lines about one group and topic. */
const REPORT_GAP_MS = 60_000
const REPORT_LINES_MAX = 20

/** The values of the label `reason`, and their text in the log. */
const REASONS = {
  age: 'they were older than fileReservedTime',
  space: 'the disk needed free space',
  command: 'an administrator deleted expired segments',
  topic: "they were older than the topic's reserve.time",
  tier: 'they were older than tieredStoreFileReservedTime',
  letters: 'moved dead letters took more than a tenth of the disk',
  unknown: 'they were deleted earlier',
} as const
export type LossReason = keyof typeof REASONS

/** A queue as one group reads it. */
export interface GroupQueue {
  readonly group: string
  readonly topic: string
  readonly queueId: number
}

/** The row of {@link LostMessages.lightOffset}. Losses in light queues count under the queue 0. */
const LIGHT_MARK: GroupQueue = { group: LIGHT_PREFIX, topic: LIGHT_PREFIX, queueId: 1 }

interface QueueLoss {
  readonly count: number
  /** Messages before this queue offset are never counted again. */
  readonly countedOffset: number
  /** Time of the last loss. */
  readonly lastMs: number
}

interface Losses {
  /** By {@link LossReason}. */
  readonly counts: Map<string, number>
  readonly queues: Map<number, QueueLoss>
}

const LossEntry = object<Losses>({
  counts: textMap(int64),
  queues: numberMap(object<QueueLoss>({ count: int64, countedOffset: int64, lastMs: int64 })),
})

export class LostMessages extends SavedMap<Losses> implements ReplicatedTable {
  readonly kind = 'progress'
  readonly name = 'lost-messages'
  readonly #store: Store
  readonly #logger: Logger
  /** When each entry was last logged, by `performance.now()`. */
  readonly #reportedMs = new Map<string, number>()
  /** The losses that are not logged yet, by `topic@group`. */
  readonly #unreported = new Map<string, { count: number; reason: LossReason }>()

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(store: Store, logger: Logger) {
    const path = join(store.layout.work, 'lost-messages.json')
    super({ path, format: objectFormat(LossEntry), logger })
    this.#store = store
    this.#logger = logger
  }

  /** By `topic@group`. */
  get entries(): Iterable<readonly [string, Losses]> {
    return this.byKey
  }

  /** The physical offset up to which the losses in light queues are counted. */
  get lightOffset(): number | undefined {
    return this.of(LIGHT_MARK)?.countedOffset
  }

  set lightOffset(countedOffset: number) {
    const key = offsetKeyOf(LIGHT_MARK.topic, LIGHT_MARK.group)
    const losses: Losses = this.byKey.get(key) ?? { counts: new Map(), queues: new Map() }
    losses.queues.set(LIGHT_MARK.queueId, { count: 0, countedOffset, lastMs: 0 })
    this.setEntry(key, losses)
  }

  of({ group, topic, queueId }: GroupQueue): QueueLoss | undefined {
    if (this.byKey.size === 0) return undefined
    return this.byKey.get(offsetKeyOf(topic, group))?.queues.get(queueId)
  }

  /** The first offset that may still be counted. */
  countedOffsetOf(queue: GroupQueue): number {
    const offset = this.of(queue)?.countedOffset ?? 0
    // The log was cut or replaced since then.
    return offset > this.#store.maxQueueOffset(queue.topic, queue.queueId) ? 0 : offset
  }

  /** @param countedOffset the end of the range that was counted. @default as before */
  add(queue: GroupQueue, count: number, reason: LossReason, countedOffset?: number): void {
    if (count <= 0) return
    const key = offsetKeyOf(queue.topic, queue.group)
    const losses: Losses = this.byKey.get(key) ?? { counts: new Map(), queues: new Map() }
    losses.counts.set(reason, (losses.counts.get(reason) ?? 0) + count)
    losses.queues.set(queue.queueId, {
      count: (this.of(queue)?.count ?? 0) + count,
      countedOffset: countedOffset ?? this.countedOffsetOf(queue),
      lastMs: this.#store.log.clock(),
    })
    this.setEntry(key, losses)
    this.#unreported.set(key, { count: (this.#unreported.get(key)?.count ?? 0) + count, reason })
  }

  /** Logs new losses. Those that it leaves out add up for a later call. */
  report(gapMs = REPORT_GAP_MS): void {
    const nowMs = performance.now()
    let lineCount = 0
    for (const [key, { count, reason }] of this.#unreported) {
      if (nowMs - (this.#reportedMs.get(key) ?? Number.NEGATIVE_INFINITY) < gapMs) continue
      this.#reportedMs.set(key, nowMs)
      this.#unreported.delete(key)
      const [topic, group] = topicAndGroup(key)
      const counts = [...(this.byKey.get(key)?.counts.values() ?? [])]
      const total = counts.reduce((sum, one) => sum + one, 0)
      const loss = `group ${group} has lost ${count} unconsumed messages of ${topic}`
      this.#logger.warn(`${loss} (${total} in total): ${REASONS[reason]}`)
      lineCount += 1
      if (lineCount === REPORT_LINES_MAX) return
    }
  }

  removeWhere(matches: (topic: string, group: string) => boolean): void {
    for (const key of this.byKey.keys()) {
      if (!matches(...topicAndGroup(key))) continue
      this.#unreported.delete(key)
      this.#reportedMs.delete(key)
      this.setEntry(key, undefined)
    }
  }
}
