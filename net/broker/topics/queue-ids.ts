/**
 * Which queues of a topic count. Lower queue counts hide queues from clients, but their messages
 * stay in the store, so lag, retention and resets go by these functions instead of the settings.
 */

import type { Store } from '../../../workers/store/store.ts'
import type { Topic } from './topic.ts'

export type QueueIdStore = Pick<Store, 'usedQueueIds'>

/** The queues of the topic's settings, and then the removed ones that have had messages. */
export function queueIdsOf(store: QueueIdStore, topic: Topic | undefined): number[] {
  if (topic === undefined) return []
  const ids: number[] = []
  for (let queueId = 0; queueId < topic.queueCount; queueId += 1) ids.push(queueId)
  return ids.concat(store.usedQueueIds(topic.name, topic.queueCount))
}

/** Whether {@link queueIdsOf} has this one. */
export function isQueueOf(store: QueueIdStore, topic: Topic | undefined, queueId: number): boolean {
  if (topic === undefined) return false
  return topic.hasQueue(queueId) || store.usedQueueIds(topic.name, queueId)[0] === queueId
}

/** The queues that have had messages, and that consumers do not read. */
export function unreadQueueIdsOf(store: QueueIdStore, topic: Topic): readonly number[] {
  return store.usedQueueIds(topic.name, topic.config.readQueueNums)
}
