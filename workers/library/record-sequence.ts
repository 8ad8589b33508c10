/** A queue and the whole log as the same thing: records in the order of their offsets. */
import { StoreError } from '../../engine/base/errors.ts'
import { KIB } from '../../engine/base/units.ts'
import type { QueueName } from './arguments.ts'
import { POSITIONS_TOPIC } from './log-message.ts'
import type { LazyRecord } from './log-record.ts'
import type { LogRange, LogSource } from './log-source.ts'
import type { SegmentFiles } from './segment-files.ts'

/** Records in ascending order, and the offset at which reading continues in its direction. */
export interface Page {
  readonly records: LazyRecord[]
  readonly nextOffset: number
}

/** All offsets lie within `range`, which is not empty. */
export interface RecordSequence {
  /** For error messages. */
  readonly name: string
  offsetOf(record: LazyRecord): number
  /** The first records at or after an offset. */
  after(offset: number, range: LogRange): Promise<Page>
  /** The last records before an offset. */
  before(offset: number, range: LogRange): Promise<Page>
  /** Offset of the first record stored at or after a time, or the end. Times must not decrease. */
  findTime(timestampMs: number, range: LogRange): Promise<number>
}

const PROBE_BYTES = 4 * KIB

export class QueueSequence implements RecordSequence {
  readonly name: string
  readonly #source: LogSource
  readonly #queue: QueueName

  constructor(source: LogSource, queue: QueueName) {
    this.name = `queue ${queue.queueId} of ${queue.topic}`
    this.#source = source
    this.#queue = queue
  }

  offsetOf(record: LazyRecord): number {
    return record.queueOffset
  }

  async after(from: number, { maxOffset: to }: LogRange): Promise<Page> {
    const records = await this.#source.readQueue({ ...this.#queue, from, to, reverse: false })
    return { records, nextOffset: records.at(-1)!.nextQueueOffset }
  }

  async before(to: number, { minOffset: from }: LogRange): Promise<Page> {
    const records = await this.#source.readQueue({ ...this.#queue, from, to, reverse: true })
    return { records, nextOffset: records[0]!.queueOffset }
  }

  findTime(timestampMs: number, { minOffset, maxOffset }: LogRange): Promise<number> {
    return search(minOffset, maxOffset, async (offset) => {
      const { records } = await this.after(offset, { minOffset, maxOffset: offset + 1 })
      return records[0]!.storeTimestampMs < timestampMs
    })
  }
}

/** Records do not point to the one before, so some calls walk a segment from its start. */
export class LogSequence implements RecordSequence {
  readonly name = 'the log'
  readonly #segments: SegmentFiles
  /** Where the last page ended. A record starts there. */
  #knownOffset = -1
  /** Ascending starts of pages in the segment that is read backward, and the end of the last. */
  #pageStarts: number[] = []

  constructor(segments: SegmentFiles) {
    this.#segments = segments
  }

  offsetOf(record: LazyRecord): number {
    return record.physicalOffset
  }

  async after(offset: number, { maxOffset }: LogRange): Promise<Page> {
    const { records, nextOffset } = await this.#runAt(offset, maxOffset)
    this.#knownOffset = nextOffset
    return { records: visible(records, offset, maxOffset), nextOffset }
  }

  async before(offset: number, { maxOffset }: LogRange): Promise<Page> {
    const { start, records } = await this.#pageAround(offset - 1, maxOffset)
    return { records: visible(records, start, offset), nextOffset: start }
  }

  async findTime(timestampMs: number, { minOffset, maxOffset }: LogRange): Promise<number> {
    const segments = this.#segments
    const count = Math.ceil((maxOffset - minOffset) / segments.segmentBytes)
    const startOf = (index: number): number => minOffset + index * segments.segmentBytes
    const earlierCount = await search(0, count, async (index) => {
      const { records } = await segments.readRun(startOf(index), maxOffset, PROBE_BYTES)
      return (records[0]?.storeTimestampMs ?? 0) < timestampMs
    })
    let found = maxOffset
    for (let offset = startOf(Math.max(0, earlierCount - 1)); offset < found; ) {
      offset = await segments.walk(offset, maxOffset, (_, view) => {
        if (view.storeTimestampMs >= timestampMs) found = Math.min(found, view.physicalOffset)
      })
    }
    return found
  }

  /** The run that contains an offset. */
  async #runAt(offset: number, maxOffset: number): Promise<Page> {
    try {
      return await this.#segments.readRun(offset, maxOffset)
    } catch (error) {
      // A caller's offset may lie within a record. The walk finds real corruption again.
      const isNoRecord = error instanceof StoreError && error.code === 'STORE_RECORD_CORRUPT'
      if (!isNoRecord || offset === this.#knownOffset) throw error
      return this.#pageAround(offset, maxOffset)
    }
  }

  /** Finds and reads the page that contains an offset. */
  async #pageAround(offset: number, maxOffset: number): Promise<Page & { start: number }> {
    const segmentStart = this.#segments.startOf(offset)
    if (this.#pageStarts[0] !== segmentStart) this.#pageStarts = [segmentStart]
    const starts = this.#pageStarts
    while (starts.at(-1)! <= offset) {
      starts.push(await this.#segments.walk(starts.at(-1)!, maxOffset, () => undefined))
    }
    const index = starts.findLastIndex((start) => start <= offset)
    const [start, end] = [starts[index]!, starts[index + 1]!]
    const page = await this.#segments.readRun(start, end)
    // A run ends before a corrupt record, at which the next one throws.
    if (page.nextOffset <= offset) await this.#segments.readRun(page.nextOffset, end)
    return { ...page, start }
  }
}

function visible(records: readonly LazyRecord[], from: number, to: number): LazyRecord[] {
  return records.filter(({ physicalOffset, topic }) => {
    return physicalOffset >= from && physicalOffset < to && topic !== POSITIONS_TOPIC
  })
}

/** The first number from `low` on that is not before what is wanted, or `high`. */
async function search(
  low: number,
  high: number,
  isBefore: (at: number) => Promise<boolean>,
): Promise<number> {
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (await isBefore(middle)) low = middle + 1
    else high = middle
  }
  return low
}
