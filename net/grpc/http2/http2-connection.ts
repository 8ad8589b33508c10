/**
 * The server's side of an HTTP/2 connection (RFC 9113), without push and priorities. It gets bytes
 * and gives bytes: it knows no socket and no clock.
 */
import { MIB } from '../../../engine/base/units.ts'
import { Allowance } from './allowance.ts'
import { Confirmations } from './confirmations.ts'
import { type Frame, FrameReader, type FrameSink } from './frame-reader.ts'
import { checkControlFrame, initialWindowOf, removePadding, removePriority } from './frame-rules.ts'
import { type FrameOutput, FrameWriter } from './frame-writer.ts'
import {
  ErrorCode,
  Flag,
  FrameType,
  Http2Error,
  INITIAL_WINDOW_BYTES,
  readUint31,
  Setting,
} from './frames.ts'
import { BLOCK_BYTES_MAX, HeaderDecoder, type HeaderSchema } from './header-decoder.ts'
import { FIELDS_BYTES_MAX, RequestFields } from './request-fields.ts'
import { ResponseSender, type SenderHost } from './response-sender.ts'
import { Stream } from './stream.ts'
import { StreamTable } from './stream-table.ts'

/** A consumer has one waiting call for each queue of a FIFO topic. */
export const STREAM_COUNT_MAX = 16_384
export const CONNECTION_WINDOW_BYTES = 8 * MIB
export const BLOCK_FRAMES_MAX = 16
/** A new initial window is applied to each stream. So many cost as much as one frame. */
const STREAMS_PER_FRAME = 16

export interface RequestHandler {
  /**
   * A request begins. Set the stream's listener, before anything else.
   * @param values what the schema's readers have returned; the array is reused
   */
  onRequest(stream: Stream, values: readonly unknown[]): void
  /** The text of a {@link FrameType.CLIENT_HOST}, which anyone can send. */
  onClientHost?(host: string): void
}

/** A header block whose CONTINUATION frames are arriving. */
interface OpenBlock {
  readonly streamId: number
  /** Of its HEADERS frame. */
  readonly flags: number
  bytes: Buffer
  frameCount: number
}

export class Http2Connection implements FrameSink, SenderHost {
  readonly sender: ResponseSender
  readonly #handler: RequestHandler
  readonly #reader = new FrameReader(this)
  readonly #writer: FrameWriter
  readonly #decoder: HeaderDecoder
  readonly #fields: RequestFields
  readonly #confirmations: Confirmations
  readonly #allowance = new Allowance()
  readonly #streams = new StreamTable<Stream>()
  #block: OpenBlock | undefined
  #frameCount = 0
  #lastStreamId = 0
  /** Up to this stream, frames may still arrive for streams that this side has closed. */
  #lastAbandonedId = 0
  #receiveWindow = INITIAL_WINDOW_BYTES
  /** The last stream that is served, once GOAWAY has named it. */
  #lastServedId: number | undefined
  #isClosed = false

