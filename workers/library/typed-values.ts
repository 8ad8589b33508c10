/** What typed queues and streams share: values in place of bodies. */
import { Writable } from 'node:stream'
import { callbackify, inspect } from 'node:util'
import { describeError, StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import { checkOffset, invalid, isRecord, shown } from './arguments.ts'
import type { LogBody, MessageFields } from './log-message.ts'
import { type LogRecord, withRecordFields } from './log-record.ts'
import { checkClientFields, misspeltField } from './misspelt-fields.ts'
import { illegal } from './property-writer.ts'
import type { Scan } from './scan.ts'
import type { ScanRange } from './scan-options.ts'

/** Converts between values and bodies. */
export interface Codec<T> {
  encode(value: T): LogBody
  decode(body: Buffer): T
}

export const NO_FIELDS: MessageFields = {}
/** It takes a quarter less time than `Object.defineProperty`. */
const defineGetter: (name: string, get: () => unknown) => void = Reflect.get({}, '__defineGetter__')
const CODECS: Readonly<Record<string, Codec<unknown>>> = {
  json: { encode: (value) => JSON.stringify(value), decode: (body) => JSON.parse(body.toString()) },
  text: {
    encode: (value) => only(value, typeof value === 'string'),
    decode: (body) => body.toString(),
  },
  bytes: { encode: (value) => only(value, typeof value !== 'string'), decode: (body) => body },
}

/**
 * A record whose value is decoded at its first use. The getter is the entry's own, because a spread
 * and `structuredClone` skip those of a prototype.
 */
export class LazyEntry<T> {
  readonly record: LogRecord
  declare readonly value: T
  /** Undefined once the value is decoded. */
  #codec: Codec<T> | undefined
  #value!: T

  constructor(record: LogRecord, codec: Codec<T>) {
    this.record = record
    this.#codec = codec
    // oxlint-disable-next-line typescript/unbound-method -- a getter is called on its entry
    defineGetter.call(this, 'value', LazyEntry.#decode)
  }

  toJSON(): object {
    return this.#shown()
  }

  [inspect.custom](): object {
    return this.#shown()
  }

  /** Programs log the entries that they cannot decode, so that must not throw. */
  #shown(): object {
    try {
      return { ...this }
    } catch {
      // The failed getter has left the copies.
      return { ...this }
    }
  }

  static #decode<T>(this: LazyEntry<T>): T {
    if (this.#codec === undefined) return this.#value
    try {
      this.#value = this.#codec.decode(this.record.body)
    } catch (cause) {
      // The handler of this error may copy the entry, for example into a dead letter.
      Reflect.defineProperty(this, 'value', { enumerable: false })
      const { queueOffset, topic } = this.record
      throw codecError(`cannot decode offset ${queueOffset} of ${topic}`, cause)
    }
    this.#codec = undefined
    return this.#value
  }
}

/** The entry at an offset; undefined when it is deleted, or not appended yet. */
export async function entryAt<Entry>(
  handle: { scan(range: ScanRange): Scan<Entry> },
  offset: number,
): Promise<Entry | undefined> {
  const from = checkOffset('offset', offset)
  const to = Math.min(from + 1, Number.MAX_SAFE_INTEGER)
  try {
    for await (const entry of handle.scan({ from, to })) return entry
  } catch (error) {
    const code = systemErrorCode(error)
    if (code !== 'STORE_OFFSET_GONE' && code !== 'STORE_OFFSET_AHEAD') throw error
  }
  return undefined
}

export function checkCodec<T>(given: string | Codec<T> = 'json'): Codec<T> {
  const codec = (typeof given === 'string' ? CODECS[given] : given) as Codec<T> | undefined
  if (typeof codec?.encode === 'function' && typeof codec.decode === 'function') return codec
  throw invalid('codec', given, "'json', 'text', 'bytes' or { encode, decode }")
}

export function checkFields(fields: MessageFields): MessageFields {
  if (fields === NO_FIELDS) return fields
  if (!isRecord(fields)) throw invalid('fields', fields, 'an object')
  checkClientFields(fields)
  const misspelt = misspeltField(fields)
  if (misspelt === undefined) return withRecordFields(fields)
  throw new StoreError('STORE_ARGUMENT_INVALID', `there is no message field ${misspelt}`)
}

export function encode<T>(codec: Codec<T>, value: T): LogBody {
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

export function writableOf<T>(
  write: (value: T) => boolean,
  drained: () => Promise<void>,
): Writable {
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
