/** Turns times into queue offsets and back, in the local files and in history alike. */
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import type { QueueKey } from '../../engine/queue/built-counts.ts'
import { storeTimestampOf, type TimeBoundary } from '../../engine/queue/queue-time-search.ts'
import type { ReadableQueue } from '../../engine/queue/readable-queue.ts'
import { timestampIn } from '../../engine/queue/record-time.ts'
import { GetStatus } from '../../engine/read/get-status.ts'
import { lookUpInMemory } from './memory-look-up.ts'
import type { BuiltTimeQuery, QueryPool } from './query-pool.ts'
import type { NowOrLater, QueueRequest, StoreReader } from './store-reader.ts'

/** The parts of a threaded store that these functions use. */
interface TimedStore {
  readonly layout: StoreLayout
  readonly log: { readonly segments: { readonly segmentBytes: number } }
  readonly reads: StoreReader
  readonly queries: QueryPool
  readonly light:
    | {
        storeTimeAt(name: string, offset: number): Promise<number>
        offsetAt(name: string, timestampMs: number): Promise<number>
      }
    | undefined
  readonly tier:
    | { storeTimeOf(queue: QueueKey, queueOffset: number): Promise<number | undefined> }
    | undefined
  readableQueue(topic: string, queueId: number): ReadableQueue
  maxQueueOffset(topic: string, queueId: number): number
}

export interface OffsetQuery {
  /** Range of queue offsets, without the end. */
  readonly minOffset: number
  readonly endOffset: number
  readonly timestampMs: number
  readonly boundary: TimeBoundary
}

/** Searches all readable messages of a queue of any kind. */
export async function offsetAtTime(
  store: TimedStore,
  { topic, queueId }: QueueKey,
  timestampMs: number,
  boundary: TimeBoundary,
): Promise<number> {
  if (store.reads.isLight(topic)) {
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

/** For a queue of any kind. The first message that is not hidden stands in for a hidden one. */
export async function storeTimeOf(
  store: TimedStore,
  { topic, queueId }: QueueKey,
  queueOffset: number,
): Promise<number | undefined> {
  const { reads, tier } = store
  if (reads.isLight(topic)) return (await store.light!.storeTimeAt(topic, queueOffset)) || undefined
  const queue = store.readableQueue(topic, queueId)
  const shownOffset = Math.max(queueOffset, reads.expiry?.minOffsetOf(queue) ?? 0)
  if (tier !== undefined && reads.isInHistory(queue, shownOffset)) {
    return tier.storeTimeOf(queue, shownOffset)
  }
  const request: QueueRequest = { queueOffset, messageCountMax: 1, skipsHidden: true }
  const found = await reads.copyQueue(topic, queueId, request)
  return found.status === GetStatus.FOUND ? timestampIn(found.records, 0) : undefined
}

/** See `searchQueueByTime`. */
export async function offsetByTime(
  store: TimedStore,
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
  store: TimedStore,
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
  store: TimedStore,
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
