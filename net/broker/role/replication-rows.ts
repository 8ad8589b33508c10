/** The state of replication, for metrics, `brokerStatus` and health checks. */
import { ELECTIONS, REPLICAS, REPLICATION } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import type { Capability } from '../base/capability.ts'
import type { RuntimeRows } from '../base/runtime-rows.ts'
import type { GroupMember } from '../failover/group-member.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { Slave } from '../replication/slave.ts'
import type { Slaves } from '../replication/slaves.ts'

export interface ReplicationRowsParts {
  readonly config: BrokerConfig
  readonly member?: GroupMember | undefined
  /** One of the two, by the role. */
  readonly slaves?: Slaves
  readonly slave?: Slave
}

interface ReplicaLag {
  /** The broker id, or the host of a slave that does not tell it. */
  readonly name: string
  readonly lagBytes: number
  readonly isInSync: boolean
}

export class ReplicationRows implements Capability {
  readonly #parts: ReplicationRowsParts

  constructor(parts: ReplicationRowsParts) {
    this.#parts = parts
  }

  runtimeRows(): RuntimeRows {
    const { member, slaves, slave } = this.#parts
    const lags = this.#lags.map(({ name, lagBytes }) => `${name}=${lagBytes}`)
    const group: RuntimeRows =
      member === undefined
        ? []
        : [
            ['replicationBrokerId', member.id],
            ['replicationEpoch', member.view.epoch],
            ['replicationInSyncSet', member.view.set.join(',')],
            ['replicationElections', member.electionCount],
          ]
    const role: RuntimeRows =
      slaves === undefined
        ? [['replicationMasterConnected', String(slave?.link.isConnected === true)]]
        : [
            ['replicationInSyncReplicas', this.#inSyncCount],
            ['replicationMinInSyncReplicas', this.#leastCount],
            ['replicationTotalReplicas', this.#parts.config.totalReplicas],
            ['replicationLagBytes', lags.join(',')],
          ]
    return [['replicationRole', slaves === undefined ? 'slave' : 'master'], ...role, ...group]
  }

  writeMetrics(writer: SnapshotWriter): void {
    const { config, member, slaves, slave } = this.#parts
    const ofMaster = (value: number) => (slaves === undefined ? Number.NaN : value)
    if (writer.row(REPLICATION)) {
      writer.value(Number(slaves !== undefined))
      writer.value(slave === undefined ? Number.NaN : Number(slave.link.isConnected))
      writer.value(ofMaster(this.#inSyncCount))
      writer.value(ofMaster(this.#leastCount))
      writer.value(ofMaster(config.totalReplicas))
    }
    if (member !== undefined && writer.row(ELECTIONS)) {
      writer.value(member.view.epoch)
      writer.value(member.electionCount)
    }
    for (const { name, lagBytes, isInSync } of this.#lags) {
      if (!writer.row(REPLICAS)) continue
      writer.label(name)
      writer.value(lagBytes)
      writer.value(Number(isInSync))
    }
  }

  get #lags(): readonly ReplicaLag[] {
    const { member, slaves } = this.#parts
    const lags = new Map<string, ReplicaLag>()
    for (const feed of slaves?.feeds ?? []) {
      if (slaves === undefined || !feed.hasReported) continue
      const { slaveId, host, address } = feed
      // Several slaves can share a host.
      const name = slaveId === undefined ? (lags.has(host) ? address : host) : String(slaveId)
      const isInSync = member?.view.set.includes(slaveId ?? -1) ?? slaves.isInSync(feed)
      lags.set(name, { name, lagBytes: slaves.writtenOffset - feed.reportedOffset, isInSync })
    }
    return [...lags.values()]
  }

  /**
   * The master and the connected slaves that are in sync. A dead member of the set does not count.
   */
  get #inSyncCount(): number {
    return 1 + this.#lags.filter(({ isInSync }) => isInSync).length
  }

  /** With fewer, sends fail. */
  get #leastCount(): number {
    const { config, member } = this.#parts
    if (member !== undefined) return member.inSyncMin
    if (config.brokerRole !== 'SYNC_MASTER') return 1
    const { enableAutoInSyncReplicas, inSyncReplicas, minInSyncReplicas } = config
    return enableAutoInSyncReplicas ? Math.min(minInSyncReplicas, inSyncReplicas) : inSyncReplicas
  }
}
