/**
 * Reads the access files of RocketMQ 4.x (PlainPermissionManager), and turns their accounts into
 * users and policies of RocketMQ 5 (AuthMigrator).
 *
 * Version 4 lets requests from a `whiteRemoteAddress` pass without looking at signature and
 * permissions. Here the signature is always needed; from these addresses the user may then use all
 * topics and groups.
 */

import { didYouMean } from '../../../engine/base/closest-name.ts'
import type { AclInfo, UserInfo } from '../../protocol/access.ts'
import { TRACE_TOPIC } from '../../protocol/system-topics.ts'
import { ClientError } from '../message/client-error.ts'
import { importExternal } from '../message/external-package.ts'
import { networksOf } from './plain-acl-address.ts'

export interface PlainAclFile {
  /** For messages. */
  readonly path: string
  readonly text: string
}

export interface PlainAccount {
  readonly user: UserInfo
  /** Undefined for an administrator. */
  readonly acl: AclInfo | undefined
}

export interface PlainAcl {
  readonly accounts: readonly PlainAccount[]
  /** A sentence for each thing that users and policies cannot express. */
  readonly losses: readonly string[]
}

type Entry = AclInfo['policies'][number]['entries'][number]
type Fields = Readonly<Record<string, unknown>>

/** `Get` shows offsets and lag. It also looks up messages, so `PUB` must not include it. */
const ACTIONS: ReadonlyMap<string, readonly string[]> = new Map([
  ['PUB', ['Pub']],
  ['SUB', ['Sub', 'Get']],
  ['PUB|SUB', ['Pub', 'Sub', 'Get']],
  ['SUB|PUB', ['Pub', 'Sub', 'Get']],
])

const UNCHECKED_REQUESTS =
  'every account could read all statistics and reset offsets. Now it has Get only where it has ' +
  'SUB: grant Get on other topics and on the cluster, and Update for resets'

/** Stands for bytes that are not UTF-8. */
const UNDECODED = '\ufffd'

/** A broker adds `dataVersion` when it saves the file. */
const FILE_KEYS = ['accounts', 'globalWhiteRemoteAddresses', 'dataVersion']
const TEXT_KEYS = [
  'accessKey',
  'secretKey',
  'admin',
  'whiteRemoteAddress',
  'defaultTopicPerm',
  'defaultGroupPerm',
]
const ACCOUNT_KEYS = [...TEXT_KEYS, 'topicPerms', 'groupPerms']

/** @throws {ClientError} `CLIENT_OPTION_INVALID` for a file that is no access file */
export async function readPlainAcl(files: readonly PlainAclFile[]): Promise<PlainAcl> {
  const accounts = new Map<string, PlainAccount>()
  const losses: string[] = []
  for (const file of files) {
    const content = await fieldsIn(file)
    checkKeys(file, 'it', content, FILE_KEYS)
    if (JSON.stringify(content).includes(UNDECODED)) {
      throw invalid(file, 'a name or password is in an unknown encoding: save it as UTF-8')
    }
    const { accounts: given, globalWhiteRemoteAddresses: open } = content
    for (const address of listOf(file, 'globalWhiteRemoteAddresses', open)) {
      losses.push(`clients at ${text(address)} needed no user, and now need one`)
    }
    for (const account of listOf(file, 'accounts', given)) {
      const fields = isMapping(account) ? account : {}
      const name = text(fields['accessKey'])
      checkKeys(file, name || 'an account', fields, ACCOUNT_KEYS)
      if (name === '') throw invalid(file, 'an account has no accessKey')
      if (text(fields['secretKey']) === '') throw invalid(file, `${name} has no secretKey`)
      if (accounts.has(name)) losses.push(`${name} is in ${file.path} again: the first one counts`)
      else accounts.set(name, accountOf(file, fields, losses))
    }
  }
  if ([...accounts.values()].some(({ acl }) => acl !== undefined)) losses.push(UNCHECKED_REQUESTS)
  return { accounts: [...accounts.values()], losses }
}

/** The addresses from which RocketMQ 4 admits clients without an account. */
export async function openAddressesIn(file: PlainAclFile): Promise<string[]> {
  const key = 'globalWhiteRemoteAddresses'
  return listOf(file, key, (await fieldsIn(file))[key]).map(text)
}

/** A key or value that was skipped could be a denial. */
function checkKeys(file: PlainAclFile, owner: string, fields: Fields, known: string[]): void {
  for (const [key, value] of Object.entries(fields)) {
    if (!known.includes(key)) {
      // Without a space after its colon, a key includes the value, which may be a password.
      const shown = key.replace(/([:=\s]).*/s, '$1…')
      throw invalid(file, `${owner} has the unknown key ${shown}${didYouMean(shown, known)}`)
    }
    if (TEXT_KEYS.includes(key) && typeof (value ?? '') !== 'string') {
      throw invalid(file, `${owner} needs a single value for ${key}`)
    }
  }
}

