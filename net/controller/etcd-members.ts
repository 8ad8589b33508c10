/** HTTP transport to the members of an etcd cluster. */
import { once } from 'node:events'
import { Agent as HttpAgent, request as httpRequest, type IncomingMessage } from 'node:http'
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https'
import { text } from 'node:stream/consumers'
import type { SecureContext } from 'node:tls'
import { describeError } from '../../engine/base/errors.ts'
import { clearTimeout, performance, setTimeout, sleep } from '../../engine/base/real-timers.ts'
import { isError } from '../../engine/base/realms.ts'
import { lookup } from '../remoting/host-lookup.ts'
import { ControllerError } from './errors.ts'

/** An attempt without a response is abandoned after this time. */
export const ATTEMPT_MS_MAX = 1_000
/** Pause between attempts, once every member has had one. */
const RETRY_MS = 50
/**
 * A burst of requests queues for a few connections, because TLS handshakes would overload etcd.
 * Idle connections are closed before a firewall forgets them.
 */
const KEEP_ALIVE = { keepAlive: true, maxSockets: 4, timeout: 5_000 }
const REASON_LENGTH_MAX = 200

/** A request to etcd's JSON gateway. */
export interface EtcdRequest {
  /** Below `/v3/`. */
  readonly path: string
  readonly body: object
  readonly token?: string | undefined
  /** Time without a response after which the next member gets the request, too. */
  readonly hedgeMs: number
  /** On the clock of `performance.now()`. */
  readonly deadlineMs: number
}

/** The cluster's decision: any other member would respond in the same way. */
export type EtcdResponse<T> =
  { readonly isOk: true; readonly body: T } | { readonly isOk: false; readonly reason: string }

interface Attempt<T> {
  readonly member: number
  /** An error if this member failed, where another one may succeed. */
  readonly outcome: EtcdResponse<T> | Error
}

/**
 * Sends each request to the member that responded last, and to the others if that one fails or is
 * silent. Only a response changes the preferred member, so an unresponsive one never regains it.
 */
export class EtcdMembers {
  readonly #urls: readonly string[]
  readonly #secureContext: (() => SecureContext) | undefined
  readonly #http = new HttpAgent(KEEP_ALIVE)
  #https = new HttpsAgent(KEEP_ALIVE)
  /** Each member's last failure since the cluster last responded. */
  readonly #failures = new Map<number, Error>()
  #preferred = 0
  #respondedMs = Number.NEGATIVE_INFINITY

  /**
   * @param urls such as `http://127.0.0.1:2379`, without credentials: errors show them
   * @param secureContext returns the current CA and client certificate for `https` URLs
   */
  constructor(urls: readonly string[], secureContext?: () => SecureContext) {
    this.#urls = urls
    this.#secureContext = secureContext
  }

  /** @throws {ControllerError} `CONTROLLER_STORE_UNAVAILABLE` with each member's failure */
  async post<T>(request: EtcdRequest): Promise<EtcdResponse<T>> {
    const first = this.#preferred
    const pending = new Map<number, Promise<Attempt<T>>>()
    for (let turn = 0; performance.now() < request.deadlineMs;) {
      const next = (first + turn) % this.#urls.length
      if (!pending.has(next)) pending.set(next, this.#attempt(next, request))
      const waitMs = Math.min(request.hedgeMs, request.deadlineMs - performance.now())
      const hedge = sleep(Math.max(waitMs, 1), undefined, { ref: false })
      const attempt = await Promise.race([...pending.values(), hedge])
      // A member that responds to other requests is only busy, and hedging would add to the load.
      const isBusy = next === this.#preferred && performance.now() - this.#respondedMs < waitMs
      if (attempt !== undefined || !isBusy) turn += 1
      if (attempt === undefined) continue
      const { member, outcome } = attempt
      pending.delete(member)
      if (!isError(outcome)) {
        this.#preferred = member
        this.#respondedMs = performance.now()
        this.#failures.clear()
        return outcome
      }
      this.#failures.set(member, outcome)
      if (turn >= this.#urls.length) await sleep(RETRY_MS)
    }
    throw this.unavailable()
  }

  /** The error for a request that has reached its deadline. */
  unavailable(): ControllerError {
    const reasons = this.#urls.map((url, member) => {
      return `${url}: ${describeError(this.#failures.get(member) ?? 'no response')}`
    })
    const message = `etcd is unavailable: ${reasons.join('; ')}`
    return new ControllerError('CONTROLLER_STORE_UNAVAILABLE', message)
  }

  /** Closes all connections. */
  close(): void {
    this.#http.destroy()
    this.#https.destroy()
  }

  /** Also runs to its end when another one wins: aborting it would cost its connection. */
  async #attempt<T>(member: number, request: EtcdRequest): Promise<Attempt<T>> {
    try {
      const { status, body } = await this.#send(this.#urls[member]!, request)
      return { member, outcome: outcomeOf<T>(status, body) }
    } catch (error) {
      // OpenSSL's messages end in a line break.
      return { member, outcome: new Error(describeError(error).trim()) }
    }
  }

  async #send(
    base: string,
    { path, body, token }: EtcdRequest,
  ): Promise<{ status: number; body: string }> {
    const url = new URL(`/v3/${path}`, base)
    const headers = token === undefined ? {} : { authorization: token }
    const options = { method: 'POST', headers, lookup }
    const sent =
      url.protocol === 'https:'
        ? httpsRequest(url, { ...options, agent: this.#httpsAgent() })
        : httpRequest(url, { ...options, agent: this.#http })
    const timer = setTimeout(() => sent.destroy(new Error('no response')), ATTEMPT_MS_MAX)
    try {
      const failed = new Promise<never>((_, reject) => sent.on('error', reject))
      const received = once(sent.end(JSON.stringify(body)), 'response').then(async (events) => {
        const response = events[0] as IncomingMessage
        return { status: response.statusCode ?? 0, body: await text(response) }
      })
      return await Promise.race([received, failed])
    } finally {
      clearTimeout(timer)
    }
  }

  /** Open connections keep their client certificate, so a new one needs a new pool. */
  #httpsAgent(): HttpsAgent {
    const secureContext = this.#secureContext?.()
    if (secureContext !== this.#https.options.secureContext) {
      this.#https = new HttpsAgent({ ...KEEP_ALIVE, secureContext })
    }
    return this.#https
  }
}

/** Errors of etcd that do not depend on the member, nor pass by themselves. */
const REJECTION = /auth|user name is empty|permission denied|CommonName|database space exceeded/

function outcomeOf<T>(status: number, body: string): EtcdResponse<T> | Error {
  const json = objectOf(body)
  if (status === 200 && json !== undefined) return { isOk: true, body: json as T }
  const message = typeof json?.['message'] === 'string' ? json['message'] : body
  const reason = message.trim().split('\n', 1)[0]!.slice(0, REASON_LENGTH_MAX)
  // The gateway reports its own TLS failure with 503, as "authentication handshake failed".
  if (status !== 503 && REJECTION.test(reason)) return { isOk: false, reason }
  const hint = status === 404 ? ' (etcd needs --enable-grpc-gateway)' : ''
  return new Error(`status ${status}: ${reason}${hint}`)
}

/** Undefined if `body` is no JSON object. */
function objectOf(body: string): Readonly<Record<string, unknown>> | undefined {
  try {
    return body.startsWith('{') ? JSON.parse(body) : undefined
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}
