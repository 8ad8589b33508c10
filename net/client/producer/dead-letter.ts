/** Sends messages again that a group failed to consume. */

import { performance } from '../../../engine/base/real-timers.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { propertiesToString } from '../../../engine/format/properties-codec.ts'
import { MOVE_PROPERTY, originTopicOf, RESENT_FOR_PROPERTY } from '../../protocol/dead-letters.ts'
import type { SendLink } from '../../protocol/linked-send.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  GetSubscriptionGroupConfigRequestHeader,
  LITE_PARENT_ATTRIBUTE,
  SubscriptionGroupConfig,
} from '../../protocol/subscription-group.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import { AdminCalls, isRefusal } from '../admin/admin-calls.ts'
import { brokerFor } from '../instance/broker-choice.ts'
import { ClientInstance } from '../instance/client-instance.ts'
import type { ClientOptions } from '../instance/client-options.ts'
import { requestFields } from '../instance/request-content.ts'
import { ClientError } from '../message/client-error.ts'
import type { ReceivedMessage, SendResult } from '../message/message.ts'
import { retryTopicOf } from '../message/resource-name.ts'
import { parseProducerOptions } from './producer-options.ts'
import { resendChoice } from './queue-choice.ts'
import { SendPipeline } from './send-pipeline.ts'
import { SendWaves } from './send-waves.ts'

/** The message that became a dead letter. */
export interface Origin {
  readonly originTopic: string
  readonly originMessageId: string
}

const GROUP = 'agena_cli_undertaker'
const SEND_TIMEOUT_MS = 10_000
/** A group's settings count for so long, so that a series of dead letters asks for them once. */
const CHECKED_MS = 10_000
/** Properties of the last delivery, which a new one must not have. */
const DELIVERY_PROPERTIES = [
  PropertyName.DELAY_TIME_LEVEL,
  PropertyName.TIMER_DELAY_SEC,
  PropertyName.TIMER_DELAY_MS,
  PropertyName.REAL_TOPIC,
  PropertyName.REAL_QUEUE_ID,
  PropertyName.WAIT_STORE_MSG_OK,
  MOVE_PROPERTY,
  RESENT_FOR_PROPERTY,
] as const

export function originOf({ messageId, properties, topic }: ReceivedMessage): Origin {
  return {
    originTopic: originTopicOf(topic, properties),
    originMessageId: properties.get(PropertyName.ORIGIN_MESSAGE_ID) ?? messageId,
  }
}

export class DeadLetterSender implements AsyncDisposable {
  readonly #instance: ClientInstance
  readonly #pipeline: SendPipeline
  /** The last group that was found to read its retries. */
  #checked = { group: '', untilMs: 0 }

  /** @throws {ClientError} `CLIENT_OPTION_INVALID` */
  constructor(options: ClientOptions) {
    const config = parseProducerOptions({ ...options, group: GROUP })
    this.#instance = new ClientInstance(config, { producerGroups: [GROUP] })
    this.#pipeline = new SendPipeline(this.#instance, config)
  }

  /**
   * Sends a dead letter of `group` to this group again, with all attempts left.
   * @param toOrigin to its original topic instead, for all groups there
   * @param waves of the letters that are resent together, in the order of these calls
   * @throws {ClientError} when the group would not get it, and as any send
   */
  send(
    message: ReceivedMessage,
    group: string,
    toOrigin: boolean,
    waves = new SendWaves(),
  ): Promise<SendResult> {
    return waves.send(orderOf(message), (link) =>
      toOrigin ? this.#toOrigin(message, link) : this.#toGroup(message, group, link),
    )
  }

  #toOrigin(message: ReceivedMessage, link?: SendLink): Promise<SendResult> {
    const again = { ...outgoing(message, originOf(message).originTopic), link }
    return this.#pipeline.send(again, { timeoutMs: SEND_TIMEOUT_MS, choice: resendChoice(message) })
  }

  /** The letter's broker knows how the group consumes. `%RETRY%group` need not exist for that. */
  async #toGroup(message: ReceivedMessage, group: string, link?: SendLink): Promise<SendResult> {
    await this.#checkReadsRetries(message, group)
    const { routes } = this.#instance
    const { brokerName } = message.queue
    if (routes.masterAddress(brokerName) === undefined) await routes.refresh(message.queue.topic)
    const choice = { topic: retryTopicOf(group), brokerName, queueId: 0 }
    const again = { ...outgoing(message, choice.topic, group), link }
    try {
      return await this.#pipeline.send(again, { timeoutMs: SEND_TIMEOUT_MS, choice })
    } catch (error) {
      // That broker is read-only or full.
      const { NO_PERMISSION, SERVICE_NOT_AVAILABLE } = ResponseCode
      const isClosed = [NO_PERMISSION, SERVICE_NOT_AVAILABLE].some((code) => isRefusal(error, code))
      if (!isClosed || link !== undefined) throw error
      const route = routes.knownWriteRoute(choice.topic) ?? (await routes.refresh(choice.topic))
      const other = route?.writeQueues.find((queue) => queue.brokerName !== brokerName)
      if (other === undefined) throw error
      return this.#pipeline.send(again, { timeoutMs: SEND_TIMEOUT_MS, choice: other })
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#instance.close()
  }

  /** Other groups of the parent get the messages of lite topics too, and do read their retries. */
  async #checkReadsRetries({ properties, queue }: ReceivedMessage, group: string): Promise<void> {
    if (!properties.has(PropertyName.LITE_TOPIC)) return
    if (group === this.#checked.group && performance.now() < this.#checked.untilMs) return
    const extFields = requestFields(GetSubscriptionGroupConfigRequestHeader, { group })
    const { address } = await brokerFor(this.#instance.routes, queue, MASTER_ID)
    const code = RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG
    const calls = new AdminCalls(this.#instance)
    const config = await calls
      .brokerBody(address, code, SubscriptionGroupConfig, { extFields })
      .catch((error: unknown) => {
        // The user need not see the group: a broker that finishes letters checks this too.
        if (!isRefusal(error, ResponseCode.NO_PERMISSION)) throw error
      })
    if (!config?.attributes?.get(LITE_PARENT_ATTRIBUTE)) {
      this.#checked = { group, untilMs: performance.now() + CHECKED_MS }
      return
    }
    const why = `group ${group} consumes lite topics, and reads no retries`
    const advice = 'send it to its original topic (--to-topic), where all groups get it again'
    throw new ClientError('CLIENT_OPTION_INVALID', `${why}: ${advice}`)
  }
}

/** Letters on different brokers have no order among each other. */
function orderOf(message: ReceivedMessage): string | undefined {
  const { properties, queue } = message
  const key = properties.get(PropertyName.LITE_TOPIC) ?? properties.get(PropertyName.SHARDING_KEY)
  return key && `${queue.brokerName} ${originOf(message).originTopic} ${key}`
}

function outgoing(message: ReceivedMessage, topic: string, group?: string) {
  const properties = new Map(message.properties)
  for (const name of DELIVERY_PROPERTIES) properties.delete(name)
  if (properties.has(PropertyName.RETRY_TOPIC)) {
    properties.set(PropertyName.RETRY_TOPIC, originOf(message).originTopic)
  }
  if (group !== undefined) properties.set(RESENT_FOR_PROPERTY, group)
  return {
    body: message.body,
    sysFlag: 0,
    topic,
    flag: message.flag,
    properties: propertiesToString(properties),
    messageIds: [message.messageId],
    isBatch: false,
    reconsumeTimes: 0,
  }
}
