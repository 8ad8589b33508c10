/** Prints the messages of a topic from a store, without a broker. */

import { StoreError } from '../../../engine/base/errors.ts'
import { DescriptorCache } from '../../../engine/file/descriptor-cache.ts'
import type { FileSystem } from '../../../engine/file/file-system.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import type { LogFolderOptions, StoreLayout } from '../../../engine/file/store-layout.ts'
import { isPreBlankUnit } from '../../../engine/format/consume-queue-format.ts'
import { messagesInside } from '../../../engine/format/inner-batch.ts'
import { type StoredMessage, toStoredMessage } from '../../../engine/format/stored-message.ts'
import { LogScanner, ScanStep } from '../../../engine/log/log-scanner.ts'
import { findQueueEnd } from '../../../engine/queue/consume-queue-files.ts'
import { listConsumeQueues } from '../../../engine/queue/consume-queue-store.ts'
import { findQueueEdge, type SearchedQueue } from '../../../engine/queue/queue-time-search.ts'
import { unitsOf } from '../../../engine/queue/queue-units.ts'
import { foundQueuesPlace } from '../../../engine/queue/queues-place.ts'
import { openQueue, type ReadableQueue } from '../../../engine/queue/readable-queue.ts'
import type { TimeEdge } from '../../../engine/queue/time-search.ts'
import { checkDataForms } from '../../../engine/store/data-forms.ts'
import { findStore } from '../../../engine/store/found-store.ts'
import { assertLogIsThere } from '../../../engine/store/missing-log.ts'
import { findIncompleteQueues } from '../../../engine/store/queue-inventory.ts'
import { listStoreSegments } from '../../../engine/store/store-segments.ts'
import { withStream } from '../../../workers/library/log-record.ts'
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

const OPEN_FILES_MAX = 100

/**
 * Prints each message as a line. @throws {TransferError} @throws {StoreError} as a store's reader
 */
export async function exportTopic(request: ExportRequest): Promise<void> {
  const shards = await shardStoresOf(request.directory, request.folders)
  const stores = shards.length > 0 ? shards : [{ index: undefined }]
  let unknownCount = 0
  for (const { index, ...store } of stores) {
    try {
      for (const message of messagesOf({ ...request, ...store })) {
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
 * The messages of a topic, queue by queue in order.
 * @throws {TransferError} `TRANSFER_TOPIC_UNKNOWN`
 * @throws {StoreError} `STORE_DIRECTORY_UNUSABLE`, `STORE_LOG_MISSING`,
 * `STORE_RECORD_CORRUPT` where the log is damaged, `STORE_FILE_INVALID` when queue files are lost
 */
export function* messagesOf(request: ExportRequest): Generator<StoredMessage, void, undefined> {
  const files = nodeFileSystem()
  const layout = findStore(files, request.directory, request.folders)
  assertLogIsThere({ files, layout })
  const listing = listStoreSegments(files, layout)
  const log = { directory: layout.logFolders, segmentBytes: listing.segmentBytes }
  const logStartOffset = listing.startOffsets[0] ?? 0
  const limit = (listing.startOffsets.at(-1) ?? 0) + listing.segmentBytes
  const descriptors = new DescriptorCache(files, { intent: 'read', countMax: OPEN_FILES_MAX })
  const scanner = new LogScanner(files, log, { checkCrc: true })
  const queues = [...listConsumeQueues(files, foundQueuesPlace(files, layout))]
    .filter(({ topic, queueId }) => topic === request.topic && isWanted(queueId, request))
    .map((place) => openQueue(files, { ...place, descriptors }))
    .sort((left, right) => left.queueId - right.queueId)
  assertQueuesAreThere(files, layout, { logStartOffset, builtOffset: limit }, request)
  if (queues.length === 0) {
    checkDataForms(files, layout.root)
    throw unknown(request)
  }
  const lifetimeMs = savedLifetimeMs(layout.config, request.topic)
  const store = { log, workDirectory: layout.work }
  try {
    for (const queue of queues) {
      const range = rangeOf(files, queue, store, { logStartOffset, lifetimeMs }, request)
      for (const { unit } of unitsOf(files, queue.location, range.fromOffset, range.toOffset)) {
        if (unit.recordBytes <= 0 || isPreBlankUnit(unit)) continue
        const { physicalOffset } = unit
        if (scanner.at(physicalOffset, limit) !== ScanStep.RECORD) throw damaged(physicalOffset)
        for (const message of messagesInside(
          withStream(toStoredMessage(scanner.buffer, scanner.view)),
        )) {
          const { queueOffset } = message
          if (queueOffset >= range.fromOffset && queueOffset < range.toOffset) yield message
        }
      }
    }
  } finally {
    scanner.close()
    descriptors.close()
  }
}

/** An export must not pass for complete when it is not. */
function assertQueuesAreThere(
  files: FileSystem,
  layout: StoreLayout,
  log: { logStartOffset: number; builtOffset: number },
  request: ExportRequest,
): void {
  const lost = findIncompleteQueues(files, layout, log).find(
    ({ topic, queueId }) => topic === request.topic && isWanted(queueId, request),
  )
  const folder = files.exists(layout.consumeQueue) ? lost?.location.directory : layout.consumeQueue
  if (folder === undefined) return
  checkDataForms(files, layout.root)
  const advice = 'start the broker or open the store once, which rebuilds them from the log'
  throw new StoreError('STORE_FILE_INVALID', `queue files are missing in ${folder}: ${advice}`)
}

interface OffsetRange {
  readonly fromOffset: number
  readonly toOffset: number
}

function isWanted(queueId: number, request: ExportRequest): boolean {
  return request.queueId === undefined || request.queueId === queueId
}

function rangeOf(
  files: FileSystem,
  queue: ReadableQueue,
  store: Pick<SearchedQueue, 'log' | 'workDirectory'>,
  { logStartOffset, lifetimeMs }: { logStartOffset: number; lifetimeMs: number },
  { from, to }: ExportRequest,
): OffsetRange {
  const minOffset = queue.minQueueOffset(logStartOffset)
  const endOffset = findQueueEnd(files, queue.location)
  const resolve = (place: ExportPlace, edge: TimeEdge): number => {
    if ('offset' in place) return place.offset
    const searched = { ...store, queue: queue.location, minOffset, endOffset }
    return findQueueEdge(files, searched, edge, place.timestampMs)
  }
  const first = lifetimeMs > 0 ? { timestampMs: Date.now() - lifetimeMs } : { offset: minOffset }
  return {
    fromOffset: Math.max(resolve(first, 'start'), from === undefined ? 0 : resolve(from, 'start')),
    toOffset: Math.min(endOffset, to === undefined ? endOffset : resolve(to, 'end')),
  }
}

function damaged(physicalOffset: number): StoreError {
  const message = `no whole record at ${physicalOffset}: "agena store verify" shows what is corrupt`
  return new StoreError('STORE_RECORD_CORRUPT', message)
}

function unknown({ directory, topic, queueId }: ExportRequest): TransferError {
  const queue = queueId === undefined ? '' : ` with a queue ${queueId}`
  const message = `the store in ${directory} has no topic ${topic}${queue}`
  return new TransferError('TRANSFER_TOPIC_UNKNOWN', message)
}
