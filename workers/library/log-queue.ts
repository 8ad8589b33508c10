import type { Writable } from 'node:stream'
import { checkOptions, checkQueue, type QueueName, type StreamName } from './arguments.ts'
import type { AppendResult } from './log-appender.ts'
import type { LogInput, MessageFields } from './log-message.ts'
import type { LogRecord } from './log-record.ts'
import type { LogRange } from './log-source.ts'
import type { Scan } from './scan.ts'
import { RANGE_OPTIONS, type ScanOptions, type ScanRange } from './scan-options.ts'
import { TRIM_RANGE_OPTIONS, type TrimOptions, type TrimRange } from './trim.ts'
import { TRUNCATE_RANGE_OPTIONS, type TruncateOptions, type TruncateRange } from './truncation.ts'
import {
  type Codec,
  checkCodec,
  checkFields,
  encode,
  entryAt,
  LazyEntry,
  NO_FIELDS,
  writableOf,
} from './typed-values.ts'

/** Options of a typed queue. */
export interface QueueOptions<T> {
  /** @default 0 */
  readonly queueId?: number | undefined
  /** @default 'json' */
  readonly codec?: 'json' | 'text' | 'bytes' | Codec<T> | undefined
}

/** An item of a typed queue. */
export interface QueueEntry<T> {
  /** Position in the queue. */
  readonly queueOffset: number
  /** Decoded at its first use. That throws `STORE_MESSAGE_ILLEGAL` when the codec rejects it. */
  readonly value: T
  /** The message, with its keys, times and physical offset. */
  readonly record: LogRecord
}

/** The reading side of a typed queue. */
export interface ReadableLogQueue<T> {
  readonly topic: string
  readonly queueId: number
  /** Iterates over the queue's values. */
  scan(range?: ScanRange): Scan<QueueEntry<T>>
  /** The entry at an offset; undefined when it is deleted, or not appended yet. */
  get(offset: number): Promise<QueueEntry<T> | undefined>
  /** The offsets of the queue. As with their own `range`, a reader has a promise, a store none. */
  range(): LogRange | Promise<LogRange>
}

/** One queue of a store, with values instead of bodies. */
export interface LogQueue<T> extends ReadableLogQueue<T> {
  /** The offsets of the queue. */
  range(): LogRange
  /** Appends a value, like the store's `append`. */
  append(value: T, fields?: MessageFields): Promise<AppendResult>
  /**
   * Appends a value without a promise. After `false`, wait for the store's `drained()` before
   * writing more. It throws when the value is rejected at once. A later failure rejects the next
   * `drained()`, `flush()` or `close()`, and until then all writes after it, so it leaves no gap.
   */
  write(value: T, fields?: MessageFields): boolean
  /**
   * A stream in object mode that appends its values. It finishes when all are appended. Destroying
   * it leaves the store open, and the values that it has passed on stay.
   */
  writable(): Writable
  /** The message for a value, to pass it to the store's `commit` or `appendBatch`. */
  message(value: T, fields?: MessageFields): LogInput
  /** Like the store's `trim`, by the offsets of this queue. */
  trim(range: TrimRange): Promise<number>
  /** Like the store's `truncate`, by the offsets of this queue. */
  truncate(range: TruncateRange): Promise<void>
}

/** Scans with a conversion of each page. */
export type Scanner = <T>(options: ScanOptions, convert: (page: LogRecord[]) => T[]) => Scan<T>

/** The reading calls of a store or reader, which all its handles share. */
export interface HandleOwner<Range> {
  readonly scanner: Scanner
  readonly range: (name: string | StreamName, queueId?: number) => Range
}

export interface QueueWriter extends HandleOwner<LogRange> {
  append(message: LogInput): Promise<AppendResult>
  write(message: LogInput): boolean
  drained(): Promise<void>
  trim(options: TrimOptions): Promise<number>
  truncate(options: TruncateOptions): Promise<void>
}

/** @throws {StoreError} `STORE_ARGUMENT_INVALID` */
export function readableQueue<T, Range>(
  topic: string,
  options: QueueOptions<T>,
  owner: HandleOwner<Range>,
): Omit<ReadableLogQueue<T>, 'range'> & { range(): Range } {
  const { codec, name } = checkQueueOptions(topic, options)
  const convert = (page: LogRecord[]) => page.map((record) => new LazyQueueEntry(record, codec))
  const scan = (range: ScanRange = {}) =>
    owner.scanner({ ...checkOptions(range, RANGE_OPTIONS), ...name }, convert)
  const get = (offset: number) => entryAt({ scan }, offset)
  return { ...name, scan, get, range: () => owner.range(topic, name.queueId) }
}

/** @throws {StoreError} `STORE_ARGUMENT_INVALID` */
export function writableQueue<T>(
  topic: string,
  options: QueueOptions<T>,
  writer: QueueWriter,
): LogQueue<T> {
  const { codec, name } = checkQueueOptions(topic, options)
  const { queueId } = name
  const message = (value: T, fields = NO_FIELDS): LogInput => {
    const { keys, tags, flag, properties, expectedOffset } = checkFields(fields)
    const body = encode(codec, value)
    return { topic, queueId, body, keys, tags, flag, properties, expectedOffset }
  }
  const write = (value: T, fields?: MessageFields) => writer.write(message(value, fields))
  return {
    ...readableQueue(topic, options, writer),
    message,
    write,
    append: async (value, fields) => writer.append(message(value, fields)),
    trim: async (range) => writer.trim({ ...checkOptions(range, TRIM_RANGE_OPTIONS), ...name }),
    truncate: async (range) =>
      writer.truncate({ ...checkOptions(range, TRUNCATE_RANGE_OPTIONS), ...name }),
    writable: () => writableOf(write, () => writer.drained()),
  }
}

function checkQueueOptions<T>(
  topic: string,
  options: QueueOptions<T>,
): { name: QueueName; codec: Codec<T> } {
  const { queueId, codec } = checkOptions(options, ['queueId', 'codec'])
  return { name: checkQueue(topic, queueId), codec: checkCodec(codec) }
}

class LazyQueueEntry<T> extends LazyEntry<T> implements QueueEntry<T> {
  readonly queueOffset = this.record.queueOffset
}
