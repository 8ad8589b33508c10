/** What the event loop and the tier's threads tell each other. */
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import type { History, Manifest, Moment } from '../../engine/tier/manifest.ts'

export interface TierSetup {
  readonly layout: StoreLayout
  /** It follows the store's changes. */
  config: StoreConfig
  readonly segmentBytes: number
  /** See `BuiltCounts`. */
  readonly counts: SharedArrayBuffer
  /** One word: the limit of uploads in bytes per second, which may change during one. */
  readonly rate: BigInt64Array
}

/** What a store knows of its tier. */
export interface TierView {
  /** Undefined when it is as in the last view. */
  readonly history: History | undefined
  /** The tier is proven to have the local segments before this offset. */
  readonly safeOffset: number
  /** The end of the log in the tier, with its tail. */
  readonly endOffset: number
  readonly progress: Manifest['progress']
  readonly times: Manifest['times']
  /** How far this host's clock is ahead of the tier's, if that is a lot. */
  readonly clockLeadMs: number
  /** The keys of objects that the tier has lost. */
  readonly missingKeys: readonly string[]
  /** For the log, once. */
  readonly warnings: readonly string[]
}

export interface Snapshot extends Moment {
  /** The last record before the end; -1 when unknown. */
  readonly lastRecordOffset: number
  /** See `TierLeader.needs`. */
  readonly spentOffsets: ReadonlyMap<string, number>
}
