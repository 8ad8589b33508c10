/** Receives and acknowledgements of gRPC consumers, by the broker's POP operations. */
import { PropertyName } from '../../../engine/format/message-const.ts'
import { decodeMessage } from '../../../engine/format/stored-message.ts'
import type { InvisibleTime, Receipts, Received, ReceiveRequest } from '../../grpc/operations.ts'
import { Code, OK, type Status } from '../../grpc/protocol/status.ts'
import { EXPRESSION_TYPE_SQL92, EXPRESSION_TYPE_TAG } from '../../protocol/heartbeat.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import type { SubscriptionGroupConfig } from '../../protocol/subscription-group.ts'
import { needsToConsume } from '../base/permissions.ts'
import { tagsIn } from '../filter/filter-expression.ts'
import type { PopHandle, PopOperations, PoppedMessage } from '../pop/pop-operations.ts'
import { checkGroup, checkTopic, notLeading, topicNotFound } from './failures.ts'
import type { GatewayParts } from './gateway-parts.ts'
import type { GrpcCaller } from './grpc-caller.ts'
import { decodeReceiptHandle, encodeReceiptHandle } from './receipt-handle.ts'

const ALL_QUEUES = { queueId: -1, startAt: 'last' } as const
const NOTHING: Received = { deliveries: [], isRepeatable: false, retryCountMax: 0 }
/** The only failure after which clients do not repeat an acknowledgement. */
const ENDED: Status = {
  code: Code.INVALID_RECEIPT_HANDLE,
  message: 'the receipt handle names no delivery in progress',
}

interface Taking {
  readonly pops: PopOperations
  readonly groupConfig: SubscriptionGroupConfig
  /** The end of the wait, by `performance.now()`. */
  readonly untilMs: number
}

export class GrpcReceives {
  readonly #parts: GatewayParts
  /** Ends the wait of each receive whose topic does not exist yet. */
  readonly #awaitedTopics = new Map<() => void, string>()

  constructor(parts: GatewayParts) {
    this.#parts = parts
  }

  async receive(caller: GrpcCaller, request: ReceiveRequest): Promise<Received> {
    const { config, groups, topics } = this.#parts
    const { attemptId, group, topic } = request
    const pops = this.#authorize(caller, RequestCode.POP_MESSAGE, request)
    if (pops === undefined) throw notLeading()
    const groupConfig = groups.existing(group)
    const untilMs = performance.now() + request.waitMs
    if (topics.find(topic) === undefined) await this.#awaitTopic(caller, request)
    if (topics.find(topic) === undefined) return NOTHING
    const wanted = await this.#take(caller, request, { pops, groupConfig, untilMs })
    const deliveries = wanted.map(({ handle, record, reconsumeTimes }) => ({
      record: ownBytesOf(record),
      topic,
      receiptHandle: encodeReceiptHandle(handle, config.brokerName),
      attempt: reconsumeTimes + 1,
    }))
    const isRepeatable = groupConfig.consumeMessageOrderly && attemptId !== undefined
    return { deliveries, isRepeatable, retryCountMax: groupConfig.retryMaxTimes }
  }

  ack(caller: GrpcCaller, receipts: Receipts): Status[] {
    const pops = this.#authorize(caller, RequestCode.ACK_MESSAGE, receipts)
    return this.#handlesOf(receipts).map((handle) => (handle && pops?.ack(handle) ? OK : ENDED))
  }

