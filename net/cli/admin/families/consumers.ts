/** Subcommands that ask connected consumers, once or again and again. */
import { systemClock } from '../../../../engine/base/real-timers.ts'
import type { AdminClient } from '../../../client/admin/index.ts'
import { inParallel } from '../../../client/instance/in-parallel.ts'
import type { ConsumerRunningInfo } from '../../../protocol/consumer-running-info.ts'
import { compareText } from '../../../protocol/message-queue.ts'
import { versionName } from '../../../protocol/version-name.ts'
import { format } from '../java-format.ts'
import { writeOutput } from '../output-file.ts'
import { repeated } from '../repeated.ts'
import { haveSameSubscription, runningInfoLines, stuckQueues } from '../running-info.ts'
import { type AdminContext, flag, optional, required, subcommand } from '../subcommand.ts'
import { BROKER_ADDRESS, GROUP, TEXT } from '../value-kinds.ts'
import { consumingGroups, membersOf } from './groups.ts'

/** A connected consumer and what it told. */
interface Member {
  readonly clientId: string
  readonly version: string
  readonly info: ConsumerRunningInfo
  /** File with its answer; undefined with `--json`. */
  readonly path?: string | undefined
}

/** Messages of a topic that a group has not consumed. */
interface Backlog {
  readonly group: string
  readonly topic: string
  readonly lag: number
  /** The largest number in one queue. */
  readonly queueLagMax: number
  /** Time between the last consumed message and the newest one. */
  readonly delayMs: number
}

/** A round of `startMonitoring`. */
interface Round {
  readonly backlogs: readonly Backlog[]
  /** Groups whose consumers subscribe differently. */
  readonly differing: readonly string[]
  /** Queues in which consumers seem to hang. */
  readonly stuck: readonly { readonly group: string; readonly problem: string }[]
}

const MEMBER_ROW = '%-10s %-40s %-20s %s'
const ROUND_SECONDS = 60

export const consumerCommands = [
  subcommand({
    name: 'consumerStatus',
    about: 'Shows the queues, offsets and throughput of the consumers of a group.',
    options: {
      group: required('g', 'consumerGroup', 'name of the group', GROUP),
      clientId: optional('i', 'clientId', 'only this consumer, without files', TEXT),
      broker: optional('b', 'brokerAddr', 'only those of this broker', BROKER_ADDRESS),
      stacks: flag('s', 'jstack', 'with thread dumps'),
    },
    ask: async (admin, { broker, clientId, group, stacks }, context) => {
      if (clientId !== undefined) return admin.groups.runningInfo(group, clientId, { stacks })
      const members = await askMembers(admin, { group, broker, stacks }, context)
      return context.isJson ? members : withFiles(members)
    },
    text: (value) => ('properties' in value ? runningInfoLines(value) : memberLines(value)),
  }),
  subcommand({
    name: 'startMonitoring',
    about: 'Reports once a minute the consumer lag of groups, and stalled consumers.',
    options: {},
    ask: (admin, _, context) => repeated(ROUND_SECONDS, () => checkGroups(admin, context)),
    text: ({ backlogs, differing, stuck }) => [
      `[MONITOR] ${'='.repeat(41)}beginRound`,
      ...backlogs.map((backlog) => `[MONITOR] reportUndoneMsgs: ${backlogText(backlog)}`),
      ...differing.map((group) => notice(group, 'Subscription different')),
      ...stuck.map(({ group, problem }) => notice(group, problem)),
      `[MONITOR] ${'='.repeat(41)}endRound`,
    ],
  }),
]

async function askMembers(
  admin: AdminClient,
  asked: { readonly group: string; readonly broker?: string | undefined; readonly stacks: boolean },
  { report }: AdminContext,
): Promise<readonly Member[]> {
  const { broker, group, stacks } = asked
  const { connectionSet } = await membersOf(admin, group, broker)
  const members = await inParallel(connectionSet, async ({ clientId, version }) => {
    try {
      const info = await admin.groups.runningInfo(group, clientId, { stacks })
      return [{ clientId, version: versionName(version), info }]
    } catch (error) {
      report(error)
      return []
    }
  })
  return members.flat().sort((left, right) => compareText(left.clientId, right.clientId))
}

