/** What a store and its tier know of each other. */
import type { StoreError } from '../../engine/base/errors.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import type { CommitLog } from '../../engine/log/commit-log.ts'
import type { QueueKey } from '../../engine/queue/built-counts.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import type { StoreReader } from '../read/store-reader.ts'
import type { Holds } from '../retention/holds.ts'
import type { TierStatus } from './tier-status.ts'

/** The part of `ThreadedStore` that a tier uses. */
export interface TieredStore {
  readonly status: string
  readonly config: StoreConfig
  readonly layout: StoreLayout
  readonly log: CommitLog
  readonly lastRecordOffset: number
  readonly flushedOffset: number
  readonly reputOffset: number
  readonly building: { readonly isLimited: boolean }
  readonly retention: { checkSoon(): void; failTrims(error: StoreError): void }
  readonly reads: StoreReader
  readonly holds: Holds
  readonly progress: { readonly pause: StoreError | undefined }
  readonly streams: object | undefined
  readonly tier: StoreTier | undefined
  readonly deletions: { untilOffsetOf(topic: string): number }
  wantFlush(offset: number): void
  wantReput(seenOffset: number): boolean
  close(): Promise<void>
}

/** The program that appends to the store. */
export interface TierLeader {
  /** Of its election, or 0 without one; undefined once it is deposed, unless it is retiring. */
  epoch(): number | undefined
  /** Whether it stops and has handed over. It uploads until its successor has claimed the tier. */
  isRetiring(): boolean
  /** Writes its tables to their files. */
  save(): Promise<void>
  needs(): {
    /** Whether a restore should bring back all local segments, and not just the last. */
    readonly isLocalLogNeeded: boolean
    readonly isReplicated: boolean
    /** By topic, the start of a segment before which nobody needs its messages. */
    readonly spentOffsets: ReadonlyMap<string, number>
  }
}

/** An `owner` is the writer without an election. */
export type TierRole = 'owner' | 'replica'

export interface StoreTier {
  readonly status: TierStatus
  /** Why uploads fail at present. */
  readonly problem: StoreError | undefined
  /** The end of the segments that have at most this share of their time left; 0 for none. */
  endangeredOffset(share: number): number
  /** For statistics, which have to work while the tier does not. @returns undefined then */
  storeTimeOf(queue: QueueKey, queueOffset: number): Promise<number | undefined>
  /**
   * A replica starts in any case, and so does a store that knows its tier and cannot reach it.
   * @throws {StoreError} why an owner cannot claim the tier
   */
  start(role: TierRole): Promise<void>
  /** Uploads from now on. @param leader @default one without tables or replicas */
  lead(leader?: TierLeader): void
  /**
   * Resolves when the tier has the log and the tables as they are now. On a slave, when that has
   * read the manifest again.
   * @throws {StoreError} why the attempt has failed
   */
  upload(): Promise<void>
  /** Deletes the segments before an offset that have left the local disk. @throws as `upload` */
  trim(offset: number): Promise<void>
  /**
   * @param isClean whether the log is flushed and built, so that the rest can be uploaded
   * @returns why that has failed
   */
  close(isClean: boolean): Promise<StoreError | undefined>
}
