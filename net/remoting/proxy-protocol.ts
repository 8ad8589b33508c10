/**
 * The PROXY protocol, with which a load balancer names its client before all other bytes:
 *
 *     version 1   PROXY TCP4 source destination sourcePort destinationPort CR LF
 *     version 2   | signature 12 | command 1 | protocol 1 | length 2 | addresses | ports | TLVs |
 *
 * Only the source counts: routes depend on the port at which a connection has really arrived.
 */
import { isIP, type Socket, SocketAddress } from 'node:net'
import type { LimitedLogger } from '../../engine/base/limited-logger.ts'
import { isWithin } from './address-ranges.ts'
import { peerOf } from './client-socket.ts'
import { setRemoteAddress } from './socket-handle.ts'

const V1_SIGNATURE = 'PROXY '
const V1_END = '\r\n'
const V1_BYTES_MAX = 107
const V1_UNKNOWN = /^PROXY UNKNOWN( |$)/
const V1_TCP = /^PROXY TCP([46]) ([\da-fA-F.:]+) ([\da-fA-F.:]+) (\d{1,5}) (\d{1,5})$/
const PORT_MAX = 0xffff

const V2_SIGNATURE = '\r\n\r\n\0\r\nQUIT\n'
const V2At = { COMMAND: 12, PROTOCOL: 13, LENGTH: 14, ADDRESSES: 16 } as const
/** With the version in the upper half. */
const V2Command = { LOCAL: 0x20, PROXY: 0x21 } as const
const V2Protocol = { UNSPECIFIED: 0, TCP4: 0x11, TCP6: 0x21, UNIX_STREAM: 0x31 } as const
const IPV4_BYTES = 4
const IPV6_BYTES = 16
const PORT_BYTES = 2

const NOTHING: Buffer = Buffer.alloc(0)

interface Header {
  readonly lengthBytes: number
  /** Missing in a balancer's own connection, such as a health check. */
  readonly client?: SocketAddress
}

type Parsed = Header | 'incomplete' | 'malformed'

/** Takes the header from the first reads of a socket, which then has its client's address. */
export class ProxyHeaderReader {
  readonly #socket: Socket
  readonly #hosts: readonly string[]
  readonly #log: LimitedLogger
  /** Undefined once no header can follow. */
  #earlier: Buffer | undefined = NOTHING

  /** @param hosts the addresses and networks that may send one */
  constructor(socket: Socket, hosts: readonly string[], log: LimitedLogger) {
    this.#socket = socket
    this.#hosts = hosts
    this.#log = log
  }

  /** @returns the client's own bytes; none while it takes more, or if the socket is rejected */
  strip(read: Buffer): Buffer {
    if (this.#earlier === undefined) return read
    const bytes = this.#earlier.length === 0 ? read : Buffer.concat([this.#earlier, read])
    this.#earlier = undefined
    const signature = [V1_SIGNATURE, V2_SIGNATURE].find((one) =>
      one.startsWith(bytes.toString('latin1', 0, one.length)),
    )
    if (signature === undefined) return bytes
    if (bytes.length < signature.length) return this.#keep(bytes)
    if (!isWithin(this.#socket.remoteAddress ?? '', this.#hosts)) {
      return this.#reject('it sends a PROXY header, but is not in proxyProtocolHosts')
    }
    const header = signature === V1_SIGNATURE ? parseV1(bytes) : parseV2(bytes)
    if (header === 'incomplete') return this.#keep(bytes)
    if (header === 'malformed') return this.#reject('its PROXY header is malformed')
    if (header.client !== undefined) setRemoteAddress(this.#socket, header.client)
    return bytes.subarray(header.lengthBytes)
  }

  #keep(bytes: Buffer): Buffer {
    this.#earlier = Buffer.from(bytes)
    return NOTHING
  }

  #reject(why: string): Buffer {
    // A health check resets its connection, after which the system no longer tells its address.
    if (this.#socket.remoteAddress !== undefined)
      this.#log.warn(why, `${peerOf(this.#socket)} is rejected: ${why}`)
    this.#socket.destroy()
    return NOTHING
  }
}

function parseV1(bytes: Buffer): Parsed {
  const end = bytes.subarray(0, V1_BYTES_MAX).indexOf(V1_END)
  if (end < 0) return bytes.length < V1_BYTES_MAX ? 'incomplete' : 'malformed'
  const line = bytes.toString('latin1', 0, end)
  const lengthBytes = end + V1_END.length
  if (V1_UNKNOWN.test(line)) return { lengthBytes }
  const [, version, address = '', destination = '', ...ports] = V1_TCP.exec(line) ?? []
  if ([address, destination].some((one) => isIP(one) !== Number(version))) return 'malformed'
  if (ports.some((one) => Number(one) > PORT_MAX)) return 'malformed'
  return { lengthBytes, client: clientAt(address, Number(ports[0])) }
}

function parseV2(bytes: Buffer): Parsed {
  if (bytes.length < V2At.ADDRESSES) return 'incomplete'
  const [command, protocol] = [bytes[V2At.COMMAND], bytes[V2At.PROTOCOL]]
  if (command !== V2Command.LOCAL && command !== V2Command.PROXY) return 'malformed'
  const lengthBytes = V2At.ADDRESSES + bytes.readUInt16BE(V2At.LENGTH)
  if (bytes.length < lengthBytes) return 'incomplete'
  const lacksAddress = protocol === V2Protocol.UNSPECIFIED || protocol === V2Protocol.UNIX_STREAM
  if (command === V2Command.LOCAL || lacksAddress) return { lengthBytes }
  if (protocol !== V2Protocol.TCP4 && protocol !== V2Protocol.TCP6) return 'malformed'
  const addressBytes = protocol === V2Protocol.TCP4 ? IPV4_BYTES : IPV6_BYTES
  const portsAt = V2At.ADDRESSES + 2 * addressBytes
  if (lengthBytes < portsAt + 2 * PORT_BYTES) return 'malformed'
  const source = bytes.subarray(V2At.ADDRESSES, V2At.ADDRESSES + addressBytes)
  const address =
    protocol === V2Protocol.TCP4
      ? source.join('.')
      : source.toString('hex').replace(/.{4}\B/g, '$&:')
  return { lengthBytes, client: clientAt(address, bytes.readUInt16BE(portsAt)) }
}

/** It spells an IPv6 address as a socket does. */
function clientAt(address: string, port: number): SocketAddress {
  return new SocketAddress({ address, port, family: address.includes(':') ? 'ipv6' : 'ipv4' })
}
