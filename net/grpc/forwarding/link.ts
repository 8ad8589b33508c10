/**
 * A connection to another broker's gRPC port. It shares the output and the memory budget of this
 * broker's port, so the requests of a tick leave in one write.
 */
import type { Socket } from 'node:net'
import { describeError } from '../../../engine/base/errors.ts'
import { KIB } from '../../../engine/base/units.ts'
import { sendRanges } from '../../../engine/file/send-ranges.ts'
import type { Receiver } from '../../remoting/client-socket.ts'
import { ConnectionOutput } from '../../remoting/connection-output.ts'
import { receiveThrough } from '../../remoting/socket-handle.ts'
import { textReader } from '../http2/field-names.ts'
import { HeaderSchema } from '../http2/header-decoder.ts'
import { RequestEncoder } from '../http2/header-encoder.ts'
import { Http2Client, type ResponseListener } from '../http2/http2-client.ts'
import { NO_TRAILERS } from '../http2/response-sender.ts'
import type { Stream } from '../http2/stream.ts'
import type { Credentials } from '../operations.ts'
import type { Call } from '../transport/call.ts'
import type { ConnectionHost } from '../transport/grpc-connection.ts'
import { Account } from '../transport/memory-budget.ts'
import { PREFIX_BYTES, writePrefix } from '../transport/message-prefix.ts'

/** Replaces the client's `x-mq-language`, which only routes depend on. A note may follow it. */
const FORWARDED = 'BROKER:'
const HEADER_NAMES = [
  ':method',
  ':scheme',
  ':authority',
  ':path',
  'content-type',
  'grpc-timeout',
  'x-mq-client-id',
  'x-mq-namespace',
  'x-mq-language',
  'authorization',
  'x-mq-date-time',
]
const TRAILERS = new HeaderSchema([
  textReader('grpc-status', Number),
  textReader('grpc-message', String),
])
const IDLE_SECONDS = 30
/** TCP keeps a dead connection for minutes. So a silent broker is pinged, and then given up. */
const PING_SECONDS = 5
const SILENT_SECONDS = 30
const CLOSED = 'the connection is closed'

/** Every link reads into this buffer: its bytes are handled before the next read. */
const input = Buffer.allocUnsafeSlow(128 * KIB)
const authorizations = new WeakMap<Credentials, string>()

export type LinkHost = Pick<ConnectionHost, 'budget' | 'log' | 'output'>

/** Its trailers are `grpc-status` and `grpc-message`. */
export interface LinkRequest extends ResponseListener {
  /** Has the method, and the client's id, namespace and signature. */
  readonly call: Call
  /** For the other broker: see {@link noteOf}. */
  readonly note: string
}

/** The note of the broker that has forwarded a call; undefined for a call from a client. */
export function noteOf({ language }: Call): string | undefined {
  if (language === FORWARDED) return ''
  if (!language.startsWith(FORWARDED)) return undefined
  return Buffer.from(language.slice(FORWARDED.length), 'base64url').toString()
}

export class Link implements Receiver {
  readonly http2: Http2Client
  readonly #host: LinkHost
  readonly #socket: Socket
  readonly #output: ConnectionOutput
  readonly #account: Account
  readonly #encoder = new RequestEncoder(HEADER_NAMES)
  #timeout = { ms: Number.POSITIVE_INFINITY, text: '' }
  #idleSeconds = 0
  #silentSeconds = 0

