import { faults } from './capabilities/faults.ts'
import { groups } from './capabilities/groups.ts'
import { popConsumers } from './capabilities/pop-consumers.ts'
import { pushConsumers } from './capabilities/push-consumers.ts'
import { requestModes } from './capabilities/request-modes.ts'
import { retention } from './capabilities/retention.ts'
import { scheduled } from './capabilities/scheduled.ts'
import { topics } from './capabilities/topics.ts'
import { transactions } from './capabilities/transactions.ts'
import { users } from './capabilities/users.ts'
import type { Capability } from './capability.ts'
import type { Setup } from './cluster-run.ts'
import { ElectedGroup } from './servers/elected-group.ts'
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

export const ELECTED_GROUP: Setup<ElectedGroup> = {
  create: (folder, findings) => ElectedGroup.create(folder, findings),
  capabilities: [faults, ...CAPABILITIES],
}
