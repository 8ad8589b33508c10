/** The content of the file that `mqadmin exportMetrics` writes. */

import type { AdminClient, BrokerTarget } from '../../client/admin/index.ts'
import { inParallel } from '../../client/instance/in-parallel.ts'
import { versionName } from '../../protocol/version-name.ts'
import { REMOTING_VERSION } from '../../remoting/remoting-command.ts'
import { rateOf } from './traffic.ts'
import { userGroupsOf, userTopicsOf } from './user-tables.ts'

const HALF_TOPIC = 'RMQ_SYS_TRANS_HALF_TOPIC'
const DELAY_TOPIC = 'SCHEDULE_TOPIC_XXXX'

/** Rates and sizes of each master of a cluster, and their sums. */
export async function clusterMetrics(admin: AdminClient, cluster: string): Promise<object> {
  const brokers = await admin.brokers.inCluster(cluster)
  const masters = brokers.filter(({ brokerId }) => brokerId === 0)
  const reports = await Promise.all(masters.map((broker) => reportOf(admin, broker)))
  const sum = (read: (report: Report) => number): number => {
    return reports.reduce((total, report) => total + read(report), 0)
  }
  const names = masters.map(({ brokerName }, at) => [brokerName, reports[at]!] as const)
  return {
    evaluateReport: Object.fromEntries(names),
    totalData: {
      totalTps: {
        totalNormalInTps: sum(({ runtimeQuota }) => runtimeQuota.tps.normalInTps),
        totalNormalOutTps: sum(({ runtimeQuota }) => runtimeQuota.tps.normalOutTps),
        totalTransInTps: sum(({ runtimeQuota }) => runtimeQuota.tps.transInTps),
        totalScheduleInTps: sum(({ runtimeQuota }) => runtimeQuota.tps.scheduleInTps),
      },
      totalOneDayNum: {
        normalOneDayInNum: sum(({ runtimeQuota }) => runtimeQuota.oneDayNum.normalOneDayInNum),
        normalOneDayOutNum: sum(({ runtimeQuota }) => runtimeQuota.oneDayNum.normalOneDayOutNum),
        transOneDayInNum: sum(({ runtimeQuota }) => runtimeQuota.oneDayNum.transOneDayInNum),
        scheduleOneDayInNum: sum(({ runtimeQuota }) => runtimeQuota.oneDayNum.scheduleOneDayInNum),
      },
    },
  }
}

type Report = Awaited<ReturnType<typeof reportOf>>

async function reportOf(admin: AdminClient, broker: BrokerTarget) {
  const [runtime, config, topics, groups] = await Promise.all([
    admin.brokers.runtime(broker),
    admin.brokers.config(broker),
    userTopicsOf(admin, broker, false),
    userGroupsOf(admin, broker),
  ])
  const number = (name: string): number => Number.parseFloat(runtime.get(name) ?? '') || 0
  const halves = await rateOf(admin, [broker], 'TOPIC_PUT_NUMS', HALF_TOPIC)
  const delayed = await rateOf(admin, [broker], 'TOPIC_PUT_NUMS', DELAY_TOPIC)
  const yesterday = (kind: string): number => {
    return number(`msg${kind}TotalTodayMorning`) - number(`msg${kind}TotalYesterdayMorning`)
  }
  return {
    runtimeEnv: {
      cpuNum: config.get('clientCallbackExecutorThreads'),
      totalMemKBytes: runtime.get('totalMemKBytes'),
    },
    runtimeQuota: {
      diskRatio: {
        commitLogDiskRatio: runtime.get('commitLogDiskRatio'),
        consumeQueueDiskRatio: runtime.get('consumeQueueDiskRatio'),
      },
      tps: {
        normalInTps: number('putTps'),
        normalOutTps: number('getTransferredTps'),
        transInTps: halves.tps,
        scheduleInTps: delayed.tps,
      },
      oneDayNum: {
        normalOneDayInNum: yesterday('Put'),
        normalOneDayOutNum: yesterday('Get'),
        transOneDayInNum: halves.countToday,
        scheduleOneDayInNum: delayed.countToday,
      },
      messageAverageSize: runtime.get('putMessageAverageSize'),
      topicSize: topics.size,
      groupSize: groups.size,
    },
    runtimeVersion: {
      rocketmqVersion: versionName(REMOTING_VERSION),
      clientInfo: await clientsOf(admin, broker, [...groups.keys()]),
    },
  }
}

/** Languages and versions of the connected consumers. */
async function clientsOf(
  admin: AdminClient,
  broker: BrokerTarget,
  groups: readonly string[],
): Promise<readonly string[]> {
  const connections = await inParallel(groups, (group) => admin.groups.connections(group, broker))
  const clients = connections.flatMap((found) => found?.connectionSet ?? [])
  return [...new Set(clients.map(({ language, version }) => `${language}%${versionName(version)}`))]
}
