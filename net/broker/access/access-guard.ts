/**
 * Authenticates requests by their signature, and authorizes them by the policies of their user
 * (AuthenticationEvaluator, AuthorizationEvaluator).
 */

import { assert } from '../../../engine/base/assert.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { decodeMessage } from '../../../engine/format/stored-message.ts'
import type { PermissionQuery } from '../../protocol/name-server-access.ts'
import { poppedTopicOf } from '../../protocol/pop/retry-topics.ts'
import { ACCESS_KEY, hasSignatureOf, isSignedWith } from '../../protocol/request-signature.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { isSystemTopic } from '../../protocol/system-topics.ts'
import { isWithin } from '../../remoting/address-ranges.ts'
import type { Peer } from '../../remoting/peer.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import { connectionState, type Sender, type Signer } from '../base/connection-state.ts'
import {
  isOnRetryTopic,
  type Need,
  nameServerPermissionFor,
  needsOfOwner,
  needToRead,
  type Permission,
  permissionFor,
  type RetryOwner,
} from '../base/permissions.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { type AccessTables, type AccessUser, subjectOf } from './access-tables.ts'
import { decidingEntry, type PolicyEntry } from './decision.ts'

const UNPROVEN =
  'the ACL must also allow a broker that forwards without innerClientAuthenticationCredentials'

/** The parts of a request that permissions depend on. */
type AskedFor = Pick<RemotingCommand, 'code' | 'extFields' | 'body'>

/** An authenticated user, or the reason why authentication failed. */
type Identity = AccessUser | string

/** The user that a request names, and the check of its signature, in any protocol. */
export interface Claim {
  /** Empty for a request that is not signed. */
  readonly name: string
  isSignedWith(password: string): boolean
}

/** Access control rejects a request. */
export class AccessError extends BrokerError {
  constructor(rejection: string) {
    super(ResponseCode.NO_PERMISSION, rejection)
  }
}

export interface AccessGuardParts {
  readonly config: BrokerConfig
  readonly tables: AccessTables
  readonly logger: Logger
  /** The groups whose retries may be in a topic, as the tables are now. */
  readonly retryOwnersOf: (topic: string) => readonly RetryOwner[]
}

export class AccessGuard {
  readonly #parts: AccessGuardParts
  /** Separate, so that many unauthenticated clients cannot hide a missing permission. */
  readonly #authenticationLog: LimitedLogger
  readonly #authorizationLog: LimitedLogger
  /** Requests that were rejected, or would have been. */
  refusedCount = 0
  #settingsVersion = 0

  constructor(parts: AccessGuardParts) {
    this.#parts = parts
    this.#authenticationLog = new LimitedLogger(parts.logger)
    this.#authorizationLog = new LimitedLogger(parts.logger)
  }

  /** Whether requests are checked. Only a start changes that. */
  get isOn(): boolean {
    return this.#parts.config.accessControl !== 'off'
  }

  /** Changes with every change of a user, a policy or a setting. */
  get version(): number {
    return this.#parts.tables.version + this.#settingsVersion
  }

  noteSettingsChange(): void {
    this.#settingsVersion += 1
  }

  /**
   * Checks a request, and records its signer with the connection. With `accessControl=report`,
   * rejections are only logged.
   * @throws {BrokerError} NO_PERMISSION
   */
  check(request: RemotingCommand, connection: Peer): void {
    const needs = () => this.#needsOf(this.#permissionFor(request.code), request)
    this.authorize(claimOf(request), request.code, needs, connection)
  }

