/** Checks of arguments. Programs in JavaScript may pass values of any type. */
import { sep } from 'node:path'
import { inspect } from 'node:util'
import { StoreError } from '../../engine/base/errors.ts'
import { TOPIC_MAX_BYTES_V2 } from '../../engine/format/record-format.ts'
import { isStreamName, STREAM_NAME_BYTES_MAX } from '../../engine/stream/stream-names.ts'

/** Queue ids are signed 32-bit numbers. */
export const QUEUE_ID_MAX = 2 ** 31 - 1

/** A queue of a store. */
export interface QueueName {
  readonly topic: string
  readonly queueId: number
}

/** A stream of a store. */
export interface StreamName {
  readonly topic: string
  readonly stream: string
}

export const STREAM_NAME_RULE = `a text of 1 to ${STREAM_NAME_BYTES_MAX} bytes of valid Unicode`

/** A value as an error message shows it. */
export function shown(value: unknown): string {
  return inspect(value, { depth: 0, maxStringLength: 60, maxArrayLength: 4, breakLength: Infinity })
}

export function invalid(name: string, value: unknown, expected: string): StoreError {
  return new StoreError(
    'STORE_ARGUMENT_INVALID',
    `${name} is ${shown(value)}, but must be ${expected}`,
  )
}

export function isWhole(value: unknown, least: number, most: number): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= least && value <= most
}

export function checkOffset(name: string, value: unknown): number {
  if (isWhole(value, 0, Number.MAX_SAFE_INTEGER)) return value
  throw invalid(name, value, 'a whole number from 0')
}

/** Like {@link checkOffset}, but also accepts `Infinity`. */
export function checkCount(name: string, value: unknown): number {
  return value === Number.POSITIVE_INFINITY ? value : checkOffset(name, value)
}

export function checkFlag(name: string, value: unknown): boolean | undefined {
  if (value === undefined || typeof value === 'boolean') return value
  throw invalid(name, value, 'true or false')
}

export function checkSignal(signal: unknown): AbortSignal | undefined {
  if (signal === undefined || signal instanceof AbortSignal) return signal
  throw invalid('signal', signal, 'an AbortSignal')
}

export function checkPath(name: string, path: unknown): string {
  if (typeof path === 'string' && path !== '' && !path.includes('\0')) return path
  throw invalid(name, path, 'a path')
}

/** Whether a text can name a topic, which is also the name of a folder. */
export function isTopic(topic: unknown, bytesMax: number): topic is string {
  if (typeof topic !== 'string' || Buffer.byteLength(topic) > bytesMax) return false
  return !/^\.{0,2}$|[/\0]|\p{Surrogate}/u.test(topic)
}

export function checkQueue(topic: unknown, queueId: unknown = 0): QueueName {
  // On Windows, a backslash would lead out of the topic's folder.
  if (!isTopic(topic, TOPIC_MAX_BYTES_V2) || topic.includes(sep)) {
    throw invalid('topic', topic, 'the name of a topic')
  }
  if (isWhole(queueId, 0, QUEUE_ID_MAX)) return { topic, queueId }
  throw invalid('queueId', queueId, `a whole number from 0 to ${QUEUE_ID_MAX}`)
}

/** Programs read many streams of one topic, and its check takes longer than the rest. */
let checkedTopic = 'topic'

export function checkStream(topic: unknown, stream: unknown, queueId?: unknown): StreamName {
  if (topic !== checkedTopic) checkedTopic = checkQueue(topic).topic
  if (!isStreamName(stream)) throw invalid('stream', stream, STREAM_NAME_RULE)
  if (queueId !== undefined) throw invalid('queueId', queueId, 'absent beside stream')
  return { topic: checkedTopic, stream }
}

/** Rejects unknown options, which a misspelled name would otherwise make ineffective. */
export function checkOptions<T extends object>(options: T, names: readonly (keyof T)[]): T {
  if (!isRecord(options)) throw invalid('options', options, 'an object')
  for (const name in options) {
    if (names.includes(name) || !Object.hasOwn(options, name)) continue
    throw invalid('an option', name, `one of ${names.join(', ')}`)
  }
  return options
}

/** Whether a value is an object with named members, and not a list, a map or the like. */
export function isRecord(value: unknown): value is object {
  return Object.prototype.toString.call(value) === '[object Object]'
}

/** The items of an array, a set or another iterable. */
export function listOf<T>(name: string, items: Iterable<T>): readonly T[] {
  if (Array.isArray(items)) return items
  if (typeof items === 'object' && items !== null && Symbol.iterator in items) return [...items]
  throw invalid(name, items, 'a list')
}
