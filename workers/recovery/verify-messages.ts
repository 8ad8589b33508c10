/** Messages between verifyStore and its threads. */
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import type { SegmentEnding } from '../../engine/log/log-verify.ts'
import type { QueuesPlace } from '../../engine/queue/consume-queue-files.ts'
import type { IndexFileSize } from '../../engine/queue/index-file.ts'
import type { StreamFault } from '../../engine/stream/stream-verify.ts'
import type { IndexVerification } from '../../engine/verify/index-verify.ts'
import type { QueueVerification } from '../../engine/verify/queue-verify.ts'
import type { SegmentCheck } from '../../engine/verify/segment-check.ts'
import type { JobSetup } from '../threads/job-threads.ts'

/** One part to verify. */
export type VerifyJob =
  | { readonly kind: 'segment'; readonly startOffset: number; readonly ending: SegmentEnding }
  | { readonly kind: 'index'; readonly path: string; readonly size: IndexFileSize }
  | { readonly kind: 'streams'; readonly endOffset: number }

/** Data that every thread starts with. */
export interface VerifySetup extends JobSetup {
  readonly layout: StoreLayout
  readonly segmentBytes: number
  /** The log's first and last offset. */
  readonly logStartOffset: number
  readonly logEndOffset: number
  readonly jobs: readonly VerifyJob[]
  /** Whether to read all records, even in segments whose hashes match. */
  readonly areRecordsWanted: boolean
  /** Location of the consume queues; undefined to skip them. */
  readonly queues: QueuesPlace | undefined
  /** Limit for this thread. */
  readonly bytesPerSecond: number
}

export type VerifyAnswer =
  | {
      readonly kind: 'segment'
      readonly check: SegmentCheck
      readonly queues: readonly QueueVerification[]
    }
  | { readonly kind: 'index'; readonly verification: IndexVerification }
  | { readonly kind: 'streams'; readonly faults: readonly StreamFault[] }
  /** The segment or file was deleted meanwhile. */
  | { readonly kind: 'gone' }
