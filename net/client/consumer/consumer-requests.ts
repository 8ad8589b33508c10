import { systemClock } from '../../../engine/base/real-timers.ts'
import type { ConsumeMessageDirectlyResult } from '../../protocol/consumer-running-info.ts'
import {
  ConsumerRunningInfo,
  ConsumeMessageDirectlyResult as DirectResultBody,
} from '../../protocol/consumer-running-info.ts'
import {
  ConsumeMessageDirectlyRequestHeader,
  GetConsumerRunningInfoRequestHeader,
  GetConsumerStatusBody,
  GetConsumerStatusRequestHeader,
} from '../../protocol/consumer-status.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { NotifyUnsubscribeLiteHeader } from '../../protocol/lite-topic.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResetOffsetBody, ResetOffsetRequestHeader } from '../../protocol/reset-offset.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { RequestHandler } from '../../remoting/request-routes.ts'
import type { ListenerCall } from './listener-calls.ts'
import { type ConsumerProfile, type ConsumerState, runningInfoOf } from './running-info.ts'
import { threadDumpOf } from './thread-dump.ts'

/** The consumer that gets the requests. */
export interface RequestedConsumer extends ConsumerState {
  /** Called when a broker says that the members of the group have changed. */
  membersChanged(connection: Connection): void
  /** Called when a name server says that a route has changed. */
  routesChanged(): void
  /** Called when a broker says that another member has taken a lite topic. */
  evicted(liteTopic: string, brokerName?: string): void
}

/** Options of {@link ConsumerRequests}. */
export interface ConsumerRequestsOptions extends ConsumerProfile {
  /** Calls the listener with the message in `record`, without regard to offsets. Consumers
   *  without a listener do not have it. */
  readonly consumeDirectly?: (
    record: Buffer,
    brokerName: string,
  ) => Promise<ConsumeMessageDirectlyResult | undefined>
  /** The calls of the listener in progress, for a consumer that has one. */
  readonly listenerCalls?: () => readonly ListenerCall[]
}

/** Handles the requests that servers send to consumers. RocketMQ: `ClientRemotingProcessor`. */
export class ConsumerRequests {
  readonly #consumer: RequestedConsumer
  readonly #options: ConsumerRequestsOptions
  readonly #startedAtMs = systemClock()
  readonly #handlers: ReadonlyMap<number, RequestHandler> = new Map<number, RequestHandler>([
    [RequestCode.NOTIFY_CONSUMER_IDS_CHANGED, (request, peer) => this.#rebalance(request, peer)],
    [RequestCode.RESET_CONSUMER_CLIENT_OFFSET, (request) => this.#resetOffsets(request)],
    [RequestCode.GET_CONSUMER_STATUS_FROM_CLIENT, (request) => this.#offsets(request)],
    [RequestCode.GET_CONSUMER_RUNNING_INFO, (request) => this.#runningInfo(request)],
    [RequestCode.CONSUME_MESSAGE_DIRECTLY, (request) => this.#consumeDirectly(request)],
    [RequestCode.NOTIFY_UNSUBSCRIBE_LITE, (request) => this.#evict(request)],
    [RequestCode.NOTIFY_ROUTE_CHANGED, () => this.#refreshRoutes()],
  ])

  constructor(consumer: RequestedConsumer, options: ConsumerRequestsOptions) {
    this.#consumer = consumer
    this.#options = options
  }

  /** The handler of a request code; undefined for requests that consumers do not get. */
  handlerOf(code: number): RequestHandler | undefined {
    return this.#handlers.get(code)
  }

  get #group(): string {
    return this.#options.config.group
  }

  /** A one-way request. */
  #rebalance(request: RemotingCommand, connection: Connection): undefined {
    if (request.extFields.get('consumerGroup') !== this.#group) return
    this.#consumer.membersChanged(connection)
  }

  /** A one-way request. */
  #refreshRoutes(): undefined {
    this.#consumer.routesChanged()
  }

  /** A one-way request. */
  #evict({ extFields }: RemotingCommand): undefined {
    const { bname, consumerGroup, liteTopic } = decodeHeader(NotifyUnsubscribeLiteHeader, extFields)
    if (consumerGroup === this.#group) this.#consumer.evicted(liteTopic, bname)
  }

  async #resetOffsets(request: RemotingCommand): Promise<RemotingCommand> {
    const { group, topic } = decodeHeader(ResetOffsetRequestHeader, request.extFields)
    if (group !== this.#group) return unknownGroup(request, group)
    const { offsetTable } = decodeBody(ResetOffsetBody, request.body)
    const ofTopic = offsetTable.filter(([queue]) => queue.topic === topic)
    await this.#consumer.queues.reset(ofTopic.map(([queue, offset]) => ({ queue, offset })))
    return createResponse(request, ResponseCode.SUCCESS)
  }

  #offsets(request: RemotingCommand): RemotingCommand {
    const { group, topic } = decodeHeader(GetConsumerStatusRequestHeader, request.extFields)
    const known = group === this.#group ? this.#consumer.store.known : []
    const messageQueueTable = known
      .filter(({ queue }) => topic.trim() === '' || queue.topic === topic)
      .map(({ queue, offset }): [typeof queue, number] => [queue, offset])
    const body = encodeBody(GetConsumerStatusBody, { consumerTable: new Map(), messageQueueTable })
    return createResponse(request, ResponseCode.SUCCESS, { body })
  }

  #runningInfo(request: RemotingCommand): RemotingCommand {
    const header = decodeHeader(GetConsumerRunningInfoRequestHeader, request.extFields)
    const { consumerGroup, jstackEnable } = header
    if (consumerGroup !== this.#group) return unknownGroup(request, consumerGroup)
    const info = runningInfoOf(this.#consumer, this.#options, this.#startedAtMs)
    const jstack = jstackEnable === true ? threadDumpOf(this.#options.listenerCalls?.()) : undefined
    const body = encodeBody(ConsumerRunningInfo, { ...info, jstack })
    return createResponse(request, ResponseCode.SUCCESS, { body })
  }

  async #consumeDirectly(request: RemotingCommand): Promise<RemotingCommand> {
    const header = decodeHeader(ConsumeMessageDirectlyRequestHeader, request.extFields)
    const { brokerName = '', consumerGroup } = header
    if (consumerGroup !== this.#group) return unknownGroup(request, consumerGroup)
    const result = await this.#options.consumeDirectly?.(request.body, brokerName)
    if (result === undefined) return unknownGroup(request, consumerGroup)
    const body = encodeBody(DirectResultBody, result)
    return createResponse(request, ResponseCode.SUCCESS, { body })
  }
}

function unknownGroup(request: RemotingCommand, group: string): RemotingCommand {
  const remark = `this client has no consumer of group ${group}`
  return createResponse(request, ResponseCode.SYSTEM_ERROR, { remark })
}
