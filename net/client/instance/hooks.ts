/**
 * Functions of an application that the client calls while it sends and consumes. They are
 * synchronous. An error in a hook is logged and changes nothing; only a {@link CheckForbiddenHook}
 * can stop a send. RocketMQ: `SendMessageHook`, `CheckForbiddenHook`, `ConsumeMessageHook`,
 * `FilterMessageHook`.
 */

import type { Message, ReceivedMessage, SendStatus } from '../message/message.ts'
import type { MessageQueue } from '../message/message-queue.ts'

/** Kind of a message to send. RocketMQ: `MessageType`. */
export type MessageKind = 'normal' | 'delay'

/** One attempt to send a message or batch. A send with retries has several. */
export interface SendContext {
  /** Group of the producer, with its namespace. */
  readonly group: string
  /** Topic, with its namespace. */
  readonly topic: string
  /** The message, or those of a batch. */
  readonly messages: readonly Message[]
  /** Kind of the message. */
  readonly kind: MessageKind
  /** Queue that the attempt goes to, with its namespace. */
  readonly queue: MessageQueue
  /** `host:port` of the broker. */
  readonly brokerAddress: string
  /** IP address of this host, as in the producer's options. */
  readonly clientIp: string
  /** Whether the producer does not wait for a response. */
  readonly isOneway: boolean
  /** Size of the request's body in bytes: compressed, and with all messages of a batch. */
  readonly bodyBytes: number
}

/** Response to a successful attempt. Ids of a batch are joined by commas. */
export interface SentMessage {
  /** Durability of the stored message. */
  readonly status: SendStatus
  /** Unique id that the producer gave to the message. */
  readonly messageId: string
  /** Id made of the broker's address and the place in its log. */
  readonly offsetMessageId: string
  /** Offset in the queue, in messages; for a batch, that of its first message. */
  readonly queueOffset: number
  /** Region of the broker; `DefaultRegion` unless it names one. */
  readonly regionId: string
  /** Whether the broker wants messages to be traced (Java: BrokerConfig.traceOn). */
  readonly isTraceOn: boolean
}

/** End of an attempt to send. A one-way message has neither `sent` nor `error`. */
export type SendHookOutcome =
  | { readonly sent: SentMessage | undefined; readonly error?: undefined }
  | { readonly sent?: undefined; readonly error: unknown }

/** Hook around each attempt to send. */
export interface SendHook {
  /** Name of the hook in the log. */
  readonly name: string
  /** Called before the request is sent. */
  before?(context: SendContext): void
  /** Called with the same `context` object after the response or the failure. */
  after?(context: SendContext, outcome: SendHookOutcome): void
}

/** Hook that can stop an attempt to send. It is called before the send hooks. */
export interface CheckForbiddenHook {
  /** Name of the hook in the error. */
  readonly name: string
  /** Throws any error to stop the attempt. The producer may still try other brokers. */
  check(context: SendContext): void
}

/** Messages of one call of the listener, or of one poll. */
export interface ConsumeHookContext {
  /** Group of the consumer, with its namespace. */
  readonly group: string
  /** Queue that the messages come from, without the namespace. */
  readonly queue: MessageQueue
  /** The messages. */
  readonly messages: readonly ReceivedMessage[]
}

/**
 * Kind of result of a listener. `'failed'`: it returned `'later'`; `'exception'`: it threw an
 * error; `'nothing'`: it returned no valid result; `'timeout'`: it took longer than
 * `consumeTimeoutMs`. RocketMQ: `ConsumeReturnType`.
 */
export type ConsumeReturn = 'success' | 'timeout' | 'exception' | 'nothing' | 'failed'

/** End of a call of the listener. */
export interface ConsumeOutcome {
  /** Whether the messages count as consumed. */
  readonly isSuccess: boolean
  /** Kind of result. */
  readonly returned: ConsumeReturn
}

/** Hook around each call of the listener. With a lite pull consumer, around each poll. */
export interface ConsumeHook {
  /** Name of the hook in the log. */
  readonly name: string
  /** Called before the listener. */
  before?(context: ConsumeHookContext): void
  /** Called with the same `context` object after the listener has ended. */
  after?(context: ConsumeHookContext, outcome: ConsumeOutcome): void
}

/** Hook that filters pulled messages, after the subscription's filter and before the listener. */
export interface FilterHook {
  /** Name of the hook in the log. */
  readonly name: string
  /** Returns false to skip a message, which then counts as consumed. */
  wants(message: ReceivedMessage, group: string): boolean
}
