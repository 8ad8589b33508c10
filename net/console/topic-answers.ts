/** Answers about topics, as the page gets them. This module has no code. */
import type { GroupRow } from './answers.ts'

export interface TopicRow {
  readonly name: string
  /** `NORMAL`, `FIFO`, `DELAY`, `TRANSACTION` … */
  readonly type: string
  readonly kind: 'own' | 'of-group' | 'system'
  readonly queueCount: number
  readonly brokerCount: number
  readonly groupCount: number
  /** `read and write`, `read only` … */
  readonly permission: string
}

export interface TopicDetail extends TopicRow {
  /** `queueCount` is that of the write queues. */
  readonly readQueueCount: number
  readonly receivedPerSecond: number
  /** The attribute `reserve.time`, and its duration; empty and 0 without a retention of its own. */
  readonly reserveTime: string
  readonly lifetimeMs: number
  /** Messages that are still there. */
  readonly messageCount: number
  /** Of the last message; 0 without one. */
  readonly lastMessageMs: number
  readonly queues: readonly TopicQueueRow[]
  readonly groups: readonly GroupRow[]
}

export interface TopicQueueRow {
  readonly brokerName: string
  readonly queueId: number
  /** Whether producers send to it. */
  readonly isWritable: boolean
  readonly first: number
  readonly end: number
  /** Store time of the last message; 0 without one. */
  readonly lastMessageMs: number
}

/** The lite topics of a parent. */
export interface LiteTopics {
  readonly liteTopicCount: number
  /** The largest ones, in descending order. */
  readonly lags: readonly LiteLagRow[]
}

export interface LiteLagRow {
  readonly liteTopic: string
  readonly group: string
  readonly brokerName: string
  readonly lagCount: number
  /** Store time of the oldest unconsumed message; 0 if unknown. */
  readonly oldestTimestampMs: number
}
