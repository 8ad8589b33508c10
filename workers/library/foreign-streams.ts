/** Reads the streams of a store that another process or thread writes. */
import { StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import { StreamView } from '../streams/stream-view.ts'
import type { StreamName } from './arguments.ts'
import type { LazyRecord } from './log-record.ts'
import type { LogRange, StreamPart } from './log-source.ts'
import { pagePart, type SegmentFiles } from './segment-files.ts'
import { describeName } from './store-conflict.ts'

/** A writer replaces its files rarely. */
const ATTEMPTS_MAX = 3

export class ForeignStreams {
  readonly #view: StreamView
  readonly #segments: SegmentFiles
  readonly #logRange: () => LogRange
  /** Steps run one after the other, since each moves the view. */
  #step: Promise<unknown> = Promise.resolve()

  /** @param logRange the part of the log that can be read now */
  constructor(layout: StoreLayout, segments: SegmentFiles, logRange: () => LogRange) {
    this.#view = new StreamView(layout, segments.segmentBytes)
    this.#segments = segments
    this.#logRange = logRange
  }

  /** Runs a step when the view has reached the log's present end. */
  use<T>(step: (view: StreamView, log: LogRange) => T | Promise<T>): Promise<T> {
    const run = async (): Promise<T> => {
      for (let attempt = 1; ; attempt += 1) {
        const log = this.#logRange()
        try {
          await this.#view.catchUp(log.minOffset, log.maxOffset)
          return await step(this.#view, log)
        } catch (error) {
          const isReplaced = systemErrorCode(error) === 'STORE_FILE_INVALID'
          const isTrimmed = this.#logRange().minOffset > log.minOffset
          if (!isTrimmed && (!isReplaced || attempt >= ATTEMPTS_MAX)) throw error
        }
      }
    }
    const own = this.#step.then(run, run)
    this.#step = own
    return own
  }

  /**
   * The offset of a stream's next record, which is after those that cannot be read yet.
   * @param logEnd finds the end of the records that follow an offset
   */
  async nextOffset(
    { topic, stream }: StreamName,
    logEnd: (from: number) => number,
  ): Promise<number> {
    let [next, offset] = await this.use(
      (view, log) => [view.nextOffset(view.find(topic, stream)), log.maxOffset] as const,
    )
    for (const endOffset = logEnd(offset); offset < endOffset;) {
      const { records, nextOffset } = await this.#segments.readRun(offset, endOffset)
      const last = records.findLast((record) => record.topic === topic && record.stream === stream)
      next = Math.max(next, (last?.streamOffset ?? -1) + 1)
      offset = nextOffset
    }
    return next
  }

  /** See `LogSource.readStream`. */
  async read(part: StreamPart): Promise<LazyRecord[]> {
    const { topic, stream, from, to, reverse } = part
    const places = await this.use((view) =>
      view.places(view.find(topic, stream), from, to, reverse),
    )
    const { length } = places.sizes
    const wanted = reverse ? to - 1 : from
    const place = `offset ${wanted} of ${describeName(part)}`
    if (length === 0 || places.firstOffset + (reverse ? length - 1 : 0) !== wanted) {
      throw new StoreError('STORE_OFFSET_GONE', `${place} was deleted`)
    }
    const cut = pagePart(this.#segments, places, reverse)
    const page = { physicalOffsets: cut(places.physicalOffsets), sizes: cut(places.sizes) }
    const records = page.sizes.length === 0 ? [] : await this.#segments.readPlaces(page, reverse)
    if (records.length === 0 || records.some((record) => record.topic !== topic)) {
      throw new StoreError('STORE_RECORD_CORRUPT', `the log does not match ${place}`)
    }
    const firstOffset = reverse ? to - records.length : from
    return records.map((record, index) => record.placeIn(stream, firstOffset + index))
  }

  close(): void {
    this.#view.close()
  }
}
