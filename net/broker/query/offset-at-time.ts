import { offsetByTime } from '../../../workers/read/queue-times.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { whenCaughtUp } from '../base/reput-wait.ts'

/**
 * The offset of a queue at a time (getOffsetInQueueByTime). Messages that were acknowledged just
 * before count, too. The topic must have the queue: the store makes every queue that it is asked
 * for.
 */
export async function offsetAtTime(
  store: ThreadedStore,
  queue: { readonly topic: string; readonly queueId: number },
  timestampMs: number,
  boundary: 'lower' | 'upper' = 'lower',
): Promise<number> {
  const { topic, queueId } = queue
  await whenCaughtUp(store)
  if (store.isLight(topic)) {
    if (boundary === 'lower') return store.light!.offsetAt(topic, timestampMs)
    return Math.max(0, (await store.light!.offsetAt(topic, timestampMs + 1)) - 1)
  }
  return offsetByTime(store, store.readableQueue(topic, queueId), {
    minOffset: await store.reads.readMinOffset(topic, queueId),
    endOffset: store.maxQueueOffset(topic, queueId),
    timestampMs,
    boundary,
  })
}
