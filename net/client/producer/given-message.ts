/**
 * Reads messages that applications pass to a producer. They may have the fields of a received
 * message, so that an application can pass one on as it is.
 */

import { types } from 'node:util'
import { flawOfLiteTopic } from '../../../engine/format/light-names.ts'
import { PropertyName, RESERVED_PROPERTY_NAMES } from '../../../engine/format/message-const.ts'
import { checkedQueue, checkedTimeoutMs } from '../instance/arguments.ts'
import { describeGiven, entriesOf, isFlag, itemsOf } from '../instance/given-values.ts'
import { invalidOption, requireOptions } from '../instance/option-merge.ts'
import type { Message, SendableMessage, SendOptions } from '../message/message.ts'
import { isDelayed } from './delivery-time.ts'
import { illegalMessage } from './illegal-message.ts'

/** Properties that clients and brokers add. A received message has at least two: brokers add
 *  none to the messages of a batch, and some clients add only the id. */
const STORED_PROPERTY_NAMES = [
  PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX,
  PropertyName.WAIT_STORE_MSG_OK,
  PropertyName.MSG_REGION,
  PropertyName.TRACE_SWITCH,
] as const

/**
 * Converts `given` into a message with properties as a record, and keys as text or an array.
 * @throws {ClientError} `CLIENT_MESSAGE_ILLEGAL` when a field is of another kind
 */
export function toMessage(given: SendableMessage): Message {
  if (typeof given !== 'object' || given === null) {
    throw illegalMessage(`${describeGiven(given)} is no message`)
  }
  checkKinds(given)
  const { keys, properties } = given
  const isUsual = keys === undefined || typeof keys === 'string' || Array.isArray(keys)
  const message = (isUsual ? given : { ...given, keys: listOfKeys(keys) }) as Message
  if (properties === undefined || isPlainRecord(properties)) return message
  const entries = entriesOf(properties)
  if (entries === undefined) {
    throw illegalMessage(`the properties are ${describeGiven(properties)}, not a record or a Map`)
  }
  const byName = new Map(entries) as ReadonlyMap<string, string>
  const isStored = STORED_PROPERTY_NAMES.filter((name) => byName.has(name)).length > 1
  if (isStored) return { ...message, ...contentOf(message, byName) }
  return { ...message, properties: Object.fromEntries(byName) }
}

function checkKinds({ body, liteTopic, topic, waitForStore }: SendableMessage): void {
  if (typeof topic !== 'string')
    throw illegalMessage(`the topic is ${describeGiven(topic)}, not text`)
  if (typeof body !== 'string' && !types.isUint8Array(body)) {
    throw illegalMessage(`the body is ${describeGiven(body)}, neither a Uint8Array nor text`)
  }
  if (!isFlag(waitForStore ?? true)) {
    throw illegalMessage(`waitForStore is ${describeGiven(waitForStore)}, neither true nor false`)
  }
  if (liteTopic === undefined) return
  if (typeof liteTopic !== 'string') {
    throw illegalMessage(`the lite topic is ${describeGiven(liteTopic)}, not text`)
  }
  const flaw = flawOfLiteTopic(liteTopic)
  if (flaw !== undefined) throw illegalMessage(flaw)
}

function listOfKeys(keys: unknown): readonly string[] {
  const items = itemsOf(keys)
  if (items === undefined)
    throw illegalMessage(`the keys are ${describeGiven(keys)}, not text or a list`)
  return items as readonly string[]
}

/**
 * Takes over from a received message what its sender has set: own properties, tags, keys and
 * priority. RocketMQ's other properties are about that message alone.
 */
function contentOf(
  { keys, priority, tags }: Message,
  stored: ReadonlyMap<string, string>,
): Pick<Message, 'keys' | 'priority' | 'properties' | 'tags'> {
  const storedPriority = stored.get(PropertyName.PRIORITY)
  const own = [...stored].filter(([name]) => !RESERVED_PROPERTY_NAMES.has(name))
  return {
    properties: Object.fromEntries(own),
    tags: tags ?? stored.get(PropertyName.TAGS),
    keys: keys ?? stored.get(PropertyName.KEYS),
    priority: priority ?? (storedPriority === undefined ? undefined : Number(storedPriority)),
  }
}

/** Whether properties can be used as they are: a plain object that is not of a received message. */
function isPlainRecord(properties: object | null): boolean {
  if (properties === null || Object.getPrototypeOf(properties) !== Object.prototype) return false
  return !Object.hasOwn(properties, PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX)
}

/**
 * For a priority that the application has set. That of a received message gives way in silence.
 * @throws {ClientError} `CLIENT_MESSAGE_ILLEGAL` where brokers would drop it
 */
export function checkPriority(message: Message, { shardingKey }: SendOptions): void {
  if (!isDelayed(message) && shardingKey === undefined) return
  throw illegalMessage('a priority has no effect together with a delay or a sharding key')
}

/** @throws {ClientError} `CLIENT_OPTION_INVALID`, `CLIENT_MESSAGE_ILLEGAL` for the sharding key */
export function checkSendOptions(options: SendOptions): void {
  requireOptions(options)
  const { queue, selector, shardingKey, timeoutMs } = options
  if (timeoutMs !== undefined) checkedTimeoutMs(timeoutMs)
  if (queue !== undefined) checkedQueue(queue)
  if (selector !== undefined && typeof selector !== 'function') {
    throw invalidOption('selector', selector, 'a function')
  }
  if (shardingKey !== undefined && typeof shardingKey !== 'string') {
    throw illegalMessage(`the sharding key is ${describeGiven(shardingKey)}, not text`)
  }
}
