/**
 * Records from one thread to another, through a ring in shared memory.
 *
 *     | positions | … free … | record | record | record | … free … |
 *                            ^ READ            ^ WRITTEN  ^ the writer's own position
 *
 * Each side publishes its position with `Atomics` once per batch, which also orders the records'
 * bytes on ARM. The writer wakes the reader only if that has declared itself asleep.
 */
import { assert } from '../../../engine/base/assert.ts'
import { KIB } from '../../../engine/base/units.ts'
import { addressOf } from '../../../engine/file/libc.ts'
import { memoryAt } from '../../../engine/file/posix.ts'
import { BATCH_BYTES } from '../../remoting/transport.ts'

/** Most bytes that one record carries. */
export const PAYLOAD_BYTES_MAX = 128 * KIB
const CHANNEL_BYTES = BATCH_BYTES

/** Shared words, in a cache line for each owner, and the start of the ring behind them. */
const WRITTEN = 0
/** The end of the last record before the writer went back to the start of the ring. */
const WRAPPED = 1
const READ = 32
const IS_AWAKE = 64
const RING_AT = 384

/** The header of a record. Records begin at multiples of its size. */
const KIND_AT = 0
const PAYLOAD_BYTES_AT = 4
const ID_AT = 8
const COUNT_AT = 16
const ADDRESS_AT = 24
const HEADER_BYTES = 32

/** The kind of a record that its reader has dropped. */
const DROPPED = -1

const NO_BYTES: Buffer = Buffer.alloc(0)

/** Both sides reuse these objects. A reader's payload is valid until the end of its batch. */
export class ChannelRecord<Kind extends number> {
  kind = 0 as Kind
  /** Of a socket. */
  id = 0
  count = 0
  address = 0
  /** Has the payload from `start` to `end`. */
  bytes = NO_BYTES
  start = 0
  end = 0

  /** Begins another record, without a payload. */
  as(kind: Kind, id: number, count = 0, address = 0): this {
    this.kind = kind
    this.id = id
    this.count = count
    this.address = address
    return this.carrying(NO_BYTES, 0, 0)
  }

  carrying(bytes: Buffer, start: number, end: number): this {
    this.bytes = bytes
    this.start = start
    this.end = end
    return this
  }

  copy(): ChannelRecord<Kind> {
    const payload = Buffer.from(this.bytes.subarray(this.start, this.end))
    const copy = new ChannelRecord<Kind>().as(this.kind, this.id, this.count, this.address)
    return copy.carrying(payload, 0, payload.length)
  }
}

/** The records of one read of a channel, one after the other. */
export class RecordBatch<Kind extends number> extends ChannelRecord<Kind> {
  #view = new DataView(NO_BYTES.buffer)
  #lengthBytes = 0
  #nextAt = 0

  open(buffer: Buffer, lengthBytes: number): this {
    if (this.bytes !== buffer) this.#view = new DataView(buffer.buffer, buffer.byteOffset)
    this.bytes = buffer
    this.#lengthBytes = lengthBytes
    this.rewind()
    return this
  }

  /** Becomes the next record. @returns false after the last one */
  next(): boolean {
    const view = this.#view
    while (this.#nextAt < this.#lengthBytes) {
      const at = this.#nextAt
      const payloadBytes = view.getInt32(at + PAYLOAD_BYTES_AT, true)
      this.#nextAt += sizeOf(payloadBytes)
      this.kind = view.getInt32(at + KIND_AT, true) as Kind
      if (this.kind === DROPPED) continue
      this.id = view.getFloat64(at + ID_AT, true)
      this.count = view.getFloat64(at + COUNT_AT, true)
      this.address = view.getFloat64(at + ADDRESS_AT, true)
      this.start = at + HEADER_BYTES
      this.end = this.start + payloadBytes
      return true
    }
    return false
  }

  /** The present record does not come again after a {@link rewind}. */
  drop(): void {
    this.#view.setInt32(this.start - HEADER_BYTES + KIND_AT, DROPPED, true)
  }

  rewind(): void {
    this.#nextAt = 0
  }
}

export function createChannel(): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(CHANNEL_BYTES)
  const words = new Int32Array(memory)
  words[WRITTEN] = RING_AT
  words[READ] = RING_AT
  return memory
}

