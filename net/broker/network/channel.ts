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
import { setImmediate } from '../../../engine/base/real-timers.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'

/** Most bytes that one record carries. */
export const PAYLOAD_BYTES_MAX = 128 * KIB
const CHANNEL_BYTES = MIB

/** Shared words, each in a cache line of its own, and the start of the ring behind them. */
const WRITTEN = 0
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
/** A kind that says: the next record is at the start of the ring. */
const WRAP = -1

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

  /** @param wake makes the other thread call {@link ChannelReader.wake} */
  constructor(memory: SharedArrayBuffer, wake: () => void) {
    this.#words = new Int32Array(memory)
    this.#view = new DataView(memory)
    this.#bytes = Buffer.from(memory)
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
    Atomics.store(this.#words, WRITTEN, this.#at)
    if (Atomics.exchange(this.#words, IS_AWAKE, 1) === 0) this.#wake()
  }

  /** After a failed {@link write}: blocks this thread until the reader has finished a batch. */
  awaitRoom(): void {
    this.publish()
    Atomics.wait(this.#words, READ, this.#readAt)
  }

  /** A header always stays free: for {@link WRAP}, and so that a full ring does not look empty. */
  #findRoom(size: number): boolean {
    if (this.#at < this.#readAt) return this.#at + size < this.#readAt
    if (this.#at + size < CHANNEL_BYTES) return true
    if (RING_AT + size >= this.#readAt) return false
    this.#view.setInt32(this.#at + KIND_AT, WRAP, true)
    this.#at = RING_AT
    return true
  }
}

export interface RecordSink<Kind extends number> {
  onRecord(record: ChannelRecord<Kind>): void
  /** The payloads of the batch may be overwritten when this returns. */
  onBatchEnd?(): void
}

export class ChannelReader<Kind extends number> {
  readonly #words: Int32Array
  readonly #view: DataView
  readonly #sink: RecordSink<Kind>
  readonly #record = new ChannelRecord<Kind>()
  #at = RING_AT

  constructor(memory: SharedArrayBuffer, sink: RecordSink<Kind>) {
    this.#words = new Int32Array(memory)
    this.#view = new DataView(memory)
    this.#record.bytes = Buffer.from(memory)
    this.#sink = sink
  }

  /** Reads one batch in each turn of the event loop, until a turn ends without new records. */
  wake(): void {
    this.#readBatch()
    setImmediate(this.#sleep)
  }

  readonly #sleep = (): void => {
    Atomics.store(this.#words, IS_AWAKE, 0)
    if (Atomics.load(this.#words, WRITTEN) === this.#at) return
    if (Atomics.exchange(this.#words, IS_AWAKE, 1) === 0) this.wake()
  }

  #readBatch(): void {
    const view = this.#view
    const record = this.#record
    const end = Atomics.load(this.#words, WRITTEN)
    while (this.#at !== end) {
      const at = view.getInt32(this.#at + KIND_AT, true) === WRAP ? RING_AT : this.#at
      const payloadBytes = view.getInt32(at + PAYLOAD_BYTES_AT, true)
      record.kind = view.getInt32(at + KIND_AT, true) as Kind
      record.id = view.getFloat64(at + ID_AT, true)
      record.count = view.getFloat64(at + COUNT_AT, true)
      record.address = view.getFloat64(at + ADDRESS_AT, true)
      record.start = at + HEADER_BYTES
      record.end = record.start + payloadBytes
      this.#at = at + sizeOf(payloadBytes)
      this.#sink.onRecord(record)
    }
    this.#sink.onBatchEnd?.()
    Atomics.store(this.#words, READ, end)
    Atomics.notify(this.#words, READ)
  }
}

function sizeOf(payloadBytes: number): number {
  return (payloadBytes + 2 * HEADER_BYTES - 1) & -HEADER_BYTES
}
