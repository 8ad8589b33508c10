/**
 * Finds where the log of a slave stops being equal to its master's. They differ when the slave was
 * ahead of a master that lost its tail, or belonged to another master before.
 */
import { nextTurn, performance } from '../../../engine/base/real-timers.ts'
import { storeDisk } from '../../../engine/file/store-writes.ts'
import { decodeMessage } from '../../../engine/format/stored-message.ts'
import { LogScanner, ScanStep } from '../../../engine/log/log-scanner.ts'
import type { EmptyQueue } from '../../../engine/queue/empty-queue.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import type { LightEnd } from '../../../workers/streams/light-ends.ts'
import type { LogRange, Master } from './master.ts'
import { ReplicationError } from './replication-error.ts'

/** Longest time without a look at the event loop. */
const SLICE_MS = 10

/** What has to be done to a slave's log before it can continue as its master's. */
export type Divergence =
  /** End it at `offset`. What follows is not in the master's log. */
  | { readonly kind: 'cut'; readonly offset: number; readonly lastTimestampMs: number }
  /** Begin again at `offset`, because the logs have nothing in common. */
  | {
      readonly kind: 'restart'
      readonly offset: number
      readonly emptyQueues?: readonly EmptyQueue[]
      readonly lightEnds?: readonly LightEnd[]
    }

/** A record of this log. */
interface Place {
  readonly offset: number
  readonly endOffset: number
  readonly timestampMs: number
  /** Whether the log has no more records. */
  readonly isLast: boolean
}

type OtherLog = Pick<Master, 'logRange' | 'record'>

/**
 * Compares single records, so that a look at two equal logs costs one request.
 * @param untilOffset from there on the logs differ in any case. @default infinite
 * @returns undefined when the slave's log is the beginning of the master's
 * @throws {ReplicationError} `REPLICATION_LOG_DIFFERS` when only the master's log is empty
 * @throws {RemotingError} when the master does not answer
 */
export async function findDivergence(
  store: ThreadedStore,
  master: OtherLog,
  untilOffset: number = Number.POSITIVE_INFINITY,
): Promise<Divergence | undefined> {
  const { segments, writtenOffset: endOffset } = store.log
  const { startOffset } = segments
  const isEqual = async (offset: number): Promise<boolean> => {
    if (offset >= untilOffset) return false
    const [own, other] = await Promise.all([store.readRecord(offset), master.record(offset)])
    return own !== undefined && other !== undefined && own.equals(other)
  }
  const last = await lastRecord(store, isEqual)
  if (last?.endOffset === endOffset) return undefined
  // A busy Java master may take a minute for this answer, which most slaves do not need.
  const theirs = await master.logRange()
  if (endOffset === startOffset) {
    const isSame = startOffset === theirs.startOffset
    return isSame ? undefined : { kind: 'restart', offset: theirs.startOffset }
  }
  if (theirs.endOffset === theirs.startOffset) throw emptyMaster()
  const common = last ?? (await search(store, theirs, isEqual))
  if (common === undefined) return { kind: 'restart', offset: theirs.startOffset }
  const { isLast, endOffset: offset, timestampMs: lastTimestampMs } = common
  if (offset === endOffset) return undefined
  // The segment may be full behind the last record. The master had no room there either, unless it
  // has lost its tail and got a smaller message since.
  const isFullToo = theirs.endOffset >= endOffset && (await master.record(offset)) === undefined
  return isLast && isFullToo ? undefined : { kind: 'cut', offset, lastTimestampMs }
}

/** The last record of the log, if the other log has it too. */
async function lastRecord(
  store: ThreadedStore,
  isEqual: (offset: number) => Promise<boolean>,
): Promise<Place | undefined> {
  const offset = store.lastRecordOffset
  const record = offset < 0 ? undefined : await store.readRecord(offset)
  if (record === undefined || !(await isEqual(offset))) return undefined
  const timestampMs = decodeMessage(record).storeTimestampMs
  return { offset, endOffset: offset + record.length, timestampMs, isLast: true }
}

/** The disk may not be mounted on the master, so wait for its first message. */
function emptyMaster(): ReplicationError {
  const message = "the master's log is empty. This one stays until the master has messages"
  return new ReplicationError('REPLICATION_LOG_DIFFERS', message)
}

/** What happens to a log that ends at `endOffset`, for the broker's log. */
export function describeDivergence({ kind, offset }: Divergence, endOffset: number): string {
  if (kind === 'restart') {
    return (
      `this log has nothing in common with the master's, which begins at ${offset}: it begins ` +
      'anew there, and the old one is kept in agena/'
    )
  }
  return (
    `the last ${endOffset - offset} bytes of this log, from ${offset} on, are not the master's: ` +
    'they are removed, and kept in agena/'
  )
}

/** The last record that both logs have; undefined when they have nothing in common. */
async function search(
  store: ThreadedStore,
  theirs: LogRange,
  isEqual: (offset: number) => Promise<boolean>,
): Promise<Place | undefined> {
  const { segments, writtenOffset } = store.log
  // In an elected group the last built record is confirmed, so only the few after it are read.
  const starts = [
    store.building.lastBuiltOffset,
    ...Array.from(segments, ({ startOffset }) => startOffset),
  ]
    .filter((offset) => offset >= theirs.startOffset && offset < writtenOffset)
    .sort((left, right) => left - right)
  const start = await lastWhere(starts, isEqual)
  if (start === undefined) return undefined
  const records = await recordsFrom(store, start)
  const common = await lastWhere(records, ({ offset }) => isEqual(offset))
  if (common === undefined) return undefined
  const { segmentBytes } = segments
  const isInLastSegment = start - (start % segmentBytes) + segmentBytes >= writtenOffset
  return { ...common, isLast: isInLastSegment && common === records.at(-1) }
}

/** The last item for which `holds` is true, if it is true for all items up to some place. */
async function lastWhere<T>(
  items: readonly T[],
  holds: (item: T) => Promise<boolean>,
): Promise<T | undefined> {
  let low = 0
  let high = items.length
  while (low < high) {
    const middle = (low + high) >> 1
    if (await holds(items[middle]!)) low = middle + 1
    else high = middle
  }
  return items[low - 1]
}

/** The records from an offset to the end of its segment. */
async function recordsFrom(
  { layout, log }: ThreadedStore,
  start: number,
): Promise<Omit<Place, 'isLast'>[]> {
  const { segmentBytes } = log.segments
  const location = { directory: layout.logFolders, segmentBytes }
  const scanner = new LogScanner(storeDisk(layout.work), location, { checkCrc: false })
  const limit = Math.min(log.writtenOffset, start - (start % segmentBytes) + segmentBytes)
  const records: Omit<Place, 'isLast'>[] = []
  let sliceEndMs = performance.now() + SLICE_MS
  try {
    for (let offset = start; scanner.at(offset, limit) === ScanStep.RECORD;) {
      const { totalBytes, storeTimestampMs: timestampMs } = scanner.view
      records.push({ offset, endOffset: offset + totalBytes, timestampMs })
      offset += totalBytes
      if (performance.now() < sliceEndMs) continue
      await nextTurn()
      sliceEndMs = performance.now() + SLICE_MS
    }
  } finally {
    scanner.close()
  }
  return records
}
