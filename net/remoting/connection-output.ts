import type { Socket } from 'node:net'
import { assert } from '../../engine/base/assert.ts'
import { KIB } from '../../engine/base/units.ts'
import type { OutputRanges, RangeSender } from './output-ranges.ts'
import type { Flushable, SharedOutput } from './shared-output.ts'
import { OUTPUT_CHUNK_BYTES } from './shared-output.ts'
import { descriptorOf } from './socket-handle.ts'

/** Room to build in: the reserved number of bytes from `at` on. */
export interface Reservation {
  buffer: Buffer
  at: number
}

const EMPTY: Buffer = Buffer.alloc(0)

/** The output of one write, whose memory is in use until the write has finished. */
interface OutputBatch {
  bytes: number
  chunks: Buffer[]
  /** Called when the write has finished. */
  listeners: (() => void)[]
}

/** Smaller slices are copied into the chunk: cheaper than an I/O vector of their own. */
const COPIED_SLICE_BYTES_MAX = 1024
/** A part of up to this size is copied when the socket did not take it: cheaper than a slice. */
const COPIED_PART_BYTES_MAX = 16 * KIB

/** A range of bytes in some buffer. */
export interface BufferPart {
  readonly start: number
  readonly lengthBytes: number
}

interface OutputSettings {
  readonly sendRanges: RangeSender
  /** Output of this size is sent at once, not at the end of the tick. */
  readonly earlyBytes: number
  /** Called after each finished write, within {@link ConnectionOutput.flush} when the socket takes
   *  all of it at once. */
  readonly onProgress: () => void
}

/**
 * The output of one connection. Everything built in one tick of the event loop is one batch (more
 * when it reaches `earlyBytes`): pieces of pooled chunks, with uncopied slices between them.
 *
 *   chunk:  | written before | open piece | reserved | free |
 *                            ^ pieceStart ^ chunkAt
 *
 * When no earlier batch is unfinished, the socket is offered the bytes where they lie, and usually
 * takes them all. Node's socket writes the rest; the batch holds its chunks and slices until then.
 */
export class ConnectionOutput implements Flushable {
  readonly #socket: Socket
  readonly #shared: SharedOutput
  readonly #onProgress: () => void
  readonly #earlyBytes: number
  readonly #sendRanges: RangeSender
  readonly #reservation: Reservation
  readonly #written: (error?: Error | null) => void
  #chunk: Buffer | undefined
  #pieceStart = 0
  #chunkAt = 0
  #reservedBytes = 0
  /** The pieces of `#filling` so far. */
  #pieces: OutputRanges | undefined
  #filling: OutputBatch = { bytes: 0, chunks: [], listeners: [] }
  readonly #inFlight: OutputBatch[] = []
  #spare: OutputBatch | undefined
  #dirty = false
  #released = false
  #unsentBytes = 0
  #writtenCount = 0

