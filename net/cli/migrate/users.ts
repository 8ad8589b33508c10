/** The work of `agena migrate users`: makes the users of a store and of RocketMQ the same. */
import type { Stats } from 'node:fs'
import { copyFile, lchown, mkdir, readFile, rename, stat } from 'node:fs/promises'
import { join } from 'node:path'
import process from 'node:process'
import { isDeepStrictEqual } from 'node:util'
import { StoreError } from '../../../engine/base/errors.ts'
import { FOLDER_MODE, newMode } from '../../../engine/base/new-modes.ts'
import { pathExists } from '../../../engine/base/path-exists.ts'
import { systemClock } from '../../../engine/base/real-timers.ts'
import { BACKUP_SUFFIX, replaceFile } from '../../../engine/base/replace-file.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { type StoreLayout, storeLayout } from '../../../engine/file/store-layout.ts'
import { listDLedgerFolders } from '../../../engine/store/data-forms.ts'
import { findStore } from '../../../engine/store/found-store.ts'
import { aclOf, infoOf, policiesOf, userOf } from '../../broker/access/access-bodies.ts'
import { merged } from '../../broker/access/access-routes.ts'
import { AccessTables, type AccessUser, subjectOf } from '../../broker/access/access-tables.ts'
import { NO_POLICIES, type Policies } from '../../broker/access/decision.ts'
import { AdminClient } from '../../client/admin/index.ts'
import {
  openAddressesIn,
  type PlainAccount,
  type PlainAclFile,
  readPlainAcl,
} from '../../client/admin/plain-acl.ts'
import { importExternal } from '../../client/message/external-package.ts'
import { decodeFile } from '../../protocol/json-file.ts'
import { type JsonShape } from '../../protocol/json-shape.ts'
import { SubscriptionGroupTable } from '../../protocol/subscription-group.ts'
import { TopicConfigTable } from '../../protocol/topic-config.ts'
import { isAddress } from '../../remoting/address.ts'
import { accessFiles, filesBelow } from '../admin/families/acl-import.ts'
import { UsageError } from '../admin/usage-error.ts'
import { clusterOptions, givenCredentials } from '../cluster-options.ts'
import { findLockHolder } from '../inspect/lock-holder.ts'
import { printRow } from '../print-message.ts'
import { TransferError, withFiles } from '../transfer/transfer-error.ts'
import { type KnownNames, plainAccountsOf } from './plain-accounts.ts'
import { ServedBroker } from './served-broker.ts'

export interface UsersArguments {
  readonly from?: string
  readonly to?: string
}

/** By name. */
type Users = ReadonlyMap<string, { readonly user: AccessUser; readonly policies: Policies }>
/** A broker of RocketMQ 5, or the folder `conf` of RocketMQ 4. */
type Place = ServedBroker | string

const OWNER_ONLY = 0o600
const PERMISSION_BITS = 0o777

/**
 * @throws {AgenaError} `TRANSFER_USERS_MISSING`, `TRANSFER_FILE_UNUSABLE`, `STORE_LOCKED`; as any
 * request
 */
export async function copyUsers(directory: string, places: UsersArguments): Promise<void> {
  const { from = directory, to = directory } = places
  const notes = await withFiles(`copy the users of ${from} to ${to}`, copy(directory, places))
  for (const note of notes) await printRow([note])
}

async function copy(directory: string, { from, to = '' }: UsersArguments): Promise<string[]> {
  const files = nodeFileSystem()
  const isDLedger = listDLedgerFolders(files, directory).length > 0
  const layout = isDLedger ? storeLayout(directory) : findStore(files, directory)
  const name = from ?? to
  await using admin = isAddress(name) ? new AdminClient(clusterOptions(name)) : undefined
  const place = admin === undefined ? name : await ServedBroker.at(admin, name)
  return await (from === undefined ? copyOut(layout, place) : copyIn(layout, place))
}

