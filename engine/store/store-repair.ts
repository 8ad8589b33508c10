/**
 * Repairs a store that does not open because its log is damaged. Cuts the log where a start would
 * meet the damage, as `onCorruption: 'cut'` does, and keeps the removed data. The next start adapts
 * queues and index.
 */
import { silentLogger } from '../base/logger.ts'
import type { FileSystem } from '../file/file-system.ts'
import { findSegment, type LogFolderOptions, type StoreLayout } from '../file/store-layout.ts'
import {
  type LogRecoveryInput,
  type LogRecoveryResult,
  planScan,
  recoverLog,
} from '../log/log-recovery.ts'
import { FOUND_WORDS, type LogScanner } from '../log/log-scanner.ts'
import { type LogDamage, verifySegment } from '../log/log-verify.ts'
import { ScannedQueues } from '../log/scanned-queues.ts'
import { applySegmentRepairs, placeOf, type SegmentListing } from '../log/segment-listing.ts'
import { countQueues, newestUnitOffset } from '../queue/queue-recovery.ts'
import { foundQueuesPlace } from '../queue/queues-place.ts'
import { loadDurableMark } from './durable-mark.ts'
import { loadEndMark } from './end-mark.ts'
import { findStore } from './found-store.ts'
import { cutPath, setAside } from './log-cut.ts'
import { beginGeneration, claimStore, lockStore } from './log-ownership.ts'
import { assertLogIsThere } from './missing-log.ts'
import { loadCheckpoint, safeOffset, safeTimestampMs } from './store-checkpoint.ts'
import { cutStore } from './store-cut.ts'
import { lostOffset } from './store-examination.ts'
import { listStoreSegments } from './store-segments.ts'

export interface RepairOptions {
  /** Folders of the log. @default those that the store used last */
  readonly folders?: LogFolderOptions | undefined
  /** Only report what would be done. */
  readonly isDryRun: boolean
  /** Cut at the first damage in the whole log, not just at one that a start would meet. */
  readonly isWholeLog: boolean
}

/** The damage, and the repair that is proposed or done. */
export interface StoreRepair {
  /** The log had been flushed up to here, as far as the store knows. */
  readonly durableOffset: number
  /** All damage before that offset, in the order of the log. */
  readonly damages: readonly PlacedDamage[]
  /** Problems with segment files, as sentences. */
  readonly problems: readonly string[]
  /** Undefined when nothing must be cut. */
  readonly cut: RepairCut | undefined
}

export interface PlacedDamage extends LogDamage {
  readonly path: string
  /** Position of the first damaged byte in the file. */
  readonly position: number
}

export interface RepairCut {
  /** The new end of the log. */
  readonly offset: number
  /** Path for the removed rest of the damaged segment; undefined when its file does not exist. */
  readonly keptAs: string | undefined
  /** Segments that are removed from the log as a whole. */
  readonly segmentsAside: readonly string[]
  /** Number of complete records after the cut, by topic. They are removed too. */
  readonly lostRecords: ReadonlyMap<string, number>
  /** Store time of the last remaining record, in ms; 0 for none. */
  readonly lastTimestampMs: number
}

interface Place {
  readonly files: FileSystem
  readonly layout: StoreLayout
}

/**
 * Repairs the store in a directory, or proposes the repair.
 * @throws {StoreError} `STORE_DIRECTORY_UNUSABLE` when there is none; `STORE_LOG_MISSING`;
 * `STORE_LOG_FOREIGN`; `STORE_LOCKED` while a process uses it; `STORE_IO_FAILED`
 */
export function repairStore(
  files: FileSystem,
  directory: string,
  options: RepairOptions,
): StoreRepair {
  const layout = findStore(files, directory, options.folders)
  const locks = claimStore({ files, layout })
  try {
    assertLogIsThere({ files, layout })
    if (!options.isDryRun) lockStore({ files, layout }, locks)
    const listing = listStoreSegments(files, layout, 'cut')
    const repair = examine({ files, layout }, listing, options)
    if (!options.isDryRun) apply({ files, layout }, listing, repair)
    return repair
  } finally {
    locks.release()
  }
}