  constructor(
    socket: Socket,
    shared: SharedOutput,
    { sendRanges, earlyBytes, onProgress }: OutputSettings,
  ) {
    this.#sendRanges = sendRanges
    this.#socket = socket
    this.#shared = shared
    this.#onProgress = onProgress
    this.#earlyBytes = earlyBytes
    this.#reservation = { buffer: Buffer.alloc(0), at: 0 }
    this.#written = (error) => {
      // After an error the operating system may still hold the slices; release() frees them when
      // the handle is closed.
      if (error === undefined || error === null) this.#finishBatch()
    }
  }

  /** Committed bytes whose write has not finished. */
  get unsentBytes(): number {
    return this.#unsentBytes
  }

  /** Number of writes that have finished. */
  get writtenCount(): number {
    return this.#writtenCount
  }

  /**
   * Room for `bytes` after the committed output. Every call returns the same object, which is
   * valid until the next call; {@link commit} says how much of the room was used.
   */
  reserve(bytes: number): Reservation {
    if (this.#chunk === undefined || this.#chunkAt + bytes > this.#chunk.length) {
      this.#closePiece()
      this.#chunk = this.#shared.takeChunk(bytes)
      this.#filling.chunks.push(this.#chunk)
      this.#pieceStart = 0
      this.#chunkAt = 0
    }
    this.#reservedBytes = bytes
    this.#reservation.buffer = this.#chunk
    this.#reservation.at = this.#chunkAt
    return this.#reservation
  }

  /** Sends the first `bytes` of the last reservation. */
  commit(bytes: number): void {
    assert(bytes <= this.#reservedBytes, 'more was built than reserved')
    this.#reservedBytes = 0
    if (this.#released) return
    this.#chunkAt += bytes
    this.#grow(bytes)
  }

  /** Sends `slice` after the committed output. Its bytes must not change any more. */
  append(slice: Buffer): void {
    if (this.#released) return
    if (slice.length <= COPIED_SLICE_BYTES_MAX) {
      const { buffer, at } = this.reserve(slice.length)
      buffer.set(slice, at)
      this.commit(slice.length)
      return
    }
    this.#closePiece()
    this.#addPiece(slice, 0, slice.length, false)
    this.#grow(slice.length)
  }

  /**
   * Sends `parts[first..end]` of `buffer`. A small part is copied only if the socket does not take
   * it at the end of the tick. The bytes must stay as they are until `onSent`.
   */
  appendParts(
    buffer: Buffer,
    parts: readonly BufferPart[],
    first: number,
    end: number,
    onSent: () => void,
  ): void {
    if (this.#released) {
      onSent()
      return
    }
    this.#closePiece()
    this.#pieces ??= this.#shared.takeRanges()
    let bytes = 0
    for (let index = first; index < end; index += 1) {
      const { start, lengthBytes } = parts[index]!
      this.#pieces.add(buffer, start, lengthBytes, lengthBytes <= COPIED_PART_BYTES_MAX)
      bytes += lengthBytes
    }
    this.#filling.listeners.push(onSent)
    this.#grow(bytes)
  }

  /** Writes the output committed since the last flush. */
  flush(): void {
    this.#dirty = false
    this.#closePiece()
    const pieces = this.#pieces
    if (pieces === undefined || this.#released) return
    this.#pieces = undefined
    // Otherwise nothing is written any more, and release() frees the batch when the socket closes.
    if (this.#socket.writable) this.#write(pieces)
    this.#shared.giveRanges(pieces)
  }

  /**
   * Frees everything. Call it only when the socket's handle is closed, so that no write uses it.
   */
  release(): void {
    if (this.#released) return
    this.#released = true
    for (const batch of this.#inFlight.splice(0)) this.#releaseBatch(batch)
    this.#releaseBatch(this.#filling)
    this.#pieces = undefined
    this.#chunk = undefined
    this.#unsentBytes = 0
  }

  #write(pieces: OutputRanges): void {
    const socket = this.#socket
    const batch = this.#filling
    const isFirst = this.#inFlight.length === 0
    this.#inFlight.push(batch)
    this.#filling = this.#spare ?? { bytes: 0, chunks: [], listeners: [] }
    this.#spare = undefined
    this.#chunk = undefined
    this.#pieceStart = 0
    this.#chunkAt = 0
    const taken = isFirst ? this.#sendRanges(descriptorOf(socket), pieces) : 0
    if (taken === batch.bytes) {
      this.#finishBatch()
      return
    }
    const slices = this.#slicesBehind(taken, pieces, batch)
    const last = slices.pop()
    assert(last !== undefined, 'some of the batch is left to write')
    if (slices.length > 0) socket.cork()
    for (const slice of slices) socket.write(slice)
    socket.write(last, this.#written)
    if (slices.length > 0) socket.uncork()
  }

  /** The rest of `pieces` after the first `taken` bytes. Adjacent small parts become one copy. */
  #slicesBehind(taken: number, pieces: OutputRanges, batch: OutputBatch): Buffer[] {
    const slices: Buffer[] = []
    const copy = { chunk: EMPTY, start: 0, at: 0 }
    const closeCopy = (): void => {
      if (copy.at > copy.start) slices.push(copy.chunk.subarray(copy.start, copy.at))
      copy.start = copy.at
    }
    let before = taken
    for (let index = 0; index < pieces.count; index += 1) {
      const length = pieces.lengths[index]!
      const skipped = Math.min(before, length)
      before -= skipped
      if (skipped === length) continue
      const buffer = pieces.buffers[index]!
      const start = pieces.starts[index]! + skipped
      const end = start + length - skipped
      if (!pieces.mayCopy(index)) {
        closeCopy()
        slices.push(end - start === buffer.length ? buffer : buffer.subarray(start, end))
        continue
      }
      if (copy.at + end - start > copy.chunk.length) {
        closeCopy()
        copy.chunk = this.#shared.takeChunk(OUTPUT_CHUNK_BYTES)
        copy.start = 0
        copy.at = 0
        batch.chunks.push(copy.chunk)
      }
      copy.at += buffer.copy(copy.chunk, copy.at, start, end)
    }
    closeCopy()
    return slices
  }

  #addPiece(buffer: Buffer, start: number, lengthBytes: number, mayCopy: boolean): void {
    this.#pieces ??= this.#shared.takeRanges()
    this.#pieces.add(buffer, start, lengthBytes, mayCopy)
  }

  #grow(bytes: number): void {
    this.#filling.bytes += bytes
    this.#unsentBytes += bytes
    if (this.#filling.bytes >= this.#earlyBytes) {
      this.flush()
      return
    }
    if (this.#dirty) return
    this.#dirty = true
    this.#shared.add(this)
  }

  #closePiece(): void {
    if (this.#chunk === undefined || this.#chunkAt === this.#pieceStart) return
    this.#addPiece(this.#chunk, this.#pieceStart, this.#chunkAt - this.#pieceStart, false)
    this.#pieceStart = this.#chunkAt
  }

  #finishBatch(): void {
    const batch = this.#inFlight.shift()
    if (batch === undefined) {
      assert(this.#released, 'a write finished that was not begun')
      return
    }
    this.#unsentBytes -= batch.bytes
    assert(this.#unsentBytes >= 0, 'more bytes were sent than committed')
    this.#writtenCount += 1
    this.#releaseBatch(batch)
    this.#spare = batch
    this.#onProgress()
  }

  #releaseBatch(batch: OutputBatch): void {
    batch.bytes = 0
    // Setting the length to 0 would free the memory of the arrays, which the next batch needs.
    for (let next = batch.chunks.pop(); next !== undefined; next = batch.chunks.pop()) {
      this.#shared.giveChunk(next)
    }
    for (let next = batch.listeners.pop(); next !== undefined; next = batch.listeners.pop()) next()
  }
}

assert(COPIED_SLICE_BYTES_MAX <= OUTPUT_CHUNK_BYTES, 'a copied slice fits in a chunk')
assert(COPIED_PART_BYTES_MAX <= OUTPUT_CHUNK_BYTES, 'a copied part fits in a chunk')
