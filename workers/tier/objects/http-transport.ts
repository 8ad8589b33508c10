/**
 * Connections to a server, directly or through the proxy of the environment. Node's modules for
 * them are loaded on first use, since a tier in a folder has the same bundle.
 */
import type { Agent, ClientRequest, ClientRequestArgs } from 'node:http'
import process from 'node:process'
import type { Duplex } from 'node:stream'
import { BulkSockets } from './bulk-sockets.ts'
import { type Exchange, exchange, type HttpResponse, Silence } from './http-exchange.ts'
import { firstSet } from './s3-location.ts'
import type { Fields } from './s3-signature.ts'
import { invalid } from './unavailable.ts'

/** Servers and NAT gateways drop idle connections, some without notice. */
const IDLE_MS_MAX = 5000
const SLOW_REQUEST_FACTOR = 12
const PARTIAL_CONTENT: HttpResponse = { status: 206, headers: {}, body: Buffer.alloc(0) }
const LOOPBACK = /^((.+\.)?localhost|127(\.\d+){3}|0\.0\.0\.0|\[::1\])$/

export interface HttpRequest extends Exchange {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE'
  /** The server may work long before it responds. */
  readonly isSlow?: boolean
  /** A large ranged GET, which tries {@link BulkSockets} first, unless it needs a proxy. */
  readonly isBulk?: boolean
}

interface Route {
  readonly agent: Agent
  readonly proxy: URL | undefined
  readonly bulk: BulkSockets | undefined
}

export class HttpTransport {
  readonly #silenceMs: number
  readonly #closed: AbortSignal
  /** By origin. Redirects lead to further ones. */
  readonly #routes = new Map<string, Route>()

  /** @throws {StoreError} `STORE_OPTION_INVALID` for the proxy of `url` */
  constructor(url: URL, silenceMs: number, closed: AbortSignal) {
    this.#silenceMs = silenceMs
    this.#closed = closed
    this.#routeTo(url)
    closed.addEventListener('abort', () => {
      for (const { agent, bulk } of this.#routes.values()) {
        agent.destroy()
        bulk?.close()
      }
    })
  }

