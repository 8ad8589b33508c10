/** One gRPC call on an HTTP/2 stream. */
import { describeError } from '../../../engine/base/errors.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import type { Reservation } from '../../remoting/connection-output.ts'
import type { Peer } from '../../remoting/peer.ts'
import { INITIAL_WINDOW_BYTES, PAYLOAD_BYTES_MAX } from '../http2/frames.ts'
import type { Http2Connection } from '../http2/http2-connection.ts'
import type { Stream, StreamListener } from '../http2/stream.ts'
import type { Credentials, PeerAddress } from '../operations.ts'
import type { MethodCodec } from '../protocol/definitions.ts'
import type { Metadata } from '../protocol/metadata.ts'
import { RequestTooLarge } from '../protocol/request-reader.ts'
import { type Account, CALL_BYTES } from './memory-budget.ts'
import { LENGTH_AT, PREFIX_BYTES, writePrefix } from './message-prefix.ts'
import { PartialRequest } from './partial-request.ts'
import { OK_TRAILERS, RESPONSE_HEADERS, trailersOf } from './response-headers.ts'

/** Outcomes of gRPC itself. */
export const GrpcStatus = {
  OK: 0,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
} as const
export type GrpcStatus = (typeof GrpcStatus)[keyof typeof GrpcStatus]

/** The connection of a call. Several clients of a process may share it. */
export interface CallConnection {
  /** Whether it only finishes its calls, because this broker or a relaying slave stops. */
  readonly isDraining: boolean
  readonly peer: Peer & PeerAddress
  readonly http2: Http2Connection
  readonly account: Account
  readonly requestBytesMax: number
  /** The time of its last read, by `performance.now()`. */
  readonly readMs: number
  calls(): Iterable<Call>
  /** Ends open streams without the rest of their responses, and logs why. */
  reset(streams: readonly Stream[], why: string): void
  /** It is in use, even without traffic: its idle time begins again. */
  keepAlive(): void
  /** Counts its unsent responses again. */
  countUnsent(): void
  /** Memory has become free. */
  onReleased(): void
  /** Logs the error of a handler. */
  onFault(error: unknown): void
}

/**
 * Gets a request without its prefix. The bytes are valid until it returns: see {@link Call.keep}.
 */
export type BytesHandler = (call: Call, bytes: Buffer, start: number, end: number) => void

/** It begins with its headers. Its handler then either reads the requests, or responds at once. */
export class Call implements StreamListener {
  readonly connection: CallConnection
  readonly method: MethodCodec
  /** These four are empty without their header. */
  readonly clientId: string
  readonly namespace: string
  readonly language: string
  readonly clientVersion: string
  /** The same object for as long as a connection repeats them. */
  readonly credentials: Credentials | undefined
  /** The time for which the client waits for the response; infinite without a deadline. */
  readonly timeoutMs: number
  /** A handler may lower it before it reads. */
  requestBytesMax: number
  readonly #stream: Stream
  readonly #startMs: number
  #onRequest: BytesHandler | undefined
  /** The requests of a stream are handled in this chain. Undefined for a single request. */
  #handling: Promise<void> | undefined
  #partial: PartialRequest | undefined
  /** The buffer of a collected request, while its handler runs. */
  #collected: Buffer | undefined
  /** Since when it waits for its first request or the rest of one; infinite while it does not. */
  #unfinishedMs: number
  #heldBytes = 0
  /** Without its {@link CALL_BYTES}, until it closes. */
  #heapBytes: number
  #closeListeners: (() => void)[] | undefined
  #arrivalListener: ((hasArrived: boolean) => void) | undefined
  #hasResponded = false
  #isEnded = false
  #isClosed = false
  #isWorking = false
  #isWritten = false
  #isCounted = true

