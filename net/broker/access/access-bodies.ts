/** Users and policies as requests have them, and as the broker keeps them. */
import { type AclInfo, AclInfos, type UserInfo, UserInfos } from '../../protocol/access.ts'
import { decodeBody, type JsonShape } from '../../protocol/json-shape.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { isAddressRange } from '../../remoting/address-ranges.ts'
import { BrokerError } from '../base/broker-error.ts'
import { ACTIONS, type AccessTables, type AccessUser, encodeAccess } from './access-tables.ts'
import type { Policies, PolicyEntry } from './decision.ts'

/** Words of requests, which may be in upper or lower case. */
const USER_TYPES = ['Super', 'Normal'] as const
const USER_STATES = ['enable', 'disable'] as const
const RESOURCE_TYPES = ['Cluster', 'Topic', 'Group'] as const
const DECISIONS = ['Allow', 'Deny'] as const
const POLICY_TYPES = ['Custom', 'Default'] as const

/** A new user is a Normal one, and enabled. */
export function infoOf(user: AccessUser | undefined): UserInfo {
  const { name, password, type = 'Normal', status = 'enable' } = user ?? {}
  return { username: name, password, userType: type, userStatus: status }
}

export function aclOf(tables: AccessTables, subject: string, resourceFilter = ''): AclInfo {
  const { custom, defaults } = tables.policiesOf(subject)
  const types = [
    ['Custom', custom],
    ['Default', defaults],
  ] as const
  const policies = types.map(([policyType, entries]) => ({
    policyType,
    entries: entries
      .filter(({ resource }) => resource.includes(resourceFilter))
      .map((entry) => ({
        ...entry,
        actions: [...entry.actions],
        sourceIps: entry.sourceIps.length === 0 ? undefined : [...entry.sourceIps],
      })),
  }))
  return { subject, policies: policies.filter(({ entries }) => entries.length > 0) }
}

/** @throws {BrokerError} NO_PERMISSION */
export function userOf({ username: name = '', password = '', ...info }: UserInfo): AccessUser {
  if (password === '') throw failed('a user needs a password')
  return {
    name,
    password,
    type: wordOf('userType', info.userType ?? 'Normal', USER_TYPES),
    status: wordOf('userStatus', info.userStatus ?? 'enable', USER_STATES),
  }
}

/** One of some words. @throws {BrokerError} NO_PERMISSION */
function wordOf<Word extends string>(field: string, given: string, words: readonly Word[]): Word {
  const word = words.find((one) => one.toLowerCase() === given.trim().toLowerCase())
  if (word !== undefined) return word
  throw failed(`the ${field} is ${given}, but must be ${words.join(' or ')}`)
}

/** `Topic:NAME` and the like, or `*`. @throws {BrokerError} NO_PERMISSION */
export function resourceOf(given: string): string {
  const [type = '', ...name] = given.trim().split(':')
  if (type === '*' && name.length === 0) return '*'
  if (name.join(':') !== '') return `${wordOf('resource', type, RESOURCE_TYPES)}:${name.join(':')}`
  throw failed(`the resource is ${given}, but must be *, Topic:NAME, Group:NAME or Cluster:NAME`)
}

/** `Custom` or `Default`. @throws {BrokerError} NO_PERMISSION */
export function policyTypeOf(given: string | undefined): 'Custom' | 'Default' {
  return wordOf('policyType', given ?? 'Custom', POLICY_TYPES)
}

/** @throws {BrokerError} NO_PERMISSION */
export function policiesOf({ policies }: AclInfo): Policies {
  const entriesOf = (areDefault: boolean): readonly PolicyEntry[] =>
    policies
      .filter(({ policyType }) => (policyTypeOf(policyType) === 'Default') === areDefault)
      .flatMap(({ entries }) => entries.map(entryOf))
  return { custom: entriesOf(false), defaults: entriesOf(true) }
}

/**
 * A snapshot of another broker's users and policies, from its lists of them.
 * @throws {BrokerError} NO_PERMISSION
 */
export function snapshotOfLists(users: Buffer, acls: Buffer): Buffer {
  const policies = listIn(AclInfos, acls).map((acl) => {
    return { subject: acl.subject ?? '', ...policiesOf(acl) }
  })
  return encodeAccess({ users: listIn(UserInfos, users).map(userOf), policies })
}

/** An answer without anything has no body. */
function listIn<T>(shape: JsonShape<readonly T[]>, body: Buffer): readonly T[] {
  return body.length === 0 ? [] : decodeBody(shape, body)
}

type GivenEntry = AclInfo['policies'][number]['entries'][number]

function entryOf({ resource, actions, sourceIps = [], decision = '' }: GivenEntry): PolicyEntry {
  if (actions.length === 0) throw failed('The actions of the acl are missing')
  const wrong = sourceIps.find((range: string) => !isAddressRange(range))
  if (wrong !== undefined) {
    throw failed(`the source IP is ${wrong}, but must be as 10.0.0.7 or 10.0.0.0/8`)
  }
  return {
    resource: resourceOf(resource),
    actions: actions.map((action: string) => wordOf('action', action, ACTIONS)),
    sourceIps,
    decision: wordOf('decision', decision, DECISIONS),
  }
}

/** The refusal of a change, with the code that RocketMQ uses for each. */
export function failed(remark: string): BrokerError {
  return new BrokerError(ResponseCode.NO_PERMISSION, remark)
}
