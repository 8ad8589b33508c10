/**
 * Prepares a directory for writing: finds the end of the log, cuts the rest, repairs queue and
 * index files that do not match, and finds the offset from which to rebuild them. It examines
 * everything before it changes anything, so a refused store stays unchanged.
 */

import { alignUp, MIB, PAGE_BYTES } from '../base/units.ts'
import { canReserve } from '../file/disk-abilities.ts'
import { DiskReserve, unlessFull } from '../file/disk-reserve.ts'
import type { FileSystem } from '../file/file-system.ts'
import { listStoreFiles } from '../file/folder-entries.ts'
import { prepareFile, removeUnfinishedFiles } from '../file/preallocator.ts'
import { findSegment, type StoreLayout, segmentPath } from '../file/store-layout.ts'
import { workFolders } from '../file/work-folder.ts'
import {
  type LogRecoveryInput,
  type LogRecoveryResult,
  type LogScanPlan,
  planScan,
  recoverLog,
} from '../log/log-recovery.ts'
import type { ScannedRuns } from '../log/log-run.ts'
import { closeDescriptor, LogSegment } from '../log/log-segment.ts'
import { LogSegments } from '../log/log-segments.ts'
import type { QueueTails } from '../log/queue-tail.ts'
import { type ScannedQueue, ScannedQueues } from '../log/scanned-queues.ts'
import { type SegmentListing, SURPLUS_SEGMENTS } from '../log/segment-listing.ts'
import { cutConsumeQueues, deleteConsumeQueues } from '../queue/consume-queue-store.ts'
import { DeletedTopics } from '../queue/deleted-topics.ts'
import {
  BUILT_UNITS,
  type BuiltFacts,
  newestUnitOffset,
  removalsOf,
} from '../queue/queue-recovery.ts'
import { type RestartOffsets, restartQueues } from '../queue/queue-restarts.ts'
import { queuesPlace } from '../queue/queues-place.ts'
import { corruptLogError } from './corrupt-log.ts'
import { removeWrittenMark, saveDurableMark } from './durable-mark.ts'
import { cutSegment, setAside } from './log-cut.ts'
import { adoptLog, beginGeneration } from './log-ownership.ts'
import { newSegmentFolder } from './new-segment-folder.ts'
import { QueueEnds } from './queue-ends.ts'
import { findIncompleteQueues } from './queue-inventory.ts'
import { folderState } from './retention.ts'
import { clampCheckpoint } from './store-checkpoint.ts'
import {
  examineStore,
  repairFiles,
  type StoreFindings,
  type StorePlace,
} from './store-examination.ts'
import type { TopicNames } from './topic-names.ts'
import { flushRecoveredLog } from './unflushed-log.ts'

/** With less free space, a disk may refuse a new file. */
const FREE_BYTES_MIN = MIB

export interface RecoveredStore {
  readonly segments: LogSegments
  /** The segment for the next record. */
  readonly segment: LogSegment
  /** The segment after it, if it exists already. */
  readonly nextSegment: LogSegment | undefined
  /** Physical offset of the next record. */
  readonly endOffset: number
  readonly lastRecordOffset: number
  /** Queues and index are complete up to here. */
  readonly redoFromOffset: number
  /** The record that ends at `redoFromOffset`; -1 when unknown. */
  readonly lastBuiltOffset: number
  /**
   * Queues were cut here, and the index must be cut too. Their contents after this physical offset
   * may be wrong.
   */
  readonly cutOffset: number
  /** Where queues of deleted topics were restarted. Reput skips their older records. */
  readonly restartOffsets: RestartOffsets
  readonly wasAborted: boolean
}

/** The steps of a start, before anything is changed. */
export interface RecoveryPlan {
  readonly findings: StoreFindings
  readonly input: LogRecoveryInput
  readonly scan: LogScanPlan
  /** The result, if another thread has carried the plan out. */
  readonly repaired?: RepairedStore
}

/** A recovered store without open files, so that it can be sent to another thread. */
export interface RepairedStore {
  readonly facts: Omit<RecoveredStore, keyof OpenedSegments>
  /** The queues with records in the scanned part of the log. */
  readonly queues: readonly ScannedQueue[]
  readonly startOffsets: readonly number[]
  readonly hasNextSegment: boolean
}

type RecoveryPlace = StorePlace & { readonly names: TopicNames }
type OpenedSegments = Pick<RecoveredStore, 'segments' | 'segment' | 'nextSegment'>

/** @throws {StoreError} `STORE_FILE_INVALID` for segment files that do not form a log */
export function planRecovery(place: StorePlace): RecoveryPlan {
  const usual = planWith(place, examineStore(place))
  const findings = withLostFiles(place, usual)
  return findings === usual.findings ? usual : planWith(place, findings)
}

