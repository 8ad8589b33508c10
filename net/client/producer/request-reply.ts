/**
 * Requests and replies: a consumer sends a reply to a message, and a broker pushes it to the client
 * that sent the request. RocketMQ: `DefaultMQProducerImpl.request`, `MessageUtil`,
 * `RequestFutureHolder`, `ClientRemotingProcessor.receiveReplyMessage`.
 */

import { randomUUID } from 'node:crypto'
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearTimeout, setTimeout, systemClock } from '../../../engine/base/real-timers.ts'
import { toError } from '../../../engine/base/realms.ts'
import { KEY_SEPARATOR, PropertyName } from '../../../engine/format/message-const.ts'
import { propertiesFromString } from '../../../engine/format/properties-codec.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { ReplyMessageRequestHeader } from '../../protocol/reply-message.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { replyTopicOf } from '../../protocol/system-topics.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { RequestHandler } from '../../remoting/request-routes.ts'
import { describeGiven } from '../instance/given-values.ts'
import { ClientError, perhapsStored } from '../message/client-error.ts'
import { decompress } from '../message/decompress.ts'
import type { Message, ReceivedMessage, SendOptions } from '../message/message.ts'
import { showInJson } from '../message/property-reader.ts'
import { withSystemProperties } from './system-properties.ts'

/** Options of one request. */
export interface RequestOptions extends SendOptions {
  /** Time limit for the send and the reply together, in milliseconds.
   *  @default `sendTimeoutMs` of the producer */
  readonly timeoutMs?: number | undefined
}

/** Reply to a request. */
export interface ReplyMessage
  extends Pick<
    ReceivedMessage,
    | 'topic'
    | 'messageId'
    | 'body'
    | 'tags'
    | 'keys'
    | 'properties'
    | 'flag'
    | 'bornTimestampMs'
    | 'bornHost'
    | 'storeTimestampMs'
    | 'storeHost'
  > {
  /** Number of the queue in which the broker has stored the reply, if it does so. */
  readonly queueId: number
}

/** Value of the property MSG_TYPE in replies (Java: MixAll.REPLY_MESSAGE_FLAG). */
export const REPLY_TYPE = 'reply'
/** Properties that a reply has from its request. */
const CARRIED_PROPERTIES = [
  PropertyName.CORRELATION_ID,
  PropertyName.MESSAGE_REPLY_TO_CLIENT,
  PropertyName.MESSAGE_TTL,
] as const

/**
 * Makes the reply to a received request. Any producer can send it; a copy may have tags, keys and
 * properties as well. If several consumers reply, the first reply counts. RocketMQ:
 * `MessageUtil.createReplyMessage`.
 * @throws {ClientError} `CLIENT_MESSAGE_ILLEGAL` when the message was not sent as a request
 */
export function createReply(
  request: Pick<ReceivedMessage, 'messageId' | 'properties'>,
  body: Uint8Array | string,
): Message {
  if (typeof request?.properties?.get !== 'function') {
    const message = `a reply needs a received message, not ${describeGiven(request)}`
    throw new ClientError('CLIENT_MESSAGE_ILLEGAL', message)
  }
  const { messageId, properties } = request
  const carried = CARRIED_PROPERTIES.flatMap((name) => {
    const value = properties.get(name)
    return value === undefined ? [] : [[name, value] as const]
  })
  const cluster = properties.get(PropertyName.CLUSTER)
  if (cluster === undefined || carried.length < CARRIED_PROPERTIES.length) {
    const names = [PropertyName.CLUSTER, ...CARRIED_PROPERTIES].join(', ')
    const message = `${messageId} was not sent as a request: a reply needs its ${names}`
    throw new ClientError('CLIENT_MESSAGE_ILLEGAL', message)
  }
  const reply: Message = { topic: replyTopicOf(cluster), body }
  return withSystemProperties(reply, [...carried, [PropertyName.MESSAGE_TYPE, REPLY_TYPE]])
}

/** Requests of one producer that wait for their replies. */
export class PendingReplies {
  readonly #log: LimitedLogger
  readonly #waiting = new Map<string, PromiseWithResolvers<ReplyMessage>>()

  constructor(logger: Logger) {
    this.#log = new LimitedLogger(logger)
  }

