/** Lists groups, and shows one with its queues and consumers. */
import { systemClock } from '../../../engine/base/real-timers.ts'
import { isRefusal } from '../../client/admin/admin-calls.ts'
import { committedOffsetOf } from '../../client/admin/groups.ts'
import { ClientError, type ClusterBroker } from '../../client/admin/index.ts'
import type { ClientConnection } from '../../protocol/connections.ts'
import type { ConsumerRunningInfo } from '../../protocol/consumer-running-info.ts'
import { compareQueues } from '../../protocol/message-queue.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { GroupRow } from '../answers.ts'
import type { Questions } from '../api.ts'
import type { ConsumerRow, ConsumerState, GroupDetail, QueueRow } from '../group-answers.ts'
import { notFound, unavailable } from '../refusals.ts'
import { consumerName } from '../verdict/consumer-name.ts'
import { byTimeBehind, type ClusterWatch } from '../watch/cluster-watch.ts'
import { type GroupMembers, groupMembers, memberThreads } from '../watch/group-members.ts'
import type { GroupTrack } from '../watch/group-track.ts'
import { hostOf, isSame, listsQueues, reportsRates } from '../watch/inspection.ts'
import type { QueueTrack } from '../watch/queue-track.ts'
import { isOfGroup } from '../watch/system-names.ts'
import type { Workspace } from '../workspace.ts'

export const groupQuestions: Questions = {
  '/api/groups': (workspace) => groupRows(workspace),
  '/api/groups/*': (workspace, { rest }) => groupDetail(workspace, rest),
  '/api/threads/*': async ({ admin }, { query, rest }) => {
    return { text: await memberThreads(admin, rest, query.get('client') ?? '') }
  },
}

async function groupRows({ watch }: Workspace): Promise<readonly GroupRow[]> {
  const { atMs } = await watch.start()
  // An empty list would say that there are none.
  if (watch.groups.length === 0 && (watch.masters.length === 0 || watch.unreported.length > 0)) {
    const failed = watch.known.registered.map(
      ({ failure, groupsFailure }) => failure ?? groupsFailure,
    )
    const denial = failed.find((error) => isRefusal(error, ResponseCode.NO_PERMISSION))
    if (denial instanceof ClientError) throw denial
    throw unavailable('The consumer groups are unknown: a master is missing or does not respond.')
  }
  return watch.groups.map((group) => watch.rowOf(group, atMs)).sort(byTimeBehind)
}

async function groupDetail(
  { admin, members: answers, watch }: Workspace,
  name: string,
): Promise<GroupDetail> {
  await watch.start()
  const group = watch.groupOf(name)
  if (group === undefined)
    throw notFound('No reachable broker has committed offsets of the group {name}.', { name })
  const members = await answers.of(name, () => groupMembers(admin, brokersOf(watch, group), name))
  const infos = [...members.answers.values()].filter((answer) => typeof answer === 'object')
  const atMs = systemClock()
  const findings = watch.findingsOf(group, atMs)
  const connections = [...members.connections.values()]
  const pops = group.queues.flatMap(({ progress }) => progress.pop ?? [])
  return {
    row: watch.rowOf(group, atMs),
    finding: findings.find(({ isUrgent }) => isUrgent) ?? findings[0] ?? null,
    lostCount: group.queues.reduce((sum, { progress }) => sum + (progress.loss?.lostCount ?? 0), 0),
    isOrderly:
      pops.some(({ isOrderly }) => isOrderly) ||
      infos.some(({ properties }) => properties.get('PROP_CONSUMEORDERLY') === 'true'),
    isPop: pops.length > 0,
    isBroadcast:
      pops.some(({ isBroadcast }) => isBroadcast === true) ||
      connections.some(({ messageModel }) => messageModel === 'BROADCASTING'),
    failedCount: watch.failedCountOf(group),
    retryCount: group.popRetryCount ?? null,
    queues: group.queues.map((queue) => queueRow(queue, members, atMs)).sort(byPlace),
    consumers: consumerRows(members),
  }
}

function brokersOf(watch: ClusterWatch, group: GroupTrack): readonly ClusterBroker[] {
  const names = new Set(group.queues.map(({ progress }) => progress.brokerName))
  return [...names].flatMap((name) => watch.brokerOf(name) ?? [])
}

function queueRow(track: QueueTrack, { answers }: GroupMembers, atMs: number): QueueRow {
  const { progress, waitingCount } = track
  const { brokerName, brokerOffset, consumerOffset, pop, pullOffset, queueId, topic } = progress
  let clientId: string | null = null
  let cachedCount = pop === undefined ? null : pullOffset - consumerOffset
  for (const [id, answer] of answers) {
    if (typeof answer !== 'object') continue
    const held = answer.mqTable.find(([queue]) => isSame(queue, progress))
    if (held === undefined) continue
    clientId = id
    cachedCount = held[1].cachedMsgCount
  }
  return {
    topic,
    brokerName,
    queueId,
    waitingCount,
    behindMs: track.behindMs(atMs) ?? null,
    committed: committedOffsetOf(progress),
    end: brokerOffset,
    clientId,
    isPop: pop !== undefined,
    cachedCount,
  }
}

/** Retries come last. */
function byPlace(left: QueueRow, right: QueueRow): number {
  return (
    Number(isOfGroup(left.topic)) - Number(isOfGroup(right.topic)) || compareQueues(left, right)
  )
}

/** A consumer is connected to several brokers, and has one row. */
function consumerRows({ answers, connections }: GroupMembers): readonly ConsumerRow[] {
  const clients = new Map(
    [...connections.values()].flatMap(({ connectionSet }) => keyedClients(connectionSet)),
  )
  const hosts = [...clients.values()].map(({ clientAddr }) => ({ host: hostOf(clientAddr) }))
  const rows = [...clients.values()].map(({ clientAddr, clientId, language }): ConsumerRow => {
    const answer = answers.get(clientId)
    return {
      clientId,
      name: consumerName({ clientId, host: hostOf(clientAddr) }, hosts),
      address: clientAddr,
      language,
      isSilent: answer === 'silent',
      state: typeof answer === 'object' ? stateOf(answer) : null,
    }
  })
  return rows.sort((left, right) => (left.name < right.name ? -1 : 1))
}

/** Processes on one host can share a client id, so the key also counts them. */
function keyedClients(clients: readonly ClientConnection[]): [string, ClientConnection][] {
  const counts = new Map<string, number>()
  return clients.map((client) => {
    const key = `${client.clientId} ${hostOf(client.clientAddr)}`
    counts.set(key, (counts.get(key) ?? 0) + 1)
    return [`${key} ${counts.get(key)}`, client]
  })
}

function stateOf(info: ConsumerRunningInfo): ConsumerState {
  const statuses = [...info.statusTable.values()]
  return {
    version: info.properties.get('PROP_CLIENT_VERSION') ?? '',
    startedMs: Number(info.properties.get('PROP_CONSUMER_START_TIMESTAMP') ?? 0),
    queueCount: listsQueues(info) ? info.mqTable.length : null,
    hasRates: reportsRates(info),
    succeededPerSecond: statuses.reduce((sum, { consumeOKTPS }) => sum + consumeOKTPS, 0),
    failedPerSecond: statuses.reduce((sum, { consumeFailedTPS }) => sum + consumeFailedTPS, 0),
    callMs: Math.max(0, ...statuses.map(({ consumeRT }) => consumeRT)),
    subscriptions: info.subscriptionSet.map(({ subString, topic }) => `${topic} ${subString}`),
  }
}
