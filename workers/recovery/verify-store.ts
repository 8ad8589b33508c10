/**
 * Verifies a store with one thread for each core. It only reads, so a broker may be running on the
 * store.
 */

import { join } from 'node:path'
import { StoreError } from '../../engine/base/errors.ts'
import { DescriptorCache } from '../../engine/file/descriptor-cache.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import { listStoreFiles } from '../../engine/file/folder-entries.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import type { LogFolderOptions, StoreLayout } from '../../engine/file/store-layout.ts'
import { isIndexFileName } from '../../engine/format/index-format.ts'
import type { ScannedRun, ScannedRuns } from '../../engine/log/log-run.ts'
import type { LogDamage } from '../../engine/log/log-verify.ts'
import type { SegmentListing } from '../../engine/log/segment-listing.ts'
import type { QueuesPlace } from '../../engine/queue/consume-queue-files.ts'
import { listConsumeQueues } from '../../engine/queue/consume-queue-store.ts'
import { indexSizeOf } from '../../engine/queue/index-size.ts'
import { foundQueuesPlace } from '../../engine/queue/queues-place.ts'
import { openQueue } from '../../engine/queue/readable-queue.ts'
import { loadDurableMark } from '../../engine/store/durable-mark.ts'
import { findStore } from '../../engine/store/found-store.ts'
import { assertOwnLog } from '../../engine/store/log-ownership.ts'
import { watchForCuts } from '../../engine/store/log-truncation.ts'
import { assertLogIsThere } from '../../engine/store/missing-log.ts'
import { despiteDeletions, lostEnd, NextStart } from '../../engine/store/next-start.ts'
import type { RecoveryPlan } from '../../engine/store/store-recovery.ts'
import { streamEndsPath } from '../../engine/stream/stream-ends.ts'
import type { StreamFault } from '../../engine/stream/stream-verify.ts'
import type { IndexVerification } from '../../engine/verify/index-verify.ts'
import { findSurplusUnits, type VerifiedLog } from '../../engine/verify/queue-surplus.ts'
import { mergeQueues, type QueueVerification } from '../../engine/verify/queue-verify.ts'
import type { SegmentCheck } from '../../engine/verify/segment-check.ts'
import { jobThreadCount, runJobs } from '../threads/job-threads.ts'
import { createJobWords } from '../threads/thread-throttle.ts'
import type { VerifyAnswer, VerifyJob, VerifySetup } from './verify-messages.ts'

export interface VerifyOptions {
  /** Folders of the log. @default the folders in which the store had its log last */
  readonly folders?: LogFolderOptions | undefined
  /**
   * Read every record, even in segments whose hashes match, compare consume queues and index with
   * the log, and check the offsets of streams. @default false
   */
  readonly all?: boolean
  /** Largest number of bytes to read in a second. @default unlimited */
  readonly bytesPerSecond?: number | undefined
  /** Called a few times a second with the number of bytes verified so far and in total. */
  readonly onProgress?: (doneBytes: number, totalBytes: number) => void
}

export interface StoreVerification {
  readonly layout: StoreLayout
  readonly segmentBytes: number
  readonly segments: readonly SegmentCheck[]
  /** The flushed end of the log, if it is lost and no segment shows that as damage. */
  readonly lostEnd: LogDamage | undefined
  /** The error with which a start fails; undefined when the store starts. */
  readonly startError: StoreError | undefined
  /** Queues that do not match the log. */
  readonly damagedQueues: readonly QueueVerification[]
  readonly indexFiles: readonly IndexVerification[]
  readonly streamFaults: readonly StreamFault[]
  /**
   * False for a store that was killed or is open: its queues are incomplete until they are rebuilt.
   */
  readonly areQueuesVerified: boolean
  /** False also when the length of the index files does not reveal their format. */
  readonly isIndexVerified: boolean
}

interface Place {
  readonly files: FileSystem
  readonly layout: StoreLayout
  readonly listing: SegmentListing
}

const OPEN_FILES_MAX = 100

/**
 * Verifies the store in `directory`.
 * @throws {StoreError} `STORE_DIRECTORY_UNUSABLE` when there is none, `STORE_LOG_MISSING`,
 * `STORE_FILE_INVALID` for files that RocketMQ never makes, `STORE_IO_FAILED`,
 * `STORE_GENERATION_CHANGED` when its writer truncates it
 */
export async function verifyStore(
  directory: string,
  options: VerifyOptions = {},
): Promise<StoreVerification> {
  const files = nodeFileSystem()
  const layout = findStore(files, directory, options.folders)
  assertOwnLog({ files, layout })
  assertLogIsThere({ files, layout })
  const assertUncut = watchForCuts(files, layout, 'verification')
  try {
    return await verifyFiles(files, layout, options)
  } finally {
    assertUncut()
  }
}

