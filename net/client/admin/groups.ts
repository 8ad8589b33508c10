import { MessageRequestMode } from '../../protocol/assignment.ts'
import { parseAttributeChanges } from '../../protocol/attribute-changes.ts'
import {
  ConsumerConnection,
  GetConsumerConnectionListRequestHeader,
} from '../../protocol/connections.ts'
import {
  ConsumeStatsList,
  GetConsumeStatsInBrokerRequestHeader,
} from '../../protocol/consume-progress.ts'
import { ConsumerRunningInfo } from '../../protocol/consumer-running-info.ts'
import { GetConsumerRunningInfoRequestHeader } from '../../protocol/consumer-status.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { compareQueues } from '../../protocol/message-queue.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  DeleteSubscriptionGroupRequestHeader,
  SubscriptionGroupConfig,
  SubscriptionGroupList,
  SubscriptionGroupTable,
} from '../../protocol/subscription-group.ts'
import { ConsumeStats, GetConsumeStatsRequestHeader } from '../../protocol/topic-stats.ts'
import { answersOfAny, inParallel } from '../instance/in-parallel.ts'
import { listOf, requireOptions } from '../instance/option-merge.ts'
import { readAnswer } from '../instance/remote-failure.ts'
import { readArgument, requestBody, requestFields } from '../instance/request-content.ts'
import { ClientError } from '../message/client-error.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { type AdminCalls, addressOf, type BrokerTarget, isRefusal } from './admin-calls.ts'
import { isMaster, listBrokers } from './cluster-brokers.ts'

/** Progress of a group in one queue. */
export interface QueueProgress extends MessageQueue {
  /** The offset that the next message will get. */
  readonly brokerOffset: number
  /** The committed offset: that of the next message to consume. With {@link pop}, it is
   *  `pullOffset` less the messages in flight, so that differences are still counts. */
  readonly consumerOffset: number
  /** The offset up to which consumers have pulled. */
  readonly pullOffset: number
  /** Store time of the last consumed message in ms since 1970; 0 without one. */
  readonly lastTimestampMs: number
  /** Present when the group pops the queue from a broker of Agena. */
  readonly pop?: PopState | undefined
  /** Present when retention on a broker of Agena has taken unconsumed messages, or soon will. */
  readonly loss?: QueueLoss | undefined
}

/** What retention does to the messages that a group has not consumed in a queue. */
export interface QueueLoss {
  /** Messages that were deleted or have expired. */
  readonly lostCount: number
  /** Time since the last of these losses; undefined without one. */
  readonly lostAgoMs: number | undefined
  /** Messages that are near the end of their retention. */
  readonly atRiskCount: number
  /** Those of them that retention keeps; undefined without any. */
  readonly keptCount?: number | undefined
  /** True while the group has not moved past its lost messages. */
  readonly isOvertaken?: boolean | undefined
}

/** State of a queue that a group pops. */
export interface PopState {
  /** All messages before this offset are done. It is that of the oldest message in flight. */
  readonly committedOffset: number
  /** Whether the group broadcasts. The figures are then those of its slowest member. */
  readonly isBroadcast?: boolean | undefined
  /** Whether messages in flight lock the queue. */
  readonly isOrderly: boolean
  /** Whether the topic is a FIFO topic, and the group does not pop it in order. */
  readonly losesOrder?: boolean | undefined
  /** Messages in flight whose consumers have changed the invisible time, mostly for a retry. */
  readonly postponedCount?: number | undefined
  /** The oldest message in flight: its failed orderly deliveries, the time since it was popped,
   *  and the time until it is visible again. Undefined without one. */
  readonly oldest:
    | { readonly failedCount: number; readonly heldMs: number; readonly invisibleMs: number }
    | undefined
}

/** The offset before which a group has consumed every message of a queue. */
export function committedOffsetOf({ consumerOffset, pop }: QueueProgress): number {
  return pop?.committedOffset ?? consumerOffset
}

/** Progress of a group in all its queues. */
export interface GroupProgress {
  readonly group: string
  readonly queues: readonly QueueProgress[]
  /** Consumed messages per second. */
  readonly consumeTps: number
  /** Messages that are not consumed yet. */
  readonly lag: number
  /** Those of them that consumers have pulled. */
  readonly inflight: number
}

/** Options of `groups.progressOn`. */
export interface BrokerProgressOptions {
  /** Whether to leave out topics that are not ordered. @default false */
  readonly isOrdered?: boolean
  /** Request timeout, in milliseconds. @default 30000 */
  readonly timeoutMs?: number
}

