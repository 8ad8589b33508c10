/**
 * Brokers in their groups and clusters, and the queues of their topics (Java: RouteInfoManager).
 * This file uses no socket, file or clock of its own.
 *
 *   group (broker name) ──▶ members by broker id ──▶ address, version of topics, last heard
 *   topic               ──▶ broker name          ──▶ queue counts, permission
 *
 * Clusters and filter servers, which have tables of their own in Java, are computed from the
 * members: so a removed address is removed everywhere.
 */
import type { DataVersion } from '../protocol/data-version.ts'
import { sameDataVersion } from '../protocol/data-version.ts'
import { RETRY_PREFIX } from '../protocol/system-topics.ts'
import type { TopicConfig } from '../protocol/topic-config.ts'
import type { QueueData, TopicQueueMappingInfo } from '../protocol/topic-route.ts'
import { MASTER_ID, PERMISSION } from '../protocol/topic-route.ts'
import type { BrokerMember, BrokerOwner } from './broker-group.ts'
import { BrokerGroup } from './broker-group.ts'
import { TopicTable } from './topic-table.ts'

/** Heartbeat timeout of a broker that sends none, in milliseconds (Java:
 *  RouteInfoManager.DEFAULT_BROKER_CHANNEL_EXPIRED_TIME). */
export const HEARTBEAT_TIMEOUT_MS = 120_000

/** The registration of a broker. */
export interface BrokerRegistration extends Omit<BrokerMember, 'lastHeardMs' | 'filterServers'> {
  readonly zoneName: string | undefined
  /** Undefined for a broker that is too old to send it. */
  readonly enableActingMaster: boolean | undefined
  readonly topics: readonly TopicConfig[]
  /** Whether the broker is known to have no other topics. */
  readonly hasAllTopics?: boolean | undefined
  /** Queue mappings of static topics, by topic. */
  readonly mappings: ReadonlyMap<string, TopicQueueMappingInfo>
  /** Undefined leaves those of the last registration. */
  readonly filterServers: readonly string[] | undefined
}

/** The new lowest broker id of a group, and the brokers to notify. */
export interface MinBrokerIdChange {
  readonly brokerName: string
  readonly minBrokerId: number
  readonly minBrokerAddress: string
  readonly offlineBrokerAddress: string | undefined
  readonly haBrokerAddress: string | undefined
  /** Addresses of the brokers to notify. */
  readonly recipients: readonly string[]
}

export type RegisterOutcome =
  | {
      readonly kind: 'registered'
      readonly isNew: boolean
      /** The master of a slave that registered; undefined without one. */
      readonly master: BrokerMember | undefined
      readonly minBrokerIdChange: MinBrokerIdChange | undefined
    }
  /** The broker `holder` has the same id and a newer state, and stays registered. */
  | { readonly kind: 'conflict'; readonly holder: BrokerMember }
  /** A single topic came before the first full registration. */
  | { readonly kind: 'premature' }

/** A broker that was removed. */
export interface BrokerDeparture {
  readonly member: BrokerMember
  readonly minBrokerIdChange: MinBrokerIdChange | undefined
}

export class RouteTable {
  readonly topics = new TopicTable()
  readonly #groups = new Map<string, BrokerGroup>()
  readonly #clock: () => number

  /** @param clock returns milliseconds that never go back */
  constructor(clock: () => number) {
    this.#clock = clock
  }

