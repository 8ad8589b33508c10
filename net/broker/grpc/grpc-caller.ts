import { createHmac, timingSafeEqual } from 'node:crypto'
import type { GrpcPeer } from '../../grpc/grpc-peer.ts'
import type { Caller, Credentials } from '../../grpc/operations.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import type { AccessGuard, Claim } from '../access/access-guard.ts'
import { isOnRetryTopic, type Need } from '../base/permissions.ts'

/** Enough for a client's usual topics. Further ones are only checked more often. */
const GRANTS_MAX = 16

/** The remoting request with the effect of each method. Whitelists name these. */
const CODES: ReadonlyMap<string, number> = new Map([
  ['QueryRoute', RequestCode.GET_TOPIC_CONFIG],
  ['QueryAssignment', RequestCode.POP_MESSAGE],
  ['NotifyClientTermination', RequestCode.UNREGISTER_CLIENT],
  ['SendMessage', RequestCode.SEND_MESSAGE],
  ['EndTransaction', RequestCode.END_TRANSACTION],
  ['RecallMessage', RequestCode.RECALL_MESSAGE],
  ['ReceiveMessage', RequestCode.POP_MESSAGE],
  ['SyncLiteSubscription', RequestCode.LITE_SUBSCRIPTION_CTL],
  ['AckMessage', RequestCode.ACK_MESSAGE],
  ['ChangeInvisibleDuration', RequestCode.CHANGE_MESSAGE_INVISIBLETIME],
  ['ForwardMessageToDeadLetterQueue', RequestCode.CONSUMER_SEND_MSG_BACK],
])

export function codeOf(method: string): number {
  return CODES.get(method) ?? RequestCode.HEART_BEAT
}

interface Grant {
  readonly code: number
  readonly needs: readonly Need[]
}

/**
 * The sender of gRPC calls that have the same connection and signature. It remembers what the guard
 * has allowed, until a user, a policy or a setting changes.
 */
export class GrpcCaller implements Caller, Claim {
  readonly name: string
  readonly connection: GrpcPeer
  readonly credentials: Credentials | undefined
  readonly #guard: AccessGuard
  /** The signature is verified once. */
  #provenPassword: string | undefined
  /** The guard's version when it was last authenticated, and when it got the grants. */
  #admittedVersion: number | undefined
  #grantedVersion: number | undefined
  #grants: Grant[] = []

  constructor(guard: AccessGuard, connection: GrpcPeer, credentials?: Credentials) {
    this.name = credentials?.user ?? ''
    this.connection = connection
    this.#guard = guard
    this.credentials = credentials
  }

  /** As in RocketMQ, only the header `x-mq-date-time` is signed, and its age is not checked. */
  isSignedWith(password: string): boolean {
    if (this.credentials === undefined) return false
    if (password === this.#provenPassword) return true
    const given = Buffer.from(this.credentials.signature, 'hex')
    const expected = createHmac('sha1', password).update(this.credentials.signedText).digest()
    const isValid = given.length === expected.length && timingSafeEqual(given, expected)
    if (isValid) this.#provenPassword = password
    return isValid
  }

  /** See {@link AccessGuard.admit}. */
  admit(method: string): void {
    const guard = this.#guard
    if (!guard.isOn || this.#admittedVersion === guard.version) return
    if (guard.admit(this, codeOf(method), this.connection)) this.#admittedVersion = guard.version
  }

  /** See {@link AccessGuard.authorize}. */
  authorize(code: number, needs: readonly Need[]): void {
    const guard = this.#guard
    if (!guard.isOn) return
    if (this.#grantedVersion !== guard.version) {
      this.#grantedVersion = guard.version
      this.#grants = []
    }
    if (this.#isGranted(code, needs)) {
      guard.noteSigner(this.name, this.connection)
      return
    }
    const isAllowed = guard.authorize(this, code, () => needs, this.connection)
    const isSmall = needs.length <= GRANTS_MAX && this.#grants.length < GRANTS_MAX
    // A retry topic can get another owner without a change of any user or policy.
    if (isAllowed && isSmall && !needs.some(isOnRetryTopic)) this.#grants.push({ code, needs })
  }

  #isGranted(code: number, needs: readonly Need[]): boolean {
    for (const grant of this.#grants) {
      if (grant.code === code && areEqual(grant.needs, needs)) return true
    }
    return false
  }
}

function areEqual(left: readonly Need[], right: readonly Need[]): boolean {
  if (left === right) return true
  return left.length === right.length && left.every((need, at) => isEqual(need, right[at]!))
}

function isEqual({ actions, isExact, name, type }: Need, other: Need): boolean {
  if (name !== other.name || type !== other.type || isExact !== other.isExact) return false
  return (
    actions.length === other.actions.length && actions.every((one) => other.actions.includes(one))
  )
}
