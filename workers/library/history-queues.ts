/** Reads pages of a queue whose units have left the local files for the tier. */

import { isPreBlankUnit } from '../../engine/format/consume-queue-format.ts'
import { readUnits } from '../read/unit-pages.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'
import type { LazyRecord } from './log-record.ts'
import type { QueuePart } from './log-source.ts'
import { pageRangeOf, type QueueFiles } from './queue-files.ts'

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
    const [from, to] = pageRangeOf({ ...part, to: Math.min(part.to, localOffset) })
    const all = await readUnits(store, queue, from, to)
    const units = all.filter((unit) => !isPreBlankUnit(unit))
    if (units.length > 0 || all.length === 0) return local.files.read({ ...part, from, to }, units)
    const rest = part.reverse ? { ...part, to: from } : { ...part, from: to }
    return rest.from < rest.to ? readWithHistory(store, rest, local) : []
  }
  try {
    return await local.read({ ...part, from: Math.max(part.from, localOffset) })
  } catch (error) {
    // Unless the files were deleted meanwhile.
    if (reader.localQueueOffset(queue) === localOffset) throw error
    return readWithHistory(store, part, local)
  }
}
