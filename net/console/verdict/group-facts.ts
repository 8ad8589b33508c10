/** What is known about a group whose messages wait. The rules for causes read only this. */

import type { QueueProgress } from '../../client/admin/index.ts'
import type { Pace } from '../watch/group-track.ts'

export interface GroupFacts {
  readonly group: string
  readonly atMs: number
  /** The queue whose next message waits longest. */
  readonly queue: QueueProgress
  /** Age of that message. */
  readonly behindMs: number
  /** How long the group has not moved in that queue while it was watched. */
  readonly unmovedMs: number
  /** Whether it has moved there at all while it was watched. */
  readonly hasMoved: boolean
  /** Messages that wait in all queues. */
  readonly waitingCount: number
  /** Undefined until the group was watched for some seconds. */
  readonly pace: Pace | undefined
  /** Messages a second that brokers delivered to the group in the last minute. */
  readonly deliveredPerSecond: number
  /** Undefined until its consumers were asked. */
  readonly inspection: Inspection | undefined
  /** That of any queue of the topic. Under a rate limit, the queue that waits longest changes. */
  readonly topicInspection: Inspection | undefined
}

/** A queue that did not move for this long stands still, whatever the others do. */
const UNMOVED_MS = 30_000
/** A commit can follow its message this much later. */
const COMMIT_MS = 6_000

/**
 * Whether the group was seen to work through the backlog of that queue. Otherwise one message may
 * block it, and the group's rates, which are those of its other queues, explain nothing.
 */
export function isAdvancing({ behindMs, hasMoved, unmovedMs }: GroupFacts): boolean {
  return hasMoved && unmovedMs < UNMOVED_MS && behindMs - unmovedMs > COMMIT_MS
}

/** Answers of the broker that has the queue, and of the consumers connected to it. */
export interface Inspection {
  /** False when the group's settings do not let it consume. */
  readonly isEnabled: boolean
  /** False when the topic's permission does not allow reading. */
  readonly isReadable: boolean
  /** The topic's `readQueueNums`, if the broker has told it. */
  readonly readQueueCount?: number | undefined
  /** Resource of a consume limit that has delayed requests since the previous inspection. */
  readonly limitedBy: string | undefined
  /** Whether each consumer gets all messages and keeps its own offsets. */
  readonly isBroadcast: boolean
  /** Those connected to the queue's broker. */
  readonly consumers: readonly ConsumerFacts[]
  /** False when some of them were not asked, and may do anything. */
  readonly isComplete: boolean
  /** Other brokers to which consumers of the group are connected. */
  readonly otherBrokers: readonly string[]
}

export interface ConsumerFacts {
  readonly clientId: string
  readonly host: string
  /** Undefined when it did not answer. */
  readonly answer: ConsumerAnswer | undefined
}

export interface ConsumerAnswer {
  /** By the consumer's clock; 0 when it does not tell. */
  readonly startedMs: number
  /** Whether it lists its queues. Consumers that pull by themselves may not. */
  readonly listsQueues: boolean
  readonly isOrderly: boolean
  readonly topics: readonly string[]
  /** Its state in the queue; undefined when it does not have it. */
  readonly held: HeldQueue | undefined
  readonly queueCount: number
  /** Messages a second in the last minute, of the queue's topic. */
  readonly pulledPerSecond: number
  readonly succeededPerSecond: number
  readonly failedPerSecond: number
  /** Time that the listener takes for a call. */
  readonly callMs: number
  /** The same listener gets the messages of all topics, and their retries. */
  readonly listener: {
    /** Successes and failures in the last minute. */
    readonly finishedPerSecond: number
    /** In any queue, by the consumer's clock. */
    readonly lastConsumedMs: number
  }
}

export interface HeldQueue {
  /** Messages that were pulled and are not done. */
  readonly cachedCount: number
  readonly firstCached: number
  readonly isLocked: boolean
  readonly isPaused: boolean
  /** By the consumer's clock. */
  readonly lastConsumedMs: number
}
