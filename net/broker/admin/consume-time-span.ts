import { systemClock } from '../../../engine/base/real-timers.ts'
import type { Store } from '../../../workers/store/store.ts'
import type {
  QueryConsumeTimeSpanRequestHeader,
  QueueTimeSpan,
} from '../../protocol/consume-progress.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { queueIdsOf } from '../topics/queue-ids.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { storeTimeOf } from './store-time.ts'

export interface TimeSpanParts {
  readonly config: Pick<BrokerConfig, 'brokerName'>
  readonly store: Store
  readonly topics: TopicConfigs
  readonly offsets: ConsumerOffsets
}

/**
 * The store times of the first and last message of each queue of a topic, and of the group's next
 * message (AdminBrokerProcessor.queryConsumeTimeSpan).
 * @throws {BrokerError} TOPIC_NOT_EXIST
 */
export async function consumeTimeSpans(
  parts: TimeSpanParts,
  { topic, group }: QueryConsumeTimeSpanRequestHeader,
): Promise<QueueTimeSpan[]> {
  const found = parts.topics.existing(topic)
  const spans: QueueTimeSpan[] = []
  for (const queueId of queueIdsOf(parts.store, found)) {
    const offset = parts.offsets.get(group, topic, queueId)
    if (!found.hasQueue(queueId) && offset >= parts.store.maxQueueOffset(topic, queueId)) continue
    spans.push(await timeSpan(parts, topic, queueId, offset))
  }
  return spans
}

async function timeSpan(
  { config, store }: TimeSpanParts,
  topic: string,
  queueId: number,
  offset: number,
): Promise<QueueTimeSpan> {
  const timeOf = (queueOffset: number) => storeTimeOf(store, topic, queueId, queueOffset)
  const endOffset = store.maxQueueOffset(topic, queueId)
  const minTimeStamp = await timeOf(await store.reads.readMinOffset(topic, queueId))
  return {
    consumeTimeStamp: offset > 0 ? await timeOf(offset - 1) : minTimeStamp,
    delayTime: offset < endOffset ? systemClock() - (await timeOf(offset)) : 0,
    maxTimeStamp: await timeOf(endOffset - 1),
    messageQueue: { brokerName: config.brokerName, queueId, topic },
    minTimeStamp,
  }
}