  changeInvisibleTime(caller: GrpcCaller, request: Receipts & InvisibleTime): Status[] {
    const pops = this.#authorize(caller, RequestCode.CHANGE_MESSAGE_INVISIBLETIME, request)
    return this.#handlesOf(request).map((handle) => {
      const visibleMs = handle && pops?.changeInvisibleTime(handle, request)
      return visibleMs === undefined ? ENDED : OK
    })
  }

  deadLetter(caller: GrpcCaller, receipts: Receipts): Promise<Status[]> {
    const pops = this.#authorize(caller, RequestCode.CONSUMER_SEND_MSG_BACK, receipts)
    const move = async (handle: PopHandle | undefined): Promise<Status> =>
      handle && (await pops?.deadLetter(handle)) ? OK : ENDED
    return Promise.all(this.#handlesOf(receipts).map(move))
  }

  onTopicChange(topic: string): void {
    for (const [end, awaited] of this.#awaitedTopics) if (awaited === topic) end()
  }

  /** @returns undefined on a slave: the master delivers the messages again */
  #authorize(
    caller: GrpcCaller,
    code: number,
    { group, topic }: Pick<Receipts, 'group' | 'topic'>,
  ): PopOperations | undefined {
    checkTopic(topic)
    checkGroup(group)
    caller.authorize(code, needsToConsume(group, [topic]))
    return this.#parts.pops()
  }

  /** Pops until there are messages that the consumer may get, or the wait is over. */
  async #take(
    caller: GrpcCaller,
    request: ReceiveRequest,
    { pops, groupConfig, untilMs }: Taking,
  ): Promise<PoppedMessage[]> {
    const { isSql, expression } = request.filter
    const filter = { type: isSql ? EXPRESSION_TYPE_SQL92 : EXPRESSION_TYPE_TAG, expression }
    const tags = isSql ? [] : tagsIn(expression)
    while (!caller.isCancelled) {
      const waitMs = Math.max(0, Math.ceil(untilMs - performance.now()))
      const isOrderly = groupConfig.consumeMessageOrderly
      const pending = pops.pop({ ...request, ...ALL_QUEUES, waitMs, filter, isOrderly })
      caller.onCancel = () => pending.cancel()
      const { messages } = await pending.result
      if (messages.length === 0) break
      this.#recheck(caller, request, pops, messages)
      const wanted = await sortOut(pops, messages, tags, groupConfig.retryMaxTimes)
      if (wanted.length > 0 || waitMs === 0) return wanted
    }
    return []
  }

  /** The user may have lost its permission while it waited. */
  #recheck(
    caller: GrpcCaller,
    request: ReceiveRequest,
    pops: PopOperations,
    messages: readonly PoppedMessage[],
  ): void {
    try {
      this.#authorize(caller, RequestCode.POP_MESSAGE, request)
    } catch (error) {
      const unseen = { invisibleMs: 0, isSuspended: true }
      for (const { handle } of messages) pops.changeInvisibleTime(handle, unseen)
      throw error
    }
  }

  /** A consumer may start before the first message creates its topic. */
  #awaitTopic(caller: GrpcCaller, { topic, waitMs }: ReceiveRequest): Promise<void> {
    if (!this.#parts.config.autoCreateTopicEnable) throw topicNotFound(topic)
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer)
        this.#awaitedTopics.delete(end)
        resolve()
      }
      const timer = setTimeout(end, waitMs)
      this.#awaitedTopics.set(end, topic)
      caller.onCancel = end
    })
  }

  #handlesOf(receipts: Receipts): (PopHandle | undefined)[] {
    const { brokerName } = this.#parts.config
    return receipts.receiptHandles.map((text) => decodeReceiptHandle(text, receipts, brokerName))
  }
}

/**
 * Ends the deliveries that the consumer must not get: those whose tag only has the right hash, and
 * those past their last attempt. @returns the others
 */
async function sortOut(
  pops: PopOperations,
  messages: readonly PoppedMessage[],
  tags: readonly string[],
  retryCountMax: number,
): Promise<PoppedMessage[]> {
  const wanted: PoppedMessage[] = []
  const deadLetters: Promise<boolean>[] = []
  for (const message of messages) {
    const { handle, record, reconsumeTimes } = message
    if (tags.length > 0 && !tags.includes(tagOf(record))) pops.ack(handle)
    else if (reconsumeTimes > Math.max(0, retryCountMax)) deadLetters.push(pops.deadLetter(handle))
    else wanted.push(message)
  }
  await Promise.all(deadLetters)
  return wanted
}

function tagOf(record: Buffer): string {
  return decodeMessage(record).properties.get(PropertyName.TAGS) ?? ''
}

/** A view would take its whole buffer along to the other thread. */
function ownBytesOf(bytes: Buffer): Uint8Array {
  return bytes.length === bytes.buffer.byteLength ? bytes : new Uint8Array(bytes)
}