/** All values stay texts, so that a password such as 0123 keeps its zero. */
async function fieldsIn(file: PlainAclFile): Promise<Fields> {
  const { parse, YAMLError } = await importExternal('yaml')
  try {
    // The warnings and messages of the parser quote the file, with its passwords.
    const value: unknown = parse(file.text, { schema: 'failsafe', merge: true, logLevel: 'error' })
    if (isMapping(value)) return value
  } catch (error) {
    if (!(error instanceof YAMLError))
      throw invalid(file, 'a value that begins with * needs quotes, and << needs a mapping')
    throw invalid(file, `line ${error.linePos?.[0].line} is not valid YAML (${error.code})`)
  }
  throw invalid(file, 'it has no accounts')
}

function accountOf(file: PlainAclFile, fields: Fields, losses: string[]): PlainAccount {
  const name = text(fields['accessKey'])
  const isAdmin = /^(true|yes|on)$/i.test(text(fields['admin']))
  const user = {
    username: name,
    password: text(fields['secretKey']),
    userType: isAdmin ? 'Super' : 'Normal',
    userStatus: 'enable',
  }
  const entry = (resource: string, perm: string): Entry => {
    const actions = ACTIONS.get(perm)
    if (actions === undefined && perm !== 'DENY') {
      losses.push(`${name}: ${perm} on ${resource} is no permission, and denied as before`)
    }
    return {
      resource,
      actions: [...(actions ?? ['All'])],
      sourceIps: undefined,
      decision: actions ? 'Allow' : 'Deny',
    }
  }
  const perms = (key: string, type: string) => {
    return listOf(file, key, fields[key]).map((one) => {
      const [, resource, perm = ''] = /^([^=]+)=([^=]*)$/.exec(text(one)) ?? []
      if (resource === undefined) throw invalid(file, `${name} needs NAME=PERMISSION in ${key}`)
      return entry(`${type}:${resource.trim()}`, perm.trim())
    })
  }
  const defaults = (key: string, type: string) => {
    const perm = text(fields[key])
    return perm === '' ? [] : [entry(`${type}:*`, perm)]
  }
  const listed = [...perms('topicPerms', 'Topic'), ...perms('groupPerms', 'Group')]
  if (isAdmin) {
    if (listed.length > 0) losses.push(`${name} is an administrator, who may now do everything`)
    return { user, acl: undefined }
  }
  const named = listed.filter(({ decision, resource }) => {
    if (decision === 'Deny' || !resource.endsWith('*')) return true
    losses.push(`${name}: ${resource} was no wildcard, and allows nothing as before`)
    return false
  })
  const open = openEntries(name, text(fields['whiteRemoteAddress']), losses)
  const general = [
    ...defaults('defaultTopicPerm', 'Topic'),
    ...defaults('defaultGroupPerm', 'Group'),
  ]
  const policies = [
    { policyType: 'Custom', entries: withTraces([...named, ...open]) },
    { policyType: 'Default', entries: general.flatMap((one) => [one, ...exceptions(one, named)]) },
  ].filter(({ entries }) => entries.length > 0)
  return { user, acl: { subject: `User:${name}`, policies } }
}

/** In version 4 a listed permission replaces the default. In version 5 it adds to it. */
function exceptions(general: Entry, named: readonly Entry[]): Entry[] {
  if (general.decision === 'Deny') return []
  return named.flatMap((entry) => {
    const isCovered = entry.resource.startsWith(general.resource.slice(0, -1))
    const actions = general.actions.filter((action: string) => !entry.actions.includes(action))
    if (!isCovered || entry.decision === 'Deny' || actions.length === 0) return []
    return { ...entry, actions, decision: 'Deny' }
  })
}

/** Since 4.9.4 every account may send traces, so files do not list that. A denial stays. */
function withTraces(entries: readonly Entry[]): Entry[] {
  const resource = `Topic:${TRACE_TOPIC}`
  const listed = entries.findLast((entry) => entry.resource === resource)
  if (listed?.decision === 'Deny') return [...entries]
  const actions = [...new Set(['Pub', ...(listed?.actions ?? [])])]
  const others = entries.filter((entry) => entry.resource !== resource)
  return [...others, { resource, actions, sourceIps: undefined, decision: 'Allow' }]
}

/** What the addresses of an account allow: all topics and groups. */
function openEntries(name: string, address: string, losses: string[]): Entry[] {
  if (address === '') return []
  const sourceIps = networksOf(address)
  if (sourceIps === undefined) {
    losses.push(`${name}: the addresses ${address} cannot be written as networks`)
    return []
  }
  losses.push(`${name} needed no password at ${address}, and now needs it there, too`)
  return ['Topic:*', 'Group:*'].map((resource) => {
    return { resource, actions: ['All'], sourceIps: [...sourceIps], decision: 'Allow' }
  })
}

function listOf(file: PlainAclFile, key: string, value: unknown): readonly unknown[] {
  if (value === undefined || value === null || value === '') return []
  if (Array.isArray(value)) return value
  throw invalid(file, `${key} is not a list`)
}

function isMapping(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function text(value: unknown): string {
  return typeof value === 'string' ? value.trim() : ''
}

function invalid({ path }: PlainAclFile, why: string): ClientError {
  return new ClientError('CLIENT_OPTION_INVALID', `${path} is no access file of RocketMQ 4: ${why}`)
}
