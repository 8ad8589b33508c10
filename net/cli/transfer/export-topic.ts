/**
 * Prints the messages of a topic from a store, without a broker. They are those that the store's
 * next start would have, also if they are neither flushed nor in a queue file yet.
 */

import { StoreError, systemErrorCode } from '../../../engine/base/errors.ts'
import { systemClock } from '../../../engine/base/real-timers.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import type { LogFolderOptions, StoreLayout } from '../../../engine/file/store-layout.ts'
import { messagesInside } from '../../../engine/format/inner-batch.ts'
import type { StoredMessage } from '../../../engine/format/stored-message.ts'
import { DeletedTopics } from '../../../engine/queue/deleted-topics.ts'
import { checkDataForms } from '../../../engine/store/data-forms.ts'
import { findStore } from '../../../engine/store/found-store.ts'
import { assertLogIsThere } from '../../../engine/store/missing-log.ts'
import { despiteDeletions, NextStart } from '../../../engine/store/next-start.ts'
import { manifestCopyPath } from '../../../engine/store/tier-mark.ts'
import { streamEndsPath } from '../../../engine/stream/stream-ends.ts'
import type { QueueRange } from '../../../workers/library/log-source.ts'
import { ReaderSource } from '../../../workers/library/reader-source.ts'
import { planScan, type ScanRange } from '../../../workers/library/scan-options.ts'
import { type Pages, scanPages } from '../../../workers/library/scan-pages.ts'
import { savedLifetimeMs } from '../../broker/topics/saved-lifetime.ts'
import { exitWithOutput } from '../output-errors.ts'
import { printLine } from '../print-message.ts'
import { shardStoresOf } from '../shards/shard-stores.ts'
import { printNote } from '../terminal.ts'
import { exportedLine } from './exported-message.ts'
import { TransferError } from './transfer-error.ts'

/** A queue offset, or a time in ms. */
export type ExportPlace = { readonly offset: number } | { readonly timestampMs: number }

export interface ExportRequest {
  readonly directory: string
  /** Folders of the log. @default those of the last start */
  readonly folders?: LogFolderOptions | undefined
  readonly topic: string
  /** @default all queues */
  readonly queueId: number | undefined
  /** @default the oldest message */
  readonly from: ExportPlace | undefined
  /** Place after the last message. @default the end of the queue */
  readonly to: ExportPlace | undefined
}

type Messages = AsyncGenerator<StoredMessage, void, undefined>

/**
 * Prints each message as a line. @throws {TransferError} @throws {StoreError} as a store's reader
 */
export async function exportTopic(request: ExportRequest): Promise<void> {
  exitWithOutput()
  const shards = await shardStoresOf(request.directory, request.folders)
  const stores = shards.length > 0 ? shards : [{ index: undefined }]
  const scans = stores.map(({ index, ...store }) => messagesOf({ ...request, ...store }))
  try {
    // All shards are opened now. A later start would not notice what was deleted meanwhile.
    const firsts = await Promise.allSettled(scans.map((scan) => scan.next()))
    // A shard has no queues before their first messages.
    if (firsts.every(isUnknown)) throw unknown(request)
    for (const [at, first] of firsts.entries()) {
      if (isUnknown(first)) continue
      if (first.status === 'rejected') throw first.reason
      for (let next = first.value; next.done !== true; next = await scans[at]!.next()) {
        await printLine(await exportedLine(next.value, stores[at]!.index))
      }
    }
  } finally {
    await Promise.all(scans.map((scan) => scan.return()))
  }
}

function isUnknown(result: PromiseSettledResult<unknown>): boolean {
  return result.status === 'rejected' && systemErrorCode(result.reason) === 'TRANSFER_TOPIC_UNKNOWN'
}

/**
 * The messages of a topic, queue by queue. With streams, which may span queues, in the log's order.
 * @throws {TransferError} `TRANSFER_TOPIC_UNKNOWN`
 * @throws {StoreError} `STORE_DIRECTORY_UNUSABLE`, `STORE_LOG_MISSING`; `STORE_RECORD_CORRUPT` or
 * `STORE_LOG_CORRUPT` after the messages that can be read; `STORE_OFFSET_GONE` or
 * `STORE_GENERATION_CHANGED` when a writer deletes them meanwhile
 */
