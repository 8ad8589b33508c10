/**
 * The store as the broker sees it: appending, reading, queue ranges, progress and events.
 * `ThreadedStore` implements it. This page also exports the values and types that its members use.
 *
 *     physical offsets:   start ─────── reput ──── written ──── appended
 *                                  flushed ─────────┘
 *
 * _Reput_ builds queues and index from the log, in another thread. A _tail_ is the end of a queue.
 *
 * - Every call and event runs on the event loop, which is the log's only writer.
 * - `reputOffset` and `flushedOffset` never exceed `log.writtenOffset`, except while replication
 *   truncates the log. That never exceeds `log.appendedOffset`.
 * - An append is staged. It is written when the tick ends, or the buffer or segment is full
 *   (`onWritten`). If that fails, all staged ones are rolled back (`onRolledBack`). Nothing may be
 *   acknowledged before it is written.
 * - A queue is a topic and a queue id. Reads and ranges work alike for consume queues, batch queues
 *   and light queues, and for messages on the disk and in a tier.
 * - The first use of a queue creates it, and reads its end from the disk. So check a client's topic
 *   and queue id first. The first `usedQueueIds` of a topic does that for all its queues.
 * - After that, members that block the event loop on a read end in `Sync`. The others leave the
 *   disk to the loader, unless the system cannot tell what is in memory (`../read/README.md`).
 */
import type { StoreError } from '../../engine/base/errors.ts'
import type { TimeHistogram } from '../../engine/base/time-histogram.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import type { RecordSource } from '../../engine/format/record-encoder.ts'
import type { AppendOutcome } from '../../engine/log/append-outcome.ts'
import type { CommitLog } from '../../engine/log/commit-log.ts'
import type { QueueTail } from '../../engine/log/queue-tail.ts'
import type { QueueKey } from '../../engine/queue/built-counts.ts'
import type { TimeBoundary } from '../../engine/queue/queue-time-search.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import type { QueryPool } from '../read/query-pool.ts'
import type { QueueRequest, ReadResult, StoreReader } from '../read/store-reader.ts'
import type { UnitPage } from '../read/unit-pages.ts'
import type { Holds } from '../retention/holds.ts'
import type { LightQueues } from '../streams/light-queues.ts'
import type { StoreStreams } from '../streams/store-streams.ts'
import type { LogProgress } from '../threads/log-progress.ts'
import type { QueueListener } from '../threads/store-listener.ts'

export interface Store extends Appending, Reading, QueueRanges, Progress, Retention, Streams {
  readonly status: string
  /** The present settings. */
  readonly config: StoreConfig
  /** The store's folders. The broker's own files go to `config` and `work`. */
  readonly layout: StoreLayout
  /** Subscribes to the store's events. @returns a function that unsubscribes */
  listen(listener: QueueListener): () => void
}

interface Appending {
  readonly log: Log
  /** The end of a consume queue or batch queue. It stays valid until the topic is deleted. */
  tail(topic: string, queueId: number): QueueTail
  /** Stages a message. After `APPENDED`, the `last…` fields of {@link log} describe its record. */
  append(source: RecordSource, tail: QueueTail): AppendOutcome
  /** Makes a new topic store each batch as one record. Resolves when that is saved. */
  keepBatches(topic: string): Promise<void>
  keepsBatches(topic: string): boolean
}

/** The appending end of the commit log. */
export interface Log
  extends Pick<
    CommitLog,
    // Offsets and time.
    | 'appendedOffset'
    | 'writtenOffset'
    | 'clock'
    | 'nextTimestampMs'
    | 'renewTimestamp'
    // Limits, and the reasons why appends fail.
    | 'messageBytesMax'
    | 'writeBytesMax'
    | 'hasNextSegment'
    | 'refusal'
    | 'obstacle'
    // Appends of single messages and batches.
    | 'admit'
    | 'makeRoom'
    | 'append'
    | 'appendDespiteShortage'
    | 'lastPhysicalOffset'
    | 'lastQueueOffset'
    | 'lastRecordBytes'
    // The fast path, which encodes its records in the staging buffer.
    | 'memory'
    | 'findRoom'
    | 'takeRecords'
    | 'takeQueue'
    | 'commitStaged'
  > {
  /** The files on the local disk. */
  readonly segments: Pick<
    CommitLog['segments'],
    'segmentBytes' | 'startOffset' | 'count' | 'find' | 'last' | typeof Symbol.iterator
  >
}

