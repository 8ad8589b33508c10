/** Receives and acknowledgements of gRPC consumers, by the broker's POP operations. */

import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { nextTurn, performance } from '../../../engine/base/real-timers.ts'
import { writeInt64 } from '../../../engine/format/big-endian.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { findProperty } from '../../../engine/format/properties-codec.ts'
import { QUEUE_OFFSET_AT } from '../../../engine/format/record-offsets.ts'
import { decodeMessage } from '../../../engine/format/stored-message.ts'
import { shareOfResponse, viewOf } from '../../grpc/delivery/content.ts'
import type {
  ConsumedMessage,
  InvisibleTime,
  Receipts,
  Received,
  ReceiveRequest,
} from '../../grpc/operations.ts'
import { Code, OK, type Status, StatusError } from '../../grpc/protocol/status.ts'
import type { Wait } from '../../grpc/wait.ts'
import { EXPRESSION_TYPE_SQL92, EXPRESSION_TYPE_TAG } from '../../protocol/heartbeat.ts'
import { storedTopicOf } from '../../protocol/pop/retry-topics.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import type { SubscriptionGroupConfig } from '../../protocol/subscription-group.ts'
import { type Need, needsToConsume } from '../base/permissions.ts'
import { tagsIn } from '../filter/filter-expression.ts'
import type {
  PopHandle,
  PopOperations,
  PoppedMessage,
  PopRequest,
  PopResult,
} from '../pop/pop-operations.ts'
import { readerNameOf } from '../subscriptions/reader-name.ts'
import { checkGroup, checkTopic, notLeading, topicNotFound } from './failures.ts'
import { type GatewayParts, isLiteGroup } from './gateway-parts.ts'
import type { GrpcCaller } from './grpc-caller.ts'
import { decodeReceiptHandle, encodeReceiptHandle } from './receipt-handle.ts'

const TAGS = Buffer.from(PropertyName.TAGS)
/** An orderly group keeps it with the state of each queue. */
const ATTEMPT_ID_CHARS_MAX = 256
/** A FIFO consumer gives up on the oldest message of a queue, which is always searched. */
const SEARCHED_COUNT_MAX = 1024
const ALL_QUEUES = -1
/** The only failure after which clients do not repeat an acknowledgement. */
const ENDED: Status = {
  code: Code.INVALID_RECEIPT_HANDLE,
  message: 'the receipt handle names no delivery in progress',
}

export class GrpcReceives {
  readonly #parts: GatewayParts
  /** The names that were checked last. A consumer acknowledges its messages one after the other. */
  #last: { group: string; topic: string; needs: readonly Need[] } | undefined
  readonly #log: LimitedLogger

  constructor(parts: GatewayParts) {
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
  }

  async receive(caller: GrpcCaller, request: ReceiveRequest, wait: Wait): Promise<Received> {
    const { config, groups, topics } = this.#parts
    const { attemptId, group, topic } = request
    const pops = this.#authorize(caller, RequestCode.POP_MESSAGE, request)
    if (pops === undefined) throw notLeading()
    if (attemptId !== undefined && attemptId.length > ATTEMPT_ID_CHARS_MAX) {
      const message = `the attempt id is longer than ${ATTEMPT_ID_CHARS_MAX} characters`
      throw new StatusError(Code.BAD_REQUEST, message)
    }
    const groupConfig = groups.existing(group)
    // A consumer may start before the first message creates its topic.
    if (topics.find(topic) === undefined && !config.autoCreateTopicEnable) {
      throw topicNotFound(topic)
    }
    const wanted = await this.#take(caller, request, wait, pops, groupConfig)
    for (const { handle, record } of wanted) {
      // A subscription to a lite topic can start at this offset.
      if (handle.topic !== topic) writeInt64(record, QUEUE_OFFSET_AT, handle.queueOffset)
    }
    const deliveries = wanted.map(({ handle, record, reconsumeTimes }) => ({
      record,
      topic,
      receiptHandle: encodeReceiptHandle(handle, topic, config.brokerName),
      attempt: reconsumeTimes + 1,
    }))
    const isRepeatable = attemptId !== undefined && this.#isOrderly(group)
    const reader = readerNameOf(wanted[0]?.handle ?? request)
    const isLite = wanted.some(({ handle }) => handle.topic !== topic)
    return { deliveries, reader, isRepeatable, isLite, retryCountMax: groupConfig.retryMaxTimes }
  }

