import { broadcastConsumers } from './capabilities/broadcast-consumers.ts'
import { faults } from './capabilities/faults.ts'
import { groups } from './capabilities/groups.ts'
import { grpcConsumer } from './capabilities/grpc-consumer.ts'
import { popConsumers } from './capabilities/pop-consumers.ts'
import { pushConsumers } from './capabilities/push-consumers.ts'
import { requestModes } from './capabilities/request-modes.ts'
import { retention } from './capabilities/retention.ts'
import { scheduled } from './capabilities/scheduled.ts'
import { eviction } from './capabilities/tier.ts'
import { topics } from './capabilities/topics.ts'
import { transactions } from './capabilities/transactions.ts'
import { users } from './capabilities/users.ts'
import type { Capability } from './capability.ts'
import type { Setup } from './cluster-run.ts'
import { Bucket } from './servers/bucket.ts'
import { ElectedGroup } from './servers/elected-group.ts'
import type { GroupNetwork } from './servers/group-network.ts'
import type { World } from './world.ts'

/** A new capability adds a file in `capabilities/` and a line here. Hooks run in this order. */
export const CAPABILITIES: readonly ((world: World) => Capability)[] = [
  topics,
  users,
  requestModes,
  groups,
  transactions,
  scheduled,
  retention,
  pushConsumers,
  popConsumers,
]

/** @param network one in which this process runs. Without it, there are no partitions. */
export function electedGroup(network?: GroupNetwork): Setup<ElectedGroup> {
  return {
    create: (folder, findings) => ElectedGroup.create(folder, findings, { network }),
    capabilities: [
      (world) => faults(world, network),
      grpcConsumer,
      ...CAPABILITIES,
      broadcastConsumers,
    ],
  }
}

/** The bucket is on loopback, so there are no partitions. */
export function tieredGroup(): Setup<ElectedGroup> {
  return {
    create: async (folder, findings) =>
      ElectedGroup.create(folder, findings, { bucket: await Bucket.start() }),
    capabilities: electedGroup().capabilities.map((one) => (one === retention ? eviction : one)),
  }
}
