import { accessFailureIn } from '../../protocol/access-failure.ts'
import { ClusterInfo } from '../../protocol/cluster-info.ts'
import {
  decodeHeader,
  encodeHeaderFields,
  type HeaderInput,
  type HeaderTable,
} from '../../protocol/header-table.ts'
import { parseJavaProperties, propertiesToMap } from '../../protocol/java-properties.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { DeleteTopicFromNamesrvRequestHeader } from '../../protocol/name-server-topic.ts'
import {
  PULL_SYS_FLAG,
  PullMessageRequestHeader,
  PullMessageResponseHeader,
} from '../../protocol/pull-message.ts'
import {
  GetMaxOffsetRequestHeader,
  GetMinOffsetRequestHeader,
  QueueOffsetResponseHeader,
} from '../../protocol/queue-offset.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { KVTable } from '../../protocol/runtime-info.ts'
import { DeleteSubscriptionGroupRequestHeader } from '../../protocol/subscription-group.ts'
import {
  CreateTopicRequestHeader,
  DeleteTopicRequestHeader,
  GetTopicConfigRequestHeader,
  TopicConfig,
} from '../../protocol/topic-config.ts'
import { type BrokerData, MASTER_ID, PERMISSION } from '../../protocol/topic-route.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import { createRequest, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { refusal } from './errors.ts'

const TIMEOUT_MS = 5000
const READER_GROUP = 'agena_bench_reader'
const PULLED_MAX = 32

/** Requests of a benchmark to a broker or name server, apart from its load. */
export class BrokerControl {
  readonly address: string
  readonly #client: RemotingClient

  constructor(client: RemotingClient, address: string) {
    this.#client = client
    this.address = address
  }

  /**
   * The broker's settings by their Java names; empty when it does not show them.
   * @throws {LoadError} `LOAD_REFUSED` when it does not accept the user at all
   */
  async settings(): Promise<Map<string, string>> {
    const response = await this.#invoke(createRequest(RequestCode.GET_BROKER_CONFIG))
    const { code, remark = '' } = response
    if (accessFailureIn(remark) === 'authentication') throw refusal('the user', code, remark)
    if (code !== ResponseCode.SUCCESS) return new Map()
    return propertiesToMap(parseJavaProperties(response.body.toString('utf8')))
  }

  /** The topic's configuration; undefined for an unknown topic. */
  async topicConfig(topic: string): Promise<TopicConfig | undefined> {
    const request = requestOf(RequestCode.GET_TOPIC_CONFIG, GetTopicConfigRequestHeader, { topic })
    const response = await this.#invoke(request)
    if (response.code === ResponseCode.TOPIC_NOT_EXIST) return undefined
    return decodeBody(TopicConfig, succeeded(response, `describing the topic ${topic}`).body)
  }

