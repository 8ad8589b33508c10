/**
 * An HTTP/2 client on the nghttp2 that is part of Node.js. With the streams of `node:http2`, a call
 * costs the client as much as the server, so the load generator would measure itself.
 */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import koffi from 'koffi'
import { type Deferred, deferred } from '../../../engine/base/deferred.ts'
import { I32_BYTES, I64_BYTES, MIB } from '../../../engine/base/units.ts'
import { LaneOutput } from '../../../net/cli/load/lane-output.ts'
import { parseAddress } from '../../../net/remoting/address.ts'

const WINDOW_BYTES = 16 * MIB
const SETTINGS_INITIAL_WINDOW_SIZE = 4
const DATA_FLAG_EOF = Uint32Array.of(1)
const ERR_DEFERRED = -508

// Addresses are numbers, and `void *` is a buffer of ours.
const library = koffi.load(null)
const copyFrom = library.func('void memcpy(void *to, uintptr_t from, size_t bytes)')
const copyTo = library.func('void memcpy(uintptr_t to, void *from, size_t bytes)')
const bind = (result: string, name: string, parameters: string) =>
  library.func(`${result} nghttp2_${name}(${parameters})`)
const newCallbacks = bind('int', 'session_callbacks_new', 'void *')
const newSession = bind('int', 'session_client_new', 'void *, uintptr_t, uintptr_t')
const submitSettings = bind('int', 'submit_settings', 'uintptr_t, uint8_t, void *, size_t')
const setWindow = bind('int', 'session_set_local_window_size', 'uintptr_t, uint8_t, int, int')
const submit = bind('int', 'submit_request', 'uintptr_t, void *, void *, size_t, void *, void *')
const nextOutput = bind('long', 'session_mem_send', 'uintptr_t, void *')
const takeInput = bind('long', 'session_mem_recv', 'uintptr_t, void *, size_t')
/** Parameters of the callbacks. The first is the session, and the last its user's data. */
const ON_DATA = koffi.proto('int OnData(void *, uint8_t, int, uintptr_t, size_t, void *)')
const ON_CLOSE = koffi.proto('int OnClose(void *, int, uint32_t, void *)')
const ON_READ = koffi.proto(
  'long OnRead(void *, int, uintptr_t, size_t, uintptr_t, void *, void *)',
)
/** Takes the address that a function returns through a parameter. */
const result = new BigUint64Array(new ArrayBuffer(I64_BYTES))

/** Headers as an array of `nghttp2_nv`. A value can be overwritten between requests. */
export class Headers {
  readonly values = new Map<string, Buffer>()
  readonly table: BigUint64Array
  /** Referenced, because the table has their addresses. */
  readonly #names: Buffer[] = []

  constructor(headers: Readonly<Record<string, string>>) {
    const rows = Object.entries(headers).flatMap(([nameText, valueText]) => {
      const [name, value] = [Buffer.from(nameText), Buffer.from(valueText)]
      this.#names.push(name)
      this.values.set(nameText, value)
      return [koffi.address(name), koffi.address(value), name.length, value.length, 0].map(BigInt)
    })
    this.table = BigUint64Array.from(rows)
  }
}

interface Stream {
  unsent: Buffer
  readonly staysOpen: boolean
  readonly chunks: Buffer[]
  readonly response: Deferred<Buffer>
}

export class Http2Client {
  readonly #socket: Socket
  readonly #session: number
  /** `nghttp2_data_provider`. */
  readonly #provider: BigUint64Array
  readonly #streams = new Map<number, Stream>()
  readonly #output = new LaneOutput()
  #isFlushDue = false

  private constructor(socket: Socket) {
    this.#socket = socket
    newCallbacks(result)
    const callbacks = Number(result[0])
    const listen = (event: string, address: bigint): void =>
      bind(
        'void',
        `session_callbacks_set_on_${event}_callback`,
        'uintptr_t, uintptr_t',
      )(callbacks, address)
    listen('data_chunk_recv', addressOf(this.#onData.bind(this), ON_DATA))
    listen('stream_close', addressOf(this.#onClose.bind(this), ON_CLOSE))
    this.#provider = BigUint64Array.of(0n, addressOf(this.#onRead.bind(this), ON_READ))
    newSession(result, callbacks, 0)
    this.#session = Number(result[0])
    submitSettings(this.#session, 0, Int32Array.of(SETTINGS_INITIAL_WINDOW_SIZE, MIB), 1)
    setWindow(this.#session, 0, 0, WINDOW_BYTES)
    socket.on('data', (bytes: Buffer) => {
      const code: number = takeInput(this.#session, bytes, bytes.length)
      if (code < 0) socket.destroy(new Error(`nghttp2 cannot read a response: error ${code}`))
      this.#flushSoon()
    })
    socket.on('error', (error) => this.#fail(error))
    socket.on('close', () => this.#fail(new Error('the HTTP/2 connection is closed')))
  }

  static async open(address: string): Promise<Http2Client> {
    const socket = connect({ ...parseAddress(address), noDelay: true })
    await once(socket, 'connect')
    return new Http2Client(socket)
  }

  /** @returns the body of the response; with `staysOpen`, its first part */
  request(headers: Headers, body: Buffer, staysOpen = false): Promise<Buffer> {
    const { table, values } = headers
    const id: number = submit(this.#session, null, table, values.size, this.#provider, null)
    if (id < 0) throw new Error(`nghttp2 rejects a request: error ${id}`)
    if (this.#socket.destroyed) throw new Error('the HTTP/2 connection is closed')
    const response = deferred<Buffer>()
    this.#streams.set(id, { unsent: body, staysOpen, chunks: [], response })
    this.#flushSoon()
    return response.promise
  }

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
    for (;;) {
      const length: number = nextOutput(this.#session, result)
      if (length < 0) this.#socket.destroy(new Error(`nghttp2 cannot send: error ${length}`))
      if (length <= 0) break
      const at = this.#output.reserve(length)
      copyFrom(this.#output.buffer.subarray(at), result[0], length)
    }
    if (!this.#socket.destroyed) this.#output.flush(this.#socket)
  }

  #onRead(_session: unknown, id: number, target: number, roomBytes: number, flags: number): number {
    const stream = this.#streams.get(id)!
    const length = Math.min(roomBytes, stream.unsent.length)
    if (length === 0 && stream.staysOpen) return ERR_DEFERRED
    copyTo(target, stream.unsent, length)
    stream.unsent = stream.unsent.subarray(length)
    if (stream.unsent.length === 0 && !stream.staysOpen) copyTo(flags, DATA_FLAG_EOF, I32_BYTES)
    return length
  }

  #onData(_session: unknown, _flags: number, id: number, source: number, length: number): number {
    const stream = this.#streams.get(id)!
    const chunk = Buffer.allocUnsafe(length)
    copyFrom(chunk, source, length)
    if (stream.staysOpen) stream.response.resolve(chunk)
    else stream.chunks.push(chunk)
    return 0
  }

  #onClose(_session: unknown, id: number, errorCode: number): number {
    const { chunks, response } = this.#streams.get(id)!
    this.#streams.delete(id)
    if (errorCode === 0 && chunks.length > 0) response.resolve(Buffer.concat(chunks))
    else response.reject(new Error(`a stream has ended without a response, code ${errorCode}`))
    return 0
  }

  #fail(error: Error): void {
    for (const { response } of this.#streams.values()) response.reject(error)
  }
}

/** The callback lives as long as the process. */
function addressOf(callback: (...values: never[]) => number, type: typeof ON_DATA): bigint {
  return koffi.register(callback, koffi.pointer(type))
}
