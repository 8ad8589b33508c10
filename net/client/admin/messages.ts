import { MIB } from '../../../engine/base/units.ts'
import { ConsumeMessageDirectlyResult } from '../../protocol/consumer-running-info.ts'
import { ConsumeMessageDirectlyRequestHeader } from '../../protocol/consumer-status.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import {
  PULL_SYS_FLAG,
  PullMessageRequestHeader,
  PullMessageResponseHeader,
} from '../../protocol/pull-message.ts'
import {
  QueryConsumeQueueRequestHeader,
  QueryConsumeQueueResponseBody,
} from '../../protocol/query-consume-queue.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import { createRequest, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { checkedInteger, checkedQueue, checkedQueueId, checkedText } from '../instance/arguments.ts'
import { brokerFor } from '../instance/broker-choice.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { INT32_MAX, requireOptions } from '../instance/option-merge.ts'
import { readAnswer, refusal, toClientError } from '../instance/remote-failure.ts'
import { requestFields } from '../instance/request-content.ts'
import type { ReceivedMessage } from '../message/message.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { decodePulled } from '../message/pulled-messages.ts'
import { decodeTrace, type TracedStep } from '../trace/trace-decoder.ts'
import type { AdminCalls, BrokerTarget } from './admin-calls.ts'
import { GroupAdmin } from './groups.ts'
import { consumptionsOf, type MessageConsumption } from './message-consumers.ts'
import { type KeyQueryOptions, MessageQuery, type QueryOptions } from './message-query.ts'
import { type StoredMessage, withRecordFields } from './stored-message.ts'
import { TopicAdmin } from './topics.ts'

/** Whether a queue had messages at an offset, by the names of Java's PullStatus. */
export type ReadStatus =
  | 'FOUND'
  /** The queue ends here. */
  | 'NO_NEW_MSG'
  /** None of the messages from here to `nextOffset` has the tags. */
  | 'NO_MATCHED_MSG'
  /** The queue does not reach to the offset. */
  | 'OFFSET_ILLEGAL'

/** Messages from a place in a queue on. */
export interface QueuePage {
  readonly status: ReadStatus
  readonly messages: readonly StoredMessage[]
  /** Where to go on. */
  readonly nextOffset: number
  /** Offset of the oldest message of the queue. */
  readonly minOffset: number
  /** The offset that the next message will get. */
  readonly maxOffset: number
}

/** Options of `admin.messages.read`. */
export interface ReadOptions {
  /** Tags of the messages, as `TagA || TagB`. @default all messages */
  readonly tags?: string | undefined
  /** Another topic of the same broker, for topics without a route. @default the topic */
  readonly place?: string | undefined
}

/** Options of `admin.messages.trace`. */
export interface TraceOptions extends QueryOptions {
  /** Topic that clients send traces to. @default RMQ_SYS_TRACE_TOPIC */
  readonly traceTopic?: string | undefined
}

/** A step in the life of a message, and the address of the client that recorded it. */
export interface MessageTrace extends TracedStep {
  readonly clientHost: string
}

/** Units of a consume queue. */
export interface QueueUnitRange {
  readonly topic: string
  readonly queueId: number
  /** Queue offset of the first unit. */
  readonly offset: number
  readonly count: number
  /** A group whose subscription to show as well. @default none */
  readonly group?: string | undefined
}

interface PullRange {
  readonly offset: number
  readonly countMax: number
  readonly tags: string
}

/** The group that RocketMQ's tools read with. */
const GROUP = 'TOOLS_CONSUMER'
const TIMEOUT_MS = 30_000
/** A page ends early with so many bytes of bodies. */
const PAGE_BYTES = 16 * MIB
const TRACE_TOPIC = 'RMQ_SYS_TRACE_TOPIC'
const ALL = '*'
/** All these answers say where the queue begins and ends. */
const STATUS_BY_CODE: ReadonlyMap<number, ReadStatus> = new Map([
  [ResponseCode.SUCCESS, 'FOUND'],
  [ResponseCode.PULL_NOT_FOUND, 'NO_NEW_MSG'],
  [ResponseCode.PULL_RETRY_IMMEDIATELY, 'NO_MATCHED_MSG'],
  [ResponseCode.PULL_OFFSET_MOVED, 'OFFSET_ILLEGAL'],
])

