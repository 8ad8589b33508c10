import type {
  AdminClient,
  GroupProgress,
  MessageQueue,
  QueueProgress,
} from '../../../client/admin/index.ts'
import { inParallel } from '../../../client/instance/in-parallel.ts'
import type { ConsumerConnection } from '../../../protocol/connections.ts'
import { groupOfRetryTopic } from '../../../protocol/system-topics.ts'
import { versionName } from '../../../protocol/version-name.ts'
import { warnOfMissingMasters } from '../../missing-masters.ts'
import { groupFields } from '../group-text.ts'
import { format, localTime } from '../java-format.ts'
import { NotFoundError } from '../not-found-error.ts'
import { optional, required, subcommand } from '../subcommand.ts'
import { BROKER_ADDRESS, GROUP, TEXT, TOPIC, TRUE_OR_FALSE } from '../value-kinds.ts'

/** A group in the list of all groups. */
interface GroupSummary {
  readonly group: string
  /** Number of connected consumers. */
  readonly count: number
  /** The lowest version of their clients. */
  readonly version: string | undefined
  readonly consumeType: string | undefined
  readonly messageModel: string | undefined
  readonly consumeTps: number
  readonly lag: number
}

/** Progress of a group, with the address of the consumer of each queue if it is wanted. */
interface ShownProgress extends Omit<GroupProgress, 'queues'> {
  readonly queues: readonly (QueueProgress & { readonly clientIp?: string | undefined })[]
}

const HOW_TO_LIST = 'agena admin consumerProgress lists the groups'
const LIST_ROW = '%-64s  %-6s  %-24s %-5s  %-14s  %-7s  %s'
const LIST_HEAD = format(
  LIST_ROW,
  '#Group',
  '#Count',
  '#Version',
  '#Type',
  '#Model',
  '#TPS',
  '#Diff Total',
)
const QUEUE_ROW = '%-64s  %-32s  %-4s  %-20s  %-20s  '
const QUEUE_HEAD = format(
  QUEUE_ROW,
  '#Topic',
  '#Broker Name',
  '#QID',
  '#Broker Offset',
  '#Consumer Offset',
)
/** The last column of the rows has a blank more in `mqadmin`. */
const LAG_HEAD = format('%-20s %-20s%s', '#Diff', '#Inflight', '#LastTime')
const LAG_ROW = '%-20s %-20s %s'
const CLIENT_ROW = '%-36s %-22s %-10s %s'
const MEMBERS_OPTION = optional('b', 'brokerAddr', 'only those of this broker', BROKER_ADDRESS)

export const groupCommands = [
  subcommand({
    name: 'consumerProgress',
    about: 'Lists consumer groups, or shows the offsets and lag of one per queue.',
    options: {
      group: optional('g', 'groupName', 'this group', GROUP),
      topic: optional('t', 'topicName', 'only this topic', TOPIC),
      withClients: optional('s', 'showClientIP', 'whether to show who consumes', TRUE_OR_FALSE),
      cluster: optional('c', 'cluster', 'has no effect: all brokers are asked', TEXT),
    },
    ask: async (
      admin,
      { group, topic, withClients },
    ): Promise<ShownProgress | readonly GroupSummary[]> => {
      await warnOfMissingMasters(admin)
      return group === undefined
        ? listGroups(admin)
        : progressOf(admin, group, topic, withClients === true)
    },
    text: (value, { withClients }) =>
      'queues' in value
        ? progressLines(value, withClients === true)
        : [LIST_HEAD, ...value.map(summaryRow)],
  }),
  subcommand({
    name: 'consumerConnection',
    about: 'Lists the connected consumers of a group, and its subscriptions.',
    options: {
      group: required('g', 'consumerGroup', 'name of the group', GROUP),
      broker: MEMBERS_OPTION,
    },
    ask: (admin, { broker, group }, { warn }) => membersOf(admin, group, broker, warn),
    text: ({ connectionSet, consumeFromWhere, consumeType, messageModel, subscriptionTable }) => [
      format(CLIENT_ROW, '#ClientId', '#ClientAddr', '#Language', '#Version'),
      ...connectionSet.map(({ clientAddr, clientId, language, version }) =>
        format(CLIENT_ROW, clientId, clientAddr, language, versionName(version)),
      ),
      '',
      'Below is subscription:',
      format('%-20s %s', '#Topic', '#SubExpression'),
      ...[...subscriptionTable.values()].map((one) => format('%-20s %s', one.topic, one.subString)),
      '',
      `ConsumeType: ${consumeType}`,
      `MessageModel: ${messageModel}`,
      `ConsumeFromWhere: ${consumeFromWhere}`,
    ],
  }),
  subcommand({
    name: 'getConsumerConfig',
    about: 'Shows the settings of a consumer group on each broker.',
    options: { group: required('g', 'groupName', 'name of the group', GROUP) },
    ask: async (admin, { group }) => {
      const found = await inParallel(await admin.masters(), async (broker) => {
        const config = (await admin.groups.configs(broker)).get(group)
        return config === undefined ? [] : [{ ...broker, config }]
      })
      if (found.flat().length > 0) return found.flat()
      throw new NotFoundError(`no broker has the group ${group}: ${HOW_TO_LIST}`)
    },
    text: (brokers) =>
      brokers.flatMap(({ brokerName, clusterName, config }) => {
        const line = '='.repeat(29)
        const fields = groupFields(config).map(([name, text]) => {
          return format('%-40s=  %s', name, text === 'null' ? '' : text)
        })
        return [`${line}${clusterName}:${brokerName}${line}`, ...fields]
      }),
  }),
]