async function verifyFiles(
  files: FileSystem,
  layout: StoreLayout,
  options: VerifyOptions,
): Promise<StoreVerification> {
  const examineStart = () => new NextStart(files, layout, 'refuse')
  let start = despiteDeletions(layout, examineStart)
  const { listing } = start.plan.input
  const place = { files, layout, listing }
  const setup = createSetup(place, start.plan, options)
  const answers = await runThreads(setup, options)
  const segments = answers.flatMap((answer) => (answer.kind === 'segment' ? [answer] : []))
  segments.sort((left, right) => left.check.startOffset - right.check.startOffset)
  const checks = segments.map(({ check }) => check)
  const areQueuesVerified = setup.queues !== undefined
  const queues = mergeQueues(segments.map((segment) => segment.queues))
  if (setup.queues !== undefined) addSurplus(place, setup.queues, checks, queues)
  const scanned = despiteDeletions(layout, (attempt) => {
    if (attempt > 1) start = examineStart()
    return start.scan(intactRuns(start.plan, checks))
  })
  const damages = checks.flatMap((check) => check.damages)
  return {
    layout,
    segmentBytes: listing.segmentBytes,
    segments: checks,
    lostEnd: lostEnd(scanned, damages),
    startError: start.findError(scanned),
    damagedQueues: queues.filter(({ damageCount }) => damageCount > 0),
    indexFiles: answers.flatMap((answer) => (answer.kind === 'index' ? answer.verification : [])),
    streamFaults: answers.flatMap((answer) => (answer.kind === 'streams' ? answer.faults : [])),
    areQueuesVerified,
    isIndexVerified: areQueuesVerified && indexSizeOf(files, layout) !== 'unknown',
  }
}

/** The parts of the start's scan that the threads have read, and found intact. */
function intactRuns({ input, scan }: RecoveryPlan, checks: readonly SegmentCheck[]): ScannedRuns {
  const runs = new Map<number, ScannedRun>()
  for (const { startOffset, endOffset, damages } of checks) {
    const from = Math.max(startOffset, scan.from)
    const isSealed = startOffset < scan.range.lastUsed
    const end = isSealed ? startOffset + input.listing.segmentBytes : endOffset
    if (damages.length > 0 || end <= from) continue
    const unknown = { lastRecordOffset: -1, lastTimestampMs: 0, queues: [] }
    runs.set(from, { ...unknown, endOffset: end, finding: undefined })
  }
  return runs
}

function createSetup(
  { files, layout, listing }: Place,
  { scan }: RecoveryPlan,
  { all = false, bytesPerSecond }: VerifyOptions,
): VerifySetup {
  const { startOffsets, segmentBytes } = listing
  const newestStart = scan.range.lastUsed
  const isOpen = files.exists(layout.abort)
  const jobs: VerifyJob[] = startOffsets.map((startOffset) => {
    const ending = startOffset < newestStart ? 'sealed' : isOpen ? 'open' : 'newest'
    return { kind: 'segment', startOffset, ending }
  })
  if (all && files.exists(streamEndsPath(layout.work))) {
    // The longest job goes first. Beyond the mark, a writer may be at work.
    jobs.unshift({ kind: 'streams', endOffset: loadDurableMark(files, layout)?.durableOffset ?? 0 })
  }
  const areQueuesWanted = all && !isOpen
  const size = indexSizeOf(files, layout)
  if (areQueuesWanted && typeof size === 'object') {
    const names = listStoreFiles(files, layout.index).filter(isIndexFileName)
    const paths = names.map((name) => join(layout.index, name))
    jobs.push(...paths.map((path): VerifyJob => ({ kind: 'index', path, size })))
  }
  const threadCount = jobThreadCount(jobs)
  return {
    layout,
    segmentBytes,
    logStartOffset: startOffsets[0] ?? 0,
    logEndOffset: (startOffsets.at(-1) ?? 0) + segmentBytes,
    jobs,
    areRecordsWanted: all,
    queues: areQueuesWanted ? foundQueuesPlace(files, layout) : undefined,
    bytesPerSecond: (bytesPerSecond ?? Number.POSITIVE_INFINITY) / threadCount,
    words: createJobWords(),
  }
}

async function runThreads(
  setup: VerifySetup,
  { onProgress }: VerifyOptions,
): Promise<VerifyAnswer[]> {
  const segmentCount = setup.jobs.filter(({ kind }) => kind === 'segment').length
  const passCount = setup.jobs.some(({ kind }) => kind === 'streams') ? 2 : 1
  const totalBytes = passCount * segmentCount * setup.segmentBytes
  try {
    return await runJobs(setup, { script: 'recovery/verify-worker', totalBytes, onProgress })
  } catch (error) {
    throw new StoreError('STORE_IO_FAILED', `cannot verify the store in ${setup.layout.root}`, {
      cause: error,
    })
  }
}

/**
 * Adds damages for queue units that no verified record explains, including whole queues without a
 * record.
 */
function addSurplus(
  { files, layout, listing }: Place,
  queuesPlace: QueuesPlace,
  checks: readonly SegmentCheck[],
  queues: QueueVerification[],
): void {
  const log: VerifiedLog = {
    directory: layout.logFolders,
    segmentBytes: listing.segmentBytes,
    logStartOffset: listing.startOffsets[0] ?? 0,
    logEndOffset: Math.max(0, ...checks.map(({ endOffset }) => endOffset)),
    damages: checks.flatMap(({ damages }) => damages),
  }
  const descriptors = new DescriptorCache(files, { intent: 'read', countMax: OPEN_FILES_MAX })
  const known = new Map(queues.map((queue) => [`${queue.topic}/${queue.queueId}`, queue]))
  for (const place of listConsumeQueues(files, queuesPlace)) {
    const { topic, queueId } = place
    const verified = known.get(`${topic}/${queueId}`)
    if (verified !== undefined && verified.damageCount > 0) continue
    const queue = openQueue(files, { ...place, descriptors })
    const messageCount = verified?.messageCount ?? 0
    const damages = findSurplusUnits(files, queue, log, messageCount)
    if (damages.length === 0) continue
    const damageCount = damages.length
    queues.push({ topic, queueId, isBegun: false, messageCount, damageCount, damages })
  }
  descriptors.close()
}
