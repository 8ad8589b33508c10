import { ClientError } from '../message/client-error.ts'

/** The error for a message that a producer rejects. */
export function illegalMessage(why: string, cause?: unknown): ClientError {
  return new ClientError('CLIENT_MESSAGE_ILLEGAL', `message cannot be sent: ${why}`, { cause })
}
