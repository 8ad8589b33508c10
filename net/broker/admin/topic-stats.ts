import type { Store } from '../../../workers/store/store.ts'
import type { TopicOffset, TopicStatsTable } from '../../protocol/topic-stats.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { storeTimeOf } from './store-time.ts'

export interface TopicStatsParts {
  readonly config: Pick<BrokerConfig, 'brokerName'>
  readonly store: Store
  readonly topics: TopicConfigs
  readonly stats: BrokerStats
}

/**
 * The first and last offset of every queue of a topic (AdminBrokerProcessor.getTopicStatsInfo).
 * Empty queues are included, because the admin client recognises by them that a new topic is ready.
 * @param withHidden see `GetTopicStatsInfoRequestHeader`
 * @throws {BrokerError} TOPIC_NOT_EXIST
 */
export async function topicStats(
  parts: TopicStatsParts,
  topic: string,
  withHidden = false,
): Promise<TopicStatsTable> {
  const { store, topics, stats } = parts
  const { brokerName } = parts.config
  const { queueCount } = topics.findForReading(topic) ?? topics.existing(topic)
  const offsetTable: TopicStatsTable['offsetTable'] = []
  for (let queueId = 0; queueId < queueCount; queueId += 1) {
    const offset = await topicOffset(store, topic, queueId)
    if (withHidden) offset.minOffset = store.reads.localMinOffsetSync(topic, queueId)
    offsetTable.push([{ brokerName, queueId, topic }, offset])
  }
  return { offsetTable, topicPutTps: stats.topicPutTps(topic) }
}

async function topicOffset(store: Store, topic: string, queueId: number): Promise<TopicOffset> {
  const minOffset = Math.max(0, await store.reads.readMinOffset(topic, queueId))
  const maxOffset = store.maxQueueOffset(topic, queueId)
  const lastUpdateTimestamp =
    maxOffset > 0 ? await storeTimeOf(store, topic, queueId, maxOffset - 1) : 0
  return { lastUpdateTimestamp, maxOffset, minOffset }
}
