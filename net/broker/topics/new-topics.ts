import type { Durability } from '../base/durability.ts'
import type { Topic } from './topic.ts'
import type { TopicConfigs } from './topic-configs.ts'
import type { TopicDeletions } from './topic-deletions.ts'

export interface NewTopicsParts {
  readonly topics: Pick<TopicConfigs, 'journal'>
  readonly deletions: Pick<TopicDeletions, 'isPending' | 'settled'>
  readonly durability: Pick<Durability, 'whenDecided'>
}

/**
 * Tells when a new topic may get messages: when it is durable, and the queues of an earlier topic
 * of that name are gone. Before that, a kill or a failover would lose the topic, and nobody would
 * find its messages. If it cannot become durable, sends go on without, as in Java
 * (TopicConfigManager.persist).
 */
export class NewTopics {
  readonly #parts: NewTopicsParts
  /** The changes of the table of topics up to this one are settled. */
  #settledChange = 0

  constructor(parts: NewTopicsParts) {
    this.#parts = parts
  }

  isSettled({ name, madeByChange }: Topic): boolean {
    return madeByChange <= this.#settledChange && !this.#parts.deletions.isPending(name)
  }

  /** Resolves when all topics so far are settled. */
  async settled(): Promise<void> {
    const { topics, deletions, durability } = this.#parts
    const change = topics.journal.count
    if (change > this.#settledChange) await durability.whenDecided()
    this.#settledChange = Math.max(this.#settledChange, change)
    await deletions.settled()
  }
}
