import type { AdminClient, BrokerTarget } from '../../../client/admin/index.ts'
import type { EpochList, ReplicaIdentity, ReplicasInfo } from '../../../protocol/controller.ts'
import type { HaStatus } from '../../../protocol/ha-status.ts'
import { format, localTimeMs } from '../java-format.ts'
import { repeated } from '../repeated.ts'
import { type AdminContext, optional, required, subcommand } from '../subcommand.ts'
import { addressOf, TARGET_NAMES, TARGET_OPTIONS, type Target, targetsOf } from '../targets.ts'
import { ADDRESSES, BROKER, CLUSTER, integer } from '../value-kinds.ts'

const KIB = 1024
const SLAVE_ROW = '%-32s  %-16s %16s %16s %16s %16s'
const SLAVE_HEAD = format(
  SLAVE_ROW,
  '#SlaveAddr',
  '#SlaveAckOffset',
  '#Diff',
  '#TransferSpeed(KB/s)',
  '#Status',
  '#TransferFromWhere',
)
const INTERVAL = optional('i', 'interval', 'repeat after this many seconds', integer(1))
const BROKER_OPTION = optional('b', 'brokerName', 'only the group of this name', BROKER)
const CLUSTER_OPTION = optional('c', 'clusterName', 'all groups of this cluster', CLUSTER)

/** An answer and the broker that gave it. */
interface Answer<T> {
  readonly address: string
  readonly state: T
}

export const replicationCommands = [
  subcommand({
    name: 'haStatus',
    about: 'Shows the replication status and replica lag.',
    options: { ...TARGET_OPTIONS, interval: INTERVAL },
    someOf: TARGET_NAMES,
    ask: (admin, { interval, ...target }, context) =>
      repeated(interval, () =>
        askEach(admin, target, context, (broker) => admin.brokers.haStatus(broker)),
      ),
    text: (answers) =>
      answers.flatMap(({ address, state }) => {
        return state.master ? masterLines(address, state) : replicaLines(state)
      }),
  }),
  subcommand({
    name: 'getSyncStateSet',
    about: 'Shows the in-sync set: the replicas with every acknowledged message.',
    options: {
      controllers: required('a', 'controllerAddress', 'controllers', ADDRESSES),
      cluster: CLUSTER_OPTION,
      broker: BROKER_OPTION,
      interval: INTERVAL,
    },
    someOf: TARGET_NAMES,
    ask: (admin, { broker, cluster = '', controllers, interval }) =>
      repeated(interval, async () => {
        const names = broker === undefined ? await groupsOf(admin, cluster) : [broker]
        return admin.controllers.replicas(controllers[0]!, names)
      }),
    text: (groups) => [...groups].flatMap(([name, group]) => groupLines(name, group)),
  }),
  subcommand({
    name: 'getBrokerEpoch',
    about: 'Shows the master epochs and their offsets in the log.',
    options: { broker: BROKER_OPTION, cluster: CLUSTER_OPTION, interval: INTERVAL },
    oneOf: TARGET_NAMES,
    ask: (admin, { broker, cluster, interval }) =>
      repeated(interval, async () => {
        const brokers = await (cluster === undefined
          ? admin.brokers.list()
          : admin.brokers.inCluster(cluster))
        const members = brokers.filter(({ brokerName }) => {
          return broker === undefined || brokerName === broker
        })
        return Promise.all(
          members.map(async (member) => {
            return { address: member.address, state: await admin.brokers.epochs(member) }
          }),
        )
      }),
    text: (answers) => answers.flatMap(epochLines),
  }),
]

async function askEach<T>(
  admin: AdminClient,
  target: Target,
  context: AdminContext,
  ask: (broker: BrokerTarget) => Promise<T>,
): Promise<readonly Answer<T>[]> {
  const brokers = await targetsOf(admin, target, context, 'masters')
  return Promise.all(
    brokers.map(async (broker) => ({ address: addressOf(broker), state: await ask(broker) })),
  )
}

async function groupsOf(admin: AdminClient, cluster: string): Promise<readonly string[]> {
  const brokers = await admin.brokers.inCluster(cluster)
  return [...new Set(brokers.map(({ brokerName }) => brokerName))]
}

function masterLines(address: string, state: HaStatus): readonly string[] {
  return [
    '',
    `#MasterAddr\t${address}`,
    `#MasterCommitLogMaxOffset\t${state.masterCommitLogMaxOffset}`,
    `#SlaveNum\t${state.haConnectionInfo.length}`,
    `#InSyncSlaveNum\t${state.inSyncSlaveNums}`,
    SLAVE_HEAD,
    ...state.haConnectionInfo.map((slave) =>
      format(
        SLAVE_ROW,
        slave.addr,
        slave.slaveAckOffset,
        slave.diff,
        (slave.transferredByteInSecond / KIB).toFixed(2),
        slave.inSync ? 'OK' : 'Fall Behind',
        slave.transferFromWhere,
      ),
    ),
  ]
}

function replicaLines({ haClientRuntimeInfo: link }: HaStatus): readonly string[] {
  return [
    '',
    `#MasterAddr\t${link.masterAddr ?? 'null'}`,
    `#CommitLogMaxOffset\t${link.maxOffset}`,
    `#TransferSpeed(KB/s)\t${(link.transferredByteInSecond / KIB).toFixed(2)}`,
    `#LastReadTime\t${localTimeMs(link.lastReadTimestamp)}`,
    `#LastWriteTime\t${localTimeMs(link.lastWriteTimestamp)}`,
    `#MasterFlushOffset\t${link.masterFlushOffset}`,
  ]
}

function groupLines(name: string, group: ReplicasInfo): readonly string[] {
  return [
    '',
    `#brokerName\t${name}`,
    `#MasterBrokerId\t${group.masterBrokerId ?? 'null'}`,
    `#MasterAddr\t${group.masterAddress ?? 'null'}`,
    `#MasterEpoch\t${group.masterEpoch}`,
    `#SyncStateSetEpoch\t${group.syncStateSetEpoch}`,
    `#SyncStateSetNums\t${group.inSyncReplicas.length}`,
    ...group.inSyncReplicas.flatMap((one) => ['', `InSyncReplica:\t${replicaText(one)}`]),
    ...group.notInSyncReplicas.flatMap((one) => ['', `NotInSyncReplica:\t${replicaText(one)}`]),
  ]
}

/** Java: BrokerReplicasInfo.ReplicaIdentity.toString. */
function replicaText({ alive, brokerAddress, brokerId, brokerName }: ReplicaIdentity): string {
  const place = `brokerName='${brokerName}', brokerId=${brokerId}, brokerAddress='${brokerAddress}'`
  return `ReplicaIdentity{${place}, alive=${alive}}`
}

function epochLines({ address, state }: Answer<EpochList>): readonly string[] {
  const { brokerId, brokerName, clusterName, epochList, maxOffset } = state
  const epochs = epochList.map(({ endOffset, epoch, startOffset }, at) => {
    // The last epoch has not ended.
    const end = at === epochList.length - 1 ? maxOffset : endOffset
    return `#Epoch: EpochEntry{epoch=${epoch}, startOffset=${startOffset}, endOffset=${end}}`
  })
  const place = [`#clusterName\t${clusterName}`, `#brokerName\t${brokerName}`]
  return ['', ...place, `#brokerAddr\t${address}`, `#brokerId\t${brokerId}`, ...epochs]
}
