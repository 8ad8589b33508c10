/** Writes frames to the output of a connection. */
import { I16_BYTES, I32_BYTES } from '../../../engine/base/units.ts'
import type { Reservation } from '../../remoting/connection-output.ts'
import {
  Flag,
  FrameType,
  GOAWAY_BYTES,
  HEAD_BYTES,
  PING_BYTES,
  PREFACE,
  SETTING_BYTES,
  type Side,
  writeHead,
} from './frames.ts'
import { NO_TABLE } from './header-encoder.ts'

/** The bytes on their way to the peer. */
export interface FrameOutput {
  readonly unsentBytes: number
  reserve(bytes: number): Reservation
  commit(bytes: number): void
}

const NOTHING = Buffer.alloc(0)
const LAST_HEADERS = Flag.END_HEADERS | Flag.END_STREAM

export class FrameWriter {
  readonly #output: FrameOutput
  /** A server's first header block gives up the dynamic table. */
  #mustDropTable: boolean

  /** A client's writer begins with the preface. */
  constructor(output: FrameOutput, side: Side = 'server') {
    this.#output = output
    this.#mustDropTable = side === 'server'
    if (side === 'server') return
    const { buffer, at } = output.reserve(PREFACE.length)
    output.commit(PREFACE.copy(buffer, at))
  }

  /** @param block fits into one frame */
  headers(streamId: number, block: Uint8Array, isLast: boolean): void {
    const flags = isLast ? LAST_HEADERS : Flag.END_HEADERS
    this.#write(FrameType.HEADERS, flags, streamId, this.#blockOf(block))
  }

  data(streamId: number, payload: Uint8Array): void {
    this.#write(FrameType.DATA, 0, streamId, payload)
  }

  /** The three frames of a response. Its parts each fit into one. */
  response(streamId: number, headers: Uint8Array, body: Uint8Array, trailers: Uint8Array): void {
    const block = this.#blockOf(headers)
    const bytes = 3 * HEAD_BYTES + block.length + body.length + trailers.length
    const { buffer, at } = this.#output.reserve(bytes)
    const bodyAt = writeFrame(buffer, at, FrameType.HEADERS, Flag.END_HEADERS, streamId, block)
    const trailersAt = writeFrame(buffer, bodyAt, FrameType.DATA, 0, streamId, body)
    writeFrame(buffer, trailersAt, FrameType.HEADERS, LAST_HEADERS, streamId, trailers)
    this.#output.commit(bytes)
  }

  endStream(streamId: number): void {
    this.#write(FrameType.DATA, Flag.END_STREAM, streamId, NOTHING)
  }

  settings(values: readonly (readonly [setting: number, value: number])[]): void {
    const payload = Buffer.alloc(values.length * SETTING_BYTES)
    for (const [index, [setting, value]] of values.entries()) {
      payload.writeUInt16BE(setting, index * SETTING_BYTES)
      payload.writeUInt32BE(value, index * SETTING_BYTES + I16_BYTES)
    }
    this.#write(FrameType.SETTINGS, 0, 0, payload)
  }

  clientHost(host: string): void {
    this.#write(FrameType.CLIENT_HOST, 0, 0, Buffer.from(host))
  }

  settingsAck(): void {
    this.#write(FrameType.SETTINGS, Flag.ACK, 0, NOTHING)
  }

  ping(pingNumber: number): void {
    const payload = Buffer.allocUnsafe(PING_BYTES)
    payload.writeDoubleBE(pingNumber)
    this.#write(FrameType.PING, 0, 0, payload)
  }

  pingAck(payload: Uint8Array): void {
    this.#write(FrameType.PING, Flag.ACK, 0, payload)
  }

  reset(streamId: number, errorCode: number): void {
    this.#writeNumber(FrameType.RST_STREAM, streamId, errorCode)
  }

  windowUpdate(streamId: number, bytes: number): void {
    this.#writeNumber(FrameType.WINDOW_UPDATE, streamId, bytes)
  }

  goAway(lastStreamId: number, errorCode: number, why: string): void {
    const payload = Buffer.concat([Buffer.alloc(GOAWAY_BYTES), Buffer.from(why)])
    payload.writeUInt32BE(lastStreamId, 0)
    payload.writeUInt32BE(errorCode, I32_BYTES)
    this.#write(FrameType.GOAWAY, 0, 0, payload)
  }

  #writeNumber(type: number, streamId: number, value: number): void {
    const payload = Buffer.allocUnsafe(I32_BYTES)
    payload.writeUInt32BE(value)
    this.#write(type, 0, streamId, payload)
  }

  #blockOf(fields: Uint8Array): Uint8Array {
    if (!this.#mustDropTable) return fields
    this.#mustDropTable = false
    return Buffer.from([NO_TABLE, ...fields])
  }

  #write(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    const { buffer, at } = this.#output.reserve(HEAD_BYTES + payload.length)
    this.#output.commit(writeFrame(buffer, at, type, flags, streamId, payload) - at)
  }
}

/** @returns the end of the frame */
function writeFrame(
  buffer: Buffer,
  at: number,
  type: number,
  flags: number,
  streamId: number,
  payload: Uint8Array,
): number {
  writeHead(buffer, at, payload.length, type, flags, streamId)
  buffer.set(payload, at + HEAD_BYTES)
  return at + HEAD_BYTES + payload.length
}