/** Finds messages. Reading changes no group's offsets. Every method may fail as any request. */
export class MessageAdmin {
  readonly #instance: ClientInstance
  readonly #calls: AdminCalls
  readonly #query: MessageQuery

  /** @internal */
  constructor(instance: ClientInstance, calls: AdminCalls) {
    this.#instance = instance
    this.#calls = calls
    this.#query = new MessageQuery(instance)
  }

  /**
   * The message with this id or offset message id; undefined when there is none. With `place`, the
   * brokers of that topic are asked.
   */
  byId(topic: string, id: string, place?: string): Promise<StoredMessage | undefined> {
    return this.#query.view(topic, id, place)
  }

  /**
   * The messages with this unique id, oldest first. There are several when a producer sent again
   * after a lost response.
   */
  byUniqueId(
    topic: string,
    id: string,
    options: KeyQueryOptions = {},
  ): Promise<readonly StoredMessage[]> {
    return this.#query.byUniqueId(topic, id, options)
  }

  /** The messages of a topic with this key, oldest first. */
  byKey(
    topic: string,
    key: string,
    options: KeyQueryOptions = {},
  ): Promise<readonly StoredMessage[]> {
    return this.#query.byKey(topic, key, options)
  }

  /** The groups that consume the message's topic, and whether each has consumed the message. */
  async consumptions(message: ReceivedMessage): Promise<readonly MessageConsumption[]> {
    const names = await new TopicAdmin(this.#calls).groups(checkedQueue(message?.queue).topic)
    return consumptionsOf(new GroupAdmin(this.#calls), names, message)
  }

  /** Has a connected push consumer consume a message now, whatever the group's offsets are. */
  async consumeDirectly(
    message: ReceivedMessage,
    group: string,
    clientId: string,
  ): Promise<ConsumeMessageDirectlyResult> {
    checkedQueue(message?.queue)
    const { offsetMessageId, queue } = message
    const { address } = await brokerFor(this.#instance.routes, queue, MASTER_ID)
    const header = { consumerGroup: group, clientId, msgId: offsetMessageId, topic: queue.topic }
    const extFields = requestFields(ConsumeMessageDirectlyRequestHeader, header)
    const code = RequestCode.CONSUME_MESSAGE_DIRECTLY
    return this.#calls.brokerBody(address, code, ConsumeMessageDirectlyResult, { extFields })
  }

  /** The traces of a message, by its unique id. Clients send them with `enableTrace`. */
  async trace(messageId: string, options: TraceOptions = {}): Promise<readonly MessageTrace[]> {
    requireOptions(options)
    const { traceTopic = TRACE_TOPIC } = options
    const found = await this.#query.byKey(traceTopic, messageId, options)
    return found.flatMap(({ body, bornHost }) => {
      const steps = decodeTrace(body.toString('utf8')).filter((step) => {
        return step.messageId === messageId
      })
      return steps.map((step) => ({ ...step, clientHost: bornHost }))
    })
  }

  /** Reads units of a consume queue of one broker, to search for faults. */
  async queueUnits(
    broker: BrokerTarget,
    range: QueueUnitRange,
  ): Promise<QueryConsumeQueueResponseBody> {
    checkedQueueId(range)
    checkedInteger('count', range.count, 0)
    const { count, group, offset, queueId, topic } = range
    const header = { topic, queueId, index: offset, count, consumerGroup: group }
    const extFields = requestFields(QueryConsumeQueueRequestHeader, header)
    const code = RequestCode.QUERY_CONSUME_QUEUE
    return this.#calls.brokerBody(broker, code, QueryConsumeQueueResponseBody, { extFields })
  }

  /**
   * Reads `countMax` messages of a queue from an offset on. A page has fewer at the end of the
   * queue, after 16 MiB of bodies, and when `tags` skip a long range: continue at `nextOffset`.
   */
  async read(
    queue: MessageQueue,
    offset: number,
    countMax = 1,
    options: ReadOptions = {},
  ): Promise<QueuePage> {
    checkedQueue(queue)
    checkedInteger('countMax', countMax, 1)
    requireOptions(options)
    const { place, tags = ALL } = options
    checkedText('tags', tags)
    if (place !== undefined) await this.findBrokers(place)
    let page = await this.#pull(queue, { offset, countMax, tags })
    if (page.status !== 'FOUND') return page
    const messages = [...page.messages]
    let bytes = bodyBytesOf(messages)
    // Brokers limit each response, by default to 32 messages.
    while (messages.length < countMax && bytes < PAGE_BYTES && page.nextOffset < page.maxOffset) {
      const rest = { offset: page.nextOffset, countMax: countMax - messages.length, tags }
      const next = await this.#pull(queue, rest)
      if (next.status !== 'FOUND' || next.nextOffset <= page.nextOffset) break
      page = next
      for (const message of page.messages) messages.push(message)
      bytes += bodyBytesOf(page.messages)
    }
    return { ...page, messages }
  }

  /** @internal Lets later calls reach a topic's brokers, also about topics without a route. */
  async findBrokers(place: string): Promise<void> {
    await this.#instance.routes.refresh(checkedText('place', place))
  }

  async #pull(queue: MessageQueue, wanted: PullRange): Promise<QueuePage> {
    const { address } = await brokerFor(this.#instance.routes, queue, MASTER_ID)
    return this.pullFrom(address, queue, wanted)
  }

  /** @internal One pull, without a name server. */
  async pullFrom(address: string, queue: MessageQueue, wanted: PullRange): Promise<QueuePage> {
    const peer = `broker ${queue.brokerName} at ${address}`
    const request = pullRequest(queue, wanted)
    const response = await this.#instance.askServer(peer, address, request, TIMEOUT_MS)
    const status = STATUS_BY_CODE.get(response.code)
    if (status === undefined) throw refusal(response, peer)
    const { maxOffset, minOffset, nextBeginOffset } = readAnswer(peer, () =>
      decodeHeader(PullMessageResponseHeader, response.extFields),
    )
    const found = status === 'FOUND' ? await messagesIn(response, queue, peer) : []
    // Brokers compare only hashes of tags.
    const messages = found.filter((message) => hasTag(message, wanted.tags))
    return { status, messages, nextOffset: nextBeginOffset, minOffset, maxOffset }
  }
}

function bodyBytesOf(messages: readonly StoredMessage[]): number {
  return messages.reduce((sum, { body }) => sum + body.length, 0)
}

function hasTag(message: ReceivedMessage, tags: string): boolean {
  if (tags === '' || tags.trim() === ALL) return true
  return tags.split('||').some((tag) => tag.trim() === message.tags)
}

function pullRequest(queue: MessageQueue, wanted: PullRange): RemotingCommand {
  const extFields = requestFields(PullMessageRequestHeader, {
    consumerGroup: GROUP,
    topic: queue.topic,
    queueId: queue.queueId,
    queueOffset: wanted.offset,
    maxMsgNums: Math.min(wanted.countMax, INT32_MAX),
    sysFlag: PULL_SYS_FLAG.SUBSCRIPTION,
    commitOffset: 0,
    suspendTimeoutMillis: 0,
    subscription: wanted.tags,
    subVersion: 0,
    expressionType: 'TAG',
    bname: queue.brokerName,
  })
  return createRequest(RequestCode.PULL_MESSAGE, { extFields })
}

async function messagesIn(
  { body }: RemotingCommand,
  queue: MessageQueue,
  peer: string,
): Promise<readonly StoredMessage[]> {
  const { messages: pulled } = await decodePulled(body, queue).catch((error: unknown) => {
    throw toClientError(error, peer)
  })
  const messages = pulled.map(({ message }) => message)
  return withRecordFields(body, messages)
}
