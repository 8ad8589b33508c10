/**
 * Finds fields that were probably meant as one of a message, or that only the client has. Other
 * fields are no mistake: programs pass on records that they have read, and objects of their own.
 */
import { closestName } from '../../engine/base/closest-name.ts'
import { illegal } from './property-writer.ts'

const FIELDS = [
  'topic',
  'queueId',
  'body',
  'keys',
  'tags',
  'flag',
  'properties',
  'stream',
  'expectedOffset',
]
const SHORT_FORMS = new Map([
  ['queue', 'queueId'],
  ['streamId', 'stream'],
  ['streamName', 'stream'],
  ['nextOffset', 'expectedOffset'],
  ['props', 'properties'],
  ['property', 'properties'],
])
const CLIENT_FIELDS = [
  'delayMs',
  'delayLevel',
  'deliverAt',
  'priority',
  'liteTopic',
  'shardingKey',
] as const
/** As other event stores call it. */
const CONDITION =
  /^expect$|^expect(ed)?_?(stream|queue|last)?_?(offset|version|revision|sequence)$/i
/** Bounds the memory and the work for objects with ever new names. */
const NAMES_MAX = 1_000

/** The field that each other name is like; undefined for none. */
const meanings = new Map<string, string | undefined>()
let isWaitReported = false

/**
 * Rejects the fields of the client's messages by which a broker changes their delivery.
 * @throws {StoreError} `STORE_MESSAGE_ILLEGAL`
 */
export function checkClientFields(given: object): void {
  const fields: Partial<Record<(typeof CLIENT_FIELDS)[number] | 'waitForStore', unknown>> = given
  // Spelt out, because this runs for every message.
  const { delayMs, delayLevel, deliverAt, priority, liteTopic, waitForStore, shardingKey } = fields
  const any = delayMs ?? delayLevel ?? deliverAt ?? priority ?? liteTopic ?? waitForStore
  if ((any ?? shardingKey) === undefined) return
  const why = 'takes effect only when a client sends to a broker'
  for (const name of CLIENT_FIELDS) {
    const value = fields[name] ?? undefined
    if (value === undefined || (value === 0 && name.startsWith('delay'))) continue
    // A received message only tells where it has come from.
    if (name !== 'liteTopic' || !('offsetMessageId' in given)) throw illegal(`${name} ${why}`)
  }
  if (waitForStore === undefined || isWaitReported) return
  isWaitReported = true
  warnOfIgnored(`waitForStore: it ${why}`)
}

export function warnOfIgnored(field: string): void {
  const warning = `the store ignores the message field ${field}`
  process.emitWarning(warning, { code: 'STORE_FIELD_IGNORED' })
}

/** Describes the first misspelt field of an object; undefined when it has none. */
export function misspeltField(given: object): string | undefined {
  for (const name in given) {
    if (isField(name)) continue
    const meant = meaningOf(name)
    if (meant !== undefined && !(meant in given)) return `${name}: did you mean ${meant}?`
  }
  return undefined
}

/**
 * The name of a field that can only be meant as `expectedOffset`. Without a stream, a `nextOffset`
 * may be the program's own.
 */
export function misspeltCondition(given: object): string | undefined {
  if ('expectedOffset' in given) return undefined
  for (const name in given) {
    const isCondition = !isField(name) && meaningOf(name) === 'expectedOffset'
    if (isCondition && (name !== 'nextOffset' || 'stream' in given)) return name
  }
  return undefined
}

/** Spelt out, because this runs for every field of every message. */
function isField(name: string): boolean {
  return (
    name === 'topic' ||
    name === 'body' ||
    name === 'queueId' ||
    name === 'keys' ||
    name === 'tags' ||
    name === 'flag' ||
    name === 'properties' ||
    name === 'stream' ||
    name === 'expectedOffset'
  )
}

function meaningOf(name: string): string | undefined {
  if (CONDITION.test(name)) return 'expectedOffset'
  if (meanings.size < NAMES_MAX && !meanings.has(name)) {
    meanings.set(name, SHORT_FORMS.get(name) ?? closestName(name, FIELDS))
  }
  return meanings.get(name)
}

/**
 * A queue's `append` takes fields and conditions there, but the store's takes none.
 * @throws {StoreError} `STORE_MESSAGE_ILLEGAL`
 */
export function checkNoOptions(second: unknown): void {
  if (typeof second !== 'object' || second === null) return
  throw illegal('there is no second argument: fields and conditions belong into the message')
}
