/**
 * Finds the groups that lose or repeat messages although their lag is 0, for the log, the metrics,
 * the console and `consumerConnection`. RocketMQ reports neither kind.
 */
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { GROUP_CONFLICTS } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import {
  ConflictKind,
  GroupConflicts as ConflictList,
  GROUP_CONFLICTS_ROW,
  type GroupConflict,
} from '../../protocol/group-conflicts.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RETRY_PREFIX, TOOLS_GROUP } from '../../protocol/system-topics.ts'
import type { Capability } from '../base/capability.ts'
import type { RuntimeRows } from '../base/runtime-rows.ts'
import { quoted } from '../filter/filter-expression.ts'
import { isBroadcastGroup } from '../subscriptions/group-attributes.ts'
import { isSystemGroup, type SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { ConsumerGroupInfo } from './consumer-group-info.ts'
import type { MemberKind } from './member-subscriptions.ts'
import { SharedIds } from './shared-ids.ts'

/** A consumer that starts may subscribe to its topics one by one, for so long. */
const STARTING_MS = 10_000
/** The runtime table names at most so many conflicts. The metrics have all. */
const LISTED_COUNT_MAX = 32

export interface GroupConflictsParts {
  readonly groups: Pick<SubscriptionGroups, 'get'>
  readonly logger: Logger
}

/** A group with several kinds of members, or with fewer ids than connections. */
interface Suspect {
  readonly sharedIds: SharedIds
  /** Since when a member has lacked another's topic, by `performance.now()`. */
  lackingSinceMs?: number | undefined
  /** Descriptions by {@link ConflictKind}. */
  readonly conflicts: Map<string, string>
}

export class GroupConflicts implements Capability {
  readonly #parts: GroupConflictsParts
  readonly #suspects = new Map<ConsumerGroupInfo, Suspect>()

  constructor(parts: GroupConflictsParts) {
    this.#parts = parts
  }

  /** Call it when the members of a group, or their subscriptions, have changed. */
  check(group: ConsumerGroupInfo): void {
    if (isSystemGroup(group.name) || group.name === TOOLS_GROUP) return
    const suspect = this.#suspects.get(group) ?? {
      sharedIds: new SharedIds(),
      conflicts: new Map(),
    }
    this.#suspects.set(group, suspect)
    this.#checkSubscriptions(group, suspect, performance.now())
  }

  everySecond(nowMs: number): void {
    for (const [group, suspect] of this.#suspects) {
      this.#checkSubscriptions(group, suspect, nowMs)
      const shared = suspect.sharedIds.find(group, nowMs)
      const description = shared && `consumers of group ${group.name} ${shared}`
      if (this.#report(suspect, ConflictKind.CLIENT_ID, description)) {
        this.#parts.logger.info(`the consumers of ${group.name} have distinct client ids again`)
      }
      if (group.kinds.length < 2 && suspect.sharedIds.isEmpty) this.#suspects.delete(group)
    }
  }

  /** The conflicts of a group in one line; undefined without any. */
  describe(group: ConsumerGroupInfo): string | undefined {
    return [...(this.#suspects.get(group)?.conflicts.values() ?? [])].join('; ') || undefined
  }

  runtimeRows(): RuntimeRows {
    const listed = this.#all().slice(0, LISTED_COUNT_MAX)
    if (listed.length === 0) return []
    return [[GROUP_CONFLICTS_ROW, encodeBody(ConflictList, listed).toString()]]
  }

  writeMetrics(writer: SnapshotWriter): void {
    for (const { group, kind } of this.#all()) {
      if (!writer.row(GROUP_CONFLICTS)) return
      writer.label(group)
      writer.label(kind)
      writer.value(1)
    }
  }

  #all(): GroupConflict[] {
    return [...this.#suspects].flatMap(([{ name: group }, { conflicts }]) =>
      [...conflicts].map(([kind, description]) => ({ group, kind, description })),
    )
  }

  #checkSubscriptions(group: ConsumerGroupInfo, suspect: Suspect, nowMs: number): void {
    const config = this.#parts.groups.get(group.name)
    // Each member of a broadcasting group reads all queues with its own filter.
    const isBroadcasting = group.isBroadcasting || (config && isBroadcastGroup(config))
    const { ofFilters, ofTopics } = isBroadcasting ? NO_DIFFERENCES : differencesOf(group)
    suspect.lackingSinceMs = ofTopics === undefined ? undefined : (suspect.lackingSinceMs ?? nowMs)
    const isStarting = nowMs - (suspect.lackingSinceMs ?? nowMs) < STARTING_MS
    const isReported = suspect.conflicts.has(ConflictKind.SUBSCRIPTIONS)
    const difference = ofFilters ?? (isStarting && !isReported ? undefined : ofTopics)
    const description = difference && `consumers of group ${group.name} differ: ${difference}`
    if (this.#report(suspect, ConflictKind.SUBSCRIPTIONS, description)) {
      this.#parts.logger.info(`the consumers of ${group.name} have consistent subscriptions again`)
    }
  }

  /** Logs a conflict once. @returns whether one has just ended */
  #report({ conflicts }: Suspect, kind: string, description: string | undefined): boolean {
    if (description === undefined) return conflicts.delete(kind)
    if (conflicts.get(kind) !== description) this.#parts.logger.warn(description)
    conflicts.set(kind, description)
    return false
  }
}

