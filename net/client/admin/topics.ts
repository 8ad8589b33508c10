import { liteTopicOf } from '../../../engine/format/light-names.ts'
import { GroupList, QueryTopicConsumeByWhoRequestHeader } from '../../protocol/connections.ts'
import {
  GetLiteGroupInfoHeader,
  GetParentTopicInfoHeader,
  LiteGroupInfo,
  ParentTopicInfo,
} from '../../protocol/lite-topic.ts'
import { compareQueues } from '../../protocol/message-queue.ts'
import {
  DeleteTopicFromNamesrvRequestHeader,
  GetTopicsByClusterRequestHeader,
  TopicList,
} from '../../protocol/name-server-topic.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  CreateTopicListRequestBody,
  CreateTopicRequestHeader,
  DeleteTopicRequestHeader,
  GetTopicConfigRequestHeader,
  TopicConfig,
  TopicConfigTable,
} from '../../protocol/topic-config.ts'
import type { TopicRouteData } from '../../protocol/topic-route.ts'
import { GetTopicStatsInfoRequestHeader, TopicStatsTable } from '../../protocol/topic-stats.ts'
import { answersOfAny, inParallel } from '../instance/in-parallel.ts'
import { listOf, requireOptions } from '../instance/option-merge.ts'
import { requestBody, requestFields } from '../instance/request-content.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { type AdminCalls, type BrokerTarget, isRefusal, warningOf } from './admin-calls.ts'
import { brokersOfCluster, isMaster } from './cluster-brokers.ts'
import { changeEvery, missingBrokers } from './missing-brokers.ts'
import { brokersOfTopic, routeOf } from './topic-brokers.ts'

/** Offsets of a queue. */
export interface QueueStatus extends MessageQueue {
  readonly minOffset: number
  /** The offset that the next message will get. */
  readonly maxOffset: number
  /** Store time of the last message in ms since 1970; 0 without one. */
  readonly lastUpdateTimestampMs: number
}

/** State of a topic on all its brokers. */
export interface TopicStatus {
  readonly queues: readonly QueueStatus[]
  /** Messages per second. */
  readonly putTps: number
}

/** The unconsumed messages of one group in one lite topic. */
export interface LiteTopicLag {
  readonly liteTopic: string
  readonly group: string
  readonly brokerName: string
  readonly lagCount: number
  /** Store time of the oldest of them in ms since 1970; 0 when the broker does not tell. */
  readonly oldestTimestampMs: number
}

/** The lite topics of a parent on all its brokers. */
export interface LiteStatus {
  readonly liteTopicCount: number
  /** The 100 largest lags, in descending order. */
  readonly lags: readonly LiteTopicLag[]
}

const LITE_LAG_COUNT = 100

/** Settings of a topic to create or change. */
export interface TopicSettings extends Omit<TopicConfig, 'attributes'> {
  /** `+name=value` sets an attribute and `-name` removes it; separated by commas.
   *  @default no change */
  readonly attributeChanges?: string | undefined
}

/** The topic whose settings new topics inherit (Java: TopicValidator). */
const TEMPLATE_TOPIC = 'TBW102'

/** Topics: names, routes, settings and offsets. Every method may fail as any request. */
export class TopicAdmin {
  readonly #calls: AdminCalls

  /** @internal */
  constructor(calls: AdminCalls) {
    this.#calls = calls
  }

