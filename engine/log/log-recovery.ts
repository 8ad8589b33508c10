/**
 * Finds the end of the log, and the place from which to rebuild consume queues and index
 * (CommitLog.recoverNormally and recoverAbnormally). Two tables decide where the scan starts, and
 * what it means when the scan finds no record. Nothing is changed here.
 *
 *   first      checkpoint    durable point          end
 *   segment    │             │                      │
 *   ├──────────┴─────────────┴──────────────────────┴──── 0 0 0
 *              └── scanned ─▶│ damage: refuse       │ torn: cut
 */
import { DecisionTable } from '../base/decision-table.ts'
import { MIB } from '../base/units.ts'
import type { FileSystem } from '../file/file-system.ts'
import type { SegmentFolders } from '../file/store-layout.ts'
import { type ScannedRuns, scanRun } from './log-run.ts'
import { type LogFinding, LogScanner, ScanStep } from './log-scanner.ts'
import { findNewestSegment } from './newest-segment.ts'
import type { ScannedQueues } from './scanned-queues.ts'
import type { CorruptionPolicy, SegmentListing } from './segment-listing.ts'
import { commitEndOf, cutBetweenCommits } from './torn-commit.ts'

export type ScanStartFacts = {
  /** `clean` when there was no abort marker: the last process stopped in order. */
  readonly stop: 'clean' | 'aborted'
  /**
   * `wrong` when the log does not contain the record that the mark of the last clean stop names.
   */
  readonly endMark: 'none' | 'wrong' | 'holds'
  /**
   * `fewer` when the log has fewer messages than the end mark counted, and nothing has been written
   * since.
   */
  readonly queues: 'none' | 'fewer' | 'present'
  /** `none` when nothing is known to be on the disk. */
  readonly checkpoint: 'none' | 'set'
}

/** Where the scan of the log starts. Queues and index are rebuilt from there. */
export const SCAN_STARTS = new DecisionTable<
  ScanStartFacts,
  'end-mark' | 'newest-segment' | 'checkpoint-segment' | 'log-start'
>(
  {
    stop: ['clean', 'aborted'],
    endMark: ['none', 'wrong', 'holds'],
    queues: ['none', 'fewer', 'present'],
    checkpoint: ['none', 'set'],
  },
  [
    {
      name: 'without queues the whole log is scanned',
      when: { queues: 'none' },
      decision: 'log-start',
    },
    {
      name: 'with fewer queues than at the last stop the whole log is scanned',
      when: { queues: 'fewer' },
      decision: 'log-start',
    },
    {
      name: 'after a clean stop of Agena the scan starts behind its end mark',
      when: { stop: 'clean', endMark: 'holds', queues: 'present' },
      decision: 'end-mark',
    },
    {
      name: 'after a clean stop of Java the scan starts at the newest segment',
      when: { stop: 'clean', endMark: 'none', queues: 'present' },
      decision: 'newest-segment',
    },
    {
      name: 'an end mark that does not match the log is ignored',
      when: { stop: 'clean', endMark: 'wrong', queues: 'present' },
      decision: 'newest-segment',
    },
    {
      name: 'after a kill the scan starts at the newest segment that the checkpoint covers',
      when: { stop: 'aborted', queues: 'present', checkpoint: 'set' },
      decision: 'checkpoint-segment',
    },
    {
      name: 'after a kill without a checkpoint the whole log is scanned',
      when: { stop: 'aborted', queues: 'present', checkpoint: 'none' },
      decision: 'log-start',
    },
  ],
)

export type ScanEndFacts = {
  readonly finding: LogFinding
  /** Whether this part of the log had been flushed: `before` the durable point, or `after` it. */
  readonly durable: 'before' | 'after'
  /** `earlier` when a later segment contains data. */
  readonly segment: 'last' | 'earlier'
  readonly policy: CorruptionPolicy
}

/** Findings that never occur at the end of an intact log. */
export const NO_RECORDS = [
  'torn-head',
  'bad-magic',
  'bad-size',
  'past-end',
  'bad-crc',
  'wrong-offset',
  'bad-number',
  'torn-block',
] as const satisfies readonly LogFinding[]

/** Decision when the scan finds no record. `cut` moves the rest out of the log. */
export const SCAN_ENDS = new DecisionTable<
  ScanEndFacts,
  'next-segment' | 'end' | 'cut' | 'cut-durable' | 'refuse'