/** The users of RocketMQ, and a sentence for each thing that they lose in Agena. */
export async function usersAt(place: Place): Promise<{ users: Users; losses: readonly string[] }> {
  const { accounts, losses } =
    typeof place === 'string'
      ? await readPlainAcl(await accessFilesAt(place))
      : { accounts: await accountsAt(place), losses: [] }
  const users = accounts.map(({ user, acl }) => {
    return {
      user: userOf(user),
      policies: acl === undefined ? NO_POLICIES : lastEntries(policiesOf(acl)),
    }
  })
  return { users: new Map(users.map((one) => [one.user.name, one])), losses }
}

async function accessFilesAt(path: string): Promise<readonly PlainAclFile[]> {
  try {
    return await accessFiles(path)
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
    throw new TransferError('TRANSFER_USERS_MISSING', error.message)
  }
}

/** Of several entries for a resource, the last one counts, as in both versions of RocketMQ. */
function lastEntries({ custom, defaults }: Policies): Policies {
  return { custom: merged([], custom), defaults: merged([], defaults) }
}

async function accountsAt({ admin, address, keepsAcls }: ServedBroker): Promise<PlainAccount[]> {
  const acls = keepsAcls ? await admin.access.acls(address) : []
  return (await admin.access.users(address)).map((user) => {
    return { user, acl: acls.find(({ subject }) => subject === subjectOf(user.username ?? '')) }
  })
}

/** Names of the users that only one side has, or that differ. */
export function differingUsers(tables: AccessTables, users: Users): string[] {
  return [...new Set([...users.keys(), ...tables.users.map(({ name }) => name)])].filter((name) => {
    const other = users.get(name)
    const stored = [infoOf(tables.user(name)), tables.policiesOf(subjectOf(name))]
    return !isDeepStrictEqual([infoOf(other?.user), other?.policies], stored)
  })
}

async function copyIn(layout: StoreLayout, place: Place): Promise<string[]> {
  // RocketMQ locks only the file `lock`.
  if (layout.logFolders.some((folder) => findLockHolder(folder).state === 'held')) {
    const message = `Agena serves ${layout.root}: use "agena admin copyUser" or "importAcl"`
    throw new StoreError('STORE_LOCKED', message)
  }
  const { users, losses } = await usersAt(place)
  if (users.size === 0) throw noUsers('RocketMQ')
  const tables = new AccessTables(layout.work)
  const removed = tables.users.map(({ name }) => name).filter((name) => !users.has(name))
  for (const name of removed) tables.removeUser(name)
  for (const [name, { user, policies }] of users) {
    tables.putUser(user)
    tables.putPolicies(subjectOf(name), policies)
  }
  const owner = await stat([layout.work, layout.config].find(pathExists) ?? layout.root)
  await mkdir(layout.work, { recursive: true, mode: newMode(layout.work, FOLDER_MODE) })
  await tables.save()
  await giveTo(owner, [layout.work, tables.path, tables.path + BACKUP_SUFFIX])
  return [
    `users in ${layout.root}: ${users.size}`,
    ...removed.map((name) => `removed ${name}`),
    ...losses,
  ]
}

/** Otherwise only root could read what root has written, and not the broker's user. */
export async function giveTo({ uid, gid }: Stats, paths: readonly string[]): Promise<void> {
  if (process.getuid?.() !== 0) return
  for (const path of paths.filter(pathExists)) await lchown(path, uid, gid)
}

function copyOut(layout: StoreLayout, place: Place): Promise<string[]> {
  const tables = new AccessTables(layout.work)
  if (tables.users.length === 0) throw noUsers(layout.root)
  return typeof place === 'string' ? writeFiles(tables, layout, place) : updateBroker(tables, place)
}