/** Queues that have lost a file are removed, and rebuilt from the start of the log. */
function withLostFiles(
  { files, layout, logger }: StorePlace,
  { findings, scan }: RecoveryPlan,
): StoreFindings {
  const range = { logStartOffset: scan.range.first, builtOffset: scan.from }
  const lost = findIncompleteQueues(files, layout, range)
    .map(({ location }) => ({ location, names: listStoreFiles(files, location.directory) }))
    // After a clean stop, RocketMQ may have deleted whole queues. The end mark decides about those.
    .filter(({ names }) => findings.wasAborted || names.length > 0)
  if (lost.length === 0) return findings
  const example = lost[0]!.location.directory
  logger.warn(`${lost.length} queues have lost files, such as ${example}: rebuilding from the log`)
  const folders = new Set(lost.map(({ location }) => location.directory))
  const others = findings.queues.repairs.filter(
    ({ queue, action }) => action === 'set-aside' || !folders.has(queue.directory),
  )
  const rowName = 'a queue that has lost a file is rebuilt'
  const removals = lost.flatMap(({ location, names }) => removalsOf(location, names, rowName))
  const queues = { ...findings.queues, repairs: [...others, ...removals], rebuildFromOffset: 0 }
  return { ...findings, queues, rebuildFromOffset: 0 }
}

function planWith({ files, layout, config }: StorePlace, findings: StoreFindings): RecoveryPlan {
  const input: LogRecoveryInput = {
    ...findings,
    directory: layout.logFolders,
    queueCount: findings.queues.queueCount,
    policy: config.onCorruption,
  }
  return { findings, input, scan: planScan(files, input) }
}

/**
 * @param known parts of the log that were scanned already
 * @throws {StoreError} `STORE_LOG_CORRUPT` when a flushed part of the log is damaged
 */
export function recoverStore(
  place: RecoveryPlace,
  plan: RecoveryPlan,
  known: ScannedRuns,
  tails: QueueTails,
): RecoveredStore {
  const { repaired } = plan
  place.names.adopt(repaired?.queues.map(({ topic }) => topic) ?? [])
  const { facts, queues, opened } =
    repaired === undefined
      ? repairStore(place, plan, known)
      : { ...repaired, opened: reopenSegments(place, repaired, plan.input.listing.segmentBytes) }
  for (const { topic, queueId, nextQueueOffset, recordEnd } of queues) {
    tails.restore(topic, queueId, nextQueueOffset, recordEnd)
  }
  return { ...opened, ...facts }
}

/** Does the slow part of {@link recoverStore}, which gets the result in its plan. */
export function repairClosedStore(
  place: RecoveryPlace,
  plan: RecoveryPlan,
  known: ScannedRuns,
): RepairedStore {
  const { facts, queues, opened } = repairStore(place, plan, known)
  const startOffsets = [...opened.segments].map(({ startOffset }) => startOffset)
  opened.nextSegment?.close()
  opened.segments.close()
  return { facts, queues, startOffsets, hasNextSegment: opened.nextSegment !== undefined }
}

function repairStore(
  place: RecoveryPlace,
  { findings, input, scan }: RecoveryPlan,
  known: ScannedRuns,
): Pick<RepairedStore, 'facts' | 'queues'> & { readonly opened: OpenedSegments } {
  const { files, layout, logger } = place
  for (const folder of workFolders(layout)) removeUnfinishedFiles(files, folder)
  const { listing, wasAborted, endMark } = findings
  const { segmentBytes } = listing
  const queues = new ScannedQueues()
  const result = recoverLog(files, input, scan, queues, known)
  if (result.decision === 'refuse') {
    throw corruptLogError(files, layout, { ...result, segmentBytes })
  }
  place.names.adopt(presentTopics(place, queues))
  if (wasAborted) {
    logger.warn(
      `the last stop was not clean: the log ends at ${result.endOffset}, ` +
        `queues and index are rebuilt from ${result.redoFromOffset}`,
    )
  }
  if (result.decision === 'cut-durable') beginGeneration(place)
  removeWrittenMark(files, layout)
  repairFiles(place, findings, result)
  if (wasAborted) flushRecoveredLog(files, { directory: layout.logFolders, segmentBytes }, result)
  cutLog(place, findings, result)
  replaceReserve(place, segmentBytes, result.endOffset)
  const cutOffset = cutQueues(place, findings, result)
  const logStartOffset = listing.startOffsets[0] ?? 0
  const ends = new QueueEnds(files, { ...queuesPlace(place), workDirectory: layout.work })
  ends.dropDeleted(logStartOffset)
  const present = dropDeleted(place, findings, result, queues)
  // Queue files are intact now, so the ends of queues can be looked up.
  // Each queue has to show at once where it starts. Without a tier, its saved end may be too old:
  // RocketMQ deletes segments without saving it.
  const isBehind = (queue: ScannedQueue): boolean =>
    place.config.tier === '' && queue.firstQueueOffset !== ends.endOf(queue, logStartOffset)
  const count = ends.restore(logStartOffset, present.filter(isBehind))
  if (count > 0) logger.warn(`restored the offsets of ${count} queues, whose files were lost`)
  const restartOffsets = restartQueues(files, queuesPlace(place), present)
  const opened = openSegments(place, listing, { endOffset: result.endOffset, wasAborted })
  // A mark that is behind is still correct, and the next flush overwrites it in place.
  unlessFull(() =>
    saveDurableMark(files, layout, { durableOffset: result.endOffset, segmentBytes }),
  )
  if (!adoptLog(place)) logger.warn('the disk is full: the log gets its identity at a later start')
  const isAtMark = !wasAborted && result.redoFromOffset === endMark?.endOffset
  const lastBuiltOffset = isAtMark ? endMark.lastRecordOffset : -1
  const facts = { ...result, lastBuiltOffset, cutOffset, restartOffsets, wasAborted }
  return { facts, queues: present, opened }
}

