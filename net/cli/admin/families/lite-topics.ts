import { systemClock } from '../../../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../../../engine/base/units.ts'
import type { AdminClient, BrokerAddress } from '../../../client/admin/index.ts'
import {
  encodeHeaderFields,
  type HeaderInput,
  type HeaderTable,
} from '../../../protocol/header-table.ts'
import { decodeBody, type JsonShape } from '../../../protocol/json-shape.ts'
import {
  BrokerLiteInfo,
  GetLiteClientInfoHeader,
  GetLiteGroupInfoHeader,
  GetLiteTopicInfoHeader,
  GetParentTopicInfoHeader,
  LiteClientInfo,
  LiteGroupInfo,
  type LiteLag,
  LiteTopicInfo,
  ParentTopicInfo,
  TriggerLiteDispatchHeader,
} from '../../../protocol/lite-topic.ts'
import { RequestCode } from '../../../protocol/request-code.ts'
import { warnOfMissingMasters } from '../../missing-masters.ts'
import { format, localTimeMs } from '../java-format.ts'
import { flag, optional, required, subcommand } from '../subcommand.ts'
import { addressOf, TARGET_NAMES, TARGET_OPTIONS, targetsOf } from '../targets.ts'
import { BROKER, CLUSTER, GROUP, integer, TEXT, TOPIC } from '../value-kinds.ts'

const PARENT = required('p', 'parentTopic', 'the parent topic', TOPIC)
const GROUP_OPTION = required('g', 'group', 'the consumer group', GROUP)
const LAG_COUNT_DEFAULT = 20
const TOPIC_COUNT_MAX = 1000

const BROKER_ROW = '%-30s %-17s %-10s %-14s %-20s %-17s %-15s %-18s %-15s'
const PARENT_ROW = '%-50s %-8s %-14s %-14s %-100s '
const TOPIC_ROW = '%-50s %-14s %-14s %-30s %-12s %-18s '
const CLIENT_ROW = '%-30s %-20s %-30s %-30s '
const OFFSET_ROW = '%-50s %-16s %-16s %-16s %-30s'
const LAG_ROW = '%-6s %-40s %-12s %-30s'

/** The answer of one broker. */
interface Answer<T> {
  readonly brokerName: string
  readonly info: T
}

