import { isDeepStrictEqual } from 'node:util'
import { closestName } from '../../../engine/base/closest-name.ts'
import { describeError } from '../../../engine/base/errors.ts'
import { KEY_SEPARATOR } from '../../../engine/format/message-const.ts'
import { propertiesToString } from '../../../engine/format/properties-codec.ts'
import { isStreamName, STREAM_NAME_BYTES_MAX } from '../../../engine/stream/stream-names.ts'
import type { LogMessage } from '../../../workers/index.ts'
import { checkQueue } from '../../../workers/library/arguments.ts'
import { checkTopic, isRetryTopic } from '../../client/message/resource-name.ts'
import { parseLooseJson } from '../../protocol/loose-json.ts'
import { MESSAGE_MEMBERS } from '../message-json.ts'
import { TransferError } from './transfer-error.ts'

/** Encodings of a body. */
const ENCODINGS = ['utf8', 'base64'] as const
const KNOWN: ReadonlySet<string> = new Set(MESSAGE_MEMBERS)
const QUEUE_ID_MAX = 0x7fff_ffff

export interface ImportedMessage extends LogMessage {
  /** The number of the shard from which it was exported, if any. */
  readonly shard: number | undefined
  readonly body: Buffer
  readonly properties: ReadonlyMap<string, string>
}
/** A record has two bytes for this length. */
const PROPERTIES_BYTES_MAX = 0x7fff

/** Undefined for a store that is new, or has only had imports. */
export type StoreOwner = 'library' | 'broker' | undefined

type Members = Readonly<Record<string, unknown>>

/**
 * The message of a line from `agena store export` or `agena consume --json`.
 * @param onUnknown called with each unknown member
 * @param owner whose rule for topics applies. Without one, that of the message's origin
 * @throws {TransferError} `TRANSFER_LINE_INVALID`
 */
export function importedMessage(
  line: string,
  topic: string | undefined,
  onUnknown: (name: string) => void,
  owner: StoreOwner,
): ImportedMessage {
  return messageIn(lineMembers(line), topic, onUnknown, owner)
}

/** Does the same as {@link importedMessage} with the result of {@link lineMembers}. */
export function messageIn(
  members: Members,
  topic: string | undefined,
  onUnknown: (name: string) => void,
  owner: StoreOwner,
): ImportedMessage {
  for (const name of Object.keys(members)) {
    if (KNOWN.has(name)) continue
    const meant = closestName(name, KNOWN)
    if (meant !== undefined) throw invalid(`there is no member ${name}: did you mean ${meant}?`)
    onUnknown(name)
  }
  const properties = propertiesOf(members['properties'])
  const keys = takeField(properties, 'keys', keysOf(members['keys']))
  const tags = takeField(properties, 'tags', optionalText(members, 'tags'))
  return {
    topic: topic ?? topicOf(members, owner),
    queueId: whole(members, 'queueId', 0, QUEUE_ID_MAX),
    shard: members['shard'] === undefined ? undefined : whole(members, 'shard', 0, QUEUE_ID_MAX),
    stream: streamOf(members),
    body: bodyOf(members),
    keys: keys === undefined ? undefined : wordsOf(keys),
    tags,
    flag: whole(members, 'flag', -QUEUE_ID_MAX - 1, QUEUE_ID_MAX),
    properties,
  }
}

/** Removes a property that is also printed as a member. An edit of only one of them is an error. */
function takeField(
  properties: Map<string, string>,
  name: 'keys' | 'tags',
  member: string | undefined,
): string | undefined {
  const key = name.toUpperCase()
  const property = properties.get(key)
  properties.delete(key)
  if (property === undefined || member === undefined) return property ?? member
  if (isDeepStrictEqual(wordsOf(property), wordsOf(member))) return property
  const [given, stored] = [member, property].map((value) => JSON.stringify(value))
  throw invalid(`${name} is ${given}, but properties.${key} is ${stored}: delete one of them`)
}

function wordsOf(words: string): string[] {
  return words.split(KEY_SEPARATOR).filter((word) => word !== '')
}

