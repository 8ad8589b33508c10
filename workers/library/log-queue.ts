import { Writable } from 'node:stream'
import { callbackify } from 'node:util'
import { describeError, StoreError } from '../../engine/base/errors.ts'
import { checkOptions, checkQueue, invalid, isRecord, type QueueName, shown } from './arguments.ts'
import type { AppendResult } from './log-appender.ts'
import type { LogBody, LogInput, MessageFields } from './log-message.ts'
import type { LogRecord } from './log-record.ts'
import { misspeltField } from './misspelt-fields.ts'
import { illegal } from './property-writer.ts'
import type { Scan } from './scan.ts'
import { RANGE_OPTIONS, type ScanOptions, type ScanRange } from './scan-options.ts'

/** Converts between values and bodies. */
export interface Codec<T> {
  encode(value: T): LogBody
  decode(body: Buffer): T
}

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
}

/** One queue of a store, with values instead of bodies. */
export interface LogQueue<T> extends ReadableLogQueue<T> {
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
}

/** Scans with a conversion of each page. */
export type Scanner = <T>(options: ScanOptions, convert: (page: LogRecord[]) => T[]) => Scan<T>

export interface QueueWriter {
  append(message: LogInput): Promise<AppendResult>
  write(message: LogInput): boolean
  drained(): Promise<void>
}

const NO_FIELDS: MessageFields = {}
const CODECS: Readonly<Record<string, Codec<unknown>>> = {
  json: { encode: (value) => JSON.stringify(value), decode: (body) => JSON.parse(body.toString()) },
  text: {
    encode: (value) => only(value, typeof value === 'string'),
    decode: (body) => body.toString(),
  },
  bytes: { encode: (value) => only(value, typeof value !== 'string'), decode: (body) => body },
}

/** @throws {StoreError} `STORE_ARGUMENT_INVALID` */
export function readableQueue<T>(
  topic: string,
  options: QueueOptions<T>,
  scanner: Scanner,
): ReadableLogQueue<T> {
  const { codec, name } = checkQueueOptions(topic, options)
  const convert = (page: LogRecord[]) => page.map((record) => new LazyEntry(record, codec))
  const scan = (range: ScanRange = {}) =>
    scanner({ ...checkOptions(range, RANGE_OPTIONS), ...name }, convert)
  return { ...name, scan }
}

/** @throws {StoreError} `STORE_ARGUMENT_INVALID` */
export function writableQueue<T>(
  topic: string,
  options: QueueOptions<T>,
  scanner: Scanner,
  writer: QueueWriter,
): LogQueue<T> {
  const { codec, name } = checkQueueOptions(topic, options)
  const { queueId } = name
  const message = (value: T, fields = NO_FIELDS): LogInput => {
    if (fields !== NO_FIELDS) checkFields(fields)
    const { keys, tags, flag, properties } = fields
    return { topic, queueId, body: encode(codec, value), keys, tags, flag, properties }
  }
  const write = (value: T, fields?: MessageFields) => writer.write(message(value, fields))
  return {
    ...readableQueue(topic, options, scanner),
    message,
    write,
    append: async (value, fields) => writer.append(message(value, fields)),
    writable: () => writableOf(write, () => writer.drained()),
  }
}

class LazyEntry<T> implements QueueEntry<T> {
  readonly queueOffset: number
  readonly record: LogRecord
  /** Undefined once the value is decoded. */
  #codec: Codec<T> | undefined
  #value!: T

  constructor(record: LogRecord, codec: Codec<T>) {
    this.queueOffset = record.queueOffset
    this.record = record
    this.#codec = codec
  }

  get value(): T {
    if (this.#codec === undefined) return this.#value
    try {
      this.#value = this.#codec.decode(this.record.body)
    } catch (cause) {
      const message = `cannot decode offset ${this.queueOffset} of ${this.record.topic}`
      throw codecError(message, cause)
    }
    this.#codec = undefined
    return this.#value
  }
}

function checkQueueOptions<T>(
  topic: string,
  options: QueueOptions<T>,
): { name: QueueName; codec: Codec<T> } {
  const { queueId, codec: given = 'json' } = checkOptions(options, ['queueId', 'codec'])
  const codec = (typeof given === 'string' ? CODECS[given] : given) as Codec<T> | undefined
  if (typeof codec?.encode !== 'function' || typeof codec.decode !== 'function') {
    throw invalid('codec', given, "'json', 'text', 'bytes' or { encode, decode }")
  }
  return { name: checkQueue(topic, queueId), codec }
}

function checkFields(fields: MessageFields): void {
  if (!isRecord(fields)) throw invalid('fields', fields, 'an object')
  const misspelt = misspeltField(fields)
  if (misspelt === undefined) return
  throw new StoreError('STORE_ARGUMENT_INVALID', `there is no message field ${misspelt}`)
}

function encode<T>(codec: Codec<T>, value: T): LogBody {
  try {
    return codec.encode(value)
  } catch (cause) {
    throw codecError(`cannot encode ${shown(value)}`, cause)
  }
}

function only(value: unknown, fits: boolean): LogBody {
  if (!fits) throw illegal('it has the wrong type for this codec')
  return value as LogBody
}

function codecError(message: string, cause: unknown): StoreError {
  return new StoreError('STORE_MESSAGE_ILLEGAL', `${message}: ${describeError(cause)}`, { cause })
}

function writableOf<T>(write: (value: T) => boolean, drained: () => Promise<void>): Writable {
  const drain = callbackify(drained)
  return new Writable({
    objectMode: true,
    write(value: T, _encoding, done) {
      let hasRoom: boolean
      try {
        hasRoom = write(value)
      } catch (error) {
        done(error as Error)
        return
      }
      if (hasRoom) done()
      else drain(done)
    },
    final: drain,
  })
}