/** The connected consumers of a group. @throws {NotFoundError} when there is none */
export async function membersOf(
  admin: AdminClient,
  group: string,
  broker?: string,
  onConflict?: (description: string) => void,
): Promise<ConsumerConnection> {
  const members = await admin.groups.members(group, broker, onConflict)
  if (members !== undefined) return members
  const place = broker === undefined ? '' : ` to ${broker}`
  throw new NotFoundError(`no consumer of the group ${group} is connected${place}: start one`)
}

/** Names of the groups that have consumed: brokers have a topic for the retries of each. */
export async function consumingGroups(admin: AdminClient): Promise<readonly string[]> {
  const [topics, groups] = await Promise.all([admin.topics.names(), admin.groups.names()])
  // Not every retry topic is named after a group: that of POP also contains the topic's name.
  const retrying = new Set(topics.map(groupOfRetryTopic))
  return groups.filter((group) => retrying.has(group))
}

async function listGroups(admin: AdminClient): Promise<readonly GroupSummary[]> {
  const progress = new Map((await admin.groups.allProgress()).map((one) => [one.group, one]))
  return inParallel(await consumingGroups(admin), async (group) => {
    const members = await admin.groups.connections(group)
    const versions = members?.connectionSet.map(({ version }) => version) ?? []
    return {
      group,
      count: versions.length,
      version: versions.length === 0 ? undefined : versionName(Math.min(...versions)),
      consumeType: members?.consumeType,
      messageModel: members?.messageModel,
      consumeTps: progress.get(group)?.consumeTps ?? 0,
      lag: progress.get(group)?.lag ?? 0,
    }
  })
}

async function progressOf(
  admin: AdminClient,
  group: string,
  topic: string | undefined,
  withClients: boolean,
): Promise<ShownProgress> {
  const progress = await admin.groups.progress(group, topic)
  if (progress.queues.length === 0) throw await noProgress(admin, group, topic)
  if (!withClients) return progress
  const members = (await admin.groups.connections(group))?.connectionSet ?? []
  const clientIps = new Map<string, string>()
  await inParallel(members, async ({ clientId }) => {
    const { mqTable } = await admin.groups.runningInfo(group, clientId)
    for (const [queue] of mqTable) clientIps.set(keyOf(queue), clientId.split('@')[0]!)
  })
  const queues = progress.queues.map((queue) => {
    return { ...queue, clientIp: clientIps.get(keyOf(queue)) }
  })
  return { ...progress, queues }
}

async function noProgress(
  admin: AdminClient,
  group: string,
  topic: string | undefined,
): Promise<NotFoundError> {
  const members = await admin.groups.connections(group)
  const advice =
    topic === undefined ? `: ${HOW_TO_LIST}` : ` in ${topic}: omit -t to see its topics`
  return new NotFoundError(
    members?.messageModel === 'BROADCASTING'
      ? `the consumers of ${group} store their offsets locally, because they are broadcasting`
      : `brokers have no offsets of the group ${group}${advice}`,
  )
}

function keyOf({ brokerName, queueId, topic }: MessageQueue): string {
  return `${topic} ${brokerName} ${queueId}`
}

function summaryRow(summary: GroupSummary): string {
  const { consumeTps, consumeType, count, group, lag, messageModel, version } = summary
  const isPull = consumeType === 'CONSUME_ACTIVELY'
  const type = isPull ? 'PULL' : 'PUSH'
  const model = consumeType === 'CONSUME_PASSIVELY' ? messageModel : ''
  const kind = count === 0 ? ['OFFLINE', '', ''] : [version, type, model]
  return format(LIST_ROW, group.slice(0, 64), count, ...kind, Math.trunc(consumeTps), lag)
}

function progressLines(progress: ShownProgress, withClients: boolean): readonly string[] {
  const { consumeTps, inflight, lag, queues } = progress
  return [
    QUEUE_HEAD + (withClients ? format('%-20s ', '#Client IP') : '') + LAG_HEAD,
    ...queues.map((queue) => {
      const { brokerName, brokerOffset, consumerOffset, pullOffset, queueId, topic } = queue
      const place = [topic.slice(0, 64), brokerName.slice(0, 32), queueId]
      const counts = [brokerOffset - consumerOffset, pullOffset - consumerOffset]
      const time = queue.lastTimestampMs === 0 ? 'N/A' : localTime(queue.lastTimestampMs)
      return (
        format(QUEUE_ROW, ...place, brokerOffset, consumerOffset) +
        (withClients ? format('%-20s ', queue.clientIp ?? 'N/A') : '') +
        format(LAG_ROW, ...counts, time)
      )
    }),
    '',
    `Consume TPS: ${consumeTps.toFixed(2)}`,
    `Consume Diff Total: ${lag}`,
    `Consume Inflight Total: ${inflight}`,
    ...queues.flatMap(oldestInFlightLines),
  ]
}

function oldestInFlightLines({ brokerName, pop, queueId, topic }: QueueProgress): string[] {
  if (pop?.oldest === undefined) return []
  const { failedCount, heldMs, invisibleMs } = pop.oldest
  const seconds = (ms: number) => `${Math.ceil(ms / 1000)} s`
  const facts = [
    `offset ${pop.committedOffset}`,
    `popped ${seconds(heldMs)} ago`,
    invisibleMs === 0 ? 'visible again' : `visible in ${seconds(invisibleMs)}`,
    ...(pop.isOrderly ? [`delivery ${failedCount + 1}`, 'blocks its queue'] : []),
  ]
  return [`Oldest In Flight: ${topic} ${brokerName} ${queueId}: ${facts.join(', ')}`]
}