  /** Whether {@link check} would let a request pass. It counts and logs nothing. */
  wouldPass(request: RemotingCommand, connection: Peer): boolean {
    if (!this.#isEnforced) return true
    const { code } = request
    const identity = this.#authenticate(claimOf(request), code, connection)
    const permission = this.#permissionFor(code)
    const needs = () => this.#needsOf(permission, request)
    return this.#rejectionOf(identity, code, permission, needs, connection) === undefined
  }

  /**
   * {@link check} for any protocol.
   * @param code the remoting request with the same effect, which whitelists may name
   * @returns true when the claim is authentic and its user has the permission
   * @throws {AccessError}
   */
  authorize(claim: Claim, code: number, needs: () => readonly Need[], connection: Peer): boolean {
    const identity = this.#authenticate(claim, code, connection)
    const user = typeof identity === 'string' ? undefined : identity
    connectionState(connection).signer = user
    const permission = this.#permissionFor(code)
    const rejection = this.#rejectionOf(identity, code, permission, needs, connection)
    this.#reject(rejection, user === undefined ? this.#authenticationLog : this.#authorizationLog)
    return user !== undefined && rejection === undefined
  }

  /**
   * The part of {@link authorize} that needs no content of the request.
   * @returns true when the claim holds for all requests, as long as {@link version} stays the same
   * @throws {AccessError} when the request would be rejected whatever it contains
   */
  admit(claim: Claim, code: number, connection: Peer): boolean {
    const identity = this.#authenticate(claim, code, connection)
    if (typeof identity !== 'string') return true
    // With `accessControl=report`, the full check logs it.
    if (this.#isEnforced) this.authorize(claim, code, () => [], connection)
    return false
  }

  /** Records the signer of a request that has passed without {@link check}. */
  noteSigner(name: string, connection: Peer): void {
    connectionState(connection).signer = this.#parts.tables.user(name)
  }

  /**
   * The user in a request, if the request passes when its signature is valid, for as long as
   * {@link version} stays the same.
   */
  permittedUser(request: AskedFor, connection: Peer): AccessUser | undefined {
    const user = this.#enabledUser(nameIn(request))
    if (typeof user === 'string') return undefined
    const permission = this.#permissionFor(request.code)
    const needs = this.#needsOf(permission, request)
    // A retry topic can get another owner without a change of any user or policy.
    const mayChange = needs.some((need) => isOnRetryTopic(need) && need.name.includes('_'))
    if (mayChange && user.type !== 'Super') return undefined
    const rejection = this.#rejectionOf(user, request.code, permission, () => needs, connection)
    return rejection === undefined ? user : undefined
  }

  /**
   * Why the sender of an earlier request is rejected now; undefined when it is not. For everything
   * that outlasts {@link check}: held requests, group memberships, and data sent to clients.
   * @param needs instead of those that the permission of `code` reads from a request
   */
  recheck(
    { connection, signer }: Sender,
    code: number,
    needs: readonly Need[],
  ): string | undefined {
    if (!this.#isEnforced) return undefined
    const identity = this.#reauthenticate(signer)
    return this.#rejectionOf(identity, code, this.#permissionFor(code), () => needs, connection)
  }

  /** Whether the signer of an earlier request is a Super user now. */
  isSuper(signer: Signer | undefined): boolean {
    const identity = this.#reauthenticate(signer)
    return typeof identity !== 'string' && identity.type === 'Super'
  }

  /**
   * Checks a request about users and policies. As soon as there is a Super user, nobody else may
   * read passwords or create users, whatever `accessControl` says: it may be `enforce` tomorrow.
   * @throws {BrokerError} NO_PERMISSION
   */
  checkAdministration(request: RemotingCommand, connection: Peer): void {
    const rejection = this.administrationRejection(request, connection)
    if (rejection !== undefined) throw new BrokerError(ResponseCode.NO_PERMISSION, rejection)
  }

  /** Why {@link checkAdministration} rejects a request; undefined when it does not. */
  administrationRejection(request: RemotingCommand, connection: Peer): string | undefined {
    if (!this.#parts.tables.hasAdministrator) return undefined
    const permission = permissionFor(request.code)
    const needs = () => this.#needsOf(permission, request)
    const identity = this.#authenticate(claimOf(request), request.code, connection)
    return this.#rejectionOf(identity, request.code, permission, needs, connection)
  }

  /** Why a name server should reject a request; undefined if its user may make it. */
  nameServerRejection({ request, sourceHost }: PermissionQuery): string | undefined {
    const source = { remoteHost: sourceHost }
    const claim = {
      name: nameIn(request),
      isSignedWith: (password: string) => hasSignatureOf(request, password),
    }
    const identity = this.#authenticate(claim, request.code, source)
    const needed = nameServerPermissionFor(request.code)
    const isLimited = needed === 'super' || this.#parts.config.authorizationEnabled
    if (!isLimited) return typeof identity === 'string' ? identity : undefined
    const needs = () => this.#needsOf(needed, request)
    return this.#rejectionOf(identity, request.code, needed, needs, source)
  }

  /**
   * A record that a request names by its offset, if the sender may read its topic. The topic in the
   * request may be another one.
   */
  readable(
    record: Buffer | undefined,
    request: RemotingCommand,
    connection: Peer,
  ): Buffer | undefined {
    const name = nameIn(request)
    if (record === undefined || !this.#isLimited(name, request.code)) return record
    const denial = this.#denialOf(name, [needToRead(topicOf(record))], connection)
    if (denial === undefined) return record
    this.#note(denial, this.#authorizationLog)
    return this.#isEnforced ? undefined : record
  }

  /** Tells of which topics the response to a request may name messages, such as in a list. */
  readableTopics(request: RemotingCommand, connection: Peer): (topic: string) => boolean {
    const name = nameIn(request)
    if (!this.#isEnforced || !this.#isLimited(name, request.code)) return () => true
    const known = new Map<string, boolean>()
    const mayRead = (topic: string): boolean =>
      this.#denialOf(name, [needToRead(topic)], connection) === undefined
    return (topic) => known.getOrInsertComputed(topic, mayRead)
  }

  /**
   * Checks a request that changes the message at an offset. The topic in the request may be another
   * one than that of the message.
   * @throws {BrokerError} NO_PERMISSION
   */
  async checkRecord(
    read: () => Promise<Buffer | undefined>,
    needOf: (topic: string) => Need,
    request: RemotingCommand,
    connection: Peer,
  ): Promise<void> {
    const name = nameIn(request)
    if (!this.#isLimited(name, request.code)) return
    const record = await read()
    if (record === undefined) return
    const denial = this.#denialOf(name, [needOf(topicOf(record))], connection)
    this.#reject(denial, this.#authorizationLog)
  }

  /**
   * Checks the resources that the content of an authenticated user's request names.
   * @throws {AccessError}
   */
  checkContent(name: string, code: number, needs: readonly Need[], connection: Peer): void {
    if (!this.#isLimited(name, code)) return
    this.#reject(this.#denialOf(name, needs, connection), this.#authorizationLog)
  }

  /** Whether the user of an authenticated request also has this permission, in any mode. */
  allows(name: string, code: number, need: Need, connection: Pick<Peer, 'remoteHost'>): boolean {
    return !this.#isLimited(name, code) || this.#denialOf(name, [need], connection) === undefined
  }

  /**
   * A subject whose policies name source addresses.
   * @param userName undefined for any user
   */
  subjectWithSources(userName: string | undefined): string | undefined {
    const { tables } = this.#parts
    return (userName === undefined ? tables.subjects : [subjectOf(userName)]).find((subject) => {
      const { custom, defaults } = tables.policiesOf(subject)
      return [...custom, ...defaults].some(({ sourceIps }) => sourceIps.length > 0)
    })
  }

  get #isEnforced(): boolean {
    return this.#parts.config.accessControl === 'enforce'
  }

  #reject(rejection: string | undefined, log: LimitedLogger): void {
    if (rejection === undefined) return
    this.#note(rejection, log)
    if (this.#isEnforced) throw new AccessError(rejection)
  }

  /** Logs in both modes, because the sender of a one-way request gets no response. */
  #note(rejection: string, log: LimitedLogger): void {
    this.refusedCount += 1
    const line = `${this.#isEnforced ? 'rejected' : 'would be rejected'}: ${rejection}`
    log.warn(line, line)
  }

  #authenticate(claim: Claim, code: number, { remoteHost }: Pick<Peer, 'remoteHost'>): Identity {
    const { name } = claim
    if (name === '') return `request ${code} from ${remoteHost} is not signed (AccessKey)`
    const user = this.#enabledUser(name)
    if (typeof user === 'string') return user
    return claim.isSignedWith(user.password) ? user : wrongSignature(name)
  }

  #reauthenticate(signer: Signer | undefined): Identity {
    if (signer === undefined) return 'the request is not signed by a valid user'
    const user = this.#enabledUser(signer.name)
    if (typeof user === 'string') return user
    return user.password === signer.password ? user : wrongSignature(signer.name)
  }

  #enabledUser(name: string): Identity {
    const user = this.#parts.tables.user(name)
    if (user === undefined) return `there is no user ${name}`
    return user.status === 'disable' ? `user ${name} is disabled` : user
  }

  #rejectionOf(
    identity: Identity,
    code: number,
    permission: Permission,
    needs: () => readonly Need[],
    connection: Pick<Peer, 'remoteHost' | 'secondHost'>,
  ): string | undefined {
    const { authenticationWhitelist } = this.#parts.config
    if (permission === 'anyone') return undefined
    if (permission === 'user' && authenticationWhitelist.includes(code)) return undefined
    if (typeof identity === 'string') return identity
    const { name, type } = identity
    if (type === 'Super' || permission === 'user') return undefined
    if (permission === 'super') return `${name} is not a Super user, which request ${code} requires`
    return this.#denialOf(name, needs(), connection)
  }

  /** What a request needs with the present settings. */
  #permissionFor(code: number): Permission {
    const { authorizationEnabled, authorizationWhitelist } = this.#parts.config
    const permission = permissionFor(code)
    if (permission === 'anyone') return permission
    if (authorizationWhitelist.includes(code)) return 'user'
    return typeof permission === 'function' && !authorizationEnabled ? 'user' : permission
  }

  #needsOf(permission: Permission, request: AskedFor): readonly Need[] {
    return typeof permission === 'string' ? [] : permission(request, this.#parts.config.clusterName)
  }

  /** Whether policies apply to a request that has passed. Its user may have been deleted since. */
  #isLimited(name: string, code: number): boolean {
    if (!this.isOn || name === '' || this.#parts.tables.user(name)?.type === 'Super') return false
    return typeof this.#permissionFor(code) === 'function'
  }

  #denialOf(
    name: string,
    needs: readonly Need[],
    { remoteHost, secondHost = remoteHost }: Pick<Peer, 'remoteHost' | 'secondHost'>,
  ): string | undefined {
    const denial = this.#denialAt(name, needs, remoteHost)
    if (secondHost === remoteHost) return denial
    if (denial === undefined) return this.#denialAt(name, needs, secondHost)
    return this.subjectWithSources(name) === undefined ? denial : `${UNPROVEN}: ${denial}`
  }

