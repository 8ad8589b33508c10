/**
 * Turns users and policies into accounts of RocketMQ 4 (PlainPermissionManager). Those have no
 * prefixes and no source addresses, so an account may get less than its user had, but never more.
 */
import { type AccessTables, subjectOf } from '../../broker/access/access-tables.ts'
import { decidingEntry, type Policies, type PolicyEntry } from '../../broker/access/decision.ts'
import { RETRY_PREFIX } from '../../protocol/system-topics.ts'

/** A single shorter name or password makes RocketMQ 4 reject the whole file. */
const KEY_LENGTH_MIN = 7
const ACTIONS = ['Pub', 'Sub'] as const

/** The topics and groups that exist. A prefix stands for those that it matches. */
export type KnownNames = Readonly<Record<'Topic' | 'Group', readonly string[]>>

export interface PlainAccounts {
  readonly accounts: readonly object[]
  /** A sentence for each user that gets less. */
  readonly losses: readonly string[]
  /** Those of the losses that leave an application without any access. */
  readonly lockouts: readonly string[]
}

export function plainAccountsOf(tables: AccessTables, known: KnownNames): PlainAccounts {
  const accounts: object[] = []
  const losses: string[] = []
  const lockouts: string[] = []
  for (const { name, password, type, status } of tables.users) {
    if (status !== 'enable') continue
    if (Math.min(name.length, password.length) < KEY_LENGTH_MIN) {
      const loss = `${name} is left out: name and password need ${KEY_LENGTH_MIN} characters`
      losses.push(loss)
      if (type !== 'Super') lockouts.push(loss)
      continue
    }
    const account = { accessKey: name, secretKey: password, admin: type === 'Super' }
    if (account.admin) {
      accounts.push(account)
      continue
    }
    const { custom, defaults } = tables.policiesOf(subjectOf(name))
    const policies = { custom: fromAnywhere(custom), defaults: fromAnywhere(defaults) }
    const [defaultTopicPerm, ...topicPerms] = permissionsOf(policies, 'Topic', known)
    const [defaultGroupPerm, ...groupPerms] = permissionsOf(policies, 'Group', known)
    accounts.push({ ...account, defaultTopicPerm, defaultGroupPerm, topicPerms, groupPerms })
    for (const { resource, sourceIps } of [...custom, ...defaults]) {
      if (sourceIps.length > 0) {
        losses.push(`${name} keeps on ${resource} only what it may do from every address`)
      } else if (isPrefix(resource)) {
        losses.push(`${name}: ${resource} becomes a list of the names that exist now`)
      }
    }
  }
  return { accounts, losses, lockouts }
}

function fromAnywhere(entries: readonly PolicyEntry[]): PolicyEntry[] {
  return entries
    .filter(({ decision, sourceIps }) => decision === 'Deny' || sourceIps.length === 0)
    .map((entry) => ({ ...entry, sourceIps: [] }))
}

/** The default permission, and then `NAME=PERMISSION` for each name that has another. */
function permissionsOf(policies: Policies, type: keyof KnownNames, known: KnownNames): string[] {
  const asker = { policies, sourceIp: '', clusterName: '' }
  const permissionOn = (...names: string[]) => {
    const allowed = ACTIONS.filter((action) =>
      names.every(
        (name) => decidingEntry({ type, name, actions: [action] }, asker)?.decision === 'Allow',
      ),
    )
    return allowed.join('|').toUpperCase() || 'DENY'
  }
  const patterns = [...policies.custom, ...policies.defaults]
    .filter(({ resource }) => resource.startsWith(`${type}:`))
    .map(({ resource }) => resource.slice(type.length + 1))
  // As a name, a pattern matches itself, and so stands for the future names with its prefix.
  const byDefault = permissionOn('*', ...patterns.filter((pattern) => pattern.endsWith('*')))
  // For RocketMQ 4, the permission on a retry topic is that on its group.
  const listed = [...new Set([...patterns, ...known[type]])]
    .filter((name) => /^[^*=\s]+$/.test(name) && !name.startsWith(RETRY_PREFIX))
    .filter((name) => permissionOn(name) !== byDefault)
  return [byDefault, ...listed.map((name) => `${name}=${permissionOn(name)}`)]
}

function isPrefix(resource: string): boolean {
  return /^(Topic|Group):.+\*$/.test(resource)
}