interface Reading {
  readonly reads: Reads
  readonly queries: Pick<QueryPool, 'findByKey'>
  /** Copies messages of a queue. @throws {StoreError} `STORE_IO_FAILED` */
  read(topic: string, queueId: number, request: QueueRequest): Promise<ReadResult>
  /** Copies the record that starts at a physical offset, if one does. @throws as {@link read} */
  readRecord(physicalOffset: number): Promise<Buffer | undefined>
  /** Reads the units of a consume queue a page at a time, for a reader that needs them all. */
  unitPage(topic: string, queueId: number): UnitPage
  /**
   * Keeps the newest records of a queue at hand for consumers that wait at its end.
   * @returns its tail; undefined for a queue that has none, whose messages wait for reput
   */
  followQueue(topic: string, queueId: number): QueueTail | undefined
}

/** Zero-copy reads, whose spans are valid until the end of the tick or of a lease. */
export type Reads = Pick<
  StoreReader,
  // Messages of a queue.
  | 'queue'
  | 'queueInMemory'
  | 'limits'
  | 'leases'
  // Records by physical offset, and reads of several steps.
  | 'startOffset'
  | 'unitsOffset'
  | 'oldestTime'
  | 'span'
  | 'spanInMemory'
  | 'spanIn'
  | 'run'
  | 'preloadRecords'
  | 'loadFiles'
  | 'describe'
  // The start of a queue, and whether the queue can be read.
  | 'readMinOffset'
  | 'loadMinOffset'
  | 'minOffsetSync'
  | 'recentMinOffsetSync'
  | 'localMinOffsetSync'
  | 'offsetsAt'
  | 'isInTierSync'
  | 'isReady'
  | 'assertReady'
  | 'expiry'
  // Failures.
  | 'retryPolicy'
  | 'failedCount'
  | 'corruptCount'
>

/** {@link Reads} has the start of a queue, since retention moves it. */
interface QueueRanges {
  /** The queue offset of the next message. It counts staged messages too. */
  maxQueueOffset(topic: string, queueId: number): number
  /** The queues of a topic from `firstId` on that have ever had messages. */
  usedQueueIds(topic: string, firstId: number): number[]
  /** The store time of a message in milliseconds; undefined when it does not exist. */
  storeTimeOf(queue: QueueKey, queueOffset: number): Promise<number | undefined>
  /** The first message at or after a time, or with `upper` the last one at or before it. */
  offsetAtTime(queue: QueueKey, timestampMs: number, boundary: TimeBoundary): Promise<number>
  /** The topics that have queue files. */
  storedTopicsSync(): string[]
  /** The queues that have files, or were used since the start. */
  storedQueuesSync(): QueueKey[]
}

interface Progress {
  /** The log is on the disk up to this physical offset. */
  readonly flushedOffset: number
  /** Queues and index have the log up to this physical offset. */
  readonly reputOffset: number
  /**
   * Reput and reads of queues end at `limitOffset`: with sync flush at the flushed offset, and in
   * an elected group (`isLimited`) at the confirmed one. Reads by physical offset do not.
   */
  readonly building: {
    readonly isLimited: boolean
    readonly limitOffset: number
    readonly buildableOffset: number
  }
  /** Promises for offsets. Hot paths use {@link wantFlush} and {@link wantReput} instead. */
  readonly progress: Pick<
    LogProgress,
    'whenWritten' | 'whenFlushed' | 'whenBuilt' | 'whenBuiltSoon' | 'unlessPaused' | 'pause'
  >
  /** Requests an `onFlushed` for an offset. With sync flush, every write does that itself. */
  wantFlush(offset: number): void
  /** Requests one `onReput` beyond `seenOffset`. @returns false when reput is there already */
  wantReput(seenOffset: number): boolean
  /** False once the reput thread has failed. */
  readonly isBuilding: boolean
  /** False once the flush thread has failed. */
  readonly isFlushing: boolean
  /** Whether the present flush has taken longer than `syncFlushTimeout`. */
  readonly isFlushOverdue: boolean
  /** Why the store is unfit for a master: appends fail, or a flush is overdue. */
  readonly obstacle: StoreError | undefined
  /** When a read last met a corrupt record. */
  readonly corruptAtMs: number
  readonly flushTimes: TimeHistogram
}