/** @throws {TransferError} `TRANSFER_LINE_INVALID` */
export function lineMembers(line: string): Members {
  if (/^\s*[[{]\s*$/.test(line)) {
    throw invalid(
      "a message must stand on one line, not in a list (jq -c '.[]' makes lines of one)",
    )
  }
  const value = jsonOf(line)
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw invalid('it is no JSON object')
  }
  if (line.includes('\\u') && hasHalfCharacter(value)) {
    throw invalid('it has half of a character (\\ud800 to \\udfff), which UTF-8 cannot express')
  }
  return value as Members
}

/** Whether a text in `value` has a surrogate without the other one. */
function hasHalfCharacter(value: unknown): boolean {
  if (typeof value === 'string') return /\p{Surrogate}/u.test(value)
  if (typeof value !== 'object' || value === null) return false
  return Object.entries(value).some((entry) => entry.some(hasHalfCharacter))
}

function jsonOf(line: string): unknown {
  try {
    return parseLooseJson(line)
  } catch (error) {
    throw invalid(describeError(error))
  }
}

/** Checks the topic as a client does, but accepts those of retries, which only brokers create. */
function topicOf(members: Members, owner: StoreOwner): string {
  const topic = text(members, 'topic')
  if (isRetryTopic(topic)) return topic
  // The library's records have a store host without a port.
  const origin = String(members['storeHost']).endsWith(':0') ? 'library' : 'broker'
  try {
    if ((owner ?? origin) === 'library') checkQueue(topic)
    else checkTopic(topic, 'CLIENT_MESSAGE_ILLEGAL')
    return topic
  } catch (error) {
    throw invalid(`${describeError(error)}; --topic gives another one`)
  }
}

function streamOf(members: Members): string | undefined {
  const stream = optionalText(members, 'stream')
  if (stream === undefined || isStreamName(stream)) return stream
  throw invalid(`stream must have 1 to ${STREAM_NAME_BYTES_MAX} bytes`)
}

function bodyOf(members: Members): Buffer {
  if (members['bodyBase64'] !== undefined) return fromBase64(text(members, 'bodyBase64'))
  const given = members['bodyEncoding'] ?? 'utf8'
  const encoding = ENCODINGS.find((known) => known === given)
  if (encoding === 'base64') return fromBase64(text(members, 'body'))
  if (encoding === 'utf8') return Buffer.from(text(members, 'body'))
  throw invalid(`bodyEncoding is ${JSON.stringify(given)}, but must be ${ENCODINGS.join(' or ')}`)
}

/** Checks the text first, since Node silently ignores invalid characters. */
function fromBase64(given: string): Buffer {
  if (/^[\w+/-]*={0,2}$/.test(given)) return Buffer.from(given, 'base64')
  throw invalid('the body is no base64')
}

/** Keys as a text with blanks between them, or as a list. */
function keysOf(given: unknown): string | undefined {
  if (isMissing(given) || typeof given === 'string') return given ?? undefined
  const isList = Array.isArray(given) && given.every((key) => typeof key === 'string')
  if (isList) return given.join(KEY_SEPARATOR)
  throw invalid(`keys is ${JSON.stringify(given)}, but must be a text or a list of texts`)
}

function text(members: Members, name: string): string {
  const value = members[name]
  if (typeof value === 'string') return value
  throw invalid(`${name} is ${JSON.stringify(value)}, but must be a text`)
}

export function optionalText(members: Members, name: string): string | undefined {
  return isMissing(members[name]) ? undefined : text(members, name)
}

/** Some programs write null for a missing member. */
function isMissing(value: unknown): value is undefined | null {
  return value === undefined || value === null
}

function whole(members: Members, name: string, least: number, most: number): number {
  const given = members[name] ?? 0
  const value = typeof given === 'string' && /^-?\d+$/.test(given) ? Number(given) : given
  const isWhole = typeof value === 'number' && Number.isInteger(value)
  if (isWhole && value >= least && value <= most) return value
  const range = `a whole number from ${least} to ${most}`
  throw invalid(`${name} is ${JSON.stringify(given)}, but must be ${range}`)
}

function propertiesOf(given: unknown): Map<string, string> {
  const value = given ?? {}
  const isMap = typeof value === 'object' && !Array.isArray(value)
  if (!isMap || !Object.values(value).every((entry) => typeof entry === 'string')) {
    throw invalid('properties must be an object of texts')
  }
  const properties = new Map<string, string>(Object.entries(value))
  const bytes = Buffer.byteLength(writtenProperties(properties))
  if (bytes <= PROPERTIES_BYTES_MAX) return properties
  throw invalid(`the properties have ${bytes} bytes, at most ${PROPERTIES_BYTES_MAX}`)
}

function writtenProperties(properties: ReadonlyMap<string, string>): string {
  try {
    return propertiesToString(properties)
  } catch (error) {
    throw invalid(describeError(error))
  }
}

function invalid(message: string): TransferError {
  return new TransferError('TRANSFER_LINE_INVALID', message)
}
