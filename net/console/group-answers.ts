/** Answers about one group, as the page gets them. This module has no code. */
import type { Finding, GroupRow } from './answers.ts'

export interface GroupDetail {
  readonly row: GroupRow
  /** Its most urgent problem; null without one. */
  readonly finding: Finding | null
  /** Unconsumed messages that retention has taken. */
  readonly lostCount: number
  readonly isOrderly: boolean
  /** Its consumers pop messages, and share all queues. */
  readonly isPop: boolean
  /** Each consumer gets all messages. Unless it pops, it keeps its own offsets. */
  readonly isBroadcast: boolean
  /** Failed deliveries in the last minute. */
  readonly failedCount: number
  /** Messages that wait for another delivery; null for a group that does not pop. */
  readonly retryCount: number | null
  readonly queues: readonly QueueRow[]
  readonly consumers: readonly ConsumerRow[]
}

/** A queue that a group consumes. */
export interface QueueRow {
  readonly topic: string
  readonly brokerName: string
  readonly queueId: number
  readonly waitingCount: number
  /** Null while a broker is asked. */
  readonly behindMs: number | null
  /** Offset of the next message to consume. */
  readonly committed: number
  readonly end: number
  /** The consumer that has it; null when unknown. */
  readonly clientId: string | null
  /** Whether the group pops it, so that no single consumer has it. */
  readonly isPop: boolean
  /** Messages that consumers have and that are not done. */
  readonly cachedCount: number | null
}

export interface ConsumerRow {
  readonly clientId: string
  /** Its host, or its client id when several run there. */
  readonly name: string
  readonly address: string
  /** `JAVA`, `GO` … */
  readonly language: string
  /** Whether the request for its state timed out. */
  readonly isSilent: boolean
  /** Null after a timeout, and for a client that was not asked or does not support the request. */
  readonly state: ConsumerState | null
}

export interface ConsumerState {
  readonly version: string
  readonly startedMs: number
  /** Null for a consumer that does not list its queues. */
  readonly queueCount: number | null
  /** False for gRPC, pull and simple consumers, which report none. */
  readonly hasRates: boolean
  /** Messages a second in the last minute. */
  readonly succeededPerSecond: number
  readonly failedPerSecond: number
  /** Time that a call of the listener takes. */
  readonly callMs: number
  /** `Orders TagA || TagB`. */
  readonly subscriptions: readonly string[]
}