  ack(caller: GrpcCaller, receipts: Receipts): Status[] {
    const pops = this.#authorize(caller, RequestCode.ACK_MESSAGE, receipts)
    return this.#handlesOf(receipts).map((handle) => {
      return handle && pops && (pops.ack(handle) || pops.isSettled(handle)) ? OK : ENDED
    })
  }

  changeInvisibleTime(caller: GrpcCaller, request: Receipts & InvisibleTime): Status[] {
    const pops = this.#authorize(caller, RequestCode.CHANGE_MESSAGE_INVISIBLETIME, request)
    return this.#handlesOf(request).map((handle) => {
      const visibleMs = handle && pops?.changeInvisibleTime(handle, request)
      return visibleMs === undefined ? ENDED : OK
    })
  }

  /** Deliveries have no ids in memory, so it reads their messages. */
  async findReceipt(caller: GrpcCaller, message: ConsumedMessage): Promise<string> {
    const { config, store } = this.#parts
    const pops = this.#authorize(caller, RequestCode.CONSUMER_SEND_MSG_BACK, message)
    const selection = { ...message, queueId: ALL_QUEUES, waitMs: 0 }
    for (const handle of pops?.oldestDeliveries(selection, SEARCHED_COUNT_MAX) ?? []) {
      const { group, queueId, queueOffset, retryKind, topic } = handle
      const storedTopic = storedTopicOf(topic, group, retryKind)
      const read = await store.read(storedTopic, queueId, { queueOffset, messageCountMax: 1 })
      if (read.messageCount > 0 && messageIdOf(read.records) === message.messageId) {
        return encodeReceiptHandle(handle, message.topic, config.brokerName)
      }
      await nextTurn()
    }
    return ''
  }

  /** Clients repeat this call until it succeeds, so it does for a delivery that has ended. */
  deadLetter(caller: GrpcCaller, receipts: Receipts): Promise<Status[]> {
    const pops = this.#authorize(caller, RequestCode.CONSUMER_SEND_MSG_BACK, receipts)
    const move = async (handle: PopHandle | undefined): Promise<Status> => {
      if (handle === undefined) return ENDED
      await pops?.deadLetter(handle)
      return OK
    }
    return Promise.all(this.#handlesOf(receipts).map(move))
  }

  whenReplicated(group: string): Promise<void> | undefined {
    return this.#parts.pops()?.whenReplicated(this.#isOrderly(group))
  }

  #isOrderly(group: string): boolean {
    const parts = this.#parts
    return parts.groups.get(group)?.consumeMessageOrderly === true || isLiteGroup(parts, group)
  }

  /** @returns undefined on a slave without elections: the master delivers the messages again */
  #authorize(
    caller: GrpcCaller,
    code: number,
    { group, topic }: Pick<Receipts, 'group' | 'topic'>,
  ): PopOperations | undefined {
    if (group !== this.#last?.group || topic !== this.#last.topic) {
      checkTopic(topic)
      checkGroup(group)
      this.#last = { group, topic, needs: needsToConsume(group, [topic]) }
    }
    caller.authorize(code, this.#last.needs)
    const pops = this.#parts.pops()
    // Clients repeat the call, and the next master knows their receipts.
    if (pops?.isLeading !== true && this.#parts.member !== undefined) throw notLeading()
    return pops
  }

  /** Pops until there are messages that the consumer may get, or the wait is over. */
  async #take(
    caller: GrpcCaller,
    request: ReceiveRequest,
    wait: Wait,
    pops: PopOperations,
    groupConfig: SubscriptionGroupConfig,
  ): Promise<PoppedMessage[]> {
    const { isSql, expression } = request.filter
    const tags = isSql ? [] : tagsIn(expression)
    const { connection } = caller
    const lite = isLiteGroup(this.#parts, request.group) ? this.#parts.lite() : undefined
    const untilMs = performance.now() + request.waitMs
    while (!wait.isCancelled) {
      const waitMs = Math.max(0, Math.ceil(untilMs - performance.now()))
      const asked = popRequestOf(request, this.#isOrderly(request.group), waitMs, lite)
      const { messages } = await new Promise<PopResult>((resolve, reject) => {
        wait.pending = pops.pop(asked, { connection, resolve, reject })
      })
      if (messages.length === 0) break
      const wanted = await this.#sortOut(pops, messages, tags, groupConfig)
      if (wanted.length > 0 || waitMs === 0) return wanted
      this.#authorize(caller, RequestCode.POP_MESSAGE, request)
    }
    return []
  }

  /**
   * Ends the deliveries that the consumer must not get: those whose tag only has the right hash,
   * and those past their last attempt. A dead letter that cannot be written stays in flight, and
   * keeps an orderly queue blocked.
   * @returns the others
   * @throws the error of such a dead letter, unless there are others
   */
  async #sortOut(
    pops: PopOperations,
    messages: readonly PoppedMessage[],
    tags: readonly string[],
    { groupName, retryMaxTimes }: SubscriptionGroupConfig,
  ): Promise<PoppedMessage[]> {
    const wanted: PoppedMessage[] = []
    const deadLetters: Promise<unknown>[] = []
    const failures: { readonly handle: PopHandle; readonly error: unknown }[] = []
    for (const message of messages) {
      const { handle, record, reconsumeTimes } = message
      if (tags.length > 0 && !tags.includes(tagOf(record))) pops.ack(handle)
      else if (reconsumeTimes <= Math.max(0, retryMaxTimes)) wanted.push(message)
      else
        deadLetters.push(pops.deadLetter(handle).catch((error) => failures.push({ handle, error })))
    }
    await Promise.all(deadLetters)
    if (failures.length === 0) return wanted
    const { error } = failures[0]!
    const isBlocked = ({ topic, queueId, retryKind }: PopHandle) =>
      failures.some(
        ({ handle }) =>
          handle.topic === topic && handle.queueId === queueId && handle.retryKind === retryKind,
      )
    const others = this.#isOrderly(groupName)
      ? wanted.filter(({ handle }) => !isBlocked(handle))
      : wanted
    if (others.length === 0) throw error
    const what = `a dead letter of group ${groupName} stays in its queue`
    this.#log.warn(what, `${what}: ${describeError(error)}`)
    return others
  }

  #handlesOf(receipts: Receipts): (PopHandle | undefined)[] {
    const { brokerName } = this.#parts.config
    return receipts.receiptHandles.map((text) => decodeReceiptHandle(text, receipts, brokerName))
  }
}

