import { PropertyName } from '../../../engine/format/message-const.ts'
import { describeGiven } from '../instance/given-values.ts'
import { ClientError } from '../message/client-error.ts'
import type { ReceivedMessage } from '../message/message.ts'

/**
 * Key by which {@link idempotent} recognizes a message. `'messageId'`: topic and unique id, which
 * are the same when the broker delivers the message again and when the producer repeats a failed
 * send. `'messageKey'`: topic and `keys`, which are also the same when the application sends the
 * message anew. A function returns a key of its own.
 */
export type IdempotenceKey = 'messageId' | 'messageKey' | ((message: ReceivedMessage) => string)

type KeyFunction = (message: ReceivedMessage) => string

/** How messages map to keys. */
export interface MessageKeys {
  readonly keyOf: KeyFunction
  /** The key under which an earlier release stored the message. It is read, never written. */
  readonly legacyKeyOf: KeyFunction | undefined
}

/** The keys that the options mean, or undefined for an invalid `key`. */
export function messageKeysOf(key: IdempotenceKey, legacyKeys: boolean): MessageKeys | undefined {
  if (typeof key === 'function') return { keyOf: key, legacyKeyOf: undefined }
  if (key === 'messageKey') return { keyOf: topicAndKeysOf, legacyKeyOf: undefined }
  if (key !== 'messageId') return undefined
  return { keyOf: topicAndIdOf, legacyKeyOf: legacyKeys ? uniqueIdOf : undefined }
}

/** Java's producer keeps the id when an application sends a message on to another topic. */
function topicAndIdOf(message: ReceivedMessage): string {
  return `${message.topic} ${uniqueIdOf(message)}`
}

function topicAndKeysOf({ keys, topic }: ReceivedMessage): string {
  return keys.length === 0 ? '' : [topic, ...keys].join(' ')
}

/**
 * The first message of each key, in order.
 * @throws {ClientError} `CLIENT_OPTION_INVALID` when a message has no key
 */
export function firstOfEachKey(
  messages: readonly ReceivedMessage[],
  keyOf: KeyFunction,
): ReadonlyMap<string, ReceivedMessage> {
  const firsts = new Map<string, ReceivedMessage>()
  for (const message of messages) {
    const key: unknown = keyOf(message)
    if (typeof key !== 'string' || key === '') {
      const text = `option key gives ${describeGiven(key)} for message ${message.messageId}`
      throw new ClientError('CLIENT_OPTION_INVALID', `${text}: expected a text, not empty`)
    }
    if (!firsts.has(key)) firsts.set(key, message)
  }
  return firsts
}

/** Messages of other clients may have no unique id. The broker then notes the first offset id. */
function uniqueIdOf({ messageId, properties }: ReceivedMessage): string {
  if (properties.has(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX)) return messageId
  return properties.get(PropertyName.ORIGIN_MESSAGE_ID) ?? messageId
}
