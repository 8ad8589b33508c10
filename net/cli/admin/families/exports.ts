import { mkdir, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { systemClock } from '../../../../engine/base/real-timers.ts'
import type { AdminClient, BrokerTarget } from '../../../client/admin/index.ts'
import { SubscriptionGroupConfig } from '../../../protocol/subscription-group.ts'
import { TopicConfig } from '../../../protocol/topic-config.ts'
import { clusterMetrics } from '../cluster-metrics.ts'
import { flag, optional, required, subcommand } from '../subcommand.ts'
import { TARGET_NAMES, TARGET_OPTIONS, targetsOf } from '../targets.ts'
import { userGroupsOf, userTopicsOf } from '../user-tables.ts'
import { CLUSTER, PATH } from '../value-kinds.ts'

/** The file that an export was written to. */
interface Exported {
  readonly path: string
}

/** Settings that show how a cluster is built. */
const EXPORTED_SETTINGS = [
  'brokerClusterName',
  'brokerId',
  'brokerName',
  'brokerRole',
  'fileReservedTime',
  'filterServerNums',
  'flushDiskType',
  'maxMessageSize',
  'messageDelayLevel',
  'msgTraceTopicName',
  'slaveReadEnable',
  'traceOn',
  'traceTopicEnable',
  'useTLS',
  'autoCreateTopicEnable',
  'autoCreateSubscriptionGroup',
]
const FOLDER = optional(
  'f',
  'filePath',
  'folder to write to, default rocketmq/export in /tmp',
  PATH,
)
const CLUSTER_OPTION = required('c', 'clusterName', 'the cluster', CLUSTER)

export const exportCommands = [
  subcommand({
    name: 'exportMetadata',
    about: 'Writes the settings of topics and groups to a file.',
    options: {
      ...TARGET_OPTIONS,
      folder: FOLDER,
      isTopicsOnly: flag('t', 'topic', 'only topics'),
      isGroupsOnly: flag('g', 'subscriptionGroup', 'only groups'),
      withSpecial: flag('s', 'specialTopic', 'topics for retries and dead letters, too'),
    },
    someOf: TARGET_NAMES,
    ask: async (admin, options, context) => {
      const { folder, isGroupsOnly, isTopicsOnly, withSpecial, ...target } = options
      const brokers = await targetsOf(admin, target, context, 'masters')
      const topics = isTopicsOnly || !isGroupsOnly
      const groups = isGroupsOnly || !isTopicsOnly
      const tables = {
        ...(topics ? { topicConfigTable: await topicTable(admin, brokers, withSpecial) } : {}),
        ...(groups ? { subscriptionGroupTable: await groupTable(admin, brokers) } : {}),
      }
      const name = isTopicsOnly ? 'topic' : isGroupsOnly ? 'subscriptionGroup' : 'metadata'
      return write(folder, `${name}.json`, { ...tables, exportTime: systemClock() })
    },
    text: exportedLine,
  }),
  subcommand({
    name: 'exportConfigs',
    about: 'Writes the main settings of all masters to a file.',
    options: { cluster: CLUSTER_OPTION, folder: FOLDER },
    ask: async (admin, { cluster, folder }) => {
      const brokers = await admin.brokers.inCluster(cluster)
      const masters = brokers.filter(({ brokerId }) => brokerId === 0)
      const configs = await Promise.all(masters.map((broker) => admin.brokers.config(broker)))
      const chosen = configs.map((config) => {
        const settings = [...config].filter(([name]) => EXPORTED_SETTINGS.includes(name))
        return [config.get('brokerName') ?? '', Object.fromEntries(settings)] as const
      })
      const clusterScale = {
        namesrvSize: (await admin.nameServers.list()).length,
        masterBrokerSize: masters.length,
        slaveBrokerSize: brokers.length - masters.length,
      }
      const content = { brokerConfigs: Object.fromEntries(chosen), clusterScale }
      return write(folder, 'configs.json', content)
    },
    text: exportedLine,
  }),
  subcommand({
    name: 'exportMetrics',
    about: 'Writes throughput, sizes and client versions of all masters to a file.',
    options: { cluster: CLUSTER_OPTION, folder: FOLDER },
    ask: async (admin, { cluster, folder }) =>
      write(folder, 'metrics.json', await clusterMetrics(admin, cluster)),
    text: exportedLine,
  }),
]

function exportedLine({ path }: Exported): readonly string[] {
  return [`export ${path} success`]
}

async function write(
  folder = join(tmpdir(), 'rocketmq', 'export'),
  name: string,
  content: object,
): Promise<Exported> {
  const path = join(folder, name)
  await mkdir(dirname(path), { recursive: true })
  await writeFile(path, `${JSON.stringify(content, undefined, 2)}\n`)
  return { path }
}

/** The topics of all brokers by name, with the sums of their queues. */
async function topicTable(
  admin: AdminClient,
  brokers: readonly BrokerTarget[],
  withSpecial: boolean,
): Promise<object> {
  const table = new Map<string, TopicConfig>()
  for (const broker of brokers) {
    for (const [name, config] of await userTopicsOf(admin, broker, withSpecial)) {
      const { readQueueNums = 0, writeQueueNums = 0 } = table.get(name) ?? {}
      table.set(name, {
        ...config,
        readQueueNums: config.readQueueNums + readQueueNums,
        writeQueueNums: config.writeQueueNums + writeQueueNums,
      })
    }
  }
  return Object.fromEntries([...table].map(([name, one]) => [name, TopicConfig.write(one)]))
}

async function groupTable(admin: AdminClient, brokers: readonly BrokerTarget[]): Promise<object> {
  const table = new Map<string, SubscriptionGroupConfig>()
  for (const broker of brokers) {
    for (const [name, config] of await userGroupsOf(admin, broker)) {
      const { retryQueueNums = 0 } = table.get(name) ?? {}
      table.set(name, { ...config, retryQueueNums: config.retryQueueNums + retryQueueNums })
    }
  }
  return Object.fromEntries(
    [...table].map(([name, one]) => [name, SubscriptionGroupConfig.write(one)]),
  )
}
