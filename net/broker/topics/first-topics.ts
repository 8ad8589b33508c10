/** The topics that every broker creates at its start (TopicConfigManager.init). */

import {
  AUTO_CREATE_TOPIC,
  BENCHMARK_TOPIC,
  MEMBER_TOPIC_PREFIX,
  OFFSET_MOVED_TOPIC,
  REVIVE_TOPIC_PREFIX,
  ROCKSDB_HALF_TOPIC,
  ROCKSDB_OP_TOPIC,
  replyTopicOf,
  SCHEDULE_TOPIC,
  SELF_TEST_TOPIC,
  TIMER_TOPIC,
  TRANSACTION_HALF_TOPIC,
  TRANSACTION_OP_TOPIC,
} from '../../protocol/system-topics.ts'
import type { TopicConfig } from '../../protocol/topic-config.ts'
import { PERM_INHERIT, PERM_READ, PERM_WRITE } from './permission.ts'

const READ_WRITE = PERM_READ | PERM_WRITE
/** Java's default number of queues (TopicConfig). */
const QUEUE_NUMS_DEFAULT = 16
const BENCHMARK_QUEUE_NUMS = 1024
const SCHEDULE_QUEUE_NUMS = 18
const REVIVE_QUEUE_NUMS = 8

export interface SystemTopicOptions {
  readonly clusterName: string
  readonly brokerName: string
  readonly autoCreateTopicEnable: boolean
  readonly defaultTopicQueueNums: number
  readonly traceTopicEnable: boolean
  readonly msgTraceTopicName: string
}

export function systemTopics(options: SystemTopicOptions): TopicConfig[] {
  const { clusterName, brokerName } = options
  const topics = [
    topicConfig(SELF_TEST_TOPIC, 1),
    topicConfig(BENCHMARK_TOPIC, BENCHMARK_QUEUE_NUMS),
    topicConfig(clusterName, QUEUE_NUMS_DEFAULT, PERM_INHERIT | READ_WRITE),
    topicConfig(brokerName, 1, PERM_INHERIT | READ_WRITE),
    topicConfig(OFFSET_MOVED_TOPIC, 1),
    topicConfig(SCHEDULE_TOPIC, SCHEDULE_QUEUE_NUMS),
    topicConfig(replyTopicOf(clusterName), 1),
    topicConfig(REVIVE_TOPIC_PREFIX + clusterName, REVIVE_QUEUE_NUMS),
    topicConfig(MEMBER_TOPIC_PREFIX + brokerName, 1, PERM_INHERIT),
    topicConfig(TIMER_TOPIC, 1),
    topicConfig(TRANSACTION_HALF_TOPIC, 1),
    topicConfig(TRANSACTION_OP_TOPIC, 1),
    topicConfig(ROCKSDB_HALF_TOPIC, 1),
    topicConfig(ROCKSDB_OP_TOPIC, 1),
  ]
  if (options.autoCreateTopicEnable) {
    const permission = PERM_INHERIT | READ_WRITE
    topics.push(topicConfig(AUTO_CREATE_TOPIC, options.defaultTopicQueueNums, permission))
  }
  if (options.traceTopicEnable) topics.push(topicConfig(options.msgTraceTopicName, 1))
  return topics
}

/** A topic with the same number of read and write queues. */
export function topicConfig(
  topicName: string,
  queueNums: number,
  perm: number = READ_WRITE,
): TopicConfig {
  return {
    topicName,
    readQueueNums: queueNums,
    writeQueueNums: queueNums,
    perm,
    topicFilterType: 'SINGLE_TAG',
    topicSysFlag: 0,
    order: false,
    attributes: new Map(),
  }
}
