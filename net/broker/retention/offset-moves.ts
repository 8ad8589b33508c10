/**
 * When the offsets of lagging groups last moved, in `agena/offset-moves.json`. That tells a slow
 * reader from a forgotten one.
 *
 * A move that reaches the end of its queue needs no entry: the next message is younger than the
 * move. So a reader without an entry is forgotten as soon as that message has expired.
 */
import { join } from 'node:path'
import type { Logger } from '../../../engine/base/logger.ts'
import { HOUR_MS, MINUTE_MS } from '../../../engine/base/units.ts'
import type { Occasion, Store } from '../../../workers/store/store.ts'
import { int64, numberMap, object } from '../../protocol/json-shape.ts'
import { objectFormat, SavedMap } from '../base/saved-map.ts'
import type { ReplicatedTable } from '../base/table.ts'
import { type ConsumerOffsets, offsetKeyOf, topicAndGroup } from '../offsets/consumer-offsets.ts'
import { isQueueOf } from '../topics/queue-ids.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { Claim } from './hold-rules.ts'
import type { GroupQueue } from './lost-messages.ts'

/** Moves wait in memory for this share of the retention time, and at most a minute. */
const PENDING_SHARE = 0.01
const PENDING_COUNT_MAX = 50_000
/** Keys that are recorded without a pause: a few milliseconds. */
const SLICE_COUNT = 1_000

interface Move {
  readonly offset: number
  readonly atMs: number
}

export interface OffsetMovesParts {
  readonly store: Store
  readonly offsets: ConsumerOffsets
  readonly topics: Pick<TopicConfigs, 'findForReading' | 'isSystem'>
  readonly logger: Logger
}

/** By `topic@group` and queue id. */
export class OffsetMoves extends SavedMap<Map<number, Move>> implements ReplicatedTable {
  readonly kind = 'progress'
  readonly name = 'offset-moves'
  readonly #parts: OffsetMovesParts
  /** The time of the last change, for the keys that have changed since they were recorded. */
  readonly #pending = new Map<string, number>()
  /** How many of them are due. */
  #dueCount = 0
  #sweptMs = 0
  #reviewedMs = 0

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(parts: OffsetMovesParts) {
    const path = join(parts.store.layout.work, 'offset-moves.json')
    const format = objectFormat(numberMap(object<Move>({ offset: int64, atMs: int64 })))
    super({ path, format, logger: parts.logger, hasShortLivedKeys: true })
    this.#parts = parts
  }

  /** This broker is the master, and records the moves from now on. */
  lead(): void {
    const { offsets, store } = this.#parts
    offsets.journal.onKey((key) => {
      if (this.#pending.set(key, store.log.clock()).size > PENDING_COUNT_MAX)
        this.record(SLICE_COUNT)
    })
  }

  /** Call it every second on a master. */
  sweep(): void {
    const { config, log } = this.#parts.store
    const nowMs = log.clock()
    if (Math.abs(nowMs - this.#reviewedMs) >= HOUR_MS) {
      // Queues also vanish without a change of their offsets, and a kill loses changes.
      for (const key of this.byKey.keys()) this.#pending.getOrInsert(key, nowMs)
      this.#reviewedMs = nowMs
    }
    const gapMs = Math.min(PENDING_SHARE * config.fileReservedMs, MINUTE_MS)
    if (this.#dueCount === 0 && Math.abs(nowMs - this.#sweptMs) >= gapMs) {
      this.#dueCount = this.#pending.size
      this.#sweptMs = nowMs
    }
    const count = Math.min(this.#dueCount, SLICE_COUNT)
    this.#dueCount -= count
    this.record(count)
  }

  /** Enters the moves that wait in memory, or this many of them. */
  record(countMax = Number.POSITIVE_INFINITY): void {
    for (const key of this.#pending.keys().take(countMax)) this.#record(key)
  }

  /** The time of the last move; 0 if no message that the group lacks is older than that. */
  movedMs({ group, topic, queueId }: GroupQueue): number {
    const { offsets, store } = this.#parts
    const key = offsetKeyOf(topic, group)
    this.#record(key)
    const move = this.byKey.get(key)?.get(queueId)
    if (move === undefined) return 0
    // A slave gets the offsets before their moves.
    return offsets.committedIn(key)?.get(queueId) === move.offset ? move.atMs : store.log.clock()
  }

  /** For a reader of expired messages. @param movedMs see {@link movedMs} */
  claimOf(movedMs: number, occasion: Occasion): Claim {
    const { config, log } = this.#parts.store
    const retentionMs = occasion === 'tier' ? config.tierReservedMs : config.fileReservedMs
    return log.clock() - movedMs >= retentionMs ? 'forgotten reader' : 'reader'
  }

  #record(key: string): void {
    const atMs = this.#pending.get(key)
    if (atMs === undefined || !this.#parts.offsets.isReady(key)) return
    this.#pending.delete(key)
    const before = this.byKey.get(key)
    const moves = new Map<number, Move>()
    let isChanged = false
    for (const [queueId, offset] of this.#laggingOffsets(key)) {
      const known = before?.get(queueId)
      // A later time shows that the clock was set back.
      const isSame = known?.offset === offset && known.atMs <= atMs
      moves.set(queueId, isSame ? known : { offset, atMs })
      isChanged ||= !isSame
    }
    if (!isChanged && moves.size === (before?.size ?? 0)) return
    this.setEntry(key, moves.size > 0 ? moves : undefined)
  }

  *#laggingOffsets(key: string): Generator<readonly [queueId: number, offset: number]> {
    const { offsets, store, topics } = this.#parts
    const [name] = topicAndGroup(key)
    const topic = topics.findForReading(name)
    if (topic === undefined || topics.isSystem(name)) return
    for (const [queueId, offset] of offsets.committedIn(key) ?? []) {
      const isBehind =
        isQueueOf(store, topic, queueId) && offset < store.maxQueueOffset(name, queueId)
      if (isBehind) yield [queueId, offset]
    }
  }
}
