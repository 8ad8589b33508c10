/**
 * A master releases the name of a lite topic, with its messages and offsets:
 *
 *   - when retention has deleted all its messages
 *   - `lite.topic.expiration` minutes after its last message, if nothing is unread
 *
 * The release is one record in the log, see `engine/stream/stream-journal.ts`. A sweep over the
 * names begins only when one of them may have become due.
 */
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { type Clock, nextTurn } from '../../../engine/base/real-timers.ts'
import type { LiveStreams } from '../../../engine/stream/live-streams.ts'
import type { StreamTopic } from '../../../engine/stream/stream-table.ts'
import type { Capability } from '../base/capability.ts'
import type { Decisions } from '../base/decisions.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import type { LightJournal } from '../offsets/light-journal.ts'
import type { Retention } from '../retention/retention.ts'
import { boundTopicOf, isWildcardGroup } from '../subscriptions/group-attributes.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import { liteExpirationMs } from '../topics/topic-attributes.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'

/** Rows that are examined in one turn of the event loop. */
const SLICE_ROWS = 1024
/** Slices without a release in one second. Those with one follow each other without a limit. */
const IDLE_SLICES_MAX = 64
const WARNING_INTERVAL_MS = 3_600_000

export interface LiteExpiryParts {
  readonly streams: LiveStreams
  readonly journal: Pick<LightJournal, 'canWrite' | 'write'>
  readonly offsets: Pick<ConsumerOffsets, 'light'>
  readonly retention: Pick<Retention, 'areLightLossesSecured'>
  readonly topics: Pick<TopicConfigs, 'find'>
  readonly decisions: Pick<Decisions, 'latest'>
  readonly groups: Pick<SubscriptionGroups, 'values'>
  /** The groups whose clients subscribe to a light queue, whether they have an offset or not. */
  readonly subscribersOf: (parent: string, name: string) => readonly string[]
  readonly clock: Clock
  readonly logger: Logger
}

interface Sweep {
  /** Changes with everything that may make a name due, except time. */
  readonly version: string
  /** The next row; undefined when the sweep is complete. */
  nextId: number | undefined
  /** When the first of the examined names expires. */
  dueMs: number
  /** Expired names that are kept for their unread messages. */
  unreadCount: number
}

export class LiteExpiry implements Capability {
  readonly #parts: LiteExpiryParts
  #sweep: Sweep = { version: '', nextId: undefined, dueMs: 0, unreadCount: 0 }
  #running: Promise<void> | undefined
  /** As of one decision. */
  #wildcards = { decision: 0, byParent: new Map<string | undefined, string[]>() }
  #warnAfterMs = 0

  constructor(parts: LiteExpiryParts) {
    this.#parts = parts
  }

  everySecond(): void {
    void this.advance()
  }

  /** Does the work of one second. */
  async advance(): Promise<void> {
    const { streams, offsets, decisions, clock, logger } = this.#parts
    if (this.#running !== undefined) return this.#running
    if (this.#sweep.nextId === undefined) {
      const { firstUnit, units } = streams
      const version = [firstUnit, units.end, offsets.light.changeCount, decisions.latest].join()
      if (version === this.#sweep.version && clock() < this.#sweep.dueMs) return
      this.#sweep = { version, nextId: 0, dueMs: Number.POSITIVE_INFINITY, unreadCount: 0 }
    }
    this.#running = this.#continue(this.#sweep).catch((error: unknown) => {
      logger.error(`cannot release expired lite topics: ${describeError(error)}`)
    })
    await this.#running
    this.#running = undefined
  }

  async #continue(sweep: Sweep): Promise<void> {
    const { streams, journal, retention } = this.#parts
    for (let left = IDLE_SLICES_MAX; left > 0 && sweep.nextId !== undefined; await nextTurn()) {
      if (!retention.areLightLossesSecured) return
      // The table has to reflect the sends of this turn.
      if (!journal.canWrite || !streams.log.commitStaged()) return
      const endId = Math.min(sweep.nextId + SLICE_ROWS, streams.count)
      const due = this.#findDue(sweep, sweep.nextId, endId)
      const entries = [...due].map(([topic, names]) => ({ kind: 'release', topic, names }) as const)
      if (entries.length === 0) left -= 1
      else if (!journal.write(entries)) return
      sweep.nextId = endId < streams.count ? endId : undefined
    }
    if (sweep.nextId === undefined) this.#warnOfUnread(sweep)
  }

  /** @returns escaped names by parent */
  #findDue(sweep: Sweep, fromId: number, toId: number): Map<string, string[]> {
    const { streams, offsets, topics, clock } = this.#parts
    const { table } = streams
    const nowMs = clock()
    const due = new Map<string, string[]>()
    let parent: StreamTopic | undefined
    let expirationMs = 0
    for (let id = fromId; id < toId; id += 1) {
      if (!table.isLite(id)) continue
      if (table.topicOf(id) !== parent) {
        parent = table.topicOf(id)
        expirationMs = liteExpirationMs(topics.find(parent.name)?.config)
      }
      const isEmpty = table.first(id) === table.next(id)
      const dueMs = isEmpty ? 0 : streams.lastStoredMs(id) + expirationMs
      if (dueMs > nowMs) sweep.dueMs = Math.min(sweep.dueMs, dueMs)
      else if (!isEmpty && this.#hasUnread(id)) sweep.unreadCount += 1
      else if (isEmpty || !offsets.light.hasRecent(id)) {
        due.getOrInsert(parent.name, []).push(streams.escapedNameOf(id))
      }
    }
    return due
  }

  /** Messages that no group has read count as unread. */
  #hasUnread(id: number): boolean {
    const { streams, offsets, subscribersOf } = this.#parts
    const { light } = offsets
    const { table } = streams
    const isBehind = (group: string) => light.at(group, id) < table.next(id)
    const readers = light.groupsAt(id)
    if (readers.length === 0 || readers.some(isBehind)) return true
    // A rebuild forgets offsets whose records retention has deleted, so any group may be a reader.
    const { groups, name: parent } = table.topicOf(id)
    if (table.first(id) > 0 && [...groups].some(({ group }) => isBehind(group))) return true
    if (this.#wildcardGroupsOf(parent).some(isBehind)) return true
    return subscribersOf(parent, streams.keyOf(id)).some(isBehind)
  }

  /** They read every name, also while none of their clients runs. */
  #wildcardGroupsOf(parent: string): readonly string[] {
    const { decisions, groups } = this.#parts
    if (this.#wildcards.decision !== decisions.latest) {
      this.#wildcards = { decision: decisions.latest, byParent: new Map() }
      const { byParent } = this.#wildcards
      for (const group of groups.values()) {
        if (!isWildcardGroup(group)) continue
        const bound = boundTopicOf(group)
        byParent.getOrInsert(bound, []).push(group.groupName)
      }
    }
    return this.#wildcards.byParent.get(parent) ?? []
  }

  #warnOfUnread({ unreadCount }: Sweep): void {
    const { clock, logger } = this.#parts
    if (unreadCount === 0 || clock() < this.#warnAfterMs) return
    this.#warnAfterMs = clock() + WARNING_INTERVAL_MS
    logger.warn(
      `expired lite topics with unread messages: ${unreadCount}. ` +
        'They count toward the quota until they are consumed, or retention deletes their messages',
    )
  }
}