>(
  {
    finding: ['blank', 'zeros', 'end-of-file', ...NO_RECORDS],
    durable: ['before', 'after'],
    segment: ['last', 'earlier'],
    policy: ['refuse', 'cut'],
  },
  [
    {
      name: 'a blank record leads to the next segment',
      when: { finding: 'blank' },
      decision: 'next-segment',
    },
    {
      name: 'zeros or a missing file behind the durable point are the end of the log',
      when: { finding: ['zeros', 'end-of-file'], durable: 'after', segment: 'last' },
      decision: 'end',
    },
    {
      name: 'the log is cut at a hole behind the durable point',
      when: { finding: ['zeros', 'end-of-file'], durable: 'after', segment: 'earlier' },
      decision: 'cut',
    },
    {
      name: 'the log is cut at a torn write behind the durable point',
      when: { finding: NO_RECORDS, durable: 'after' },
      decision: 'cut',
    },
    {
      name: 'a log that ends before the durable point is refused',
      when: { finding: ['zeros', 'end-of-file'], durable: 'before', policy: 'refuse' },
      decision: 'refuse',
    },
    {
      name: 'damage before the durable point is refused',
      when: { finding: NO_RECORDS, durable: 'before', policy: 'refuse' },
      decision: 'refuse',
    },
    {
      name: 'a damaged log is cut if the setting allows it',
      when: { finding: ['zeros', 'end-of-file', ...NO_RECORDS], durable: 'before', policy: 'cut' },
      decision: 'cut-durable',
    },
  ],
)

/** The last record that queues and index had at a clean stop. Usually the log ends with it. */
export interface LogEndMark {
  readonly lastRecordOffset: number
  readonly endOffset: number
  /** Number of consume queues with files; 0 in older marks. */
  readonly queueCount: number
}

export interface LogRecoveryInput {
  readonly directory: SegmentFolders
  readonly listing: SegmentListing
  /** There was an abort marker: the last process did not stop in order. */
  readonly wasAborted: boolean
  readonly endMark: LogEndMark | undefined
  /** Messages stored up to this time are in the log, the queues and the index, in ms. */
  readonly safeTimestampMs: number
  /**
   * Segments after this physical offset are not covered by `safeTimestampMs`, because clocks can
   * be set back.
   * @default infinite
   */
  readonly safeOffset?: number
  /**
   * A record up to which log, queues and index are on the disk, whatever the times say.
   * @default unknown
   */
  readonly builtRecordOffset?: number | undefined
  /** Number of consume queues with files. */
  readonly queueCount: number
  /** Queues and index must be rebuilt from this record on; infinite when they are complete. */
  readonly rebuildFromOffset: number
  /**
   * The newest record that has a unit in a queue; undefined when all records up to the scan have
   * one.
   */
  readonly newestUnitOffset: number | undefined
  /** The log had been flushed up to here. Undefined means the end of the last sealed segment. */
  readonly durableOffset: number | undefined
  readonly policy: CorruptionPolicy
}

export interface LogRecoveryResult {
  /** Physical offset of the next record. */
  readonly endOffset: number
  /** The last complete record that the scan passed; -1 for none. */
  readonly lastRecordOffset: number
  /** Store time of that record, in ms; 0 for none. */
  readonly lastTimestampMs: number
  /** Queues and index must be rebuilt from here. Equal to `endOffset` when they are complete. */
  readonly redoFromOffset: number
  /** Start of the scan if queues and index had been complete. */
  readonly scanStartOffset: number
  /** Queues or index lack more than a crash explains. */
  readonly isRebuilt: boolean
  /** The log had been flushed up to here. */
  readonly durableOffset: number
  /** Start of the newest segment that contains data. */
  readonly lastUsedSegment: number
  /** Where the scan found no record. It lies after `endOffset` when it is within a commit. */
  readonly findingOffset: number
  /** The state of that place, and the decision about it. */
  readonly finding: LogFinding
  readonly decision: 'end' | 'cut' | 'cut-durable' | 'refuse'
}

/** The range to scan, decided before the scan. */
export interface LogScanPlan {
  readonly from: number
  /** Start of the scan if queues and index were complete. */
  readonly scanStart: ScanStart
  readonly range: LogRange
}

export function planScan(files: FileSystem, input: LogRecoveryInput): LogScanPlan {
  const scanner = scannerOf(files, input)
  try {
    const range = rangeOf(files, input)
    const scanStart = startOfScan(scanner, input, range)
    const from = startOfRebuild(scanner, scanStart.offset, input, range)
    return { from, scanStart, range }
  } finally {
    scanner.close()
  }
}

/**
 * Scans the log as planned and adds the ends of its queues to `queues`.
 * @param known runs that were scanned already. @default none
 */