  groups(): readonly BrokerGroup[] {
    return [...this.#groups.values()]
  }

  group(brokerName: string): BrokerGroup | undefined {
    return this.#groups.get(brokerName)
  }

  /** Broker names by cluster. */
  clusters(): Map<string, Set<string>> {
    const clusters = new Map<string, Set<string>>()
    for (const { clusterName, brokerName } of this.#members()) {
      const brokerNames = clusters.get(clusterName) ?? new Set()
      clusters.set(clusterName, brokerNames.add(brokerName))
    }
    return clusters
  }

  /** The version of a broker's registered topics; undefined for an unknown broker. */
  dataVersionOf(broker: BrokerAddress): DataVersion | undefined {
    return this.#find(broker)?.dataVersion
  }

  /** Restarts the heartbeat timeout of a broker. */
  touch(broker: BrokerAddress): void {
    const member = this.#find(broker)
    if (member !== undefined) member.lastHeardMs = this.#clock()
  }

  /**
   * Registers a broker with its topics. A slave's topics count only while it has the lowest id of
   * its group. `dropMissingTopics` removes topics that are missing in the registration.
   */
  register(registration: BrokerRegistration, dropMissingTopics: boolean): RegisterOutcome {
    const { clusterName, brokerName, brokerId, brokerAddress, topics, dataVersion } = registration
    const known = this.#groups.get(brokerName)
    if (known?.memberWithId(brokerId) === undefined && topics.length === 1) {
      return { kind: 'premature' }
    }
    const group = known ?? new BrokerGroup(clusterName, brokerName)
    this.#groups.set(brokerName, group)
    group.enableActingMaster = registration.enableActingMaster ?? false
    group.zoneName = registration.zoneName
    const minBefore = group.brokerIdMin
    // Its last registration, even under another id: a slave may have become master.
    const previous = group.memberAt(clusterName, brokerAddress)
    group.removeAddress(brokerAddress, brokerId)
    const holder = group.memberWithId(brokerId)
    if (holder !== undefined && holder.brokerAddress !== brokerAddress) {
      if (holder.dataVersion.stateVersion > dataVersion.stateVersion) {
        return { kind: 'conflict', holder }
      }
    }
    group.add(memberOf(registration, previous, this.#clock()))
    const changed = previous === undefined || !sameDataVersion(previous.dataVersion, dataVersion)
    this.#takeTopics(registration, group, {
      all: changed || holder === undefined,
      dropMissing: dropMissingTopics,
    })
    const isLower = minBefore !== undefined && brokerId < minBefore
    return {
      kind: 'registered',
      isNew: previous === undefined,
      master: brokerId === MASTER_ID ? undefined : group.master,
      minBrokerIdChange: isLower
        ? minChange(group, { ha: registration.haServerAddress })
        : undefined,
    }
  }

  /**
   * The member that a registration would replace because both have the same id or the same address.
   * Undefined if it is the same broker, or if an election explains the change.
   */
  rivalOf(registration: BrokerRegistration): BrokerMember | undefined {
    const { brokerName, brokerId, brokerAddress, dataVersion, owner } = registration
    return this.#groups
      .get(brokerName)
      ?.members()
      .find(
        (member) =>
          (member.brokerId === brokerId) !== (member.brokerAddress === brokerAddress) &&
          member.owner !== owner &&
          member.dataVersion.stateVersion >= dataVersion.stateVersion,
      )
  }

  /** Removes a broker; undefined for an unknown one. */
  unregister(brokerName: string, brokerAddress: string): BrokerDeparture | undefined {
    const group = this.#groups.get(brokerName)
    if (group === undefined) return undefined
    const minBefore = group.brokerIdMin
    const [member] = group.removeAddress(brokerAddress)
    if (member === undefined) return undefined
    if (group.size === 0) {
      this.#groups.delete(brokerName)
      this.topics.removeBroker(brokerName)
      return { member, minBrokerIdChange: undefined }
    }
    if (!group.enableActingMaster) return { member, minBrokerIdChange: undefined }
    // The acting master is a slave, which only serves reads.
    if (!group.hasMaster) this.topics.wipeWritePermission(brokerName)
    const wasMin = member.brokerId === minBefore
    const minBrokerIdChange = wasMin ? minChange(group, { offline: brokerAddress }) : undefined
    return { member, minBrokerIdChange }
  }

  /** Removes all brokers that registered over a lost connection. */
  ownerGone(owner: BrokerOwner): BrokerDeparture[] {
    return this.#forgetWhere((member) => member.owner === owner)
  }

  /** Removes all brokers without a heartbeat for their timeout. */
  expire(): BrokerDeparture[] {
    const nowMs = this.#clock()
    return this.#forgetWhere(
      ({ lastHeardMs, heartbeatTimeoutMs }) => lastHeardMs + heartbeatTimeoutMs < nowMs,
    )
  }

  /** Whether a broker is registered over `owner`. */
  hasBrokerOf(owner: BrokerOwner): boolean {
    return this.#members().some((member) => member.owner === owner)
  }

  /** Adds queues to a topic; false, and no change, when one of the brokers is unknown. */
  registerTopic(topic: string, queues: readonly QueueData[]): boolean {
    if (!queues.every(({ brokerName }) => this.#groups.has(brokerName))) return false
    for (const row of queues) this.topics.put(topic, row)
    return true
  }

  /** Removes a topic, from one cluster if one is given. */
  deleteTopic(topic: string, clusterName: string | undefined): void {
    if (clusterName === undefined) this.topics.remove(topic)
    else this.topics.remove(topic, this.clusters().get(clusterName) ?? [])
  }

  #members(): BrokerMember[] {
    return this.groups().flatMap((group) => group.members())
  }

  #find({ clusterName, brokerName, brokerAddress }: BrokerAddress): BrokerMember | undefined {
    return this.#groups.get(brokerName)?.memberAt(clusterName, brokerAddress)
  }

