/**
 * The client's side of an HTTP/2 connection to another broker. Like the server's side, it knows no
 * socket and no clock. It relies on that server's limits, which are the same in all releases.
 */
import { MIB } from '../../../engine/base/units.ts'
import { type Frame, FrameReader, type FrameSink } from './frame-reader.ts'
import { checkControlFrame, initialWindowOf, removePadding } from './frame-rules.ts'
import { type FrameOutput, FrameWriter } from './frame-writer.ts'
import {
  ErrorCode,
  Flag,
  FrameType,
  GOAWAY_BYTES,
  Http2Error,
  INITIAL_WINDOW_BYTES,
  readUint31,
  Setting,
} from './frames.ts'
import { type FieldSink, HeaderDecoder, type HeaderSchema } from './header-decoder.ts'
import type { Field } from './header-table.ts'
import { STREAM_COUNT_MAX } from './http2-connection.ts'
import { NO_CONTENT_LENGTH } from './request-fields.ts'
import { ResponseSender } from './response-sender.ts'
import { Stream } from './stream.ts'
import { StreamTable } from './stream-table.ts'

/** Of the connection, and of each stream. Listeners take all data at once. */
const WINDOW_BYTES = 4 * MIB
export const STREAM_ID_MAX = 2 ** 31 - 1

export interface ResponseListener {
  /** A part of the response's body, valid until this returns. */
  onData(bytes: Buffer, start: number, end: number): void
  /** @param trailers what the schema's readers have returned; the array is reused */
  onEnd(trailers: readonly unknown[]): void
  /** Instead of {@link onEnd}. */
  onAborted(why: string): void
}

interface Exchange {
  readonly id: number
  readonly stream: Stream
  readonly listener: ResponseListener
}

export class Http2Client implements FrameSink, FieldSink {
  /** Requests obey the same flow control as a server's responses. */
  readonly sender: ResponseSender
  readonly writer: FrameWriter
  nextStreamId = 1
  readonly #reader = new FrameReader(this, 'client')
  readonly #decoder: HeaderDecoder
  readonly #values: unknown[]
  readonly #exchanges = new StreamTable<Exchange>()
  #receiveWindow: number
  /** The text of the server's GOAWAY. */
  #farewell: string | undefined

  constructor(output: FrameOutput, schema: HeaderSchema) {
    this.writer = new FrameWriter(output, 'client')
    this.sender = new ResponseSender(output, this.writer, {
      onWritten: (stream) => void (stream.isRequestEnded = true),
    })
    this.#decoder = new HeaderDecoder(schema)
    this.#values = schema.names.readers.map(() => undefined)
    this.writer.settings([
      [Setting.ENABLE_PUSH, 0],
      [Setting.INITIAL_WINDOW_SIZE, WINDOW_BYTES],
    ])
    this.#receiveWindow = this.#renewed(0, INITIAL_WINDOW_BYTES)
  }

  get streamCount(): number {
    return this.#exchanges.size
  }

  /** Otherwise, further requests need another connection. */
  get mayOpen(): boolean {
    const hasRoom = this.streamCount < STREAM_COUNT_MAX && this.nextStreamId <= STREAM_ID_MAX
    return hasRoom && this.#farewell === undefined
  }

  /** Begins a request, whose body goes through {@link sender}. */
  open(headers: Uint8Array, listener: ResponseListener): Stream {
    const stream = new Stream(this.nextStreamId, NO_CONTENT_LENGTH)
    this.nextStreamId += 2
    stream.receiveWindow = WINDOW_BYTES
    this.#exchanges.add({ id: stream.id, stream, listener })
    this.sender.headers(stream, headers)
    return stream
  }

  /** Frees the unsent part of a request. Its listener gets no further event. */
  cancel(stream: Stream): void {
    if (stream.isClosed) return
    this.writer.reset(stream.id, ErrorCode.CANCEL)
    this.#remove(stream)
  }

  /**
   * Handles bytes from the server, which may be overwritten when this returns.
   * @throws {Http2Error} after which the connection must be {@link close}d
   */
  receive(bytes: Buffer, start: number, end: number): void {
    this.#reader.read(bytes, start, end)
    this.sender.resume()
  }

