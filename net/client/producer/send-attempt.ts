/** Sends a message to one queue, once. RocketMQ: `DefaultMQProducerImpl.sendKernelImpl`. */

import { describeError } from '../../../engine/base/errors.ts'
import { performance, systemClock } from '../../../engine/base/real-timers.ts'
import { accessFailureIn } from '../../protocol/access-failure.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { SendLink } from '../../protocol/linked-send.ts'
import { GetMaxOffsetRequestHeader } from '../../protocol/queue-offset.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { CommonSendFields, SendFields } from '../../protocol/send-fields.ts'
import { readSendResponse } from '../../protocol/send-message.ts'
import type { ReceivedCommand } from '../../remoting/command-reader.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { AsyncScope } from '../instance/async-scope.ts'
import { masterAddressOf, noMaster } from '../instance/broker-choice.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import type { ClientOptions } from '../instance/client-options.ts'
import { SendHooks } from '../instance/hook-calls.ts'
import type { SendContext, SendHookOutcome, SentMessage } from '../instance/hooks.ts'
import type { PauseEnd } from '../instance/master-search.ts'
import { PromptCall } from '../instance/prompt-calls.ts'
import { refusal, toClientError } from '../instance/remote-failure.ts'
import { ClientError } from '../message/client-error.ts'
import type { SendResult, SendStatus } from '../message/message.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { unwrapQueue } from '../message/namespace.ts'
import { DEFAULT_REGION } from '../trace/trace-record.ts'
import { LatencyFaults, type SendOutcome } from './latency-fault.ts'
import type { OutgoingMessage } from './outgoing-message.ts'
import type { ProducerConfig } from './producer-options.ts'

/** Options of a producer without those of every client. */
export type SenderConfig = Omit<ProducerConfig, keyof ClientOptions>

/** Gets the result of an attempt. Neither method throws. */
export interface AttemptListener {
  readonly plan: { readonly isOneway?: boolean }
  /** The context in which hooks run; undefined when there are none. */
  readonly scope: AsyncScope | undefined
  /** The end of the attempt's time limit, if it is known before the request is made. */
  readonly attemptDeadlineMs: number | undefined
  /** The `receipt` of a batch has all its ids, joined by commas. A one-way send has none. */
  stored(receipt: SendResult | undefined): void
  failed(error: Error, mayBeStored: boolean): void
}

const STATUS_BY_CODE: ReadonlyMap<number, SendStatus> = new Map<number, SendStatus>([
  [ResponseCode.SUCCESS, 'SEND_OK'],
  [ResponseCode.FLUSH_DISK_TIMEOUT, 'FLUSH_DISK_TIMEOUT'],
  [ResponseCode.FLUSH_SLAVE_TIMEOUT, 'FLUSH_SLAVE_TIMEOUT'],
  [ResponseCode.SLAVE_NOT_AVAILABLE, 'SLAVE_NOT_AVAILABLE'],
])

/** Start of the remark of a slave, and of a busy master (Java: NettyRemotingAbstract). */
export const REJECTED = '[REJECTREQUEST]'
/** Remark of a master whose slaves are too few (Java: SendMessageProcessor). */
const TOO_FEW_REPLICAS = 'in-sync replicas not enough'
/** In the remark of a broker whose disk has reached the limit for sends. */
const DISK_FULL = 'STORE_SPACE_SHORT'

/** Remarks for a queue id beyond the topic's: Java's (AbstractSendMessageProcessor) and Agena's. */
const NO_SUCH_QUEUE = /request queueId\[\d+\] is illegal|sent to queue \d+, but/

/** Whether a broker has rejected a send, and stored nothing, because it lacks the queue. */
export function isQueueMissing({ code, message }: ClientError): boolean {
  return code === 'CLIENT_REQUEST_REFUSED' && NO_SUCH_QUEUE.test(message)
}

/**
 * Whether a response shows that the broker has stored nothing. Two codes also follow a write: when
 * the flush fails, or a master loses its role while the send waits for replicas.
 */
function isRejectedUnstored(error: Error): boolean {
  if (!(error instanceof ClientError) || error.code !== 'CLIENT_REQUEST_REFUSED') return false
  const { message, responseCode } = error
  if (responseCode === ResponseCode.SERVICE_NOT_AVAILABLE) return message.includes(DISK_FULL)
  if (responseCode !== ResponseCode.SYSTEM_ERROR) return true
  return message.includes(TOO_FEW_REPLICAS) || isQueueMissing(error)
}

