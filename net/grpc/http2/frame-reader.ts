/** Finds the frames in a peer's bytes. It copies only a frame that a read has cut. */
import {
  FLAGS_AT,
  HEAD_BYTES,
  Http2Error,
  PAYLOAD_BYTES_MAX,
  PREFACE,
  payloadBytesAt,
  readUint31,
  type Side,
  STREAM_AT,
  TYPE_AT,
} from './frames.ts'

/** The object and its bytes are reused for the next frame. */
export interface Frame {
  type: number
  flags: number
  streamId: number
  /** Has the payload from `start` to `end`. */
  bytes: Buffer
  start: number
  end: number
}

export interface FrameSink {
  onFrame(frame: Frame): void
}

const NOTHING: Buffer = Buffer.alloc(0)

export class FrameReader {
  readonly #sink: FrameSink
  readonly #frame: Frame = { type: 0, flags: 0, streamId: 0, bytes: NOTHING, start: 0, end: 0 }
  #prefaceBytes: number
  /** Made for the first frame that is cut. */
  #cut: Buffer | undefined
  #cutBytes = 0

  /** @param side the one that reads */
  constructor(sink: FrameSink, side: Side = 'server') {
    this.#prefaceBytes = side === 'server' ? 0 : PREFACE.length
    this.#sink = sink
  }

  get isMidFrame(): boolean {
    return this.#cutBytes > 0 || this.#prefaceBytes < PREFACE.length
  }

  /** @throws {Http2Error} */
  read(bytes: Buffer, start: number, end: number): void {
    let at = start
    for (; this.#prefaceBytes < PREFACE.length && at < end; at += 1) {
      if (bytes[at] === PREFACE[this.#prefaceBytes++]) continue
      throw new Http2Error('PROTOCOL_ERROR', 'it does not speak HTTP/2')
    }
    if (this.#cutBytes > 0) at = this.#collect(bytes, at, end)
    while (end - at >= HEAD_BYTES) {
      const frameEnd = at + frameBytesAt(bytes, at)
      if (frameEnd > end) break
      this.#deliver(bytes, at, frameEnd)
      at = frameEnd
    }
    if (at < end) this.#collect(bytes, at, end)
    this.#frame.bytes = NOTHING
  }

  /** Adds to the cut frame, and delivers it when it is whole. @returns the first byte after it */
  #collect(bytes: Buffer, start: number, end: number): number {
    this.#cut ??= Buffer.allocUnsafeSlow(HEAD_BYTES + PAYLOAD_BYTES_MAX)
    const cut = this.#cut
    for (let at = start; ;) {
      const neededBytes = this.#cutBytes < HEAD_BYTES ? HEAD_BYTES : frameBytesAt(cut, 0)
      if (this.#cutBytes === neededBytes) {
        this.#cutBytes = 0
        this.#deliver(cut, 0, neededBytes)
        return at
      }
      if (at === end) return at
      const next = Math.min(end, at + neededBytes - this.#cutBytes)
      this.#cutBytes += bytes.copy(cut, this.#cutBytes, at, next)
      at = next
    }
  }

  #deliver(bytes: Buffer, start: number, end: number): void {
    const frame = this.#frame
    frame.type = bytes[start + TYPE_AT]!
    frame.flags = bytes[start + FLAGS_AT]!
    frame.streamId = readUint31(bytes, start + STREAM_AT)
    frame.bytes = bytes
    frame.start = start + HEAD_BYTES
    frame.end = end
    this.#sink.onFrame(frame)
  }
}

function frameBytesAt(bytes: Buffer, at: number): number {
  const payloadBytes = payloadBytesAt(bytes, at)
  if (payloadBytes <= PAYLOAD_BYTES_MAX) return HEAD_BYTES + payloadBytes
  throw new Http2Error('FRAME_SIZE_ERROR', `a frame of ${payloadBytes} bytes is too large`)
}
