import { AgenaError, describeError } from '../../../engine/base/errors.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { BatchSendResult, SendResult } from './message.ts'

/**
 * Codes of {@link ClientError}. They do not change between major versions, messages may.
 */
export type ClientErrorCode =
  /** An option or argument is missing, malformed or out of range. The message names it. */
  | 'CLIENT_OPTION_INVALID'
  /** The topic, body, size or a property of a message breaks a rule of RocketMQ. Correct the
   *  message: sending it again fails again. */
  | 'CLIENT_MESSAGE_ILLEGAL'
  /** The topic or filter of a subscription breaks a rule of RocketMQ, or a consumer both subscribes
   *  and assigns queues. Correct the subscription. */
  | 'CLIENT_SUBSCRIPTION_INVALID'
  /** No name server responded. Check `nameServers`, and that one of them runs; a longer timeout
   *  outlasts a restart. */
  | 'CLIENT_NAME_SERVER_UNREACHABLE'
  /** No queue of the topic is registered, nor of the template for new topics. Create the topic, or
   *  let brokers do so (`autoCreateTopicEnable`); with `CLIENT_BROKER_NOT_FOUND` as its `cause`,
   *  start a broker. */
  | 'CLIENT_TOPIC_NOT_FOUND'
  /** The topic is a static topic of RocketMQ, whose logical queues this client cannot address. Use
   *  RocketMQ's Java client for it, or an ordinary topic. */
  | 'CLIENT_TOPIC_UNSUPPORTED'
  /** The broker of a queue has no registered address, or no master. Check that it runs and
   *  registers with these name servers. */
  | 'CLIENT_BROKER_NOT_FOUND'
  /** A hook of `forbiddenHooks` stopped the send. Its own error is the `cause`. */
  | 'CLIENT_SEND_FORBIDDEN'
  /** A broker cannot be reached, or the connection ended before its response. Check the network and
   *  the address that the broker registers (`brokerIP1`). A send has `mayBeStored`. */
  | 'CLIENT_BROKER_UNREACHABLE'
  /** A broker or name server responded with an error. Look up `responseCode`; the message has the
   *  server's remark. */
  | 'CLIENT_REQUEST_REFUSED'
  /** The broker has stored the message, but without the configured flush or replicas, so a failure
   *  can lose it. `result` has its place and status. Check the broker's disk and slaves. Sending it
   *  again can cause a duplicate. */
  | 'CLIENT_SEND_NOT_DURABLE'
  /** A local transaction has run, but the broker has rejected its commit or rollback: a check or an
   *  operator has decided otherwise, or the half message is gone. After a commit, send the message
   *  again. Let `checkTransaction` return `unknown` while a transaction may still run. */
  | 'CLIENT_DECISION_REJECTED'
  /** The message to recall is delivered, or will be within a second. Undo its effect where it is
   *  consumed, or with another message. */
  | 'CLIENT_RECALL_TOO_LATE'
  /**
   * The response of a server cannot be read. Check that the address is that of a RocketMQ server.
   */
  | 'CLIENT_RESPONSE_INVALID'
  /** Time ran out before the response came. Allow more time. If a send has `mayBeStored`, repeat it
   *  only where duplicates do no harm. */
  | 'CLIENT_TIMEOUT'
  /** No reply to a request came in time. Check that a consumer replies, or allow more time. */
  | 'CLIENT_REPLY_TIMEOUT'
  /** The body of a received message cannot be decompressed. A push consumer hands the message back
   *  to its broker; with a lite pull consumer, `seek` past it. */
  | 'CLIENT_BODY_UNREADABLE'
  /** The queue is not assigned to this consumer, or no longer. Look it up in `assigned` first. */
  | 'CLIENT_QUEUE_NOT_ASSIGNED'
  /** The invisible time of a received message has ended, or it is no longer in flight. The group
   *  may get it again: choose a longer `invisibleMs`, or call `extend` in time. */
  | 'CLIENT_RECEIPT_EXPIRED'
  /** The queue does not reach to the offset. Choose one between the two that the message names. */
  | 'CLIENT_OFFSET_OUT_OF_RANGE'
  /** A broadcasting consumer can read neither its offset file nor the backup. Repair one of
   *  them, or move both away: the consumer then starts where `consumeFrom` says. */
  | 'CLIENT_OFFSET_FILE_UNREADABLE'
  /** A broadcasting consumer cannot write its offset file. Check the permissions and the free space
   *  of `offsetFolder`. */
  | 'CLIENT_OFFSET_FILE_UNWRITABLE'
  /** A package that is loaded on first use, for example for LZ4, is missing or cannot be loaded.
   *  Install the package that the message names, in a bundled application next to the bundle. */
  | 'CLIENT_PACKAGE_MISSING'
  /** The producer or consumer is closed or closing. Start a new one. */
  | 'CLIENT_CLOSED'