  /** Aborts all streams, with the server's reason if it has given one. */
  close(why: string): void {
    for (const exchange of this.#exchanges.values()) this.#abort(exchange, this.#farewell || why)
  }

  onFrame(frame: Frame): void {
    const exchange = this.#exchanges.get(frame.streamId)
    if (frame.type === FrameType.DATA) this.#onData(frame, exchange)
    else if (frame.type === FrameType.HEADERS) this.#onHeaders(frame, exchange)
    else this.#onControlFrame(frame, exchange)
  }

  onField({ name, value }: Field): void {
    if (name.slot >= 0) this.#values[name.slot] = value
  }

  #onHeaders({ bytes, end, flags, start }: Frame, exchange: Exchange | undefined): void {
    if ((flags & ~Flag.END_STREAM) !== Flag.END_HEADERS) {
      throw new Http2Error('PROTOCOL_ERROR', `no broker sends headers with the flags ${flags}`)
    }
    const values = this.#values
    for (let slot = 0; slot < values.length; slot += 1) values[slot] = undefined
    this.#decoder.decode(bytes, start, end, this)
    if (exchange !== undefined && (flags & Flag.END_STREAM) !== 0) this.#end(exchange, values)
  }

  #onData(frame: Frame, exchange: Exchange | undefined): void {
    const windowBytes = frame.end - frame.start
    this.#receiveWindow = this.#renewed(0, this.#receiveWindow - windowBytes)
    if (exchange === undefined) return
    const { stream, listener } = exchange
    stream.receiveWindow = this.#renewed(stream.id, stream.receiveWindow - windowBytes)
    removePadding(frame)
    listener.onData(frame.bytes, frame.start, frame.end)
    if ((frame.flags & Flag.END_STREAM) !== 0 && !stream.isClosed) this.#end(exchange, [])
  }

  #onControlFrame(frame: Frame, exchange: Exchange | undefined): void {
    checkControlFrame(frame)
    const { type, bytes, start, end } = frame
    const isAck = (frame.flags & Flag.ACK) !== 0
    if (type === FrameType.PING && !isAck) this.writer.pingAck(bytes.subarray(start, end))
    else if (type === FrameType.SETTINGS && !isAck) this.#onSettings(frame)
    else if (type === FrameType.GOAWAY) {
      this.#farewell = bytes.toString('utf8', start + GOAWAY_BYTES, end)
    } else if (type === FrameType.WINDOW_UPDATE) {
      const increment = readUint31(bytes, start)
      if (frame.streamId === 0) this.sender.widen(increment)
      else if (exchange !== undefined) this.sender.widenStream(exchange.stream, increment)
    } else if (type === FrameType.RST_STREAM && exchange !== undefined) {
      this.#abort(exchange, `the stream is reset with HTTP/2 error ${bytes.readUInt32BE(start)}`)
    }
  }

  #onSettings(frame: Frame): void {
    const windowBytes = initialWindowOf(frame)
    const streams = Array.from(this.#exchanges.values(), ({ stream }) => stream)
    if (windowBytes !== undefined) this.sender.setInitialWindow(windowBytes, streams)
    this.writer.settingsAck()
  }

  /** Renews a receive window if half of it is used. @returns its size */
  #renewed(streamId: number, windowBytes: number): number {
    if (windowBytes > WINDOW_BYTES / 2) return windowBytes
    this.writer.windowUpdate(streamId, WINDOW_BYTES - windowBytes)
    return WINDOW_BYTES
  }

  #end({ stream, listener }: Exchange, trailers: readonly unknown[]): void {
    if (!stream.isRequestEnded) this.writer.reset(stream.id, ErrorCode.NO_ERROR)
    this.#remove(stream)
    listener.onEnd(trailers)
  }

  #abort({ stream, listener }: Exchange, why: string): void {
    this.#remove(stream)
    listener.onAborted(why)
  }

  #remove(stream: Stream): void {
    stream.isClosed = true
    this.#exchanges.delete(stream.id)
    this.sender.drop(stream)
  }
}
