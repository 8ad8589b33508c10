import { types } from 'node:util'
import { ClientError } from './client-error.ts'
import type { ReceivedMessage } from './message.ts'
import { showInJson } from './property-reader.ts'

/**
 * Copies a message into memory of its own, to keep it for long or pass it to a worker. The body of
 * the original is a view of its whole pull; that of the copy can be transferred. Given a structured
 * clone, it makes the body a `Buffer` again.
 * @throws {ClientError} `CLIENT_MESSAGE_ILLEGAL` unless it is a received message
 */
export function copyMessage(message: ReceivedMessage): ReceivedMessage {
  if (!types.isUint8Array(message?.body) || !types.isMap(message.properties)) {
    throw new ClientError('CLIENT_MESSAGE_ILLEGAL', 'only a received message can be copied')
  }
  const body = Buffer.allocUnsafeSlow(message.body.length)
  body.set(message.body)
  return { ...message, body, properties: showInJson(new Map(message.properties)) }
}
