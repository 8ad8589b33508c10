/** Derives the replication state of a broker from its runtime table and that of its master. */
import type { Replication } from '../answers.ts'
import type { BrokerWatch } from './broker-watch.ts'

const UNKNOWN: Replication = {
  epoch: null,
  electionCount: null,
  inSyncSet: null,
  inSyncCount: null,
  minInSyncCount: null,
  replicaCount: null,
  lagBytes: null,
  isConnected: null,
  isInSync: null,
}

/** @param all the known brokers, including missing ones */
export function replicationOf(watch: BrokerWatch, all: readonly BrokerWatch[]): Replication {
  if (!watch.isLive) return UNKNOWN
  const members = all.filter(({ broker }) => broker.brokerName === watch.broker.brokerName)
  const master = members.find(({ isLive, isMaster }) => isLive && isMaster)
  return {
    ...UNKNOWN,
    epoch: watch.number('replicationEpoch'),
    electionCount: watch.number('replicationElections'),
    ...(watch.isMaster ? ofMaster(watch, members.length) : ofSlave(watch, master)),
  }
}

function ofMaster(master: BrokerWatch, memberCount: number): Partial<Replication> {
  return {
    inSyncSet: inSyncSetOf(master),
    inSyncCount: master.number('replicationInSyncReplicas'),
    minInSyncCount: master.number('replicationMinInSyncReplicas'),
    replicaCount: Math.max(memberCount, master.number('replicationTotalReplicas') ?? 0),
  }
}

function ofSlave(slave: BrokerWatch, master: BrokerWatch | undefined): Partial<Replication> {
  const connected = slave.text('replicationMasterConnected')
  const isConnected = connected === undefined ? null : connected === 'true'
  if (master === undefined) return { isConnected }
  const isInSync = inSyncSetOf(master)?.includes(slave.brokerId) ?? null
  return { isConnected, isInSync, lagBytes: lagBytesOf(slave, master) }
}

function inSyncSetOf(master: BrokerWatch): readonly number[] | null {
  const ids = master.text('replicationInSyncSet')?.split(',')
  return ids?.map(Number).sort((left, right) => left - right) ?? null
}

/**
 * An elected master reports the lag of each connected slave by id. Otherwise it is the distance
 * between the two log ends, which are sampled a few milliseconds apart.
 */
function lagBytesOf(slave: BrokerWatch, master: BrokerWatch): number | null {
  const prefix = `${slave.brokerId}=`
  const lags = master.text('replicationLagBytes')?.split(',') ?? []
  const reported = lags.find((lag) => lag.startsWith(prefix))
  if (reported !== undefined) return Number(reported.slice(prefix.length))
  const masterEnd = master.number('commitLogMaxOffset')
  const slaveEnd = slave.number('commitLogMaxOffset')
  return masterEnd === null || slaveEnd === null ? null : Math.max(0, masterEnd - slaveEnd)
}
