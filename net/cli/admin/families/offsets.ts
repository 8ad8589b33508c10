import { describeError } from '../../../../engine/base/errors.ts'
import { systemClock } from '../../../../engine/base/real-timers.ts'
import { isRefusal } from '../../../client/admin/admin-calls.ts'
import {
  type AdminClient,
  ClientError,
  type OffsetReset,
  type ResetQueue,
} from '../../../client/admin/index.ts'
import { offsetAtTime } from '../../../client/admin/queue-positions.ts'
import { shellWord } from '../../../console/text/shell-word.ts'
import { ResponseCode } from '../../../protocol/response-code.ts'
import { format } from '../java-format.ts'
import { optional, required, subcommand, type ValueKind } from '../subcommand.ts'
import { UsageError } from '../usage-error.ts'
import {
  BROKER_ADDRESS,
  type GivenTime,
  GROUP,
  integer,
  TEXT,
  TIME,
  TOPIC,
  TRUE_OR_FALSE,
} from '../value-kinds.ts'

/** One queue whose offset was set. */
interface SetQueue {
  readonly queueId: number
  readonly broker: string
  readonly offset: number
}

const RESET_ROW = '%-40s  %-40s  %-40s'
const RESET_HEAD = format(RESET_ROW, '#brokerName', '#queueId', '#offset')
const OFFLINE_ROW = '%-20s  %-20s  %-20s  %-20s  %-20s  %-20s'
/** The end of each queue. */
const END_MS = -1

/** As {@link TIME}, with -1 for the end of each queue. */
const RESET_TIME: ValueKind<GivenTime> = {
  ...TIME,
  read: (text) => (text === String(END_MS) ? { text, timestampMs: END_MS } : TIME.read(text)),
}
const RESET_OPTIONS = {
  group: required('g', 'group', 'name of the group', GROUP),
  topic: required('t', 'topic', 'name of the topic', TOPIC),
  isForced: optional('f', 'force', 'false: old brokers move offsets only back', TRUE_OR_FALSE),
  place: optional('c', 'cluster', 'topic or cluster whose brokers are asked', TOPIC),
} as const

export const offsetCommands = [
  subcommand({
    name: 'resetOffsetByTime',
    about: 'Resets the offsets of a group to a time, to replay or skip messages.',
    options: {
      ...RESET_OPTIONS,
      time: optional('s', 'timestamp', 'now, -1h, 2026-01-31#12:00 or ms since 1970', RESET_TIME),
      broker: optional('b', 'broker', 'broker of a single queue', BROKER_ADDRESS),
      queueId: optional('q', 'queue', 'number of this queue', integer(0)),
      offset: optional('o', 'offset', 'its offset, instead of the time', integer(0)),
    },
    ask: async (
      admin,
      { broker, offset, queueId, time, ...reset },
    ): Promise<SetQueue | readonly ResetQueue[]> => {
      if (broker !== undefined && queueId !== undefined) {
        const queue = { ...reset, broker, queueId, offset }
        return inGroup(admin, reset, setQueue(admin, queue, time))
      }
      if ((broker ?? queueId ?? offset) !== undefined) {
        throw new UsageError('a single queue needs both -b, --broker and -q, --queue')
      }
      return inGroup(admin, reset, admin.offsets.reset({ ...reset, timestampMs: timeOf(time) }))
    },
    text: (value, { group, isForced = true, time, topic }) => {
      const times = time && `timestamp(string)[${time.text}], timestamp(long)[${time.timestampMs}]`
      if ('offset' in value) {
        const { broker, offset, queueId } = value
        const place = `group[${group}], topic[${topic}], queueId[${queueId}], broker[${broker}]`
        const target = times ?? `offset[${offset}]`
        const first = `start reset consumer offset by specified, ${place}, ${target}`
        return [first, `reset consumer offset to ${offset}`]
      }
      const place = `topic[${topic}], force[${isForced}], ${times}`
      return isOffline(value)
        ? [
            `reset consumer offset by specified consumerGroup[${group}], ${place}`,
            ...offlineTable(value, '#resetOffset'),
          ]
        : [`start reset consumer offset by specified, group[${group}], ${place}`, ...table(value)]
    },
  }),
  subcommand({
    name: 'skipAccumulatedMessage',
    about: 'Skips the backlog of a group: resets its offsets to the latest.',
    options: RESET_OPTIONS,
    ask: (admin, reset) =>
      inGroup(admin, reset, admin.offsets.reset({ ...reset, timestampMs: END_MS })),
    text: (queues) => (isOffline(queues) ? offlineTable(queues, '#rollbackOffset') : table(queues)),
  }),
  subcommand({
    name: 'cloneGroupOffset',
    about: 'Copies the offsets of one group to another.',
    options: {
      source: required('s', 'srcGroup', 'group to copy the offsets of', GROUP),
      target: required('d', 'destGroup', 'group that gets them', GROUP),
      topic: required('t', 'topic', 'name of the topic', TOPIC),
      isOffline: optional('o', 'offline', 'has no effect', TEXT),
    },
    ask: (admin, { source, target, topic }) =>
      inGroup(admin, { group: target, topic }, admin.offsets.clone(source, target, topic)),
    text: (_, { source, target, topic }) => [
      `clone group offset success. srcGroup[${source}], destGroup=[${target}], topic[${topic}]`,
    ],
  }),
]

