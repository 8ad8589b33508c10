/** Turns times into queue offsets and back, in the local files and in history alike. */
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { storeTimestampOf, type TimeBoundary } from '../../engine/queue/queue-time-search.ts'
import type { ReadableQueue } from '../../engine/queue/readable-queue.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'
import { lookUpInMemory } from './memory-look-up.ts'
import type { BuiltTimeQuery } from './query-pool.ts'
import { type NowOrLater } from './store-reader.ts'

export interface OffsetQuery {
  /** Range of queue offsets, without the end. */
  readonly minOffset: number
  readonly endOffset: number
  readonly timestampMs: number
  readonly boundary: TimeBoundary
}

/** See `searchQueueByTime`. */
export async function offsetByTime(
  store: ThreadedStore,
  queue: ReadableQueue,
  query: OffsetQuery,
): Promise<number> {
  for (;;) {
    const { unitsOffset } = store.reads
    const found = await search(store, queue, query)
    // A local search takes a segment that has left the disk meanwhile for expired.
    if (store.reads.history === undefined || unitsOffset === store.reads.unitsOffset) {
      return found
    }
  }
}

/**
 * Reads only the head of the record, which may be large or corrupt.
 * @returns 0 when there is no such message
 */
export function storeTimeAt(
  store: ThreadedStore,
  queue: ReadableQueue,
  queueOffset: number,
): NowOrLater<number> {
  const reader = store.reads
  const { history, retryPolicy } = reader
  if (history !== undefined && reader.isInHistory(queue, queueOffset)) {
    return retryPolicy.repeat(() => history.storeTimeOf(queue, queueOffset))
  }
  const { layout, log } = store
  const { segmentBytes } = log.segments
  const place = { queue: queue.location, log: { directory: layout.logFolders, segmentBytes } }
  return reader.run((missing) => {
    const end = lookUpInMemory(nodeFileSystem(), (files) =>
      storeTimestampOf(files, place, queueOffset),
    )
    if (end.kind === 'cold') missing.files.push(end.range)
    return end.kind === 'found' ? end.found : 0
  })
}

async function search(
  store: ThreadedStore,
  queue: ReadableQueue,
  query: OffsetQuery,
): Promise<number> {
  const { topic, queueId } = queue
  const reader = store.reads
  const { history, retryPolicy } = reader
  const inFiles = (minOffset: number): Promise<number> => {
    const builtCount = queue.builtCount()
    const local: BuiltTimeQuery = { ...query, topic, queueId, minOffset, builtCount }
    return store.queries.findByTime(local)
  }
  if (history === undefined) return inFiles(query.minOffset)
  const endOffset = Math.min(query.endOffset, reader.localQueueOffset(queue))
  const inHistory = (edge: 'start' | 'end', timestampMs: number): Promise<number> =>
    retryPolicy.repeat(async () => {
      const minOffset = Math.max(query.minOffset, history.minOffsetOf(queue))
      if (minOffset >= endOffset) return edge === 'start' ? endOffset : -1
      return history.search(queue, { minOffset, endOffset, edge, timestampMs })
    })
  if (query.minOffset >= endOffset) return inFiles(query.minOffset)
  if (query.boundary === 'upper') {
    return (await inFiles(endOffset)) || Math.max(0, await inHistory('end', query.timestampMs + 1))
  }
  const found = await inHistory('start', query.timestampMs)
  return found < endOffset || found === query.endOffset ? found : inFiles(endOffset)
}