  /** @param socket has no write in progress */
  constructor(socket: Socket, clientHost: string, host: LinkHost) {
    if (!socket.writable) throw new Error(CLOSED)
    this.#host = host
    this.#socket = socket
    this.#account = new Account(host.budget, (why) => this.#cut(why))
    this.#output = new ConnectionOutput(socket, host.output, {
      sendRanges,
      earlyBytes: Number.POSITIVE_INFINITY,
      onProgress: () => this.#onProgress(),
    })
    this.http2 = new Http2Client(this.#output, TRAILERS)
    this.http2.writer.clientHost(clientHost)
    // A socket that fails is closed, too.
    socket.on('error', () => undefined)
    socket.on('end', () => socket.destroy())
    socket.on('close', () => this.#onClosed())
    receiveThrough(socket, this, input)
  }

  get takesRequests(): boolean {
    return this.http2.mayOpen && !this.#socket.destroyed
  }

  /**
   * @param message without its prefix; it is copied
   * @param timeoutMs whole ones, or infinite for a stream of requests, which stays open
   * @throws {Http2Error} if the headers are too large
   */
  send(request: LinkRequest, message: Uint8Array, timeoutMs: number): Stream {
    const { sender } = this.http2
    const stream = this.http2.open(this.#headersOf(request, timeoutMs), request)
    const { buffer, at } = sender.reserve(stream, PREFIX_BYTES + message.length)
    writePrefix(buffer, at, message.length)
    buffer.set(message, at + PREFIX_BYTES)
    sender.commit(stream, PREFIX_BYTES + message.length)
    if (Number.isFinite(timeoutMs)) sender.end(stream, NO_TRAILERS)
    this.#idleSeconds = 0
    this.#countUnsent()
    return stream
  }

  receive(bytes: Buffer, length: number): void {
    if (this.#socket.destroyed) return
    const { output } = this.#host
    this.#silentSeconds = 0
    output.isReading = true
    try {
      this.http2.receive(bytes, 0, length)
      this.#countUnsent()
    } catch (error) {
      this.#cut(describeError(error))
    } finally {
      output.isReading = false
    }
  }

  everySecond(): void {
    this.#idleSeconds = this.http2.streamCount === 0 ? this.#idleSeconds + 1 : 0
    this.#silentSeconds += 1
    if (this.#idleSeconds >= IDLE_SECONDS) this.close()
    else if (this.#silentSeconds === PING_SECONDS) this.http2.writer.ping(0)
    else if (this.#silentSeconds >= SILENT_SECONDS) this.#cut(`silent for ${SILENT_SECONDS} s`)
  }

  /** The output may confirm the arrival of messages, which the other broker would deliver again. */
  close(): void {
    this.#output.flush()
    this.#socket.destroy()
  }

  #headersOf({ call, note }: LinkRequest, timeoutMs: number): Uint8Array {
    const { credentials } = call
    if (timeoutMs !== this.#timeout.ms) {
      this.#timeout = { ms: timeoutMs, text: Number.isFinite(timeoutMs) ? `${timeoutMs}m` : '' }
    }
    return this.#encoder.encode([
      'POST',
      'http',
      'broker',
      call.method.path,
      'application/grpc',
      this.#timeout.text,
      call.clientId,
      call.namespace,
      note === '' ? FORWARDED : FORWARDED + Buffer.from(note).toString('base64url'),
      credentials === undefined ? '' : authorizationOf(credentials),
      credentials?.signedText ?? '',
    ])
  }

  /** A request that waits for a window still counts for its client. */
  #countUnsent(): void {
    this.#account.setUnsent(this.#output.unsentBytes)
  }

  #onProgress(): void {
    this.http2.sender.resume()
    this.#countUnsent()
  }

  /** The requests fail a moment later, since any handler may be the caller. */
  #cut(why: string): void {
    this.#socket.destroy(new Error(why))
  }

  #onClosed(): void {
    const { errored } = this.#socket
    this.#account.close()
    this.http2.close(errored === null ? CLOSED : `${CLOSED}: ${describeError(errored)}`)
    this.#output.release()
  }
}

function authorizationOf(credentials: Credentials): string {
  const known = authorizations.get(credentials)
  if (known !== undefined) return known
  const { signature, user } = credentials
  const fields = `Credential=${user}, SignedHeaders=x-mq-date-time, Signature=${signature}`
  const text = `MQv2-HMAC-SHA1 ${fields}`
  authorizations.set(credentials, text)
  return text
}
