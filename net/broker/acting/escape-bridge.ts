import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  ESCAPED_FIELD,
  SendMessageRequestHeaderV2,
  toShortNames,
} from '../../protocol/send-message.ts'
import { AUTO_CREATE_TOPIC } from '../../protocol/system-topics.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import { createRequest, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { ServerList } from '../../remoting/server-list.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { EscapeRoutes, type EscapeTarget } from './escape-routes.ts'
import type { EscapedMessage } from './escaped-message.ts'

const TIMEOUT_MS = 3_000
const NEW_TOPIC_QUEUES = 8
/** See {@link ESCAPED_FIELD}. */
const ANY_QUEUE = -1
/** The message is stored, although slaves of that master may lack it. */
const STORED_CODES: ReadonlySet<number> = new Set([
  ResponseCode.SUCCESS,
  ResponseCode.SLAVE_NOT_AVAILABLE,
  ResponseCode.FLUSH_SLAVE_TIMEOUT,
])

export interface EscapeBridgeParts {
  readonly config: BrokerConfig
  readonly client: RemotingClient
  readonly nameServers: ServerList
  readonly logger: Logger
}

/** Sends messages of this slave to masters of other groups (EscapeBridge). */
export class EscapeBridge {
  readonly #parts: EscapeBridgeParts
  readonly #routes: EscapeRoutes
  /** Topics whose messages fail at present, so that each is logged once. */
  readonly #failing = new Set<string>()
  #turn = 0

  constructor(parts: EscapeBridgeParts) {
    this.#parts = parts
    this.#routes = new EscapeRoutes(parts)
  }

  /** @returns false when no other master has stored the message: try again later */
  async send(message: EscapedMessage): Promise<boolean> {
    const { topic } = message
    const targets = await this.#routes.targets(topic)
    const target = targets[this.#turn % targets.length]
    this.#turn += 1
    const failure =
      target === undefined ? 'no other master has the topic' : await this.#sendTo(target, message)
    if (failure === undefined) {
      this.#failing.delete(topic)
      return true
    }
    if (target !== undefined) this.#routes.forget(topic)
    if (this.#failing.has(topic)) return false
    this.#failing.add(topic)
    this.#parts.logger.warn(`messages of ${topic} that are due wait for the master: ${failure}`)
    return false
  }

  /** @returns why the message is not stored there; undefined when it is */
  async #sendTo(target: EscapeTarget, message: EscapedMessage): Promise<string | undefined> {
    try {
      const request = this.#request(target, message)
      const answer = await this.#parts.client.invoke(target.address, request, TIMEOUT_MS)
      if (STORED_CODES.has(answer.code)) return undefined
      return `${target.brokerName} rejected the send: ${answer.remark ?? `code ${answer.code}`}`
    } catch (error) {
      return describeError(error)
    }
  }

  #request(target: EscapeTarget, message: EscapedMessage): RemotingCommand {
    const { brokerName, brokerId } = this.#parts.config
    const header = toShortNames({
      producerGroup: message.producerGroup ?? `InnerProducerGroup_${brokerName}_${brokerId}`,
      topic: message.topic,
      defaultTopic: AUTO_CREATE_TOPIC,
      defaultTopicQueueNums: NEW_TOPIC_QUEUES,
      queueId: ANY_QUEUE,
      sysFlag: message.sysFlag,
      bornTimestamp: message.bornTimestampMs,
      flag: message.flag,
      properties: message.properties,
      reconsumeTimes: message.reconsumeTimes,
      unitMode: false,
      maxReconsumeTimes: undefined,
      batch: false,
      bname: target.brokerName,
    })
    const extFields = new Map(encodeHeaderFields(SendMessageRequestHeaderV2, header))
    extFields.set(ESCAPED_FIELD, 'true')
    return createRequest(RequestCode.SEND_MESSAGE_V2, { extFields, body: message.body })
  }
}
