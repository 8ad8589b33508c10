import { assert } from '../../engine/base/assert.ts'
import { nextTick, setImmediate } from '../../engine/base/real-timers.ts'
import { KIB } from '../../engine/base/units.ts'
import { OutputRanges } from './output-ranges.ts'

/** Size of a pooled chunk: room for about sixty responses to sends. */
export const OUTPUT_CHUNK_BYTES = 16 * KIB
/** Most unused chunks in the pool: 16 MiB. */
const POOLED_CHUNKS_MAX = 1024
/** A longer table is freed after use. */
const REUSED_PIECES_MAX = 0x1_0000
const EMPTY: Buffer = Buffer.alloc(0)

/** The output of one connection. */
export interface Flushable {
  flush(): void
}

/** A range of memory in the output of a connection. The objects are reused. */
export class Piece {
  buffer = EMPTY
  start = 0
  lengthBytes = 0
  /** Whether it is copied when the socket does not take it at once. */
  isCopied = false
  /** Whether it stays as it is until an {@link onSent}, so that another thread may read it. */
  isLeased = false
  /** Called when the socket no longer needs this piece and those before it. */
  onSent: (() => void) | undefined
  /** The next one of the same connection. */
  next: Piece | undefined

  /** Drops its references, which would keep a segment mapped. @returns the next piece */
  clear(): Piece | undefined {
    const { next } = this
    this.buffer = EMPTY
    this.isLeased = false
    this.onSent = undefined
    this.next = undefined
    return next
  }
}

/**
 * The output of all connections of one server or client during one tick of the event loop.
 *
 * They build their frames one after the other in the same chunks, and list them in one table. With
 * memory of its own, each of hundreds of connections would find it gone from the processor's cache.
 * All of it is reused as soon as no connection has unflushed output.
 */
export class SharedOutput {
  /**
   * True while received bytes are handled. Output of that time is flushed after all readable
   * connections were read: a peer with several connections then wakes up once for all responses,
   * not once for each connection.
   */
  isReading = false
  /** True when its owner will call {@link flush} in this tick. */
  isHeld = false
  /** The chunk of the last {@link reserve}. */
  chunk = EMPTY
  /** For one write at a time. */
  readonly ranges = new OutputRanges()
  #chunkAt = 0
  readonly #fullChunks: Buffer[] = []
  readonly #pool: Buffer[] = []
  #pieces: Piece[] = []
  #pieceCount = 0
  /** Number of outputs between {@link open} and {@link close}. */
  #openCount = 0
  #dirty: Flushable[] = []
  #flushing: Flushable[] = []
  /** In the order of their first output: waiting consumers come before the sender. */
  readonly flush = (): void => {
    this.isHeld = false
    const flushing = this.#dirty
    this.#dirty = this.#flushing
    this.#flushing = flushing
    for (const output of flushing) output.flush()
    // Setting the length to 0 would free the memory of the array.
    while (flushing.length > 0) flushing.pop()
  }

  /** Lets `output` use the shared memory, and flushes it at the end of the tick. */
  open(output: Flushable): void {
    this.#openCount += 1
    if (this.#dirty.push(output) > 1 || this.isHeld) return
    if (this.isReading) setImmediate(this.flush)
    else nextTick(this.flush)
  }

  /** An output no longer needs its pieces and reservations. */
  close(): void {
    assert(this.#openCount > 0, 'an output closes once')
    this.#openCount -= 1
    if (this.#openCount > 0) return
    this.#chunkAt = 0
    while (this.#fullChunks.length > 0) this.giveChunk(this.#fullChunks.pop()!)
    this.#pieceCount = 0
    if (this.#pieces.length > REUSED_PIECES_MAX) this.#pieces = []
  }

  /** @returns the position in {@link chunk} of room for `bytes`, which fit into a chunk */
  reserve(bytes: number): number {
    if (this.#chunkAt + bytes > this.chunk.length) {
      if (this.chunk !== EMPTY) this.#fullChunks.push(this.chunk)
      this.chunk = this.takeChunk()
      this.#chunkAt = 0
    }
    this.#chunkAt += bytes
    return this.#chunkAt - bytes
  }

  /** Takes back the unused end of a reservation, unless another one follows it. */
  shorten(chunk: Buffer, reservedEnd: number, usedEnd: number): void {
    if (chunk === this.chunk && reservedEnd === this.#chunkAt) this.#chunkAt = usedEnd
  }

  /** A piece without a listener and a successor. */
  takePiece(): Piece {
    if (this.#pieceCount === this.#pieces.length) this.#pieces.push(new Piece())
    this.#pieceCount += 1
    return this.#pieces[this.#pieceCount - 1]!
  }

  /** A chunk for the caller alone. */
  takeChunk(): Buffer {
    return this.#pool.pop() ?? Buffer.allocUnsafeSlow(OUTPUT_CHUNK_BYTES)
  }

  /** Takes a chunk back when no write uses it any more. */
  giveChunk(chunk: Buffer): void {
    if (this.#pool.length < POOLED_CHUNKS_MAX) this.#pool.push(chunk)
  }
}
