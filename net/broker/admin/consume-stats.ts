import { nextTurn, performance } from '../../../engine/base/real-timers.ts'
import type { Store } from '../../../workers/store/store.ts'
import { encodeBody, list, textMap } from '../../protocol/json-shape.ts'
import {
  ConsumeStats,
  type GetConsumeStatsRequestHeader,
  type OffsetWrapper,
} from '../../protocol/topic-stats.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { LiteLags } from '../lite/lite-lags.ts'
import {
  type ConsumerOffsets,
  OFFSET_UNKNOWN,
  offsetKeyOf,
  topicAndGroup,
} from '../offsets/consumer-offsets.ts'
import type { GroupTopics } from '../offsets/group-topics.ts'
import type { PopProgress } from '../offsets/pop-table.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { Retention } from '../retention/retention.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import { queueIdsOf } from '../topics/queue-ids.ts'
import type { Topic } from '../topics/topic.ts'
import { isFifoTopic } from '../topics/topic-attributes.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { storeTimeOf } from './store-time.ts'

export interface ConsumeStatsParts {
  readonly config: Pick<BrokerConfig, 'brokerName'>
  /** `host:port` under which the broker is registered. */
  readonly address: string
  readonly store: Store
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
  readonly offsets: ConsumerOffsets
  readonly groupTopics: Pick<GroupTopics, 'topicsOf' | 'neededOffset'>
  readonly clients: ClientRegistry
  readonly stats: BrokerStats
  readonly retention: Pick<Retention, 'lossOf'>
  readonly liteLags?: LiteLags | undefined
}

const TOPIC_SEPARATOR = ';'

/** The offsets of a group in each queue (AdminBrokerProcessor.getConsumeStats). */
export async function consumeStats(
  parts: ConsumeStatsParts,
  asked: GetConsumeStatsRequestHeader,
): Promise<ConsumeStats> {
  const offsetTable: ConsumeStats['offsetTable'] = []
  let consumeTps = 0
  for (const topic of topicsToShow(parts, asked)) {
    const found = parts.topics.find(topic)
    if (found === undefined) continue
    const stats = await topicProgress(parts, asked.consumerGroup, found, found.config.readQueueNums)
    offsetTable.push(...stats.offsetTable)
    consumeTps += stats.consumeTps
  }
  return { consumeTps, offsetTable }
}

/** Longest time for which a large table may keep the event loop from other requests. */
const SLICE_MS = 4
const GroupStats = textMap(list(ConsumeStats))

/**
 * The offsets of every group in all its queues, as a `ConsumeStatsList`
 * (AdminBrokerProcessor.fetchAllConsumeStatsInBroker). Thousands of groups take a second, so it
 * is written piece by piece, with other requests in between.
 */
export async function allConsumeStats(
  parts: ConsumeStatsParts,
  orderedOnly: boolean,
): Promise<Buffer> {
  const pieces: string[] = []
  let totalDiff = 0
  let totalInflightDiff = 0
  let sliceEndMs = performance.now() + SLICE_MS
  for (const { groupName } of [...parts.groups.values()]) {
    const ofGroup: ConsumeStats[] = []
    for (const topic of subscribedTopics(parts, groupName, parts.groupTopics.topicsOf(groupName))) {
      const found = parts.topics.find(topic)
      if (found === undefined || (orderedOnly && !found.config.order)) continue
      // Java lists only write queues, which hides the lag in queues that are being drained.
      ofGroup.push(await topicProgress(parts, groupName, found, found.queueCount))
    }
    for (const [, offset] of ofGroup.flatMap(({ offsetTable }) => offsetTable)) {
      totalDiff += offset.brokerOffset - offset.consumerOffset
      totalInflightDiff += offset.pullOffset - offset.consumerOffset
    }
    pieces.push(encodeBody(GroupStats, new Map([[groupName, ofGroup]])).toString())
    if (performance.now() < sliceEndMs) continue
    await nextTurn()
    sliceEndMs = performance.now() + SLICE_MS
  }
  const totals = `"totalDiff":${totalDiff},"totalInflightDiff":${totalInflightDiff}`
  const brokerAddr = JSON.stringify(parts.address)
  return Buffer.from(
    `{"brokerAddr":${brokerAddr},"consumeStatsList":[${pieces.join(',')}],${totals}}`,
  )
}

/** @param listedCount later queues are listed only if the group has a lag or a loss in them */
async function topicProgress(
  parts: ConsumeStatsParts,
  group: string,
  found: Topic,
  listedCount: number,
): Promise<ConsumeStats> {
  const { groupTopics, stats, store } = parts
  const { brokerName } = parts.config
  const { name: topic } = found
  const offsetTable: ConsumeStats['offsetTable'] = []
  const isLite = parts.liteLags?.concerns(group, topic) === true
  for (const queueId of isLite ? [0] : queueIdsOf(store, found)) {
    const isListed = isLite || queueId < listedCount
    if (!isListed && groupTopics.neededOffset(group, topic, queueId) === OFFSET_UNKNOWN) continue
    const offset = await (isLite ? liteProgress : queueProgress)(parts, group, topic, queueId)
    if (isListed || offset.consumerOffset < offset.brokerOffset || offset.loss !== undefined) {
      offsetTable.push([{ brokerName, queueId, topic }, offset])
    }
  }
  return { consumeTps: stats.groupGetTps(group, topic), offsetTable }
}