function examine(
  place: Place,
  listing: SegmentListing,
  { isWholeLog }: RepairOptions,
): StoreRepair {
  const met = recoverAsStart(place, listing)
  const { durableOffset } = met
  const damages = findDamages(place, listing, met)
  const metOffset = met.decision === 'cut-durable' ? met.endOffset : undefined
  const offset = isWholeLog ? (damages[0]?.offset ?? metOffset) : metOffset
  const cut = offset === undefined ? undefined : describeCut(place, listing, offset)
  return { durableOffset, damages, problems: listing.repairs.map(({ reason }) => reason), cut }
}

/** Reads every record. A torn write after the durable offset is not damage. */
function findDamages(
  { files, layout }: Place,
  { startOffsets, segmentBytes }: SegmentListing,
  { durableOffset, endOffset, finding, lastUsedSegment }: LogRecoveryResult,
): PlacedDamage[] {
  const location = { directory: layout.logFolders, segmentBytes }
  const damages = startOffsets
    .filter((startOffset) => startOffset < durableOffset)
    .flatMap((startOffset) => {
      const ending = startOffset < lastUsedSegment ? 'sealed' : 'newest'
      return verifySegment(files, location, startOffset, { ending }).damages
    })
    .filter(({ offset }) => offset < durableOffset)
  const isKnown = damages.some(({ offset }) => offset === endOffset)
  if (endOffset < durableOffset && !isKnown) {
    const found = FOUND_WORDS[finding]
    damages.push({ kind: 'record', offset: endOffset, endOffset: durableOffset, found })
  }
  return damages.map((damage) => ({ ...damage, ...placeOf(files, location, damage.offset) }))
}

/** Scans like a start whose queues and index are complete. */
function recoverAsStart({ files, layout }: Place, listing: SegmentListing) {
  const newest = newestUnitOffset(files, foundQueuesPlace(files, layout))
  const checkpoint = loadCheckpoint(files, layout)
  const input: LogRecoveryInput = {
    directory: layout.logFolders,
    listing,
    wasAborted: files.exists(layout.abort),
    endMark: loadEndMark(files, layout),
    safeTimestampMs: safeTimestampMs(checkpoint, { index: true }),
    safeOffset: safeOffset(checkpoint),
    queueCount: countQueues(files, layout),
    rebuildFromOffset: Number.POSITIVE_INFINITY,
    newestUnitOffset: undefined,
    durableOffset: loadDurableMark(files, layout)?.durableOffset ?? lostOffset(listing, newest),
    policy: 'cut',
  }
  return recoverLog(files, input, planScan(files, input), new ScannedQueues())
}

function describeCut(place: Place, listing: SegmentListing, offset: number): RepairCut {
  const { files, layout } = place
  const { startOffsets, segmentBytes } = listing
  const location = { directory: layout.logFolders, segmentBytes }
  const segmentStart = offset - (offset % segmentBytes)
  const lostRecords = new Map<string, number>()
  let lastTimestampMs = 0
  const onRecord = ({ view, buffer }: LogScanner, recordOffset: number) => {
    if (recordOffset < offset) {
      lastTimestampMs = view.storeTimestampMs
      return
    }
    const topic = buffer.toString('utf8', view.topicStart, view.topicEnd)
    lostRecords.set(topic, (lostRecords.get(topic) ?? 0) + 1)
  }
  // If the cut is at the start of a segment, the last remaining record is in the previous one.
  const from = segmentStart - segmentBytes
  for (const startOffset of startOffsets) {
    if (startOffset >= from)
      verifySegment(files, location, startOffset, { ending: 'newest', onRecord })
  }
  const later = startOffsets.filter((startOffset) => startOffset > segmentStart)
  return {
    offset,
    keptAs: startOffsets.includes(segmentStart) ? cutPath(place, offset) : undefined,
    segmentsAside: later.map((startOffset) => findSegment(files, layout.logFolders, startOffset)),
    lostRecords,
    lastTimestampMs,
  }
}

function apply({ files, layout }: Place, listing: SegmentListing, { cut }: StoreRepair): void {
  const place = { files, layout, logger: silentLogger }
  files.makeDirectory(layout.work)
  if (cut !== undefined) beginGeneration(place)
  applySegmentRepairs(files, listing, (path) => setAside(place, path))
  if (cut !== undefined) cutStore(place, listing, cut)
}