  async send(url: URL, headers: Fields, request: HttpRequest): Promise<HttpResponse> {
    const { method, body, receive } = request
    this.#closed.throwIfAborted()
    const { agent, proxy, bulk } = this.#routeTo(url)
    if (request.isBulk === true && receive !== undefined && bulk !== undefined) {
      if (await bulk.get(url, headers, receive)) return PARTIAL_CONTENT
      this.#closed.throwIfAborted()
    }
    const options = { method, headers, agent, signal: this.#closed }
    const outgoing =
      proxy === undefined || url.protocol === 'https:'
        ? moduleFor(url).request(url, options)
        : requestAt(proxy, headers, { ...options, path: url.href })
    if (body !== undefined) outgoing.setHeader('content-length', body.length)
    const factor = request.isSlow === true ? SLOW_REQUEST_FACTOR : 1
    return exchange(outgoing, request, factor * this.#silenceMs)
  }

  #routeTo(url: URL): Route {
    const known = this.#routes.get(url.origin)
    if (known !== undefined) return known
    const proxy = proxyFor(url, process.env)
    const isTunnel = proxy !== undefined && url.protocol === 'https:'
    const peer = isTunnel ? url : (proxy ?? url)
    const agent = new (moduleFor(peer).Agent)({ keepAlive: true, timeout: IDLE_MS_MAX })
    if (isTunnel) Object.assign(agent, { createConnection: this.#tunnel.bind(this, proxy, url) })
    // Node cannot read from a tunnel into a given buffer.
    const bulk = proxy === undefined ? new BulkSockets(this.#silenceMs, IDLE_MS_MAX) : undefined
    this.#routes.set(url.origin, { agent, proxy, bulk })
    return { agent, proxy, bulk }
  }

  /** Node's `proxyEnv` leaks each socket whose TLS handshake hangs in the tunnel. */
  #tunnel(
    proxy: URL,
    { hostname, port }: URL,
    { host, servername }: { host: string; servername: string },
    done: (error: Error | null, socket?: Duplex) => void,
  ): void {
    const path = `${hostname}:${port || 443}`
    const options = { method: 'CONNECT', path, timeout: this.#silenceMs, signal: this.#closed }
    const request = requestAt(proxy, { host: path }, { ...options, agent: false })
    request.on('error', done).on('timeout', () => request.destroy(new Silence(this.#silenceMs)))
    request.end().on('connect', ({ statusCode = 0 }, socket) => {
      if (statusCode === 200) {
        const tls = process.getBuiltinModule('node:tls')
        done(null, tls.connect({ socket: socket.setTimeout(0), host, servername }))
      } else {
        socket.destroy()
        const error = new Error(`the proxy has responded with HTTP ${statusCode}`)
        done(statusCode >= 500 ? Object.assign(error, { code: 'EHOSTUNREACH' }) : error)
      }
    })
  }
}

function moduleFor({ protocol }: URL): Pick<typeof import('node:http'), 'request' | 'Agent'> {
  return protocol === 'https:'
    ? process.getBuiltinModule('node:https')
    : process.getBuiltinModule('node:http')
}

function requestAt(proxy: URL, fields: Fields, options: ClientRequestArgs): ClientRequest {
  const { unescape: decode } = process.getBuiltinModule('node:querystring')
  const user = Buffer.from(decode(`${proxy.username}:${proxy.password}`)).toString('base64')
  const headers = { ...fields, ...(proxy.username && { 'proxy-authorization': `Basic ${user}` }) }
  // By default, the proxy's certificate would have to be for the host in the headers.
  const name = { servername: familyOf(bare(proxy.hostname)) ? '' : proxy.hostname }
  return moduleFor(proxy).request(proxy.origin, { ...options, ...name, headers })
}

/**
 * Reads the variables as curl does: Node's `NO_PROXY` has no subnets, and no subdomains without a
 * leading dot. No message repeats a value: it may contain a password.
 * @throws {StoreError} `STORE_OPTION_INVALID`
 */
export function proxyFor(url: URL, env: NodeJS.ProcessEnv): URL | undefined {
  const read = (name: string): string => firstSet(env[name.toLowerCase()], env[name])
  const name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY'
  const value = read(name)
  if (value === '' || LOOPBACK.test(url.hostname)) return undefined
  const exemptions =
    read('NO_PROXY')
      .toLowerCase()
      .match(/[^\s,]+/g) ?? []
  if (exemptions.some((entry) => covers(entry, url))) return undefined
  const text = value.includes('://') ? value : `http://${value}`
  if (/^https?:/i.test(text) && URL.canParse(text)) return new URL(text)
  throw invalid(`${name} must be an http:// or https:// URL, or NO_PROXY must name the tier's host`)
}

/** @param entry `*`, a domain or an address with an optional port, or a subnet */
function covers(entry: string, { protocol, hostname, port }: URL): boolean {
  const host = bare(hostname)
  const [, network = '', bits] = /^(.+)\/(\d+)$/.exec(entry) ?? []
  const family = familyOf(network)
  if (family !== undefined && Number(bits) <= (family === 'ipv4' ? 32 : 128)) {
    const subnet = new (process.getBuiltinModule('node:net').BlockList)()
    subnet.addSubnet(network, Number(bits), family)
    return familyOf(host) === family && subnet.check(host, family)
  }
  const names = [host, hostname, `${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`]
  const suffix = entry.replace(/^\*?\.?/, '.')
  return entry === '*' || names.some((name) => `.${name}`.endsWith(suffix))
}

function familyOf(host: string): 'ipv4' | 'ipv6' | undefined {
  const version = process.getBuiltinModule('node:net').isIP(host)
  if (version === 0) return undefined
  return version === 4 ? 'ipv4' : 'ipv6'
}

function bare(hostname: string): string {
  return hostname.replace(/^\[|\]$/g, '')
}
