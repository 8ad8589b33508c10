/** Walks through a queue, a stream or the log, page by page. */
import { StoreError } from '../../engine/base/errors.ts'
import { clearTimeout, setTimeout } from '../../engine/base/real-timers.ts'
import type { TimeEdge } from '../../engine/queue/time-search.ts'
import type { LazyRecord } from './log-record.ts'
import type { LogRange, LogSource, StreamsAtHand } from './log-source.ts'
import { type Page, type RecordSequence, sequenceOf } from './record-sequence.ts'
import type { ScanPlan } from './scan-options.ts'

/** Pages may be empty, so that their consumer can yield to the event loop. */
export type Pages<T = LazyRecord> = AsyncGenerator<T[], void, undefined>

/** A scan that waits for a time reads the clock this often, since it may be set. */
const WAIT_MS_MAX = 1000
const NEVER = new AbortController().signal

/**
 * @param stop ends the wait of a scan that follows
 * @throws {StoreError} `STORE_OFFSET_GONE`, `STORE_OFFSET_AHEAD`, `STORE_CLOSED`,
 * `STORE_RECORD_CORRUPT`, `STORE_IO_FAILED`
 */
export async function* scanPages(
  source: LogSource,
  plan: ScanPlan,
  stop: AbortSignal = NEVER,
): Pages {
  const cursor = new Cursor(source, plan)
  try {
    yield* plan.reverse ? cursor.backward() : cursor.forward(stop)
  } catch (error) {
    // Closing is the normal end of a scan that follows. Any other would be incomplete.
    if (source.isOpen) throw error
    if (!plan.follow) throw closedError()
  }
}

/**
 * All records of a scan, if it reads a short part of a stream that is in memory. Everything else,
 * and every error, is left to {@link scanPages}.
 */
export function scanAtOnce(streams: StreamsAtHand, plan: ScanPlan): LazyRecord[] | undefined {
  const { stream, from, to, limit, reverse, follow, durable } = plan
  if (stream === undefined || follow || typeof from === 'object' || typeof to === 'object') {
    return undefined
  }
  const range = streams.findNow(stream)
  if (range === undefined) return undefined
  const { minOffset, maxOffset } = range
  const last = Math.max(minOffset, maxOffset - 1)
  const first = from === 'first' ? minOffset : from === 'last' ? last : from
  const low = reverse ? (to ?? minOffset - 1) + 1 : first
  const high = Math.min(reverse ? first + 1 : (to ?? maxOffset), maxOffset)
  if (Math.min(low, first) < minOffset || low > maxOffset) return undefined
  const count = Math.min(high - low, limit)
  const start = reverse ? high - count : low
  const records = count > 0 ? streams.readNow(range, start, start + count, durable) : []
  return reverse ? records?.reverse() : records
}

export function closedError(): StoreError {
  return new StoreError('STORE_CLOSED', 'the store is closed')
}

class Cursor {
  readonly #source: LogSource
  readonly #plan: ScanPlan
  readonly #sequence: RecordSequence
  /** The part to read. Only following moves its end, and retention its start. */
  #range: LogRange = { minOffset: 0, maxOffset: 0 }
  /** The number of records that the limit still allows. */
  #leftCount: number

  constructor(source: LogSource, plan: ScanPlan) {
    this.#source = source
    this.#plan = plan
    this.#leftCount = plan.limit
    this.#sequence = sequenceOf(source, plan)
  }

