/** Joins a socket, HTTP/2 and the calls on it. All responses of a tick leave in one write. */
import { isIP } from 'node:net'
import { describeError } from '../../../engine/base/errors.ts'
import type { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import {
  clearTimeout,
  nextTick,
  performance,
  setTimeout,
} from '../../../engine/base/real-timers.ts'
import { sendRanges } from '../../../engine/file/send-ranges.ts'
import { acceptPriority, type YieldingConnection } from '../../remoting/accept-priority.ts'
import type { ClientSocket } from '../../remoting/client-socket.ts'
import { ConnectionOutput } from '../../remoting/connection-output.ts'
import type { LoneClient } from '../../remoting/lone-client.ts'
import type { Peer } from '../../remoting/peer.ts'
import type { SharedOutput } from '../../remoting/shared-output.ts'
import { TrafficWatch } from '../../remoting/traffic-watch.ts'
import { Http2Error } from '../http2/frames.ts'
import type { HeaderSchema } from '../http2/header-decoder.ts'
import { Http2Connection, type RequestHandler } from '../http2/http2-connection.ts'
import { OUTPUT_BYTES_HIGH } from '../http2/response-sender.ts'
import type { Stream } from '../http2/stream.ts'
import type { PeerAddress } from '../operations.ts'
import type { Metadata } from '../protocol/metadata.ts'
import { Call, type CallConnection, GrpcStatus } from './call.ts'
import { Account, type MemoryBudget } from './memory-budget.ts'
import { OtherRequest } from './other-request.ts'
import { RESPONSE_HEADERS, trailersOf } from './response-headers.ts'

/** As on the remoting port: the longest time for which a client may take nothing of a response. */
const STALL_MS = 30_000
/** The same, while unread responses keep other clients of the connection from being served. */
const BLOCKING_STALL_MS = 3000
/** Unread responses are the cause of a lack of memory if they have this share of a connection's. */
const UNREAD_SHARE_MIN = 0.25
/** Only frames without flow control can fill the output so far. The socket is then not read. */
const PAUSE_BYTES = 2 * OUTPUT_BYTES_HIGH
/** Time for the client to read the last frames and close its side. */
const LINGER_MS = 500

/** What the connections of a port share. */
export interface ConnectionHost {
  readonly schema: HeaderSchema
  readonly output: SharedOutput
  readonly loneClient: LoneClient
  readonly budget: MemoryBudget
  readonly log: LimitedLogger
  readonly requestBytesMax: number
  readonly idleMs: number
  /** Gets a call with its headers, before anything of its body is read. */
  onCall(call: Call): void
}

export class GrpcConnection implements CallConnection, RequestHandler, YieldingConnection {
  readonly peer: Peer & PeerAddress
  readonly http2: Http2Connection
  readonly account: Account
  readMs = 0
  isDraining = false
  readonly #host: ConnectionHost
  readonly #socket: ClientSocket
  readonly #output: ConnectionOutput
  readonly #watch: TrafficWatch
  readonly #closed = Promise.withResolvers<void>()
  #isPaused = false
  #isEnded = false
  /** Since the last sweep. */
  #hasDroppedClient = false
  #linger: NodeJS.Timeout | undefined

  /** @param socket is open; its owner gives the bytes that it reads to {@link onInput} */
  constructor(socket: ClientSocket, peer: Peer & PeerAddress, host: ConnectionHost) {
    this.peer = peer
    this.#host = host
    this.#socket = socket
    this.#watch = new TrafficWatch({ idleMs: host.idleMs, outputStallMs: STALL_MS })
    this.#output = new ConnectionOutput(socket, host.output, {
      sendRanges,
      earlyBytes: Number.POSITIVE_INFINITY,
      onProgress: () => this.#onProgress(),
    })
    this.account = new Account(
      host.budget,
      (why) => this.#cut(why),
      (why) => this.#shed(why) || this.#dropClient(why),
    )
    this.http2 = new Http2Connection(this.#output, host.schema, this)
    // A socket that fails is closed, too.
    socket.on('error', () => undefined)
    socket.on('end', () => this.end())
    socket.on('close', () => this.#onSocketClosed())
  }

  /** Resolves when the socket is closed and all calls have ended. */
  get closed(): Promise<void> {
    return this.#closed.promise
  }

  get requestBytesMax(): number {
    return this.#host.requestBytesMax
  }

  *calls(): Iterable<Call> {
    for (const { listener } of this.http2.streams.values()) {
      if (listener instanceof Call) yield listener
    }
  }

  /** Handles received bytes, which may be overwritten when this returns. */
  onInput(bytes: Buffer, start: number, end: number): void {
    if (this.#isEnded) return
    const { output, loneClient } = this.#host
    this.readMs = performance.now()
    this.#watch.noteActivity()
    loneClient.onRead(this)
    output.isReading = true
    try {
      this.http2.receive(bytes, start, end)
      this.onReleased()
    } catch (error) {
      if (error instanceof Http2Error) this.#reject(error)
      else {
        this.onFault(error)
        this.end(new Http2Error('INTERNAL_ERROR', 'the broker has logged an error'))
      }
    } finally {
      output.isReading = false
    }
    if (this.#isEnded) return
    if (this.#output.unsentBytes >= PAUSE_BYTES) this.#isPaused = true
    else if (acceptPriority.isActive) acceptPriority.add(this)
    else return
    this.#socket.pause()
  }

  endYield(): void {
    if (!this.#isPaused) this.#socket.resume()
  }

  onRequest(stream: Stream, values: readonly unknown[]): void {
    const metadata = values as Metadata
    const method = metadata[0]
    if (typeof method !== 'string') {
      this.#host.onCall(new Call(this, stream, method, metadata))
    } else if (metadata[1] === true) {
      const trailers = trailersOf(GrpcStatus.UNIMPLEMENTED, `no method ${method}`)
      this.http2.sender.end(stream, Buffer.concat([RESPONSE_HEADERS, trailers]))
    } else stream.listener = new OtherRequest(this, stream)
  }

  onClientHost(host: string): void {
    if (isIP(host) !== 0) this.peer.secondHost ??= host
  }

  keepAlive(): void {
    this.#watch.noteActivity()
  }

  countUnsent(): void {
    this.account.setUnsent(this.http2.sender.queuedBytes + this.#output.unsentBytes)
  }

  onReleased(): void {
    this.countUnsent()
    if (this.account.mayRead) this.http2.grantWindow()
    this.#host.budget.distribute()
    if (this.isDraining && this.http2.isIdle) this.end()
  }

  onFault(error: unknown): void {
    const message = `a gRPC call of ${this.peer.remoteAddress} failed: ${describeError(error)}`
    this.#host.log.error('call', message)
  }

  /** Ends late calls, stalled streams, and a connection that is idle or stalled. */
  sweep(nowMs: number, elapsedMs: number): void {
    if (this.#isEnded) return
    const { idleMs } = this.#host
    for (const call of this.calls()) call.checkTime(nowMs, idleMs)
    this.#hasDroppedClient = false
    if (this.account.isAtHeapLimit) this.#dropClient('the connection cannot open calls')
    const verdict = this.#watch.check(elapsedMs, {
      unsentBytes: this.#output.unsentBytes,
      progressMark: this.#output.checkProgress(),
      isReading: !this.#isPaused,
      frameMark: this.http2.frameMark,
    })
    if (this.http2.pass(elapsedMs) >= STALL_MS || verdict === 'stalled') {
      this.#cut(`it has taken nothing of a response for ${STALL_MS} ms`)
    } else if (verdict === 'unfinished') {
      this.#cut(`a frame is unfinished after ${idleMs} ms`)
    } else if (verdict === 'idle') this.end(new Http2Error('NO_ERROR', 'idle'))
    else this.#resetStalled()
  }

  /** Takes no new calls, and ends when the open ones have. */
  drain(): void {
    if (this.#isEnded) return
    this.isDraining = true
    this.http2.goAway()
    this.onReleased()
  }

  /** Like {@link end}, it frees the responses at once and runs the listeners a moment later. */
  reset(streams: readonly Stream[], why: string): void {
    if (streams.length === 0) return
    this.#host.log.warn('reset', `gRPC calls of ${this.peer.remoteAddress} are reset: ${why}`)
    for (const stream of streams) this.http2.haltStream(stream)
    nextTick(() => {
      for (const stream of streams) this.http2.cancelHalted(stream)
      this.onReleased()
    })
    this.countUnsent()
  }

  /**
   * Frees its memory at once. The listeners of its calls run a moment later, since any handler of
   * any connection may be the caller.
   */
  end(error?: Http2Error): void {
    if (this.#isEnded) return
    this.#isEnded = true
    this.account.close()
    this.http2.halt()
    nextTick(() => {
      this.http2.close(error)
      this.#host.budget.distribute()
      if (this.#socket.destroyed) return
      this.#output.flush()
      // Unread bytes would reset the socket when it closes, and lose the last frames.
      this.#socket.end().resume()
      this.#linger = setTimeout(() => this.#socket.destroy(), LINGER_MS)
    })
  }

  #resetStalled(): void {
    const stalled = this.http2.queuedStreams().filter((one) => one.stalledMs >= BLOCKING_STALL_MS)
    if (stalled.length === 0) return
    const limitMs = !this.account.mayRead && this.#isShared() ? BLOCKING_STALL_MS : STALL_MS
    const late = stalled.filter(({ stalledMs }) => stalledMs >= limitMs)
    this.reset(late, `their client has taken nothing of a response for ${limitMs} ms`)
  }

  #isShared(): boolean {
    return new Set(Array.from(this.calls(), ({ clientId }) => clientId)).size > 1
  }

  /**
   * Drops half of the unread bytes, so that the next response does not need another search. The
   * streams that have stalled for longest go first, and then the largest.
   */
  #shed(why: string): boolean {
    const { queuedBytes } = this.http2.sender
    if (queuedBytes <= this.account.heldBytes * UNREAD_SHARE_MIN) return false
    const streams = this.http2.queuedStreams()
    streams.sort(
      (one, other) => other.stalledMs - one.stalledMs || other.queuedBytes - one.queuedBytes,
    )
    let count = 0
    for (let bytes = 0; bytes < queuedBytes / 2; count += 1) bytes += streams[count]!.queuedBytes
    this.reset(streams.slice(0, count), why)
    return true
  }

  /**
   * Resets the calls of a client that holds most of a shared connection's memory. Their handlers
   * may keep it for a moment without being counted, so this happens only once per sweep.
   */
  #dropClient(why: string): boolean {
    if (this.#hasDroppedClient || !this.#isShared()) return false
    const calls = [...this.calls()]
    const sums = new Map<string, number>()
    for (const { clientId, countedBytes } of calls) {
      sums.set(clientId, (sums.get(clientId) ?? 0) + countedBytes)
    }
    const [largest] = [...sums].find(([, bytes]) => 2 * bytes > this.account.heldBytes) ?? []
    this.#hasDroppedClient = largest !== undefined
    for (const call of calls.filter(({ clientId }) => clientId === largest)) {
      call.writeOff()
      call.reset(`${why}, and client ${largest} holds most of its memory`)
    }
    return this.#hasDroppedClient
  }

  #cut(why: string): void {
    this.#reject(new Http2Error('ENHANCE_YOUR_CALM', why))
  }

  #reject(error: Http2Error): void {
    if (this.#isEnded) return
    const message = `the gRPC connection of ${this.peer.remoteAddress} is closed: ${error.message}`
    this.#host.log.warn(error.code, message)
    this.end(error)
  }

  #onProgress(): void {
    if (this.#isEnded) return
    this.#watch.noteActivity()
    this.http2.sender.resume()
    this.onReleased()
    if (!this.#isPaused || this.#output.unsentBytes >= PAUSE_BYTES) return
    this.#isPaused = false
    this.#socket.resume()
  }

  #onSocketClosed(): void {
    clearTimeout(this.#linger)
    this.end()
    this.http2.close()
    this.#output.release()
    this.#host.loneClient.forget(this)
    this.#closed.resolve()
  }
}