  /** Names of all topics, also of RocketMQ's own. */
  async names(): Promise<readonly string[]> {
    const code = RequestCode.GET_ALL_TOPIC_LIST_FROM_NAMESERVER
    return (await this.#calls.nameServerBody(code, TopicList)).topicList
  }

  /** Names of the topics of a cluster. */
  async namesInCluster(cluster: string): Promise<readonly string[]> {
    const extFields = requestFields(GetTopicsByClusterRequestHeader, { cluster })
    const code = RequestCode.GET_TOPICS_BY_CLUSTER
    return (await this.#calls.nameServerBody(code, TopicList, { extFields })).topicList
  }

  /** The brokers and queues of a topic. @throws {ClientError} `CLIENT_TOPIC_NOT_FOUND` */
  route(topic: string): Promise<TopicRouteData> {
    return routeOf(this.#calls, topic)
  }

  /** Names of the groups that consume a topic. */
  async groups(topic: string): Promise<readonly string[]> {
    const extFields = requestFields(QueryTopicConsumeByWhoRequestHeader, { topic })
    const code = RequestCode.QUERY_TOPIC_CONSUME_BY_WHO
    const lists = await answersOfAny(await brokersOfTopic(this.#calls, topic), (broker) =>
      this.#calls.brokerBody(broker, code, GroupList, { extFields }),
    )
    return [...new Set(lists.flatMap(({ groupList }) => groupList))]
  }

  /**
   * The offsets of all queues of a topic.
   * @param place another topic whose brokers are asked. @default the topic
   */
  async status(topic: string, place: string = topic): Promise<TopicStatus> {
    const extFields = requestFields(GetTopicStatsInfoRequestHeader, { topic })
    const tables = await inParallel(await brokersOfTopic(this.#calls, place), (broker) =>
      this.#calls.brokerBody(broker, RequestCode.GET_TOPIC_STATS_INFO, TopicStatsTable, {
        extFields,
      }),
    )
    const queues = tables.flatMap(({ offsetTable }) =>
      offsetTable.map(([queue, { lastUpdateTimestamp, maxOffset, minOffset }]) => {
        return { ...queue, minOffset, maxOffset, lastUpdateTimestampMs: lastUpdateTimestamp }
      }),
    )
    const putTps = tables.reduce((sum, { topicPutTps }) => sum + topicPutTps, 0)
    return { queues: queues.sort(compareQueues), putTps }
  }

  /**
   * The lite topics under a topic of the type LITE.
   * @param group whose lags to list. @default all groups that are bound to the topic
   */
  async liteStatus(topic: string, group?: string): Promise<LiteStatus> {
    const extFields = requestFields(GetParentTopicInfoHeader, { topic })
    const code = RequestCode.GET_PARENT_TOPIC_INFO
    let liteTopicCount = 0
    const lists = await inParallel(await brokersOfTopic(this.#calls, topic), async (broker) => {
      const parent = await this.#calls.brokerBody(broker, code, ParentTopicInfo, { extFields })
      liteTopicCount += parent.liteTopicCount
      const groups = parent.groups.filter((name) => name === (group ?? name))
      return inParallel(groups, (name) => this.#liteLags(broker, name))
    })
    const lags = lists.flat(2).sort((left, right) => right.lagCount - left.lagCount)
    return { liteTopicCount, lags: lags.slice(0, LITE_LAG_COUNT) }
  }

  async #liteLags(
    broker: BrokerTarget & { readonly brokerName: string },
    group: string,
  ): Promise<LiteTopicLag[]> {
    const extFields = requestFields(GetLiteGroupInfoHeader, { group, topK: LITE_LAG_COUNT })
    const code = RequestCode.GET_LITE_GROUP_INFO
    const info = await this.#calls.brokerBody(broker, code, LiteGroupInfo, { extFields })
    return info.lagCountTopK.map(({ earliestUnconsumedTimestamp, lagCount, liteTopic }) => ({
      liteTopic: liteTopicOf(liteTopic)?.liteTopic ?? liteTopic,
      group,
      brokerName: broker.brokerName,
      lagCount,
      oldestTimestampMs: Math.max(0, earliestUnconsumedTimestamp),
    }))
  }

  /** The settings of all topics of a broker, by name. */
  async configs(broker: BrokerTarget): Promise<ReadonlyMap<string, TopicConfig>> {
    const code = RequestCode.GET_ALL_TOPIC_CONFIG
    return (await this.#calls.brokerBody(broker, code, TopicConfigTable)).topicConfigTable
  }

  /** The settings of a topic on one broker; undefined when the broker does not have it. */
  async config(broker: BrokerTarget, topic: string): Promise<TopicConfig | undefined> {
    const extFields = requestFields(GetTopicConfigRequestHeader, { topic })
    const code = RequestCode.GET_TOPIC_CONFIG
    try {
      return await this.#calls.brokerBody(broker, code, TopicConfig, { extFields })
    } catch (error) {
      if (isRefusal(error, ResponseCode.TOPIC_NOT_EXIST)) return undefined
      throw error
    }
  }

  /** Creates a topic on a broker, or changes it. */
  async save(broker: BrokerTarget, settings: TopicSettings): Promise<void> {
    await this.change(broker, settings)
  }

  /** @internal Like {@link save}. @returns the broker's warnings, one per line */
  async change(broker: BrokerTarget, settings: TopicSettings): Promise<string | undefined> {
    requireOptions(settings)
    const { attributeChanges, topicName, ...rest } = settings
    const template = { topic: topicName, defaultTopic: TEMPLATE_TOPIC }
    const header = { ...rest, ...template, attributes: attributeChanges }
    const extFields = requestFields(CreateTopicRequestHeader, header)
    const code = RequestCode.UPDATE_AND_CREATE_TOPIC
    return warningOf(await this.#calls.broker(broker, code, { extFields }))
  }

  /** Creates or changes many topics in one request. */
  async saveAll(broker: BrokerTarget, configs: readonly TopicConfig[]): Promise<void> {
    await this.changeAll(broker, configs)
  }

  /** @internal Like {@link saveAll}. @returns as {@link change} */
  async changeAll(
    broker: BrokerTarget,
    configs: readonly TopicConfig[],
  ): Promise<string | undefined> {
    const topicConfigList = [...listOf('configs', configs)]
    const body = requestBody('configs', CreateTopicListRequestBody, { topicConfigList })
    const code = RequestCode.UPDATE_AND_CREATE_TOPIC_LIST
    return warningOf(await this.#calls.broker(broker, code, { body }))
  }

  /** Deletes a topic with its messages from one broker. */
  async deleteOn(broker: BrokerTarget, topic: string): Promise<void> {
    const extFields = requestFields(DeleteTopicRequestHeader, { topic })
    await this.#calls.broker(broker, RequestCode.DELETE_TOPIC_IN_BROKER, { extFields })
  }

  /**
   * Deletes a topic with its messages from all masters of a cluster, and its route.
   * @throws {ClientError} `CLIENT_BROKER_NOT_FOUND` afterwards, if a master is not registered
   */
  async delete(topic: string, clusterName: string): Promise<void> {
    const missing = await missingBrokers(this.#calls, 'tables', [clusterName])
    const brokers = await brokersOfCluster(this.#calls, clusterName)
    await changeEvery(brokers.filter(isMaster), (broker) => this.deleteOn(broker, topic), missing)
    const extFields = requestFields(DeleteTopicFromNamesrvRequestHeader, {
      topic,
      clusterName,
    })
    await this.#calls.allNameServers(RequestCode.DELETE_TOPIC_IN_NAMESRV, { extFields })
    if (missing !== undefined) throw missing
  }
}
