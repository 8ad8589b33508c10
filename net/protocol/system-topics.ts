/** The names of RocketMQ's own topics (TopicValidator, MixAll, KeyBuilder). */
import { LIGHT_JOURNAL_TOPIC } from '../../engine/format/light-names.ts'

export const AUTO_CREATE_TOPIC = 'TBW102'
export const SCHEDULE_TOPIC = 'SCHEDULE_TOPIC_XXXX'
export const BENCHMARK_TOPIC = 'BenchmarkTest'
/** The topics of `agena bench` begin with it. */
export const BENCH_TOPIC_PREFIX = 'AgenaBench'
export const SELF_TEST_TOPIC = 'SELF_TEST_TOPIC'
export const OFFSET_MOVED_TOPIC = 'OFFSET_MOVED_EVENT'
export const TRANSACTION_HALF_TOPIC = 'RMQ_SYS_TRANS_HALF_TOPIC'
export const TRANSACTION_OP_TOPIC = 'RMQ_SYS_TRANS_OP_HALF_TOPIC'
export const ROCKSDB_HALF_TOPIC = 'RMQ_SYS_ROCKSDB_TRANS_HALF_TOPIC'
export const ROCKSDB_OP_TOPIC = 'RMQ_SYS_ROCKSDB_TRANS_OP_HALF_TOPIC'
/** Holds half messages that nobody decided about in time. */
export const TRANSACTION_CHECK_TOPIC = 'TRANS_CHECK_MAX_TIME_TOPIC'
export const TRACE_TOPIC = 'RMQ_SYS_TRACE_TOPIC'
const CHECKPOINT_TOPIC = 'CHECKPOINT_TOPIC'
export const SYSTEM_TOPIC_PREFIX = 'rmq_sys_'
/** Holds messages that are to be delivered at a given time (TimerMessageStore). */
export const TIMER_TOPIC = `${SYSTEM_TOPIC_PREFIX}wheel_timer`
/** Followed by the cluster's name: holds the acknowledgements of popped messages. */
export const REVIVE_TOPIC_PREFIX = `${SYSTEM_TOPIC_PREFIX}REVIVE_LOG_`
/** Followed by a broker's name. */
export const MEMBER_TOPIC_PREFIX = `${SYSTEM_TOPIC_PREFIX}SYNC_BROKER_MEMBER_`
/** Admin tools read messages as this group. */
export const TOOLS_GROUP = 'TOOLS_CONSUMER'
/** The group of `agena consume` if none is given. It commits nothing. */
export const BROWSING_GROUP = 'agena_cli_looker'
export const RETRY_PREFIX = '%RETRY%'
export const DEAD_LETTER_PREFIX = '%DLQ%'

/** System topics with the same name on every broker. */
export const SYSTEM_TOPICS: ReadonlySet<string> = new Set([
  AUTO_CREATE_TOPIC,
  SCHEDULE_TOPIC,
  BENCHMARK_TOPIC,
  TRANSACTION_HALF_TOPIC,
  TRACE_TOPIC,
  TRANSACTION_OP_TOPIC,
  TRANSACTION_CHECK_TOPIC,
  SELF_TEST_TOPIC,
  OFFSET_MOVED_TOPIC,
  CHECKPOINT_TOPIC,
  ROCKSDB_HALF_TOPIC,
  ROCKSDB_OP_TOPIC,
])
const NOT_FOR_SENDERS: ReadonlySet<string> = new Set([
  SCHEDULE_TOPIC,
  // Java allows it for the sake of other brokers, see `net/broker/send/rolled-send.ts`.
  TIMER_TOPIC,
  LIGHT_JOURNAL_TOPIC,
  TRANSACTION_HALF_TOPIC,
  TRANSACTION_OP_TOPIC,
  TRANSACTION_CHECK_TOPIC,
  SELF_TEST_TOPIC,
  OFFSET_MOVED_TOPIC,
  ROCKSDB_HALF_TOPIC,
  ROCKSDB_OP_TOPIC,
])

/**
 * Whether a topic is a system topic on every broker. `TopicConfigs.isSystem` knows those of this
 * broker, too.
 */
export function isSystemTopic(topic: string): boolean {
  return SYSTEM_TOPICS.has(topic) || topic.startsWith(SYSTEM_TOPIC_PREFIX)
}

export function isNotAllowedSendTopic(topic: string): boolean {
  return NOT_FOR_SENDERS.has(topic)
}

/** The topic of messages that a group retries (MixAll.getRetryTopic). */
export function retryTopicOf(group: string): string {
  return RETRY_PREFIX + group
}

/** The topic that replies name (MixAll.getReplyTopic). */
export function replyTopicOf(clusterName: string): string {
  return `${clusterName}_REPLY_TOPIC`
}

/** The topic of a group's dead letters (MixAll.getDLQTopic). */
export function deadLetterTopicOf(group: string): string {
  return DEAD_LETTER_PREFIX + group
}

/** The group of a retry topic (KeyBuilder.parseGroup); undefined for any other topic. */
export function groupOfRetryTopic(topic: string): string | undefined {
  if (!topic.startsWith(RETRY_PREFIX)) return undefined
  const [group, popped, ...more] = topic.slice(RETRY_PREFIX.length).split('+')
  return popped === undefined || more.length > 0 ? topic.slice(RETRY_PREFIX.length) : group
}

/**
 * The retry topics of a group that pops a topic, by the names of old and new brokers (KeyBuilder).
 */
export function popRetryTopicsOf(topic: string, group: string): readonly string[] {
  return [`${RETRY_PREFIX}${group}+${topic}`, `${RETRY_PREFIX}${group}_${topic}`]
}
