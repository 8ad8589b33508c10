import { silentLogger } from '../../engine/base/logger.ts'
import { TimeHistogram } from '../../engine/base/time-histogram.ts'
import type { ColdRange } from '../../engine/file/cold-range.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import type { MappedRegion } from '../../engine/file/mapped-region.ts'
import type { RecordSource } from '../../engine/format/record-encoder.ts'
import type { AppendOutcome } from '../../engine/log/append-outcome.ts'
import type { CommitLog } from '../../engine/log/commit-log.ts'
import type { QueueTail } from '../../engine/log/queue-tail.ts'
import type { GetRequest } from '../../engine/read/resident-reader.ts'
import {
  parseStoreOptions,
  type StoreConfig,
  type StoreOptions,
} from '../../engine/store/store-options.ts'
import type { FileRanges } from '../../workers/read/load-plan.ts'
import type { LoadFiles } from '../../workers/read/loader.ts'
import { type ReadResult, StoreReader } from '../../workers/read/store-reader.ts'
import { UnitPage } from '../../workers/read/unit-pages.ts'
import { Holds } from '../../workers/retention/holds.ts'
import type { StoreListener, ThreadedStore } from '../../workers/store/threaded-store.ts'
import { LogProgress } from '../../workers/threads/log-progress.ts'
import { SteppedStore } from './stepped-store.ts'

/**
 * Replaces a broker's {@link ThreadedStore}. It has a real log, queues and reader, but no threads:
 * a test decides when messages are flushed.
 */
export class DrivenStore {
  readonly status = 'open'
  readonly config: StoreConfig
  readonly stepped: SteppedStore
  /** While this is true, messages are only flushed by {@link flush}. */
  isFlushStuck = false
  /** Tells the reader which parts of a segment are not in memory. */
  isCold: (start: number) => boolean = () => false
  /** Called when the reader needs parts that are not in memory. The system may evict any page. */
  onWarm: (ranges: readonly ColdRange[]) => Promise<void> = async (ranges) => {
    for (const { path, position, lengthBytes } of ranges) {
      const fd = this.#files.open(path, 'read')
      this.#files.read(fd, Buffer.alloc(lengthBytes), 0, lengthBytes, position)
      this.#files.close(fd)
    }
  }
  readonly progress = new LogProgress(this)
  readonly #listeners: StoreListener[] = [this.progress]
  readonly #files: FileSystem
  readonly corruptAtMs = Number.NEGATIVE_INFINITY
  readonly flushTimes = new TimeHistogram()
  readonly reads: StoreReader
  readonly holds = new Holds()
  readonly retention = { slavesEndOffset: Infinity, serveSlaves: () => undefined }
  #wantedFlushOffset = 0
  #flushing: NodeJS.Immediate | undefined
  #isReputWanted = false

  constructor(files: FileSystem, directory: string, options: StoreOptions, logger = silentLogger) {
    this.#files = files
    this.config = parseStoreOptions(options)
    const seen = withColdRegions(files, (start) => this.isCold(start))
    this.stepped = new SteppedStore(seen, directory, options, {
      isForBroker: true,
      onWritten: (offset, _timestampMs, queues) => this.#onWritten(offset, queues),
      onFirstStaged: () => void setImmediate(() => this.log.commitStaged()),
    })
    const load: LoadFiles = (wanted) => this.warm(wanted.flatMap(rangesOf)).then(() => false)
    this.reads = new StoreReader(this.stepped.store, load, logger)
  }

  get asThreaded(): ThreadedStore {
    return this as unknown as ThreadedStore
  }

  get log(): CommitLog {
    return this.stepped.store.log
  }

  get layout(): SteppedStore['store']['layout'] {
    return this.stepped.store.layout
  }

  get flushedOffset(): number {
    return this.stepped.flusher.flushedOffset
  }

  get reputOffset(): number {
    return this.stepped.reputter.reputOffset
  }

