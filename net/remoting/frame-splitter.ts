import { assert } from '../../engine/base/assert.ts'
import { KIB } from '../../engine/base/units.ts'
import { readUint32 } from './big-endian.ts'
import { RemotingError } from './errors.ts'
import type { FrameBuffers } from './frame-buffers.ts'
import {
  FRAME_BYTES_LIMIT,
  FRAME_PREFIX_BYTES,
  HEADER_AT,
  HEADER_BYTES_MAX,
  HEADER_WORD_AT,
  headerBytesOf,
  LENGTH_WORD_MIN,
  SERIALIZE_TYPE_ROCKETMQ,
  serializeTypeOf,
  TLS_HANDSHAKE_BYTE,
} from './frame-format.ts'

/** Positions of one whole frame. The object and its bytes are valid only during the call that gets
 *  them. */
export interface RawFrame {
  buffer: Buffer
  frameStart: number
  headerStart: number
  /** End of the header and start of the body. */
  headerEnd: number
  bodyEnd: number
  /** `SERIALIZE_TYPE_JSON` or `SERIALIZE_TYPE_ROCKETMQ`. */
  serializeType: number
}

/** A frame as the splitter gives it. */
export interface SplitFrame extends RawFrame {
  /** Whether `buffer` has this frame alone, and is never used again once the frame is taken.
   *  @default false */
  isDetached?: boolean
}

export interface FrameSink {
  /**
   * Takes the first frames of `buffer[start, end)`, which may end with an unfinished one.
   * @returns the position of the first frame that it leaves to {@link onFrame}
   */
  onBurst?(buffer: Buffer, start: number, end: number): number
  /** Takes one frame. False holds the frame and all bytes after it until
   *  {@link FrameSplitter.retry}. */
  onFrame(frame: RawFrame): boolean
  /**
   * Like {@link onFrame} for a frame over the limit. It comes without its body, which is skipped.
   * @default such a frame is an error
   */
  onOversized?(head: RawFrame, frameBytes: number): boolean
}

const NO_BYTES = Buffer.alloc(0)
const BUFFER_BYTES_FIRST = KIB
/** A connection reuses a buffer of up to this size for its next unfinished frame. */
const BUFFER_BYTES_RETAINED = 16 * KIB
/** When this share of a frame has arrived, it gets its whole buffer: growing copies it again. */
const PROVEN_SHARE = 0.25

/**
 * Splits received bytes into frames. Whole frames are read in the receive buffer. Only an
 * unfinished frame, or a held one with all bytes after it, is copied to a buffer of this
 * connection. Unless a frame's length is trusted, that buffer grows with the bytes that arrive.
 *
 *   buffer:   0 ≤ bufferedStart ≤ bufferedEnd ≤ capacity
 *             empty, or one unfinished frame, or a held frame and all bytes after it
 */
export class FrameSplitter {
  /** It may be raised at any time. */
  frameBytesMax: number
  readonly #sink: FrameSink
  readonly #trustedBytes: number
  readonly #pool: FrameBuffers | undefined
  readonly #frame: SplitFrame
  #buffer: Buffer = NO_BYTES
  #bufferedStart = 0
  #bufferedEnd = 0
  /** Bytes of an oversized frame that are still to be skipped. */
  #skipBytes = 0
  #held = false
  #dispatching = false

