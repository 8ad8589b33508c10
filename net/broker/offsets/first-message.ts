import type { Store } from '../../../workers/store/store.ts'

export type FirstMessageStore = Pick<Store, 'reads'>

/**
 * Whether a new group starts at a queue's first message even if it asks for the last one. That is
 * meant for new topics, so it ends when the message leaves the local disk: a tier keeps months.
 */
export function hasFirstMessage(store: FirstMessageStore, topic: string, queueId: number): boolean {
  if (store.reads.minOffsetSync(topic, queueId) > 0) return false
  return store.reads.localMinOffsetSync(topic, queueId) <= 0
}
