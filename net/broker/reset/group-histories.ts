/**
 * GET_GROUP_HISTORY, which RocketMQ does not have. A committed offset does not tell whether a group
 * has consumed a message, so the broker remembers resets, and each group's last filters.
 * It keeps them in memory only, and each response says since when.
 */
import {
  GetGroupHistoryRequestHeader,
  GroupHistory,
  type SkippedRange,
} from '../../protocol/group-history.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import type { SubscriptionData } from '../../protocol/heartbeat.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { Capability } from '../base/capability.ts'
import type { Route } from '../base/routes.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import { type ConsumerOffsets, offsetKeyOf } from '../offsets/consumer-offsets.ts'
import type { GroupTopics } from '../offsets/group-topics.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'

/** Per group. A reset takes one for each queue. */
const SKIPPED_MAX = 1024

export interface GroupHistoryParts {
  /** That of the store times of messages. */
  readonly clock: () => number
  readonly clients: Pick<ClientRegistry, 'onSubscribed'>
  readonly groups: Pick<SubscriptionGroups, 'has' | 'onChange'>
  readonly groupTopics: Pick<GroupTopics, 'startOf'>
  readonly offsets: Pick<ConsumerOffsets, 'get' | 'queuesOf'>
  readonly topics: Pick<TopicConfigs, 'find'>
}

interface Filter {
  readonly subscription: SubscriptionData
  /** See {@link GroupHistory}. Undefined for the first one. */
  readonly starts: Map<number, number> | undefined
}

interface History {
  sinceMs: number
  /** By topic. */
  readonly filters: Map<string, Filter>
  skipped: (SkippedRange & { readonly topic: string })[]
}

export class GroupHistories implements Capability {
  readonly routes: readonly Route[] = [
    [RequestCode.GET_GROUP_HISTORY, (request) => this.#respond(request)],
  ]
  readonly #parts: GroupHistoryParts
  readonly #byGroup = new Map<string, History>()
  #sinceMs: number

  constructor(parts: GroupHistoryParts) {
    const { clients, clock, groups } = parts
    this.#parts = parts
    this.#sinceMs = clock()
    clients.onSubscribed(({ name, subscriptions }) => {
      if (groups.has(name)) this.#noteFilters(name, subscriptions)
    })
    groups.onChange((names) => {
      for (const group of names) if (!groups.has(group)) this.#byGroup.delete(group)
    })
  }

  /** Call it before the offset changes. */
  readonly noteReset = (group: string, topic: string, queueId: number, to: number): void => {
    const { clock, groups, offsets } = this.#parts
    if (!groups.has(group)) return
    const history = this.#of(group)
    // The group gets the messages from the new offset on, also those that it had skipped.
    const skipped = history.skipped.flatMap((range) => {
      if (range.topic !== topic || range.queueId !== queueId) return range
      return range.from < to ? { ...range, to: Math.min(range.to, to) } : []
    })
    const from = Math.max(0, offsets.get(group, topic, queueId))
    if (from < to) skipped.push({ topic, queueId, from, to, timestamp: clock() })
    if (skipped.length > SKIPPED_MAX) history.sinceMs = skipped.shift()!.timestamp + 1
    history.skipped = skipped
  }

  /** The former master has made the earlier resets. */
  onPromotion(): void {
    this.#byGroup.clear()
    this.#sinceMs = this.#parts.clock()
  }

  onTopicChange(topic: string, isDeleted: boolean): void {
    if (!isDeleted) return
    for (const history of this.#byGroup.values()) {
      history.skipped = history.skipped.filter((range) => range.topic !== topic)
      history.filters.delete(topic)
    }
  }

  #noteFilters(group: string, subscriptions: ReadonlyMap<string, SubscriptionData>): void {
    const { filters } = this.#of(group)
    for (const [topic, subscription] of subscriptions) {
      const known = filters.get(topic)
      if (known?.subscription.subString === subscription.subString) continue
      const starts = known && new Map(this.#parts.offsets.queuesOf(group, topic))
      filters.set(topic, { subscription, starts })
    }
  }

  #of(group: string): History {
    return this.#byGroup.getOrInsertComputed(group, () => {
      return { sinceMs: this.#sinceMs, filters: new Map(), skipped: [] }
    })
  }

  #respond(request: RemotingCommand): RemotingCommand {
    const { groupTopics, topics } = this.#parts
    const { group, topic } = decodeHeader(GetGroupHistoryRequestHeader, request.extFields)
    const history = this.#byGroup.get(group)
    const filter = history?.filters.get(topic)
    const starts = new Map<number, number>()
    for (let queueId = 0; queueId < (topics.find(topic)?.queueCount ?? 0); queueId += 1) {
      starts.set(queueId, groupTopics.startOf(offsetKeyOf(topic, group), queueId) ?? 0)
    }
    const body = encodeBody(GroupHistory, {
      lastSubscription: filter?.subscription,
      filterStarts: filter?.starts ?? new Map(),
      skipped: history?.skipped.filter((range) => range.topic === topic) ?? [],
      sinceTimestamp: history?.sinceMs ?? this.#sinceMs,
      starts,
    })
    return createResponse(request, ResponseCode.SUCCESS, { body })
  }
}
