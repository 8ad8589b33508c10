/**
 * Repeats a client's calls at other brokers, with the client's id, namespace and signature. Clients
 * of one host share a connection to each master, as they would behind a proxy.
 */
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from 'node:http2'
import { finished } from 'node:stream/promises'
import { deferred } from '../../../engine/base/deferred.ts'
import { describeError } from '../../../engine/base/errors.ts'
import type { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import {
  clearTimeout,
  performance,
  setTimeout,
  timeoutSignal,
} from '../../../engine/base/real-timers.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import type { Cluster } from '../operations.ts'
import { loadService, SERVICE } from '../protocol/definitions.ts'
import { Code, type Status, StatusError } from '../protocol/status.ts'
import type { Call } from '../transport/call.ts'
import { PREFIX_BYTES, writePrefix } from '../transport/message-prefix.ts'
import type { Wait } from '../wait.ts'

/** Replaces the client's `x-mq-language`, which only routes depend on. A note may follow it. */
const FORWARDED = 'BROKER:'
/** Longer than the wait of a receive. */
const TIMEOUT_MS_MAX = 70_000
/** The client learns of a failure this much before its deadline. */
const DEADLINE_MARGIN_MS = 100
/** An estimate of the objects of a call to another broker. */
export const STREAM_BYTES = 4 * KIB
const IDLE_MS = 30_000
const WINDOW_BYTES = 4 * MIB
/** In MB. The port's own budget counts the same bytes, and is the lower limit. */
const SESSION_MEMORY_MAX = 1024
const REASON_CHARS_MAX = 1024
/** Notices outlast their calls, so the budget of a connection does not bound them. */
const NOTICE_COUNT_MAX = 4096
export const NO_GRPC = 'it serves no gRPC'

interface Link {
  /** Undefined for a broker that serves no gRPC. */
  readonly session: Promise<ClientHttp2Session | undefined>
  openCount: number
  /** By `performance.now()`. */
  usedMs: number
  isProbed: boolean
}

export interface ForwardOptions {
  readonly timeoutMs?: number
  /** For the other broker: see {@link noteOf}. */
  readonly note?: string
  /** Can cancel the call. */
  readonly wait?: Wait
}

/** The note of the broker that has forwarded a call; undefined for a call from a client. */
export function noteOf({ language }: Call): string | undefined {
  if (!language.startsWith(FORWARDED)) return undefined
  return Buffer.from(language.slice(FORWARDED.length), 'base64url').toString()
}

export class Links {
  readonly #cluster: Cluster
  readonly #log: LimitedLogger
  /** By the master's address and the client's host. */
  readonly #links = new Map<string, Link>()
  #noticeCount = 0

  constructor(cluster: Cluster, log: LimitedLogger) {
    this.#cluster = cluster
    this.#log = log
  }

  /**
   * @param request with its prefix
   * @returns the bytes of all responses; undefined from a broker that serves no gRPC
   * @throws {StatusError} HA_NOT_AVAILABLE, also when the call may have had its effect
   */
  async exchange(
    brokerName: string,
    call: Call,
    request: Buffer,
    { timeoutMs = TIMEOUT_MS_MAX, note = '', wait }: ForwardOptions = {},
  ): Promise<Buffer[] | undefined> {
    const limitMs = Math.max(1, Math.min(timeoutMs, call.timeoutMs - DEADLINE_MARGIN_MS))
    const untilMs = performance.now() + limitMs
    const ending = new AbortController()
    const late = deferred<never>()
    const timer = setTimeout(() => late.reject(new Error(`no response in ${limitMs} ms`)), limitMs)
    const cancel = () => late.reject(new Error('the call is cancelled'))
    if (wait !== undefined) wait.pending = { cancel }
    call.holdHeap(STREAM_BYTES)
    call.onClose(cancel)
    try {
      const responses = this.open(brokerName, call, ending.signal, { note, untilMs }).then(
        (stream) => stream && responsesOf(stream.end(request), call),
      )
      return await Promise.race([responses, late.promise])
    } catch (error) {
      ending.abort()
      const failure = notForwarded(brokerName, describeError(error))
      if (call.isOpen && wait?.isCancelled !== true) this.#log.warn('forward', failure.message)
      throw failure
    } finally {
      clearTimeout(timer)
    }
  }

  /** Like {@link exchange}, for one decoded response. A failure becomes its status. */
  async ask<More extends object>(
    brokerName: string,
    call: Call,
    request: object,
    options?: ForwardOptions,
  ): Promise<({ readonly status: Status } & Partial<More>) | undefined> {
    type Response = { readonly status: Status } & Partial<More>
    try {
      const pieces = await this.exchange(brokerName, call, encodeRequest(call, request), options)
      return pieces && (decodeResponse(call, Buffer.concat(pieces)) as Response)
    } catch (error) {
      if (!(error instanceof StatusError)) throw error
      return { status: error.status } as Response
    }
  }

  /** Repeats a call whose response does not matter, and goes on after its end. Logs a failure. */
  async notify(brokerName: string, call: Call, request: object): Promise<void> {
    this.#noticeCount += 1
    try {
      if (this.#noticeCount > NOTICE_COUNT_MAX) throw new Error('too many calls are in progress')
      const stream = await this.open(brokerName, call, timeoutSignal(IDLE_MS))
      if (stream !== undefined) await finished(stream.end(encodeRequest(call, request)).resume())
    } catch (error) {
      this.#log.warn('forward', notForwarded(brokerName, describeError(error)).message)
    } finally {
      this.#noticeCount -= 1
    }
  }

  /** Starts the same method at a master. @returns undefined if that serves no gRPC */
  async open(
    brokerName: string,
    call: Call,
    signal: AbortSignal,
    { note = '', untilMs }: { readonly note?: string; readonly untilMs?: number } = {},
  ): Promise<ClientHttp2Stream | undefined> {
    const master = await this.#cluster.masterOf(brokerName)
    if (master === undefined) throw new Error('the name servers know no master of that name now')
    signal.throwIfAborted()
    const link = this.#linkTo(master, brokerName, call)
    link.usedMs = performance.now()
    const session = await link.session
    signal.throwIfAborted()
    if (session === undefined) return undefined
    const stream = session.request(headersOf(call, note, untilMs), { signal })
    link.openCount += 1
    // A stream that fails is closed, too.
    stream.on('error', () => undefined)
    return stream.once('close', () => {
      link.openCount -= 1
      link.usedMs = performance.now()
      if (signal.aborted) probe(link, session)
    })
  }

  everySecond(nowMs: number): void {
    for (const [key, link] of this.#links) {
      if (link.openCount === 0 && nowMs - link.usedMs >= IDLE_MS) this.#end(key, link)
    }
  }

  close(): void {
    for (const [key, link] of this.#links) this.#end(key, link)
  }

  #linkTo(master: string, brokerName: string, { peer }: Call): Link {
    const key = `${master} ${peer.remoteHost}`
    const known = this.#links.get(key)
    if (known !== undefined) return known
    const forget = (): void => {
      if (this.#links.get(key) === link) this.#links.delete(key)
    }
    const session = this.#cluster.connect(master, brokerName, peer).then((socket) => {
      if (socket === undefined) {
        forget()
        return undefined
      }
      const opened = connect('http://broker', {
        createConnection: () => socket,
        maxSessionMemory: SESSION_MEMORY_MAX,
        settings: { enablePush: false, initialWindowSize: WINDOW_BYTES },
      })
      // Its streams report the error.
      opened.on('error', forget).on('goaway', forget).on('close', forget)
      opened.setLocalWindowSize(WINDOW_BYTES)
      return opened
    })
    session.catch(forget)
    const link = { session, openCount: 0, usedMs: 0, isProbed: false }
    this.#links.set(key, link)
    return link
  }

  #end(key: string, { session }: Link): void {
    this.#links.delete(key)
    // The calls that waited for it have reported a failure.
    session.then((opened) => opened?.destroy()).catch(() => undefined)
  }
}

