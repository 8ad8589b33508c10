/** Handles of streams. They are classes, since programs make one for each call. */
import type { Writable } from 'node:stream'
import { toError } from '../../engine/base/realms.ts'
import { checkOptions, checkStream } from './arguments.ts'
import type { AppendResult } from './log-appender.ts'
import type { LogInput, MessageFields } from './log-message.ts'
import type { HandleOwner } from './log-queue.ts'
import type { LogRecord } from './log-record.ts'
import type { LogRange } from './log-source.ts'
import type { Scan } from './scan.ts'
import { RANGE_OPTIONS, type ScanRange } from './scan-options.ts'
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

/** Options of a typed stream. */
export interface StreamOptions<T> {
  /** @default 'json' */
  readonly codec?: 'json' | 'text' | 'bytes' | Codec<T> | undefined
}

/** An item of a typed stream. */
export interface StreamEntry<T> {
  /** Position in the stream. */
  readonly streamOffset: number
  /** Decoded at its first use. That throws `STORE_MESSAGE_ILLEGAL` when the codec rejects it. */
  readonly value: T
  /** The message, with its keys, times and other offsets. */
  readonly record: LogRecord
}

/** The position of a message that was appended to a stream. */
export interface StreamAppendResult extends AppendResult {
  readonly streamOffset: number
}

/** The reading side of a typed stream. */
export interface ReadableLogStream<T> {
  readonly topic: string
  readonly stream: string
  /** Iterates over the stream's values. */
  scan(range?: ScanRange): Scan<StreamEntry<T>>
  /** The entry at an offset; undefined when it is deleted, or not appended yet. */
  get(offset: number): Promise<StreamEntry<T> | undefined>
  /** The offsets of the stream. As with their own `range`, a reader has a promise, a store none. */
  range(): LogRange | Promise<LogRange>
}

/** One stream of a store, with values instead of bodies. The store does not keep its handles. */
export interface LogStream<T> extends ReadableLogStream<T> {
  /** The offsets of the stream. */
  range(): LogRange
  /** Appends a value, like the store's `append`. With `expectedOffset`, only at that offset. */
  append(value: T, fields?: MessageFields): Promise<StreamAppendResult>
  /** Like `write` of a typed queue. */
  write(value: T, fields?: MessageFields): boolean
  /** Like `writable` of a typed queue. */
  writable(): Writable
  /** The message for a value, to pass it to the store's `commit` or `appendBatch`. */
  message(value: T, fields?: MessageFields): LogInput
}

/** The calls of a store that all its handles share. */
export interface StreamOwner extends HandleOwner<LogRange> {
  readonly append: (message: LogInput) => Promise<AppendResult>
  readonly write: (message: LogInput) => boolean
  readonly drained: () => Promise<void>
}

const STREAM_OPTIONS = ['codec'] as const

export class ReadableStreamHandle<T, Range extends LogRange | Promise<LogRange>>
  implements ReadableLogStream<T>
{
  readonly topic: string
  readonly stream: string
  protected readonly codec: Codec<T>
  readonly #owner: HandleOwner<Range>

  /** @throws {StoreError} `STORE_ARGUMENT_INVALID` */
  constructor(topic: string, stream: string, options: StreamOptions<T>, owner: HandleOwner<Range>) {
    checkStream(topic, stream)
    this.topic = topic
    this.stream = stream
    this.codec = checkCodec(checkOptions(options, STREAM_OPTIONS).codec)
    this.#owner = owner
  }

  scan(range: ScanRange = {}): Scan<StreamEntry<T>> {
    const { topic, stream, codec } = this
    const options = { topic, stream, ...checkOptions(range, RANGE_OPTIONS) }
    return this.#owner.scanner(options, (page) =>
      page.map((one) => new LazyStreamEntry(one, codec)),
    )
  }

  get(offset: number): Promise<StreamEntry<T> | undefined> {
    return entryAt(this, offset)
  }

  range(): Range {
    return this.#owner.range(this)
  }
}

export class StreamHandle<T> extends ReadableStreamHandle<T, LogRange> implements LogStream<T> {
  readonly #writer: StreamOwner

  /** @throws {StoreError} `STORE_ARGUMENT_INVALID` */
  constructor(topic: string, stream: string, options: StreamOptions<T>, store: StreamOwner) {
    super(topic, stream, options, store)
    this.#writer = store
  }

  append(value: T, fields?: MessageFields): Promise<StreamAppendResult> {
    try {
      return this.#writer.append(this.message(value, fields)) as Promise<StreamAppendResult>
    } catch (error) {
      return Promise.reject(toError(error))
    }
  }

  write(value: T, fields?: MessageFields): boolean {
    return this.#writer.write(this.message(value, fields))
  }

  writable(): Writable {
    return writableOf(this.write.bind(this), this.#writer.drained)
  }

  message(value: T, fields = NO_FIELDS): LogInput {
    const { topic, stream } = this
    const { keys, tags, flag, properties, expectedOffset } = checkFields(fields)
    const body = encode(this.codec, value)
    return { topic, stream, body, keys, tags, flag, properties, expectedOffset }
  }
}

class LazyStreamEntry<T> extends LazyEntry<T> implements StreamEntry<T> {
  readonly streamOffset = this.record.streamOffset!
}
