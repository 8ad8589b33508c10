import type { MessageQueue } from './message-queue.ts'

/** Message to send. */
export interface Message {
  /** Name of the topic: at most 127 characters of `a-z A-Z 0-9 _ - | %`. */
  readonly topic: string
  /** Payload, not empty. Text is sent as UTF-8; bytes must not change until the send has ended. */
  readonly body: Uint8Array | string
  /** Tag that consumers can filter by. @default none */
  readonly tags?: string | undefined
  /** One key, or several, to find the message by. A key holds no space. @default none */
  readonly keys?: string | readonly string[] | undefined
  /** Properties of the application. Names that RocketMQ uses itself are rejected. @default none */
  readonly properties?: Readonly<Record<string, string>> | undefined
  /** Number for the application's own use, 32 bits. @default 0 */
  readonly flag?: number | undefined
  /** Whether the broker responds only when the message is as safe as its settings demand: flushed,
   *  replicated. @default true */
  readonly waitForStore?: boolean | undefined
  /** Level in the broker's table of delays: 1 is the shortest, 1 s by default.
   *  @default 0, delivered at once */
  readonly delayLevel?: number | undefined
  /** Time from the store of the message to its delivery, in milliseconds.
   *  @default 0, delivered at once */
  readonly delayMs?: number | undefined
  /** Time of the delivery, as a `Date` or in milliseconds since 1970; at once when it is past.
   *  @default none, delivered at once */
  readonly deliverAt?: Date | number | undefined
  /** Number of the queue that the broker puts the message into, from 0; a number too high means the
   *  topic's last queue. Cannot be used with a delay, a sharding key, a transaction or a batch.
   *  @default none */
  readonly priority?: number | undefined
  /** Lite topic under `topic`, which has the type LITE: at most 64 characters of `a-z A-Z 0-9 _ -`.
   *  It chooses the queue, and cannot be used in a batch. @default none */
  readonly liteTopic?: string | undefined
}

/**
 * Message as a producer accepts it. The fields of a {@link ReceivedMessage} can be passed on: its
 * own properties, tags and keys are sent, and what RocketMQ added to it is left out. Properties may
 * be a `Map`.
 */
export interface SendableMessage extends Omit<Message, 'properties'> {
  /** Properties of the application, or all those of a received message. */
  readonly properties?: Readonly<Record<string, string>> | ReadonlyMap<string, string> | undefined
}

/** Chooses the queue for a message. `queues` is never empty. */
export type QueueSelector = (queues: readonly MessageQueue[], message: Message) => MessageQueue

/**
 * Options of one send. At most one of `selector`, `shardingKey` and `queue` may be given. A send to
 * a chosen queue is not tried on another one, which would break the order.
 */
export interface SendOptions {
  /** Time limit for the send with all its retries, in milliseconds.
   *  @default `sendTimeoutMs` of the producer */
  readonly timeoutMs?: number | undefined
  /** Chooses the queue. @default round robin */
  readonly selector?: QueueSelector | undefined
  /** Sends all messages with the same key to the same queue, as long as the topic keeps its queues.
   *  @default round robin */
  readonly shardingKey?: string | undefined
  /** The queue to send to, one of the message's topic. @default round robin */
  readonly queue?: MessageQueue | undefined
}

/**
 * Durability of a stored message. A send resolves only with `SEND_OK`: as safe as the broker's
 * settings demand. The others are in the `result` of the error `CLIENT_SEND_NOT_DURABLE`: with
 * `FLUSH_DISK_TIMEOUT` the disk, and with `FLUSH_SLAVE_TIMEOUT` a replica, has not confirmed the
 * message in time; with `SLAVE_NOT_AVAILABLE` there is no replica to do so.
 */
export type SendStatus =
  'SEND_OK' | 'FLUSH_DISK_TIMEOUT' | 'FLUSH_SLAVE_TIMEOUT' | 'SLAVE_NOT_AVAILABLE'

/** Result of a send. */
export interface SendResult {
  /** Durability of the stored message. */
  readonly status: SendStatus
  /** Unique id that the producer gave to the message (property UNIQ_KEY). */
  readonly messageId: string
  /** Id made of the broker's address and the place in its log (Java: offsetMsgId). */
  readonly offsetMessageId: string
  /** Queue that the message is in. */
  readonly queue: MessageQueue
  /** Offset in the queue, in messages. */
  readonly queueOffset: number
  /** Region of the broker; `DefaultRegion` unless it names one. */
  readonly regionId: string
  /** Whether the broker wants messages to be traced (Java: `traceOn`). */
  readonly isTraceOn: boolean
  /** Recalls a message with `delayMs` or `deliverAt`; undefined for one that is not delayed. */
  readonly recallHandle?: string | undefined
}

/** Result of one part of a batch, whose messages are stored one after the other in one queue. */
export interface BatchSendResult {
  /** Durability of the stored messages. */
  readonly status: SendStatus
  /** Unique ids, in the order of the messages. */
  readonly messageIds: readonly string[]
  /** Ids made of the broker's address and the place in its log, in the same order. */
  readonly offsetMessageIds: readonly string[]
  /** Queue that the messages are in. */
  readonly queue: MessageQueue
  /** Offset of the first message in the queue. */
  readonly queueOffset: number
  /** Region of the broker; `DefaultRegion` unless it names one. */
  readonly regionId: string
  /** Whether the broker wants messages to be traced (Java: `traceOn`). */
  readonly isTraceOn: boolean
}

/** Message that a consumer gets. */
export interface ReceivedMessage {
  /** Topic that it was sent to, also when it is delivered again from the group's retry topic. */
  readonly topic: string
  /** Its lite topic, for a consumer with a `parentTopic`. `queueOffset` then counts in that. */
  readonly liteTopic?: string | undefined
  /** Queue that it was pulled from; one of the retry topic when it is delivered again. */
  readonly queue: MessageQueue
  /** Offset in that queue, in messages. */
  readonly queueOffset: number
  /** Unique id that the producer gave to the message, or else the offset message id. */
  readonly messageId: string
  /** Id made of the broker's address and the place in its log (Java: offsetMsgId). */
  readonly offsetMessageId: string
  /** Payload, decompressed. It may share memory with other messages of the same pull: use
   *  {@link copyMessage} to keep, clone or transfer it. */
  readonly body: Buffer
  /** Tag that the sender gave to the message. */
  readonly tags: string | undefined
  /** Keys that the sender gave to the message. */
  readonly keys: readonly string[]
  /** All properties, RocketMQ's own included. */
  readonly properties: ReadonlyMap<string, string>
  /** Number that the sender gave to the message. */
  readonly flag: number
  /** Number of times that the message was delivered to this group before. */
  readonly reconsumeTimes: number
  /** Time of the send by the sender's clock, in milliseconds since 1970. */
  readonly bornTimestampMs: number
  /** `ip:port` of the sender. */
  readonly bornHost: string
  /** Time of the write by the broker's clock, in milliseconds since 1970. */
  readonly storeTimestampMs: number
  /** `ip:port` of the broker that stored the message. */
  readonly storeHost: string
  /** Offset in that broker's commit log, in bytes. */
  readonly physicalOffset: number
}
