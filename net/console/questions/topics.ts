/** Lists topics, and shows one with its queues and groups. */

import type { AdminClient } from '../../client/admin/index.ts'
import { inParallel } from '../../client/instance/in-parallel.ts'
import { lifetimeMsOf, RESERVE_TIME } from '../../protocol/reserve-time.ts'
import type { TopicConfig } from '../../protocol/topic-config.ts'
import { PERMISSION } from '../../protocol/topic-route.ts'
import type { Questions } from '../api.ts'
import { notFound, unavailable } from '../refusals.ts'
import { t } from '../text/translate.ts'
import type { LiteTopics, TopicDetail, TopicRow } from '../topic-answers.ts'
import { byTimeBehind, type ClusterWatch } from '../watch/cluster-watch.ts'
import { isOfGroup, isSystemTopic } from '../watch/system-names.ts'
import type { Workspace } from '../workspace.ts'

const TYPE_ATTRIBUTE = 'message.type'
const TYPE_DEFAULT = 'NORMAL'

export const topicQuestions: Questions = {
  '/api/topics': ({ admin, watch }) => topicRows(admin, watch),
  '/api/topics/*': (workspace, { rest }) => topicDetail(workspace, rest),
  '/api/lite-topics/*': ({ admin }, { rest }): Promise<LiteTopics> => admin.topics.liteStatus(rest),
}

/** One request a broker brings all topics. */
export async function topicRows(
  admin: AdminClient,
  watch: ClusterWatch,
): Promise<readonly TopicRow[]> {
  await watch.start()
  if (watch.masters.length === 0) throw unavailable('No master is registered.')
  const tables = await inParallel(watch.masters, (broker) => admin.topics.configs(broker))
  const byName = new Map<string, TopicConfig[]>()
  for (const [name, config] of tables.flatMap((table) => [...table])) {
    const others = byName.get(name)
    if (others === undefined) byName.set(name, [config])
    else others.push(config)
  }
  const groupCounts = new Map<string, number>()
  for (const topic of watch.groups.flatMap(({ topics }) => topics)) {
    groupCounts.set(topic, (groupCounts.get(topic) ?? 0) + 1)
  }
  // Each broker has topics with its own name and that of its cluster.
  const ownNames = new Set(
    watch.brokers.flatMap((broker) => [broker.brokerName, broker.clusterName]),
  )
  const rows = [...byName].map(([name, configs]): TopicRow => {
    const row = rowOf(name, configs, groupCounts.get(name))
    return ownNames.has(name) ? { ...row, kind: 'system' } : row
  })
  return rows.sort((left, right) => (left.name < right.name ? -1 : 1))
}

function rowOf(name: string, configs: readonly TopicConfig[], groupCount = 0): TopicRow {
  const permission = configs.reduce((all, { perm }) => all & perm, -1)
  return {
    name,
    type: configs[0]?.attributes.get(TYPE_ATTRIBUTE) ?? TYPE_DEFAULT,
    kind: isSystemTopic(name) ? 'system' : isOfGroup(name) ? 'of-group' : 'own',
    queueCount: configs.reduce((sum, { writeQueueNums }) => sum + writeQueueNums, 0),
    brokerCount: configs.length,
    groupCount,
    permission: permissionText(permission),
  }
}

function permissionText(permission: number): string {
  const isReadable = (permission & PERMISSION.READ) !== 0
  const isWritable = (permission & PERMISSION.WRITE) !== 0
  if (isReadable) return isWritable ? t('read and write') : t('read only')
  return isWritable ? t('write only') : t('none')
}

async function topicDetail({ admin, watch }: Workspace, name: string): Promise<TopicDetail> {
  const { atMs } = await watch.start()
  const { masters } = watch
  const [status, configs] = await Promise.all([
    admin.topics.status(name),
    inParallel(masters, (broker) => admin.topics.config(broker, name)),
  ])
  const known = configs.filter((config) => config !== undefined)
  if (known.length === 0) throw notFound('No broker has the topic {name}.', { name })
  const groups = watch.groups.filter(({ topics }) => topics.includes(name))
  const { putTps, queues } = status
  const writeCounts = new Map(
    masters.map((one, at) => [one.brokerName, configs[at]?.writeQueueNums]),
  )
  const expiring = known.find((config) => lifetimeMsOf(config) > 0)
  return {
    ...rowOf(name, known, groups.length),
    readQueueCount: known.reduce((sum, { readQueueNums }) => sum + readQueueNums, 0),
    receivedPerSecond: putTps,
    reserveTime: expiring?.attributes.get(RESERVE_TIME) ?? '',
    lifetimeMs: expiring === undefined ? 0 : lifetimeMsOf(expiring),
    messageCount: queues.reduce((sum, { maxOffset, minOffset }) => sum + maxOffset - minOffset, 0),
    lastMessageMs: Math.max(0, ...queues.map(({ lastUpdateTimestampMs }) => lastUpdateTimestampMs)),
    queues: queues.map(({ brokerName, lastUpdateTimestampMs, maxOffset, minOffset, queueId }) => ({
      brokerName,
      queueId,
      isWritable: queueId < (writeCounts.get(brokerName) ?? Number.POSITIVE_INFINITY),
      first: minOffset,
      end: maxOffset,
      lastMessageMs: lastUpdateTimestampMs,
    })),
    groups: groups.map((group) => watch.rowOf(group, atMs)).sort(byTimeBehind),
  }
}
