/**
 * Repairs a store that does not open because its log is damaged. Cuts the log where a start would
 * meet the damage, as `onCorruption: 'cut'` does, and keeps the removed data. The next start adapts
 * queues and index.
 */
import { join } from 'node:path'
import type { StoreError } from '../base/errors.ts'
import { silentLogger } from '../base/logger.ts'
import type { FileSystem } from '../file/file-system.ts'
import { prepareFile } from '../file/preallocator.ts'
import {
  findSegment,
  type LogFolderOptions,
  type StoreLayout,
  segmentPath,
} from '../file/store-layout.ts'
import type { LogRecoveryResult } from '../log/log-recovery.ts'
import type { LogScanner } from '../log/log-scanner.ts'
import { type LogDamage, verifySegment } from '../log/log-verify.ts'
import {
  applySegmentRepairs,
  listSegmentStarts,
  placeOf,
  type SegmentListing,
} from '../log/segment-listing.ts'
import { cutBetweenCommits } from '../log/torn-commit.ts'
import { foundBuildSettings } from './build-settings.ts'
import { findStore } from './found-store.ts'
import { saveLibrarySettings } from './library-settings.ts'
import { cutPath, setAside } from './log-cut.ts'
import { beginGeneration, claimStore, lockStore } from './log-ownership.ts'
import { assertLogIsThere } from './missing-log.ts'
import { lostEnd, NextStart } from './next-start.ts'
import { findPositionLosses, POSITIONS_TOPIC, type PositionLoss } from './saved-positions.ts'
import { cutStore } from './store-cut.ts'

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
  /** Problems with whole files, as sentences. */
  readonly problems: readonly string[]
  /** Undefined when nothing must be cut. */
  readonly cut: RepairCut | undefined
  /** Why the store does not start even after the repair; undefined when it does. */
  readonly error: StoreError | undefined
}

export interface PlacedDamage extends LogDamage {
  readonly path: string
  /** Position of the first damaged byte in the file. */
  readonly position: number
}

export interface RepairCut {
  /** The new end of the log: the start of the damaged record, or of its commit. */
  readonly offset: number
  /** Path for the removed rest of the damaged segment; undefined when its file does not exist. */
  readonly keptAs: string | undefined
  /** Segments that are removed from the log as a whole. */
  readonly segmentsAside: readonly string[]
  /** Number of complete records after the cut, by topic. They are removed too. */
  readonly lostRecords: ReadonlyMap<string, number>
  /**
   * The library's positions that change, as far as intact records tell; undefined for a store
   * without positions.
   */
  readonly lostPositions: readonly PositionLoss[] | undefined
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
    const start = new NextStart(files, layout, 'cut')
    const repair = examine({ files, layout }, start, options)
    if (!options.isDryRun) apply({ files, layout }, start, repair)
    return repair
  } finally {
    locks.release()
  }
}

function examine(place: Place, start: NextStart, { isWholeLog }: RepairOptions): StoreRepair {
  const { listing } = start.plan.input
  const log = { directory: place.layout.logFolders, segmentBytes: listing.segmentBytes }
  const met = start.scan()
  const damages = findDamages(place, listing, met)
  const metOffset = met.decision === 'cut-durable' ? met.findingOffset : undefined
  let cut: RepairCut | undefined
  // A start reads more of a log that was cut, and may meet earlier damage there.
  for (let at = isWholeLog ? damages[0]?.offset : metOffset; at !== undefined;) {
    cut = describeCut(place, listing, cutBetweenCommits(place.files, log, at))
    const [from, until] = [start.scanStartAfter(cut), cut.offset]
    at = damages.find(({ offset, endOffset }) => endOffset > from && offset < until)?.offset
  }
  const problems = listing.repairs.map(({ reason }) => reason)
  const lostSettings = start.findSettingsError()
  if (lostSettings !== undefined) {
    problems.push(`${lostSettings.message}: it is replaced by settings that delete nothing`)
  }
  return { durableOffset: met.durableOffset, damages, problems, cut, error: start.findFormError() }
}

/** Reads every record. A torn write after the durable offset is not damage. */
function findDamages(
  { files, layout }: Place,
  { startOffsets, segmentBytes }: SegmentListing,
  met: LogRecoveryResult,
): PlacedDamage[] {
  const { durableOffset, lastUsedSegment } = met
  const location = { directory: layout.logFolders, segmentBytes }
  const damages = startOffsets
    .filter((startOffset) => startOffset < durableOffset)
    .flatMap((startOffset) => {
      const ending = startOffset < lastUsedSegment ? 'sealed' : 'newest'
      return verifySegment(files, location, startOffset, { ending }).damages
    })
    .filter(({ offset }) => offset < durableOffset)
  return damages
    .concat(lostEnd(met, damages) ?? [])
    .sort((left, right) => left.offset - right.offset)
    .map((damage) => ({ ...damage, ...placeOf(files, location, damage.offset) }))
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
  // The listing ends at a gap, but the segments after it are removed too.
  const all = [...new Set(listSegmentStarts(files, layout.logFolders))].filter(
    (startOffset) => startOffset % segmentBytes === 0,
  )
  for (const startOffset of all) {
    if (startOffset >= from)
      verifySegment(files, location, startOffset, { ending: 'newest', onRecord })
  }
  const hasPositions =
    lostRecords.has(POSITIONS_TOPIC) || files.exists(join(layout.consumeQueue, POSITIONS_TOPIC))
  const later = startOffsets.filter((startOffset) => startOffset > segmentStart)
  return {
    offset,
    keptAs: startOffsets.includes(segmentStart) ? cutPath(place, offset) : undefined,
    segmentsAside: later.map((startOffset) => findSegment(files, layout.logFolders, startOffset)),
    lostRecords,
    lostPositions: hasPositions ? findPositionLosses(place, location, all, offset) : undefined,
    lastTimestampMs,
  }
}

function apply({ files, layout }: Place, start: NextStart, { cut }: StoreRepair): void {
  const { listing } = start.plan.input
  const place = { files, layout, logger: silentLogger }
  files.makeDirectory(layout.work)
  if (cut !== undefined) beginGeneration(place)
  applySegmentRepairs(files, listing, (path) => setAside(place, path))
  if (cut !== undefined) cutStore(place, listing, cut)
  if (cut !== undefined && listing.startOffsets.length === 0) {
    // A log without any segment would count as missing.
    const path = segmentPath(layout.newLogFolders[0] ?? layout.commitLog, cut.offset)
    const file = { path, sizeBytes: listing.segmentBytes, workDirectory: layout.work }
    prepareFile(files, { ...file, preparation: 'allocate', durable: true })
  }
  if (start.findSettingsError() !== undefined) {
    saveLibrarySettings(files, layout.root, foundBuildSettings(files, layout))
  }
}
