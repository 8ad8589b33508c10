import { assert } from '../../engine/base/assert.ts'
import { KIB } from '../../engine/base/units.ts'
import { type ClientSocket, isMoved, type MovedSocket } from './client-socket.ts'
import type { RangeSender } from './output-ranges.ts'
import type { Flushable, Piece, SharedOutput } from './shared-output.ts'
import { OUTPUT_CHUNK_BYTES } from './shared-output.ts'
import { descriptorOf, writeQueueBytes } from './socket-handle.ts'

/** Room to build in: the reserved number of bytes from `at` on. */
export interface Reservation {
  buffer: Buffer
  at: number
}

const EMPTY: Buffer = Buffer.alloc(0)

/** Output that Node's socket writes. Its memory is in use until that write has finished. */
interface QueuedWrite {
  readonly bytes: number
  readonly chunks: Buffer[]
  /** Called when the write has finished. */
  readonly listeners: (() => void)[]
}

/** Smaller slices are copied into the chunk: cheaper than an I/O vector of their own. */
const COPIED_SLICE_BYTES_MAX = 1024
/** A part of up to this size is copied when the socket did not take it: cheaper than a slice. */
export const COPIED_PART_BYTES_MAX = 16 * KIB

/** A range of bytes in some buffer. */
export interface BufferPart {
  readonly start: number
  readonly lengthBytes: number
}

interface OutputSettings {
  readonly sendRanges: RangeSender
  /** Output of this size is sent at once, not at the end of the tick. */
  readonly earlyBytes: number
  /** Whether slices that fit into a chunk may change after their tick. @default false */
  readonly copiesUnsent?: boolean
  /** Called after each finished write, within {@link ConnectionOutput.flush} when the socket takes
   *  all of it at once. */
  readonly onProgress: () => void
}

/**
 * The output of one connection. Everything from one tick of the event loop is one write (more when
 * it reaches `earlyBytes`): frames in the {@link SharedOutput}, with uncopied slices between them.
 *
 * When no earlier write is unfinished, the socket is offered the bytes where they lie, and usually
 * takes them all. Node's socket writes the rest, of which the shared and the small pieces are
 * copied: a peer that does not read holds no memory of the others. A network thread does the same
 * with the pieces of its sockets.
 */
export class ConnectionOutput implements Flushable, Reservation {
  /** The last reservation. */
  buffer = EMPTY
  at = 0
  #reservedBytes = 0
  /** Whether it uses the shared output, and its pieces there. */
  #isOpen = false
  #first: Piece | undefined
  #last: Piece | undefined
  #unflushedBytes = 0
  #unsentBytes = 0
  #writtenCount = 0
  #released = false
  readonly #socket: ClientSocket
  /** The same, if a network thread may serve it. */
  readonly #moved: MovedSocket | undefined
  /** Valid while the socket is writable. */
  readonly #descriptor: number
  readonly #shared: SharedOutput
  readonly #onProgress: () => void
  readonly #earlyBytes: number
  readonly #copiesUnsent: boolean
  readonly #sendRanges: RangeSender
  readonly #queued: QueuedWrite[] = []
  readonly #onWritten = (error?: Error | null): void => {
    // After an error the operating system may still hold the slices; release() frees them when the
    // handle is closed.
    if (error !== undefined && error !== null) return
    const write = this.#queued.shift()
    assert(write !== undefined || this.#released, 'a write finished that was not begun')
    if (write === undefined) return
    this.#releaseWrite(write)
    this.#noteWritten(write.bytes)
  }

  constructor(
    socket: ClientSocket,
    shared: SharedOutput,
    { sendRanges, earlyBytes, copiesUnsent = false, onProgress }: OutputSettings,
  ) {
    this.#sendRanges = sendRanges
    this.#socket = socket
    this.#moved = isMoved(socket) ? socket : undefined
    this.#descriptor = descriptorOf(socket)
    this.#shared = shared
    this.#onProgress = onProgress
    this.#earlyBytes = earlyBytes
    this.#copiesUnsent = copiesUnsent
  }

  /** Committed bytes whose write has not finished. */
  get unsentBytes(): number {
    return this.#unsentBytes
  }

