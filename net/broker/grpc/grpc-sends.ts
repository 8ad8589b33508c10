/**
 * Sends of gRPC producers: finds their topic and queue, and gives them to {@link SendOperation}.
 */

import { SECOND_MS } from '../../../engine/base/units.ts'
import { offsetMessageIdOf } from '../../../engine/format/message-id.ts'
import { transactionIdOf } from '../../grpc/protocol/broker-names.ts'
import {
  copyOfRequest,
  type NewMessage,
  type SendListener,
  type SendRequest,
  type SendResult,
  topicNameOf,
} from '../../grpc/protocol/send-request.ts'
import { Code, OK, type Status, StatusError } from '../../grpc/protocol/status.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { AUTO_CREATE_TOPIC } from '../../protocol/system-topics.ts'
import type { Peer } from '../../remoting/peer.ts'
import { BrokerError } from '../base/broker-error.ts'
import { currentSigner } from '../base/connection-state.ts'
import type { LateAnswer } from '../base/durability.ts'
import { needToSend } from '../base/permissions.ts'
import type { Allowance } from '../limits/allowance.ts'
import type { Limiter } from '../limits/limiter.ts'
import { type Obstacle, Send, type SendWaiter } from '../send/send.ts'
import type { SendOperation } from '../send/send-operation.ts'
import { sendingForbidden } from '../topics/permission.ts'
import type { Topic } from '../topics/topic.ts'
import { MIXED_TYPES, withGroupRouting } from '../topics/topic-attributes.ts'
import { checkTopic, notLeading, statusOf, topicNotFound } from './failures.ts'
import type { GatewayParts } from './gateway-parts.ts'
import type { GrpcCaller } from './grpc-caller.ts'
import { NEW_TOPIC_QUEUES } from './message-types.ts'
import type { Placements } from './placements.ts'
import { SendTopic, SendTopics } from './send-topics.ts'

/** A request on its way into the log. */
interface Progress {
  readonly caller: GrpcCaller
  readonly listener: SendListener
  request: SendRequest
  /** Index of the first message that is neither appended nor rejected. */
  next: number
  /** Of its messages without a group. */
  queueId: number | undefined
  /** Its rate limits, which a request passes as a whole. */
  readonly allowance: Allowance | undefined
}

export class GrpcSends {
  readonly #parts: GatewayParts
  readonly #placements: Placements
  readonly #topics = new SendTopics()
  readonly #send = new Send()
  /** The requests of each peer whose first one has met an obstacle, in their order. */
  readonly #held = new WeakMap<Peer, Progress[]>()

  constructor(parts: GatewayParts, placements: Placements) {
    this.#parts = parts
    this.#placements = placements
  }

