import { doubleText } from '../../../broker/base/java-text.ts'
import type { AdminClient, MessageQueue } from '../../../client/admin/index.ts'
import { allocateAveragely } from '../../../client/allocation/averagely.ts'
import { TopicRouteData } from '../../../protocol/topic-route.ts'
import { warnOfMissingMasters } from '../../missing-masters.ts'
import { format, localTimeMs, prettyJson } from '../java-format.ts'
import { withoutFailures } from '../reported.ts'
import { type AdminContext, flag, optional, required, subcommand } from '../subcommand.ts'
import { isSpecialTopic } from '../user-tables.ts'
import { NAMES, TOPIC } from '../value-kinds.ts'

const STATUS_ROW = '%-32s  %-4s  %-20s  %-20s    %s'
const STATUS_HEAD = format(
  STATUS_ROW,
  '#Broker Name',
  '#QID',
  '#Min Offset',
  '#Max Offset',
  '#Last Updated',
)
const ROUTE_ROW = '%-45s %-32s %-50s %-10s %-11s %-5s'
const ROUTE_HEAD = format(
  ROUTE_ROW,
  '#ClusterName',
  '#BrokerName',
  '#BrokerAddrs',
  '#ReadQueue',
  '#WriteQueue',
  '#Perm',
)
const ROUTE_LINE = '-'.repeat(158)

const TOPIC_OPTION = required('t', 'topic', 'name of the topic', TOPIC)

/** A topic with its cluster and the groups that consume it. */
interface ListedTopic {
  readonly topic: string
  readonly clusterName?: string
  readonly groups?: readonly string[]
}

export const topicCommands = [
  subcommand({
    name: 'topicList',
    about: 'Lists all topics.',
    options: { withGroups: flag('c', 'clusterModel', 'with clusters and consumer groups') },
    ask: (admin, { withGroups }, context) => listTopics(admin, withGroups, context),
    text: (topics, { withGroups }) => (withGroups ? groupTable(topics) : topics.map(nameOf)),
  }),
  subcommand({
    name: 'topicStatus',
    about: 'Shows the offsets of each queue of a topic.',
    options: {
      topic: TOPIC_OPTION,
      place: optional('c', 'cluster', 'topic or cluster whose brokers are asked', TOPIC),
    },
    ask: async (admin, { place, topic }) => {
      await warnOfMissingMasters(admin)
      return admin.topics.status(topic, place)
    },
    text: ({ putTps, queues }) => [
      STATUS_HEAD,
      ...queues.map(({ brokerName, lastUpdateTimestampMs, maxOffset, minOffset, queueId }) => {
        const time = lastUpdateTimestampMs > 0 ? localTimeMs(lastUpdateTimestampMs) : ''
        return format(STATUS_ROW, brokerName.slice(0, 32), queueId, minOffset, maxOffset, time)
      }),
      '',
      `Topic Put TPS: ${doubleText(putTps)}`,
    ],
  }),
  subcommand({
    name: 'topicRoute',
    about: 'Shows the brokers and queues of a topic.',
    options: { topic: TOPIC_OPTION, isTable: flag('l', 'list', 'as a table') },
    ask: async (admin, { topic }) => TopicRouteData.write(await admin.topics.route(topic)),
    text: (route, { isTable }) =>
      isTable ? routeTable(TopicRouteData.read(route, '')) : prettyJson(route).split('\n'),
  }),
  subcommand({
    name: 'topicClusterList',
    about: 'Lists the clusters of a topic.',
    options: { topic: TOPIC_OPTION },
    ask: (admin, { topic }) => clustersOf(admin, topic),
    text: (clusters) => clusters,
  }),
  subcommand({
    name: 'allocateMQ',
    about: 'Shows which queues the members of a group would get.',
    options: {
      topic: TOPIC_OPTION,
      members: required('i', 'ipList', 'client ids or addresses of the members', NAMES),
    },
    ask: async (admin, { members, topic }) => {
      const { queues } = await admin.topics.status(topic)
      const clientIds = [...members].sort()
      const shares = clientIds.map((clientId) => {
        const division = { group: '', clientId, clientIds, queues }
        return [clientId, allocateAveragely.allocate(division).map(queueOnly)] as const
      })
      return { result: Object.fromEntries(shares) }
    },
    text: (shares) => [JSON.stringify(shares)],
  }),
]

function nameOf({ topic }: ListedTopic): string {
  return topic
}

function queueOnly({ brokerName, queueId, topic }: MessageQueue): MessageQueue {
  return { brokerName, queueId, topic }
}

async function listTopics(
  admin: AdminClient,
  withGroups: boolean,
  context: AdminContext,
): Promise<readonly ListedTopic[]> {
  const names = await admin.topics.names()
  if (!withGroups) return names.map((topic) => ({ topic }))
  const ordinary = names.filter((name) => !isSpecialTopic(name))
  return withoutFailures(ordinary, context, async (topic) => {
    const [clusterName = ''] = await clustersOf(admin, topic)
    return { topic, clusterName, groups: await admin.topics.groups(topic) }
  })
}

async function clustersOf(admin: AdminClient, topic: string): Promise<readonly string[]> {
  const { brokerDatas } = await admin.topics.route(topic)
  return [...new Set(brokerDatas.map(({ cluster }) => cluster))]
}

function groupTable(topics: readonly ListedTopic[]): readonly string[] {
  const rows = topics.flatMap(({ clusterName = '', groups = [], topic }) =>
    (groups.length > 0 ? groups : ['']).map((group) => {
      const names = [clusterName.slice(0, 20), topic.slice(0, 64), group.slice(0, 64)]
      return format('%-20s  %-64s  %-64s', ...names)
    }),
  )
  return [format('%-20s  %-48s  %-48s', '#Cluster Name', '#Topic', '#Consumer Group'), ...rows]
}

function routeTable({ brokerDatas, queueDatas }: TopicRouteData): readonly string[] {
  const brokers = brokerDatas.toSorted((left, right) => {
    return left.brokerName < right.brokerName ? -1 : 1
  })
  const rows = brokers.map(({ brokerAddrs, brokerName, cluster }) => {
    const queues = queueDatas.find((data) => data.brokerName === brokerName)
    const counts = [queues?.readQueueNums ?? 0, queues?.writeQueueNums ?? 0, queues?.perm ?? 0]
    return format(ROUTE_ROW, cluster, brokerName, brokerAddrs, ...counts)
  })
  const sum = (name: 'readQueueNums' | 'writeQueueNums'): number => {
    return queueDatas.reduce((total, queues) => total + queues[name], 0)
  }
  const brokerCount = new Set(queueDatas.map(({ brokerName }) => brokerName)).size
  const totals = [brokerCount, '', sum('readQueueNums'), sum('writeQueueNums'), '']
  return [ROUTE_HEAD, ...rows, ROUTE_LINE, format(ROUTE_ROW, 'Total:', ...totals)]
}
