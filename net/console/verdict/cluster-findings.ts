/** Problems of name servers, brokers and replication. */

import { isError } from '../../../engine/base/realms.ts'
import { listedCodeOf, remedyOf } from '../../protocol/health-codes.ts'
import type { Finding, Sentence, Step } from '../answers.ts'
import { chineseHealthAdvice } from '../text/chinese/health.ts'
import { counted } from '../text/duration.ts'
import { shellWord } from '../text/shell-word.ts'
import { language, listed, sentence, sentences, t } from '../text/translate.ts'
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
  const addresses = listed(nameServers)
  return {
    key: 'name servers',
    isUrgent: true,
    says:
      nameServers.length === 1
        ? sentence('The name server <{addresses}> is not responding.', { addresses })
        : sentence('The name servers <{addresses}> are not responding.', { addresses }),
    detail: [t('New clients cannot find a broker: {failure}.', { failure })],
    steps: [],
  }
}

function noBroker(nameServers: readonly string[]): Finding {
  const command = `agena broker -n ${shellWord(nameServers.join(';'))}`
  return {
    key: 'no broker',
    isUrgent: true,
    says: sentence('<No broker> is registered at {addresses}.', { addresses: listed(nameServers) }),
    detail: [t('Start a broker, or check the name server address.')],
    steps: [{ text: t('Start a broker'), command }],
  }
}

function withoutMaster(watches: readonly BrokerWatch[]): readonly Finding[] {
  const registered = watches.filter(({ isMissing }) => !isMissing)
  const names = new Set(registered.map(({ broker }) => broker.brokerName))
  for (const { broker, isMaster } of registered) if (isMaster) names.delete(broker.brokerName)
  return [...names].map((name) => ({
    key: `master ${name}`,
    isUrgent: true,
    says: sentence('{name} has <no master>, so it accepts no sends.', { name }),
    detail: [sentences(t('Only its slaves are registered.'), leftOut())],
    steps: brokerSteps(),
  }))
}

function brokerFindings(watch: BrokerWatch, all: readonly BrokerWatch[]): readonly Finding[] {
  const { address, brokerName } = watch.broker
  const members = all.filter(({ broker }) => broker.brokerName === brokerName)
  const name =
    members.length > 1 ? t('{brokerName} at {address}', { brokerName, address }) : brokerName
  const isServed = members.some(({ isLive, isMaster }) => isLive && isMaster)
  const problems = watch.isLive
    ? [...healthProblems(watch), ...replicationProblems(watch, members), ...ownProblems(watch)]
    : [outage(watch, isServed)]
  return problems.map(({ detail, isUrgent, kind, says }) => ({
    key: `${kind} ${brokerName} ${address}`,
    isUrgent,
    says: sentence('{name} {says}.', { name, says }),
    detail: [detail],
    steps: brokerSteps(),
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
  const { address } = broker
  const says = isMissing
    ? sentence('has been <missing> since {time}', { time: { timeMs: listedAtMs } })
    : sentence('has <not responded> since {time}', { time: { timeMs: silentSinceMs } })
  const state = isMissing
    ? t('The name server no longer lists {address}.', { address })
    : t('It is registered at {address}: {failure}.', { address, failure: rootMessage(failure) })
  const detail = isServed ? state : sentences(state, leftOut())
  return { kind: 'broker', isUrgent: !isServed, says, detail }
}

/** The broker's own verdict, which `agena health` prints too. */
function healthProblems({ healthFailures = [], isMaster }: BrokerWatch): Problem[] {
  return healthFailures.map(({ code, isReady, name, text }) => {
    const blocked = isMaster
      ? sentence('<cannot accept sends> ({code})', { code })
      : sentence('is <not ready> ({code})', { code })
    const impaired =
      name === 'tier'
        ? sentence('has a <tiered storage problem> ({code})', { code })
        : sentence('is <degraded> ({code})', { code })
    const known = listedCodeOf(name, code)
    const reason = t('The broker {reason}.', { reason: text })
    const english = known === undefined ? reason : sentences(reason, remedyOf(known))
    return {
      kind: `health ${code}`,
      isUrgent: isMaster && !isReady,
      says: isReady ? impaired : blocked,
      detail: language() === 'en' ? english : sentences(chineseHealthAdvice(known), reason),
    }
  })
}

function replicationProblems(watch: BrokerWatch, members: readonly BrokerWatch[]): Problem[] {
  const { inSyncCount, minInSyncCount, replicaCount } = replicationOf(watch, members)
  if (inSyncCount === null || minInSyncCount === null || replicaCount === null) return []
  const expected = Math.max(minInSyncCount, replicaCount)
  if (inSyncCount >= expected) return []
  const says = sentence('has <{inSyncCount} of {expected} replicas in sync>', {
    inSyncCount,
    expected,
  })
  const detail = t('Sends need {replicas}.', {
    replicas: counted(minInSyncCount, 'in-sync replica'),
  })
  return [{ kind: 'replicas', isUrgent: false, says, detail }]
}

function ownProblems(watch: BrokerWatch): Problem[] {
  const { diskUsedRatio, groupsFailure, healthFailures, isMaster, rejected } = watch
  const problems: Problem[] = []
  if (diskUsedRatio !== null && diskUsedRatio >= DISK_NEARLY_FULL) {
    problems.push({
      kind: 'disk',
      // RocketMQ's brokers do not say when they reject sends.
      isUrgent: healthFailures === undefined && diskUsedRatio >= DISK_FULL,
      says: sentence('has a disk usage of <{percent} %>', {
        percent: Math.round(diskUsedRatio * 100),
      }),
      detail: t('By default, brokers reject sends from 90 % on.'),
    })
  }
  const hold = watch.text('logHold')
  // On a full disk, the failing health check has the same reason.
  if (hold !== undefined && healthFailures?.some(({ text }) => text.includes(hold)) !== true) {
    const says = sentence('<cannot delete> its oldest segment')
    const detail = t('The reason: {reason}.', { reason: hold })
    problems.push({ kind: 'hold', isUrgent: false, says, detail })
  }
  if (rejected.count > 0) {
    const sends = counted(rejected.count, 'send')
    problems.push({
      kind: 'rejected',
      isUrgent: false,
      says: sentence('has rejected <{sends}> since {time}', {
        sends,
        time: { timeMs: rejected.sinceMs },
      }),
      detail: t("The producers' errors give the reasons."),
    })
  }
  if (isMaster && groupsFailure !== undefined) {
    const says = sentence('does not report its <consumer lag>')
    const detail = t('The request failed: {failure}.', { failure: rootMessage(groupsFailure) })
    problems.push({ kind: 'groups', isUrgent: false, says, detail })
  }
  return problems
}

function brokerSteps(): readonly Step[] {
  return [{ text: t('Brokers'), to: '/brokers' }]
}

function leftOut(): string {
  return t('Its queues are left out of the consumer lag.')
}

/** The message of the root cause. */
function rootMessage(error: unknown): string {
  if (!isError(error)) return String(error)
  return error.cause === undefined ? error.message : rootMessage(error.cause)
}