  /**
   * Messages without a group go to one queue. Each message succeeds or fails by itself.
   * @throws when the whole request is rejected
   */
  send(caller: GrpcCaller, request: SendRequest, listener: SendListener): void {
    const topic = this.#admit(caller, request)
    const allowance = this.#parts.limits.toSend({
      topic: topic?.target.name ?? topicNameOf(request),
      group: undefined,
      signer: currentSigner(caller.connection),
    })
    if (allowance?.blocker !== undefined) {
      this.#reject(request.messages.length, listener, allowance.blocker)
      return
    }
    const progress: Progress = { caller, listener, request, next: 0, queueId: undefined, allowance }
    const held = this.#held.get(caller.connection)
    const obstacle = held === undefined ? this.#append(progress, topic) : undefined
    if (held === undefined && obstacle === undefined) return
    progress.request = copyOfRequest(request)
    if (obstacle === undefined) held?.push(progress)
    else if (this.#hold(progress, obstacle)) this.#held.set(caller.connection, [progress])
  }

  #reject(messageCount: number, listener: SendListener, blocker: Limiter): void {
    this.#operation().throttle.reject(blocker, (error) => {
      const result = failure(error)
      for (let index = 0; index < messageCount; index += 1) listener.onResult(index, result)
    })
  }

  /** Checks a request. @returns undefined until its new topic is durable */
  #admit(caller: GrpcCaller, request: SendRequest): SendTopic | undefined {
    const known = this.#topics.find(request)
    if (known !== undefined) caller.authorize(RequestCode.SEND_MESSAGE, known.needs)
    const topic = known ?? this.#admitTopic(caller, request)
    if (topic !== undefined) for (const message of request.messages) this.#check(message, topic)
    return topic
  }

  #admitTopic(caller: GrpcCaller, request: SendRequest): SendTopic | undefined {
    const name = topicNameOf(request)
    checkTopic(name)
    caller.authorize(RequestCode.SEND_MESSAGE, [needToSend(name)])
    const operation = this.#operation()
    const topic = this.#parts.topics.find(name) ?? this.#create(name, caller.connection)
    if (!topic.isWritable || topic.config.writeQueueNums === 0) {
      throw sendingForbidden(`topic ${name}`)
    }
    try {
      const target = operation.admission.admitTopic(topic)
      return target && this.#topics.add(request, new SendTopic(topic, target))
    } catch (error) {
      throw operation.failed(name, error)
    }
  }

  #create(topic: string, { remoteAddress }: Peer): Topic {
    const made = this.#parts.topics.createForSend({
      topic,
      defaultTopic: AUTO_CREATE_TOPIC,
      queueNums: NEW_TOPIC_QUEUES,
      remoteAddress,
      isUnit: false,
      attributes: this.#placements.routesGroups(topic)
        ? withGroupRouting(MIXED_TYPES)
        : MIXED_TYPES,
    })
    if (made === undefined) throw topicNotFound(topic)
    return made
  }

  #check({ type, deliveryMs }: NewMessage, { acceptedTypes, target }: SendTopic): void {
    if (!acceptedTypes.includes(type)) {
      const rule = `topic ${target.name} accepts ${acceptedTypes.join(', ')} (message.type)`
      throw new StatusError(Code.MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, `${rule}, not ${type}`)
    }
    if (deliveryMs === undefined) return
    const { config, store } = this.#parts
    const { timerMaxDelaySeconds } = config
    if (deliveryMs - store.log.clock() <= timerMaxDelaySeconds * SECOND_MS) return
    const message = `the delay is longer than ${timerMaxDelaySeconds} s (timerMaxDelaySec)`
    throw new StatusError(Code.ILLEGAL_DELIVERY_TIME, message)
  }

  /** Appends the remaining messages. @returns what the next one has to wait for */
  #append(progress: Progress, topic: SendTopic | undefined): Obstacle | undefined {
    if (topic === undefined) return 'topic'
    const operation = this.#operation()
    const { caller, listener, request } = progress
    const send = this.#send
    send.isScanned = request.isScanned
    send.userName = caller.name
    send.allowance = progress.allowance
    progress.queueId = topic.queueIdOfRequest(progress.queueId)
    for (; progress.next < request.messages.length; progress.next += 1) {
      const message = request.messages[progress.next]!
      const { groupHash } = message
      setMessage(send, message)
      operation.stampProperties(send)
      const waiter = new MessageWaiter(listener, progress.next)
      try {
        send.queueId =
          groupHash === undefined
            ? progress.queueId
            : this.#placements.queueIdOf(topic.config, groupHash)
        operation.checkDurability()
        const obstacle = operation.append(send, topic.target, caller.connection, waiter)
        if (obstacle !== undefined) return obstacle
        waiter.noteAppended(send, this.#parts.config)
      } catch (error) {
        listener.onResult(progress.next, failure(operation.failed(topic.target.name, error)))
      }
    }
    return undefined
  }

  /** @returns false when the peer has waited too long, and the request is rejected */
  #hold(progress: Progress, obstacle: Obstacle): boolean {
    const operation = this.#operation()
    const peer = progress.caller.connection
    try {
      operation.waits.hold(peer, { retryHeld: () => this.#retry(peer) }, obstacle)
      return true
    } catch (error) {
      rejectRest(progress, operation.failed(topicNameOf(progress.request), error))
      return false
    }
  }

  #retry(peer: Peer): void {
    const held = this.#held.get(peer)?.filter(({ listener }) => listener.isWaiting) ?? []
    const first = held.findIndex((progress) => !this.#finishes(progress))
    if (first < 0) this.#held.delete(peer)
    else this.#held.set(peer, held.slice(first))
  }

  /** Checks a held request anew: its user or its topic may be gone. */
  #finishes(progress: Progress): boolean {
    try {
      const obstacle = this.#append(progress, this.#admit(progress.caller, progress.request))
      return obstacle === undefined || !this.#hold(progress, obstacle)
    } catch (error) {
      rejectRest(progress, error)
      return true
    }
  }

  #operation(): SendOperation {
    const operation = this.#parts.sends()
    if (operation === undefined) throw notLeading()
    return operation
  }
}

/** Becomes the result of one message. */
class MessageWaiter implements SendWaiter, SendResult {
  readonly status: Status = OK
  offset = 0
  transactionId: string | undefined
  recallHandle: string | undefined
  readonly #listener: SendListener
  readonly #index: number

  constructor(listener: SendListener, index: number) {
    this.#listener = listener
    this.#index = index
  }

  noteAppended(
    { isHalf, physicalOffset, queueOffset, recallHandle, source }: Send,
    config: GatewayParts['config'],
  ): void {
    const { storeHost } = source
    this.offset = queueOffset
    this.recallHandle = recallHandle
    if (!isHalf) return
    const offsetId = offsetMessageIdOf(storeHost, 0, storeHost.length, physicalOffset)
    this.transactionId = transactionIdOf(offsetId, config.brokerName)
  }

  onStored(): void {
    this.#listener.onResult(this.#index, this)
  }

  onLate({ code, remark = 'the flush timed out' }: LateAnswer): void {
    this.onFailed(code, remark)
  }

  onFailed(code: number, remark: string): void {
    this.#listener.onResult(this.#index, failure(new BrokerError(code, remark)))
  }
}

function setMessage(send: Send, message: NewMessage): void {
  const { source } = send
  source.sysFlag = 0
  source.flag = 0
  source.reconsumeTimes = 0
  source.bornTimestampMs = message.bornMs
  source.body = message.body
  source.bodyStart = message.bodyStart
  source.bodyEnd = message.bodyEnd
  source.properties = message.properties
  source.propertiesStart = message.propertiesStart
  source.propertiesEnd = message.propertiesEnd
  send.priority = message.priority
  send.isTimed = message.deliveryMs !== undefined
  send.isHalf = message.type === 'TRANSACTION'
}

function rejectRest({ listener, next, request }: Progress, error: unknown): void {
  const result = failure(error)
  for (let index = next; index < request.messages.length; index += 1) {
    listener.onResult(index, result)
  }
}

function failure(error: unknown): SendResult {
  return { status: statusOf(error), offset: 0, transactionId: undefined, recallHandle: undefined }
}