  /**
   * Sends `message` as a request of the client `clientId` and resolves with the first reply.
   * @throws {ClientError} `CLIENT_TIMEOUT` when the request was not sent in time,
   *   `CLIENT_REPLY_TIMEOUT` when no reply came in time, or the failure of `send`
   */
  async ask(
    message: Message,
    clientId: string,
    timeoutMs: number,
    send: (request: Message) => Promise<unknown>,
  ): Promise<ReplyMessage> {
    const correlationId = randomUUID()
    const request = withSystemProperties(message, [
      [PropertyName.CORRELATION_ID, correlationId],
      [PropertyName.MESSAGE_REPLY_TO_CLIENT, clientId],
      [PropertyName.MESSAGE_TTL, String(timeoutMs)],
    ])
    const reply = Promise.withResolvers<ReplyMessage>()
    this.#waiting.set(correlationId, reply)
    let isSent = false
    const timer = setTimeout(
      () => reply.reject(tooLate(message.topic, timeoutMs, isSent)),
      timeoutMs,
    )
    // The reply can come before the broker's answer to the send.
    void send(request).then(() => {
      isSent = true
    }, reply.reject)
    try {
      return await reply.promise
    } finally {
      clearTimeout(timer)
      this.#waiting.delete(correlationId)
    }
  }

  /** The handler of a request code; undefined for everything but pushed replies. */
  handlerOf(code: number): RequestHandler | undefined {
    if (code !== RequestCode.PUSH_REPLY_MESSAGE_TO_CLIENT) return undefined
    return (push) => this.#receive(push)
  }

  /** Rejects all pending requests. */
  abort(reason: Error): void {
    for (const reply of this.#waiting.values()) reply.reject(reason)
  }

  /** Also accepts a reply for which no request waits any more: the broker cannot help it. */
  async #receive(push: RemotingCommand): Promise<RemotingCommand> {
    const header = decodeHeader(ReplyMessageRequestHeader, push.extFields)
    const properties = showInJson(propertiesFromString(header.properties ?? ''))
    properties.set(PropertyName.REPLY_MESSAGE_ARRIVE_TIME, String(systemClock()))
    const correlationId = properties.get(PropertyName.CORRELATION_ID) ?? ''
    const waiting = this.#waiting.get(correlationId)
    if (waiting === undefined) {
      const message = `no request waits for the reply ${correlationId} from ${header.bornHost}`
      this.#log.warn('late', message)
      return createResponse(push, ResponseCode.SUCCESS)
    }
    try {
      const body = await decompress(push.body, header.sysFlag)
      waiting.resolve(replyOf(header, properties, body))
      return createResponse(push, ResponseCode.SUCCESS)
    } catch (error) {
      waiting.reject(toError(error))
      this.#log.warn('unreadable', `reply ${correlationId}: ${describeError(error)}`)
      const remark = 'the reply cannot be read'
      return createResponse(push, ResponseCode.SYSTEM_ERROR, { remark })
    }
  }
}

function replyOf(
  header: ReplyMessageRequestHeader,
  properties: ReadonlyMap<string, string>,
  body: Buffer,
): ReplyMessage {
  const keys = properties.get(PropertyName.KEYS)
  return {
    topic: header.topic,
    queueId: header.queueId,
    messageId: properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ?? '',
    body,
    tags: properties.get(PropertyName.TAGS),
    keys: keys === undefined ? [] : keys.split(KEY_SEPARATOR).filter((key) => key !== ''),
    properties,
    flag: header.flag,
    bornTimestampMs: header.bornTimestamp,
    bornHost: header.bornHost,
    storeTimestampMs: header.storeTimestamp,
    storeHost: header.storeHost,
  }
}

function tooLate(topic: string, timeoutMs: number, isSent: boolean): ClientError {
  if (!isSent) {
    const message = `the send of a request to ${topic} has not ended in ${timeoutMs} ms`
    return perhapsStored(new ClientError('CLIENT_TIMEOUT', message))
  }
  const message = `no reply to a request to ${topic} came in ${timeoutMs} ms`
  return new ClientError('CLIENT_REPLY_TIMEOUT', message, { mayBeStored: true })
}
