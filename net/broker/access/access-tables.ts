/**
 * Users and their policies, in the file `agena/access.json` that only the broker's own user may
 * read. RocketMQ keeps them in two RocksDB folders.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathExists } from '../../../engine/base/path-exists.ts'
import { replaceStoreFile } from '../../../engine/file/store-writes.ts'
import { decodeFile } from '../../protocol/json-file.ts'
import {
  boolean,
  encodeBody,
  type JsonShape,
  list,
  object,
  optional,
  text,
} from '../../protocol/json-shape.ts'
import type { Credentials } from '../../protocol/request-signature.ts'
import { ConfigFileError } from '../base/config-file-error.ts'
import type { Action } from '../base/permissions.ts'
import { TableJournal } from '../base/table-journal.ts'
import { NO_POLICIES, type Policies, type PolicyEntry } from './decision.ts'

const FILE_MODE = 0o600
const SUBJECT_PREFIX = 'User:'

/** A user. `Super` users may do everything. */
export interface AccessUser {
  readonly name: string
  readonly password: string
  readonly type: 'Super' | 'Normal'
  readonly status: 'enable' | 'disable'
  /**
   * New for a new user, password or status, even if they equal earlier ones, so that sessions end
   * with them. Users from settings, imports and earlier releases have none.
   */
  readonly credentialsId?: string | undefined
}

interface SavedPolicies extends Policies {
  readonly subject: string
}

export interface SavedAccess {
  readonly users: readonly AccessUser[]
  readonly policies: readonly SavedPolicies[]
  /** Only for slaves, and without users: see {@link AccessTables.wasUsed}. */
  readonly wasUsed?: boolean | undefined
}

const entries = list(
  object({ resource: text, actions: list(text), sourceIps: list(text), decision: text }),
) as JsonShape<readonly PolicyEntry[]>

export const SavedAccess: JsonShape<SavedAccess> = object<SavedAccess>({
  users: list(
    object({
      name: text,
      password: text,
      type: text,
      status: text,
      credentialsId: optional(text),
    }) as JsonShape<AccessUser>,
  ),
  policies: list(object({ subject: text, custom: entries, defaults: entries })),
  wasUsed: optional(boolean),
})

/** @param userName the user whose account or policies have changed */
type AccessListener = (userName: string) => void

export class AccessTables {
  readonly path: string
  readonly #users = new Map<string, AccessUser>()
  /** By subject, such as `User:alice`. */
  readonly #policies = new Map<string, Policies>()
  #saving: Promise<void> = Promise.resolve()
  #isSaved = true
  readonly #listeners: AccessListener[] = []
  readonly journal = new TableJournal()
  /** Changes with every change of a user or policy. */
  version = 0
  /** Whether the store has ever had a user. If it has none now, they were deleted. */
  wasUsed: boolean

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(workDirectory: string) {
    this.path = join(workDirectory, 'access.json')
    this.wasUsed = pathExists(this.path)
    if (this.wasUsed) this.#take(this.#read())
  }

  /** Sorted by name, as RocketMQ shows them. */
  get users(): readonly AccessUser[] {
    return [...this.#users.values()].sort((left, right) => (left.name < right.name ? -1 : 1))
  }

  /** Subjects with policies, sorted. */
  get subjects(): readonly string[] {
    return [...this.#policies.keys()].sort()
  }

  /** Whether an enabled user may do everything. */
  get hasAdministrator(): boolean {
    return this.users.some(isAdministrator)
  }

  onChange(listener: AccessListener): void {
    this.#listeners.push(listener)
  }

  user(name: string): AccessUser | undefined {
    return this.#users.get(name)
  }

  /** The password of the user with that name, if it is not that of the credentials. */
  differingPassword({ accessKey, secretKey }: Credentials): string | undefined {
    const password = this.user(accessKey)?.password
    return password === secretKey ? undefined : password
  }

  policiesOf(subject: string): Policies {
    return this.#policies.get(subject) ?? NO_POLICIES
  }

  putUser(user: AccessUser): void {
    this.wasUsed = true
    this.#users.set(user.name, user)
    this.#changed(user.name, [subjectOf(user.name)])
  }

  removeUser(name: string): void {
    this.#users.delete(name)
    this.#policies.delete(subjectOf(name))
    this.#changed(name, [subjectOf(name), aclKeyOf(name)])
  }

  /** Without any entry, the subject goes. */
  putPolicies(subject: string, policies: Policies): void {
    const isEmpty = policies.custom.length + policies.defaults.length === 0
    if (isEmpty) this.#policies.delete(subject)
    else this.#policies.set(subject, policies)
    const name = subject.slice(SUBJECT_PREFIX.length)
    this.#changed(name, [aclKeyOf(name)])
  }

  /** All users and policies, as in the file. */
  get saved(): SavedAccess {
    const policies = [...this.#policies].map(([subject, own]) => ({ subject, ...own }))
    return { users: this.users, policies }
  }

  /** Writes all changes to the disk. One save follows the other, and writes the newest tables. */
  save(): Promise<void> {
    const saved = this.#saving.then(async () => {
      if (this.#isSaved) return
      this.#isSaved = true
      await replaceStoreFile(this.path, encodeAccess(this.saved), FILE_MODE)
    })
    // The caller gets the error. The next save tries again.
    this.#saving = saved.catch(() => {
      this.#isSaved = false
    })
    return saved
  }

  #take({ users, policies }: SavedAccess): void {
    for (const user of users) this.#users.set(user.name, user)
    for (const { subject, ...own } of policies) this.#policies.set(subject, own)
  }

  #read(): SavedAccess {
    try {
      return decodeFile(SavedAccess, readFileSync(this.path))
    } catch (cause) {
      const message = `${this.path} cannot be read, and no user can authenticate without it`
      throw new ConfigFileError('BROKER_TABLE_UNREADABLE', message, { cause })
    }
  }

  #changed(userName: string, keys: readonly string[]): void {
    for (const key of keys) this.journal.note(key)
    this.version += 1
    this.#isSaved = false
    for (const listener of this.#listeners) listener(userName)
  }
}

export function isAdministrator({ status, type }: AccessUser): boolean {
  return type === 'Super' && status === 'enable'
}

/** The content of the file, and of a snapshot. */
export function encodeAccess(access: SavedAccess): Buffer {
  return encodeBody(SavedAccess, access)
}

export function subjectOf(userName: string): string {
  return SUBJECT_PREFIX + userName
}

/** The key of a user's policies in the journal. That of the user is the subject. */
export function aclKeyOf(userName: string): string {
  return `Acl:${userName}`
}

export const ACTIONS: readonly (Action | 'All')[] = [
  'All',
  'Pub',
  'Sub',
  'Create',
  'Update',
  'Delete',
  'Get',
  'List',
]
