import { systemClock } from '../../../../engine/base/real-timers.ts'
import { HOUR_MS } from '../../../../engine/base/units.ts'
import type { AdminClient, ClusterBroker } from '../../../client/admin/index.ts'
import { format } from '../java-format.ts'
import { repeated } from '../repeated.ts'
import { type AdminContext, flag, optional, subcommand } from '../subcommand.ts'
import { CLUSTER, integer } from '../value-kinds.ts'

/** A broker and its state; without state when it did not answer. */
interface BrokerState extends ClusterBroker {
  readonly runtime: ReadonlyMap<string, string> | undefined
}

const PER_TEN_THOUSAND = 10_000

const BASE_ROW = '%-22s  %-22s  %-4s  %-22s %-16s  %16s  %30s  %-22s  %-11s  %-12s  %-8s  %-10s'
const BASE_HEAD = format(
  BASE_ROW,
  '#Cluster Name',
  '#Broker Name',
  '#BID',
  '#Addr',
  '#Version',
  '#InTPS(LOAD)',
  '#OutTPS(LOAD)',
  '#Timer(Progress)',
  '#PCWait(ms)',
  '#Hour',
  '#SPACE',
  '#ACTIVATED',
)
const TOTALS_ROW = '%-16s  %-32s %14s %14s %14s %14s'
const TOTALS_HEAD = format(
  TOTALS_ROW,
  '#Cluster Name',
  '#Broker Name',
  '#InTotalYest',
  '#OutTotalYest',
  '#InTotalToday',
  '#OutTotalToday',
)

export const clusterCommands = [
  subcommand({
    name: 'clusterList',
    about: 'Lists brokers with their throughput, disk usage and age of data.',
    options: {
      moreStats: flag('m', 'moreStats', 'messages of yesterday and today instead'),
      interval: optional('i', 'interval', 'print again after this many seconds', integer(1)),
      cluster: optional('c', 'clusterName', 'only this cluster', CLUSTER),
    },
    ask: (admin, { cluster, interval }, context) =>
      repeated(interval, () => brokerStates(admin, cluster, context)),
    text: (brokers, { moreStats }) =>
      moreStats
        ? [TOTALS_HEAD, ...brokers.map(totalsRow)]
        : [BASE_HEAD, ...brokers.map((broker) => baseRow(broker))],
  }),
]

async function brokerStates(
  admin: AdminClient,
  cluster: string | undefined,
  { report }: AdminContext,
): Promise<readonly BrokerState[]> {
  const brokers = await (cluster === undefined
    ? admin.brokers.list()
    : admin.brokers.inCluster(cluster))
  const stateOf = async (broker: ClusterBroker): Promise<BrokerState> => {
    try {
      return { ...broker, runtime: await admin.brokers.runtime(broker) }
    } catch (error) {
      report(error)
      return { ...broker, runtime: undefined }
    }
  }
  return Promise.all(brokers.map(stateOf))
}

function baseRow({ address, brokerId, brokerName, clusterName, runtime }: BrokerState): string {
  const text = (name: string, missing = ''): string => runtime?.get(name) ?? missing
  const number = (name: string): number => Number.parseFloat(text(name, '0')) || 0
  const load = (kind: string, missing = ''): string => {
    const wait = text(`${kind}ThreadPoolQueueHeadWaitTimeMills`, missing)
    return `${text(`${kind}ThreadPoolQueueSize`, missing)},${wait}ms`
  }
  const earliestMs = number('earliestMessageTimeStamp')
  const hours = text('earliestMessageTimeStamp') === '' ? 0 : (systemClock() - earliestMs) / HOUR_MS
  const timer = format(
    '%d-%d(%.1fw, %.1f, %.1f)',
    number('timerReadBehind'),
    number('timerOffsetBehind'),
    number('timerCongestNum') / PER_TEN_THOUSAND,
    number('timerEnqueueTps'),
    number('timerDequeueTps'),
  )
  // The columns of the head and the rows differ in `mqadmin`.
  return format(
    BASE_ROW.replace('%-11s', '%11s').replace('%-10s', '%10s'),
    clusterName,
    brokerName,
    brokerId,
    address,
    text('brokerVersionDesc'),
    format('%9.2f(%s)', number('putTps'), load('send')),
    format('%9.2f(%s|%s)', number('getTransferredTps'), load('pull'), load('ack', 'N')),
    timer,
    text('pageCacheLockTimeMills'),
    hours.toFixed(2),
    number('commitLogDiskRatio').toFixed(4),
    text('brokerActive') === 'true',
  )
}

function totalsRow({ brokerName, clusterName, runtime }: BrokerState): string {
  const total = (name: string): number => Number(runtime?.get(name) ?? 0)
  const put = ['YesterdayMorning', 'TodayMorning', 'TodayNow'].map((at) =>
    total(`msgPutTotal${at}`),
  )
  const got = ['YesterdayMorning', 'TodayMorning', 'TodayNow'].map((at) =>
    total(`msgGetTotal${at}`),
  )
  const yesterday = [put[1]! - put[0]!, got[1]! - got[0]!]
  const today = [put[2]! - put[1]!, got[2]! - got[1]!]
  return format(TOTALS_ROW, clusterName, brokerName, ...yesterday, ...today)
}