/** Makes the attempts of one producer, and records how its brokers do. */
export class SendAttempts {
  readonly faults: LatencyFaults
  readonly #instance: ClientInstance
  readonly #config: SenderConfig
  readonly #hooks: SendHooks
  readonly #commonFields: CommonSendFields

  constructor(instance: ClientInstance, config: SenderConfig) {
    this.#instance = instance
    this.#config = config
    this.faults = new LatencyFaults(config)
    const { forbiddenHooks, group, sendHooks, templateTopic, topicQueueCount } = config
    this.#commonFields = new CommonSendFields({
      producerGroup: group,
      defaultTopic: templateTopic,
      defaultTopicQueueNums: topicQueueCount,
      unitMode: false,
    })
    this.#hooks = new SendHooks(sendHooks, forbiddenHooks, instance.config.logger)
  }

  get hasHooks(): boolean {
    return !this.#hooks.isEmpty
  }

  /** Sends `message` to `queue` once. May call `listener` with the result before it returns. */
  start(
    queue: MessageQueue,
    message: OutgoingMessage,
    timeoutMs: number,
    listener: AttemptListener,
  ): void {
    const attempt = new SendAttempt(this, listener, queue, message, this.#startMs())
    const { routes } = this.#instance
    const address = routes.masterAddress(queue.brokerName)
    if (address !== undefined) this.#exchange(attempt, address, timeoutMs)
    else if (!routes.knowsBroker(queue.brokerName)) void this.#startLater(attempt, queue, timeoutMs)
    else {
      // One search serves all sends that wait for the broker.
      this.#instance.masterSearch.seek(queue.brokerName)
      attempt.reject(noMaster(queue.brokerName))
    }
  }

  /** The queues whose connections have room; all if none has. A broker that hangs has none. */
  withRoom(queues: readonly MessageQueue[]): readonly MessageQueue[] {
    const { brokers, routes } = this.#instance
    if (!brokers.isAnyCrowded) return queues
    const free = queues.filter(
      ({ brokerName }) => !brokers.isCrowded(routes.masterAddress(brokerName) ?? ''),
    )
    return free.length > 0 ? free : queues
  }

  /** Calls `onEnd` after `ms`, or as soon as a route changes. */
  pause(ms: number, onEnd: PauseEnd): void {
    this.#instance.masterSearch.pause(ms, onEnd)
  }

  /** Whether a broker refused a message because it is not, or not yet, a master that takes any. */
  wasRefusedWithoutMaster(brokerName: string, error: ClientError): boolean {
    const isRefused = this.outcomeOf(error) === 'refused'
    return isRefused && this.#instance.masterSearch.isOn(brokerName)
  }

  /** Sends `message` to `queue` and does not wait for a response. Never rejects. */
  async startOneway(
    queue: MessageQueue,
    message: OutgoingMessage,
    timeoutMs: number,
    listener: AttemptListener,
  ): Promise<void> {
    const attempt = new SendAttempt(this, listener, queue, message, this.#startMs())
    try {
      const known = this.#instance.routes.masterAddress(queue.brokerName)
      this.#before(attempt, known ?? (await this.#foundAddressOf(queue)))
      const request = this.#requestOf(queue, message)
      await this.#instance.brokers.invokeOneway(attempt.address, request, timeoutMs)
    } catch (error) {
      return attempt.reject(error as Error)
    }
    this.succeeded(attempt, undefined)
    listener.stored(undefined)
  }

  /** Fails a send that got no connection. To hooks, that is a failed attempt. */
  failUnsent(
    queue: MessageQueue,
    message: OutgoingMessage,
    listener: AttemptListener,
    error: Error,
  ): void {
    const attempt = new SendAttempt(this, listener, queue, message, this.#startMs())
    const address = this.#instance.routes.masterAddress(queue.brokerName)
    try {
      if (address !== undefined) this.#before(attempt, address)
    } catch (forbidden) {
      return attempt.reject(forbidden as Error)
    }
    attempt.reject(error)
  }

  /** Finds out which of the lost brokers are back (Java: `startDetector`). */
  async detectFaults(): Promise<void> {
    await this.faults.detect(async (brokerName) => {
      const address = this.#instance.routes.masterAddress(brokerName)
      const [topic] = this.#instance.routes.topics
      if (address === undefined || topic === undefined) return undefined
      const extFields = encodeHeaderFields(GetMaxOffsetRequestHeader, {
        topic,
        queueId: 0,
        committed: true,
      })
      const request = createRequest(RequestCode.GET_MAX_OFFSET, { extFields })
      try {
        await this.#instance.brokers.invokeChecked(address, request, this.#config.detectTimeoutMs)
        return true
      } catch (error) {
        this.#instance.config.logger.info(`${brokerName} is not back: ${describeError(error)}`)
        return false
      }
    })
  }

  /** The result as far as it concerns the broker. */
  outcomeOf(error: ClientError): SendOutcome {
    switch (error.code) {
      case 'CLIENT_BROKER_UNREACHABLE':
      case 'CLIENT_TIMEOUT':
      case 'CLIENT_RESPONSE_INVALID':
        return 'lost'
      case 'CLIENT_REQUEST_REFUSED':
        // Every broker would refuse a request with another code.
        return this.#config.retryResponseCodes.includes(error.responseCode!)
          ? 'refused'
          : 'answered'
      default:
        return 'answered'
    }
  }

  /** Calls the hooks after an attempt, and records the result for the broker. */
  succeeded({ afterHooks, queue, startedMs }: SendAttempt, receipt: SendResult | undefined): void {
    afterHooks?.({ sent: receipt && sentBy(receipt) })
    this.#note(queue, startedMs, undefined)
  }

  /** Does the same as {@link succeeded} after a failure. */
  failed({ afterHooks, queue, startedMs }: SendAttempt, error: Error): void {
    afterHooks?.({ error })
    // The route of a new topic would be forgotten between two attempts, with its addresses.
    this.#instance.routes.noteSend(queue.topic)
    this.#note(queue, startedMs, error)
  }

  /** Reads the answer of a broker. @throws {ClientError} unless the message is stored */
  receiptOf({ address, message, queue }: SendAttempt, response: ReceivedCommand): SendResult {
    const { messageIds } = message
    const status = STATUS_BY_CODE.get(response.code)
    if (status === undefined) {
      const command = response.command()
      if (showsOldRoute(command)) this.#instance.refreshRoutesSoon()
      else if (this.#lacksMaster(queue, command)) this.#instance.masterSearch.seek(queue.brokerName)
      throw refusal(command, peerName(queue, address))
    }
    const { brokerName, topic } = queue
    const { namespace } = this.#instance.config
    try {
      const header = readSendResponse(response)
      return {
        status,
        messageId: messageIds.length === 1 ? messageIds[0]! : messageIds.join(','),
        offsetMessageId: header.msgId,
        queue: unwrapQueue(namespace, { topic, brokerName, queueId: header.queueId }),
        queueOffset: header.queueOffset,
        regionId: header.MSG_REGION || DEFAULT_REGION,
        isTraceOn: header.TRACE_ON !== 'false',
        recallHandle: message.isDelayed === true ? response.text('recallHandle') : undefined,
      }
    } catch (error) {
      throw toClientError(error, peerName(queue, address))
    }
  }

  /** Whether a refusal shows that the broker is no master any more, or none that takes messages. */
  #lacksMaster({ brokerName }: MessageQueue, { code, remark = '' }: RemotingCommand): boolean {
    switch (code) {
      case ResponseCode.SYSTEM_ERROR:
        return remark.includes(TOO_FEW_REPLICAS)
      case ResponseCode.SYSTEM_BUSY:
        return remark.startsWith(REJECTED) && this.#instance.routes.isReplicated(brokerName)
      case ResponseCode.SERVICE_NOT_AVAILABLE:
        return this.#instance.routes.isReplicated(brokerName)
      default:
        return false
    }
  }

  /** Refreshes the route first. Never rejects: failures go to `attempt`. */
  async #startLater(attempt: SendAttempt, queue: MessageQueue, timeoutMs: number): Promise<void> {
    const startedMs = performance.now()
    try {
      const address = await this.#foundAddressOf(queue)
      this.#exchange(attempt, address, timeoutMs - (performance.now() - startedMs))
    } catch (error) {
      attempt.reject(toClientError(error, `broker ${queue.brokerName}`))
    }
  }

  #exchange(attempt: SendAttempt, address: string, timeoutMs: number): void {
    const { message, queue } = attempt
    try {
      this.#before(attempt, address)
      const request = this.#requestOf(queue, message)
      this.#instance.brokers.call(address, request, timeoutMs, attempt)
    } catch (error) {
      attempt.reject(toClientError(error, peerName(queue, address)))
    }
  }

  #note({ brokerName }: MessageQueue, startedMs: number, error: unknown): void {
    if (!this.faults.isOn) return
    const outcome = error instanceof ClientError ? this.outcomeOf(error) : 'answered'
    this.faults.record(brokerName, performance.now() - startedMs, outcome)
  }

  #startMs(): number {
    return this.faults.isOn ? performance.now() : 0
  }

  /** The address of a broker that no known route has. */
  async #foundAddressOf(queue: MessageQueue): Promise<string> {
    const { routes } = this.#instance
    await routes.refresh(queue.topic)
    return masterAddressOf(routes, queue.brokerName)
  }

  /** Notes the address of an attempt, and calls the hooks before it. */
  #before(attempt: SendAttempt, brokerAddress: string): void {
    const { listener, message, queue } = attempt
    attempt.address = brokerAddress
    if (listener.scope === undefined) return
    const { body, isDelayed = false, source = [], topic } = message
    const context: SendContext = {
      group: this.#config.group,
      topic,
      messages: source,
      kind: isDelayed ? 'delay' : 'normal',
      queue,
      brokerAddress,
      clientIp: this.#instance.config.clientIp,
      isOneway: listener.plan.isOneway ?? false,
      bodyBytes: body.length,
    }
    listener.scope.run(() => {
      this.#hooks.before(context)
      // The hooks afterwards see the context that those before have entered.
      const scope = new AsyncScope()
      attempt.afterHooks = (outcome) => scope.run(() => this.#hooks.after(context, outcome))
    })
  }

  #requestOf(queue: MessageQueue, message: OutgoingMessage): RemotingCommand {
    const prepared = new SendFields(this.#commonFields, {
      topic: message.topic,
      queueId: queue.queueId,
      sysFlag: message.sysFlag,
      bornTimestamp: systemClock(),
      flag: message.flag,
      properties: message.properties,
      reconsumeTimes: message.reconsumeTimes ?? 0,
      batch: message.isBatch,
      maxReconsumeTimes: message.maxReconsumeTimes,
      bname: queue.brokerName,
    })
    const { body, link } = message
    if (link === undefined) return createRequest(codeOf(message), { prepared, body }, 'ROCKETMQ')
    const extFields = new Map([...prepared.toMap(), ...encodeHeaderFields(SendLink, link)])
    return createRequest(RequestCode.SEND_LINKED_MESSAGE, { extFields, body }, 'ROCKETMQ')
  }
}