export function recoverLog(
  files: FileSystem,
  input: LogRecoveryInput,
  { from, scanStart, range }: LogScanPlan,
  queues: ScannedQueues,
  known: ScannedRuns = new Map(),
): LogRecoveryResult {
  const scanner = scannerOf(files, input)
  try {
    const { policy } = input
    const found = scanToEnd(scanner, from, { ...range, policy }, { queues, known })
    const limit = endOfCommits(files, scanner, input, { ...found, ...range })
    const redoFromOffset = Math.min(from, limit)
    let end = found
    if (limit < found.endOffset) {
      // Scan again, so that the ends of the queues do not count the records of that commit.
      queues.clear()
      const before = new Map([...known].filter(([, run]) => run.endOffset <= limit))
      const shorter = { ...range, limit, policy }
      const kept = scanToEnd(scanner, redoFromOffset, shorter, { queues, known: before })
      const decision = found.decision === 'end' ? 'cut' : found.decision
      end = { ...kept, finding: found.finding, decision }
    }
    const isComplete = redoFromOffset === input.endMark?.endOffset && end.lastRecordOffset < 0
    const lastRecordOffset = isComplete ? input.endMark.lastRecordOffset : end.lastRecordOffset
    return {
      ...end,
      lastRecordOffset,
      findingOffset: found.endOffset,
      scanStartOffset: scanStart.offset,
      isRebuilt: scanStart.isForQueues || from < scanStart.offset,
      redoFromOffset,
      durableOffset: range.durableOffset,
      lastUsedSegment: range.lastUsed,
    }
  } finally {
    scanner.close()
  }
}

/** The end of a scan, or the start of the commit in which it has ended. */
function endOfCommits(
  files: FileSystem,
  scanner: LogScanner,
  { directory, listing: { segmentBytes } }: LogRecoveryInput,
  { endOffset, lastRecordOffset, decision, durableOffset }: ScanEnd & LogRange,
): number {
  if (decision === 'refuse' || lastRecordOffset < 0) return endOffset
  const isRecord = scanner.at(lastRecordOffset, endOffset) === ScanStep.RECORD
  if (!isRecord || commitEndOf(scanner) <= endOffset) return endOffset
  // A replica may have flushed a part of a commit, and gets the rest from its master.
  const keptOffset = decision === 'cut-durable' ? 0 : durableOffset
  return cutBetweenCommits(files, { directory, segmentBytes }, endOffset, keptOffset)
}

function scannerOf(files: FileSystem, { directory, listing }: LogRecoveryInput): LogScanner {
  const { segmentBytes } = listing
  return new LogScanner(files, { directory, segmentBytes }, { checkCrc: true })
}

export interface LogRange {
  readonly first: number
  /** End of the newest segment. */
  readonly limit: number
  /** Start of the newest segment that contains data. */
  readonly lastUsed: number
  readonly durableOffset: number
}

function rangeOf(
  files: FileSystem,
  { directory, listing: { startOffsets, segmentBytes }, durableOffset }: LogRecoveryInput,
): LogRange {
  const first = startOffsets[0] ?? 0
  const newest = startOffsets.at(-1)
  const limit = newest === undefined ? first : newest + segmentBytes
  const lastUsed = findNewestSegment(files, { directory, segmentBytes }, startOffsets)
  // A writer seals each segment before it writes to the next one.
  return { first, limit, lastUsed, durableOffset: durableOffset ?? lastUsed }
}

export interface ScanStart {
  readonly offset: number
  /** The scan starts here because queues are missing. */
  readonly isForQueues: boolean
}

function startOfScan(scanner: LogScanner, input: LogRecoveryInput, range: LogRange): ScanStart {
  const endMark = judgeEndMark(scanner, input.endMark, range)
  const queues = judgeQueues(scanner, input, endMark, range)
  const { decision } = SCAN_STARTS.decide({
    stop: input.wasAborted ? 'aborted' : 'clean',
    endMark,
    queues,
    checkpoint: input.safeTimestampMs > 0 ? 'set' : 'none',
  })
  const offsets = {
    'log-start': () => range.first,
    'end-mark': () => input.endMark?.endOffset ?? range.first,
    'newest-segment': () => newestSegment(scanner, input, range),
    'checkpoint-segment': () => startAtCheckpoint(scanner, input, range),
  }
  return { offset: offsets[decision](), isForQueues: queues !== 'present' }
}

/** Less than this is scanned rather than skipped, because that also verifies it. */
const SKIPPED_BYTES_MIN = 32 * MIB