/** Lists the fields: V8 makes and reads an object with two spreads several times slower. */
function popRequestOf(
  request: ReceiveRequest,
  isOrderly: boolean,
  waitMs: number,
  lite: PopRequest['lite'],
): PopRequest {
  const { isSql, expression } = request.filter
  return {
    group: request.group,
    topic: request.topic,
    clientId: request.clientId,
    queueId: ALL_QUEUES,
    waitMs,
    filter: { type: isSql ? EXPRESSION_TYPE_SQL92 : EXPRESSION_TYPE_TAG, expression },
    isOrderly,
    attemptId: request.attemptId,
    awaitsTopic: true,
    isCongested: request.isCongested,
    messageCountMax: request.messageCountMax,
    invisibleMs: request.invisibleMs,
    startAt: 'last',
    prefetcher: request.prefetcher,
    limitsAttempts: true,
    shareOf: shareOfResponse,
    lite,
  }
}

function messageIdOf(record: Buffer): string {
  const { messageId, properties } = decodeMessage(record)
  return properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ?? messageId
}

function tagOf(record: Buffer): string {
  const { propertiesStart, propertiesEnd } = viewOf(record)
  const value = { start: 0, end: 0 }
  findProperty(record, propertiesStart, propertiesEnd, TAGS, value)
  return record.toString('utf8', value.start, value.end)
}
