/**
 * Prints the messages of a topic from a store, without a broker. They are those that the store's
 * next start would have, also if they are neither flushed nor in a queue file yet.
 */

import process from 'node:process'
import { StoreError } from '../../../engine/base/errors.ts'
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
import { printLine } from '../print-message.ts'
import { shardStoresOf } from '../shards/shard-stores.ts'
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
  const shards = await shardStoresOf(request.directory, request.folders)
  const stores = shards.length > 0 ? shards : [{ index: undefined }]
  let unknownCount = 0
  for (const { index, ...store } of stores) {
    try {
      for await (const message of messagesOf({ ...request, ...store })) {
        await printLine(await exportedLine(message, index))
      }
    } catch (error) {
      // A shard has no queues before their first messages.
      if (!(error instanceof TransferError) || error.code !== 'TRANSFER_TOPIC_UNKNOWN') throw error
      unknownCount += 1
    }
  }
  if (unknownCount === stores.length) throw unknown(request)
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
    const scans = queues.map((queue) => messagesOfQueue(source, queue, request, lifetimeMs))
    if (files.exists(streamEndsPath(layout.work))) yield* inLogOrder(scans)
    else for (const scan of scans) yield* scan
    if (corruption !== undefined) throw corruption
    if (deletedOffset() > deletedBefore) {
      throw new StoreError('STORE_OFFSET_GONE', `${topic} was deleted during the export`)
    }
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

async function* messagesOfQueue(
  source: ReaderSource,
  { minOffset, maxOffset, ...queue }: QueueRange,
  { from, to = { offset: maxOffset } }: ExportRequest,
  lifetimeMs: number,
): Messages {
  // A broker has topics whose names the library would reject.
  const scan = (range: ScanRange): Pages => scanPages(source, { ...planScan(range, true), queue })
  const offsetOf = async (place: ExportPlace): Promise<number> => {
    if ('offset' in place) return place.offset
    for await (const [first] of scan({ from: new Date(place.timestampMs) })) {
      if (first !== undefined) return first.queueOffset
    }
    return maxOffset
  }
  const unexpired = lifetimeMs > 0 ? await offsetOf({ timestampMs: Date.now() - lifetimeMs }) : 0
  const start = Math.max(minOffset, unexpired, from === undefined ? 0 : await offsetOf(from))
  const end = 'offset' in to ? Math.min(to.offset, maxOffset) : maxOffset
  if (start >= end) return
  for await (const page of scan({
    from: start,
    to: 'offset' in to ? end : new Date(to.timestampMs),
  })) {
    source.assertUnchanged()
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
  process.stderr.write(`${fact}: ${advice}\n`)
}

function unknown({ directory, topic, queueId }: ExportRequest): TransferError {
  const queue = queueId === undefined ? '' : ` with a queue ${queueId}`
  const message = `the store in ${directory} has no topic ${topic}${queue}`
  return new TransferError('TRANSFER_TOPIC_UNKNOWN', message)
}
