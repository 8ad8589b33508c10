/** The queues in a tier, as the event loop sees them: their ranges, and pages of their units. */

import { Recent, SharedLoads } from '../../engine/base/recent.ts'
import { MIB } from '../../engine/base/units.ts'
import type { QueueKey } from '../../engine/queue/built-counts.ts'
import type { ClockSteps } from '../../engine/queue/clock-steps.ts'
import type { HistoryPage } from '../../engine/read/history-units.ts'
import type { Missing } from '../../engine/read/log-span.ts'
import {
  notInTier,
  queueKeyOf,
  sealedEndOf,
  segmentAt,
  type TierQueue,
} from '../../engine/tier/manifest.ts'
import type { HistorySearch, QueueHistory } from '../read/segment-source.ts'
import type { Downloads } from './downloads.ts'
import type { IndexPage } from './history-index.ts'
import type { TieredStore } from './store-tier.ts'

const CACHED_BYTES_MAX = 16 * MIB
/** Of one queue, for readers at different offsets. */
const CACHED_PAGES_MAX = 16
const PAGE_OVERHEAD_BYTES = 512

interface CachedPage extends IndexPage {
  /** Whether the page after it was requested. */
  isFollowed: boolean
}

export class TierQueues implements QueueHistory {
  readonly #store: TieredStore
  readonly #downloads: Downloads
  /** By topic and queue id. */
  #queues = new Map<string, TierQueue[]>()
  #deletions = new Map<string, number>()
  /** By {@link cacheKeyOf}, the newest first. */
  readonly #pages = new Recent<string, readonly CachedPage[]>(CACHED_BYTES_MAX)
  readonly #loads = new SharedLoads<void>()

  constructor(store: TieredStore, downloads: Downloads) {
    this.#store = store
    this.#downloads = downloads
  }

  get clockSteps(): ClockSteps {
    return this.#downloads.history.clockSteps
  }

  get oldestMs(): number | undefined {
    return this.#downloads.history.segments[0]?.minMs
  }

  /** Call it when the history has changed. */
  adopt(isContinued: boolean): void {
    const { queues, deletions } = this.#downloads.history
    if (!isContinued) this.#pages.clear()
    this.#deletions = new Map(deletions)
    this.#queues = new Map(queues.map(({ topic }) => [topic, []]))
    for (const queue of queues) this.#queues.get(queue.topic)![queue.queueId] = queue
  }

  deletedOffsetOf(topic: string): number {
    const offset = this.#deletions.get(topic) ?? 0
    // The local queues follow later deletions by themselves.
    return offset <= this.#store.log.segments.startOffset ? offset : 0
  }

  minOffsetOf(name: QueueKey): number {
    const queue = this.#find(name)
    // Readers must wait for what the manifest at hand does not reach, and not skip it.
    if (this.#isOutdated) return queue?.minOffset ?? 0
    const isThere = queue !== undefined && queue.minOffset < queue.endOffset
    return isThere ? queue.minOffset : Number.POSITIVE_INFINITY
  }

  firstRecordFrom(name: QueueKey, physicalOffset: number): number {
    const queue = this.#find(name)
    const isThere = queue !== undefined && queue.lastRecordOffset >= physicalOffset
    return isThere ? Math.max(physicalOffset, queue.sinceOffset) : Number.POSITIVE_INFINITY
  }

  isLost(physicalOffset: number): boolean {
    const isLocal = physicalOffset >= this.#store.log.segments.startOffset
    const segment = isLocal ? undefined : segmentAt(this.#downloads.history, physicalOffset)
    if (segment?.isLost === true) this.#downloads.noteSkippedSegment(segment)
    return segment?.isLost === true
  }

  pageOf(name: QueueKey, queueOffset: number, missing: Missing): HistoryPage | undefined {
    const queue = this.#reaching(name, queueOffset + 1)
    const page = this.#cached(queue, queueOffset)
    if (page?.lostEndOffset !== undefined) {
      this.#downloads.noteSkipped(queue, queueOffset, page.lostEndOffset)
    }
    if (page === undefined) missing.others.push(() => this.#load(queue, queueOffset))
    else if (!page.isFollowed && page.endOffset < queue.endOffset) {
      page.isFollowed = true
      // The read that needs the page requests it again, and reports a failure.
      void Promise.allSettled([this.#load(queue, page.endOffset)])
    }
    return page
  }

  async offsetsAt(startOffset: number): Promise<(queue: QueueKey) => number> {
    if (this.#isOutdated) throw notInTier(`offset ${startOffset}`)
    if (startOffset <= this.#downloads.history.startOffset) {
      return (name) => this.#find(name)?.minOffset ?? 0
    }
    const offsets = await this.#downloads.call('offsetsAt', startOffset)
    return (name) => (this.#find(name) && offsets.get(queueKeyOf(name))) ?? 0
  }

  async search(name: QueueKey, wanted: HistorySearch): Promise<number> {
    const queue = this.#reaching(name, wanted.endOffset)
    const { startOffset } = this.#store.log.segments
    const isLater = this.#downloads.history.segments.every(
      (segment) => segment.startOffset >= startOffset || segment.maxMs < wanted.timestampMs,
    )
    // Consumers that start at a recent time do not depend on the tier.
    if (isLater && wanted.edge === 'start') return wanted.endOffset
    return this.#downloads.call('search', queue, wanted)
  }

  async storeTimeOf(name: QueueKey, queueOffset: number): Promise<number> {
    const queue = this.#reaching(name, queueOffset + 1)
    if (queueOffset === queue.endOffset - 1 && queue.lastMs > 0) return queue.lastMs
    return (await this.#downloads.call('stampOf', queue, queueOffset)).storeTimestampMs
  }

  get #isOutdated(): boolean {
    return sealedEndOf(this.#downloads.history) < this.#store.log.segments.startOffset
  }

  #find({ topic, queueId }: QueueKey): TierQueue | undefined {
    const queue = this.#queues.get(topic)?.[queueId]
    if (queue === undefined) return undefined
    return queue.lastRecordOffset < this.#store.deletions.untilOffsetOf(topic) ? undefined : queue
  }

  #reaching(name: QueueKey, endOffset: number): TierQueue {
    const queue = this.#find(name)
    if (queue !== undefined && (endOffset <= queue.endOffset || !this.#isOutdated)) return queue
    throw notInTier(`message ${endOffset - 1} of queue ${name.queueId} of ${name.topic}`)
  }

  #cached(queue: TierQueue, queueOffset: number): CachedPage | undefined {
    return this.#pages
      .get(cacheKeyOf(queue))
      ?.find(({ firstOffset, endOffset }) => queueOffset >= firstOffset && queueOffset < endOffset)
  }

  #load(queue: TierQueue, queueOffset: number): Promise<void> {
    const key = cacheKeyOf(queue)
    return this.#loads.run(`${queueOffset} ${key}`, async () => {
      if (this.#cached(queue, queueOffset) !== undefined) return
      const found = await this.#downloads.call('pageOf', queue, queueOffset)
      const { buffer, byteOffset, length } = found.bytes
      const page = { ...found, bytes: Buffer.from(buffer, byteOffset, length), isFollowed: false }
      const pages = [page, ...(this.#pages.get(key) ?? [])].slice(0, CACHED_PAGES_MAX)
      const weight = pages.reduce((sum, { bytes }) => sum + bytes.length + PAGE_OVERHEAD_BYTES, 0)
      this.#pages.set(key, pages, weight)
    })
  }
}

/** It differs for the next topic of the same name. */
function cacheKeyOf(queue: TierQueue): string {
  return `${queue.sinceOffset}/${queueKeyOf(queue)}`
}
