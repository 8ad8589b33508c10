import type { StoreError } from '../../engine/base/errors.ts'

/** The state of a store's tier. Totals count since the store was opened. */
export interface TierStatus {
  /** The bucket and prefix, or the folder. */
  readonly location: string
  /** Whether this store uploads. A slave only reads. */
  readonly isWriter: boolean
  /** Physical offset of the oldest byte in the tier. */
  readonly startOffset: number
  /** The end of the uploaded log: a restore gets this far. */
  readonly endOffset: number
  /** Physical offset of the oldest byte on the local disk. */
  readonly localOffset: number
  readonly segmentCount: number
  /** Bytes of the log that are not uploaded yet. */
  readonly lagBytes: number
  /** Age of the last state that is wholly uploaded, in milliseconds; 0 on a slave. */
  readonly lagMs: number
  /** Bytes of the log. */
  readonly uploadedBytes: number
  readonly downloadedBytes: number
  readonly failedUploadCount: number
  readonly failedReadCount: number
  /** Messages of salvaged segments that readers have skipped. Each counts once. */
  readonly skippedCount: number
  /** Why uploads or reads fail at present. */
  readonly problem: StoreError | undefined
}
