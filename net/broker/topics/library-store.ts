/** A broker on a store of the log library keeps its retention rule, and serves its topics. */

import type { Logger } from '../../../engine/base/logger.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { storeDisk } from '../../../engine/file/store-writes.ts'
import { listConsumeQueues } from '../../../engine/queue/consume-queue-store.ts'
import { queuesPlace } from '../../../engine/queue/queues-place.ts'
import { loadLibrarySettings } from '../../../engine/store/library-settings.ts'
import { type StoreOptions, withDefaults } from '../../../engine/store/store-options.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { topicConfig } from './first-topics.ts'
import type { TopicConfigs } from './topic-configs.ts'
import { flawOfTopicName } from './topic-validator.ts'

const QUEUE_COUNT_MAX = 0xffff

/**
 * The store's options with its retention rule: the library's, unless the operator has set one.
 * @throws {StoreError} `STORE_FILE_INVALID`
 */
export function withRetention(
  { store, storeDirectory }: BrokerConfig,
  logger: Logger,
): StoreOptions {
  const isSet = store.expire !== undefined || store.fileReservedMs !== undefined
  const files = storeDisk(storeLayout(storeDirectory).work)
  const saved = isSet ? undefined : loadLibrarySettings(files, storeDirectory)
  if (saved === undefined) return withDefaults(store, { expire: true })
  if (saved.retention.expire !== true) {
    logger.warn('segments do not expire in this store of the log library: set fileReservedTime')
  }
  return withDefaults(store, saved.retention)
}

/**
 * Creates the topics that the library has written, with all their queues. A topic that exists keeps
 * its number of queues, which an operator may have chosen.
 * @returns false for a store that is not the library's
 */
export async function adoptLibraryTopics(
  store: ThreadedStore,
  topics: TopicConfigs,
  logger: Logger,
): Promise<boolean> {
  const files = storeDisk(store.layout.work)
  if (loadLibrarySettings(files, store.layout.root) === undefined) return false
  const { building, log } = store
  if (!building.isLimited) {
    await store.progress.whenBuiltSoon(log.writtenOffset).catch((error: unknown) => {
      if (store.progress.pause === undefined) throw error
    })
  }
  // On a full disk, the queues that recovery has found may have no files yet.
  const found = store.tails.filter(({ nextQueueOffset }) => nextQueueOffset > 0)
  const counts = new Map<string, number>()
  for (const { topic, queueId } of [...listConsumeQueues(files, queuesPlace(store)), ...found]) {
    if (topics.isSystem(topic) || queueId < (topics.find(topic)?.config.readQueueNums ?? 0))
      continue
    counts.set(topic, Math.max(counts.get(topic) ?? 0, queueId + 1))
  }
  for (const [topic, count] of counts) {
    const flaw = count > QUEUE_COUNT_MAX ? `it has ${count} queues` : flawOfTopicName(topic)
    if (flaw !== undefined) logger.warn(`a topic of the log library cannot be served: ${flaw}`)
    else if (topics.find(topic) === undefined) topics.put(topicConfig(topic, count))
    else {
      const remedy = `agena admin updateTopic -t ${topic} -r ${count} -w ${count}`
      logger.warn(`consumers do not get all queues that ${topic} has in the store: run ${remedy}`)
    }
  }
  return true
}