  /**
   * @param trustedBytes a frame of up to this size gets its whole buffer with its first bytes
   * @param pool has the buffers that are too large to retain. @default each is used once
   */
  constructor(sink: FrameSink, frameBytesMax: number, trustedBytes = 0, pool?: FrameBuffers) {
    this.#pool = pool
    this.#trustedBytes = trustedBytes
    this.#sink = sink
    this.frameBytesMax = frameBytesMax
    this.#frame = {
      buffer: NO_BYTES,
      frameStart: 0,
      headerStart: 0,
      headerEnd: 0,
      bodyEnd: 0,
      serializeType: 0,
      isDetached: false,
    }
  }

  /** True while a frame waits for {@link retry}. */
  get held(): boolean {
    return this.#held
  }

  /** True while a frame is unfinished. */
  get isMidFrame(): boolean {
    return !this.#held && (this.#bufferedEnd > this.#bufferedStart || this.#skipBytes > 0)
  }

  /** Size of the buffer for unfinished and held frames. */
  get bufferCapacityBytes(): number {
    return this.#buffer.length
  }

  /**
   * Takes the bytes `start..length` of `received`, which may be overwritten when this returns.
   * After an error the rest of the stream cannot be read.
   * @throws {RemotingError} `REMOTING_FRAME_INVALID`, `REMOTING_FRAME_TOO_LARGE`,
   *   `REMOTING_TLS_UNSUPPORTED`
   */
  feed(received: Buffer, length: number, start = 0): void {
    assert(!this.#dispatching, 'bytes arrived while a frame is being handled')
    let at = start
    if (!this.#held && this.#bufferedEnd > this.#bufferedStart)
      at = this.#finishBuffered(received, start, length)
    if (!this.#held && at < length) at = this.#dispatch(received, at, length)
    if (at < length) {
      this.#store(
        received,
        at,
        length,
        this.#held ? undefined : this.#measure(received, at, length),
      )
    }
    this.#invariants()
  }

  /** Offers held frames to the sink again. @throws {RemotingError} as {@link feed} */
  retry(): void {
    assert(!this.#dispatching, 'a frame was retried while one is being handled')
    if (!this.#held) return
    this.#held = false
    this.#bufferedStart = this.#dispatch(this.#buffer, this.#bufferedStart, this.#bufferedEnd)
    if (this.#bufferedStart === this.#bufferedEnd) this.#clear()
    this.#invariants()
  }

  /**
   * Shows the held frames, which stay, until `visit` returns false.
   * @throws {RemotingError} as {@link feed}
   */
  peek(visit: (frame: RawFrame) => boolean): void {
    if (!this.#held) return
    const reader = new FrameSplitter({ onFrame: visit }, this.frameBytesMax)
    reader.#dispatch(this.#buffer, this.#bufferedStart, this.#bufferedEnd)
  }

  /** Drops all buffered bytes. */
  release(): void {
    this.#buffer = NO_BYTES
    this.#bufferedStart = 0
    this.#bufferedEnd = 0
    this.#held = false
  }

  /** Completes the unfinished frame and dispatches it; returns its end in `received`. */
  #finishBuffered(received: Buffer, start: number, length: number): number {
    let at = start
    while (at < length) {
      const frameBytes = this.#measure(this.#buffer, this.#bufferedStart, this.#bufferedEnd)
      const missing = frameBytes - (this.#bufferedEnd - this.#bufferedStart)
      assert(missing > 0, 'a whole frame is dispatched, not buffered')
      const taken = Math.min(missing, length - at)
      this.#store(received, at, at + taken, frameBytes)
      at += taken
      if (taken < missing) break
      if (this.#measure(this.#buffer, this.#bufferedStart, this.#bufferedEnd) > frameBytes) continue
      this.#bufferedStart = this.#dispatch(this.#buffer, this.#bufferedStart, this.#bufferedEnd)
      if (!this.#held) this.#clear()
      break
    }
    return at
  }

  /**
   * Gives the whole frames in `start..end` to the sink; returns the position after the last one.
   */
  #dispatch(buffer: Buffer, start: number, end: number): number {
    const frame = this.#frame
    let at = start
    this.#dispatching = true
    try {
      while (at < end) {
        if (this.#skipBytes > 0) {
          const skipped = Math.min(this.#skipBytes, end - at)
          this.#skipBytes -= skipped
          at += skipped
          continue
        }
        at = this.#sink.onBurst?.(buffer, at, end) ?? at
        if (at === end) break
        const frameBytes = this.#measure(buffer, at, end)
        if (end - at < frameBytes) break
        const word = readUint32(buffer, at + HEADER_WORD_AT)
        frame.buffer = buffer
        frame.frameStart = at
        frame.headerStart = at + HEADER_AT
        frame.headerEnd = at + HEADER_AT + headerBytesOf(word)
        frame.bodyEnd = at + frameBytes
        frame.serializeType = serializeTypeOf(word)
        frame.isDetached =
          this.#pool === undefined &&
          frameBytes > BUFFER_BYTES_RETAINED &&
          buffer === this.#buffer &&
          frameBytes === buffer.length
        assert(frame.headerEnd <= frame.bodyEnd, 'a header lies inside its frame')
        const announcedBytes = HEADER_WORD_AT + readUint32(buffer, at)
        const isTaken =
          announcedBytes === frameBytes
            ? this.#sink.onFrame(frame)
            : this.#sink.onOversized?.(frame, announcedBytes)
        if (isTaken !== true) {
          this.#held = true
          break
        }
        this.#skipBytes = announcedBytes - frameBytes
        at += frameBytes
      }
    } finally {
      this.#dispatching = false
    }
    return at
  }

  /**
   * Size of the frame at `at`, or of the words that say it while they have not arrived. Of an
   * oversized frame, only the words and the header count.
   * @throws {RemotingError} for words that no frame has
   */
  #measure(buffer: Buffer, at: number, end: number): number {
    const have = end - at
    if (have > 0 && buffer[at] === TLS_HANDSHAKE_BYTE) {
      throw new RemotingError(
        'REMOTING_TLS_UNSUPPORTED',
        'the peer wants TLS, for which there is no certificate (tls.server.certPath)',
      )
    }
    if (have < HEADER_WORD_AT) return HEADER_WORD_AT
    const length = readUint32(buffer, at)
    const frameBytes = HEADER_WORD_AT + length
    const isOversized = frameBytes > this.frameBytesMax
    if (isOversized && (this.#sink.onOversized === undefined || frameBytes >= FRAME_BYTES_LIMIT)) {
      throw frameTooLarge(frameBytes, this.frameBytesMax)
    }
    if (length < LENGTH_WORD_MIN) throw invalid(`a frame of length ${length}`)
    if (have < FRAME_PREFIX_BYTES) return FRAME_PREFIX_BYTES
    const word = readUint32(buffer, at + HEADER_WORD_AT)
    if (serializeTypeOf(word) > SERIALIZE_TYPE_ROCKETMQ) {
      throw invalid(`a header of the unknown encoding ${serializeTypeOf(word)}`)
    }
    if (FRAME_PREFIX_BYTES + headerBytesOf(word) > frameBytes) {
      throw invalid(`a header of ${headerBytesOf(word)} bytes in a frame of ${frameBytes}`)
    }
    if (!isOversized) return frameBytes
    const headBytes = FRAME_PREFIX_BYTES + headerBytesOf(word)
    if (headerBytesOf(word) <= HEADER_BYTES_MAX && headBytes < frameBytes) return headBytes
    throw frameTooLarge(frameBytes, this.frameBytesMax)
  }

  /** Appends `start..end` of `received`; `frameBytes` caps the growth when it is known. */
  #store(received: Buffer, start: number, end: number, frameBytes = this.frameBytesMax): void {
    const bufferedBytes = this.#bufferedEnd - this.#bufferedStart
    const needed = bufferedBytes + (end - start)
    if (needed > this.#buffer.length) {
      const doubled = Math.max(BUFFER_BYTES_FIRST, 2 * this.#buffer.length)
      const isTrusted = frameBytes <= this.#trustedBytes || this.#isProven(frameBytes, needed)
      const wanted = isTrusted ? frameBytes : Math.min(doubled, frameBytes)
      const size = Math.max(needed, wanted)
      const pool = size > BUFFER_BYTES_RETAINED ? this.#pool : undefined
      const grown = pool?.take(size) ?? Buffer.allocUnsafeSlow(size)
      grown.set(this.#buffer.subarray(this.#bufferedStart, this.#bufferedEnd), 0)
      this.#clear()
      this.#buffer = grown
    } else if (this.#bufferedEnd + (end - start) > this.#buffer.length) {
      this.#buffer.copyWithin(0, this.#bufferedStart, this.#bufferedEnd)
      this.#bufferedStart = 0
    }
    received.copy(this.#buffer, this.#bufferedStart + bufferedBytes, start, end)
    this.#bufferedEnd = this.#bufferedStart + needed
  }

  #isProven(frameBytes: number, arrivedBytes: number): boolean {
    return this.#pool !== undefined && !this.#held && arrivedBytes >= PROVEN_SHARE * frameBytes
  }

  #clear(): void {
    this.#bufferedStart = 0
    this.#bufferedEnd = 0
    if (this.#buffer.length <= BUFFER_BYTES_RETAINED) return
    this.#pool?.give(this.#buffer)
    this.#buffer = NO_BYTES
  }

  #invariants(): void {
    assert(this.#bufferedStart <= this.#bufferedEnd, 'buffered bytes begin before they end')
    assert(this.#bufferedEnd <= this.#buffer.length, 'buffered bytes lie in their buffer')
    assert(!this.#held || this.#bufferedEnd > this.#bufferedStart, 'a held frame is buffered')
  }
}

export function frameTooLarge(frameBytes: number, frameBytesMax: number): RemotingError {
  const message = `a frame of ${frameBytes} bytes exceeds the limit of ${frameBytesMax} bytes`
  return new RemotingError('REMOTING_FRAME_TOO_LARGE', `${message} (frameMaxLength)`)
}

function invalid(what: string): RemotingError {
  return new RemotingError('REMOTING_FRAME_INVALID', `the peer sent ${what}`)
}
