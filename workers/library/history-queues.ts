/** Reads pages of a queue whose units have left the local files for the tier. */

import { readUnits } from '../read/unit-pages.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'
import type { LazyRecord } from './log-record.ts'
import type { QueuePart } from './log-source.ts'
import type { QueueFiles } from './queue-files.ts'

/** See `LogSource.readQueue`. A page lies either in history or in the local files. */
export async function readWithHistory(
  store: ThreadedStore,
  part: QueuePart,
  local: { readonly files: QueueFiles; read(part: QueuePart): Promise<LazyRecord[]> },
): Promise<LazyRecord[]> {
  const reader = store.reads
  const queue = store.readableQueue(part.topic, part.queueId)
  const localOffset = reader.localQueueOffset(queue)
  if ((part.reverse ? part.to - 1 : part.from) < localOffset) {
    const to = Math.min(part.to, localOffset)
    return local.files.read({ ...part, to }, (from, end) => readUnits(store, queue, from, end))
  }
  try {
    return await local.read({ ...part, from: Math.max(part.from, localOffset) })
  } catch (error) {
    // Unless the files were deleted meanwhile.
    if (reader.localQueueOffset(queue) === localOffset) throw error
    return readWithHistory(store, part, local)
  }
}