/** The newest segment that the checkpoint covers, or its last record if that is much later. */
function startAtCheckpoint(scanner: LogScanner, input: LogRecoveryInput, range: LogRange): number {
  const segmentStart = newestSegment(scanner, input, range, input)
  const { builtRecordOffset: offset = 0 } = input
  const isWorthwhile = offset - segmentStart >= SKIPPED_BYTES_MIN && offset < range.durableOffset
  return isWorthwhile && scanner.at(offset, range.limit) === ScanStep.RECORD ? offset : segmentStart
}

const ANYTHING = { safeTimestampMs: Number.POSITIVE_INFINITY }

function judgeEndMark(
  scanner: LogScanner,
  mark: LogEndMark | undefined,
  { first, limit }: LogRange,
): ScanStartFacts['endMark'] {
  if (mark === undefined) return 'none'
  const isInLog = mark.lastRecordOffset >= first && mark.endOffset <= limit
  if (!isInLog || scanner.at(mark.lastRecordOffset, limit) !== ScanStep.RECORD) return 'wrong'
  return mark.lastRecordOffset + scanner.view.totalBytes === mark.endOffset ? 'holds' : 'wrong'
}

function judgeQueues(
  scanner: LogScanner,
  { endMark, queueCount }: LogRecoveryInput,
  judgement: ScanStartFacts['endMark'],
  { limit }: LogRange,
): ScanStartFacts['queues'] {
  if (queueCount === 0) return 'none'
  if (endMark === undefined || judgement !== 'holds') return 'present'
  // Another program that wrote to the log may also have deleted topics.
  const isWrittenSince = scanner.at(endMark.endOffset, limit) === ScanStep.RECORD
  return queueCount < endMark.queueCount && !isWrittenSince ? 'fewer' : 'present'
}

/**
 * The newest segment that contains a record.
 * @param covered limits the time and place of its first record. @default no limits
 */
function newestSegment(
  scanner: LogScanner,
  { listing }: LogRecoveryInput,
  { first, limit }: LogRange,
  covered: Pick<LogRecoveryInput, 'safeTimestampMs' | 'safeOffset'> = ANYTHING,
): number {
  const { safeTimestampMs, safeOffset = Number.POSITIVE_INFINITY } = covered
  const found = listing.startOffsets.findLast((startOffset) => {
    if (startOffset > safeOffset || scanner.at(startOffset, limit) !== ScanStep.RECORD) return false
    return scanner.view.storeTimestampMs <= safeTimestampMs
  })
  return found ?? first
}

/**
 * Start of the rebuild that queues and index need. They may be wrong about where a record starts.
 */
function startOfRebuild(
  scanner: LogScanner,
  scanStart: number,
  { rebuildFromOffset, newestUnitOffset = scanStart }: LogRecoveryInput,
  { first, limit }: LogRange,
): number {
  if (newestUnitOffset < scanStart) return first
  if (rebuildFromOffset >= scanStart) return scanStart
  if (rebuildFromOffset < first) return first
  const step = scanner.at(rebuildFromOffset, limit)
  return step === ScanStep.RECORD || step === ScanStep.SEGMENT_END ? rebuildFromOffset : first
}

type ScanEnd = Pick<
  LogRecoveryResult,
  'endOffset' | 'lastRecordOffset' | 'lastTimestampMs' | 'finding' | 'decision'
>

function scanToEnd(
  scanner: LogScanner,
  from: number,
  { limit, lastUsed, durableOffset, policy }: LogRange & { readonly policy: CorruptionPolicy },
  { queues, known }: { readonly queues: ScannedQueues; readonly known: ScannedRuns },
): ScanEnd {
  let offset = from
  let lastRecordOffset = -1
  let lastTimestampMs = 0
  for (;;) {
    const knownRun = known.get(offset)
    if (knownRun !== undefined) queues.append(knownRun.queues)
    const run = knownRun ?? scanRun(scanner, offset, limit, queues)
    offset = run.endOffset
    if (run.lastRecordOffset >= 0) ({ lastRecordOffset, lastTimestampMs } = run)
    const { finding } = run
    if (finding === undefined) continue
    const { decision } = SCAN_ENDS.decide({
      finding,
      durable: offset < durableOffset ? 'before' : 'after',
      segment: offset < lastUsed ? 'earlier' : 'last',
      policy,
    })
    if (decision !== 'next-segment') {
      return { endOffset: offset, lastRecordOffset, lastTimestampMs, finding, decision }
    }
    offset = scanner.segmentEnd(offset)
  }
}
