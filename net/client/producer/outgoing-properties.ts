/** Checks and encodes the properties of a message. Throws `CLIENT_MESSAGE_ILLEGAL`. */

import {
  KEY_SEPARATOR,
  PropertyName,
  RESERVED_PROPERTY_NAMES,
} from '../../../engine/format/message-const.ts'
import {
  isPropertyValue,
  NAME_VALUE_CHARACTER,
  PROPERTY_CHARACTER,
  propertyToString,
} from '../../../engine/format/properties-codec.ts'
import { describeGiven, isInt32 } from '../instance/given-values.ts'
import type { Message } from '../message/message.ts'
import { deliveryProperty, isDelayed } from './delivery-time.ts'
import { illegalMessage } from './illegal-message.ts'
import { systemPropertiesOf } from './system-properties.ts'

/** Properties that do not come from the message. */
export interface SendProperties {
  readonly messageId: string
  readonly shardingKey: string | undefined
  readonly namespace: string
}

const WAIT = propertyToString(PropertyName.WAIT_STORE_MSG_OK, 'true')
/** The start of a property: its name and the separator. */
const KEYS = PropertyName.KEYS + NAME_VALUE_CHARACTER
const TAGS = PropertyName.TAGS + NAME_VALUE_CHARACTER
const UNIQUE_KEY = PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX + NAME_VALUE_CHARACTER
/** The same for names of the application that have passed the checks. Most use only a few. */
const ownStarts = new Map<string, string>()
const OWN_NAME_COUNT_MAX = 1024
const OWN_NAME_LENGTH_MAX = 256
/** A value that is neither blank nor has a reserved character. */
const USUAL_VALUE = new RegExp(`^[^\\s\0${PROPERTY_CHARACTER}][^\0${PROPERTY_CHARACTER}]*$`)

/** All properties of `message`, encoded as in properties-codec.ts. No name occurs twice. */
export function propertiesOf(message: Message, send: SendProperties): string {
  const { messageId, namespace, shardingKey } = send
  const { liteTopic, priority, properties, waitForStore } = message
  const keys = keysOf(message)
  const tags = tagsOf(message)
  const wait = waitForStore === undefined ? 'true' : String(waitForStore ?? true)
  let text = keys === '' ? '' : entryAfter(KEYS, keys)
  text += UNIQUE_KEY + messageId + PROPERTY_CHARACTER
  text += wait === 'true' ? WAIT : entryOf(PropertyName.WAIT_STORE_MSG_OK, wait)
  if (tags !== '') text += entryAfter(TAGS, tags)
  if (isDelayed(message)) text += entryOf(...deliveryProperty(message))
  if (priority !== undefined) text += priorityEntry(priority)
  if (liteTopic !== undefined) text += entryOf(PropertyName.LITE_TOPIC, liteTopic)
  // This name is not reserved, and the application's own property wins.
  if (shardingKey !== undefined && properties?.[PropertyName.SHARDING_KEY] === undefined) {
    text += entryOf(PropertyName.SHARDING_KEY, shardingKey)
  }
  if (properties !== undefined) {
    // Unlike `Object.keys`, this needs no array, and no lookup of each value.
    for (const name in properties) {
      if (Object.hasOwn(properties, name)) text += ownEntry(name, properties[name])
    }
  }
  if (namespace !== '') text += entryOf(PropertyName.INSTANCE_ID, namespace)
  const system = systemPropertiesOf(message)
  if (system.size > 0) for (const [name, value] of system) text += entryOf(name, value)
  return text
}

/** The value of the property KEYS; empty without keys. */
export function keysOf(message: Message): string {
  const { keys = '' } = message
  if (typeof keys === 'string') return keys
  let text = ''
  for (const key of keys) {
    if (typeof key !== 'string') throw illegalMessage(`a key is ${describeGiven(key)}, not text`)
    if (key === '' || key.includes(KEY_SEPARATOR)) {
      throw illegalMessage(`the key "${key}" is empty or holds a space`)
    }
    text = text === '' ? key : text + KEY_SEPARATOR + key
  }
  return text
}

function tagsOf(message: Message): string {
  const tags = message.tags ?? ''
  if (typeof tags !== 'string') throw illegalMessage(`tags is ${describeGiven(tags)}, not text`)
  return tags
}

function priorityEntry(priority: number): string {
  if (isInt32(priority) && priority >= 0) return entryOf(PropertyName.PRIORITY, String(priority))
  throw illegalMessage(`the priority is ${describeGiven(priority)}, not a 32-bit integer from 0`)
}

/** A property of the application. */
function ownEntry(name: string, value: unknown): string {
  const start = ownStarts.get(name)
  if (start !== undefined && typeof value === 'string' && USUAL_VALUE.test(value)) {
    return start + value + PROPERTY_CHARACTER
  }
  const entry = checkedOwnEntry(name, value)
  if (ownStarts.size === OWN_NAME_COUNT_MAX) ownStarts.clear()
  if (name.length <= OWN_NAME_LENGTH_MAX) ownStarts.set(name, name + NAME_VALUE_CHARACTER)
  return entry
}

function checkedOwnEntry(name: string, value: unknown): string {
  if (RESERVED_PROPERTY_NAMES.has(name)) {
    throw illegalMessage(`the property name ${name} is reserved`)
  }
  if (typeof value !== 'string') {
    throw illegalMessage(`the property "${name}" is ${describeGiven(value)}, not text`)
  }
  if (name.trim() !== '' && value.trim() !== '') return entryOf(name, value)
  throw illegalMessage(
    `the property "${name}" has a blank name or value, which RocketMQ does not allow`,
  )
}

/** {@link entryOf} for a name that is valid. */
function entryAfter(start: string, value: string): string {
  if (isPropertyValue(value)) return start + value + PROPERTY_CHARACTER
  return entryOf(start.slice(0, -NAME_VALUE_CHARACTER.length), value)
}

function entryOf(name: string, value: string): string {
  try {
    return propertyToString(name, value)
  } catch (error) {
    throw illegalMessage('a property holds a reserved character', error)
  }
}