/** Settings of a group to create or change. */
export interface GroupSettings extends Omit<SubscriptionGroupConfig, 'attributes'> {
  /** `+name=value` sets an attribute and `-name` removes it; separated by commas.
   *  @default no change */
  readonly attributeChanges?: string | undefined
}

/** Options of `groups.runningInfo`. */
export interface RunningInfoOptions {
  /** Whether to include the stacks of its threads. @default false */
  readonly stacks?: boolean
}

/** Consumer groups: settings, progress and members. Every method may fail as any request. */
export class GroupAdmin {
  readonly #calls: AdminCalls

  /** @internal */
  constructor(calls: AdminCalls) {
    this.#calls = calls
  }

  /** The settings of all groups of a broker, by name. */
  async configs(broker: BrokerTarget): Promise<ReadonlyMap<string, SubscriptionGroupConfig>> {
    const code = RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG
    const table = await this.#calls.brokerBody(broker, code, SubscriptionGroupTable)
    return table.subscriptionGroupTable
  }

  /** Creates a group on a broker, or changes it. */
  async save(broker: BrokerTarget, settings: GroupSettings): Promise<void> {
    requireOptions(settings)
    const { attributeChanges, ...rest } = settings
    const parsed = readArgument('attributeChanges', () => parseAttributeChanges(attributeChanges))
    const changes = parsed.map(({ name, value }) => {
      return value === undefined ? ([`-${name}`, ''] as const) : ([`+${name}`, value] as const)
    })
    const body = requestBody('settings', SubscriptionGroupConfig, {
      ...rest,
      attributes: new Map(changes),
    })
    await this.#calls.broker(broker, RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, { body })
  }

  /** Creates or changes many groups in one request. */
  async saveAll(broker: BrokerTarget, configs: readonly SubscriptionGroupConfig[]): Promise<void> {
    const groupConfigList = [...listOf('configs', configs)]
    const body = requestBody('configs', SubscriptionGroupList, { groupConfigList })
    const code = RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST
    await this.#calls.broker(broker, code, { body })
  }

  /**
   * Deletes a group from one broker, `withOffsets` also its offsets: a new group of this name then
   * begins as one that has never consumed.
   */
  async deleteOn(broker: BrokerTarget, groupName: string, withOffsets = false): Promise<void> {
    const header = { groupName, cleanOffset: withOffsets }
    const extFields = requestFields(DeleteSubscriptionGroupRequestHeader, header)
    await this.#calls.broker(broker, RequestCode.DELETE_SUBSCRIPTIONGROUP, { extFields })
  }

  /** Sets how the members of a group get the messages of a topic: by pulling or popping. */
  async setRequestMode(broker: BrokerTarget, mode: MessageRequestMode): Promise<void> {
    const body = requestBody('mode', MessageRequestMode, mode)
    await this.#calls.broker(broker, RequestCode.SET_MESSAGE_REQUEST_MODE, { body })
  }

