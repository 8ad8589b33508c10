import { setMaxListeners } from 'node:events'
import http from 'node:http'
import https from 'node:https'
import { setTimeout as sleep } from 'node:timers/promises'
import { AwsV4Signer } from 'aws4fetch'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { BulkSockets } from './bulk-sockets.ts'
import { type Exchange, exchange, type HttpResponse, isSuccess } from './http-exchange.ts'
import type { S3Location } from './s3-location.ts'
import { elementsOf, textOf } from './s3-xml.ts'
import { CLOSED, unavailable } from './unavailable.ts'

/** The first retry is immediate, for a kept connection that the server has just closed. */
const RETRY_PAUSES_MS = [0, 50, 200]
/** Servers and NAT gateways drop idle connections, some without notice. */
const IDLE_MS_MAX = 5000
const SLOW_REQUEST_FACTOR = 12
const PARTIAL_CONTENT: HttpResponse = { status: 206, headers: {}, body: Buffer.alloc(0) }

export interface S3Request extends Exchange {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE'
  readonly key: string
  readonly query?: Readonly<Record<string, string>>
  readonly headers?: Readonly<Record<string, string>>
  /** HTTP statuses and error codes that are results, not failures. */
  readonly accepts?: readonly (number | string)[]
  /** Goes to the bucket, with the key as the prefix. */
  readonly isListing?: boolean
  /** Never retried: the retry of a write that has succeeded would report a conflict. */
  readonly isConditional?: boolean
  /** The server may work long before it responds. */
  readonly isSlow?: boolean
  /** A large ranged GET, which tries {@link BulkSockets} first. */
  readonly isBulk?: boolean
}

/** Signs, sends and retries requests. Longer outages are left to the caller. */
export class S3Client {
  readonly #location: S3Location
  readonly #silenceMs: number
  readonly #transport: typeof http | typeof https
  readonly #agent: http.Agent
  readonly #bulk: BulkSockets
  readonly #signingKeys = new Map<string, ArrayBuffer>()
  readonly #closing = new AbortController()
  readonly closed: AbortSignal = this.#closing.signal
  readonly prefix: string

  constructor(location: S3Location, silenceMs: number) {
    this.#location = location
    this.#silenceMs = silenceMs
    this.#transport = location.bucketUrl.startsWith('https:') ? https : http
    this.#agent = new this.#transport.Agent({ keepAlive: true, timeout: IDLE_MS_MAX })
    this.#bulk = new BulkSockets(silenceMs, IDLE_MS_MAX)
    this.prefix = location.prefix
    setMaxListeners(0, this.closed)
  }

  /** @param parse makes the result, and throws for a malformed response */
  async send<T>(request: S3Request, parse: (response: HttpResponse) => T): Promise<T> {
    try {
      const response = await this.#sendWithRetries(request)
      checkResponse(request, response)
      return parse(response)
    } catch (error) {
      throw unavailable(this.describe(request), this.closed.aborted ? CLOSED : error)
    }
  }

  describe({ method, key }: S3Request): string {
    return `${method} s3://${this.#location.bucket}/${this.prefix}${key}`
  }

  close(): void {
    this.#closing.abort()
    this.#agent.destroy()
    this.#bulk.close()
  }

  async #sendWithRetries(request: S3Request): Promise<HttpResponse> {
    for (const pauseMs of request.isConditional === true ? [] : RETRY_PAUSES_MS) {
      try {
        const response = await this.#sendOnce(request)
        const isTransient = response.status >= 500 || response.status === 429
        if (!isTransient && !isLateError(request, response)) return response
      } catch (error) {
        if (!/^(ECONNRESET|EPIPE)$/.test(systemErrorCode(error) ?? '')) throw error
      }
      await sleep(pauseMs, undefined, { signal: this.closed })
    }
    return this.#sendOnce(request)
  }

  async #sendOnce(request: S3Request): Promise<HttpResponse> {
    const { method, headers = {}, body, receive } = request
    const signed = await new AwsV4Signer({
      ...this.#location.credentials,
      region: this.#location.region,
      service: 's3',
      cache: this.#signingKeys,
      method,
      url: urlOf(this.#location, request),
      headers,
    }).sign()
    this.closed.throwIfAborted()
    if (request.isBulk === true && receive !== undefined) {
      if (await this.#bulk.get(signed.url, signed.headers, receive)) return PARTIAL_CONTENT
      this.closed.throwIfAborted()
    }
    const outgoing = this.#transport.request(signed.url, {
      method,
      headers: Object.fromEntries(signed.headers),
      // A request with one attempt does not risk a stale connection.
      agent: request.isConditional === true ? false : this.#agent,
      signal: this.closed,
    })
    if (body !== undefined) outgoing.setHeader('content-length', body.length)
    const factor = request.isSlow === true ? SLOW_REQUEST_FACTOR : 1
    return exchange(outgoing, request, factor * this.#silenceMs)
  }
}

function urlOf(
  { bucketUrl, prefix }: S3Location,
  { key, query, isListing = false }: S3Request,
): string {
  const path = isListing ? '' : (prefix + key).split('/').map(encode).join('/')
  const parameters = Object.entries({ ...(isListing ? { prefix: prefix + key } : {}), ...query })
  const search = parameters.map(([name, value]) => `${name}=${encode(value)}`).join('&')
  return search === '' ? bucketUrl + path : `${bucketUrl}${path}?${search}`
}

/** Encodes as the signature does, since some servers verify it against the URL as it came. */
function encode(text: string): string {
  return encodeURIComponent(text).replaceAll(
    /[!'()*]/g,
    (mark) => `%${Buffer.from(mark).toString('hex').toUpperCase()}`,
  )
}

/** S3 sends the status before it completes a multipart upload, which can still fail. */
function isLateError({ method }: S3Request, { status, body }: HttpResponse): boolean {
  return method === 'POST' && isSuccess(status) && elementsOf(body.toString(), 'Error').length > 0
}

function checkResponse(request: S3Request, response: HttpResponse): void {
  const { status, headers, body } = response
  if (isSuccess(status) && !isLateError(request, response)) return
  // The rest of the body may quote the access key, the token and the signature.
  const code = textOf(body.toString(), 'Code')
  const { accepts = [] } = request
  if (accepts.includes(status) || accepts.includes(code)) return
  const region = headers['x-amz-bucket-region'] ?? textOf(body.toString(), 'Region')
  const hint = status <= 400 && region !== '' ? ` (the bucket is in ${String(region)})` : ''
  throw new Error(`HTTP ${status} ${code}`.trim() + hint)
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
