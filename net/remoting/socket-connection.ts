import { assert } from '../../engine/base/assert.ts'
import { AgenaError, describeError } from '../../engine/base/errors.ts'
import { Lifecycle } from '../../engine/base/lifecycle.ts'
import { performance, setImmediate } from '../../engine/base/real-timers.ts'
import { isError } from '../../engine/base/realms.ts'
import { KIB } from '../../engine/base/units.ts'
import { within } from '../../engine/base/within.ts'
import { acceptPriority, type YieldingConnection } from './accept-priority.ts'
import { formatAddress, normaliseHost } from './address.ts'
import {
  type ClientSocket,
  type InputHandler,
  isMoved,
  type MovedSocket,
  type Receiver,
} from './client-socket.ts'
import { writeFrameHead } from './command-codec.ts'
import type { ReceivedCommand } from './command-reader.ts'
import type { ConnectionHost } from './connection-host.ts'
import type { BufferPart, Reservation } from './connection-output.ts'
import { ConnectionOutput } from './connection-output.ts'
import { RemotingError } from './errors.ts'
import type { FrameSink, RawFrame } from './frame-splitter.ts'
import { FrameSplitter, frameTooLarge } from './frame-splitter.ts'
import { PendingRequests, type ResponseWaiter } from './pending-requests.ts'
import type { RemotingCommand } from './remoting-command.ts'
import { markOneway } from './remoting-command.ts'
import type { Requester } from './request-dispatcher.ts'
import { HotOutcome } from './request-routes.ts'
import { plainSocketOf } from './socket-handle.ts'
import { TrafficWatch } from './traffic-watch.ts'

/**
 * A client sends its requests at this size, so that the server works on them while the client makes
 * the next ones. A server sends all its responses together, see {@link SharedOutput}.
 * Half and twice this size were slower.
 */
const CLIENT_EARLY_BYTES = 32 * KIB
/** A client gathers a response of up to this size, such as that of a pull, in its final buffer. */
const CLIENT_TRUSTED_BYTES = 512 * KIB
/** Reasons to stop reading a connection, as bits. */
const PAUSED_BY_OUTPUT = 1
const PAUSED_BY_HANDLER = 2
const PAUSED_BY_ADMISSION = 4
const PAUSED_BY_CLOSE = 8
const PAUSED_BY_ACCEPTS = 16
/**
 * A connection is not read while its peer leaves too many answers unread, while a send of it has to
 * wait, or while too many of its requests are in progress.
 */
export type PauseReason = 'answers' | 'sends' | 'requests'
/** Reading resumes when unsent bytes are below this share of `outputBytesHigh`. */
const RESUME_SHARE = 0.5
/** Longest wait for the peer to close its side after this one, in milliseconds. */
const PEER_CLOSE_MS = 500
/** Decoding so many requests takes about a millisecond. */
const PREVIEWED_COUNT_MAX = 256

/**
 * A connection over a TCP socket, server or client side: frames in, responses out, both in order.
 * Everything sent in one tick of the event loop leaves together at the end of the tick; a client
 * sends large output earlier.
 */
