/**
 * The least HTTP/2 client for gRPC calls that fit into one frame. With `node:http2` or nghttp2, a
 * call costs the client more than the server, so the load generator would measure itself.
 */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { I32_BYTES, MIB } from '../../../engine/base/units.ts'
import { LoadOutput } from '../../../net/cli/load/load-output.ts'
import { type Frame, FrameReader } from '../../../net/grpc/http2/frame-reader.ts'
import * as Http2 from '../../../net/grpc/http2/frames.ts'
import { parseAddress } from '../../../net/remoting/address.ts'
import { type Field, HeaderEncoder } from './header-encoder.ts'

const { FrameType: Type, Flag, HEAD_BYTES, PAYLOAD_BYTES_MAX, PREFACE } = Http2
const WINDOW_BYTES = 16 * MIB

interface Stream {
  readonly fields: readonly Field[]
  readonly request: Buffer
  readonly staysOpen: boolean
  readonly chunks: Buffer[]
  readonly response: PromiseWithResolvers<Buffer>
}

export class Http2Client {
  readonly #socket: Socket
  readonly #streams = new Map<number, Stream>()
  /** Requests that wait for the end of the tick, or for the connection's window. */
  readonly #unsent: Stream[] = []
  readonly #encoder = new HeaderEncoder()
  readonly #block = Buffer.alloc(PAYLOAD_BYTES_MAX)
  readonly #output = new LoadOutput()
  readonly #reader = new FrameReader({ onFrame: (frame) => this.#onFrame(frame) }, 'client')
  #nextId = 1
  #sendWindowBytes = Http2.INITIAL_WINDOW_BYTES
  #receivedBytes = 0
  #isFlushDue = false

  private constructor(socket: Socket) {
    this.#socket = socket
    socket.write(PREFACE)
    const settings = Buffer.alloc(Http2.SETTING_BYTES)
    settings.writeUInt32BE(WINDOW_BYTES, settings.writeUInt16BE(Http2.Setting.INITIAL_WINDOW_SIZE))
    this.#frame(Type.SETTINGS, 0, 0, settings)
    this.#grant(WINDOW_BYTES)
    socket.on('data', (bytes: Buffer) => this.#receive(bytes))
    socket.on('error', (error) => this.#fail(error))
    socket.on('close', () => this.#fail(new Error('the HTTP/2 connection is closed')))
  }

  /** With TLS it accepts any certificate, as Apache's Java client does. */
  static async open(address: string, isEncrypted: boolean): Promise<Http2Client> {
    const place = parseAddress(address)
    const socket = isEncrypted
      ? connectTls({ ...place, ALPNProtocols: ['h2'], rejectUnauthorized: false })
      : connect(place)
    await once(socket.setNoDelay(), isEncrypted ? 'secureConnect' : 'connect')
    return new Http2Client(socket)
  }

  /** @returns the body of the response; with `staysOpen`, its first part */
  request(fields: readonly Field[], request: Buffer, staysOpen = false): Promise<Buffer> {
    if (request.length > PAYLOAD_BYTES_MAX) throw new Error('a request is longer than a frame')
    if (this.#socket.destroyed) throw new Error('the HTTP/2 connection is closed')
    const response = Promise.withResolvers<Buffer>()
    this.#unsent.push({ fields, request, staysOpen, chunks: [], response })
    this.#flushSoon()
    return response.promise
  }

  /** Is called before the headers of each request are written. */
  onHeaders: () => void = () => undefined

  close(): void {
    this.#socket.destroy()
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return
    this.#isFlushDue = true
    setImmediate(() => this.#flush())
  }

  #flush(): void {
    this.#isFlushDue = false
    while (
      this.#unsent[0] !== undefined &&
      this.#unsent[0].request.length <= this.#sendWindowBytes
    ) {
      const stream = this.#unsent.shift()!
      const id = this.#nextId
      this.#nextId += 2
      this.#streams.set(id, stream)
      this.#sendWindowBytes -= stream.request.length
      this.onHeaders()
      const blockEnd = this.#encoder.write(stream.fields, this.#block, 0)
      this.#frame(Type.HEADERS, Flag.END_HEADERS, id, this.#block.subarray(0, blockEnd))
      this.#frame(Type.DATA, stream.staysOpen ? 0 : Flag.END_STREAM, id, stream.request)
    }
    if (!this.#socket.destroyed) this.#output.flush(this.#socket)
  }

  #frame(type: number, flags: number, id: number, payload: Buffer): void {
    const at = this.#output.reserve(HEAD_BYTES + payload.length)
    Http2.writeHead(this.#output.buffer, at, payload.length, type, flags, id)
    this.#output.buffer.set(payload, at + HEAD_BYTES)
  }

  #grant(bytes: number): void {
    const increment = Buffer.alloc(I32_BYTES)
    increment.writeUInt32BE(bytes)
    this.#frame(Type.WINDOW_UPDATE, 0, 0, increment)
  }

  #receive(bytes: Buffer): void {
    this.#reader.read(bytes, 0, bytes.length)
    if (this.#receivedBytes > WINDOW_BYTES / 2) {
      this.#grant(this.#receivedBytes)
      this.#receivedBytes = 0
    }
    this.#flushSoon()
  }

  /** Headers are not read: a call has succeeded if it has a response, and that says so. */
  #onFrame({ type, flags, streamId: id, bytes: input, start, end }: Frame): void {
    const isFlagged = (flags & Flag.END_STREAM) !== 0
    const stream = this.#streams.get(id)
    if (type === Type.DATA) {
      this.#receivedBytes += end - start
      const payload = Buffer.from(input.subarray(start, end))
      if (stream?.staysOpen === true) stream.response.resolve(payload)
      else stream?.chunks.push(payload)
    } else if (type === Type.WINDOW_UPDATE && id === 0) {
      this.#sendWindowBytes += input.readUInt32BE(start)
    } else if ((type === Type.SETTINGS || type === Type.PING) && !isFlagged) {
      this.#frame(type, Flag.ACK, 0, input.subarray(start, type === Type.PING ? end : start))
    }
    if (stream === undefined || !(type === Type.RST_STREAM || (type === Type.HEADERS && isFlagged)))
      return
    const { chunks, response } = stream
    this.#streams.delete(id)
    if (type === Type.RST_STREAM || chunks.length === 0)
      response.reject(new Error('a call has failed'))
    else response.resolve(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks))
  }

  #fail(error: Error): void {
    for (const { response } of [...this.#streams.values(), ...this.#unsent]) response.reject(error)
  }
}