/**
 * Returns a given list of topics unchanged. Without one, topics are left out that the group no
 * longer consumes.
 */
function topicsToShow(
  parts: ConsumeStatsParts,
  { consumerGroup, topic, topicList }: GetConsumeStatsRequestHeader,
): readonly string[] {
  const listed = (topicList ?? '').split(TOPIC_SEPARATOR).filter((name) => name.trim() !== '')
  if (listed.length > 0) return [...new Set(listed)]
  const isGiven = topic !== undefined && topic.trim() !== ''
  // A deleted group may have kept its offsets.
  const table = parts.groups.get(consumerGroup) === undefined ? parts.offsets : parts.groupTopics
  const candidates = isGiven ? [topic] : table.topicsOf(consumerGroup)
  return subscribedTopics(parts, consumerGroup, candidates)
}

function subscribedTopics(
  { clients }: ConsumeStatsParts,
  group: string,
  candidates: readonly string[],
): readonly string[] {
  const connected = clients.consumerGroup(group)
  return candidates.filter((name) => connected?.hasLeftTopic(name) !== true)
}

async function queueProgress(
  parts: ConsumeStatsParts,
  group: string,
  topic: string,
  queueId: number,
): Promise<OffsetWrapper> {
  const { store, groupTopics, offsets, retention, stats, topics } = parts
  // As in RocketMQ, messages of deleted segments still count as lag, until a consumer skips them.
  const isUnread = queueId >= (topics.find(topic)?.config.readQueueNums ?? 0)
  const startsAtMin = isUnread || store.reads.expiry?.concerns(topic) === true
  const minOffset = startsAtMin ? await store.reads.readMinOffset(topic, queueId) : 0
  // A group that has left the topic needs nothing, and still shows its offset.
  const committed = offsets.get(group, topic, queueId)
  const offset = committed >= 0 ? committed : groupTopics.neededOffset(group, topic, queueId)
  const consumerOffset = Math.max(minOffset, offset)
  const storedMs =
    consumerOffset > 0 ? await storeTimeOf(store, topic, queueId, consumerOffset - 1) : 0
  const popped = offsets.popped.get(offsetKeyOf(topic, group), queueId)
  return {
    brokerOffset: store.maxQueueOffset(topic, queueId),
    // Tools subtract the offsets. Popped messages are acknowledged in any order, so this offset
    // is where the lag would begin if the acknowledged ones came first.
    consumerOffset: popped
      ? Math.max(minOffset, popped.nextOffset - popped.inFlightCount)
      : consumerOffset,
    lastTimestamp: Math.max(0, storedMs),
    loss: retention.lossOf({ group, topic, queueId }),
    pop: popped && popStateOf(parts, popped),
    pullOffset: popped
      ? Math.max(minOffset, popped.nextOffset)
      : Math.max(consumerOffset, stats.pullOffset(group, topic, queueId)),
  }
}

/** The sums over a group's lite topics, as if they were one queue. */
async function liteProgress(
  { liteLags, retention }: ConsumeStatsParts,
  group: string,
  topic: string,
  queueId: number,
): Promise<OffsetWrapper> {
  const { endOffset, inFlightCount, lagCount, oldestMs } = await liteLags!.recent(group)
  const consumerOffset = endOffset - lagCount
  return {
    brokerOffset: endOffset,
    consumerOffset,
    lastTimestamp: Number.isFinite(oldestMs) ? oldestMs : 0,
    loss: retention.lossOf({ group, topic, queueId }),
    pop: undefined,
    pullOffset: consumerOffset + inFlightCount,
  }
}

/** Times are relative, so that readers need no agreeing clock. */
function popStateOf(parts: ConsumeStatsParts, popped: PopProgress): OffsetWrapper['pop'] {
  const nowMs = parts.store.log.clock()
  const [first] = popped.oldest(1)
  const oldest = first && {
    failedCount: first.attempts,
    heldMs: Math.max(0, nowMs - first.popTimeMs),
    invisibleMs: Math.max(0, first.dueMs - nowMs),
  }
  const { committedOffset, isBroadcast, isOrderly, postponedCount } = popped
  return {
    committedOffset,
    isBroadcast,
    isOrderly,
    losesOrder: losesOrder(parts, popped),
    oldest,
    postponedCount,
  }
}

function losesOrder({ groups, topics }: ConsumeStatsParts, popped: PopProgress): boolean {
  const [topic, group] = topicAndGroup(popped.key)
  // A group that was just made orderly is so from its next request on.
  if (popped.isOrderly || groups.get(group)?.consumeMessageOrderly === true) return false
  const config = topics.find(topic)?.config
  return config !== undefined && isFifoTopic(config)
}
