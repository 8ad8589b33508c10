/** RECALL_MESSAGE (370) cancels a message that waits for its delivery time. */
import { optional, required } from './header-table.ts'

/** Java: RecallMessageRequestHeader. */
export const RecallMessageRequestHeader = {
  producerGroup: optional('string'),
  topic: required('string'),
  recallHandle: required('string'),
  /** Name of the broker that the client asks. */
  bname: optional('string'),
} as const

/** Java: RecallMessageResponseHeader. */
export const RecallMessageResponseHeader = { msgId: required('string') } as const

/** Names one message. The broker returns it with the answer to the send. */
export interface RecallHandle {
  readonly topic: string
  readonly brokerName: string
  /** A time in the slot of the message, in ms since 1970. */
  readonly timestampMs: number
  /** The unique id that the message's producer gave it. */
  readonly messageId: string
}

export const RECALL_HANDLE_VERSION = 'v1'
const SEPARATOR = ' '
/** By the number of characters after the last whole group of four, which is never 1. */
const PADDINGS = ['', '', '==', '=']

/** As in RecallMessageHandle.HandleV1.buildHandle. */
export function encodeRecallHandle(handle: RecallHandle): string {
  const { topic, brokerName, timestampMs, messageId } = handle
  const text = `${RECALL_HANDLE_VERSION} ${topic} ${brokerName} ${timestampMs} ${messageId}`
  const encoded = Buffer.from(text).toString('base64url')
  // Java pads it, which Node does not.
  return encoded + PADDINGS[encoded.length % 4]!
}

/** Undefined for a text that is no handle. */
export function decodeRecallHandle(text: string): RecallHandle | undefined {
  const fields = Buffer.from(text, 'base64url').toString('utf8').split(SEPARATOR)
  const [version, topic, brokerName, timestamp, messageId] = fields
  if (version !== RECALL_HANDLE_VERSION || fields.length !== 5) return undefined
  if (topic === undefined || brokerName === undefined || timestamp === undefined) return undefined
  if (messageId === undefined || !/^\d{1,15}$/.test(timestamp)) return undefined
  return { topic, brokerName, timestampMs: Number(timestamp), messageId }
}