  constructor(output: FrameOutput, schema: HeaderSchema, handler: RequestHandler) {
    this.#handler = handler
    this.#writer = new FrameWriter(output)
    this.#decoder = new HeaderDecoder(schema)
    this.#fields = new RequestFields(schema)
    this.#confirmations = new Confirmations(this.#writer)
    this.sender = new ResponseSender(output, this.#writer, this)
    this.#writer.settings([
      [Setting.MAX_CONCURRENT_STREAMS, STREAM_COUNT_MAX],
      [Setting.MAX_HEADER_LIST_SIZE, FIELDS_BYTES_MAX],
    ])
    this.grantWindow()
  }

  get streams(): Pick<StreamTable<Stream>, 'get' | 'values'> {
    return this.#streams
  }

  /** Whether no stream is open, and no confirmation is due. */
  get isIdle(): boolean {
    return this.#streams.size === 0 && this.#confirmations.count === 0
  }

  /** Changes with each whole frame or header block; undefined while none is unfinished. */
  get frameMark(): number | undefined {
    if (this.#block !== undefined) return this.#frameCount - this.#block.frameCount
    return this.#reader.isMidFrame ? this.#frameCount : undefined
  }

  /**
   * Handles bytes from the client, which may be overwritten when this returns.
   * @throws {Http2Error} after which the connection must be {@link close}d
   */
  receive(bytes: Buffer, start: number, end: number): void {
    if (this.#isClosed) return
    this.#reader.read(bytes, start, end)
    this.sender.resume()
  }

  /** Renews the window of the connection if half of it is used. Not calling it is backpressure. */
  grantWindow(): void {
    if (this.#receiveWindow > CONNECTION_WINDOW_BYTES / 2 || this.#isClosed) return
    this.#writer.windowUpdate(0, CONNECTION_WINDOW_BYTES - this.#receiveWindow)
    this.#receiveWindow = CONNECTION_WINDOW_BYTES
  }

  /** Lets the client send at least `bytes` more on a stream. */
  grantStreamWindow(stream: Stream, bytes: number): void {
    if (bytes <= stream.receiveWindow || stream.isRequestEnded || stream.isClosed) return
    this.#writer.windowUpdate(stream.id, bytes - stream.receiveWindow)
    stream.receiveWindow = bytes
  }

  /**
   * Lets time pass, also for {@link Stream.stalledMs}.
   * @returns the time for which the peer has acknowledged none of the open pings
   */
  pass(elapsedMs: number): number {
    this.#allowance.pass(elapsedMs)
    for (const stream of this.queuedStreams()) stream.stalledMs += elapsedMs
    const confirmations = this.#confirmations
    confirmations.silentMs = confirmations.count === 0 ? 0 : confirmations.silentMs + elapsedMs
    return confirmations.silentMs
  }

  /** The streams whose responses wait for the peer. */
  queuedStreams(): Stream[] {
    if (this.sender.queuedBytes === 0) return []
    return [...this.#streams.values()].filter(({ queue }) => queue !== undefined)
  }

  /** Like {@link halt}, for one open stream. {@link cancelHalted} must follow. */
  haltStream(stream: Stream): void {
    stream.isClosed = true
    this.#streams.delete(stream.id)
    this.#abandon(stream.id)
    this.sender.drop(stream)
  }

  /** Tells the peer and the listener. */
  cancelHalted(stream: Stream): void {
    if (!this.#isClosed) this.#writer.reset(stream.id, ErrorCode.CANCEL)
    stream.listener?.onStreamClosed(false)
  }

  /** Takes no new streams. Clients repeat those elsewhere. The open ones continue. */
  goAway(): void {
    if (this.#lastServedId !== undefined) return
    this.#lastServedId = this.#lastStreamId
    this.#writer.goAway(this.#lastServedId, ErrorCode.NO_ERROR, '')
  }

  /** Stops all traffic and frees the queues. It writes nothing and calls no listener. */
  halt(): void {
    this.#isClosed = true
    this.#block = undefined
    for (const stream of this.#streams.values()) {
      stream.isClosed = true
      this.sender.drop(stream)
    }
  }

  /** Ends all streams, and tells the client why if there is an `error`. */
  close(error?: Http2Error): void {
    this.halt()
    this.#lastServedId ??= this.#lastStreamId
    if (error !== undefined) this.#writer.goAway(this.#lastServedId, error.errorCode, error.message)
    for (const stream of this.#streams.values()) this.#closeStream(stream, false)
    this.#confirmations.abandonAll()
  }

  onFrame(frame: Frame): void {
    if (this.#isClosed) return
    const { type } = frame
    if (this.#frameCount === 0 && (type !== FrameType.SETTINGS || (frame.flags & Flag.ACK) !== 0)) {
      throw new Http2Error('PROTOCOL_ERROR', 'its first frame is not SETTINGS')
    }
    this.#frameCount += 1
    if (this.#block !== undefined) this.#continueBlock(this.#block, frame)
    else if (type === FrameType.DATA) this.#onData(frame)
    else if (type === FrameType.HEADERS) this.#onHeaders(frame)
    else this.#onControlFrame(frame)
  }

  onWritten(stream: Stream): void {
    if (!stream.isRequestEnded) {
      this.#abandon(stream.id)
      if (stream.stopsRequest) this.#writer.reset(stream.id, ErrorCode.NO_ERROR)
    }
    if (stream.wantsConfirmation) this.#confirmations.expect(stream.id, stream.listener!)
    this.#closeStream(stream, true)
  }

  #onHeaders(frame: Frame): void {
    const { streamId, flags, bytes } = frame
    if ((streamId & 1) === 0) {
      throw new Http2Error('PROTOCOL_ERROR', `a client cannot open stream ${streamId}`)
    }
    removePadding(frame)
    if ((flags & Flag.PRIORITY) !== 0) removePriority(frame)
    const { start, end } = frame
    if ((flags & Flag.END_HEADERS) !== 0) this.#onBlock(streamId, flags, bytes, start, end)
    else {
      const first = Buffer.from(bytes.subarray(start, end))
      this.#block = { streamId, flags, bytes: first, frameCount: 1 }
    }
  }

  #continueBlock(block: OpenBlock, { type, streamId, flags, bytes, start, end }: Frame): void {
    if (type !== FrameType.CONTINUATION || streamId !== block.streamId) {
      throw new Http2Error('PROTOCOL_ERROR', 'another frame interrupts a header block')
    }
    block.frameCount += 1
    if (block.frameCount > BLOCK_FRAMES_MAX || block.bytes.length + end - start > BLOCK_BYTES_MAX) {
      const limits = `${BLOCK_BYTES_MAX} bytes or ${BLOCK_FRAMES_MAX} frames`
      throw new Http2Error('ENHANCE_YOUR_CALM', `a header block exceeds ${limits}`)
    }
    block.bytes = Buffer.concat([block.bytes, bytes.subarray(start, end)])
    if ((flags & Flag.END_HEADERS) === 0) return
    this.#block = undefined
    this.#onBlock(streamId, block.flags, block.bytes, 0, block.bytes.length)
  }

  /** Every block is decoded, also one that is not used: it may change the table. */
  #onBlock(streamId: number, flags: number, bytes: Buffer, start: number, end: number): void {
    const fields = this.#fields
    fields.clear()
    this.#decoder.decode(bytes, start, end, fields)
    const isLast = (flags & Flag.END_STREAM) !== 0
    if (streamId <= this.#lastStreamId) {
      this.#onTrailers(streamId, isLast)
      return
    }
    this.#lastStreamId = streamId
    if (this.#lastServedId !== undefined || this.#streams.size >= STREAM_COUNT_MAX) {
      this.#reset(streamId, ErrorCode.REFUSED_STREAM)
    } else if (fields.isTooLarge) {
      this.#reset(streamId, ErrorCode.ENHANCE_YOUR_CALM)
    } else if (!fields.areHeaders || (isLast && fields.contentLength > 0)) {
      this.#reset(streamId, ErrorCode.PROTOCOL_ERROR)
    } else {
      const stream = new Stream(streamId, fields.contentLength)
      stream.isRequestEnded = isLast
      this.#streams.add(stream)
      this.#handler.onRequest(stream, fields.values)
      if (isLast && !stream.isClosed) stream.listener!.onEnd()
    }
  }

  #onTrailers(streamId: number, isLast: boolean): void {
    const stream = this.#streams.get(streamId)
    if (stream === undefined) {
      if (streamId <= this.#lastAbandonedId) {
        this.#spend(1)
        return
      }
      // Of an earlier stream it is not known whether the client has ever opened it.
      const errorName = streamId === this.#lastStreamId ? 'STREAM_CLOSED' : 'PROTOCOL_ERROR'
      throw new Http2Error(errorName, `stream ${streamId} cannot be opened any more`)
    }
    if (stream.isRequestEnded) {
      this.#reset(streamId, ErrorCode.STREAM_CLOSED)
    } else if (!isLast || !this.#fields.areTrailers || stream.promisedBytes > 0) {
      this.#reset(streamId, ErrorCode.PROTOCOL_ERROR)
    } else {
      stream.isRequestEnded = true
      stream.listener!.onEnd()
    }
  }

  #onData(frame: Frame): void {
    const { streamId } = frame
    const windowBytes = frame.end - frame.start
    const stream = this.#streamOf(streamId)
    removePadding(frame)
    this.#receiveWindow -= windowBytes
    if (this.#receiveWindow < 0) {
      throw new Http2Error('FLOW_CONTROL_ERROR', 'it sends more than its window allows')
    }
    const { bytes, start, end } = frame
    const isLast = (frame.flags & Flag.END_STREAM) !== 0
    if (start === end && !isLast) this.#spend(1)
    if (stream === undefined && streamId <= this.#lastAbandonedId) return
    if (stream === undefined || stream.isRequestEnded) {
      this.#reset(streamId, ErrorCode.STREAM_CLOSED)
    } else if (windowBytes > stream.receiveWindow) {
      this.#reset(streamId, ErrorCode.FLOW_CONTROL_ERROR)
    } else if (stream.promisedBytes >= 0 && !keepsPromise(stream, end - start, isLast)) {
      this.#reset(streamId, ErrorCode.PROTOCOL_ERROR)
    } else {
      const contentWindow = stream.receiveWindow - (end - start)
      stream.receiveWindow -= windowBytes
      stream.isRequestEnded = isLast
      // The stream's user counts only content, so the window of padding returns at once.
      this.grantStreamWindow(stream, contentWindow)
      if (end > start) stream.listener!.onData(bytes, start, end)
      if (isLast && !stream.isClosed) stream.listener!.onEnd()
    }
  }

  #onControlFrame(frame: Frame): void {
    checkControlFrame(frame)
    const { type, bytes, start, end } = frame
    const isAck = (frame.flags & Flag.ACK) !== 0
    const isPingAck = type === FrameType.PING && isAck
    if (isPingAck && this.#confirmations.onAcknowledged(bytes.readDoubleBE(start))) return
    this.#spend(1)
    if (type === FrameType.WINDOW_UPDATE) this.#onWindowUpdate(frame)
    else if (type === FrameType.RST_STREAM) this.#onReset(frame)
    else if (type === FrameType.PRIORITY) removePriority(frame)
    else if (type === FrameType.PING && !isAck) this.#writer.pingAck(bytes.subarray(start, end))
    else if (type === FrameType.SETTINGS && !isAck) this.#onSettings(frame)
    else if (type === FrameType.CLIENT_HOST && this.#lastStreamId === 0) {
      this.#handler.onClientHost?.(bytes.toString('latin1', start, end))
    }
    // A client's GOAWAY is about pushed streams, and other types are extensions.
  }

  #onWindowUpdate({ streamId, bytes, start }: Frame): void {
    const increment = readUint31(bytes, start)
    if (streamId === 0) {
      if (increment === 0) throw new Http2Error('PROTOCOL_ERROR', 'a window update is 0')
      this.sender.widen(increment)
      return
    }
    const stream = this.#streamOf(streamId)
    if (stream === undefined) return
    if (increment === 0) this.#reset(streamId, ErrorCode.PROTOCOL_ERROR)
    else if (!this.sender.widenStream(stream, increment)) {
      this.#reset(streamId, ErrorCode.FLOW_CONTROL_ERROR)
    }
  }

  #onReset({ streamId, bytes, start }: Frame): void {
    const stream = this.#streamOf(streamId)
    if (stream !== undefined) this.#closeStream(stream, false)
    else if (bytes.readUInt32BE(start) !== ErrorCode.NO_ERROR) {
      this.#confirmations.onAbandoned(streamId)
    }
  }

  #onSettings(frame: Frame): void {
    const windowBytes = initialWindowOf(frame)
    if (windowBytes !== undefined) {
      this.#spend(Math.floor(this.#streams.size / STREAMS_PER_FRAME))
      this.sender.setInitialWindow(windowBytes, this.#streams.values())
    }
    this.#writer.settingsAck()
  }

  /** @returns undefined for a closed stream */
  #streamOf(streamId: number): Stream | undefined {
    if ((streamId & 1) === 1 && streamId <= this.#lastStreamId) return this.#streams.get(streamId)
    throw new Http2Error('PROTOCOL_ERROR', `stream ${streamId} was never opened`)
  }

  /** Ends a stream for a fault of the client. It counts like a reset by the client. */
  #reset(streamId: number, errorCode: number): void {
    this.#spend(1)
    this.#abandon(streamId)
    this.#writer.reset(streamId, errorCode)
    const stream = this.#streams.get(streamId)
    if (stream !== undefined) this.#closeStream(stream, false)
  }

  #abandon(streamId: number): void {
    this.#lastAbandonedId = Math.max(this.#lastAbandonedId, streamId)
  }

  #closeStream(stream: Stream, isWritten: boolean): void {
    stream.isClosed = true
    this.#streams.delete(stream.id)
    this.sender.drop(stream)
    stream.listener?.onStreamClosed(isWritten)
  }

  #spend(frameCount: number): void {
    this.#allowance.spend(frameCount, this.sender.frameCount)
  }
}

/** Counts a frame against `content-length`. */
function keepsPromise(stream: Stream, bytes: number, isLast: boolean): boolean {
  stream.promisedBytes -= bytes
  return isLast ? stream.promisedBytes === 0 : stream.promisedBytes >= 0
}
