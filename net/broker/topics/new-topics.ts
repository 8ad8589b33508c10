import { performance } from '../../../engine/base/real-timers.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Durability } from '../base/durability.ts'
import type { Topic } from './topic.ts'
import type { TopicConfigs } from './topic-configs.ts'
import type { TopicDeletions } from './topic-deletions.ts'

/** After a failed save, sends are rejected for this long before one of them tries another. */
const SAVE_PAUSE_MS = 250

export interface NewTopicsParts {
  readonly topics: Pick<TopicConfigs, 'journal' | 'save'>
  readonly deletions: Pick<TopicDeletions, 'isPending' | 'settled'>
  readonly durability: Pick<Durability, 'whenDecided'>
  /** Of a shard: see `Sharing.settled`. */
  readonly sharing?: { settled(): Promise<boolean> } | undefined
}

/**
 * Tells when a new topic may get messages: when it is durable, and the queues of an earlier topic
 * of that name are gone. Before that, a kill or a failover would lose the topic, and nobody would
 * find its messages. Sends go on if it is only late on the replicas, but not if it is unsaved.
 */
export class NewTopics {
  readonly #parts: NewTopicsParts
  /** The changes of the table of topics up to this one are settled. */
  #settledChange = 0
  /** Of the last save that failed. */
  #failure = { change: 0, atMs: 0 }

  constructor(parts: NewTopicsParts) {
    this.#parts = parts
  }

  /** @throws {BrokerError} SYSTEM_ERROR when the topic could not be saved a moment ago */
  isSettled(topic: Topic): boolean {
    const { name, madeByChange } = topic
    if (madeByChange <= this.#settledChange) return !this.#parts.deletions.isPending(name)
    if (performance.now() < this.#failure.atMs + SAVE_PAUSE_MS) this.assertSaved(topic)
    return false
  }

  /** @throws {BrokerError} SYSTEM_ERROR when the last attempt to save the topic failed */
  assertSaved({ name, madeByChange }: Topic): void {
    if (madeByChange <= this.#settledChange || madeByChange > this.#failure.change) return
    const remark = `the new topic ${name} could not be saved: the log of the broker says why`
    throw new BrokerError(ResponseCode.SYSTEM_ERROR, remark)
  }

  /** Resolves when all topics so far are settled, or could not be saved. */
  async settled(): Promise<void> {
    const { topics, deletions, durability, sharing } = this.#parts
    const change = topics.journal.count
    if (change > this.#settledChange) {
      const [isSaved, isShared = true] = await Promise.all([
        topics.save(),
        sharing?.settled(),
        durability.whenDecided(),
      ])
      if (isSaved && isShared) this.#settledChange = Math.max(this.#settledChange, change)
      else this.#failure = { change, atMs: performance.now() }
    }
    await deletions.settled()
  }
}
