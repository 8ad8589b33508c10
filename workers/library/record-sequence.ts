/** A queue, a stream and the whole log as the same thing: records in the order of their offsets. */
import { StoreError } from '../../engine/base/errors.ts'
import { KIB } from '../../engine/base/units.ts'
import type { RecordView } from '../../engine/format/record-decoder.ts'
import { runSearchAsync, searchTime, type TimeQuery } from '../../engine/queue/time-search.ts'
import { POSITIONS_TOPIC } from '../retention/kept-positions.ts'
import type { QueueName, StreamName } from './arguments.ts'
import type { LazyRecord } from './log-record.ts'
import type { LogRange, LogSource, ScanTarget } from './log-source.ts'
import type { SegmentFiles } from './segment-files.ts'
import { describeName } from './store-conflict.ts'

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
  /** The offset at which the records from a time start, or those before it end. */
  findTime(query: TimeQuery, range: LogRange): Promise<number>
}

type ReadStream = StreamName & Pick<ScanTarget, 'durable'>

const PROBE_BYTES = 4 * KIB
const LAST = { physicalOffset: Number.MAX_SAFE_INTEGER, storeTimestampMs: Number.MAX_SAFE_INTEGER }

export function sequenceOf(
  source: LogSource,
  { queue, stream, durable }: ScanTarget,
): RecordSequence {
  if (stream !== undefined) return new StreamSequence(source, { ...stream, durable })
  return queue === undefined ? new LogSequence(source.segments) : new QueueSequence(source, queue)
}

class QueueSequence implements RecordSequence {
  readonly name: string
  readonly #source: LogSource
  readonly #queue: QueueName

  constructor(source: LogSource, queue: QueueName) {
    this.name = describeName(queue)
    this.#source = source
    this.#queue = queue
  }

  offsetOf(record: LazyRecord): number {
    return record.queueOffset
  }

  async after(from: number, { maxOffset: to }: LogRange): Promise<Page> {
    const records = await this.#source.readQueue({ ...this.#queue, from, to, reverse: false })
    return { records, nextOffset: records.at(-1)?.nextQueueOffset ?? to }
  }

  async before(to: number, { minOffset: from }: LogRange): Promise<Page> {
    const records = await this.#source.readQueue({ ...this.#queue, from, to, reverse: true })
    return { records, nextOffset: records[0]?.queueOffset ?? from }
  }

  findTime(query: TimeQuery, range: LogRange): Promise<number> {
    return searchRecords(this, query, range)
  }
}

class StreamSequence implements RecordSequence {
  readonly name: string
  readonly #source: LogSource
  readonly #stream: ReadStream

  constructor(source: LogSource, stream: ReadStream) {
    this.name = describeName(stream)
    this.#source = source
    this.#stream = stream
  }

  offsetOf(record: LazyRecord): number {
    return record.streamOffset!
  }

  async after(from: number, { maxOffset: to }: LogRange): Promise<Page> {
    const records = await this.#source.readStream({ ...this.#stream, from, to, reverse: false })
    return { records, nextOffset: from + records.length }
  }

  async before(to: number, { minOffset: from }: LogRange): Promise<Page> {
    const records = await this.#source.readStream({ ...this.#stream, from, to, reverse: true })
    return { records, nextOffset: to - records.length }
  }

  findTime(query: TimeQuery, range: LogRange): Promise<number> {
    return searchRecords(this, query, range)
  }
}

/** For a sequence in which every offset has a record, unless that is lost. */
function searchRecords(
  sequence: RecordSequence,
  query: TimeQuery,
  { minOffset, maxOffset }: LogRange,
): Promise<number> {
  return runSearchAsync(searchTime(minOffset, maxOffset, query), async (offset) => {
    const { records } = await sequence.after(offset, { minOffset, maxOffset: offset + 1 })
    return records[0] ?? (await sequence.after(offset, { minOffset, maxOffset })).records[0] ?? LAST
  })
}

/** Records do not point to the one before, so some calls walk a segment from its start. */
class LogSequence implements RecordSequence {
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

  /** Between two clock steps, the edge can be in only one segment. */
  async findTime(query: TimeQuery, { minOffset, maxOffset }: LogRange): Promise<number> {
    const isStart = query.edge === 'start'
    const steps = query.steps.filter((step) => step > minOffset && step < maxOffset)
    const runs = [minOffset, ...steps].map((from, at) => ({ from, to: steps[at] ?? maxOffset }))
    let walkedStart = -1
    for (const { from, to } of isStart ? runs : runs.reverse()) {
      const start = await this.#segmentOf(query, { from, to }, maxOffset)
      const found = start === walkedStart ? undefined : await this.#edgeIn(start, query, maxOffset)
      if (found !== undefined) return found
      walkedStart = start
      const next = start + this.#segments.segmentBytes
      if (isStart && next < to) return next
    }
    return isStart ? maxOffset : minOffset
  }

  /** The last segment of a run that begins before a time, or else its first one. */
  async #segmentOf(
    query: TimeQuery,
    { from, to }: { readonly from: number; readonly to: number },
    maxOffset: number,
  ): Promise<number> {
    const segments = this.#segments
    const { segmentBytes } = segments
    const [low, high] = [Math.floor(from / segmentBytes) + 1, Math.ceil(to / segmentBytes)]
    const search = searchTime(low, high, { ...query, steps: [] })
    const later = await runSearchAsync(search, async (index) => {
      // A lost segment has no records.
      for (let offset = index * segmentBytes; offset < maxOffset; offset += segmentBytes) {
        const { records } = await segments.readRun(offset, maxOffset, PROBE_BYTES)
        if (records[0] !== undefined) return records[0]
      }
      return LAST
    })
    return (later - 1) * segmentBytes
  }

  /** Walks a segment. Undefined when it has no record on the wanted side of the time. */
  async #edgeIn(
    start: number,
    { edge, timestampMs }: TimeQuery,
    maxOffset: number,
  ): Promise<number | undefined> {
    let found: number | undefined
    const end = Math.min(start + this.#segments.segmentBytes, maxOffset)
    const visit = (_: Buffer, { storeTimestampMs, physicalOffset, totalBytes }: RecordView) => {
      if (edge === 'start' && storeTimestampMs >= timestampMs) found ??= physicalOffset
      if (edge === 'end' && storeTimestampMs < timestampMs) found = physicalOffset + totalBytes
    }
    for (let offset = start; offset < end;) {
      offset = await this.#segments.walk(offset, maxOffset, visit)
      if (edge === 'start' && found !== undefined) break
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