  /** Queues are built as soon as the log is written, and nothing limits reads. */
  readonly building = { isLimited: false, awaitsFlush: false, limitOffset: Infinity }
  readonly isFlushing = true
  readonly isBuilding = true

  listen(listener: StoreListener): () => void {
    this.#listeners.push(listener)
    return () => {
      this.#listeners.splice(this.#listeners.indexOf(listener), 1)
    }
  }

  isLight(): boolean {
    return false
  }

  tail(topic: string, queueId: number): QueueTail {
    return this.stepped.store.tails.tail(topic, queueId)
  }

  get tails(): readonly QueueTail[] {
    return this.stepped.store.tails.all()
  }

  followQueue(topic: string, queueId: number): QueueTail {
    const tail = this.tail(topic, queueId)
    if (!this.stepped.store.keepsBatches(topic)) tail.follow()
    return tail
  }

  unitPage(topic: string, queueId: number): UnitPage {
    return new UnitPage(this, () => this.queue(topic, queueId))
  }

  queue(topic: string, queueId: number): ReturnType<SteppedStore['store']['queue']> {
    return this.stepped.store.queue(topic, queueId)
  }

  append(source: RecordSource, tail: QueueTail): AppendOutcome {
    return this.log.append(source, tail)
  }

  read(topic: string, queueId: number, request: GetRequest): Promise<ReadResult> {
    return this.reads.copyQueue(topic, queueId, request)
  }

  readRecord(physicalOffset: number): Promise<Buffer | undefined> {
    return this.reads.copyRecord(physicalOffset)
  }

  maxQueueOffset(topic: string, queueId: number): number {
    return this.tail(topic, queueId).nextQueueOffset
  }

  warm(ranges: readonly ColdRange[]): Promise<void> {
    return this.onWarm(ranges)
  }

  wantFlush(offset: number): void {
    if (offset <= this.#wantedFlushOffset) return
    this.#wantedFlushOffset = offset
    if (!this.isFlushStuck) this.#flushing ??= setImmediate(() => this.flush())
  }

  wantReput(seenOffset: number): boolean {
    this.#isReputWanted = true
    return this.reputOffset <= seenOffset
  }

  /** Flushes the log and tells the listeners. */
  flush(): void {
    this.#cancelFlush()
    this.isFlushStuck = false
    this.stepped.flush()
    for (const listener of this.#listeners) listener.onFlushed?.(this.flushedOffset)
  }

  #cancelFlush(): void {
    clearImmediate(this.#flushing)
    this.#flushing = undefined
  }

  close(): void {
    this.#cancelFlush()
    this.isFlushStuck = true
    this.reads.close()
    this.stepped.kill()
  }

  #onWritten(offset: number, queues: readonly QueueTail[]): void {
    if (this.config.flush === 'sync') this.wantFlush(offset)
    for (const listener of this.#listeners) listener.onWritten?.(offset, queues)
    setImmediate(() => this.#build())
  }

  #build(): void {
    this.stepped.reput()
    if (!this.#isReputWanted) return
    this.#isReputWanted = false
    for (const listener of this.#listeners) listener.onReput?.(this.reputOffset)
  }
}

/** The same files, with mappings that report cold parts as not resident. */
function withColdRegions(files: FileSystem, isCold: (start: number) => boolean): FileSystem {
  const map = (fd: number, lengthBytes: number): MappedRegion => {
    const region = files.map(fd, lengthBytes)
    const isResident = region.isResident.bind(region)
    region.isResident = (start, length) => !isCold(start) && isResident(start, length)
    return region
  }
  return new Proxy(files, {
    get: (target, name) => {
      if (name === 'map') return map
      const member: unknown = Reflect.get(target, name)
      return typeof member === 'function' ? member.bind(target) : member
    },
  })
}

export function rangesOf({ path, ranges }: FileRanges): ColdRange[] {
  return ranges.flatMap((position, at) =>
    at % 2 === 0 ? { path, position, lengthBytes: ranges[at + 1]! } : [],
  )
}
