import { RETRY_PREFIX } from '../../protocol/system-topics.ts'
import type { TopicConfig } from '../../protocol/topic-config.ts'
import { isReadablePermission, isWritablePermission } from './permission.ts'

/** One topic of this broker. */
export class Topic {
  readonly name: string
  readonly nameBytes: Buffer
  /** Replaced when the topic changes. */
  config: TopicConfig
  /** Number of the change of the table that created the topic; 0 for one that was loaded. */
  madeByChange = 0
  /** `readQueueNums` before the last change; 0 without one. */
  formerReadQueueNums = 0
  /** The same for {@link queueCount}. */
  formerQueueCount = 0

  constructor(config: TopicConfig) {
    this.name = config.topicName
    this.nameBytes = Buffer.from(config.topicName, 'utf8')
    this.config = config
  }

  /** Number of queues, for reading or writing. */
  get queueCount(): number {
    return Math.max(this.config.readQueueNums, this.config.writeQueueNums)
  }

  /** Whether the topic has the queue, for reading or writing. */
  hasQueue(queueId: number): boolean {
    return queueId >= 0 && queueId < this.queueCount
  }

  /** Takes these settings, and remembers the queue counts that they replace. */
  change(config: TopicConfig): void {
    this.formerReadQueueNums = this.config.readQueueNums
    this.formerQueueCount = this.queueCount
    this.config = config
  }

  /**
   * The queue for a message that is meant for this one. A retry goes to a queue that its
   * group reads, whatever the group's `retryQueueNums` and the topic's `writeQueueNums` are.
   */
  queueIdFor(queueId: number): number {
    if (!this.name.startsWith(RETRY_PREFIX)) return queueId
    return queueId % Math.max(1, this.config.readQueueNums)
  }

  get isReadable(): boolean {
    return isReadablePermission(this.config.perm)
  }

  get isWritable(): boolean {
    return isWritablePermission(this.config.perm)
  }
}