export async function* messagesOf(request: ExportRequest): Messages {
  const { topic, queueId } = request
  const files = nodeFileSystem()
  const layout = findStore(files, request.directory, request.folders)
  const deletedOffset = (): number => new DeletedTopics(files, layout.work).untilOffsetOf(topic)
  const deletedBefore = deletedOffset()
  const assertNotDeleted = (): void => {
    if (deletedOffset() <= deletedBefore) return
    throw new StoreError('STORE_OFFSET_GONE', `${topic} was deleted during the export`)
  }
  const { source, corruption } = despiteDeletions(layout, () => openRecovered(layout))
  try {
    const queues = (await source.queues(topic)).filter(
      (queue) => queueId === undefined || queue.queueId === queueId,
    )
    if (queues.length === 0) {
      checkDataForms(files, layout.root)
      throw corruption ?? unknown(request)
    }
    if (files.exists(manifestCopyPath(layout))) warnOfTier(queues, request)
    const lifetimeMs = savedLifetimeMs(layout.config, topic)
    const places = [request.from, lifetimeMs > 0 && { timestampMs: systemClock() - lifetimeMs }]
    const scans: Messages[] = []
    // Where each queue starts is settled now. Later, a search by time would skip what was deleted.
    for (const queue of queues) {
      let { minOffset } = queue
      for (const place of places) {
        if (place) minOffset = Math.max(minOffset, await offsetOf(source, queue, place))
      }
      scans.push(messagesOfQueue(source, { ...queue, minOffset }, assertNotDeleted, request.to))
    }
    if (files.exists(streamEndsPath(layout.work))) yield* inLogOrder(scans)
    else for (const scan of scans) yield* scan
    if (corruption !== undefined) throw corruption
    assertNotDeleted()
  } catch (error) {
    // The files of a deleted topic look like corrupt ones.
    assertNotDeleted()
    throw error
  } finally {
    source.close()
  }
}

/** A log whose corruption prevents a start is read as far as its queue files reach. */
function openRecovered(layout: StoreLayout): {
  source: ReaderSource
  corruption: StoreError | undefined
} {
  const files = nodeFileSystem()
  assertLogIsThere({ files, layout })
  const start = new NextStart(files, layout, 'refuse', { index: false })
  const scanned = start.scan()
  const corruption = scanned.decision === 'refuse' ? start.findError(scanned) : undefined
  const source = new ReaderSource(files, layout, {
    segmentBytes: start.plan.input.listing.segmentBytes,
    endOffset: corruption ? scanned.durableOffset : scanned.endOffset,
    builtOffset: corruption ? scanned.durableOffset : scanned.redoFromOffset,
  })
  return { source, corruption }
}

/** A broker has topics whose names the library would reject. */
function scanQueue(source: ReaderSource, { topic, queueId }: QueueRange, range: ScanRange): Pages {
  return scanPages(source, { ...planScan(range, true), queue: { topic, queueId } })
}

async function offsetOf(
  source: ReaderSource,
  queue: QueueRange,
  place: ExportPlace,
): Promise<number> {
  if ('offset' in place) return place.offset
  for await (const [first] of scanQueue(source, queue, { from: new Date(place.timestampMs) })) {
    if (first !== undefined) return first.queueOffset
  }
  return queue.maxOffset
}

async function* messagesOfQueue(
  source: ReaderSource,
  queue: QueueRange,
  assertNotDeleted: () => void,
  to: ExportPlace = { offset: queue.maxOffset },
): Messages {
  const start = queue.minOffset
  const end = 'offset' in to ? Math.min(to.offset, queue.maxOffset) : queue.maxOffset
  if (start >= end) return
  const range = { from: start, to: 'offset' in to ? end : new Date(to.timestampMs) }
  for await (const page of scanQueue(source, queue, range)) {
    source.assertUnchanged()
    assertNotDeleted()
    for (const record of page) {
      for (const message of messagesInside(record.toMessage())) {
        if (message.queueOffset >= start && message.queueOffset < end) yield message
      }
    }
  }
}

async function* inLogOrder(scans: readonly Messages[]): Messages {
  /** The next message of each scan, the oldest one last. */
  const heads: { readonly message: StoredMessage; readonly scan: Messages }[] = []
  const advance = async (scan: Messages): Promise<void> => {
    const { done, value: message } = await scan.next()
    if (done === true) return
    const later = heads.findLastIndex(
      (head) => head.message.physicalOffset > message.physicalOffset,
    )
    heads.splice(later + 1, 0, { message, scan })
  }
  for (const scan of scans) await advance(scan)
  for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
    yield head.message
    await advance(head.scan)
  }
}

function warnOfTier(
  queues: readonly QueueRange[],
  { directory, topic, from }: ExportRequest,
): void {
  const wanted = from !== undefined && 'offset' in from ? from.offset : 0
  if (queues.every(({ minOffset }) => minOffset <= wanted)) return
  const fact = `the oldest messages of ${topic} have left ${directory}, and are not exported`
  const advice = 'for those in its tier, export the result of "agena store tier fetch --detach"'
  printNote(`${fact}: ${advice}`)
}

function unknown({ directory, topic, queueId }: ExportRequest): TransferError {
  const queue = queueId === undefined ? '' : ` with a queue ${queueId}`
  const message = `the store in ${directory} has no topic ${topic}${queue}`
  return new TransferError('TRANSFER_TOPIC_UNKNOWN', message)
}