async function updateBroker(tables: AccessTables, broker: ServedBroker): Promise<string[]> {
  const {
    admin: { access },
    address,
    keepsAcls,
  } = broker
  const { users } = await usersAt(broker)
  const notes = [`users at ${address}: ${tables.users.length}`]
  // A change of the user who signs these requests may end its access.
  const isOwn = (name: string) => Number(name === givenCredentials().accessKey)
  for (const name of differingUsers(tables, users).sort((a, b) => isOwn(a) - isOwn(b))) {
    const [wanted, present] = [tables.user(name), users.get(name)]
    if (wanted === undefined) {
      // A deleted user would return with the next start, if the settings name it.
      await access.updateUser(address, { ...infoOf(present?.user), userStatus: 'disable' })
      notes.push(`disabled ${name}`)
      continue
    }
    const subject = subjectOf(name)
    if (present === undefined) await access.createUser(address, infoOf(wanted))
    else if (present.policies !== NO_POLICIES) await access.deleteAcl(address, subject)
    const acl = aclOf(tables, subject)
    if (acl.policies.length > 0) {
      if (keepsAcls) await access.createAcl(address, acl)
      else notes.push(`${name} has no ACL there: the broker has no authorizationMetadataProvider`)
    }
    if (present !== undefined) await access.updateUser(address, infoOf(wanted))
  }
  return notes
}

/** The accounts of all other files would win over those of `plain_acl.yml`. */
async function writeFiles(
  tables: AccessTables,
  layout: StoreLayout,
  folder: string,
): Promise<string[]> {
  const { accounts, losses } = plainAccountsOf(tables, await namesIn(layout))
  const former = await formerFiles(folder)
  // The slaves of RocketMQ 4 cannot sign their requests, and depend on these.
  const open = [...new Set((await Promise.all(former.map(openAddressesIn))).flat())]
  const { stringify } = await importExternal('yaml')
  const style = {
    defaultStringType: 'QUOTE_DOUBLE',
    defaultKeyType: 'PLAIN',
    lineWidth: 0,
  } as const
  const text = stringify({ globalWhiteRemoteAddresses: open, accounts }, style)
  const target = join(folder, 'plain_acl.yml')
  const suffix = `.replaced-${systemClock()}`
  const model = former.at(-1)?.path
  const owner = await stat(model ?? folder)
  const mode = model === undefined ? OWNER_ONLY : owner.mode & PERMISSION_BITS
  if (model === target) await copyFile(target, target + suffix)
  await replaceFile(target, text, mode)
  await giveTo(owner, [target, target + BACKUP_SUFFIX])
  // Last, so that a command that has failed can be repeated with all open addresses.
  for (const { path } of former) if (path !== target) await rename(path, path + suffix)
  return [
    `accounts in ${target}: ${accounts.length}`,
    ...former.map(({ path }) => `kept the old file as ${path}${suffix}`),
    ...open.map((address) => `clients at ${address} need no account (globalWhiteRemoteAddresses)`),
    ...losses,
  ]
}

async function formerFiles(folder: string): Promise<readonly PlainAclFile[]> {
  if ((await filesBelow(folder)).length > 0) return accessFiles(folder)
  // RocketMQ would not read a file in its home folder, and go on with the old accounts.
  const conf = join(folder, 'conf')
  if (!pathExists(conf) || (await filesBelow(conf)).length === 0) return []
  const message = `RocketMQ reads its accounts from ${conf}: name that folder. Nothing was changed`
  throw new TransferError('TRANSFER_FILE_UNUSABLE', message)
}

async function namesIn({ config }: StoreLayout): Promise<KnownNames> {
  const read = async <T>(name: string, shape: JsonShape<T>) => {
    const path = join(config, name)
    return pathExists(path) ? decodeFile(shape, await readFile(path)) : undefined
  }
  const topics = await read('topics.json', TopicConfigTable)
  const groups = await read('subscriptionGroup.json', SubscriptionGroupTable)
  return {
    Topic: [...(topics?.topicConfigTable.keys() ?? [])],
    Group: [...(groups?.subscriptionGroupTable.keys() ?? [])],
  }
}

function noUsers(source: string): TransferError {
  return new TransferError('TRANSFER_USERS_MISSING', `${source} has no users. Nothing was changed`)
}