/** Facts that some errors carry, as the fields of {@link ClientError} have them. */
export interface ClientErrorFacts {
  readonly responseCode?: number | undefined
  readonly brokersTried?: readonly string[] | undefined
  readonly batchesStored?: readonly BatchSendResult[] | undefined
  readonly result?: SendResult | undefined
  readonly mayBeStored?: boolean | undefined
  readonly cause?: unknown
}

/** Failure of a producer or consumer. `cause` has the error behind it, if there is one. */
export class ClientError extends AgenaError<ClientErrorCode> {
  override readonly name = 'ClientError'
  /** Code of the server's response (Java: ResponseCode) with `CLIENT_REQUEST_REFUSED`. */
  readonly responseCode: number | undefined
  /** Names of the brokers that a send was tried on, in order. */
  readonly brokersTried: readonly string[]
  /** Results of the parts of a batch before the one that failed. Later parts were not sent. */
  readonly batchesStored: readonly BatchSendResult[]
  /** The stored message with `CLIENT_SEND_NOT_DURABLE`. A batch has its ids joined by commas. */
  readonly result: SendResult | undefined
  /** Whether a broker may have stored the message of a failed send, so that another send can cause
   *  a duplicate. When it is false, no attempt has stored it. For a batch, it is about the part
   *  that failed. */
  readonly mayBeStored: boolean

  constructor(code: ClientErrorCode, message: string, facts: ClientErrorFacts = {}) {
    super(code, message, facts.cause === undefined ? undefined : { cause: facts.cause })
    this.responseCode = facts.responseCode
    this.brokersTried = facts.brokersTried ?? []
    this.batchesStored = facts.batchesStored ?? []
    this.result = facts.result
    this.mayBeStored = facts.mayBeStored ?? facts.result !== undefined
  }
}

/** The error for a send of which an attempt may have stored the message. */
export function perhapsStored(error: ClientError): ClientError {
  if (error.mayBeStored) return error
  // Several sends may fail with the same error.
  const { brokersTried, cause, code, responseCode } = error
  const message = `${describeError(error)}; the message may be stored all the same`
  return new ClientError(code, message, { brokersTried, cause, mayBeStored: true, responseCode })
}

/** The error for a message that is stored with another status than `SEND_OK`. */
export function notDurable(result: SendResult): ClientError {
  const { queue, status } = result
  const [lack, remedy] =
    status === 'FLUSH_DISK_TIMEOUT'
      ? ['is not flushed', 'check its disk, or raise syncFlushTimeout']
      : ['lacks replicas', 'check its slaves with "agena health"']
  const message = `the message is stored on ${queue.brokerName}, but ${lack} (${status}): ${remedy}`
  return new ClientError('CLIENT_SEND_NOT_DURABLE', message, {
    responseCode: ResponseCode[status === 'SEND_OK' ? 'SUCCESS' : status],
    brokersTried: [queue.brokerName],
    result,
  })
}
