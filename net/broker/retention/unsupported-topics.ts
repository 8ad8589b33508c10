import type { Logger } from '../../../engine/base/logger.ts'
import type { Holder, Store } from '../../../workers/store/store.ts'
import { degraded, type HealthCheck } from '../../protocol/health.ts'
import type { Capability } from '../base/capability.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { missingFeatureOf } from '../topics/topic-attributes.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'

const REMEDY = 'move it to a group of RocketMQ brokers, and delete it in this group'

export interface UnsupportedTopicsParts {
  readonly config: Pick<BrokerConfig, 'enableLmq'>
  readonly store: Pick<Store, 'holds'>
  readonly topics: Pick<TopicConfigs, 'find' | 'values'>
  readonly logger: Logger
}

/**
 * Keeps the log while a topic needs a feature that this broker lacks. A slave adopts such topics
 * from RocketMQ, and retention would delete the latest values of a compacted one.
 */
export class UnsupportedTopics implements Capability, Holder {
  readonly #parts: UnsupportedTopicsParts
  /** The reason of the hold, by topic. */
  readonly #reasons = new Map<string, string>()

  constructor(parts: UnsupportedTopicsParts) {
    this.#parts = parts
    for (const { name } of parts.topics.values()) this.onTopicChange(name)
    parts.store.holds.add('unsupported topics', this)
  }

  onTopicChange(name: string): void {
    const topic = this.#parts.topics.find(name)
    const feature = topic && missingFeatureOf(topic.config, this.#parts.config)
    if (feature === undefined) return void this.#reasons.delete(name)
    const reason = `topic ${name} holds the whole log, because ${feature}: ${REMEDY}`
    if (!this.#reasons.has(name)) this.#parts.logger.warn(reason)
    this.#reasons.set(name, reason)
  }

  holds(): string | false {
    const [reason = false] = this.#reasons.values()
    return reason
  }

  /** Only a failing one. Everybody may read it, so it names no topic. */
  healthChecks(): HealthCheck[] {
    if (this.#reasons.size === 0) return []
    const text = 'deletes no messages, because a topic needs a feature that it lacks: see its log'
    return [degraded('topics', 'TOPIC_UNSUPPORTED', text)]
  }
}
