/**
 * Messages between the threads. Offsets and counters go through the shared words instead, see
 * shared-state.ts.
 */

import type { MessagePort } from 'node:worker_threads'
import type { StoreErrorCode } from '../../engine/base/errors.ts'
import type { DiskSpace } from '../../engine/file/disk-space.ts'
import type { TopicDeletion } from '../../engine/queue/deleted-topics.ts'
import type { RestartOffsets } from '../../engine/queue/queue-restarts.ts'
import type { BuiltFiles } from '../../engine/store/checkpoint-keeper.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'

/** Data that every worker starts with. */
export interface WorkerSetup {
  readonly directory: string
  readonly config: StoreConfig
  readonly segmentBytes: number
  readonly state: SharedArrayBuffer
  /** See `BuiltCounts`. */
  readonly counts: SharedArrayBuffer
  /** Flush and reput start here. */
  readonly endOffset: number
  readonly redoFromOffset: number
  /** Remove the index entries of messages after this offset. */
  readonly cutOffset: number
  /** Offsets at which queues of deleted topics started again from 0. */
  readonly restartOffsets: RestartOffsets
  readonly wasAborted: boolean
  /** Other processes read up to the durable mark, so it must cover what is acknowledged. */
  readonly hasReaders?: boolean
  /** The job must not sleep, and leaves syncs of the log to Node's pool. */
  readonly isOnEventLoop?: boolean
  /** See `StartGate`. */
  readonly gate?: SharedArrayBuffer
  /** For a thread that starts late: intervals count from here, in ms since 1970. */
  readonly openedMs?: number
}

export interface ReputSetup extends WorkerSetup {
  readonly housekeeping: MessagePort
}

export interface HousekeepingSetup extends WorkerSetup {
  readonly fromReput: MessagePort
}

/** One of the three jobs of a store. It has the name of its script. */
export type Job =
  | { readonly name: 'flush-worker'; readonly setup: WorkerSetup }
  | { readonly name: 'reput-worker'; readonly setup: ReputSetup }
  | { readonly name: 'housekeeping-worker'; readonly setup: HousekeepingSetup }

export type JobLaunch = Job & { readonly transferList: readonly MessagePort[] }

/** From the event loop to a thread. All other messages of the job go through the port. */
export interface JobStart<Setup extends WorkerSetup = WorkerSetup> {
  readonly setup: Setup
  readonly port: MessagePort
  /** Whether the job has the thread to itself. */
  readonly isAlone: boolean
}

/** From a thread to the event loop, outside of any job. */
export type FromThread =
  /** Files will be mapped over this memory, so it must outlive the thread. */
  | { readonly kind: 'arena'; readonly buffer: SharedArrayBuffer }
  /** Counts the thread's part of the process's budgets, which is free when the thread has ended. */
  | { readonly kind: 'holdings'; readonly holdings: Int32Array }
  /** The job that had the thread to itself has ended. */
  | { readonly kind: 'idle' }

/** A `StoreError` as it passes between threads. */
export interface Reason {
  readonly code: StoreErrorCode
  readonly message: string
}

/** From any worker to the event loop. */
export type FromWorker =
  | { readonly kind: 'ready' }
  /** The flushed offset reached the requested one. */
  | { readonly kind: 'flushed' }
  /** The reput offset moved after a request. */
  | { readonly kind: 'reput' }
  | { readonly kind: 'prepared'; readonly startOffset: number }
  | {
      readonly kind: 'not-prepared'
      readonly startOffset: number
      readonly code: StoreErrorCode
      readonly message: string
    }
  | {
      readonly kind: 'disk-checked'
      /** The segment of the request. */
      readonly startOffset: number
      readonly oldestModifiedMs: number
      /** The store time of the record after that segment, if there is one. */
      readonly oldestEndedMs?: number | undefined
      /** During a shortage, a folder with parts of the log that were cut off. */
      readonly folderOfCuts?: string | undefined
      /** Space of the log folder with the most room, and of the queues' folder. */
      readonly space: DiskSpace
      readonly queueSpace: DiskSpace
      /** Queues and index are flushed up to this physical offset. */
      readonly builtOffset: number
    }
  | { readonly kind: 'segment-deleted'; readonly startOffset: number }
  | { readonly kind: 'segment-not-deleted'; readonly message: string }
  /** These queue files were deleted. */
  | { readonly kind: 'trimmed'; readonly paths: readonly string[] }
  /** A warning for the store's logger. */
  | { readonly kind: 'warning'; readonly message: string }
  | DeletionReport
  /** The worker cannot continue and ends itself. */
  | { readonly kind: 'failed'; readonly code: StoreErrorCode; readonly message: string }