export class ChannelWriter<Kind extends number> {
  readonly #words: Int32Array
  readonly #view: DataView
  readonly #bytes: Buffer
  readonly #wake: () => void
  #at = RING_AT
  /** The reader's position when the ring last seemed full. */
  #readAt = RING_AT

  /** @param wake makes the other thread read a batch */
  constructor(memory: SharedArrayBuffer, wake: () => void) {
    this.#words = new Int32Array(memory)
    this.#view = new DataView(memory)
    this.#bytes = plainViewOf(memory)
    this.#wake = wake
  }

  /** Adds a record for the next {@link publish}. @returns false when the ring is full */
  write({ kind, id, count, address, bytes, start, end }: ChannelRecord<Kind>): boolean {
    assert(end - start <= PAYLOAD_BYTES_MAX, 'a payload fits into a record')
    const size = sizeOf(end - start)
    if (!this.#findRoom(size)) {
      this.#readAt = Atomics.load(this.#words, READ)
      if (!this.#findRoom(size)) return false
    }
    const view = this.#view
    const at = this.#at
    view.setInt32(at + KIND_AT, kind, true)
    view.setInt32(at + PAYLOAD_BYTES_AT, end - start, true)
    view.setFloat64(at + ID_AT, id, true)
    view.setFloat64(at + COUNT_AT, count, true)
    view.setFloat64(at + ADDRESS_AT, address, true)
    if (end > start) bytes.copy(this.#bytes, at + HEADER_BYTES, start, end)
    this.#at = at + size
    return true
  }

  publish(): void {
    if (this.#words[WRITTEN] === this.#at) return
    Atomics.store(this.#words, WRITTEN, this.#at)
    if (Atomics.exchange(this.#words, IS_AWAKE, 1) === 0) this.#wake()
  }

  /** After a failed {@link write}: blocks this thread until the reader has finished a batch. */
  awaitRoom(): void {
    this.publish()
    Atomics.wait(this.#words, READ, this.#readAt)
  }

  /** Some room always stays free, so that a full ring does not look empty. */
  #findRoom(size: number): boolean {
    if (this.#at < this.#readAt) return this.#at + size < this.#readAt
    if (this.#at + size < CHANNEL_BYTES) return true
    if (RING_AT + size >= this.#readAt) return false
    this.#words[WRAPPED] = this.#at
    this.#at = RING_AT
    return true
  }
}

export class ChannelReader<Kind extends number> {
  readonly #words: Int32Array
  readonly #bytes: Buffer
  readonly #batch = new RecordBatch<Kind>()
  #at = RING_AT

  constructor(memory: SharedArrayBuffer) {
    this.#words = new Int32Array(memory)
    this.#bytes = plainViewOf(memory)
  }

  /**
   * Empties the ring into `buffer`: one long copy out of another core's cache is faster than many
   * short reads. The writer sends no wake-up from now until {@link sleep}.
   * @returns undefined without records
   */
  read(buffer: Buffer): RecordBatch<Kind> | undefined {
    const words = this.#words
    Atomics.store(words, IS_AWAKE, 1)
    const end = Atomics.load(words, WRITTEN)
    if (end === this.#at) return undefined
    const isWrapped = end < this.#at
    let length = this.#bytes.copy(buffer, 0, this.#at, isWrapped ? words[WRAPPED] : end)
    if (isWrapped) length += this.#bytes.copy(buffer, length, RING_AT, end)
    this.#at = end
    Atomics.store(words, READ, end)
    Atomics.notify(words, READ)
    return this.#batch.open(buffer, length)
  }

  /** @returns false when records have arrived for which no wake-up comes: read them next */
  sleep(): boolean {
    Atomics.store(this.#words, IS_AWAKE, 0)
    if (Atomics.load(this.#words, WRITTEN) === this.#at) return true
    return Atomics.exchange(this.#words, IS_AWAKE, 1) === 1
  }
}

/** V8 copies memory that it knows to be shared byte by byte. The caller keeps `memory` alive. */
function plainViewOf(memory: SharedArrayBuffer): Buffer {
  return memoryAt(addressOf(new Uint8Array(memory)), memory.byteLength)
}

function sizeOf(payloadBytes: number): number {
  return (payloadBytes + 2 * HEADER_BYTES - 1) & -HEADER_BYTES
}
