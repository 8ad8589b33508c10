/**
 * The frames of HTTP/2 (RFC 9113, 4.1 and 6). Numbers are big-endian.
 *
 *     0              3      4       5                     9
 *     +--------------+------+-------+---------------------+---------+
 *     | payload size | type | flags | 0, stream (31 bits) | payload |
 *     +--------------+------+-------+---------------------+---------+
 */
import { AgenaError } from '../../../engine/base/errors.ts'
import { I8_BYTES, I16_BYTES, I32_BYTES, KIB } from '../../../engine/base/units.ts'

export const TYPE_AT = I16_BYTES + I8_BYTES
export const FLAGS_AT = TYPE_AT + I8_BYTES
export const STREAM_AT = FLAGS_AT + I8_BYTES
export const HEAD_BYTES = STREAM_AT + I32_BYTES

export type Side = 'client' | 'server'

/** A client's first bytes. */
export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
/** The size that every endpoint accepts. This server neither accepts nor sends more. */
export const PAYLOAD_BYTES_MAX = 16 * KIB
export const INITIAL_WINDOW_BYTES = 64 * KIB - 1
export const WINDOW_BYTES_MAX = 2 ** 31 - 1
export const PING_BYTES = 2 * I32_BYTES
export const SETTING_BYTES = I16_BYTES + I32_BYTES
/** The stream that another depends on, and a weight. */
export const PRIORITY_BYTES = I32_BYTES + I8_BYTES
/** The last stream and an error code. Text may follow. */
export const GOAWAY_BYTES = 2 * I32_BYTES

export const FrameType = {
  DATA: 0,
  HEADERS: 1,
  PRIORITY: 2,
  RST_STREAM: 3,
  SETTINGS: 4,
  PUSH_PROMISE: 5,
  PING: 6,
  GOAWAY: 7,
  WINDOW_UPDATE: 8,
  CONTINUATION: 9,
  /**
   * Agena's own, before the first request: the IP address, as text, of the clients for which a
   * broker connects. Earlier releases ignore it, and HTTP/2 proxies drop it, as any unknown type.
   */
  CLIENT_HOST: 0xfa,
} as const

export const Flag = { END_STREAM: 1, ACK: 1, END_HEADERS: 4, PADDED: 8, PRIORITY: 32 } as const

export const Setting = {
  ENABLE_PUSH: 2,
  MAX_CONCURRENT_STREAMS: 3,
  INITIAL_WINDOW_SIZE: 4,
  MAX_FRAME_SIZE: 5,
  MAX_HEADER_LIST_SIZE: 6,
} as const

export const ErrorCode = {
  NO_ERROR: 0,
  PROTOCOL_ERROR: 1,
  INTERNAL_ERROR: 2,
  FLOW_CONTROL_ERROR: 3,
  STREAM_CLOSED: 5,
  FRAME_SIZE_ERROR: 6,
  REFUSED_STREAM: 7,
  CANCEL: 8,
  COMPRESSION_ERROR: 9,
  ENHANCE_YOUR_CALM: 11,
} as const
export type ErrorName = keyof typeof ErrorCode

/** A fault of the peer that ends its connection. */
export class Http2Error extends AgenaError<`HTTP2_${ErrorName}`> {
  override readonly name: string = 'Http2Error'
  readonly errorCode: number

  constructor(errorName: ErrorName, message: string) {
    super(`HTTP2_${errorName}`, message)
    this.errorCode = ErrorCode[errorName]
  }
}

export function payloadBytesAt(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!
}

/** Reads a stream id or a window increment, without its reserved bit. */
export function readUint31(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! & 0x7f) << 24) | payloadBytesAt(bytes, at + 1)
}

export function writeHead(
  bytes: Uint8Array,
  at: number,
  payloadBytes: number,
  type: number,
  flags: number,
  streamId: number,
): void {
  bytes[at] = payloadBytes >>> 16
  bytes[at + 1] = payloadBytes >>> 8
  bytes[at + 2] = payloadBytes
  bytes[at + TYPE_AT] = type
  bytes[at + FLAGS_AT] = flags
  bytes[at + STREAM_AT] = streamId >>> 24
  bytes[at + STREAM_AT + 1] = streamId >>> 16
  bytes[at + STREAM_AT + 2] = streamId >>> 8
  bytes[at + STREAM_AT + 3] = streamId
}
