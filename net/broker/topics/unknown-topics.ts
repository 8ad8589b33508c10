import { join } from 'node:path'
import type { Logger } from '../../../engine/base/logger.ts'
import { isLightName } from '../../../engine/format/light-names.ts'
import type { Store } from '../../../workers/store/store.ts'
import type { TopicConfigs } from './topic-configs.ts'

/** A warning names only the first ones. */
const NAMED_MAX = 5

/** The topics that have queues in the store, but do not exist (any more). */
export function unknownTopics(store: Store, topics: TopicConfigs): string[] {
  return store.storedTopicsSync().filter((topic) => {
    const isKept = topics.isSystem(topic) || isLightName(topic)
    return !isKept && topics.find(topic) === undefined
  })
}

/** Warns of a store whose table of topics is missing, for example because it was not copied. */
export function warnOfMissingTable(store: Store, topics: TopicConfigs, logger: Logger): void {
  if (topics.hadTable) return
  const unknown = unknownTopics(store, topics).sort()
  if (unknown.length === 0) return
  const names = unknown.slice(0, NAMED_MAX).join(', ')
  const more = unknown.length > NAMED_MAX ? ` and ${unknown.length - NAMED_MAX} more` : ''
  const path = join(store.layout.config, 'topics.json')
  logger.warn(
    `${path} is missing, so no client can read ${names}${more}: ` +
      'stop the broker and put the folder config back, which also has the offsets of groups, ' +
      'or create the topics with "agena admin updateTopic"',
  )
}
