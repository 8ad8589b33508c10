/** The requests of `mqadmin createUser`, `createAcl` and so on (AdminBrokerProcessor). */
import { randomUUID } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import {
  AclInfo,
  AclInfos,
  DeleteAclHeader,
  ListAclsHeader,
  ListUsersHeader,
  SubjectHeader,
  UserHeader,
  UserInfo,
  UserInfos,
} from '../../protocol/access.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ACCESS_KEY } from '../../protocol/request-signature.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Route } from '../base/routes.ts'
import {
  aclOf,
  failed,
  infoOf,
  policiesOf,
  policyTypeOf,
  resourceOf,
  userOf,
} from './access-bodies.ts'
import { type AccessTables, type AccessUser, isAdministrator, subjectOf } from './access-tables.ts'
import { NO_POLICIES, type Policies, type PolicyEntry } from './decision.ts'

/**
 * The requests that change users and policies. `mqadmin` sends each to the slaves too, which
 * forward it: so where `isReplicated`, a change that is already made succeeds again.
 */
export function accessChanges(tables: AccessTables, isReplicated: () => boolean): readonly Route[] {
  const changing = (change: (request: RemotingCommand) => void) => (request: RemotingCommand) => {
    change(request)
    return createResponse(request, ResponseCode.SUCCESS)
  }
  return [
    [RequestCode.AUTH_CREATE_USER, changing((request) => putUser(tables, request, true))],
    [RequestCode.AUTH_UPDATE_USER, changing((request) => putUser(tables, request, false))],
    [RequestCode.AUTH_DELETE_USER, changing((request) => deleteUser(tables, request))],
    [RequestCode.AUTH_CREATE_ACL, changing((request) => putPolicies(tables, request))],
    [RequestCode.AUTH_UPDATE_ACL, changing((request) => putPolicies(tables, request))],
    [
      RequestCode.AUTH_DELETE_ACL,
      changing((request) => deletePolicies(tables, request, isReplicated())),
    ],
  ]
}

/** The requests that show users and policies. */
export function accessRoutes(tables: AccessTables): readonly Route[] {
  const shown = (request: RemotingCommand, body?: Buffer) =>
    createResponse(request, ResponseCode.SUCCESS, { body })
  return [
    [
      RequestCode.AUTH_GET_USER,
      (request) => {
        const user = tables.user(nameIn(request))
        return shown(request, user && encodeBody(UserInfo, infoOf(user)))
      },
    ],
    [
      RequestCode.AUTH_LIST_USER,
      (request) => {
        const { filter } = decodeHeader(ListUsersHeader, request.extFields)
        const users = tables.users.filter(({ name }) => name.includes(filter))
        return shown(
          request,
          users.length === 0 ? undefined : encodeBody(UserInfos, users.map(infoOf)),
        )
      },
    ],
    [
      RequestCode.AUTH_GET_ACL,
      (request) => {
        const subject = knownSubject(tables, request)
        const isKnown = tables.subjects.includes(subject)
        return shown(request, isKnown ? encodeBody(AclInfo, aclOf(tables, subject)) : undefined)
      },
    ],
    [
      RequestCode.AUTH_LIST_ACL,
      (request) => {
        const header = decodeHeader(ListAclsHeader, request.extFields)
        const acls = tables.subjects
          .filter((subject) => subject.includes(header.subjectFilter))
          .map((subject) => aclOf(tables, subject, header.resourceFilter))
          .filter(({ policies }) => policies.length > 0)
        return shown(request, acls.length === 0 ? undefined : encodeBody(AclInfos, acls))
      },
    ],
  ]
}

function nameIn({ extFields }: RemotingCommand): string {
  const { username } = decodeHeader(UserHeader, extFields)
  if (username.trim() !== '') return username
  throw new BrokerError(ResponseCode.INVALID_PARAMETER, 'the request names no user')
}

