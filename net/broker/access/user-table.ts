import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { type KeyedTable, keyedTable } from '../base/keyed-table.ts'
import type { PolledMaster } from '../base/table.ts'
import { snapshotOfLists } from './access-bodies.ts'
import type { AccessGuard } from './access-guard.ts'
import {
  type AccessTables,
  type AccessUser,
  aclKeyOf,
  SavedAccess,
  subjectOf,
} from './access-tables.ts'
import { NO_POLICIES, type Policies } from './decision.ts'

const USER_MEMBERS = ['name', 'password', 'type', 'status', 'credentialsId']
const ACL_MEMBERS = ['custom', 'defaults', 'resource', 'actions', 'sourceIps', 'decision']

/** By `User:NAME` and `Acl:NAME`. */
type Entry = AccessUser | Policies

export interface UserTableParts {
  readonly access: AccessTables
  readonly guard: Pick<AccessGuard, 'isOn' | 'administrationRejection'>
  readonly logger: Logger
}

/** Users and policies as a table. It has the passwords, so only a Super user gets it. */
export function userTable(parts: UserTableParts, addFirstUsers: () => void): KeyedTable {
  const { access, guard, logger } = parts
  // RocketMQ's slaves have users of their own.
  const isPolledFrom = ({ isAgena }: PolledMaster) => guard.isOn && isAgena
  return keyedTable<Entry, SavedAccess>({
    file: 'agena/access.json',
    journal: access.journal,
    keys: () => entriesIn(access.saved).map(([key]) => key),
    get(key) {
      if (isUser(key)) return access.user(nameOf(key))
      const policies = access.policiesOf(subjectOf(nameOf(key)))
      return policies === NO_POLICIES ? undefined : policies
    },
    set(key, entry) {
      const name = nameOf(key)
      if (entry !== undefined && 'password' in entry) access.putUser(entry)
      else if (isUser(key)) access.removeUser(name)
      else access.putPolicies(subjectOf(name), entry ?? NO_POLICIES)
    },
    replicas: {
      shape: SavedAccess,
      // Slaves of all releases take every snapshot for the whole table.
      pack: () => ({
        ...access.saved,
        wasUsed: access.users.length === 0 ? access.wasUsed : undefined,
      }),
      unpack: entriesIn,
      // A master that has never had users would end all access here.
      replacedKeys: ({ users, wasUsed }, keys) =>
        users.length === 0 && !wasUsed ? (keys ?? []) : undefined,
    },
    shards: {
      format: (entry, key) => JSON.stringify(entry, isUser(key) ? USER_MEMBERS : ACL_MEMBERS),
      parse: (text) => JSON.parse(text) as Entry,
      // A shard may have a user only because it missed the deletion.
      maySpread: () => false,
      addFirstEntries: addFirstUsers,
    },
    isReadable: (request, connection) => {
      return guard.administrationRejection(request, connection) === undefined
    },
    isPolledFrom,
    async poll(master) {
      if (!isPolledFrom(master)) return undefined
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
  })
}

function entriesIn({ users, policies }: SavedAccess): (readonly [string, Entry])[] {
  return [
    ...users.map((user) => [subjectOf(user.name), user] as const),
    ...policies.map(({ subject, ...own }) => [aclKeyOf(nameOf(subject)), own] as const),
  ]
}

function nameOf(key: string): string {
  return key.slice(key.indexOf(':') + 1)
}

function isUser(key: string): boolean {
  return key === subjectOf(nameOf(key))
}
