import { setMaxListeners } from 'node:events'
import process from 'node:process'
import { backoffMs } from '../../../engine/base/backoff.ts'
import { StoreError, systemErrorCode } from '../../../engine/base/errors.ts'
import { performance, sleep, systemClock } from '../../../engine/base/real-timers.ts'
import type { TierAccess } from '../object-store.ts'
import { type HttpResponse, isSuccess, Silence } from './http-exchange.ts'
import { type HttpRequest, HttpTransport } from './http-transport.ts'
import {
  areSame,
  type CredentialSource,
  type Credentials,
  credentialSourceOf,
} from './s3-credentials.ts'
import { corrected, redirectOf, regionIn, type S3Location, s3LocationOf } from './s3-location.ts'
import { encode, encodePath, type Fields, type Signable, sign } from './s3-signature.ts'
import { elementsOf, errorCodeOf } from './s3-xml.ts'
import { CLOSED, invalid, unavailable } from './unavailable.ts'

const PAUSE_MS_MIN = 50
const PAUSE_MS_MAX = 2000
/** R2 and Cloud Storage take one write of a key per second, and reject further ones with 429. */
const THROTTLED_RETRY_MS = 3000
/** Enough for the addressing, the region, the clock, the credentials and a redirect. */
const CORRECTIONS_MAX = 5
const TRANSIENT_ERRORS =
  /^(ECONN(RESET|REFUSED|ABORTED)|EPIPE|ETIMEDOUT|E(HOST|NET)(UNREACH|DOWN)|EAI_AGAIN|ENOTFOUND)$/
const TRANSIENT_CODES = /^(SlowDown|RequestTimeout|ConditionalRequestConflict|OperationAborted)$/
/** Amazon S3 rejects these keys with status 400. Vendors differ in the codes of 401 and 403. */
const TOKEN_CODES = /^((Expired|Invalid)Token(Id)?|TokenRefreshRequired)$/

export interface S3Request extends HttpRequest, Omit<Signable, 'method'> {
  readonly key: string
  readonly query?: Fields
  /** HTTP statuses and error codes that are results, not failures. */
  readonly accepts?: readonly (number | string)[]
  /** Goes to the bucket, with the key as the prefix. */
  readonly isListing?: boolean
  /** Belongs to a multipart upload, which is lost if the request is given up. */
  readonly isCostly?: boolean
}

export interface ObjectsOptions {
  /**
   * Time without progress after which a request to S3 fails.
   * @default 10000
   */
  readonly silenceMs?: number
  /**
   * Time from its first transient failure for which a request to S3 is repeated.
   * @default 250
   */
  readonly retryMs?: number
}

/** The server has responded with an error. */
export class Rejection extends StoreError {
  /** The status and the error code. */
  readonly reasons: readonly (number | string)[]

  constructor(action: string, response: HttpResponse) {
    const region = regionIn(response)
    const hint = region === undefined ? '' : ` (the bucket is in ${region})`
    super('STORE_TIER_UNAVAILABLE', `${action} failed: ${statusOf(response)}${hint}`)
    this.reasons = [response.status, errorCodeOf(response)]
  }
}

/** Signs, sends and retries requests. Outages beyond `retryMs` are left to the caller. */
export class S3Client {
  #location: S3Location
  #credentials: CredentialSource
  readonly #silenceMs: number
  readonly #retryMs: number
  readonly #costlyRetryMs: number
  readonly #transport: HttpTransport
  readonly #closing = new AbortController()
  readonly closed: AbortSignal = this.#closing.signal
  readonly prefix: string
  readonly hostname: string
  readonly #encryption: Fields