export function notForwarded(brokerName: string, why: string): StatusError {
  const message = `cannot forward the call to ${brokerName}: ${why}`
  return new StatusError(Code.HA_NOT_AVAILABLE, message.slice(0, REASON_CHARS_MAX))
}

/** A copy of a request behind its prefix. */
export function framed(request: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(PREFIX_BYTES + request.length)
  writePrefix(bytes, 0, request.length)
  bytes.set(request, PREFIX_BYTES)
  return bytes
}

export function encodeRequest({ method }: Call, request: object): Buffer {
  return framed(loadService().methods[method.name]!.resolvedRequestType!.encode(request).finish())
}

/** @param bytes one response with its prefix */
export function decodeResponse({ method }: Call, bytes: Buffer): object {
  const type = loadService().methods[method.name]!.resolvedResponseType!
  return type.decode(bytes.subarray(PREFIX_BYTES))
}

/** An abandoned call may be the only sign of a dead connection, which TCP keeps for minutes. */
function probe(link: Link, session: ClientHttp2Session): void {
  if (link.isProbed || session.destroyed) return
  link.isProbed = true
  const timer = setTimeout(() => session.destroy(), IDLE_MS).unref()
  session.ping(() => {
    link.isProbed = false
    clearTimeout(timer)
  })
}

function headersOf(call: Call, note: string, untilMs: number | undefined): OutgoingHttpHeaders {
  const headers: OutgoingHttpHeaders = {
    ':method': 'POST',
    ':path': `/${SERVICE}/${call.method.name}`,
    'content-type': 'application/grpc',
    'x-mq-client-id': call.clientId,
    'x-mq-namespace': call.namespace,
    'x-mq-language': FORWARDED + Buffer.from(note).toString('base64url'),
  }
  if (untilMs !== undefined) {
    headers['grpc-timeout'] = `${Math.max(1, Math.floor(untilMs - performance.now()))}m`
  }
  if (call.credentials === undefined) return headers
  const { signature, signedText, user } = call.credentials
  const fields = `Credential=${user}, SignedHeaders=x-mq-date-time, Signature=${signature}`
  return { ...headers, authorization: `MQv2-HMAC-SHA1 ${fields}`, 'x-mq-date-time': signedText }
}

/** Collects them, so that the client gets either all or a status. Meanwhile, they count as its. */
function responsesOf(stream: ClientHttp2Stream, call: Call): Promise<Buffer[]> {
  const pieces: Buffer[] = []
  let heldBytes = 0
  let last: IncomingHttpHeaders = {}
  let why = 'the connection is closed'
  for (const event of ['response', 'trailers']) stream.on(event, (headers) => (last = headers))
  stream.on('error', (error) => (why = describeError(error)))
  stream.on('data', (piece: Buffer) => {
    pieces.push(piece)
    heldBytes += piece.length
    call.hold(piece.length)
  })
  return new Promise((resolve, reject) => {
    stream.once('close', () => {
      call.hold(-heldBytes)
      if (last['grpc-status'] === '0' && stream.readableEnded) resolve(pieces)
      else reject(new Error(String(last['grpc-message'] ?? why)))
    })
  })
}
