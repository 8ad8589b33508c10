/** Authentication with etcd: gets a token, and a new one when etcd no longer accepts it. */
import { clearTimeout, performance, setTimeout } from '../../engine/base/real-timers.ts'
import { ControllerError } from './errors.ts'
import type { EtcdMembers, EtcdRequest } from './etcd-members.ts'

/** A user of etcd. */
export interface EtcdCredentials {
  readonly user: string
  readonly password: string
}

/** The token has expired, the member has restarted, or users or roles have changed. */
const TOKEN_STALE = /invalid auth token|revision (of auth store|in header) is old/
/** Responses to a request without a token; the second one with mutual TLS. */
const TOKEN_MISSING = /user name is empty|permission denied/
const AUTH_DISABLED = /authentication is not enabled/
/** Every login costs etcd a bcrypt hash, so a rejected one is not repeated sooner. */
const LOGIN_BACKOFF_MS = 1_000
/** Longer than a bcrypt hash takes at etcd's default cost. */
const LOGIN_HEDGE_MS = 300

const HINTS: readonly (readonly [RegExp, string])[] = [
  [TOKEN_MISSING, 'controllerEtcdUser must be a user with readwrite permission for agena/'],
  [/CommonName/, 'with authentication enabled, the client certificate must have no common name'],
]

/** Resolves with the token; with none if etcd does not need one. */
type Login = Promise<string | undefined>

/** Sends requests as one user, or anonymously. */
export class EtcdSession {
  readonly #members: EtcdMembers
  readonly #credentials: EtcdCredentials | undefined
  /** Shared by all requests. */
  #login: Login | undefined
  #loginExpiresMs = Number.POSITIVE_INFINITY

  constructor(members: EtcdMembers, credentials: EtcdCredentials | undefined) {
    this.#members = members
    this.#credentials = credentials
  }

  /** @throws {ControllerError} `CONTROLLER_STORE_UNAVAILABLE`, `CONTROLLER_STORE_REJECTED` */
  async post<T>(request: EtcdRequest): Promise<T> {
    for (let isRenewed = false; ; isRenewed = true) {
      const login = this.#currentLogin(request.deadlineMs)
      const token = await this.#tokenOf(login, request.deadlineMs)
      const response = await this.#members.post<T>({ ...request, token })
      if (response.isOk) return response.body
      const needsLogin = token === undefined ? TOKEN_MISSING : TOKEN_STALE
      const isStale = this.#credentials !== undefined && needsLogin.test(response.reason)
      // Concurrent requests fail with the same token, and only the first one replaces it.
      if (isStale && this.#login === login) this.#login = undefined
      if (!isStale || isRenewed) throw rejection(response.reason)
    }
  }

  /** The request that began the login may have a later deadline. */
  async #tokenOf(login: Login, deadlineMs: number): Promise<string | undefined> {
    let timer: NodeJS.Timeout | undefined
    const expired = new Promise<never>((_, reject) => {
      const remainingMs = Math.max(deadlineMs - performance.now(), 1)
      timer = setTimeout(() => reject(this.#members.unavailable()), remainingMs)
    })
    return Promise.race([login, expired]).finally(() => clearTimeout(timer))
  }

  #currentLogin(deadlineMs: number): Login {
    if (this.#login !== undefined && performance.now() < this.#loginExpiresMs) return this.#login
    this.#loginExpiresMs = Number.POSITIVE_INFINITY
    this.#login = this.#authenticate(deadlineMs).catch((error: ControllerError) => {
      const isRejected = error.code === 'CONTROLLER_STORE_REJECTED'
      this.#loginExpiresMs = performance.now() + (isRejected ? LOGIN_BACKOFF_MS : 0)
      throw error
    })
    return this.#login
  }

  async #authenticate(deadlineMs: number): Promise<string | undefined> {
    if (this.#credentials === undefined) return undefined
    const { user: name, password } = this.#credentials
    const response = await this.#members.post<{ readonly token?: string }>({
      path: 'auth/authenticate',
      body: { name, password },
      hedgeMs: LOGIN_HEDGE_MS,
      deadlineMs,
    })
    if (response.isOk) return response.body.token
    // As in etcd's own client, so that users can be configured before authentication is enabled.
    if (AUTH_DISABLED.test(response.reason)) return undefined
    throw rejection(response.reason)
  }
}

function rejection(reason: string): ControllerError {
  const hint = HINTS.find(([pattern]) => pattern.test(reason))?.[1]
  const message = `etcd rejects the request: ${reason}${hint === undefined ? '' : ` (${hint})`}`
  return new ControllerError('CONTROLLER_STORE_REJECTED', message)
}
