import type { Logger } from '../../../engine/base/logger.ts'
import { LIGHT_JOURNAL_TOPIC } from '../../../engine/format/light-names.ts'
import type { CopiedTopic } from '../../../workers/store/log-copier.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { DEAD_LETTER_PREFIX, RETRY_PREFIX } from '../../protocol/system-topics.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { topicConfig } from '../topics/first-topics.ts'
import { WHOLE_BATCHES } from '../topics/topic-attributes.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'

/**
 * Makes the topics that the last master made just before its end. Their messages are here, but the
 * table of topics may have been polled, or its master did not wait for this slave.
 */
export function makeNewTopics(
  copied: Iterable<CopiedTopic>,
  parts: {
    readonly topics: TopicConfigs
    readonly deletions: { offsetOf(topic: string): number }
    readonly store: ThreadedStore
    readonly config: BrokerConfig
    readonly logger: Logger
  },
): void {
  const { topics, deletions, store, config, logger } = parts
  for (const { topic, queueCount } of copied) {
    if (topic === LIGHT_JOURNAL_TOPIC) continue
    if (topics.find(topic) !== undefined || deletions.offsetOf(topic) > 0) continue
    const isOfGroup = topic.startsWith(RETRY_PREFIX) || topic.startsWith(DEAD_LETTER_PREFIX)
    const count = isOfGroup ? queueCount : Math.max(queueCount, config.defaultTopicQueueNums)
    const attributes = store.keepsBatches(topic)
      ? new Map(WHOLE_BATCHES)
      : new Map<string, string>()
    topics.put({ ...topicConfig(topic, count), attributes })
    logger.warn(
      `the previous master created topic ${topic} just before the failover: it has ${count} queues`,
    )
  }
}