/** Writes the answer of each consumer to a file, in a new folder here. */
function withFiles(members: readonly Member[]): Promise<readonly Member[]> {
  const folder = String(systemClock())
  return inParallel(members, async (member) => {
    const text = `${runningInfoLines(member.info).join('\n')}\n`
    return { ...member, path: await writeOutput(folder, member.clientId, text) }
  })
}

function memberLines(members: readonly Member[]): readonly string[] {
  const rows = members.map(({ clientId, path, version }, at) => {
    return format(MEMBER_ROW, at + 1, clientId, version, path)
  })
  const isSame = haveSameSubscription(members.map(({ info }) => info))
  const verdict = isSame
    ? [
        'Same subscription in the same group of consumer',
        '',
        'Rebalance OK',
        ...members.flatMap(({ clientId, info }) => stuckQueues(clientId, info)),
      ]
    : ['WARN: Different subscription in the same group of consumer!!!']
  return [
    format(MEMBER_ROW, '#Index', '#ClientId', '#Version', '#ConsumerRunningInfoFile'),
    ...rows,
    ...(members.length === 0 ? [] : ['', '', ...verdict]),
  ]
}

async function checkGroups(admin: AdminClient, context: AdminContext): Promise<Round> {
  const groups = await consumingGroups(admin)
  const rounds = await inParallel(groups, async (group): Promise<Round> => {
    const nothing = { backlogs: [], differing: [], stuck: [] }
    try {
      if ((await admin.groups.connections(group)) === undefined) return nothing
      const members = await askMembers(admin, { group, stacks: false }, context)
      const isSame = haveSameSubscription(members.map(({ info }) => info))
      const problems = members.flatMap(({ clientId, info }) => stuckQueues(clientId, info))
      return {
        backlogs: await backlogsOf(admin, group),
        differing: isSame ? [] : [group],
        stuck: problems.map((problem) => ({ group, problem })),
      }
    } catch (error) {
      // The next round may succeed.
      context.report(error)
      return nothing
    }
  })
  return {
    backlogs: rounds.flatMap(({ backlogs }) => backlogs),
    differing: rounds.flatMap(({ differing }) => differing),
    stuck: rounds.flatMap(({ stuck }) => stuck),
  }
}

async function backlogsOf(admin: AdminClient, group: string): Promise<readonly Backlog[]> {
  const { queues } = await admin.groups.progress(group)
  const topics = [...new Set(queues.map(({ topic }) => topic))]
  return inParallel(topics, async (topic) => {
    const newest = new Map(
      (await admin.topics.status(topic)).queues.map(
        ({ brokerName, lastUpdateTimestampMs, queueId }) => {
          return [`${brokerName} ${queueId}`, lastUpdateTimestampMs] as const
        },
      ),
    )
    const own = queues.filter((queue) => queue.topic === topic)
    const lags = own.map(({ brokerOffset, consumerOffset }) => {
      return Math.max(0, brokerOffset - consumerOffset)
    })
    const delays = own.map(({ brokerName, lastTimestampMs, queueId }) => {
      const newestMs = newest.get(`${brokerName} ${queueId}`) ?? 0
      return lastTimestampMs === 0 ? 0 : newestMs - lastTimestampMs
    })
    const lag = lags.reduce((sum, one) => sum + one, 0)
    const delayMs = Math.max(0, ...delays)
    return { group, topic, lag, queueLagMax: Math.max(0, ...lags), delayMs }
  })
}

/** Java: UndoneMsgs.toString. */
function backlogText({ delayMs, group, lag, queueLagMax, topic }: Backlog): string {
  const place = `consumerGroup=${group}, topic=${topic}`
  const counts = `undoneMsgsTotal=${lag}, undoneMsgsSingleMQ=${queueLagMax}`
  return `UndoneMsgs [${place}, ${counts}, undoneMsgsDelayTimeMills=${delayMs}]`
}

function notice(group: string, problem: string): string {
  return `[MONITOR]  [NOTIFY] reportConsumerRunningInfo: ConsumerGroup: ${group}, ${problem}`
}