export class SocketConnection
  extends Lifecycle
  implements Requester, Receiver, InputHandler, FrameSink, YieldingConnection
{
  readonly remoteHost: string
  readonly remotePort: number
  readonly remoteAddress: string
  readonly localHost: string
  readonly localPort: number
  attachment: unknown
  inflightBytes = 0

  readonly #host: ConnectionHost
  readonly #socket: ClientSocket
  /** The same, if a network thread may serve it. */
  readonly #moved: MovedSocket | undefined
  readonly #splitter: FrameSplitter
  readonly #output: ConnectionOutput
  readonly #pending: PendingRequests
  readonly #watch: TrafficWatch
  readonly #socketClosed = Promise.withResolvers<void>()
  #paused = 0
  #discarding = false
  /** The peer has ended the connection behind held frames, or before a deferred response. */
  #isEndHeld = false
  /** Whether the burst handler has taken the end of the last input. */
  #isBursting = false
  #bufferedBytes = 0
  /** Unsent bytes as the host counted them last. */
  #countedBytes = 0
  #frameCount = 0
  #deferredCount = 0
  #endReason: Error | undefined
  #onIdle: (() => void) | undefined

  /** @param socket is connected; its owner gives the bytes it reads to {@link receive} */
  constructor(socket: ClientSocket, host: ConnectionHost) {
    super()
    const { remoteAddress = '', remotePort = 0 } = plainSocketOf(socket)
    this.remoteHost = normaliseHost(remoteAddress)
    this.remotePort = remotePort
    this.remoteAddress = formatAddress(this.remoteHost, this.remotePort)
    this.localHost = normaliseHost(socket.localAddress ?? '')
    this.localPort = socket.localPort ?? 0
    this.#host = host
    this.#socket = socket
    this.#moved = isMoved(socket) ? socket : undefined
    this.#moved?.expectFrames()
    const trustedBytes = host.side === 'client' ? CLIENT_TRUSTED_BYTES : 0
    this.#splitter = new FrameSplitter(
      this,
      host.config.frameBytesMax,
      trustedBytes,
      host.frameBuffers,
    )
    this.#output = new ConnectionOutput(socket, host.output, {
      sendRanges: host.config.sendRanges,
      earlyBytes: host.side === 'client' ? CLIENT_EARLY_BYTES : Number.POSITIVE_INFINITY,
      // A call can time out before it is written, and its caller then reuses the body.
      copiesUnsent: host.side === 'client',
      onProgress: () => this.#noteProgress(),
    })
    this.#pending = new PendingRequests(this.remoteAddress)
    this.#watch = new TrafficWatch(host.config)
    socket.on('error', (error) => {
      host.transport?.deliverReads()
      void this.destroy(lost(this.remoteAddress, error))
    })
    socket.allowHalfOpen = true
    socket.on('end', () => this.#peerEnded())
    socket.on('close', () => this.#socketIsClosed())
    this.markOpen()
  }

  /** Accepts frames up to this size from now on. */
  acceptFrames(frameBytesMax: number): void {
    this.#splitter.frameBytesMax = frameBytesMax
  }

  get unsentBytes(): number {
    return this.#output.unsentBytes
  }

  /** Time for which the peer has taken none of its output, in ms, as of the last sweep. */
  get stalledMs(): number {
    return this.#watch.stalledMs
  }

  get callable(): boolean {
    return this.status === 'open' && this.#socket.writable
  }

  get pendingCount(): number {
    return this.#pending.size
  }

  /** Why it is not read at the moment; undefined while it is. */
  get pausedBy(): PauseReason | undefined {
    if ((this.#paused & PAUSED_BY_OUTPUT) !== 0) return 'answers'
    if ((this.#paused & PAUSED_BY_HANDLER) !== 0) return 'sends'
    return (this.#paused & PAUSED_BY_ADMISSION) === 0 ? undefined : 'requests'
  }

  /** @param buffer the receive buffer of its host */
  receive(buffer: Buffer, length: number): void {
    const { transport } = this.#host
    if (transport === undefined) this.onInput(buffer, 0, length)
    else transport.addRead(this, length)
    // It has to pause before the next poll, which may come before the tick.
    if (acceptPriority.isActive) transport?.deliverReads()
  }

  onInput(buffer: Buffer, start: number, end: number): void {
    this.#watch.noteActivity()
    this.#isBursting = false
    if (this.#discarding) return
    const { output, loneClient } = this.#host
    loneClient?.onRead(this)
    output.isReading = true
    try {
      this.#splitter.feed(buffer, end, start)
    } catch (error) {
      this.#fail(error)
    } finally {
      output.isReading = false
    }
    this.#countBuffered()
    if (acceptPriority.isActive && this.#host.side === 'server' && this.#paused === 0) {
      this.#pause(PAUSED_BY_ACCEPTS)
      acceptPriority.add(this)
    }
  }

  onInputWaiting(): void {
    this.#countBuffered()
  }

  endYield(): void {
    this.#resume(PAUSED_BY_ACCEPTS)
  }

  send(command: RemotingCommand, mustCopy = false): boolean {
    const { body } = command
    this.#output.commit(writeFrameHead(command, this.#output))
    if (body.length > 0) this.#output.append(body, mustCopy)
    this.#checkOutput()
    return this.#socket.writable
  }

  reserve(bytes: number): Reservation {
    return this.#output.reserve(bytes)
  }

  commit(bytes: number): void {
    this.#output.commit(bytes)
    this.#checkOutput()
  }

  appendParts(
    buffer: Buffer,
    parts: readonly BufferPart[],
    first: number,
    end: number,
    onSent: () => void,
  ): void {
    this.#output.appendParts(buffer, parts, first, end, onSent)
    this.#checkOutput()
  }

  invoke(request: RemotingCommand, timeoutMs: number): Promise<RemotingCommand> {
    // An async function would create a second promise.
    return new Promise((resolve, reject) => {
      const onResponse = (response: ReceivedCommand): void => resolve(response.command())
      this.call(request, timeoutMs, { resolve: onResponse, reject })
    })
  }

  call(request: RemotingCommand, timeoutMs: number, waiter: ResponseWaiter): void {
    this.#assertCallable()
    request.opaque = this.#pending.takeOpaque()
    this.#host.config.sign(request)
    this.send(request)
    this.#pending.add(request, timeoutMs, waiter)
  }

  invokeOneway(request: RemotingCommand): void {
    this.#assertCallable()
    request.opaque = this.#pending.takeOpaque()
    this.#host.config.sign(request)
    // No response tells the caller when it may reuse the body.
    this.send(markOneway(request), true)
  }

  get frameCount(): number {
    return this.#frameCount
  }

  deferResponse(): void {
    this.#deferredCount += 1
  }

  completeResponse(): void {
    this.#deferredCount -= 1
    if (this.#isEndHeld && this.#deferredCount === 0) setImmediate(() => this.#peerEnded())
    this.#noteIdle()
  }

  retryHeld(): void {
    this.#resume(PAUSED_BY_HANDLER)
  }

  previewHeld(): void {
    const { received, dispatcher } = this.#host
    let count = 0
    try {
      this.#splitter.peek((frame) => {
        received.read(frame)
        if (count > 0 && !received.isResponse) dispatcher.preview(this, received.lentCommand())
        count += 1
        return count < PREVIEWED_COUNT_MAX
      })
    } catch (error) {
      // A malformed frame is reported at its turn.
      if (!(error instanceof RemotingError)) this.#fail(error)
    }
  }

  admit(): void {
    this.#resume(PAUSED_BY_ADMISSION)
  }

  onHandled(): void {
    this.#noteIdle()
  }

  protected override interrupt(reason: Error): void {
    this.#endReason ??= reason
    this.#discarding = true
    this.#pending.failAll(reason)
    this.#socket.destroy()
  }

  onBurst(buffer: Buffer, start: number, end: number): number {
    const burst = this.#host.transport?.intake?.takeBurst ?? this.#host.routes.burst
    if (burst === undefined || this.#paused !== 0 || this.#discarding || this.#isGuest) return start
    const taken = burst(buffer, start, end, this)
    if (taken > start) this.#frameCount += 1
    this.#isBursting = taken === end
    return taken
  }

  onFrame(frame: RawFrame): boolean {
    if (this.#paused !== 0 || this.#discarding) return false
    if (this.#isGuest && !this.#admitGuest(frame)) return false
    this.#frameCount += 1
    if (this.#host.routes.hot?.(frame, this) === HotOutcome.HANDLED) return true
    const { received } = this.#host
    received.read(frame)
    if (received.isResponse) {
      // A response that is not pending came after its deadline.
      if (this.#pending.complete(received)) this.#noteIdle()
      return true
    }
    if (!this.#host.inflight.admits(this)) {
      this.#pause(PAUSED_BY_ADMISSION)
      return false
    }
    const frameBytes = frame.bodyEnd - frame.frameStart
    if (this.#host.dispatcher.dispatch(this, received.lentCommand(), frameBytes)) return true
    this.#pause(PAUSED_BY_HANDLER)
    return false
  }

  onOversized(head: RawFrame, frameBytes: number): boolean {
    if (this.#paused !== 0 || this.#discarding) return false
    this.#frameCount += 1
    const { config, dispatcher, received } = this.#host
    const error = frameTooLarge(frameBytes, config.frameBytesMax)
    received.read(head)
    if (received.isResponse) throw error
    dispatcher.rejectOversized(this, received.command(), error)
    return true
  }

  /** Disconnects an idle or stalled peer. The host calls it every `sweepMs`. */
  sweep(sweepMs: number): void {
    const { idleMs, outputStallMs } = this.#host.config
    // Its next send shows the watch that it is active.
    this.#moved?.closeShortcut()
    const verdict = this.#watch.check(sweepMs, {
      unsentBytes: this.#output.unsentBytes,
      progressMark: this.#output.checkProgress(),
      isReading: (this.#paused & ~PAUSED_BY_ACCEPTS) === 0,
      frameMark: this.#splitter.isMidFrame ? this.#frameCount : undefined,
    })
    if (verdict === 'stalled') {
      this.cut('REMOTING_OUTPUT_STALLED', `it read nothing for ${outputStallMs} ms`)
    } else if (verdict === 'unfinished') {
      const size = `${this.#bufferedBytes} bytes and more`
      const why = `a frame of ${size} is unfinished after ${idleMs} ms`
      this.#fail(new RemotingError('REMOTING_FRAME_UNFINISHED', why))
    } else if (verdict === 'idle' && this.status === 'open') {
      const message = `${this.remoteAddress} was idle for ${idleMs} ms`
      void this.destroy(new RemotingError('REMOTING_CONNECTION_IDLE', message))
    }
  }

  cut(code: 'REMOTING_OUTPUT_STALLED' | 'REMOTING_OVERLOADED', why: string): void {
    const { unsent, routes, config } = this.#host
    const name = routes.nameOf?.(this)
    const who = name === undefined ? this.remoteAddress : `${this.remoteAddress} (${name})`
    const message =
      `the connection of ${who} is ended, ${why}: ` +
      `${this.#output.unsentBytes} bytes wait for it, ${unsent.totalBytes} for all`
    if (this.status === 'open') config.logger.warn(message)
    void this.destroy(new RemotingError(code, message))
  }

  protected override async drain(): Promise<void> {
    const deadlineMs = performance.now() + this.#host.config.closeMs
    const socketClosed = this.#socketClosed.promise
    if (this.#host.side === 'server') this.#pause(PAUSED_BY_CLOSE)
    await within(deadlineMs - performance.now(), Promise.race([this.#whenIdle(), socketClosed]))
    this.#discarding = true
    this.#output.flush()
    const finished = new Promise<void>((resolve) => this.#socket.end(resolve))
    // Unread bytes would reset the socket when it closes, and lose the last responses.
    this.#socket.resume()
    await within(deadlineMs - performance.now(), Promise.race([finished, socketClosed]))
    await within(PEER_CLOSE_MS, socketClosed)
    this.#socket.destroy()
    await socketClosed
  }

  protected override async abort(): Promise<void> {
    await this.#socketClosed.promise
  }

  get #isGuest(): boolean {
    return this.#host.limit?.isGuest(this.#socket) === true
  }

  /** Whether its last request was a usual send, and nothing of it is left in either direction. */
  get #isBetweenSends(): boolean {
    if (!this.#isBursting || this.#paused !== 0 || this.#discarding) return false
    return this.#deferredCount === 0 && this.#output.unsentBytes === 0
  }

  #admitGuest(frame: RawFrame): boolean {
    const { limit, received } = this.#host
    received.read(frame)
    this.#discarding = limit?.admit(this.#socket, received.code) === false
    return !this.#discarding
  }

  #assertCallable(): void {
    if (!this.callable) {
      throw this.#endReason ?? closedByOwner(this.remoteAddress)
    }
    if (this.#output.unsentBytes <= this.#host.config.outputBytesMax) return
    const message = `${this.remoteAddress} leaves ${this.#output.unsentBytes} bytes unread`
    throw new RemotingError('REMOTING_OVERLOADED', message)
  }

  /** Closes this connection, and no other, because of an error of its peer. */
  #fail(error: unknown): void {
    const message = `connection of ${this.remoteAddress} ended: ${describeError(error)}`
    if (error instanceof AgenaError) this.#host.log.warn(error.code, message)
    else this.#host.log.error('receive', message)
    void this.destroy(isError(error) ? error : new Error(message))
  }

  #countBuffered(): void {
    const waitingBytes = this.#paused === 0 ? 0 : this.#socket.readableLength
    const delta = this.#splitter.bufferCapacityBytes + waitingBytes - this.#bufferedBytes
    if (delta === 0) return
    this.#bufferedBytes += delta
    if (this.#host.countBuffered(delta)) return
    const message = `unfinished frames take too much memory, here ${this.#bufferedBytes} bytes`
    this.#fail(new RemotingError('REMOTING_OVERLOADED', message))
  }

  #pause(reason: number): void {
    if (this.#paused === 0) this.#socket.pause()
    this.#paused |= reason
  }

  #resume(reason: number): void {
    if ((this.#paused & reason) === 0) return
    this.#paused &= ~reason
    if (this.#paused !== 0 || this.#discarding) return
    try {
      this.#splitter.retry()
    } catch (error) {
      this.#fail(error)
    }
    this.#countBuffered()
    if (this.#paused === 0 && !this.#discarding) this.#socket.resume()
    if (this.#isEndHeld) setImmediate(() => this.#peerEnded())
  }

  /** While all connections together have too much unsent output, each may have none. */
  get #outputBytesHigh(): number {
    return this.#host.unsent.isOver ? 0 : this.#host.config.outputBytesHigh
  }

  #checkOutput(): void {
    this.#watch.noteActivity()
    this.#countUnsent()
    const { unsentBytes } = this.#output
    // Only a server stops reading: if both sides did, each would wait for the other for ever.
    if (unsentBytes <= this.#outputBytesHigh || this.#host.side === 'client') return
    this.#pause(PAUSED_BY_OUTPUT)
    const { outputBytesMax } = this.#host.config
    if (unsentBytes <= outputBytesMax || this.#discarding) return
    this.cut('REMOTING_OVERLOADED', `it may leave at most ${outputBytesMax} bytes unread`)
  }

  #noteProgress(): void {
    this.#countUnsent()
    if (this.#moved !== undefined && this.#isBetweenSends) this.#moved.openShortcut(this)
    if ((this.#paused & PAUSED_BY_OUTPUT) === 0) return
    if (this.#output.unsentBytes > this.#outputBytesHigh * RESUME_SHARE) return
    this.#resume(PAUSED_BY_OUTPUT)
  }

  #countUnsent(): void {
    const delta = this.#output.unsentBytes - this.#countedBytes
    this.#countedBytes += delta
    this.#host.unsent.change(delta)
  }

  /** Resolves when no handler and no call of this connection is in progress. */
  #whenIdle(): Promise<void> {
    return new Promise((resolve) => {
      this.#onIdle = resolve
      this.#noteIdle()
    })
  }

  #noteIdle(): void {
    const waits = this.#host.side === 'client' ? this.#pending.size : this.#deferredCount
    if (this.inflightBytes === 0 && waits === 0) this.#onIdle?.()
  }

  #peerEnded(): void {
    this.#host.transport?.deliverReads()
    this.#endReason ??= lost(this.remoteAddress, undefined)
    this.#pending.failAll(this.#endReason)
    // TLS, threads and batches read ahead. Sends before the end are still stored and answered.
    this.#isEndHeld = (this.#splitter.held || this.#deferredCount > 0) && !this.#discarding
    if (this.#isEndHeld) return
    this.#output.flush()
    this.#socket.end()
  }

  #socketIsClosed(): void {
    const reason = this.#endReason ?? closedByOwner(this.remoteAddress)
    this.#discarding = true
    this.#output.release()
    this.#countUnsent()
    this.#splitter.release()
    this.#host.countBuffered(-this.#bufferedBytes)
    this.#bufferedBytes = 0
    this.#pending.failAll(reason)
    this.#host.inflight.forget(this)
    this.#socketClosed.resolve()
    assert(this.#output.unsentBytes === 0, 'a closed connection holds no output')
    if (this.status === 'open') void this.destroy(reason)
    this.#host.remove(this)
    this.#host.routes.onClose?.(this, this.#endReason)
  }
}

function lost(remoteAddress: string, cause: Error | undefined): RemotingError {
  const options = cause === undefined ? undefined : { cause }
  const message = `the connection to ${remoteAddress} was lost`
  return new RemotingError('REMOTING_CONNECTION_CLOSED', message, options)
}

function closedByOwner(remoteAddress: string): RemotingError {
  const message = `the connection to ${remoteAddress} is closed`
  return new RemotingError('REMOTING_CONNECTION_CLOSED', message)
}