  /** A number that changes when the peer takes some of the unsent output. */
  checkProgress(): number {
    // Most connections have no output, and asking their sockets takes time.
    if (this.#unsentBytes === 0) return 0
    return this.#writtenCount + (this.#moved?.checkProgress() ?? writeQueueBytes(this.#socket))
  }

  /**
   * Room for `bytes` after the committed output. Every call returns the same object, which is
   * valid until the next call in this tick; {@link commit} says how much of the room was used.
   */
  reserve(bytes: number): Reservation {
    this.#open()
    const isShared = bytes <= OUTPUT_CHUNK_BYTES
    this.at = isShared ? this.#shared.reserve(bytes) : 0
    this.buffer = isShared ? this.#shared.chunk : Buffer.allocUnsafeSlow(bytes)
    this.#reservedBytes = bytes
    return this
  }

  /** Sends the first `bytes` of the last reservation. */
  commit(bytes: number): void {
    assert(bytes <= this.#reservedBytes, 'more was built than reserved')
    const { buffer, at } = this
    const isShared = this.#reservedBytes <= OUTPUT_CHUNK_BYTES
    this.#shared.shorten(buffer, at + this.#reservedBytes, at + bytes)
    this.#reservedBytes = 0
    if (this.#released || bytes === 0) return
    const last = this.#last
    if (last?.buffer === buffer && last.start + last.lengthBytes === at) last.lengthBytes += bytes
    else this.#addPiece(buffer, at, bytes, isShared)
    this.#grow(bytes)
  }

  /**
   * Sends `slice` after the committed output. Its bytes must not change, unless it is copied.
   * @param mustCopy whether it is copied at once, whatever its size
   */
  append(slice: Buffer, mustCopy = false): void {
    if (this.#released) return
    if (mustCopy || slice.length <= COPIED_SLICE_BYTES_MAX) {
      const { buffer, at } = this.reserve(slice.length)
      buffer.set(slice, at)
      this.commit(slice.length)
      return
    }
    this.#open()
    const isCopied = this.#copiesUnsent && slice.length <= COPIED_PART_BYTES_MAX
    this.#addPiece(slice, 0, slice.length, isCopied)
    this.#grow(slice.length)
  }

  /** Sends a range that stays as it is: a small one until the flush, a large one until sent. */
  appendRange(buffer: Buffer, start: number, lengthBytes: number): void {
    this.#open()
    this.#addPiece(buffer, start, lengthBytes, lengthBytes <= COPIED_PART_BYTES_MAX)
    this.#grow(lengthBytes)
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
    if (this.#released || first === end) {
      onSent()
      return
    }
    this.#open()
    let bytes = 0
    for (let index = first; index < end; index += 1) {
      const { start, lengthBytes } = parts[index]!
      this.#addPiece(buffer, start, lengthBytes, lengthBytes <= COPIED_PART_BYTES_MAX)
      this.#last!.isLeased = true
      bytes += lengthBytes
    }
    this.#last!.onSent = onSent
    this.#grow(bytes)
  }

  /** Writes the output committed since the last flush. */
  flush(): void {
    if (!this.#isOpen) return
    const first = this.#first
    const bytes = this.#unflushedBytes
    const isNext = bytes === this.#unsentBytes
    this.#isOpen = false
    this.#first = undefined
    this.#last = undefined
    this.#unflushedBytes = 0
    this.#reservedBytes = 0
    this.buffer = EMPTY
    if (first === undefined) {
      this.#shared.close()
      return
    }
    const moved = this.#moved
    if (moved !== undefined) moved.traffic.outputBytes += bytes
    const isWritable = (moved?.takesOutput ?? this.#socket.writable) && !this.#released
    const isLocal = isWritable && moved?.takesPieces !== true
    const taken = isLocal && isNext ? this.#offer(first) : 0
    if (taken === bytes || (isWritable && !isLocal && moved?.sendPieces(first, this.#onWritten))) {
      this.#clear(first, callListener)
      this.#noteWritten(bytes)
      return
    }
    // If nothing is written any more, release() frees it when the socket closes.
    const write: QueuedWrite = { bytes, chunks: [], listeners: [] }
    const slices = isLocal ? this.#slicesBehind(taken, first, write) : []
    this.#clear(first, (listener) => write.listeners.push(listener))
    this.#queued.push(write)
    if (isLocal) this.#write(slices)
  }

  /**
   * Frees everything. Call it only when the socket's handle is closed, so that no write uses it.
   */
  release(): void {
    if (this.#released) return
    this.#released = true
    this.flush()
    for (const write of this.#queued.splice(0)) this.#releaseWrite(write)
    this.#unsentBytes = 0
  }

  #open(): void {
    if (this.#isOpen) return
    this.#isOpen = true
    this.#shared.open(this)
  }

  #addPiece(buffer: Buffer, start: number, lengthBytes: number, isCopied: boolean): void {
    const piece = this.#shared.takePiece()
    piece.buffer = buffer
    piece.start = start
    piece.lengthBytes = lengthBytes
    piece.isCopied = isCopied
    if (this.#last === undefined) this.#first = piece
    else this.#last.next = piece
    this.#last = piece
  }

  #grow(bytes: number): void {
    this.#unflushedBytes += bytes
    this.#unsentBytes += bytes
    if (this.#unflushedBytes >= this.#earlyBytes) this.flush()
  }

  /** @returns the number of bytes that the socket has taken */
  #offer(first: Piece): number {
    const { ranges } = this.#shared
    for (let piece: Piece | undefined = first; piece !== undefined; piece = piece.next) {
      ranges.add(piece.buffer, piece.start, piece.lengthBytes, piece.isCopied)
    }
    try {
      return this.#sendRanges(this.#moved?.descriptor ?? this.#descriptor, ranges)
    } finally {
      ranges.clear()
    }
  }

  /** Gives the pieces back, and their listeners to `take`. */
  #clear(first: Piece, take: (listener: () => void) => void): void {
    for (let piece: Piece | undefined = first; piece !== undefined; piece = piece.clear()) {
      if (piece.onSent !== undefined) take(piece.onSent)
    }
    this.#shared.close()
  }

  /** The rest of the pieces after `taken` bytes. Adjacent copies become one slice. */
  #slicesBehind(taken: number, first: Piece, { chunks }: QueuedWrite): Buffer[] {
    const slices: Buffer[] = []
    const copy = { chunk: EMPTY, start: 0, at: 0 }
    const closeCopy = (): void => {
      if (copy.at > copy.start) slices.push(copy.chunk.subarray(copy.start, copy.at))
      copy.start = copy.at
    }
    let before = taken
    for (let piece: Piece | undefined = first; piece !== undefined; piece = piece.next) {
      const { buffer, lengthBytes } = piece
      const skipped = Math.min(before, lengthBytes)
      before -= skipped
      if (skipped === lengthBytes) continue
      const start = piece.start + skipped
      const end = piece.start + lengthBytes
      if (!piece.isCopied) {
        closeCopy()
        slices.push(end - start === buffer.length ? buffer : buffer.subarray(start, end))
        continue
      }
      if (copy.at + end - start > copy.chunk.length) {
        closeCopy()
        copy.chunk = this.#shared.takeChunk()
        copy.start = 0
        copy.at = 0
        chunks.push(copy.chunk)
      }
      copy.at += buffer.copy(copy.chunk, copy.at, start, end)
    }
    closeCopy()
    return slices
  }

  #write(slices: Buffer[]): void {
    const socket = this.#socket
    const last = slices.pop()
    assert(last !== undefined, 'some of the output is left to write')
    if (slices.length > 0) socket.cork()
    for (const slice of slices) socket.write(slice)
    socket.write(last, this.#onWritten)
    if (slices.length > 0) socket.uncork()
  }

  #noteWritten(bytes: number): void {
    this.#unsentBytes -= bytes
    assert(this.#unsentBytes >= 0, 'more bytes were sent than committed')
    this.#writtenCount += 1
    this.#onProgress()
  }

  #releaseWrite({ chunks, listeners }: QueuedWrite): void {
    for (const chunk of chunks) this.#shared.giveChunk(chunk)
    for (const listener of listeners) listener()
  }
}

function callListener(listener: () => void): void {
  listener()
}

assert(COPIED_SLICE_BYTES_MAX <= OUTPUT_CHUNK_BYTES, 'a copied slice fits in a chunk')
assert(COPIED_PART_BYTES_MAX <= OUTPUT_CHUNK_BYTES, 'a copied part fits in a chunk')
