/** Entry of the threads that verify a store. */

import { parentPort, workerData } from 'node:worker_threads'
import { unreachable } from '../../engine/base/assert.ts'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { silentLogger } from '../../engine/base/logger.ts'
import { withDirectReads } from '../../engine/file/direct-reads.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import type { SegmentEnding } from '../../engine/log/log-verify.ts'
import { listSegmentStarts } from '../../engine/log/segment-listing.ts'
import { DeletedTopics } from '../../engine/queue/deleted-topics.ts'
import { despiteDeletions } from '../../engine/store/next-start.ts'
import { verifyStreams } from '../../engine/stream/stream-verify.ts'
import { loadBlockHasher } from '../../engine/verify/block-hashes.ts'
import { verifyIndexFile } from '../../engine/verify/index-verify.ts'
import { QueueVerifier } from '../../engine/verify/queue-verify.ts'
import { checkSegment } from '../../engine/verify/segment-check.ts'
import { JobWord, ThreadThrottle } from '../threads/thread-throttle.ts'
import type { VerifyAnswer, VerifyJob, VerifySetup } from './verify-messages.ts'

/**
 * Number of times that a place is read again while a writer may be working on it, and the time in
 * between.
 */
const RETRY_COUNT = 20
const RETRY_MS = 50

const setup: VerifySetup = workerData
const words = new Int32Array(setup.words)
const files = setup.areRecordsWanted ? withDirectReads(nodeFileSystem()) : nodeFileSystem()
const { layout } = setup
const throttle = new ThreadThrottle(setup.words, setup.bytesPerSecond)
const deletions = new DeletedTopics(files, layout.work)
const hasher = await loadBlockHasher()

function run(job: VerifyJob): VerifyAnswer {
  try {
    switch (job.kind) {
      case 'segment':
        return verifySegment(job.startOffset, job.ending)
      case 'index':
        return { kind: 'index', verification: verifyIndex(job) }
      case 'streams':
        return { kind: 'streams', faults: findStreamFaults(job.endOffset) }
      default:
        return unreachable(job)
    }
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return { kind: 'gone' }
    throw error
  }
}

function verifySegment(startOffset: number, ending: SegmentEnding): VerifyAnswer {
  const { segmentBytes, areRecordsWanted } = setup
  const queues =
    setup.queues === undefined ? undefined : new QueueVerifier(files, setup.queues, deletions)
  try {
    const segment = { layout, segmentBytes, startOffset, ending }
    const check = checkSegment(files, hasher, segment, {
      areRecordsWanted,
      throttle,
      waitForWriter: createRetries(),
      onRecord: queues === undefined ? undefined : (scanner) => queues.check(scanner),
    })
    return { kind: 'segment', check, queues: queues?.queues ?? [] }
  } finally {
    queues?.close()
  }
}

/** If a writer is at work there, it finishes soon. */
function createRetries(): () => boolean {
  let left = RETRY_COUNT
  return () => {
    left -= 1
    if (left >= 0) throttle.sleep(RETRY_MS)
    return left >= 0
  }
}

function verifyIndex({ path, size }: Extract<VerifyJob, { kind: 'index' }>) {
  const { segmentBytes, logStartOffset, logEndOffset } = setup
  const log = { directory: layout.logFolders, segmentBytes }
  return verifyIndexFile(files, { path, size, log, logStartOffset, logEndOffset })
}

function findStreamFaults(writtenOffset: number) {
  const place = {
    files,
    work: layout.work,
    log: { directory: layout.logFolders, segmentBytes: setup.segmentBytes },
    logger: silentLogger,
    identity: () => undefined,
    deletedOffsetOf: (topic: string) => deletions.untilOffsetOf(topic),
  }
  return despiteDeletions(layout, () => {
    const [startOffset = 0] = listSegmentStarts(files, layout.logFolders)
    return verifyStreams(place, { startOffset, writtenOffset }, throttle)
  })
}

for (;;) {
  const job = setup.jobs[Atomics.add(words, JobWord.NEXT_JOB, 1)]
  if (job === undefined) break
  parentPort?.postMessage(run(job))
}