/** In a change, what is missing stays. */
function putUser(tables: AccessTables, request: RemotingCommand, isNew: boolean): void {
  const name = nameIn(request)
  const known = tables.user(name)
  const given = decodeBody(UserInfo, request.body)
  const user = userOf({
    ...infoOf(isNew ? undefined : known),
    ...withoutGaps(given),
    username: name,
  })
  if (isNew && known !== undefined && isDeepStrictEqual(infoOf(known), infoOf(user))) return
  if (isNew && known !== undefined) throw failed(`user ${name} already exists`)
  if (!isNew && known === undefined) throw failed(`user ${name} does not exist`)
  assertMayChange(tables, request, [known, user])
  if (!isAdministrator(user)) assertNotLastAdministrator(tables, name)
  const isSame = known?.password === user.password && known.status === user.status
  const credentialsId = isSame ? known.credentialsId : randomUUID()
  tables.putUser({ ...user, credentialsId })
}

function withoutGaps(info: UserInfo): Partial<UserInfo> {
  return Object.fromEntries(
    Object.entries(info).filter(([, value]) => value !== undefined && value !== ''),
  )
}

function deleteUser(tables: AccessTables, request: RemotingCommand): void {
  const name = nameIn(request)
  assertMayChange(tables, request, [tables.user(name)])
  assertNotLastAdministrator(tables, name)
  tables.removeUser(name)
}

/** Without one, nobody could change users, or with `accessControl=off` everybody. */
function assertNotLastAdministrator(tables: AccessTables, name: string): void {
  const [first, second] = tables.users.filter(isAdministrator)
  if (first?.name !== name || second !== undefined) return
  throw failed(`${name} is the last Super user that is enabled: create another one first`)
}

/** Only a Super user may make, change or delete one, as far as requests are signed. */
function assertMayChange(
  tables: AccessTables,
  { extFields }: RemotingCommand,
  users: readonly (AccessUser | undefined)[],
): void {
  const asking = extFields.get(ACCESS_KEY)
  const isSuper = asking === undefined || tables.user(asking)?.type === 'Super'
  if (isSuper || users.every((user) => user?.type !== 'Super')) return
  throw failed('The super user can only be changed by super user')
}

/** The entries of a request replace those with the same resource. */
function putPolicies(tables: AccessTables, request: RemotingCommand): void {
  const subject = subjectIn(tables, request)
  if (subject === undefined) {
    const { subject: unknown } = decodeHeader(SubjectHeader, request.extFields)
    throw failed(`subject ${unknown} does not exist`)
  }
  const given = policiesOf(decodeBody(AclInfo, request.body))
  const { custom, defaults } = tables.policiesOf(subject)
  tables.putPolicies(subject, {
    custom: merged(custom, given.custom),
    defaults: merged(defaults, given.defaults),
  })
}

export function merged(
  present: readonly PolicyEntry[],
  given: readonly PolicyEntry[],
): readonly PolicyEntry[] {
  const byResource = new Map([...present, ...given].map((entry) => [entry.resource, entry]))
  return [...byResource.values()]
}

/** Without a resource, all entries of the subject go. */
function deletePolicies(tables: AccessTables, request: RemotingCommand, mayRepeat: boolean): void {
  const subject = knownSubject(tables, request)
  const { policyType, resource } = decodeHeader(DeleteAclHeader, request.extFields)
  if (!mayRepeat && !tables.subjects.includes(subject)) throw failed(`${subject} has no ACL`)
  if (resource === '') {
    tables.putPolicies(subject, NO_POLICIES)
    return
  }
  const unwanted = resourceOf(resource)
  const without = (entries: readonly PolicyEntry[]) =>
    entries.filter((entry) => entry.resource !== unwanted)
  const { custom, defaults } = tables.policiesOf(subject)
  const next: Policies =
    policyTypeOf(policyType) === 'Custom'
      ? { custom: without(custom), defaults }
      : { custom, defaults: without(defaults) }
  tables.putPolicies(subject, next)
}

/** The user whose permissions a request is about. @throws {BrokerError} NO_PERMISSION */
function knownSubject(tables: AccessTables, request: RemotingCommand): string {
  const subject = subjectIn(tables, request)
  if (subject !== undefined) return subject
  throw failed('the subject does not exist')
}

function subjectIn(tables: AccessTables, { extFields }: RemotingCommand): string | undefined {
  const { subject } = decodeHeader(SubjectHeader, extFields)
  const [type = '', ...name] = subject.split(':')
  const isUser = type.toLowerCase() === 'user' && tables.user(name.join(':')) !== undefined
  return isUser ? subjectOf(name.join(':')) : undefined
}
