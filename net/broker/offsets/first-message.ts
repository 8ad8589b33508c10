import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'

export type FirstMessageStore = Pick<ThreadedStore, 'minQueueOffset' | 'readableQueue' | 'reads'>

/**
 * Whether a new group starts at a queue's first message even if it asks for the last one. That is
 * meant for new topics, so it ends when the message leaves the local disk: a tier keeps months.
 */
export function hasFirstMessage(store: FirstMessageStore, topic: string, queueId: number): boolean {
  if (store.minQueueOffset(topic, queueId) > 0) return false
  if (store.reads.isLight(topic)) return true
  return store.reads.localQueueOffset(store.readableQueue(topic, queueId)) <= 0
}
