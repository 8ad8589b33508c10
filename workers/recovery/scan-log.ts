/**
 * Scans the log in several threads before the store opens. This helps when a start has to read much
 * of it: after a kill long after the last checkpoint, or when the consume queues are missing.
 */
import { describeError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { MIB, SECOND_MS } from '../../engine/base/units.ts'
import { byteText } from '../../engine/base/written-units.ts'
import type { SegmentFolders } from '../../engine/file/store-layout.ts'
import type { LogRecoveryInput, LogScanPlan } from '../../engine/log/log-recovery.ts'
import type { ScannedRun, ScannedRuns } from '../../engine/log/log-run.ts'
import { type JobSetup, runJobs } from '../threads/job-threads.ts'
import { createJobWords } from '../threads/thread-throttle.ts'

/** Smaller logs are scanned before threads would be running. */
const THREADED_SCAN_BYTES_MIN = 256 * MIB

/** Data that every thread starts with. */
export interface ScanSetup extends JobSetup {
  /** Physical offsets where runs start. */
  readonly jobs: readonly number[]
  readonly directory: SegmentFolders
  readonly segmentBytes: number
  /** Nothing at or after this offset is read. */
  readonly limit: number
}

export interface ScanAnswer {
  readonly startOffset: number
  readonly run: ScannedRun
}

export interface ScanOptions {
  readonly logger: Logger
  readonly onProgress: ((doneBytes: number, totalBytes: number) => void) | undefined
  /** Shorter logs are not scanned here. @default 256 MiB */
  readonly bytesMin?: number
}

/**
 * Returns the runs that the start will need, or none when threads are not worthwhile. When a thread
 * fails, the start scans the log itself and reports the cause.
 */
export async function scanAhead(
  { directory, listing: { startOffsets, segmentBytes } }: LogRecoveryInput,
  { from, range }: LogScanPlan,
  { logger, onProgress, bytesMin = THREADED_SCAN_BYTES_MIN }: ScanOptions,
): Promise<ScannedRuns> {
  const later = startOffsets.filter((start) => start > from && start <= range.lastUsed)
  const jobs = [from, ...later]
  const totalBytes = range.lastUsed + segmentBytes - from
  if (later.length === 0 || totalBytes < bytesMin) return new Map()
  const words = createJobWords()
  const setup: ScanSetup = { directory, segmentBytes, limit: range.limit, jobs, words }
  const startMs = performance.now()
  try {
    const script = 'recovery/scan-worker'
    const answers = await runJobs<ScanAnswer>(setup, { script, totalBytes, onProgress })
    const seconds = (performance.now() - startMs) / SECOND_MS
    const rate = (totalBytes / MIB / seconds).toFixed(0)
    const size = byteText(totalBytes)
    logger.info(`scanned ${size} of the log in ${seconds.toFixed(1)} s, ${rate} MiB/s`)
    return new Map(answers.map(({ startOffset, run }) => [startOffset, run]))
  } catch (error) {
    logger.warn(`cannot scan the log in several threads, so one scans it: ${describeError(error)}`)
    return new Map()
  }
}