/** Each names two members and a topic. */
interface Differences {
  /** Both subscribe to it, with different filters. */
  ofFilters?: string
  /** Only one of them subscribes to it, and gets only a share of its queues. */
  ofTopics?: string
}

const NO_DIFFERENCES: Differences = {}

/**
 * Retry topics do not count. Only consumers that pull subscribe to the group's own, and Java's add
 * that of POP once the broker has assigned them a queue (RebalanceImpl).
 */
function differencesOf(group: ConsumerGroupInfo): Differences {
  const { kinds } = group
  const differences: Differences = {}
  if (kinds.length < 2) return differences
  const byTopic = kindsByTopic(kinds)
  const topics = [...byTopic.keys()].filter((topic) => !topic.startsWith(RETRY_PREFIX))
  const sharing = new Set(kinds.filter((kind) => !group.popsAll(kind)))
  for (const topic of topics.sort()) {
    const subscribers = byTopic.get(topic)!
    const first = subscribers[0]!
    // Each member may have a topic of its own, and every heartbeat leads here.
    const mayLack =
      differences.ofTopics === undefined && subscribers.some((one) => sharing.has(one))
    for (const other of mayLack ? kinds : subscribers) {
      const key = other.filterKeys.get(topic)
      const field = key === undefined ? 'ofTopics' : 'ofFilters'
      if (key === first.filterKeys.get(topic) || differences[field] !== undefined) continue
      const ids = distinctIdsOf(first, other)
      if (ids === undefined) continue
      const wishes = `${ids[0]} ${wishOf(first, topic)}, ${ids[1]} ${wishOf(other, topic)}`
      differences[field] = `${wishes} of topic ${topic}`
    }
  }
  return differences
}

function kindsByTopic(kinds: readonly MemberKind[]): Map<string, MemberKind[]> {
  const byTopic = new Map<string, MemberKind[]>()
  for (const kind of kinds) {
    for (const topic of kind.filterKeys.keys()) {
      const subscribers = byTopic.get(topic) ?? []
      subscribers.push(kind)
      byTopic.set(topic, subscribers)
    }
  }
  return byTopic
}

/** The old and the new connection of one client may differ. */
function distinctIdsOf(one: MemberKind, other: MemberKind): [string, string] | undefined {
  for (const id of one.clientIds.values()) {
    for (const otherId of other.clientIds.values()) if (id !== otherId) return [id, otherId]
  }
  return undefined
}

function wishOf({ subscriptions }: MemberKind, topic: string): string {
  const wanted = subscriptions.get(topic)
  return wanted ? `wants ${wanted.expressionType} ${quoted(wanted.subString)}` : 'wants nothing'
}