interface Retention {
  /** Retention deletes a segment only when no holder needs it. */
  readonly holds: Pick<Holds, 'add' | 'local' | 'inTier' | 'releasedOffset'>
  readonly retention: {
    /** The log can grow up to this physical offset before the disk has only its minimum left. */
    readonly roomEndOffset: number
    /** The same, if the disk keeps room for the release of holds. */
    readonly keptEndOffset: number | undefined
    /** The same on the slaves that messages wait for; infinite without any. */
    readonly slavesEndOffset: number
    /** Some of these slaves have yet to tell it. `onReady` follows when they have. */
    readonly isSlavesRoomUnknown: boolean
    /** The size of the log's disk; 0 before the first check. */
    readonly diskBytes: number
    checkSoon(): void
    deleteExpired(): void
    trim(): void
  }
  /** `endangeredOffset` ends the given share of the tier's log that expires first. */
  readonly tier: { endangeredOffset(share: number): number } | undefined
  /** Deletes a topic's queues up to a physical offset. Its records stay until they expire. */
  deleteTopic(topic: string, untilOffset?: number): Promise<void>
  /** `untilOffsetOf` is the physical offset before which a topic's records count as deleted. */
  readonly deletions: { untilOffsetOf(topic: string): number }
}

/** For rules that differ for light queues. Reads and ranges do not need these members. */
interface Streams {
  /** Undefined without `enableLmq`. */
  readonly light: LightQueues | undefined
  /** Whether a topic is a light queue, which has only queue 0 and no {@link Appending.tail}. */
  isLight(topic: string): boolean
  /** Undefined while the store has never had any. */
  readonly streams: StoreStreams | undefined
  useStreams(): StoreStreams
}

export { AppendOutcome } from '../../engine/log/append-outcome.ts'
export type { StagingRoom } from '../../engine/log/commit-log.ts'
export type { QueueTail, TailMirror } from '../../engine/log/queue-tail.ts'
export { appendWholeBatch } from '../../engine/log/whole-batch.ts'
export type { QueueKey } from '../../engine/queue/built-counts.ts'
export type { AnswerLimits } from '../../engine/read/answer-limits.ts'
export { GetStatus } from '../../engine/read/get-status.ts'
export { copyOf, type LogSpan, type Missing } from '../../engine/read/log-span.ts'
export { type MessageFilter, TagsFilter } from '../../engine/read/message-filter.ts'
export {
  createQueueRecords,
  type QueueRecords,
} from '../../engine/read/queue-records.ts'
export type { GetRequest } from '../../engine/read/resident-reader.ts'
export type { RetentionDecision } from '../../engine/store/retention.ts'
export type { TopicNames } from '../../engine/store/topic-names.ts'
export type { Leases } from '../read/leases.ts'
export { isTransient } from '../read/read-retry-policy.ts'
export {
  isFailedRead,
  READ_RETRY_MS,
  RecordCursor,
  type RecordPlace,
  RecordStep,
} from '../read/record-cursor.ts'
export type { NowOrLater, QueueRequest } from '../read/store-reader.ts'
export type { UnitPage } from '../read/unit-pages.ts'
export {
  type DeletionCause,
  describeHold,
  type Holder,
  KEPT_SEGMENTS,
  type Occasion,
  type Question,
  roomSegmentsOf,
  type SegmentRange,
} from '../retention/holds.ts'
export type { OnExpiring, TopicExpiry } from '../retention/topic-expiry.ts'
export type { KnownStream, LightQueues } from '../streams/light-queues.ts'
export type { QueueListener, StoreListener } from '../threads/store-listener.ts'