  async *forward(stop: AbortSignal): Pages {
    const { from, to, skipsGone } = this.#plan
    let toOffset = typeof to === 'number' ? to : Number.POSITIVE_INFINITY
    const fromMs = typeof from === 'object' ? from.getTime() : Number.NEGATIVE_INFINITY
    const toMs = typeof to === 'object' ? to.getTime() : Number.POSITIVE_INFINITY
    /** Until the first record, a scan without an offset begins wherever the data does. */
    let maySkip = skipsGone || typeof from !== 'number'
    for (let offset = await this.#start(); offset < toOffset && this.#leftCount > 0;) {
      if (stop.aborted) return
      if (offset < this.#range.minOffset && !maySkip) throw this.#gone(offset)
      offset = Math.max(offset, this.#range.minOffset)
      if (offset >= this.#range.maxOffset) {
        if (await this.#follow(offset, toMs, stop)) continue
        return
      }
      const page = await this.#read((range) =>
        this.#sequence.after(offset, this.#upTo(range, offset)),
      )
      if (page === undefined) continue
      offset = page.nextOffset
      let { records } = page
      if (typeof to === 'object' && toOffset === Number.POSITIVE_INFINITY) {
        const late = records.find(({ storeTimestampMs }) => storeTimestampMs >= toMs)
        if (late !== undefined) toOffset = await this.#endBefore(toMs, late)
      }
      if (offset > toOffset) records = records.filter((one) => this.#offsetOf(one) < toOffset)
      // A scan that follows may begin at a time that is still ahead.
      if (fromMs > 0 && maySkip) records = dropBefore(records, fromMs)
      if (records.length > 0) maySkip = skipsGone
      yield this.#take(records)
    }
  }

  async *backward(): Pages {
    const { from, to } = this.#plan
    let toOffset = typeof to === 'number' ? to : -1
    /** Undefined once it is turned into `toOffset`. */
    let toMs = typeof to === 'object' ? to.getTime() : undefined
    let end = await this.#end()
    while (this.#leftCount > 0 && end > Math.max(toOffset + 1, this.#range.minOffset)) {
      const page = await this.#read((range) => this.#sequence.before(end, this.#downTo(range, end)))
      if (page === undefined) continue
      end = page.nextOffset
      const records = page.records.reverse()
      if (toMs !== undefined) {
        const firstMs = toMs + 1
        const early = records.find(({ storeTimestampMs }) => storeTimestampMs < firstMs)
        if (early !== undefined) {
          toOffset = (await this.#startFrom(firstMs, early)) - 1
          toMs = undefined
        }
      }
      const isWanted = (one: LazyRecord): boolean => this.#offsetOf(one) > toOffset
      yield this.#take(end > toOffset ? records : records.filter(isWanted))
    }
    if (this.#leftCount === 0) return
    const { minOffset } = this.#range
    if (typeof from === 'number' && from < minOffset && from > toOffset) throw this.#gone(from)
    if (typeof to === 'number' && end > to + 1) throw this.#gone(end - 1)
  }

  /** The offset of the first record of a scan forward. */
  async #start(): Promise<number> {
    const { from } = this.#plan
    this.#range = await this.#source.readable(this.#plan)
    if (typeof from === 'number') return this.#checked(from)
    if (from === 'first') return this.#range.minOffset
    if (from !== 'last') return this.#findTime('start', from.getTime())
    for (let end = this.#range.maxOffset; end > this.#range.minOffset;) {
      const page = await this.#read((range) => this.#sequence.before(end, range))
      const last = page?.records.at(-1)
      if (last !== undefined) return this.#offsetOf(last)
      end = page?.nextOffset ?? end
    }
    return this.#range.maxOffset
  }

  /** A scan backward returns the records before this offset. */
  async #end(): Promise<number> {
    const { from } = this.#plan
    this.#range = await this.#source.readable(this.#plan)
    const { maxOffset } = this.#range
    if (typeof from === 'object') return this.#findTime('end', from.getTime() + 1)
    if (from === 'last') return maxOffset
    if (from !== 'first') return Math.min(from + 1, maxOffset)
    for (let offset = 0; (offset = Math.max(offset, this.#range.minOffset)) < maxOffset;) {
      const page = await this.#read((range) => this.#sequence.after(offset, range))
      const first = page?.records[0]
      if (first !== undefined) return this.#offsetOf(first) + 1
      offset = page?.nextOffset ?? offset
    }
    return this.#range.minOffset
  }

  /** A scan from beyond the end would skip the records up to there, and nobody would notice. */
  async #checked(from: number): Promise<number> {
    if (from <= this.#range.maxOffset) return from
    const nextOffset = await this.#source.nextOffset(this.#plan)
    if (from <= nextOffset) return from
    const message = `offset ${from} is beyond the end: ${this.#sequence.name} ends at ${nextOffset}`
    throw new StoreError('STORE_OFFSET_AHEAD', message)
  }

  /**
   * Waits for records at the end of the range, and extends it.
   * @returns false when the scan is complete
   */
  async #follow(offset: number, toMs: number, stop: AbortSignal): Promise<boolean> {
    const [source, plan] = [this.#source, this.#plan]
    if (!plan.follow) return false
    const restMs = toMs - source.clock()
    // Records from before that time may still wait for their flush.
    if (restMs <= 0 && offset >= (await source.nextOffset(plan))) return false
    const wait = (signal: AbortSignal) => source.whenBeyond(plan, offset, signal)
    const isTimed = restMs > 0 && Number.isFinite(restMs)
    await (isTimed ? within(Math.min(restMs, WAIT_MS_MAX), stop, wait) : wait(stop))
    if (!stop.aborted) this.#range = await source.readable(plan)
    return true
  }

  /** The end of the records before a time, given the first record that is not. */
  async #endBefore(timestampMs: number, late: LazyRecord): Promise<number> {
    const steps = await this.#source.clockSteps()
    const isOrdered = steps.every((step) => step <= late.physicalOffset)
    const end = isOrdered ? 0 : await this.#findTime('end', timestampMs)
    return Math.max(end, this.#offsetOf(late))
  }

  /** The start of the records from a time on, given the last record that is earlier. */
  async #startFrom(timestampMs: number, early: LazyRecord): Promise<number> {
    const steps = await this.#source.clockSteps()
    const isOrdered = steps.every((step) => step > early.physicalOffset)
    const start = isOrdered ? Number.POSITIVE_INFINITY : await this.#findTime('start', timestampMs)
    return Math.min(start, this.#offsetOf(early) + 1)
  }

  async #findTime(edge: TimeEdge, timestampMs: number): Promise<number> {
    const query = { edge, timestampMs, steps: await this.#source.clockSteps() }
    for (;;) {
      if (this.#range.minOffset >= this.#range.maxOffset) return this.#range.maxOffset
      const offset = await this.#read((range) => this.#sequence.findTime(query, range))
      if (offset !== undefined) return offset
    }
  }

  #offsetOf(record: LazyRecord): number {
    return this.#sequence.offsetOf(record)
  }

  #take(records: LazyRecord[]): LazyRecord[] {
    const taken = records.length > this.#leftCount ? records.slice(0, this.#leftCount) : records
    this.#leftCount -= taken.length
    return taken
  }

  /** Reads no more of a queue than is wanted. An offset of the log may lie within a record. */
  #upTo(range: LogRange, offset: number): LogRange {
    const { queue, stream, to } = this.#plan
    if ((queue ?? stream) === undefined) return range
    const end = Math.min(range.maxOffset, offset + this.#leftCount)
    return { ...range, maxOffset: typeof to === 'number' ? Math.min(to, end) : end }
  }

  /** The same for a scan backward. */
  #downTo(range: LogRange, end: number): LogRange {
    const { queue, stream } = this.#plan
    if ((queue ?? stream) === undefined) return range
    return { ...range, minOffset: Math.max(range.minOffset, end - this.#leftCount) }
  }

  /** @returns undefined when retention has deleted files meanwhile, and the range has changed */
  #read<T extends Page | number>(read: (range: LogRange) => Promise<T>): Promise<T | undefined> {
    return this.#source.retryPolicy.repeat(async () => {
      if (!this.#source.isOpen) throw closedError()
      try {
        return await read(this.#range)
      } catch (error) {
        const { minOffset } = await this.#source.readable(this.#plan)
        if (minOffset <= this.#range.minOffset) throw error
        this.#range = { minOffset, maxOffset: Math.max(minOffset, this.#range.maxOffset) }
        return undefined
      }
    })
  }

  #gone(offset: number): StoreError {
    const now = `${this.#sequence.name} now starts at ${this.#range.minOffset}`
    return new StoreError('STORE_OFFSET_GONE', `offset ${offset} was deleted: ${now}`)
  }
}

function dropBefore(records: LazyRecord[], timestampMs: number): LazyRecord[] {
  const index = records.findIndex(({ storeTimestampMs }) => storeTimestampMs >= timestampMs)
  return index < 0 ? [] : records.slice(index)
}

/** Gives `wait` a signal that fires with `stop`, or after a delay. */
async function within(
  delayMs: number,
  stop: AbortSignal,
  wait: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  if (stop.aborted) return
  const end = new AbortController()
  const abort = (): void => end.abort()
  const timer = setTimeout(abort, delayMs).unref()
  stop.addEventListener('abort', abort)
  try {
    await wait(end.signal)
  } finally {
    clearTimeout(timer)
    stop.removeEventListener('abort', abort)
  }
}
