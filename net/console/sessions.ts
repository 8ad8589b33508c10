/**
 * Who uses the console. Without access control, everybody who reaches it shares one workspace. With
 * it, each user signs in: the password stays in this process, and the browser gets a random cookie.
 */
import { randomBytes } from 'node:crypto'
import type { Closable } from '../../engine/base/lifecycle.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { setTimeout } from '../../engine/base/real-timers.ts'
import { isError } from '../../engine/base/realms.ts'
import { ClientError } from '../client/admin/index.ts'
import { ResponseCode } from '../protocol/response-code.ts'
import { HttpError } from '../web/errors.ts'
import type { WebRequest } from '../web/routes.ts'
import type { Input } from './input.ts'
import { invalid } from './refusals.ts'
import { SESSION_SECONDS, Session } from './session.ts'
import { type ClusterOptions, Workspace } from './workspace.ts'

const TOKEN_BYTES = 32
const SESSIONS_MAX = 200
/** Slows down whoever tries passwords. */
const REFUSAL_MS = 1_000

export class Sessions implements Closable {
  readonly #options: ClusterOptions
  readonly #logger: Logger
  /** That of all visitors who have not signed in. */
  readonly shared: Workspace
  readonly #sessions = new Map<string, Session>()

  constructor(options: ClusterOptions, logger: Logger) {
    this.#options = options
    this.#logger = logger
    this.shared = new Workspace(options, logger)
  }

  /** The session of a request, unless it has ended. */
  async sessionOf(request: Pick<WebRequest, 'headers'>): Promise<Session | undefined> {
    const session = this.#sessions.get(tokenIn(request))
    await session?.verify()
    return session?.hasEnded === false ? session : undefined
  }

  async workspaceOf(request: Pick<WebRequest, 'headers'>): Promise<Workspace> {
    return (await this.sessionOf(request))?.workspace ?? this.shared
  }

  /** Whether brokers refuse requests of this workspace because they have no user. */
  async needsUser({ admin, user }: Workspace = this.shared): Promise<boolean> {
    if (user !== '') return false
    try {
      const [broker] = await admin.brokers.list()
      if (broker !== undefined) await admin.brokers.runtime(broker)
      return false
    } catch (error) {
      return error instanceof ClientError && error.responseCode === ResponseCode.NO_PERMISSION
    }
  }

  /** @returns the cookie to set. @throws {HttpError} 403 with the broker's own words */
  async signIn(request: WebRequest, input: Input): Promise<string> {
    if (this.#options.credentials !== undefined) {
      throw invalid('This console uses fixed credentials.')
    }
    const credentials = { accessKey: input.text('name'), secretKey: input.text('password') }
    const session = new Session(new Workspace({ ...this.#options, credentials }, this.#logger))
    try {
      await session.authenticate()
    } catch (error) {
      await session.end()
      await new Promise((resolve) => setTimeout(resolve, REFUSAL_MS))
      const message = isError(error) ? error.message : String(error)
      throw new HttpError(403, 'CONSOLE_NOT_ALLOWED', message, { cause: error })
    }
    await this.#forgetOld()
    const token = randomBytes(TOKEN_BYTES).toString('base64url')
    this.#sessions.set(token, session)
    return cookie(request, token, SESSION_SECONDS)
  }

  /** @returns the cookie that replaces the one of the session. */
  async signOut(request: WebRequest): Promise<string> {
    const token = tokenIn(request)
    const session = this.#sessions.get(token)
    this.#sessions.delete(token)
    await session?.end()
    return cookie(request, '', 0)
  }

  async close(): Promise<void> {
    const all = [...this.#sessions.values()]
    this.#sessions.clear()
    await Promise.all([this.shared.close(), ...all.map((session) => session.end())])
  }

  async #forgetOld(): Promise<void> {
    for (const [token, session] of this.#sessions) {
      if (!session.hasEnded && this.#sessions.size < SESSIONS_MAX) continue
      this.#sessions.delete(token)
      await session.end()
    }
  }
}

/** Browsers send cookies to all ports of a host, and several consoles may run there. */
function cookieName({ headers }: Pick<WebRequest, 'headers'>): string {
  return `agena_${/:(\d+)$/.exec(headers.host ?? '')?.[1] ?? 'console'}`
}

function tokenIn(request: Pick<WebRequest, 'headers'>): string {
  const name = cookieName(request)
  const pairs = (request.headers.cookie ?? '').split(';').map((pair) => pair.trim().split('='))
  return pairs.find(([key]) => key === name)?.[1] ?? ''
}

function cookie(request: WebRequest, token: string, seconds: number): string {
  const words = ['HttpOnly', 'SameSite=Strict', 'Path=/', `Max-Age=${seconds}`]
  if (request.headers['x-forwarded-proto'] === 'https') words.push('Secure')
  return [`${cookieName(request)}=${token}`, ...words].join('; ')
}
