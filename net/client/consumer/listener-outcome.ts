import type { ConsumeReturn } from '../instance/hooks.ts'
import { ClientError } from '../message/client-error.ts'
import type { ReceivedMessage } from '../message/message.ts'
import type { PulledMessage } from '../message/pulled-messages.ts'
import type { ConsumeResult } from './push-options.ts'

type PartialFailure = Exclude<ConsumeResult, string>

/**
 * End of a call of the listener. `'nothing'`: it returned no valid result; `'failed'`: it threw an
 * error; `'unreadable'`: it was not called, because a body cannot be decompressed.
 */
export type ListenerOutcome =
  | { readonly kind: Extract<ConsumeResult, string> }
  | { readonly kind: 'later'; readonly failed: readonly PulledMessage[] }
  | { readonly kind: 'nothing'; readonly returned: unknown }
  | { readonly kind: 'failed' | 'unreadable'; readonly error: unknown }

/** Whether the messages of the call count as consumed. */
export function isDone({ kind }: ListenerOutcome): boolean {
  return kind === 'success' || kind === 'commit'
}

/** The messages that the listener has failed, if it has consumed the others of its call. */
export function failedOf(outcome: ListenerOutcome): readonly PulledMessage[] | undefined {
  return 'failed' in outcome ? outcome.failed : undefined
}

export function isPartialFailure(result: unknown): result is PartialFailure {
  return Array.isArray((result as Partial<PartialFailure> | null | undefined)?.failed)
}

/**
 * Returns whether a message of the call has failed. The listener may have named a copy of it.
 * @throws {ClientError} `CLIENT_OPTION_INVALID` if it has named anything else
 */
export function failureTest(
  { failed }: PartialFailure,
  messages: readonly ReceivedMessage[],
): (message: ReceivedMessage) => boolean {
  const placeOf = (message: ReceivedMessage) => `${message?.queueOffset} ${message?.messageId}`
  const places = new Set(Array.from(failed, placeOf))
  if (places.isSubsetOf(new Set(messages.map(placeOf)))) return (one) => places.has(placeOf(one))
  throw new ClientError('CLIENT_OPTION_INVALID', 'failed must list messages of this call')
}

/** The kind of result for hooks. As in Java, a rollback is a success. */
export function returnOf({ kind }: ListenerOutcome, isLate: boolean): ConsumeReturn {
  if (kind === 'failed' || kind === 'unreadable') return 'exception'
  if (kind === 'nothing') return 'nothing'
  if (isLate) return 'timeout'
  return kind === 'later' ? 'failed' : 'success'
}