  /** Names of the groups on all masters. */
  async names(): Promise<readonly string[]> {
    const tables = await inParallel(await this.#masters(), (broker) => this.configs(broker))
    return [...new Set(tables.flatMap((groups) => [...groups.keys()]))].sort()
  }

  /** The progress of all groups that have consumed. Costs one request for each master. */
  async allProgress(): Promise<readonly GroupProgress[]> {
    const parts = await inParallel(await this.#masters(), (broker) => this.progressOn(broker))
    const byGroup = new Map<string, GroupProgress[]>()
    for (const part of parts.flat()) {
      const others = byGroup.get(part.group)
      if (others === undefined) byGroup.set(part.group, [part])
      else others.push(part)
    }
    return [...byGroup].map(([group, found]) => merged(group, found))
  }

  /** The progress of all groups on one broker, in one request. */
  async progressOn(
    broker: BrokerTarget,
    options: BrokerProgressOptions = {},
  ): Promise<readonly GroupProgress[]> {
    requireOptions(options)
    const { isOrdered = false, timeoutMs } = options
    const header = { isOrder: isOrdered }
    const extFields = requestFields(GetConsumeStatsInBrokerRequestHeader, header)
    const content = { extFields, ...(timeoutMs === undefined ? {} : { timeoutMs }) }
    const code = RequestCode.GET_BROKER_CONSUME_STATS
    const list = await this.#calls.brokerBody(broker, code, ConsumeStatsList, content)
    const groups = list.consumeStatsList.flatMap((table) => [...table])
    return groups.map(([group, stats]) =>
      merged(
        group,
        stats.map((one) => progressOf(group, one)),
      ),
    )
  }

  /**
   * The progress of one group on all masters.
   * @param topic only this topic. @default all topics
   */
  async progress(group: string, topic?: string): Promise<GroupProgress> {
    const header = { consumerGroup: group, topic }
    const extFields = requestFields(GetConsumeStatsRequestHeader, header)
    const parts = await inParallel(await this.#masters(), async (broker) => {
      const code = RequestCode.GET_CONSUME_STATS
      const stats = await this.#calls.brokerBody(broker, code, ConsumeStats, { extFields })
      return progressOf(group, stats)
    })
    return merged(group, parts)
  }

  /**
   * The connected members of a group and their subscriptions; undefined when none is connected.
   * @param broker only members that are connected to this broker. @default all masters
   */
  connections(group: string, broker?: BrokerTarget): Promise<ConsumerConnection | undefined> {
    return this.members(group, broker)
  }

  /** @internal Like {@link connections}. @param onConflict gets the warning of each broker */
  async members(
    group: string,
    broker?: BrokerTarget,
    onConflict?: (description: string) => void,
  ): Promise<ConsumerConnection | undefined> {
    const header = { consumerGroup: group }
    const extFields = requestFields(GetConsumerConnectionListRequestHeader, header)
    const code = RequestCode.GET_CONSUMER_CONNECTION_LIST
    const brokers = broker === undefined ? await this.#masters() : [broker]
    const found = await answersOfAny(brokers, async (one) => {
      try {
        const { body, remark } = await this.#calls.broker(one, code, { extFields })
        if (remark) onConflict?.(remark)
        return readAnswer(`broker ${addressOf(one)}`, () => decodeBody(ConsumerConnection, body))
      } catch (error) {
        if (isRefusal(error, ResponseCode.CONSUMER_NOT_ONLINE)) return undefined
        throw error
      }
    })
    const [first, ...others] = found.filter((one) => one !== undefined)
    if (first === undefined) return undefined
    // A member is connected to several brokers, by which it has several addresses.
    const clients = new Map([first, ...others].flatMap(byClient))
    return { ...first, connectionSet: [...clients.values()] }
  }

  /**
   * Gets the queues, options and throughput of a connected consumer.
   * @throws {ClientError} `CLIENT_REQUEST_REFUSED` when no broker has the client
   */
  async runningInfo(
    group: string,
    clientId: string,
    options: RunningInfoOptions = {},
  ): Promise<ConsumerRunningInfo> {
    requireOptions(options)
    const { stacks = false } = options
    const header = { consumerGroup: group, clientId, jstackEnable: stacks }
    const extFields = requestFields(GetConsumerRunningInfoRequestHeader, header)
    const code = RequestCode.GET_CONSUMER_RUNNING_INFO
    let failure: unknown = new ClientError('CLIENT_BROKER_NOT_FOUND', 'no broker is registered')
    for (const broker of await this.#masters()) {
      try {
        return await this.#calls.brokerBody(broker, code, ConsumerRunningInfo, { extFields })
      } catch (error) {
        failure = error
      }
    }
    throw failure
  }

  async #masters(): Promise<readonly BrokerTarget[]> {
    return (await listBrokers(this.#calls)).filter(isMaster)
  }
}

function byClient({ connectionSet }: ConsumerConnection) {
  return connectionSet.map((client) => [client.clientId, client] as const)
}

export function progressOf(
  group: string,
  { consumeTps, offsetTable }: ConsumeStats,
): GroupProgress {
  const queues = offsetTable.map(([queue, { lastTimestamp, loss, pop, ...offsets }]) => {
    const extras = { ...(pop && { pop }), ...(loss && { loss }) }
    return { ...queue, ...offsets, lastTimestampMs: lastTimestamp, ...extras }
  })
  return merged(group, [{ group, queues, consumeTps, lag: 0, inflight: 0 }])
}

/** The progress of a group from its parts on several brokers or topics. */
function merged(group: string, parts: readonly GroupProgress[]): GroupProgress {
  const queues = parts.flatMap((part) => part.queues).sort(compareQueues)
  let lag = 0
  let inflight = 0
  for (const { brokerOffset, consumerOffset, pullOffset } of queues) {
    lag += Math.max(0, brokerOffset - consumerOffset)
    inflight += Math.max(0, pullOffset - consumerOffset)
  }
  const consumeTps = parts.reduce((sum, part) => sum + part.consumeTps, 0)
  return { group, queues, consumeTps, lag, inflight }
}
