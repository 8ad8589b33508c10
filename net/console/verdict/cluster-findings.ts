/** Problems of name servers, brokers and replication. */
import { isError } from '../../../engine/base/realms.ts'
import type { Finding, Piece, Sentence } from '../answers.ts'
import { counted } from '../text/duration.ts'
import { shellWord } from '../text/shell-word.ts'
import type { BrokerWatch } from '../watch/broker-watch.ts'
import { replicationOf } from '../watch/replication-state.ts'

export interface ClusterFacts {
  /** Masters and slaves, including missing ones. */
  readonly watches: readonly BrokerWatch[]
  readonly nameServers: readonly string[]
  /** Why no name server responds; undefined when one does. */
  readonly nameServerFailure: unknown
}

/** By default, brokers reject sends from 90 % on. */
const DISK_FULL = 0.9
const DISK_NEARLY_FULL = 0.85
const BROKER_STEPS = [{ text: 'Brokers', to: '/brokers' }]

export function clusterFindings(facts: ClusterFacts): readonly Finding[] {
  const { nameServerFailure, nameServers, watches } = facts
  const ofBrokers = [
    ...withoutMaster(watches),
    ...watches.flatMap((watch) => brokerFindings(watch, watches)),
  ]
  if (nameServerFailure !== undefined) {
    return [unreachableNameServer(nameServers, rootMessage(nameServerFailure)), ...ofBrokers]
  }
  return watches.length === 0 ? [noBroker(nameServers)] : ofBrokers
}

function unreachableNameServer(nameServers: readonly string[], failure: string): Finding {
  const isOne = nameServers.length === 1
  return {
    key: 'name servers',
    isUrgent: true,
    says: [
      isOne ? 'The name server ' : 'The name servers ',
      alarm(nameServers.join(', ')),
      isOne ? ' is not responding.' : ' are not responding.',
    ],
    detail: [`New clients cannot find a broker: ${failure}.`],
    steps: [],
  }
}

function noBroker(nameServers: readonly string[]): Finding {
  const command = `agena broker -n ${shellWord(nameServers.join(';'))}`
  return {
    key: 'no broker',
    isUrgent: true,
    says: [alarm('No broker'), ` is registered at ${nameServers.join(', ')}.`],
    detail: ['Start a broker, or check the name server address.'],
    steps: [{ text: 'Start a broker', command }],
  }
}

function withoutMaster(watches: readonly BrokerWatch[]): readonly Finding[] {
  const registered = watches.filter(({ isMissing }) => !isMissing)
  const names = new Set(registered.map(({ broker }) => broker.brokerName))
  for (const { broker, isMaster } of registered) if (isMaster) names.delete(broker.brokerName)
  return [...names].map((name) => ({
    key: `master ${name}`,
    isUrgent: true,
    says: [`${name} has `, alarm('no master'), ', so it accepts no sends.'],
    detail: ['Only its slaves are registered. Its queues are left out of the consumer lag.'],
    steps: BROKER_STEPS,
  }))
}

function brokerFindings(watch: BrokerWatch, all: readonly BrokerWatch[]): readonly Finding[] {
  const { address, brokerName } = watch.broker
  const members = all.filter(({ broker }) => broker.brokerName === brokerName)
  const name = members.length > 1 ? `${brokerName} at ${address}` : brokerName
  const isServed = members.some(({ isLive, isMaster }) => isLive && isMaster)
  const problems = watch.isLive
    ? [...replicationProblems(watch, members), ...ownProblems(watch)]
    : [outage(watch, isServed)]
  return problems.map(({ detail, isUrgent, kind, says }) => ({
    key: `${kind} ${brokerName} ${address}`,
    isUrgent,
    says: [`${name} `, ...says, '.'],
    detail: [detail],
    steps: BROKER_STEPS,
  }))
}

interface Problem {
  readonly kind: string
  readonly isUrgent: boolean
  /** Follows the name of the broker. */
  readonly says: Sentence
  readonly detail: string
}

/** @param isServed whether another member of its replica group is the master */
function outage(watch: BrokerWatch, isServed: boolean): Problem {
  const { broker, failure, isMissing, listedAtMs, silentSinceMs = 0 } = watch
  const effect = isServed ? '' : ' Its queues are left out of the consumer lag.'
  const says = isMissing
    ? ['has been ', alarm('missing'), ' since ', { timeMs: listedAtMs }]
    : ['has ', alarm('not responded'), ' since ', { timeMs: silentSinceMs }]
  const detail = isMissing
    ? `The name server no longer lists ${broker.address}.`
    : `It is registered at ${broker.address}: ${rootMessage(failure)}.`
  return { kind: 'broker', isUrgent: !isServed, says, detail: detail + effect }
}

function replicationProblems(watch: BrokerWatch, members: readonly BrokerWatch[]): Problem[] {
  const { inSyncCount, isConnected, minInSyncCount, replicaCount } = replicationOf(watch, members)
  if (isConnected === false) {
    const says = ['is ', alarm('not replicating')]
    const detail = 'This slave is not connected to a master. agena health on its host shows why.'
    return [{ kind: 'replication', isUrgent: false, says, detail }]
  }
  if (inSyncCount === null || minInSyncCount === null || replicaCount === null) return []
  const expected = Math.max(minInSyncCount, replicaCount)
  if (inSyncCount >= expected) return []
  const isUrgent = inSyncCount < minInSyncCount
  const replicas = alarm(`${inSyncCount} of ${expected} replicas in sync`)
  const says = ['has ', replicas, isUrgent ? ', so sends fail' : '']
  const detail = `Sends need ${counted(minInSyncCount, 'in-sync replica')}.`
  return [{ kind: 'replicas', isUrgent, says, detail }]
}

function ownProblems({ diskUsedRatio, groupsFailure, isMaster, rejected }: BrokerWatch): Problem[] {
  const problems: Problem[] = []
  if (diskUsedRatio !== null && diskUsedRatio >= DISK_NEARLY_FULL) {
    problems.push({
      kind: 'disk',
      isUrgent: diskUsedRatio >= DISK_FULL,
      says: ['has a disk usage of ', alarm(`${Math.round(diskUsedRatio * 100)} %`)],
      detail: 'By default, brokers reject sends from 90 % on.',
    })
  }
  if (rejected.count > 0) {
    const sends = alarm(counted(rejected.count, 'send'))
    problems.push({
      kind: 'rejected',
      isUrgent: false,
      says: ['has rejected ', sends, ' since ', { timeMs: rejected.sinceMs }],
      detail: "The producers' errors give the reasons.",
    })
  }
  if (isMaster && groupsFailure !== undefined) {
    const says = ['does not report its ', alarm('consumer lag')]
    const detail = `The request failed: ${rootMessage(groupsFailure)}.`
    problems.push({ kind: 'groups', isUrgent: false, says, detail })
  }
  return problems
}

function alarm(text: string): Piece {
  return { text, isAlarm: true }
}

/** The message of the root cause. */
function rootMessage(error: unknown): string {
  if (!isError(error)) return String(error)
  return error.cause === undefined ? error.message : rootMessage(error.cause)
}
