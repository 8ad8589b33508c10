/**
 * Offsets from which readers have to continue after a reset, until their consumers know them. They
 * are saved in `agena/offset-resets.json`, because consumers keep running while the broker
 * restarts. RocketMQ keeps them in memory (`ConsumerOffsetManager.resetOffsetTable`).
 *
 * A reader is a group, or one member of a group that broadcasts, see {@link ConsumerPositions}.
 */
import type { Logger } from '../../../engine/base/logger.ts'
import { boolean, int64, numberMap, object, optional, textMap } from '../../protocol/json-shape.ts'
import { type MapFormat, objectFormat, SavedMap } from '../base/saved-map.ts'

export interface OffsetReset {
  /** Where consumers go on. */
  readonly offset: number
  /** Earlier releases set it after a crash. Such an entry is no reset, and is dropped. */
  readonly isUpperLimit?: boolean | undefined
}

/** Reader → queue id → reset. */
type ReaderResets = Map<string, Map<number, OffsetReset>>

const ReaderResets = textMap(
  numberMap(object<OffsetReset>({ offset: int64, isUpperLimit: optional(boolean) })),
)
const FORMAT: MapFormat<ReaderResets> = { ...objectFormat(ReaderResets), unpack: withoutLimits }

/** Largest number of topics. Some are deleted topics whose consumers never come back. */
const TOPIC_COUNT_MAX = 10_000

/** By topic. */
export class OffsetResets extends SavedMap<ReaderResets> {
  /**
   * @param path undefined keeps them in memory
   * @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE`
   */
  constructor(path: string | undefined, logger: Logger) {
    super({ path, format: FORMAT, hasShortLivedKeys: true, logger })
  }

  /** Topic → reader → queue id → reset. */
  get topics(): ReadonlyMap<string, ReadonlyMap<string, ReadonlyMap<number, OffsetReset>>> {
    return this.byKey
  }

  /** Whether there are resets for a topic. For most pulls this is the only check. */
  concerns(topic: string): boolean {
    return this.byKey.size > 0 && this.byKey.has(topic)
  }

  get(reader: string, topic: string, queueId: number): OffsetReset | undefined {
    if (this.byKey.size === 0) return undefined
    return this.byKey.get(topic)?.get(reader)?.get(queueId)
  }

  set(reader: string, topic: string, queueId: number, reset: OffsetReset): void {
    if (this.byKey.size >= TOPIC_COUNT_MAX && !this.byKey.has(topic)) {
      const [oldest] = this.byKey.keys()
      this.removeTopic(oldest!)
    }
    const readers: ReaderResets = this.byKey.get(topic) ?? new Map()
    const queues = readers.get(reader) ?? new Map<number, OffsetReset>()
    this.setEntry(topic, readers.set(reader, queues.set(queueId, reset)))
  }

  /** The reader knows of its reset. */
  remove(reader: string, topic: string, queueId: number): void {
    const readers = this.byKey.get(topic)
    const queues = readers?.get(reader)
    if (readers === undefined || queues?.delete(queueId) !== true) return
    if (queues.size === 0) readers.delete(reader)
    this.setEntry(topic, readers.size > 0 ? readers : undefined)
  }

  removeTopic(topic: string): void {
    if (this.byKey.has(topic)) this.setEntry(topic, undefined)
  }

  removeReader(reader: string): void {
    for (const [topic, readers] of [...this.byKey]) {
      if (readers.delete(reader)) this.setEntry(topic, readers.size > 0 ? readers : undefined)
    }
  }
}

function withoutLimits(topics: Map<string, ReaderResets>): Map<string, ReaderResets> {
  for (const [topic, readers] of topics) {
    for (const [reader, queues] of readers) {
      for (const [queueId, reset] of queues) if (reset.isUpperLimit) queues.delete(queueId)
      if (queues.size === 0) readers.delete(reader)
    }
    if (readers.size === 0) topics.delete(topic)
  }
  return topics
}
