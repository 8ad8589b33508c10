import type { Store } from '../../../workers/store/store.ts'
import { whenCaughtUp } from '../base/reput-wait.ts'

/**
 * The offset of a queue at a time (getOffsetInQueueByTime). Messages that were acknowledged just
 * before count, too. The topic must have the queue: the store makes every queue that it is asked
 * for.
 */
export async function offsetAtTime(
  store: Store,
  queue: { readonly topic: string; readonly queueId: number },
  timestampMs: number,
  boundary: 'lower' | 'upper' = 'lower',
): Promise<number> {
  await whenCaughtUp(store)
  return store.offsetAtTime(queue, timestampMs, boundary)
}