  #denialAt(name: string, needs: readonly Need[], sourceIp: string): string | undefined {
    const { tables, config, retryOwnersOf } = this.#parts
    const policies = tables.policiesOf(subjectOf(name))
    const resolved = needs.flatMap((need) => {
      if (!isOnRetryTopic(need)) return need
      const owners = retryOwnersOf(need.name)
      assert(owners.length > 0, 'every retry topic belongs to a group')
      return owners.flatMap((owner) => needsOfOwner(need, owner))
    })
    for (const need of resolved) {
      const entry = decidingEntry(need, { policies, sourceIp, clusterName: config.clusterName })
      if (entry?.decision === 'Allow') continue
      const what = `${need.actions.join(' or ')} to ${need.type}:${need.name || config.clusterName}`
      const all = [...policies.custom, ...policies.defaults]
      return `${name} may not ${what} from ${sourceIp}: ${reasonOf(need, entry, all, sourceIp)}`
    }
    return undefined
  }
}

function claimOf(request: RemotingCommand): Claim {
  return { name: nameIn(request), isSignedWith: (password) => isSignedWith(request, password) }
}

function nameIn({ extFields }: Pick<RemotingCommand, 'extFields'>): string {
  return extFields.get(ACCESS_KEY) ?? ''
}

function wrongSignature(name: string): string {
  return `the signature of ${name} is wrong`
}

/** Scheduled and half messages, and retries of popped ones, are stored outside of their topic. */
function topicOf(record: Buffer): string {
  const { topic, properties } = decodeMessage(record)
  if (isSystemTopic(topic)) return properties.get(PropertyName.REAL_TOPIC) ?? topic
  const group = properties.get(PropertyName.ORIGIN_GROUP)
  return (group === undefined ? undefined : poppedTopicOf(topic, group)) ?? topic
}

function reasonOf(
  need: Need,
  entry: PolicyEntry | undefined,
  all: readonly PolicyEntry[],
  sourceIp: string,
): string {
  if (entry !== undefined) return `the policy for ${entry.resource} denies it`
  if (all.length === 0) return 'there are no policies for this user'
  if (need.isExact === true) return 'it holds messages of other topics, so no wildcard covers it'
  const resources = all
    .map(({ resource, sourceIps }) =>
      sourceIps.length === 0 || isWithin(sourceIp, sourceIps)
        ? resource
        : `${resource} from other addresses`,
    )
    .join(', ')
  return `none of ${all.length} policies covers it (${resources})`
}
