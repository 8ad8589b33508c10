import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import type { Store } from '../../../workers/store/store.ts'
import type { Capability } from '../base/capability.ts'
import { wantsWholeBatches } from './topic-attributes.ts'
import type { TopicConfigs } from './topic-configs.ts'
import type { TopicDeletions } from './topic-deletions.ts'

export interface AdoptedBatchTopicsParts {
  readonly store: Store
  readonly topics: TopicConfigs
  readonly deletions: Pick<TopicDeletions, 'isPending'>
  readonly logger: Logger
}

/** Tells a slave's store which adopted topics keep batches whole, before their first message. */
export function adoptedBatchTopics(parts: AdoptedBatchTopicsParts): Capability {
  const { store, topics, deletions, logger } = parts
  const changed = new Set<string>()
  return {
    onTopicChange: (name) => void changed.add(name),
    onTablesCopied() {
      for (const name of changed) {
        if (deletions.isPending(name)) continue
        changed.delete(name)
        const topic = topics.find(name)
        if (topic === undefined || !wantsWholeBatches(topic.config)) continue
        const ends = Array.from({ length: topic.queueCount }, (_, id) =>
          store.maxQueueOffset(name, id),
        )
        if (store.keepsBatches(name) || ends.some((end) => end > 0)) continue
        store.keepBatches(name).catch((error: unknown) => {
          logger.error(`topic ${name} cannot keep batches whole: ${describeError(error)}`)
        })
      }
    },
  }
}
