/** The tracing channels of `node:diagnostics_channel`. */
import { tracingChannel } from 'node:diagnostics_channel'
import type { Message } from '../message/message.ts'
import type { ConsumeHookContext } from './hooks.ts'

/** Event of the tracing channel `agena:send`: one call of a producer, with all its retries. */
export interface SendTrace {
  /** Group of the producer, with its namespace. */
  readonly group: string
  /** The message, or those of a batch. */
  readonly messages: readonly Message[]
  /** Properties that a subscriber adds to each message at `start`, such as `traceparent`. */
  readonly properties: Record<string, string>
  /** Result of the send, from `asyncStart` on. */
  readonly result?: unknown
  /** Failure of the send, from `error` on. */
  readonly error?: unknown
}

/** Event of the tracing channel `agena:consume`: one call of a listener. */
export interface ConsumeTrace extends ConsumeHookContext {
  /** Result of the listener, from `asyncStart` on. */
  readonly result?: unknown
  /** Exception of the listener, from `error` on. */
  readonly error?: unknown
}

export const SEND_CHANNEL = tracingChannel<SendTrace>('agena:send')
export const CONSUME_CHANNEL = tracingChannel<ConsumeTrace>('agena:consume')

/** Calls `send` at once, with the properties that subscribers add to `messages`. */
export function traceSend<T>(
  group: string,
  messages: readonly Message[],
  send: (messages: readonly Message[]) => Promise<T>,
): Promise<T> {
  if (!SEND_CHANNEL.hasSubscribers) return send(messages)
  const trace: SendTrace = { group, messages, properties: {} }
  const extended = (message: Message): Message => {
    const properties = { ...message.properties, ...trace.properties }
    // A spread alone would lose the getters of a class.
    const { topic, body, tags, keys, flag, waitForStore, delayLevel, delayMs, deliverAt } = message
    const content = { topic, body, tags, keys, flag, waitForStore, priority: message.priority }
    return { ...message, ...content, delayLevel, delayMs, deliverAt, properties }
  }
  return SEND_CHANNEL.tracePromise(async () => send(messages.map(extended)), trace)
}