/** The topics in the scanned part of the log, without those that were deleted. */
function* presentTopics({ files, layout }: StorePlace, queues: ScannedQueues): Generator<string> {
  const deleted = new DeletedTopics(files, layout.work)
  for (const { topic, recordEnd } of queues) if (!deleted.has(topic, recordEnd - 1)) yield topic
}

/**
 * Removes the rest of a torn write after the end, so that it is never taken for a record. After a
 * crash there may be such data even after zeros, because blocks reach the disk in any order.
 */
function cutLog(
  place: StorePlace,
  { listing, wasAborted }: StoreFindings,
  result: LogRecoveryResult,
): void {
  const { files, layout, logger } = place
  const { endOffset: offset, decision } = result
  const { segmentBytes } = listing
  if (decision === 'cut-durable') {
    const { message } = corruptLogError(files, layout, { ...result, segmentBytes })
    logger.error(`${message}. Cutting the log there, because onCorruption is "cut"`)
  }
  const isInSegment = listing.startOffsets.includes(offset - (offset % segmentBytes))
  // Lower the mark before removing the bytes. A crash in between would otherwise look like damage.
  const lowerMark = () => {
    if (decision === 'cut-durable') {
      saveDurableMark(files, layout, { durableOffset: offset, segmentBytes })
    }
  }
  if (isInSegment && (decision !== 'end' || wasAborted)) {
    const kind = decision === 'cut-durable' ? 'damaged' : 'torn'
    cutSegment(place, { segmentBytes, offset, kind }, lowerMark)
  } else lowerMark()
  if (decision !== 'end') {
    clampCheckpoint(files, layout, { endOffset: offset, timestampMs: result.lastTimestampMs })
  }
}

/**
 * On a full disk without a reserve, frees the blocks that the log has preallocated after its end.
 * A part of them would not do: btrfs frees only whole extents.
 */
function replaceReserve({ files, layout }: StorePlace, segmentBytes: number, end: number): void {
  if (!canReserve(files) || !new DiskReserve(files, layout.work).isEmpty) return
  const position = end % segmentBytes
  const path = findSegment(files, layout.logFolders, end - position)
  const from = alignUp(position, PAGE_BYTES)
  if (from >= segmentBytes || !files.exists(path)) return
  if ([layout.work, path].some((one) => files.space(one).availableBytes >= FREE_BYTES_MIN)) return
  const fd = files.open(path, 'write')
  try {
    if (unlessFull(() => files.discard(fd, from, segmentBytes - from))) files.sync(fd)
  } finally {
    files.close(fd)
  }
}

/** @returns the physical offset at which to cut the index too */
function cutQueues(
  place: StorePlace,
  findings: StoreFindings,
  { endOffset, redoFromOffset, scanStartOffset }: LogRecoveryResult,
): number {
  const { endMark, wasAborted, stopOffset = endMark?.endOffset } = findings
  const { files } = place
  const location = queuesPlace(place)
  let newest = findings.newestUnitOffset
  // After our own clean stop the queues are not ahead of the log, unless that was cut since. Other
  // programs may leave queues that are.
  const isMarked = newest === undefined && endOffset === stopOffset
  if (!wasAborted && !isMarked) newest ??= newestUnitOffset(files, location)
  const { decision } = BUILT_UNITS.decide({
    stop: wasAborted ? 'aborted' : 'clean',
    newest: placeOfNewest(newest, { endOffset, scanStartOffset }),
  })
  const cutOffset = decision === 'cut-at-redo' ? redoFromOffset : endOffset
  if (decision === 'cut-at-redo' || decision === 'cut-at-end') {
    cutConsumeQueues(files, location, cutOffset)
  }
  return cutOffset
}