  async createTopic(topic: string, queueCount: number): Promise<void> {
    const request = requestOf(RequestCode.UPDATE_AND_CREATE_TOPIC, CreateTopicRequestHeader, {
      topic,
      defaultTopic: 'TBW102',
      readQueueNums: queueCount,
      writeQueueNums: queueCount,
      perm: PERMISSION.READ | PERMISSION.WRITE,
      topicFilterType: 'SINGLE_TAG',
      topicSysFlag: 0,
      order: false,
      force: false,
    })
    succeeded(await this.#invoke(request), `creating the topic ${topic}`)
  }

  async deleteTopic(topic: string): Promise<void> {
    const request = requestOf(RequestCode.DELETE_TOPIC_IN_BROKER, DeleteTopicRequestHeader, {
      topic,
    })
    succeeded(await this.#invoke(request), `deleting the topic ${topic}`)
  }

  /** Deletes the route of a topic from this name server. */
  async deleteRoute(topic: string): Promise<void> {
    const code = RequestCode.DELETE_TOPIC_IN_NAMESRV
    const request = requestOf(code, DeleteTopicFromNamesrvRequestHeader, { topic })
    succeeded(await this.#invoke(request), `deleting the route of ${topic}`)
  }

  async deleteGroup(groupName: string): Promise<void> {
    const code = RequestCode.DELETE_SUBSCRIPTIONGROUP
    const header = { groupName, cleanOffset: true }
    const request = requestOf(code, DeleteSubscriptionGroupRequestHeader, header)
    succeeded(await this.#invoke(request), `deleting the group ${groupName}`)
  }

  /** Queue offset after the newest message that a consumer can read. */
  async maxOffset(topic: string, queueId: number): Promise<number> {
    const header = { topic, queueId, committed: true }
    const request = requestOf(RequestCode.GET_MAX_OFFSET, GetMaxOffsetRequestHeader, header)
    return offsetOf(await this.#invoke(request))
  }

  /** Queue offset of the oldest message. */
  async minOffset(topic: string, queueId: number): Promise<number> {
    const header = { topic, queueId }
    const request = requestOf(RequestCode.GET_MIN_OFFSET, GetMinOffsetRequestHeader, header)
    return Math.max(0, offsetOf(await this.#invoke(request)))
  }

  /** Reads the next messages of a queue. */
  async pull(
    topic: string,
    queueId: number,
    queueOffset: number,
  ): Promise<{ readonly records: Buffer; readonly nextOffset: number }> {
    const request = requestOf(RequestCode.PULL_MESSAGE, PullMessageRequestHeader, {
      consumerGroup: READER_GROUP,
      topic,
      queueId,
      queueOffset,
      maxMsgNums: PULLED_MAX,
      sysFlag: PULL_SYS_FLAG.SUBSCRIPTION,
      commitOffset: 0,
      suspendTimeoutMillis: 0,
      subscription: '*',
      subVersion: 0,
    })
    const response = await this.#invoke(request)
    const { nextBeginOffset } = decodeHeader(PullMessageResponseHeader, response.extFields)
    const hasRecords = response.code === ResponseCode.SUCCESS
    return {
      records: hasRecords ? response.body : Buffer.alloc(0),
      nextOffset: nextBeginOffset,
    }
  }

  /** Messages with a delivery time that are not in the timer's wheel yet. */
  async timerBehindCount(): Promise<number> {
    const table = runtimeTable(succeeded(await this.#runtimeInfo(), 'its runtime information'))
    return Number(table.get('timerOffsetBehind') ?? 0)
  }

  /** Bytes of the log that are not in queues and index yet; 0 when the broker does not say. */
  async dispatchBehindBytes(): Promise<number> {
    const table = runtimeTable(succeeded(await this.#runtimeInfo(), 'its runtime information'))
    return Number(table.get('dispatchBehindBytes') ?? 0)
  }

  /**
   * The broker's runtime information; empty when it does not show it. Apache RocketMQ rejects the
   * request while some of its files do not exist yet.
   */
  async runtime(): Promise<ReadonlyMap<string, string>> {
    const response = await this.#runtimeInfo()
    return response.code === ResponseCode.SUCCESS ? runtimeTable(response) : new Map()
  }

  /** Physical offset after the log's newest message; undefined when the broker does not say. */
  async logEndOffset(): Promise<number | undefined> {
    const text = (await this.runtime()).get('commitLogMaxOffset')
    return text === undefined ? undefined : Number(text)
  }

  /** The master brokers of this name server. */
  async masters(): Promise<BrokerData[]> {
    const response = await this.#invoke(createRequest(RequestCode.GET_BROKER_CLUSTER_INFO))
    const { brokerAddrTable } = decodeBody(ClusterInfo, succeeded(response, 'the cluster').body)
    return [...brokerAddrTable.values()].filter(({ brokerAddrs }) => brokerAddrs.has(MASTER_ID))
  }

  #runtimeInfo(): Promise<RemotingCommand> {
    return this.#invoke(createRequest(RequestCode.GET_BROKER_RUNTIME_INFO))
  }

  #invoke(request: RemotingCommand): Promise<RemotingCommand> {
    return this.#client.invoke(this.address, request, TIMEOUT_MS)
  }
}

function runtimeTable({ body }: RemotingCommand): ReadonlyMap<string, string> {
  return decodeBody(KVTable, body).table
}

function requestOf<T extends HeaderTable>(
  code: number,
  table: T,
  header: HeaderInput<T>,
): RemotingCommand {
  return createRequest(code, { extFields: encodeHeaderFields(table, header) })
}

function offsetOf(response: RemotingCommand): number {
  const { extFields } = succeeded(response, 'the offset of a queue')
  return decodeHeader(QueueOffsetResponseHeader, extFields).offset
}

function succeeded(response: RemotingCommand, what: string): RemotingCommand {
  if (response.code === ResponseCode.SUCCESS) return response
  const { code, remark = '' } = response
  throw refusal(what, code, remark)
}