/** An attempt that waits for the broker's answer. */
class SendAttempt extends PromptCall {
  readonly queue: MessageQueue
  readonly message: OutgoingMessage
  /** Start by `performance.now`; 0 when the latency is not recorded. */
  readonly startedMs: number
  address = ''
  /** Undefined unless hooks were called before the attempt. */
  afterHooks: ((outcome: SendHookOutcome) => void) | undefined
  readonly #owner: SendAttempts
  readonly listener: AttemptListener

  constructor(
    owner: SendAttempts,
    listener: AttemptListener,
    queue: MessageQueue,
    message: OutgoingMessage,
    startedMs: number,
  ) {
    super()
    this.#owner = owner
    this.listener = listener
    this.queue = queue
    this.message = message
    this.startedMs = startedMs
  }

  get deadlineMs(): number | undefined {
    return this.listener.attemptDeadlineMs
  }

  protected override answered(response: ReceivedCommand): void {
    let receipt: SendResult
    try {
      receipt = this.#owner.receiptOf(this, response)
    } catch (error) {
      this.failed(toClientError(error, peerName(this.queue, this.address)))
      return
    }
    this.#owner.succeeded(this, receipt)
    this.listener.stored(receipt)
  }

  protected override failed(cause: Error): void {
    const error = toClientError(cause, `broker ${this.address}`)
    this.#owner.failed(this, error)
    this.listener.failed(error, this.isWritten && !isRejectedUnstored(error))
  }
}

/** Whether a broker lacks a queue that the route has, or no longer lets producers write to it. */
function showsOldRoute({ code, remark = '' }: RemotingCommand): boolean {
  if (code === ResponseCode.NO_PERMISSION) return accessFailureIn(remark) === undefined
  return code === ResponseCode.TOPIC_NOT_EXIST || NO_SUCH_QUEUE.test(remark)
}

function peerName({ brokerName }: MessageQueue, address: string): string {
  return `broker ${brokerName} at ${address}`
}

function sentBy({ queue: _, ...sent }: SendResult): SentMessage {
  return sent
}

function codeOf({ isBatch, isReply = false }: OutgoingMessage): number {
  if (isReply) return RequestCode.SEND_REPLY_MESSAGE_V2
  return isBatch ? RequestCode.SEND_BATCH_MESSAGE : RequestCode.SEND_MESSAGE_V2
}
