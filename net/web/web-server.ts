/** An HTTP server with a table of routes. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { hostname } from 'node:os'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { AgenaError, describeError, systemErrorCode } from '../../engine/base/errors.ts'
import type { Closable } from '../../engine/base/lifecycle.ts'
import { type Logger, silentLogger } from '../../engine/base/logger.ts'
import { MIB } from '../../engine/base/units.ts'
import { HttpError, WebError } from './errors.ts'
import { type FoundRoute, findRoute } from './request-checks.ts'
import { jsonAnswer, type WebAnswer, type WebRequest, type WebRoutes } from './routes.ts'

/** Where a server listens. */
export interface WebPlace {
  readonly host: string
  /** 0 for a free one. */
  readonly port: number
  /** How many of the following ports to try when this one is taken. @default 0 */
  readonly portTryCount?: number | undefined
  /** Names in the Host header besides localhost, `host` and this machine's. @default none */
  readonly hostNames?: readonly string[] | undefined
}

export interface WebServerOptions extends WebPlace {
  readonly routes: WebRoutes
  /** Gets errors that no handler expected. @default silent */
  readonly logger?: Logger | undefined
}

const BODY_BYTES_MAX = MIB
const CONNECTION_COUNT_MAX = 1000
const PORT_MAX = 0xffff

/** For every answer. Pages may load nothing from elsewhere, and be shown in no other page. */
const SAFE_HEADERS = {
  'content-security-policy': "default-src 'self'; frame-ancestors 'none'; base-uri 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
}

export class WebServer implements Closable {
  readonly #options: WebServerOptions
  readonly #hostNames: ReadonlySet<string>
  readonly #server: Server
  #port = 0

  /** Use {@link startWebServer}. */
  constructor(options: WebServerOptions) {
    this.#options = options
    const names = [hostname(), options.host, ...(options.hostNames ?? [])]
    this.#hostNames = new Set(names.map((name) => name.toLowerCase()))
    this.#server = createServer((request, response) => void this.#serve(request, response))
    this.#server.maxConnections = CONNECTION_COUNT_MAX
  }

  get port(): number {
    return this.#port
  }

  async listen(): Promise<void> {
    const { host, port, portTryCount = 0 } = this.#options
    const last = Math.min(port + portTryCount, PORT_MAX)
    for (let next = port; ; next += 1) {
      try {
        this.#port = await listenOn(this.#server, host, next)
        return
      } catch (error) {
        if (next < last && systemErrorCode(error) === 'EADDRINUSE') continue
        const message = `cannot listen on ${host} port ${next} for HTTP`
        throw new WebError('WEB_LISTEN_FAILED', message, { cause: error })
      }
    }
  }

  /** Ends all connections, since an event stream would never end by itself. */
  async close(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#server.close(() => resolve())
      this.#server.closeAllConnections()
    })
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const gone = new AbortController()
    response.on('close', () => gone.abort())
    // A client that leaves is no failure of this server.
    response.on('error', () => undefined)
    const { status = 200, headers, body } = await this.#answer(request, gone.signal)
    // Metrics have megabytes of text, which is encoded only once.
    const whole = typeof body === 'string' ? Buffer.from(body) : body
    if (whole instanceof Uint8Array) {
      const length = { 'content-length': whole.length }
      response.writeHead(status, { ...SAFE_HEADERS, ...headers, ...length })
      response.end(request.method === 'HEAD' ? undefined : whole)
      return
    }
    response.writeHead(status, { ...SAFE_HEADERS, ...headers })
    if (request.method === 'HEAD') response.end()
    else await this.#stream(whole, response)
  }

  async #answer(request: IncomingMessage, signal: AbortSignal): Promise<WebAnswer> {
    try {
      const found = findRoute(this.#options.routes, this.#hostNames, request)
      return await found.handler(requestOf(request, found, signal))
    } catch (error) {
      if (error instanceof HttpError) return errorAnswer(error.status, error.code, error.message)
      const { logger = silentLogger } = this.#options
      logger.error(`${request.method} ${request.url}: ${describeError(error)}`)
      const code = error instanceof AgenaError ? error.code : 'WEB_HANDLER_FAILED'
      return errorAnswer(500, code, describeError(error))
    }
  }

  async #stream(body: AsyncIterable<string | Uint8Array>, response: ServerResponse): Promise<void> {
    try {
      await pipeline(Readable.from(body, { objectMode: false }), response)
    } catch (error) {
      if (systemErrorCode(error) === 'ERR_STREAM_PREMATURE_CLOSE') return
      const { logger = silentLogger } = this.#options
      logger.error(`a stream for a browser ended: ${describeError(error)}`)
    }
  }
}

/**
 * Starts an HTTP server; resolves when it listens.
 * @throws {WebError} `WEB_LISTEN_FAILED`
 */
export async function startWebServer(options: WebServerOptions): Promise<WebServer> {
  const server = new WebServer(options)
  await server.listen()
  return server
}

function listenOn(server: Server, host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen(port, host, () => {
      server.off('error', reject)
      const address = server.address()
      resolve(address === null || typeof address === 'string' ? port : address.port)
    })
  })
}

function requestOf(
  request: IncomingMessage,
  { url, path, rest }: FoundRoute,
  signal: AbortSignal,
): WebRequest {
  const { remoteAddress = '', remotePort = 0 } = request.socket
  return {
    path,
    rest,
    query: url.searchParams,
    headers: request.headers,
    remoteAddress: `${remoteAddress}:${remotePort}`,
    signal,
    json: () => readJson(request),
  }
}

async function readJson(request: IncomingMessage): Promise<unknown> {
  const pieces: Buffer[] = []
  let byteCount = 0
  // The connection has to stay open for the answer.
  for await (const piece of request.iterator({ destroyOnReturn: false })) {
    byteCount += piece.length
    if (byteCount > BODY_BYTES_MAX) {
      throw new HttpError(413, 'WEB_BODY_TOO_LARGE', `a body may have ${BODY_BYTES_MAX} bytes`)
    }
    pieces.push(piece)
  }
  try {
    return JSON.parse(Buffer.concat(pieces).toString())
  } catch (error) {
    const message = `the body is not JSON: ${describeError(error)}`
    throw new HttpError(400, 'WEB_REQUEST_INVALID', message, { cause: error })
  }
}

function errorAnswer(status: number, code: string, message: string): WebAnswer {
  return jsonAnswer({ error: { code, message } }, status)
}
