/** Walks through a queue or the log, page by page. */
import { StoreError } from '../../engine/base/errors.ts'
import type { LazyRecord } from './log-record.ts'
import type { LogRange, LogSource } from './log-source.ts'
import { LogSequence, type Page, QueueSequence, type RecordSequence } from './record-sequence.ts'
import type { ScanPlan } from './scan-options.ts'

/** Pages may be empty, so that their consumer can yield to the event loop. */
export type Pages<T = LazyRecord> = AsyncGenerator<T[], void, undefined>

const WAIT_MS_MAX = 3_600_000
const NEVER = new AbortController().signal

/**
 * @param stop ends the wait of a scan that follows
 * @throws {StoreError} `STORE_OFFSET_GONE`, `STORE_CLOSED`, `STORE_RECORD_CORRUPT`,
 * `STORE_IO_FAILED`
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

export function closedError(): StoreError {
  return new StoreError('STORE_CLOSED', 'the store is closed')
}

class Cursor {
  readonly #source: LogSource
  readonly #plan: ScanPlan
  readonly #sequence: RecordSequence
  /** The part to read. Only following moves its end, and retention its start. */
  #range: LogRange = { minOffset: 0, maxOffset: 0 }

  constructor(source: LogSource, plan: ScanPlan) {
    this.#source = source
    this.#plan = plan
    this.#sequence =
      plan.queue === undefined
        ? new LogSequence(source.segments)
        : new QueueSequence(source, plan.queue)
  }

  async *forward(stop: AbortSignal): Pages {
    const { from, to, follow, skipsGone } = this.#plan
    const toOffset = typeof to === 'number' ? to : Number.POSITIVE_INFINITY
    const fromMs = typeof from === 'object' ? from.getTime() : Number.NEGATIVE_INFINITY
    const toMs = typeof to === 'object' ? to.getTime() : Number.POSITIVE_INFINITY
    const isPast = (record: LazyRecord): boolean =>
      record.storeTimestampMs >= toMs || this.#sequence.offsetOf(record) >= toOffset
    let isFollowing = follow
    /** Until the first record, a scan without an offset begins wherever the data does. */
    let maySkip = skipsGone || typeof from !== 'number'
    for (let offset = await this.#start(); offset < toOffset && !stop.aborted; ) {
      if (offset < this.#range.minOffset && !maySkip) throw this.#gone(offset)
      offset = Math.max(offset, this.#range.minOffset)
      if (offset >= this.#range.maxOffset) {
        if (!isFollowing) return
        await this.#source.whenBeyond(this.#plan, offset, until(stop, toMs))
        isFollowing = Date.now() < toMs
        if (!stop.aborted) this.#range = await this.#source.readable(this.#plan)
        continue
      }
      const page = await this.#read((range) => this.#sequence.after(offset, this.#upTo(range)))
      if (page === undefined) continue
      offset = page.nextOffset
      let { records } = page
      const pastIndex = to === undefined ? -1 : records.findIndex(isPast)
      if (pastIndex >= 0) records = records.slice(0, pastIndex)
      // A scan that follows may begin at a time that is still ahead.
      if (fromMs > 0 && maySkip) records = dropBefore(records, fromMs)
      if (records.length > 0) maySkip = skipsGone
      yield records
      if (pastIndex >= 0) return
    }
  }

  async *backward(): Pages {
    const { from, to } = this.#plan
    const toOffset = typeof to === 'number' ? to : -1
    const toMs = typeof to === 'object' ? to.getTime() : Number.NEGATIVE_INFINITY
    const isPast = (record: LazyRecord): boolean =>
      record.storeTimestampMs <= toMs || this.#sequence.offsetOf(record) <= toOffset
    let end = await this.#end()
    while (end > Math.max(toOffset + 1, this.#range.minOffset)) {
      const page = await this.#read((range) => this.#sequence.before(end, range))
      if (page === undefined) continue
      end = page.nextOffset
      const records = page.records.reverse()
      const pastIndex = to === undefined ? -1 : records.findIndex(isPast)
      yield pastIndex < 0 ? records : records.slice(0, pastIndex)
      if (pastIndex >= 0) return
    }
    const { minOffset } = this.#range
    if (typeof from === 'number' && from < minOffset && from > toOffset) throw this.#gone(from)
    if (typeof to === 'number' && end > to + 1) throw this.#gone(end - 1)
  }

  /** The offset of the first record of a scan forward. */
  async #start(): Promise<number> {
    const { from } = this.#plan
    this.#range = await this.#source.readable(this.#plan)
    if (typeof from === 'number') return from
    if (from === 'first') return this.#range.minOffset
    if (from !== 'last') return this.#findTime(from.getTime())
    for (let end = this.#range.maxOffset; end > this.#range.minOffset; ) {
      const page = await this.#read((range) => this.#sequence.before(end, range))
      const last = page?.records.at(-1)
      if (last !== undefined) return this.#sequence.offsetOf(last)
      end = page?.nextOffset ?? end
    }
    return this.#range.maxOffset
  }

  /** A scan backward returns the records before this offset. */
  async #end(): Promise<number> {
    const { from } = this.#plan
    this.#range = await this.#source.readable(this.#plan)
    const { maxOffset } = this.#range
    if (typeof from === 'object') return this.#findTime(from.getTime() + 1)
    if (from === 'last') return maxOffset
    if (from !== 'first') return Math.min(from + 1, maxOffset)
    for (let offset = 0; (offset = Math.max(offset, this.#range.minOffset)) < maxOffset; ) {
      const page = await this.#read((range) => this.#sequence.after(offset, range))
      const first = page?.records[0]
      if (first !== undefined) return this.#sequence.offsetOf(first) + 1
      offset = page?.nextOffset ?? offset
    }
    return this.#range.minOffset
  }

  async #findTime(timestampMs: number): Promise<number> {
    for (;;) {
      if (this.#range.minOffset >= this.#range.maxOffset) return this.#range.maxOffset
      const offset = await this.#read((range) => this.#sequence.findTime(timestampMs, range))
      if (offset !== undefined) return offset
    }
  }

  /** Reads no more of a queue than is wanted. An offset of the log may lie within a record. */
  #upTo(range: LogRange): LogRange {
    const { queue, to } = this.#plan
    const isCut = queue !== undefined && typeof to === 'number' && to < range.maxOffset
    return isCut ? { ...range, maxOffset: to } : range
  }

  /** @returns undefined when retention has deleted files meanwhile, and the range has changed */
  async #read<T extends Page | number>(
    read: (range: LogRange) => Promise<T>,
  ): Promise<T | undefined> {
    if (!this.#source.isOpen) throw closedError()
    try {
      return await read(this.#range)
    } catch (error) {
      const { minOffset } = await this.#source.readable(this.#plan)
      if (minOffset <= this.#range.minOffset) throw error
      this.#range = { minOffset, maxOffset: Math.max(minOffset, this.#range.maxOffset) }
      return undefined
    }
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

/** A signal that also fires at a time, or earlier when that is too far for a timer. */
function until(stop: AbortSignal, timeMs: number): AbortSignal {
  if (timeMs === Number.POSITIVE_INFINITY) return stop
  const delayMs = Math.min(Math.max(0, timeMs - Date.now()), WAIT_MS_MAX)
  return AbortSignal.any([stop, AbortSignal.timeout(delayMs)])
}
