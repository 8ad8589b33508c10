import { decodeMessage } from '../../../engine/format/stored-message.ts'
import { GetStatus } from '../../../engine/read/get-status.ts'
import { type QueueRequest } from '../../../workers/read/store-reader.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'

/** The answer for a missing message (DefaultMessageStore.getMessageStoreTimeStamp). */
const TIME_UNKNOWN = -1

/** The store time of the message at a queue offset in milliseconds, or -1. */
export async function storeTimeOf(
  store: ThreadedStore,
  topic: string,
  queueId: number,
  queueOffset: number,
): Promise<number> {
  if (store.isLight(topic))
    return (await store.light!.storeTimeAt(topic, queueOffset)) || TIME_UNKNOWN
  const tier = store.tier
  const queue = store.readableQueue(topic, queueId)
  const shownOffset = Math.max(queueOffset, store.reads.expiry?.minOffsetOf(queue) ?? 0)
  if (tier !== undefined && store.reads.isInHistory(queue, shownOffset)) {
    return (await tier.storeTimeOf(queue, shownOffset)) ?? TIME_UNKNOWN
  }
  const request: QueueRequest = { queueOffset, messageCountMax: 1, skipsHidden: true }
  const found = await store.read(topic, queueId, request)
  if (found.status !== GetStatus.FOUND) return TIME_UNKNOWN
  return decodeMessage(found.records).storeTimestampMs
}