/** The result of a check of the disk, with `RetentionFacts.shortage`. */
export type DiskCheck = Extract<FromWorker, { readonly kind: 'disk-checked' }> & {
  readonly shortage?: Reason | undefined
}

/** {@link FromWorker}, which public types name, and the reports about a shortage. */
export type Report =
  | FromWorker
  | DiskCheck
  /** Reput waits for the end of a shortage. Without a reason, it continues, or uses the reserve. */
  | { readonly kind: 'paused'; readonly reason?: Reason | undefined }
  /** The store has no message of these deleted topics any more. */
  | { readonly kind: 'deletions-expired'; readonly deletions: readonly TopicDeletion[] }

/** From the reput worker, in the order of the requests. */
export type DeletionReport =
  /** The oldest `count` topic deletions are saved on the disk. */
  | { readonly kind: 'deletions-saved'; readonly count: number }
  /** The queues of the oldest topic deletion are gone, except those with later messages. */
  | { readonly kind: 'topic-deleted'; readonly keptQueueIds: readonly number[] }
  /** The oldest queue to restart is gone. */
  | { readonly kind: 'queue-deleted' }

/** From the event loop to every worker: use these settings from now on. */
export interface NewSettings {
  readonly kind: 'settings'
  readonly config: StoreConfig
}

/** From the event loop to the reput worker, which reads them between two steps. */
export type ToReput =
  | NewSettings
  | DeleteTopic
  /** Delete a queue, of which everything is built. Its next message has the offset 0. */
  | { readonly kind: 'restart-queue'; readonly topic: string; readonly queueId: number }
  /** The log starts here now. Delete the parts of queues and index that point before it. */
  | { readonly kind: 'trim'; readonly logStartOffset: number }
  /** Flush everything that is built, without waiting for the interval. */
  | { readonly kind: 'sync' }

export interface DeleteTopic {
  readonly kind: 'delete-topic'
  readonly topic: string
  /** Messages before this physical offset are deleted. */
  readonly untilOffset: number
  /** End of the log at the request. A replica learns of a deletion later than it happened. */
  readonly atOffset: number
}

/**
 * From the event loop and the reput worker to the housekeeping worker, which handles them in order.
 */
export type ToHousekeeping =
  | NewSettings
  | { readonly kind: 'prepare'; readonly startOffset: number }
  | { readonly kind: 'sync-queues'; readonly built: BuiltFiles }
  /** Report the free space, and the age of the segment at this offset. */
  | { readonly kind: 'check-disk'; readonly startOffset: number }
  /** The segment is closed everywhere, so its file can be deleted. */
  | { readonly kind: 'delete-segment'; readonly startOffset: number }
  /** Write the last checkpoint and end. */
  | { readonly kind: 'stop' }

/** {@link ToHousekeeping}, which public types name, and what it has to know during a shortage. */
export type Chore = ToHousekeeping & {
  /** With `prepare`: a record that frees space waits for the segment. */
  readonly isUrgent?: boolean
  /** With `check-disk`: reput is paused, so it hands over no files to flush. */
  readonly isPaused?: boolean
  /** With `check-disk`: sends are rejected, so look for files that take space in vain. */
  readonly isShort?: boolean
}