  #forgetWhere(matches: (member: BrokerMember) => boolean): BrokerDeparture[] {
    return this.#members()
      .filter(matches)
      .flatMap(({ brokerName, brokerAddress }) => this.unregister(brokerName, brokerAddress) ?? [])
  }

  #takeTopics(
    registration: BrokerRegistration,
    group: BrokerGroup,
    take: { readonly all: boolean; readonly dropMissing: boolean },
  ): void {
    const { brokerName, brokerId, enableActingMaster, topics, mappings } = registration
    const isMaster = brokerId === MASTER_ID
    const isPrimeSlave =
      !isMaster && enableActingMaster !== undefined && brokerId === group.brokerIdMin
    if (!isMaster && !isPrimeSlave) return
    if (take.dropMissing && mappings.size === 0) {
      this.topics.removeBroker(brokerName, new Set(topics.map(({ topicName }) => topicName)))
    }
    const readOnly = isPrimeSlave && group.enableActingMaster
    for (const topic of topics) {
      const isKnown = this.topics.queuesOf(topic.topicName)?.has(brokerName) ?? false
      if (isKnown && !take.all) continue
      this.topics.put(topic.topicName, queuesOf(brokerName, topic, readOnly))
    }
    if (!take.all) return
    if (isMaster && registration.hasAllTopics === true) this.#dropDeletedRetries(registration)
    for (const [topic, mapping] of mappings) {
      this.topics.putMapping(topic, mapping.bname ?? brokerName, mapping)
    }
  }

  /** Brokers delete POP retry topics with their group or topic. No tool names them here. */
  #dropDeletedRetries({ brokerName, topics }: BrokerRegistration): void {
    const kept = new Set(topics.map(({ topicName }) => topicName))
    for (const topic of this.topics.topics()) {
      if (topic.startsWith(RETRY_PREFIX) && !kept.has(topic))
        this.topics.remove(topic, [brokerName])
    }
  }
}

/** The identity of a broker in its requests. */
export interface BrokerAddress {
  readonly clusterName: string
  readonly brokerName: string
  readonly brokerAddress: string
}

function memberOf(
  registration: BrokerRegistration,
  previous: BrokerMember | undefined,
  nowMs: number,
): BrokerMember {
  const { clusterName, brokerName, brokerId, brokerAddress, haServerAddress } = registration
  return {
    clusterName,
    brokerName,
    brokerId,
    brokerAddress,
    advertisedAddresses: registration.advertisedAddresses,
    shardSet: registration.shardSet,
    haServerAddress,
    dataVersion: registration.dataVersion,
    filterServers: registration.filterServers ?? previous?.filterServers ?? [],
    heartbeatTimeoutMs: registration.heartbeatTimeoutMs,
    lastHeardMs: nowMs,
    owner: registration.owner,
  }
}

function queuesOf(brokerName: string, topic: TopicConfig, readOnly: boolean): QueueData {
  return {
    brokerName,
    readQueueNums: topic.readQueueNums,
    writeQueueNums: topic.writeQueueNums,
    perm: readOnly ? topic.perm & ~PERMISSION.WRITE : topic.perm,
    topicSysFlag: topic.topicSysFlag,
  }
}

/** Notifies all remaining brokers when one left, and all others when a new one came. */
function minChange(
  group: BrokerGroup,
  cause: { readonly offline: string } | { readonly ha: string },
): MinBrokerIdChange | undefined {
  const minBrokerId = group.brokerIdMin
  const min = minBrokerId === undefined ? undefined : group.memberWithId(minBrokerId)
  if (min === undefined) return undefined
  const offlineBrokerAddress = 'offline' in cause ? cause.offline : undefined
  const recipients = group
    .members()
    .filter((member) => offlineBrokerAddress !== undefined || group.size === 1 || member !== min)
    .map(({ brokerAddress }) => brokerAddress)
  return {
    brokerName: group.brokerName,
    minBrokerId: min.brokerId,
    minBrokerAddress: min.brokerAddress,
    offlineBrokerAddress,
    haBrokerAddress: 'ha' in cause ? cause.ha : undefined,
    recipients,
  }
}