export const liteTopicCommands = [
  subcommand({
    name: 'getBrokerLiteInfo',
    about: 'Shows how many lite topics brokers have.',
    options: {
      broker: TARGET_OPTIONS.broker,
      cluster: optional('c', 'cluster', 'the masters of this cluster', CLUSTER),
      withDetails: flag('d', 'showDetail', 'with topics and groups'),
    },
    oneOf: TARGET_NAMES,
    ask: async (admin, { withDetails: _, ...target }, context) => {
      const brokers = await targetsOf(admin, target, context, 'masters')
      return Promise.all(
        brokers.map(async (broker) => {
          const { body } = await admin.ask(broker, RequestCode.GET_BROKER_LITE_INFO)
          return { address: addressOf(broker), info: decodeBody(BrokerLiteInfo, body) }
        }),
      )
    },
    text: (brokers, { withDetails }) => [
      format(
        BROKER_ROW,
        '#Broker',
        '#Store Type',
        '#Max LMQ',
        '#Current LMQ',
        '#SubscriptionCount',
        '#OrderInfoCount',
        '#CQTableSize',
        '#OffsetTableSize',
        '#eventMapSize',
      ),
      ...brokers.flatMap(({ address, info }) => {
        const { groupMeta, topicMeta, ...counts } = info
        const row = format(BROKER_ROW, address, ...Object.values(counts))
        if (!withDetails) return [row]
        const [topics, groups] = [topicMeta, groupMeta].map((table) => {
          return JSON.stringify(Object.fromEntries<unknown>(table))
        })
        return [row, `Topic Meta: ${topics}`, `Group Meta: ${groups}`, '']
      }),
    ],
  }),
  subcommand({
    name: 'getParentTopicInfo',
    about: 'Shows the lite topics and groups of a parent topic.',
    options: { parent: PARENT },
    ask: (admin, { parent }) =>
      askBrokersOf(admin, parent, {
        code: RequestCode.GET_PARENT_TOPIC_INFO,
        table: GetParentTopicInfoHeader,
        header: { topic: parent },
        shape: ParentTopicInfo,
      }),
    text: (answers, { parent }) => [
      `Parent Topic Info: [${parent}]`,
      format(PARENT_ROW, '#Broker Name', '#TTL', '#Lite Count', '#LMQ NUM', '#GROUPS'),
      ...answers.map(({ brokerName, info: { groups, liteTopicCount, lmqNum, ttl } }) => {
        return format(PARENT_ROW, brokerName.slice(0, 40), ttl, liteTopicCount, lmqNum, groups)
      }),
    ],
  }),
  subcommand({
    name: 'getLiteTopicInfo',
    about: 'Shows the offsets and clients of a lite topic.',
    options: {
      parent: PARENT,
      liteTopic: required('l', 'liteTopic', 'the lite topic', TEXT),
      withClients: flag('s', 'showClientId', 'with client ids'),
    },
    ask: (admin, { liteTopic, parent }) =>
      askBrokersOf(admin, parent, {
        code: RequestCode.GET_LITE_TOPIC_INFO,
        table: GetLiteTopicInfoHeader,
        header: { parentTopic: parent, liteTopic },
        shape: LiteTopicInfo,
      }),
    text: (answers, { liteTopic, parent, withClients }) => [
      `Lite Topic Info: [${parent}] [${liteTopic}] [%LMQ%$${parent}$${liteTopic}]`,
      format(
        TOPIC_ROW,
        '#Broker Name',
        '#MinOffset',
        '#MaxOffset',
        '#LastUpdate',
        '#Sharding',
        '#SubClientCount',
      ),
      ...answers.flatMap(({ brokerName, info: { shardingToBroker, subscriber, topicOffset } }) => {
        const { lastUpdateTimestamp, maxOffset, minOffset } = topicOffset
        const offsets = [minOffset, maxOffset, timeOr('-', lastUpdateTimestamp)]
        const clients = subscriber.map(({ clientId, group }) => `${clientId}@${group}`)
        const row = [brokerName.slice(0, 40), ...offsets, shardingToBroker, clients.length]
        return [format(TOPIC_ROW, ...row), ...(withClients ? [`[${clients.join(', ')}]`] : [])]
      }),
    ],
  }),
  subcommand({
    name: 'getLiteClientInfo',
    about: 'Shows the lite topics of a client.',
    options: {
      parent: PARENT,
      group: GROUP_OPTION,
      clientId: required('c', 'clientId', 'the client', TEXT),
      withTopics: flag('s', 'showDetail', 'with the names of the lite topics'),
    },
    ask: (admin, { clientId, group, parent }) =>
      askBrokersOf(admin, parent, {
        code: RequestCode.GET_LITE_CLIENT_INFO,
        table: GetLiteClientInfoHeader,
        header: { parentTopic: parent, group, clientId, maxCount: TOPIC_COUNT_MAX },
        shape: LiteClientInfo,
      }),
    text: (answers, { clientId, group, parent, withTopics }) => [
      `Lite Client Info: [${parent}] [${group}] [${clientId}]`,
      format(CLIENT_ROW, '#Broker', '#LiteTopicCount', '#LastAccessTime', '#LastConsumeTime'),
      ...answers.flatMap(({ brokerName, info }) => {
        const { lastAccessTime, lastConsumeTime, liteTopicCount, liteTopicSet } = info
        const count = liteTopicCount > 0 ? liteTopicCount : 'N/A'
        const times = [lastAccessTime, lastConsumeTime].map((time) => timeOr('N/A', time))
        const row = format(CLIENT_ROW, brokerName, count, ...times)
        return withTopics ? [row, `Lite Topics: [${liteTopicSet.join(', ')}]`, ''] : [row]
      }),
    ],
  }),
  subcommand({
    name: 'getLiteGroupInfo',
    about: 'Shows the lag of a group in its lite topics.',
    options: {
      parent: PARENT,
      group: GROUP_OPTION,
      liteTopic: optional('l', 'liteTopic', 'only this lite topic', TEXT),
      count: optional('k', 'topK', 'lite topics of each broker, default 20', integer(1)),
    },
    ask: (admin, { count = LAG_COUNT_DEFAULT, group, liteTopic, parent }) =>
      askBrokersOf(admin, parent, {
        code: RequestCode.GET_LITE_GROUP_INFO,
        table: GetLiteGroupInfoHeader,
        header: { group, liteTopic, topK: count },
        shape: LiteGroupInfo,
      }),
    text: (answers, { group, liteTopic, parent }) => {
      const infos = answers.map(({ info }) => info)
      const times = infos.map(({ earliestUnconsumedTimestamp: time }) => time)
      const earliest = Math.min(systemClock(), ...times.filter((time) => time > 0))
      const secondsAgo = Math.floor((systemClock() - earliest) / SECOND_MS)
      const lag = infos.reduce((sum, { totalLagCount }) => sum + Math.max(0, totalLagCount), 0)
      return [
        `Lite Group Info: [${group}] [${parent}]`,
        ...(liteTopic === undefined ? [] : offsetLines(answers)),
        `Total Lag Count: ${lag}`,
        `Min Unconsumed Timestamp: ${earliest} (${secondsAgo} s ago)`,
        '',
        ...(liteTopic === undefined ? largestLags(infos) : []),
      ]
    },
  }),
  subcommand({
    name: 'triggerLiteDispatch',
    about: 'Makes brokers tell clients about waiting lite messages.',
    options: {
      parent: PARENT,
      group: GROUP_OPTION,
      clientId: optional('c', 'clientId', 'only this client', TEXT),
      broker: optional('b', 'brokerName', 'only this broker', BROKER),
    },
    ask: async (admin, { broker, clientId, group, parent }) => {
      const extFields = encodeHeaderFields(TriggerLiteDispatchHeader, { group, clientId })
      const brokers = (await brokersOf(admin, parent)).filter(({ brokerName }) => {
        return broker === undefined || brokerName === broker
      })
      for (const one of brokers) {
        await admin.ask(one, RequestCode.TRIGGER_LITE_DISPATCH, { extFields })
      }
      return brokers.map(({ brokerName }) => brokerName)
    },
    text: (brokers, { group, parent }) => [
      `Group And Topic Info: [${group}] [${parent}]`,
      '',
      ...brokers.map((brokerName) => format('%-30s %-12s', brokerName, 'dispatched')),
    ],
  }),
]