function placeOfNewest(
  newest: number | undefined,
  { endOffset, scanStartOffset }: Pick<LogRecoveryResult, 'endOffset' | 'scanStartOffset'>,
): BuiltFacts['newest'] {
  if (newest === undefined) return 'within'
  if (newest >= endOffset) return 'ahead'
  return newest < scanStartOffset ? 'behind' : 'within'
}

/**
 * Deletes the queues of deleted topics, in case a crash came first.
 * @returns the scanned queues that have messages after the deletion of their topic
 */
function dropDeleted(
  place: StorePlace,
  { listing }: StoreFindings,
  { endOffset, redoFromOffset }: LogRecoveryResult,
  queues: ScannedQueues,
): ScannedQueue[] {
  const { files, layout } = place
  const deletedTopics = new DeletedTopics(files, layout.work)
  deletedTopics.fit({ startOffset: listing.startOffsets[0] ?? 0, endOffset })
  for (const topic of deletedTopics.behind(redoFromOffset)) {
    deleteConsumeQueues(files, queuesPlace(place), topic)
  }
  return [...queues].filter(({ topic, recordEnd }) => !deletedTopics.has(topic, recordEnd - 1))
}

function openSegments(
  place: StorePlace,
  listing: SegmentListing,
  { endOffset, wasAborted }: { readonly endOffset: number; readonly wasAborted: boolean },
): OpenedSegments {
  const { files, layout } = place
  const { segmentBytes } = listing
  const segments = new LogSegments(segmentBytes)
  const tailStart = endOffset - (endOffset % segmentBytes)
  for (const startOffset of listing.startOffsets) {
    if (startOffset > tailStart) break
    const found = openSegment(files, layout, startOffset, segmentBytes)
    if (startOffset < tailStart) closeDescriptor(found)
    segments.push(found)
  }
  if (segments.last?.startOffset !== tailStart) {
    makeSegment(place, tailStart, segmentBytes)
    segments.push(openSegment(files, layout, tailStart, segmentBytes))
  }
  const segment = segments.last
  if (segment === undefined) throw new Error('a log has a segment')
  let nextSegment: LogSegment | undefined
  // Start with the newest, so that a loss of power leaves no gap.
  for (const startOffset of [...listing.startOffsets].reverse()) {
    if (startOffset <= tailStart) continue
    const found = openSegment(files, layout, startOffset, segmentBytes)
    const { decision } = SURPLUS_SEGMENTS.decide({
      place: startOffset === segment.endOffset ? 'adjoining' : 'further',
      content: isEmpty(files, found) ? 'empty' : 'bytes',
    })
    if (decision === 'next') {
      nextSegment = found
      // Only the start of the segment was checked. Data after it must never be taken for a record.
      if (wasAborted) cutSegment(place, { segmentBytes, offset: startOffset, kind: 'torn' })
    } else {
      found.close()
      setAside(place, found.path)
    }
  }
  return { segments, segment, nextSegment }
}

function reopenSegments(
  { files, layout }: StorePlace,
  { startOffsets, hasNextSegment }: RepairedStore,
  segmentBytes: number,
): OpenedSegments {
  const segments = new LogSegments(segmentBytes)
  for (const startOffset of startOffsets) {
    if (segments.last !== undefined) closeDescriptor(segments.last)
    segments.push(openSegment(files, layout, startOffset, segmentBytes))
  }
  const segment = segments.last!
  const nextSegment = hasNextSegment
    ? openSegment(files, layout, segment.endOffset, segmentBytes)
    : undefined
  return { segments, segment, nextSegment }
}

function isEmpty(files: FileSystem, segment: LogSegment): boolean {
  const head = Buffer.alloc(16)
  files.read(segment.fd, head, 0, head.length, 0)
  return head.every((byte) => byte === 0)
}

function makeSegment(
  { files, layout, config }: StorePlace,
  startOffset: number,
  sizeBytes: number,
): void {
  const folder = newSegmentFolder(layout, startOffset / sizeBytes, (one) =>
    folderState(config, files.space(one), sizeBytes),
  )
  const path = segmentPath(folder, startOffset)
  const file = { path, sizeBytes, workDirectory: layout.work, durable: true }
  // Filling a whole segment with zeros would delay the start.
  const allocate = () => prepareFile(files, { ...file, preparation: 'allocate' })
  if (startOffset === 0) allocate()
  // A store with older segments must open on a full disk, so that they can be deleted.
  else if (!unlessFull(allocate)) prepareFile(files, { ...file, preparation: 'sparse' })
}

function openSegment(
  files: FileSystem,
  layout: StoreLayout,
  startOffset: number,
  sizeBytes: number,
): LogSegment {
  const path = findSegment(files, layout.logFolders, startOffset)
  return new LogSegment(files, { startOffset, sizeBytes, path })
}
