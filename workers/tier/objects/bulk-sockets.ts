/**
 * The fast path of large ranged GETs. `node:http` allocates two buffers for each chunk of a body,
 * which takes several times the CPU time of the transfer. These sockets read into one buffer.
 *
 * They understand only a 206 with a Content-Length. Anything else is declined, and the caller
 * repeats the request on the usual path, which knows errors, retries and other encodings.
 */
import type { Socket } from 'node:net'
import process from 'node:process'
import { toError } from '../../../engine/base/realms.ts'
import { KIB } from '../../../engine/base/units.ts'
import { type BodySink, type Exchange, Silence } from './http-exchange.ts'
import type { Fields } from './s3-signature.ts'

const READ_BYTES = 256 * KIB
const HEAD_BYTES_MAX = 16 * KIB
const HEAD_END = '\r\n\r\n'

type Receive = NonNullable<Exchange['receive']>

interface Line {
  readonly socket: Socket
  /** Undefined while the socket is idle. */
  onBytes?: ((bytes: Buffer) => void) | undefined
}

/** All requests go to the same server. */
export class BulkSockets {
  readonly #silenceMs: number
  readonly #idleMs: number
  readonly #lines = new Set<Line>()
  readonly #buffer = Buffer.allocUnsafeSlow(READ_BYTES)

  constructor(silenceMs: number, idleMs: number) {
    this.#silenceMs = silenceMs
    this.#idleMs = idleMs
  }

  /**
   * Does not use the sink after it has settled.
   * @returns false when the request is declined, or its connection was lost
   * @throws after a silence, and what `receive` throws
   */
  get(url: URL, headers: Fields, receive: Receive): Promise<boolean> {
    const isIdle = ({ socket, onBytes }: Line) => onBytes === undefined && socket.writable
    const line = [...this.#lines].find(isIdle) ?? this.#connect(url)
    const { socket } = line
    const take = responseReader(receive)
    return new Promise((resolve, reject) => {
      const onClose = () => resolve(false)
      const onSilence = () => reject(new Silence(this.#silenceMs))
      line.onBytes = (bytes) => {
        try {
          const state = take(bytes)
          if (state === 'declined') socket.destroy()
          if (state !== 'whole') return
          line.onBytes = undefined
          socket.off('close', onClose).off('timeout', onSilence).setTimeout(this.#idleMs).unref()
          resolve(true)
        } catch (error) {
          socket.destroy()
          reject(toError(error))
        }
      }
      socket.on('close', onClose).on('timeout', onSilence).setTimeout(this.#silenceMs).ref()
      const fields = Object.entries(headers).map(([name, value]) => `${name}: ${value}`)
      socket.write([`GET ${url.pathname}${url.search} HTTP/1.1`, ...fields].join('\r\n') + HEAD_END)
    })
  }

  close(): void {
    for (const { socket } of this.#lines) socket.destroy()
  }

  #connect({ protocol, hostname, port }: URL): Line {
    const net = process.getBuiltinModule('node:net')
    const isSecure = protocol === 'https:'
    const host = hostname.replace(/^\[|\]$/g, '')
    const callback = (count: number): boolean => {
      if (line.onBytes === undefined) socket.destroy()
      else if (!socket.destroyed) line.onBytes(this.#buffer.subarray(0, count))
      return true
    }
    const onread = { buffer: this.#buffer, callback }
    const options = { host, port: Number(port || (isSecure ? 443 : 80)), onread }
    const name = net.isIP(host) === 0 ? { servername: host } : {}
    const socket: Socket = isSecure
      ? process.getBuiltinModule('node:tls').connect({ ...options, ...name })
      : net.connect(options)
    const line: Line = { socket }
    // The usual path meets a lasting error too, and reports it.
    socket.on('error', () => socket.destroy()).on('timeout', () => socket.destroy())
    socket.on('close', () => this.#lines.delete(line))
    this.#lines.add(line)
    return line
  }
}

/** @returns a function that takes the next bytes of one response */
function responseReader(receive: Receive): (bytes: Buffer) => 'more' | 'whole' | 'declined' {
  let head = ''
  let sink: BodySink | undefined
  let restBytes = 0
  return (bytes) => {
    let body = bytes
    if (sink === undefined) {
      const earlierBytes = head.length
      head += bytes.toString('latin1', 0, HEAD_BYTES_MAX)
      const end = head.indexOf(HEAD_END)
      if (end < 0) return head.length < HEAD_BYTES_MAX ? 'more' : 'declined'
      const fields = [...head.slice(0, end).matchAll(/^([\w-]+):(.*)$/gm)]
      const headers = Object.fromEntries(
        fields.map(([, name, value]) => [name!.toLowerCase(), value!.trim()]),
      )
      restBytes = Number(headers['content-length'])
      const isPlain = restBytes > 0 && headers['transfer-encoding'] === undefined
      if (!isPlain || !head.startsWith('HTTP/1.1 206')) return 'declined'
      sink = receive(headers)
      body = bytes.subarray(end + HEAD_END.length - earlierBytes)
    }
    restBytes -= body.length
    if (restBytes < 0) return 'declined'
    sink(body)
    return restBytes === 0 ? 'whole' : 'more'
  }
}
