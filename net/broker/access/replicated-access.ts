import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { ReplicatedTable } from '../base/table.ts'
import { snapshotOfLists } from './access-bodies.ts'
import type { AccessGuard } from './access-guard.ts'
import type { AccessTables } from './access-tables.ts'

export interface ReplicatedAccessParts {
  readonly access: AccessTables
  readonly guard: AccessGuard
  readonly logger: Logger
}

/** Users and policies as a table. It has the passwords, so only a Super user gets it. */
export function replicatedAccess({
  access,
  guard,
  logger,
}: ReplicatedAccessParts): ReplicatedTable {
  return {
    kind: 'decisions',
    name: 'access',
    journal: access.journal,
    snapshot: () => access.snapshot(),
    adopt: (snapshot) => access.adopt(snapshot),
    isReadable: (request, connection) => {
      return guard.administrationRejection(request, connection) === undefined
    },
    async poll(master) {
      // RocketMQ's slaves have users of their own.
      if (!guard.isOn || !master.isAgena) return undefined
      const users = await master.ask(createRequest(RequestCode.AUTH_LIST_USER))
      const acls = await master.ask(createRequest(RequestCode.AUTH_LIST_ACL))
      return snapshotOfLists(users.body, acls.body)
    },
    async save() {
      try {
        await access.save()
        return true
      } catch (error) {
        logger.error(`cannot save users and policies: ${describeError(error)}`)
        return false
      }
    },
  }
}
