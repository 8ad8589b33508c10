import type { AdminClient, GroupProgress } from '../../../client/admin/index.ts'
import { inParallel } from '../../../client/instance/in-parallel.ts'
import { format, localTime } from '../java-format.ts'
import { withoutFailures } from '../reported.ts'
import { type AdminContext, flag, optional, required, subcommand } from '../subcommand.ts'
import { rateOf } from '../traffic.ts'
import { isSpecialTopic } from '../user-tables.ts'
import { BROKER_ADDRESS, integer, TOPIC, TRUE_OR_FALSE } from '../value-kinds.ts'

/** The traffic of a topic, and of one group that consumes it. */
interface TopicTraffic {
  readonly topic: string
  /** Undefined for a topic that nobody consumes. */
  readonly group: string | undefined
  /** Messages that the group has not consumed. */
  readonly lag: number
  readonly inTps: number
  readonly outTps: number
  readonly inCountToday: number
  readonly outCountToday: number
}

const TIMEOUT_DEFAULT_MS = 50_000
const TRAFFIC_ROW = '%-64s  %-64s %12s %11s %11s %14s %14s'
const TRAFFIC_HEAD = format(
  TRAFFIC_ROW,
  '#Topic',
  '#Consumer Group',
  '#Accumulation',
  '#InTPS',
  '#OutTPS',
  '#InMsg24Hour',
  '#OutMsg24Hour',
)
const PROGRESS_ROW = '%-64s  %-64s  %-32s  %-4s  %-20s  %-20s  %-20s  %s'
const PROGRESS_HEAD = format(
  PROGRESS_ROW,
  '#Topic',
  '#Group',
  '#Broker Name',
  '#QID',
  '#Broker Offset',
  '#Consumer Offset',
  '#Diff',
  '#LastTime',
)

export const statisticsCommands = [
  subcommand({
    name: 'statsAll',
    about: 'Shows throughput and lag of each topic and its consumer groups.',
    options: {
      isActiveOnly: flag('a', 'activeTopic', 'only topics with traffic today'),
      topic: optional('t', 'topic', 'only this topic', TOPIC),
    },
    ask: async (admin, { isActiveOnly, topic }, context) => {
      const rows = await trafficOf(admin, topic, context)
      return isActiveOnly ? rows.filter(isActive) : rows
    },
    text: (rows) => [TRAFFIC_HEAD, ...rows.map(trafficRow)],
  }),
  subcommand({
    name: 'brokerConsumeStats',
    about: 'Shows the offsets of all consumer groups on a broker.',
    options: {
      broker: required('b', 'brokerAddr', 'the broker', BROKER_ADDRESS),
      timeoutMs: optional('t', 'timeoutMillis', 'time limit, default 50000', integer(1, 'ms')),
      lagMin: optional('l', 'level', 'only queues with at least this lag', integer(0)),
      isOrdered: optional('o', 'order', 'whether only ordered topics', TRUE_OR_FALSE),
    },
    ask: (admin, { broker, isOrdered, timeoutMs = TIMEOUT_DEFAULT_MS }) =>
      admin.groups.progressOn(broker, { isOrdered: isOrdered === true, timeoutMs }),
    text: (groups, { lagMin = 0 }) => [
      PROGRESS_HEAD,
      ...groups.flatMap((group) => progressRows(group, lagMin)),
      '',
      `Diff Total: ${groups.reduce((sum, { lag }) => sum + lag, 0)}`,
    ],
  }),
]

async function trafficOf(
  admin: AdminClient,
  only: string | undefined,
  context: AdminContext,
): Promise<readonly TopicTraffic[]> {
  const names = (await admin.topics.names()).filter((name) => {
    return only === undefined ? !isSpecialTopic(name) : name === only
  })
  const answers = await withoutFailures(await admin.masters(), context, async (master) => {
    return { master, groups: await admin.groups.progressOn(master) }
  })
  const masters = answers.map(({ master }) => master)
  const progress = answers.flatMap(({ groups }) => groups)
  const rows = await withoutFailures(names, context, async (topic) => {
    const sent = await rateOf(admin, masters, 'TOPIC_PUT_NUMS', topic)
    const base = { topic, inTps: sent.tps, inCountToday: sent.countToday }
    const groups = await admin.topics.groups(topic)
    if (groups.length === 0) {
      const nobody: TopicTraffic = {
        ...base,
        group: undefined,
        lag: 0,
        outTps: 0,
        outCountToday: 0,
      }
      return [nobody]
    }
    return inParallel(groups, async (group): Promise<TopicTraffic> => {
      const got = await rateOf(admin, masters, 'GROUP_GET_NUMS', `${topic}@${group}`)
      const lag = lagIn(progress, group, topic)
      return { ...base, group, lag, outTps: got.tps, outCountToday: got.countToday }
    })
  })
  return rows.flat()
}

/** @param progress of all groups, a part for each broker */
function lagIn(progress: readonly GroupProgress[], group: string, topic: string): number {
  const parts = progress.filter((part) => part.group === group)
  const queues = parts.flatMap((part) => part.queues).filter((queue) => queue.topic === topic)
  const lag = queues.reduce((sum, { brokerOffset, consumerOffset }) => {
    return sum + brokerOffset - consumerOffset
  }, 0)
  return Math.max(0, lag)
}

function isActive({ inCountToday, outCountToday }: TopicTraffic): boolean {
  return inCountToday > 0 || outCountToday > 0
}

function trafficRow(row: TopicTraffic): string {
  const { group, inCountToday, inTps, lag, outCountToday, outTps, topic } = row
  const isConsumed = group !== undefined
  return format(
    TRAFFIC_ROW,
    topic.slice(0, 64),
    (group ?? '').slice(0, 64),
    lag,
    inTps.toFixed(2),
    isConsumed ? outTps.toFixed(2) : '',
    inCountToday,
    isConsumed ? outCountToday : 'NO_CONSUMER',
  )
}

function progressRows({ group, queues }: GroupProgress, lagMin: number): readonly string[] {
  return queues.flatMap((queue) => {
    const { brokerName, brokerOffset, consumerOffset, lastTimestampMs, queueId, topic } = queue
    const lag = brokerOffset - consumerOffset
    if (lag < lagMin || lastTimestampMs <= 0) return []
    const place = [topic.slice(0, 64), group, brokerName.slice(0, 32), queueId]
    const time = localTime(lastTimestampMs)
    return [format(PROGRESS_ROW, ...place, brokerOffset, consumerOffset, lag, time)]
  })
}