/** A request to all brokers of a topic. */
interface Question<H extends HeaderTable, T> {
  readonly code: RequestCode
  readonly table: H
  readonly header: HeaderInput<H>
  readonly shape: JsonShape<T>
}

async function askBrokersOf<H extends HeaderTable, T>(
  admin: AdminClient,
  topic: string,
  { code, header, shape, table }: Question<H, T>,
): Promise<readonly Answer<T>[]> {
  const extFields = encodeHeaderFields(table, header)
  return Promise.all(
    (await brokersOf(admin, topic)).map(async (broker) => {
      const { body } = await admin.ask(broker, code, { extFields })
      return { brokerName: broker.brokerName, info: decodeBody(shape, body) }
    }),
  )
}

async function brokersOf(admin: AdminClient, topic: string): Promise<readonly BrokerAddress[]> {
  await warnOfMissingMasters(admin)
  const { brokerDatas } = await admin.topics.route(topic)
  return brokerDatas.flatMap(({ brokerAddrs, brokerName }) => {
    const address = brokerAddrs.get(0) ?? [...brokerAddrs.values()][0]
    return address === undefined ? [] : [{ brokerName, brokerId: 0, address }]
  })
}

type GroupInfo = ReturnType<(typeof LiteGroupInfo)['read']>

function offsetLines(answers: readonly Answer<GroupInfo>[]): readonly string[] {
  const names = ['#Broker Name', '#BrokerOffset', '#ConsumeOffset', '#LagCount', '#LastUpdate']
  const rows = answers.map(({ brokerName, info: { liteTopicOffsetWrapper: offsets } }) => {
    if (offsets === undefined) return format(OFFSET_ROW, brokerName, '-', '-', '-', '-')
    const { brokerOffset, consumerOffset, lastTimestamp } = offsets
    const lag = brokerOffset - consumerOffset
    const time = timeOr('-', lastTimestamp)
    return format(OFFSET_ROW, brokerName, brokerOffset, consumerOffset, lag, time)
  })
  return [format(OFFSET_ROW, ...names), ...rows]
}

function largestLags(infos: readonly GroupInfo[]): readonly string[] {
  const byCount = infos.flatMap(({ lagCountTopK }) => lagCountTopK)
  const byTime = infos.flatMap(({ lagTimestampTopK }) => lagTimestampTopK)
  byCount.sort((left, right) => right.lagCount - left.lagCount)
  byTime.sort((left, right) => {
    return left.earliestUnconsumedTimestamp - right.earliestUnconsumedTimestamp
  })
  const head = format(LAG_ROW, 'NO', 'Lite Topic', 'Lag Count', 'UnconsumedTimestamp')
  const rowsOf = (lags: readonly LiteLag[]): readonly string[] =>
    lags.map(({ earliestUnconsumedTimestamp, lagCount, liteTopic }, at) => {
      return format(LAG_ROW, at + 1, liteTopic, lagCount, timeOr('-', earliestUnconsumedTimestamp))
    })
  const counts = ['------TopK by lag count-----', head, ...rowsOf(byCount)]
  return [...counts, '', '------TopK by lag time------', head, ...rowsOf(byTime)]
}

function timeOr(missing: string, timestampMs: number): string {
  return timestampMs > 0 ? localTimeMs(timestampMs) : missing
}
