/**
 * Hands messages that a group failed to consume back to a broker, which delivers them again later.
 * RocketMQ: `DefaultMQPushConsumerImpl.sendMessageBack`.
 */

import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { sleep } from '../../../engine/base/real-timers.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { propertiesToString } from '../../../engine/format/properties-codec.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { ConsumerSendMsgBackRequestHeader, PENDING_COPY } from '../../protocol/send-message-back.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { masterAddressOf } from '../instance/broker-choice.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { refusal } from '../instance/remote-failure.ts'
import { ClientError } from '../message/client-error.ts'
import type { ReceivedMessage } from '../message/message.ts'
import type { PulledMessage } from '../message/pulled-messages.ts'
import { retryTopicOf } from '../message/resource-name.ts'
import type { OutgoingMessage } from '../producer/outgoing-message.ts'
import { PRODUCER_DEFAULTS } from '../producer/producer-options.ts'
import { SendPipeline } from '../producer/send-pipeline.ts'
import { FIRST_DELAY_LEVEL, retryLevelOf } from './retry-delays.ts'

/** Producer group of messages to retry topics (Java: MixAll.CLIENT_INNER_PRODUCER_GROUP). */
export const INNER_PRODUCER_GROUP = 'CLIENT_INNER_PRODUCER'

/** Longer than a broker's default wait for its flush, so that its response arrives. */
const SEND_BACK_TIMEOUT_MS = 10_000
const SEND_COPY_TIMEOUT_MS = 5_000
/** Pause between two requests for a copy that is not flushed yet. */
const PENDING_PAUSE_MS = 100

/** Options of {@link SendBack}. */
export interface SendBackOptions {
  readonly group: string
  readonly reconsumeTimesMax: number
  /** Ends the waits for a broker's flush. */
  readonly isClosed: () => boolean
}

export class SendBack {
  readonly #instance: ClientInstance
  readonly #options: SendBackOptions
  readonly #pipeline: SendPipeline
  readonly #log: LimitedLogger

  constructor(instance: ClientInstance, options: SendBackOptions) {
    this.#instance = instance
    this.#options = options
    this.#log = new LimitedLogger(instance.config.logger)
    this.#pipeline = new SendPipeline(instance, {
      ...PRODUCER_DEFAULTS,
      group: INNER_PRODUCER_GROUP,
    })
  }

  /**
   * Hands a message back by its place in the broker's log. If the broker refuses that, sends it as
   * a new message to the group's retry topic.
   * @throws {ClientError} when no broker takes it either way
   */
  async send(pulled: PulledMessage, delayLevel: number): Promise<void> {
    try {
      let pendingCopy = await this.#sendPlace(pulled.message, delayLevel)
      while (pendingCopy !== undefined) {
        this.#log.warn('pending', `retries wait for a flush of ${pulled.message.queue.brokerName}`)
        await sleep(PENDING_PAUSE_MS)
        if (this.#options.isClosed())
          throw new ClientError('CLIENT_CLOSED', 'the consumer is closed')
        pendingCopy = await this.#sendPlace(pulled.message, delayLevel, pendingCopy)
      }
    } catch (error) {
      if (!(error instanceof ClientError) || this.#options.isClosed()) throw error
      this.#log.warn(error.code, `sent to the retry topic instead: ${describeError(error)}`)
      await this.sendAsNew(pulled, delayLevel)
    }
  }

  /**
   * Sends a copy of a message to the group's retry topic, with a delay. The broker makes it a dead
   * letter when it was delivered too often, which a negative `delayLevel` claims.
   * @throws {ClientError} when no broker takes it
   */
  async sendAsNew(pulled: PulledMessage, delayLevel = 0): Promise<void> {
    const { reconsumeTimes } = pulled.message
    await this.#sendCopy(pulled, retryLevelOf(delayLevel, reconsumeTimes), {
      reconsumeTimes: reconsumeTimes + 1,
      maxReconsumeTimes: delayLevel < 0 ? reconsumeTimes : this.#options.reconsumeTimesMax,
    })
  }

  /**
   * Does the same for a retry that the listener has not got, so it counts no try.
   * @throws {ClientError} when no broker takes it
   */
  async postpone(pulled: PulledMessage): Promise<void> {
    const { reconsumeTimes } = pulled.message
    const tries = { reconsumeTimes, maxReconsumeTimes: reconsumeTimes + 1 }
    await this.#sendCopy(pulled, FIRST_DELAY_LEVEL, tries)
  }

  /** @returns the {@link PENDING_COPY}; undefined when the broker has taken the message back */
  async #sendPlace(
    message: ReceivedMessage,
    delayLevel: number,
    pendingCopy?: string,
  ): Promise<string | undefined> {
    const { brokerName } = message.queue
    const address = masterAddressOf(this.#instance.routes, brokerName)
    const extFields = encodeHeaderFields(ConsumerSendMsgBackRequestHeader, {
      offset: message.physicalOffset,
      group: this.#options.group,
      delayLevel,
      originMsgId: message.messageId,
      originTopic: message.topic,
      unitMode: false,
      maxReconsumeTimes: this.#options.reconsumeTimesMax,
      bname: brokerName,
    })
    if (pendingCopy !== undefined) extFields.set(PENDING_COPY, pendingCopy)
    const request = createRequest(RequestCode.CONSUMER_SEND_MSG_BACK, { extFields })
    const response = await this.#instance.brokers.invoke(address, request, SEND_BACK_TIMEOUT_MS)
    if (response.code === ResponseCode.SUCCESS) return undefined
    if (!response.extFields.has(PENDING_COPY)) throw refusal(response, `broker ${address}`)
    return response.extFields.get(PENDING_COPY)
  }

  async #sendCopy(
    { compressionFlags, message }: PulledMessage,
    delayLevel: number,
    tries: Pick<OutgoingMessage, 'reconsumeTimes' | 'maxReconsumeTimes'>,
  ): Promise<void> {
    const properties = new Map(message.properties)
    properties.delete(PropertyName.TRANSACTION_PREPARED)
    if (!properties.has(PropertyName.ORIGIN_MESSAGE_ID)) {
      properties.set(PropertyName.ORIGIN_MESSAGE_ID, message.messageId)
    }
    properties.set(PropertyName.RETRY_TOPIC, message.topic)
    properties.set(PropertyName.DELAY_TIME_LEVEL, String(delayLevel))
    const outgoing: OutgoingMessage = {
      body: message.body,
      sysFlag: compressionFlags,
      topic: retryTopicOf(this.#options.group),
      flag: message.flag,
      properties: propertiesToString(properties),
      messageIds: [message.messageId],
      isBatch: false,
      ...tries,
    }
    // A missing slave must not block retries, nor store the copy again with each attempt.
    await this.#pipeline.send(outgoing, { timeoutMs: SEND_COPY_TIMEOUT_MS, acceptsAnyStatus: true })
  }
}