  constructor(connection: CallConnection, stream: Stream, method: MethodCodec, metadata: Metadata) {
    this.connection = connection
    this.method = method
    this.timeoutMs = metadata[2] ?? Number.POSITIVE_INFINITY
    this.clientId = metadata[3] ?? ''
    this.namespace = metadata[4] ?? ''
    this.language = metadata[5] ?? ''
    this.clientVersion = metadata[6] ?? ''
    this.credentials = metadata[7]?.credentialsFor(metadata[8] ?? '')
    this.requestBytesMax = connection.requestBytesMax
    this.#stream = stream
    this.#startMs = connection.readMs
    this.#unfinishedMs = connection.readMs
    stream.listener = this
    this.#heapBytes = textBytesOf(this)
    connection.account.addHeap(CALL_BYTES + this.#heapBytes)
  }

  get peer(): Peer & PeerAddress {
    return this.connection.peer
  }

  /** What is left of {@link timeoutMs}, in whole milliseconds. */
  get leftMs(): number {
    return this.timeoutMs - Math.floor(performance.now() - this.#startMs)
  }

  /** False when the call has ended, or the client has abandoned it. */
  get isOpen(): boolean {
    return !this.#isEnded && !this.#stream.isClosed
  }

  /** Whether the whole response is on its way to the socket. Clients discard a part of one. */
  get isWritten(): boolean {
    return this.#isWritten
  }

  /** Bytes of responses that wait for the client to take earlier ones. */
  get unsentBytes(): number {
    return this.#stream.queuedBytes
  }

  /** The memory of an open call, without its unsent responses. */
  get countedBytes(): number {
    return CALL_BYTES + this.#heapBytes + this.#heldBytes
  }

  /** Takes the only request of the call, undecoded. */
  readBytes(handler: BytesHandler): void {
    if (this.isOpen) this.#onRequest = handler
  }

  /** Takes the only request of the call. */
  readOne(handler: (request: unknown) => void): void {
    this.readBytes((_call, bytes, start, end) => {
      const request = this.decode(bytes, start, end)
      if (request !== undefined) handler(request)
    })
  }

  /**
   * Takes each request of a stream, one at a time. The call ends when the client ends its side.
   * @param handler also gets the heap that the request takes, which counts until it is done
   */
  readAll(handler: (request: unknown, heapBytes: number) => Promise<void>): void {
    let waitingCount = 0
    const handle = async (bytes: Buffer): Promise<void> => {
      const heapBytesBefore = this.#heapBytes
      const request = this.isOpen ? this.#decodeKept(bytes) : undefined
      const heapBytes = this.#heapBytes - heapBytesBefore
      if (request !== undefined) await handler(request, heapBytes)
      this.hold(-bytes.length)
      this.holdHeap(-heapBytes - CALL_BYTES)
      this.connection.onReleased()
      waitingCount -= 1
      if (waitingCount > 0 || this.#partial?.isWaiting === true) return
      this.connection.http2.grantStreamWindow(this.#stream, INITIAL_WINDOW_BYTES)
    }
    this.#handling = Promise.resolve()
    this.readBytes((_call, bytes, start, end) => {
      const kept = this.keep(bytes, start, end)
      waitingCount += 1
      this.holdHeap(CALL_BYTES)
      this.#handleNext(() => handle(kept))
    })
  }

  /** The bytes of a {@link BytesHandler} for use after it has returned. Copies only if it must. */
  keep(bytes: Buffer, start: number, end: number): Buffer {
    const part = bytes.subarray(start, end)
    return bytes === this.#collected ? part : Buffer.from(part)
  }

  /** Decodes the bytes of a {@link BytesHandler}. @returns undefined if that has failed the call */
  decode(bytes: Buffer, start: number, end: number): unknown {
    return this.#decodeKept(this.keep(bytes, start, end))
  }

  /** Counts buffers until the call closes. Its request counts already. Negative gives some back. */
  hold(deltaBytes: number): void {
    if (!this.#isCounted) return
    this.#heldBytes += deltaBytes
    this.connection.account.addCalls(deltaBytes)
  }

  /** Like {@link hold}, for objects and text. Beyond the limit, it may end the call. */
  holdHeap(deltaBytes: number): void {
    if (!this.#isCounted) return
    this.#heapBytes += deltaBytes
    this.connection.account.addHeap(deltaBytes)
  }

  /** For a call that is reset for its memory: that counts no more, even if its handler waits. */
  writeOff(): void {
    this.#heapBytes += CALL_BYTES
    this.#free()
  }

  /** Its handler waits. It keeps its memory even if the client cancels, so that stays counted. */
  beginWork(): void {
    this.#isWorking = !this.#isClosed
  }

  endWork(): void {
    const isLast = this.#isWorking && this.#isClosed
    this.#isWorking = false
    if (!isLast) return
    this.#free()
    this.connection.onReleased()
  }

  /**
   * Calls `listener` when the response is written or the call is abandoned. That can be within
   * {@link finish}, or at once.
   */
  onClose(listener: () => void): void {
    if (this.#isClosed) listener()
    else if (this.#closeListeners === undefined) this.#closeListeners = [listener]
    else this.#closeListeners.push(listener)
  }

  /**
   * Calls `listener` once: with true when the client has read the whole response from its socket,
   * with false when it has abandoned the call or the connection has ended before that is known.
   * A call has one such listener, which is set before the call ends.
   */
  onArrival(listener: (hasArrived: boolean) => void): void {
    this.#stream.wantsConfirmation = true
    if (this.#isClosed) listener(false)
    else this.#arrivalListener = listener
  }

  /**
   * Room for one or more responses, each behind its prefix: see `writePrefix`. Nothing else may
   * write to a call before {@link commit}.
   */
  reserve(bytesMax: number): Reservation {
    this.#respond()
    return this.connection.http2.sender.reserve(this.#stream, bytesMax)
  }

  /** Sends the first `bytes` of the last reservation. */
  commit(bytes: number): void {
    this.connection.http2.sender.commit(this.#stream, this.#isEnded ? 0 : bytes)
    this.connection.countUnsent()
  }

  /** Sends responses with their prefixes, or a part of them. The bytes may change afterwards. */
  copy(bytes: Buffer, start: number, end: number): void {
    if (!this.isOpen) return
    this.#respond()
    this.connection.http2.sender.copy(this.#stream, bytes, start, end)
    this.connection.countUnsent()
  }

  /** Like {@link copy}, for bytes that do not change any more. */
  append(bytes: Buffer): void {
    if (!this.isOpen) return
    this.#respond()
    this.connection.http2.sender.append(this.#stream, bytes)
    this.connection.countUnsent()
  }

  /** Sends responses that have their prefixes. Large pieces must not change any more. */
  writeFramed(pieces: readonly Buffer[]): void {
    for (const piece of pieces) {
      if (piece.length < PAYLOAD_BYTES_MAX) this.copy(piece, 0, piece.length)
      else this.append(piece)
    }
  }

  /** Like {@link writeFramed}, and ends the call successfully. */
  endFramed(pieces: readonly Buffer[]): void {
    const { sender } = this.connection.http2
    const isOnly = pieces.length === 1 && !this.#hasResponded && this.isOpen
    if (isOnly && sender.takesWhole(this.#stream, pieces[0]!)) {
      this.#isEnded = true
      sender.whole(this.#stream, RESPONSE_HEADERS, pieces[0]!, OK_TRAILERS)
    } else {
      this.writeFramed(pieces)
      this.finish()
    }
  }

  write(response: object): void {
    this.#writeAll([response])
  }

  /** Ends the call successfully. */
  finish(): void {
    this.#finish(OK_TRAILERS)
  }

  /** Sends the last responses. */
  end(responses: readonly object[]): void {
    this.#writeAll(responses)
    this.finish()
  }

  fail(status: GrpcStatus, details: string): void {
    if (this.isOpen) this.#finish(trailersOf(status, details))
  }

  /** Ends the call without a status, and drops its unsent responses. */
  reset(why: string): void {
    if (!this.#stream.isClosed) this.connection.reset([this.#stream], why)
  }

  /** Fails a call that is late. @param nowMs by `performance.now()` */
  checkTime(nowMs: number, idleMs: number): void {
    if (nowMs - this.#startMs > this.timeoutMs) {
      this.fail(GrpcStatus.DEADLINE_EXCEEDED, `the deadline of ${this.timeoutMs} ms has passed`)
    } else if (nowMs - this.#unfinishedMs >= idleMs) {
      this.fail(GrpcStatus.DEADLINE_EXCEEDED, `the request is unfinished after ${idleMs} ms`)
    }
  }

  onData(bytes: Buffer, start: number, end: number): void {
    for (let at = start; at < end && this.#onRequest !== undefined;) {
      const hasPrefix = this.#partial === undefined && end - at >= PREFIX_BYTES
      const next = hasPrefix ? at + this.#checkedSizeAt(bytes, at) : end + 1
      if (!this.isOpen) return
      if (next > end) {
        at = this.#collect(bytes, at, end)
      } else {
        this.#deliver(bytes, at + PREFIX_BYTES, next)
        at = next
      }
    }
  }

  onEnd(): void {
    if (this.#onRequest === undefined) return
    if (this.#handling !== undefined && this.#partial === undefined) {
      this.#handleNext(() => this.finish())
    } else this.fail(GrpcStatus.INTERNAL, 'the request is incomplete')
  }

  onStreamClosed(isWritten: boolean): void {
    const isConfirming = isWritten && this.#stream.wantsConfirmation
    this.#isClosed = true
    this.#isWritten = isWritten
    this.#stopReading()
    if (!isConfirming) this.#heapBytes += CALL_BYTES
    if (!this.#isWorking) this.#free()
    if (this.#closeListeners !== undefined) {
      for (const listener of this.#closeListeners) this.#notify(listener, false)
      this.#closeListeners = undefined
    }
    if (!isConfirming && this.#arrivalListener) this.#notify(this.#arrivalListener, false)
    this.connection.onReleased()
  }

  onConfirmed(hasArrived: boolean): void {
    this.connection.account.addHeap(-CALL_BYTES)
    this.#notify(this.#arrivalListener!, hasArrived)
  }

  /** @returns the size of a request with its prefix; it fails the call if that cannot be read */
  #checkedSizeAt(bytes: Buffer, at: number): number {
    const length = bytes.readUInt32BE(at + LENGTH_AT)
    if (bytes[at] !== 0) {
      this.fail(GrpcStatus.UNIMPLEMENTED, 'compressed requests are not supported')
    } else if (length > this.requestBytesMax) {
      const details = `the request has ${length} bytes, at most ${this.requestBytesMax} are allowed`
      this.fail(GrpcStatus.RESOURCE_EXHAUSTED, details)
    }
    return PREFIX_BYTES + length
  }

  /** Adds to a request that spans frames. @returns the first byte that it has not used */
  #collect(bytes: Buffer, start: number, end: number): number {
    this.#partial ??= new PartialRequest(this.connection, this.#stream)
    this.#unfinishedMs = Math.min(this.#unfinishedMs, this.connection.readMs)
    const partial = this.#partial
    const at = partial.fill(bytes, start, end)
    if (partial.isFull && !partial.hasSize) {
      const sizeBytes = this.#checkedSizeAt(partial.bytes, 0)
      if (!this.connection.account.mayBuffer) {
        this.fail(GrpcStatus.RESOURCE_EXHAUSTED, 'too many requests are unfinished')
      }
      if (!this.isOpen) return end
      partial.expect(sizeBytes, end - at)
    }
    if (!partial.isFull) return at
    this.#partial = undefined
    partial.release()
    // Rust's client sends the empty frame that ends its stream only while that has window.
    if (this.#handling === undefined) this.connection.http2.grantStreamWindow(this.#stream, 1)
    this.#collected = partial.bytes
    this.#deliver(partial.bytes, PREFIX_BYTES, partial.sizeBytes)
    this.#collected = undefined
    return at
  }

  #deliver(bytes: Buffer, start: number, end: number): void {
    const handler = this.#onRequest!
    this.#unfinishedMs = Number.POSITIVE_INFINITY
    if (this.#handling === undefined) {
      this.#onRequest = undefined
      // The Node.js client ends its side with a further frame, which may still be on its way.
      this.#stream.stopsRequest = false
    }
    this.hold(end - start)
    try {
      if (this.isOpen) handler(this, bytes, start, end)
    } catch (error) {
      this.#onFault(error)
    }
  }

  #handleNext(step: () => Promise<void> | void): void {
    this.#handling = this.#handling!.then(step).catch((error) => this.#onFault(error))
  }

  #decodeKept(bytes: Buffer): unknown {
    try {
      const request = this.method.decode(bytes, this)
      return this.isOpen ? request : undefined
    } catch (error) {
      if (error instanceof RequestTooLarge) this.fail(GrpcStatus.RESOURCE_EXHAUSTED, error.message)
      else this.fail(GrpcStatus.INTERNAL, `the request is malformed: ${describeError(error)}`)
      return undefined
    }
  }

  #writeAll(responses: readonly object[]): void {
    if (!this.isOpen) return
    const messages = responses.map((response) => this.method.encode(response))
    const bytes = messages.reduce((sum, one) => sum + PREFIX_BYTES + one.length, 0)
    const { buffer, at: start } = this.reserve(bytes)
    let at = start
    for (const message of messages) {
      writePrefix(buffer, at, message.length)
      buffer.set(message, at + PREFIX_BYTES)
      at += PREFIX_BYTES + message.length
    }
    this.commit(bytes)
  }

  #respond(): void {
    if (this.#hasResponded) return
    this.#hasResponded = true
    this.connection.http2.sender.headers(this.#stream, RESPONSE_HEADERS)
  }

  #finish(trailers: Uint8Array): void {
    if (!this.isOpen) return
    this.#isEnded = true
    this.#stopReading()
    this.#respond()
    this.connection.http2.sender.end(this.#stream, trailers)
  }

  #free(): void {
    if (!this.#isCounted) return
    this.#isCounted = false
    this.connection.account.addCalls(-this.#heldBytes)
    this.connection.account.addHeap(-this.#heapBytes)
  }

  #stopReading(): void {
    this.#onRequest = undefined
    this.#partial?.release()
    this.#partial = undefined
  }

  #notify(listener: (hasArrived: boolean) => void, hasArrived: boolean): void {
    try {
      listener(hasArrived)
    } catch (error) {
      this.connection.onFault(error)
    }
  }

  #onFault(error: unknown): void {
    this.connection.onFault(error)
    this.fail(GrpcStatus.INTERNAL, describeError(error))
  }
}

/** The headers that a call keeps, with one byte for each character. */
function textBytesOf({ clientId, clientVersion, credentials, language, namespace }: Call): number {
  const bytes = clientId.length + clientVersion.length + language.length + namespace.length
  if (credentials === undefined) return bytes
  return (
    bytes + credentials.user.length + credentials.signature.length + credentials.signedText.length
  )
}
