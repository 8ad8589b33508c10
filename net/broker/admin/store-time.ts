import type { Store } from '../../../workers/store/store.ts'

/** The answer for a missing message (DefaultMessageStore.getMessageStoreTimeStamp). */
const TIME_UNKNOWN = -1

/** The store time of the message at a queue offset in milliseconds, or -1. */
export async function storeTimeOf(
  store: Store,
  topic: string,
  queueId: number,
  queueOffset: number,
): Promise<number> {
  return (await store.storeTimeOf({ topic, queueId }, queueOffset)) ?? TIME_UNKNOWN
}