/**
 * Names the command that creates a missing group. A reset does not create it: after a typing
 * mistake, it would seem to succeed, and the offsets of that group would hold back retention.
 */
async function inGroup<T>(
  admin: AdminClient,
  { group, place, topic }: Pick<OffsetReset, 'group' | 'place' | 'topic'>,
  change: Promise<T>,
): Promise<T> {
  try {
    return await change
  } catch (error) {
    if (!isRefusal(error, ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST)) throw error
    const { brokerDatas } = await admin.topics.route(place ?? topic)
    const names = shellWord(admin.nameServers.addresses.join(';'))
    const commands = [...new Set(brokerDatas.map(({ cluster }) => cluster))].map(
      (cluster) =>
        `agena admin updateSubGroup -n ${names} -c ${shellWord(cluster)} -g ${shellWord(group)}`,
    )
    const advice = `if it is new, run "${commands.join(' && ')}" and repeat this`
    throw new ClientError('CLIENT_REQUEST_REFUSED', `${describeError(error)}: ${advice}`)
  }
}

async function setQueue(
  admin: AdminClient,
  queue: Pick<OffsetReset, 'group' | 'topic'> & {
    readonly broker: string
    readonly queueId: number
    readonly offset: number | undefined
  },
  time: GivenTime | undefined,
): Promise<SetQueue> {
  const { broker, group, queueId, topic } = queue
  const timeMs = () => (timeOf(time) === END_MS ? systemClock() : timeOf(time))
  const offset = queue.offset ?? (await offsetAtTime(admin, broker, queue, timeMs()))
  await admin.offsets.set(broker, group, { topic, queueId }, offset)
  return { broker, queueId, offset }
}

function timeOf(time: GivenTime | undefined): number {
  if (time !== undefined) return time.timestampMs
  throw new UsageError('-s, --timestamp is required, unless -b, -q and -o name an offset')
}

function isOffline(queues: readonly ResetQueue[]): boolean {
  return queues.some(({ before }) => before !== undefined)
}

function table(queues: readonly ResetQueue[]): readonly string[] {
  const rows = queues.map(({ brokerName, offset, queueId }) => {
    return format(RESET_ROW, brokerName.slice(0, 32), queueId, offset)
  })
  return [RESET_HEAD, ...rows]
}

/** The table for a group without connected consumers, whose last column has several names. */
function offlineTable(queues: readonly ResetQueue[], last: string): readonly string[] {
  const names = ['#brokerName', '#queueId', '#brokerOffset', '#consumerOffset', '#timestampOffset']
  const rows = queues.map(({ before, brokerName, offset, queueId }) => {
    const offsets = [before?.brokerOffset, before?.consumerOffset, before?.timestampOffset]
    return format(OFFLINE_ROW, brokerName.slice(0, 32), queueId, ...offsets, offset)
  })
  return [format(OFFLINE_ROW, ...names, last), ...rows]
}