  /** @throws {StoreError} `STORE_OPTION_INVALID` */
  constructor(access: TierAccess, { silenceMs = 10_000, retryMs = 250 }: ObjectsOptions = {}) {
    this.#location = s3LocationOf(access, process.env)
    this.#credentials = credentialSourceOf(access, process.env)
    this.#silenceMs = silenceMs
    this.#retryMs = retryMs
    this.#costlyRetryMs = Math.max(retryMs, access.tierTimeoutMs)
    const url = new URL(this.#location.bucketUrl)
    this.#transport = new HttpTransport(url, silenceMs, this.closed)
    this.prefix = this.#location.prefix
    this.hostname = url.hostname
    this.#encryption = encryptionOf(access)
    setMaxListeners(0, this.closed)
  }

  /** @param parse makes the result, and throws for a malformed response. A `StoreError` is kept. */
  async send<T>(request: S3Request, parse: (response: HttpResponse) => T): Promise<T> {
    const headers = { ...request.headers, ...(beginsObject(request) && this.#encryption) }
    try {
      const response = await this.#sendWithRetries({ ...request, headers })
      if (!isResult(request, response)) throw new Rejection(this.describe(request), response)
      return parse(response)
    } catch (error) {
      if (error instanceof StoreError) throw error
      throw unavailable(this.describe(request), this.closed.aborted ? CLOSED : error)
    }
  }

  describe({ method, key }: S3Request): string {
    return `${method} s3://${this.#location.bucket}/${this.prefix}${key}`
  }

  /** Whether writes ask for server-side encryption. */
  get isEncrypting(): boolean {
    return Object.keys(this.#encryption).length > 0
  }

  renew(access: TierAccess): void {
    this.#credentials = credentialSourceOf(access, process.env)
  }

  close(): void {
    this.#closing.abort()
  }

  /** The time counts from the first failure, so that a long transfer has its retries too. */
  async #sendWithRetries(request: S3Request): Promise<HttpResponse> {
    let retryMs = request.isCostly === true ? this.#costlyRetryMs : this.#retryMs
    let failedMs: number | undefined
    const restMs = (silentMs = 0): number => {
      failedMs ??= performance.now() - silentMs
      return Math.max(failedMs + retryMs - performance.now(), 0)
    }
    for (let count = 0; ; count += 1) {
      try {
        const response = await this.#sendWithCorrections(request)
        const isThrottled = response.status === 429 && request.method === 'PUT'
        if (isThrottled) retryMs = Math.max(retryMs, THROTTLED_RETRY_MS)
        if (!isTransient(request, response) || restMs() === 0) return response
      } catch (error) {
        const silentMs = error instanceof Silence ? error.durationMs : 0
        const mayPass = silentMs > 0 || TRANSIENT_ERRORS.test(systemErrorCode(error) ?? '')
        if (!mayPass || restMs(silentMs) === 0) throw error
      }
      // The first retry is immediate, for a kept connection that the server has just closed.
      const pauseMs = count === 0 ? 0 : backoffMs(count, PAUSE_MS_MIN, PAUSE_MS_MAX)
      const waitMs = Math.min(pauseMs * (1 - Math.random() / 2), Math.ceil(restMs()) + 1)
      await sleep(waitMs, undefined, { signal: this.closed })
    }
  }

  /** Repeats a rejected request only with a change that the rejection asks for. */
  async #sendWithCorrections(request: S3Request): Promise<HttpResponse> {
    let redirect: URL | undefined
    for (let count = 0; ; count += 1) {
      const credentials = await this.#currentCredentials()
      const location = this.#location
      const url = redirect ?? urlOf(location, request)
      const headers = sign(
        request,
        url,
        credentials,
        location.region,
        systemClock() + location.skewMs,
      )
      const response = await this.#transport.send(url, headers, request)
      if (isSuccess(response.status) || count === CORRECTIONS_MAX) return response
      const better = corrected(location, response)
      const target = better === undefined ? redirectOf(url, response) : undefined
      if (better !== undefined) this.#location = better
      else if (target !== undefined) redirect = target
      else if (!(await this.#hasRenewed(credentials, response))) return response
    }
  }

  async #hasRenewed(used: Credentials, response: HttpResponse): Promise<boolean> {
    const isDenied = response.status === 401 || response.status === 403
    if (!isDenied && !TOKEN_CODES.test(errorCodeOf(response))) return false
    this.#credentials.reload?.()
    return !areSame(used, await this.#currentCredentials())
  }

  /** A provider may wait for a server or a program without a limit of its own. */
  #currentCredentials(): Credentials | Promise<Credentials> {
    const source = this.#credentials
    const found = source.get()
    if (!('then' in found)) return found
    const settled = new AbortController()
    const abort = (): void => settled.abort()
    this.closed.addEventListener('abort', abort, { signal: settled.signal })
    if (this.closed.aborted) abort()
    const silence = sleep(this.#silenceMs, undefined, { signal: settled.signal }).then(() => {
      source.reload?.()
      throw new Error('no credentials', { cause: new Silence(this.#silenceMs) })
    })
    return Promise.race([found, silence]).finally(abort)
  }
}

function encryptionOf({ tierEncryption = 'none', tierKmsKeyId = '' }: TierAccess): Fields {
  if (tierKmsKeyId !== '' && tierEncryption !== 'aws:kms') {
    throw invalid('tierKmsKeyId needs tierEncryption=aws:kms')
  }
  if (/[^!-~]/.test(tierKmsKeyId)) throw invalid('tierKmsKeyId must be the id or the ARN of a key')
  return {
    ...(tierEncryption !== 'none' && { 'x-amz-server-side-encryption': tierEncryption }),
    ...(tierKmsKeyId !== '' && { 'x-amz-server-side-encryption-aws-kms-key-id': tierKmsKeyId }),
  }
}

/** The parts of a multipart upload inherit its encryption, and must not repeat the headers. */
function beginsObject({ method, query = {} }: S3Request): boolean {
  return (method === 'PUT' || method === 'POST') && !('uploadId' in query)
}

function urlOf(
  { bucketUrl, prefix }: S3Location,
  { key, query, isListing = false }: S3Request,
): URL {
  const path = isListing ? '' : encodePath(prefix + key)
  const parameters = Object.entries({ ...(isListing ? { prefix: prefix + key } : {}), ...query })
  const search = parameters.map(([name, value]) => `${name}=${encode(value)}`).join('&')
  return new URL(search === '' ? bucketUrl + path : `${bucketUrl}${path}?${search}`)
}

function isTransient(request: S3Request, response: HttpResponse): boolean {
  const { status } = response
  if (isSuccess(status)) return isLateError(request, response)
  if (status >= 500) return status !== 501
  return status === 408 || status === 429 || TRANSIENT_CODES.test(errorCodeOf(response))
}

/** S3 sends the status before it completes a multipart upload, which can still fail. */
function isLateError({ method }: S3Request, { status, body }: HttpResponse): boolean {
  return method === 'POST' && isSuccess(status) && elementsOf(body.toString(), 'Error').length > 0
}

function isResult(request: S3Request, response: HttpResponse): boolean {
  if (isSuccess(response.status) && !isLateError(request, response)) return true
  const { accepts = [] } = request
  const isAccepted = accepts.includes(response.status) || accepts.includes(errorCodeOf(response))
  return isAccepted && !isTransient(request, response)
}

/** The rest of the body may quote the access key, the token and the signature. */
export function statusOf(response: HttpResponse): string {
  return `HTTP ${response.status} ${errorCodeOf(response)}`.trim()
}

export function etagOf({ headers }: HttpResponse): string {
  if (headers.etag === undefined) throw new Error('the response has no ETag')
  return headers.etag
}

/** The content of the root element. Its absence must not pass for an empty result. */
export function documentOf({ body }: HttpResponse, root: string): string {
  const [xml] = elementsOf(body.toString(), root)
  if (xml === undefined) throw new Error(`the response has no ${root}`)
  return xml
}
