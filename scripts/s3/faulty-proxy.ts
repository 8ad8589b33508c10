import { once } from 'node:events'
import {
  Agent,
  createServer,
  type IncomingMessage,
  request,
  type Server,
  type ServerResponse,
} from 'node:http'
import { buffer } from 'node:stream/consumers'
import { finished, pipeline } from 'node:stream/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePort } from '../java/free-ports.ts'

export type ProxyMode =
  | 'pass'
  /** Resets the connection. */
  | 'refuse'
  /** Never responds, also after a change of mode. */
  | 'hang'
  | '503'
  /** Status 403 with `AccessDenied`. */
  | 'deny'
  /** Status 200 with an error document. */
  | 'error-body'
  /** The server executes the request; then the connection is reset. */
  | 'lose-response'
  /** Closes the connection in the middle of the response's body. */
  | 'cut-body'
  /** Removes the header `Range`. */
  | 'ignore-range'

type Direction = 'uploadedBytes' | 'downloadedBytes'

/** Timers are late. Transfers may catch up this much, or they would miss the bandwidth. */
const BURST_MS = 10

/** An HTTP proxy on loopback that injects faults. It keeps `Host`, so signatures stay valid. */
export class FaultyProxy implements AsyncDisposable {
  readonly endpoint: string
  /** A function chooses for each request, from a line such as `PUT /bucket/key?partNumber=1`. */
  mode: ProxyMode | ((line: string) => ProxyMode) = 'pass'
  /** Added to each request. */
  latencyMs = 0
  /** For each direction, shared by all connections. */
  bytesPerSecond: number = Number.POSITIVE_INFINITY
  /** The bytes are those of forwarded bodies. */
  readonly counts = { connections: 0, requests: 0, uploadedBytes: 0, downloadedBytes: 0 }
  readonly #busyUntilMs: Record<Direction, number> = { uploadedBytes: 0, downloadedBytes: 0 }
  readonly #target: string
  readonly #agent = new Agent({ keepAlive: true })
  readonly #server: Server

  /** @param target the endpoint of a server without TLS */
  static async start(target: string): Promise<FaultyProxy> {
    const port = await freePort()
    const proxy = new FaultyProxy(target, port)
    await once(proxy.#server.listen(port, '127.0.0.1'), 'listening')
    return proxy
  }

  private constructor(target: string, port: number) {
    this.endpoint = `http://127.0.0.1:${port}`
    this.#target = target
    this.#server = createServer((incoming, response) => {
      // The client sees a failure of the server as a broken connection.
      this.#serve(incoming, response).catch(() => response.destroy())
    }).on('connection', () => {
      this.counts.connections += 1
    })
  }

  /** Closes all connections, which ends hanging requests. */
  dropConnections(): void {
    this.#server.closeAllConnections()
    this.#agent.destroy()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.dropConnections()
    await once(this.#server.close(), 'close')
  }

  async #serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    this.counts.requests += 1
    const line = [incoming.method, incoming.url].join(' ')
    const mode = typeof this.mode === 'string' ? this.mode : this.mode(line)
    if (this.latencyMs > 0) await sleep(this.latencyMs)
    if (mode === 'refuse') {
      incoming.socket.resetAndDestroy()
    } else if (mode === 'deny') {
      await finished(incoming.resume())
      response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>')
    } else if (mode === '503' || mode === 'error-body') {
      await finished(incoming.resume())
      response.writeHead(mode === '503' ? 503 : 200).end('<Error><Code>SlowDown</Code></Error>')
    } else if (mode !== 'hang') {
      if (mode === 'ignore-range') delete incoming.headers.range
      await this.#respond(await this.#forward(incoming), response, mode)
    }
  }

  #forward(incoming: IncomingMessage): Promise<IncomingMessage> {
    const { method, url: path, headers } = incoming
    return new Promise((resolve, reject) => {
      const outgoing = request(this.#target, { method, path, headers, agent: this.#agent }, resolve)
      pipeline(this.#paced(incoming, 'uploadedBytes'), outgoing.on('error', reject)).catch(reject)
    })
  }

  async #respond(
    original: IncomingMessage,
    response: ServerResponse,
    mode: ProxyMode,
  ): Promise<void> {
    response.writeHead(original.statusCode ?? 502, original.headers)
    if (mode === 'lose-response') {
      await finished(original.resume())
      response.socket?.resetAndDestroy()
    } else if (mode === 'cut-body') {
      const body = await buffer(original)
      const half = body.subarray(0, Math.floor(body.length / 2))
      this.counts.downloadedBytes += half.length
      response.write(half, () => response.destroy())
    } else {
      await pipeline(this.#paced(original, 'downloadedBytes'), response)
    }
  }

  async *#paced(body: AsyncIterable<Buffer>, direction: Direction): AsyncIterable<Buffer> {
    for await (const chunk of body) {
      const nowMs = performance.now()
      const startMs = Math.max(this.#busyUntilMs[direction], nowMs - BURST_MS)
      const endMs = startMs + (1000 * chunk.length) / this.bytesPerSecond
      this.#busyUntilMs[direction] = endMs
      if (endMs > nowMs) await sleep(endMs - nowMs)
      this.counts[direction] += chunk.length
      yield chunk
    }
  }
}
