/** The segment source of a store with a tier: the local segments, and history before them. */
import { performance } from '../../engine/base/real-timers.ts'
import type { FlatRanges, LogRange, LogSpan } from '../../engine/read/log-span.ts'
import { corruptObject, type History, pieceKey, segmentAt } from '../../engine/tier/manifest.ts'
import type { Checks } from '../read/load-plan.ts'
import { loadRecords, type SegmentSource } from '../read/segment-source.ts'
import type { Downloads } from './downloads.ts'
import type { TieredStore } from './store-tier.ts'
import { TierBlocks } from './tier-blocks.ts'
import { TierQueues } from './tier-queues.ts'

export class TierSource implements SegmentSource {
  readonly verified: SegmentSource['verified']
  readonly history: TierQueues
  readonly #local: SegmentSource
  readonly #downloads: Downloads
  readonly #blocks: TierBlocks
  /** Of the segments whose loss is accepted. */
  #lostStarts: readonly number[] = []

  constructor(store: TieredStore, local: SegmentSource, downloads: Downloads) {
    this.verified = local.verified
    this.history = new TierQueues(store, downloads)
    this.#local = local
    this.#downloads = downloads
    this.#blocks = new TierBlocks({
      segmentBytes: store.log.segments.segmentBytes,
      cacheBytes: store.config.tierCacheBytes,
      download: async (physicalOffset, targets) => {
        const starts = await downloads.readLog(physicalOffset, targets)
        const lengthBytes = targets.reduce((sum, { length }) => sum + length, 0)
        const nowMs = Math.floor(performance.now())
        this.verified?.clear(physicalOffset, lengthBytes)
        for (const start of starts) this.verified?.add(physicalOffset + start, nowMs)
      },
    })
  }

  get startOffset(): number {
    return Math.min(this.#downloads.history.startOffset, this.#local.startOffset)
  }

  get trustedOffset(): number {
    return Math.max(this.#local.trustedOffset, this.#local.startOffset)
  }

  adopt(history: History): void {
    const last = this.#downloads.history.segments.at(-1)
    const lostStarts = history.segments.flatMap((one) => (one.isLost ? one.startOffset : []))
    const hasNewLoss = lostStarts.some((start) => !this.#lostStarts.includes(start))
    this.#lostStarts = lostStarts
    const isContinued =
      last === undefined || (segmentAt(history, last.startOffset)?.id === last.id && !hasNewLoss)
    if (!isContinued) this.#blocks.clear()
    this.#downloads.history = history
    this.history.adopt(isContinued)
  }

  find(physicalOffset: number, lengthBytes: number, nowMs: number): LogSpan | undefined {
    if (physicalOffset >= this.#local.startOffset)
      return this.#local.find(physicalOffset, lengthBytes, nowMs)
    const span = this.#blocks.find(physicalOffset, lengthBytes)
    if (span === undefined) return undefined
    // Here, so that filters that match nothing and slaves that catch up get read-ahead too.
    this.#blocks.noteRead(span, this.#readableEndAfter(physicalOffset))
    // A copy from several blocks is verified each time: any of them may be a new download.
    if (span.memory.bytes.length === lengthBytes) this.verified?.clear(physicalOffset, 1)
    return span
  }

  reachOf(span: LogSpan, nowMs: number): number {
    if (this.#isLocal(span)) return this.#local.reachOf?.(span, nowMs) ?? 0
    return span.physicalOffset - span.start + span.memory.bytes.length
  }

  findLoaded(physicalOffset: number, lengthBytes: number): LogSpan | undefined {
    return this.#local.findLoaded?.(physicalOffset, lengthBytes)
  }

  noteCorrupt(range: LogRange): void {
    const segment = segmentAt(this.#downloads.history, range.physicalOffset)
    if (segment === undefined || this.#isLocal(range)) return
    this.#blocks.drop(range)
    this.#downloads.noteFailure(corruptObject(pieceKey('log', segment)))
  }

  async load(ranges: readonly LogRange[]): Promise<void> {
    const local = ranges.filter((range) => this.#isLocal(range))
    const remote = ranges.filter((range) => !this.#isLocal(range))
    if (local.length > 0) await this.#local.load(local)
    if (remote.length > 0) await this.#blocks.load(remote)
  }

  loadRecords(ranges: FlatRanges, checks: Checks): Promise<boolean> {
    return loadRecords(this.#local, ranges, checks)
  }

  forget(): void {
    this.#blocks.clear()
    this.#local.forget?.()
  }

  /** Read-ahead ends before a lost segment, and before the local ones. */
  #readableEndAfter(physicalOffset: number): number {
    return Math.min(
      this.#lostStarts.find((start) => start > physicalOffset) ?? Infinity,
      this.#local.startOffset,
    )
  }

  #isLocal({ physicalOffset }: LogRange): boolean {
    return physicalOffset >= this.#local.startOffset
  }
}
