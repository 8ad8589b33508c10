import { decodeHeader, encodeHeaderFields } from '../../protocol/header-table.ts'
import type { SubscriptionData } from '../../protocol/heartbeat.ts'
import {
  PULL_SYS_FLAG,
  PullMessageRequestHeader,
  PullMessageResponseHeader,
} from '../../protocol/pull-message.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { createRequest, EMPTY_BODY } from '../../remoting/remoting-command.ts'
import { brokerFor, type ChosenBroker } from '../instance/broker-choice.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { refusal, toClientError } from '../instance/remote-failure.ts'
import { ClientError } from '../message/client-error.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'

/**
 * Result of a pull. `FOUND`: there are messages. `NO_NEW_MESSAGE`: none arrived in time.
 * `NO_MATCHED_MESSAGE`: the filter matched none. `OFFSET_ILLEGAL`: the offset is before the first
 * message or after the last one. Java: PullStatus.
 */
export type PullStatus = 'FOUND' | 'NO_NEW_MESSAGE' | 'NO_MATCHED_MESSAGE' | 'OFFSET_ILLEGAL'

export interface PullResult {
  readonly status: PullStatus
  /** Offset of the next pull. */
  readonly nextOffset: number
  /** Records of the messages; empty unless `FOUND`. */
  readonly body: Buffer
  /** Whether a reset of the group's offset is the reason for `OFFSET_ILLEGAL`. */
  readonly isReset?: boolean
}

/** Offsets and size of a pull. */
export interface PullFrom {
  readonly offset: number
  readonly countMax: number
  /** Offset that the broker commits for the group, unless undefined or 0. */
  readonly commitOffset: number | undefined
}

/** Options of a {@link PullClient}. */
export interface PullOptions {
  readonly group: string
  /** Whether to send LITE_PULL_MESSAGE with the subscription, or PULL_MESSAGE without it. */
  readonly isLite: boolean
  readonly messageBytesMax: number
  /** Longest time that a broker holds a pull until messages arrive, in milliseconds. */
  readonly suspendMs: number
  /** Request timeout, in milliseconds. */
  readonly timeoutMs: number
}

/** Pulls messages from the master, or from a replica that it suggests. */
export class PullClient {
  readonly #instance: ClientInstance
  readonly #options: PullOptions
  /** Broker id that the last answer suggested for a queue. */
  readonly #suggested = new Map<string, number>()

  constructor(instance: ClientInstance, options: PullOptions) {
    this.#instance = instance
    this.#options = options
  }

  /**
   * Pulls messages from an offset on.
   * @throws {ClientError} as any request
   */
  async pull(
    queue: MessageQueue,
    subscription: SubscriptionData,
    from: PullFrom,
  ): Promise<PullResult> {
    const { timeoutMs } = this.#options
    const suggested = this.#suggested.get(queueKey(queue)) ?? MASTER_ID
    const broker = await brokerFor(this.#instance.routes, queue, suggested)
    // The broker knows the subscription from the heartbeat.
    await this.#instance.brokers.register(broker.address)
    const request = this.#requestOf(queue, subscription, from, broker)
    const response = await this.#instance.brokers.poll(broker.address, request, timeoutMs)
    const result = this.#resultOf(queue, response, `broker ${broker.address}`)
    const isBehind = result.status === 'OFFSET_ILLEGAL' && result.nextOffset < from.offset
    if (broker.isMaster || !isBehind) return result
    // Going back would repeat messages. The next master may have them all.
    const message = `slave ${broker.address} does not have offset ${from.offset} yet`
    throw new ClientError('CLIENT_OFFSET_OUT_OF_RANGE', message)
  }

  /** Removes the suggestion for a queue that is not assigned any more. */
  forget(queue: MessageQueue): void {
    this.#suggested.delete(queueKey(queue))
  }

  #requestOf(
    queue: MessageQueue,
    subscription: SubscriptionData,
    from: PullFrom,
    broker: ChosenBroker,
  ): RemotingCommand {
    const { offset, countMax, commitOffset = 0 } = from
    const { group, isLite, messageBytesMax, suspendMs } = this.#options
    // Replicas get offsets from their master only.
    const commits = commitOffset > 0 && broker.isMaster
    const sysFlag =
      PULL_SYS_FLAG.SUSPEND |
      (commits ? PULL_SYS_FLAG.COMMIT_OFFSET : 0) |
      (isLite ? PULL_SYS_FLAG.SUBSCRIPTION | PULL_SYS_FLAG.LITE_PULL : 0)
    const extFields = encodeHeaderFields(PullMessageRequestHeader, {
      consumerGroup: group,
      topic: queue.topic,
      queueId: queue.queueId,
      queueOffset: offset,
      maxMsgNums: countMax,
      sysFlag,
      commitOffset: commits ? commitOffset : 0,
      suspendTimeoutMillis: suspendMs,
      subscription: isLite ? subscription.subString : undefined,
      subVersion: subscription.subVersion,
      expressionType: subscription.expressionType,
      maxMsgBytes: messageBytesMax,
      bname: queue.brokerName,
    })
    const code = isLite ? RequestCode.LITE_PULL_MESSAGE : RequestCode.PULL_MESSAGE
    return createRequest(code, { extFields })
  }

  #resultOf(queue: MessageQueue, response: RemotingCommand, peer: string): PullResult {
    const status = statusOf(response.code)
    if (status === undefined) throw refusal(response, peer)
    try {
      const header = decodeHeader(PullMessageResponseHeader, response.extFields)
      this.#suggested.set(queueKey(queue), header.suggestWhichBrokerId)
      const body = status === 'FOUND' ? response.body : EMPTY_BODY
      return {
        status,
        nextOffset: header.nextBeginOffset,
        body,
        isReset: response.remark === 'OFFSET_RESET',
      }
    } catch (error) {
      throw toClientError(error, peer)
    }
  }
}

function statusOf(code: number): PullStatus | undefined {
  switch (code) {
    case ResponseCode.SUCCESS:
      return 'FOUND'
    case ResponseCode.PULL_NOT_FOUND:
      return 'NO_NEW_MESSAGE'
    case ResponseCode.PULL_RETRY_IMMEDIATELY:
      return 'NO_MATCHED_MESSAGE'
    case ResponseCode.PULL_OFFSET_MOVED:
      return 'OFFSET_ILLEGAL'
    default:
      return undefined
  }
}
