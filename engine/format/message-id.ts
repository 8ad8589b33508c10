/**
 * The two ids of a message, both as upper-case hexadecimal digits.
 *
 * The offset message id says where the message is stored. The broker creates it:
 *
 *     ┌──────────────────────────────────────┬───────────────────────┐
 *     │ store host, 8 bytes, 20 for IPv6     │ physical offset int64 │
 *     └──────────────────────────────────────┴───────────────────────┘
 *
 * The client creates the unique message id (property UNIQ_KEY) before it sends:
 *
 *     ┌───────────────────┬───────────┬────────────────┬─────────────────────┬───────────────┐
 *     │ IP, 4 or 16 bytes │ pid int16 │ instance int32 │ ms since the  int32 │ counter int16 │
 *     │                   │           │                │ month began         │               │
 *     └───────────────────┴───────────┴────────────────┴─────────────────────┴───────────────┘
 *
 * RocketMQ: `MessageDecoder.createMessageId`, `decodeMessageId`, `MessageClientIDSetter`.
 */

import { assert } from '../base/assert.ts'
import { equalBytes } from '../base/equal-bytes.ts'
import { HIGH_WORD, I16_BYTES, I32_BYTES, I64_BYTES } from '../base/units.ts'
import { readInt64, writeInt16, writeInt32 } from './big-endian.ts'
import { formatHost } from './host.ts'
import { HOST_V4_BYTES, HOST_V6_BYTES } from './record-format.ts'

const HEX_DIGITS_PER_BYTE = 2
const HEX_DIGITS = Buffer.from('0123456789ABCDEF', 'latin1')
const NIBBLE_MASK = 0x0f

const BYTE_BITS = 8
const BYTE_MASK = 0xff
/** The counter of unique ids has 16 bits. */
const COUNTER_MASK = 0xffff
/** Two hexadecimal digits for each byte. */
const HEX_OF_BYTE = Array.from({ length: BYTE_MASK + 1 }, (_, byte) => {
  return byte.toString(16).toUpperCase().padStart(HEX_DIGITS_PER_BYTE, '0')
})

/** Host and high word of the last offset message id, and their digits. Most ids repeat them. */
let stem = { host: Buffer.alloc(0), high: 0, digits: '' }

/** Id of the record at `physicalOffset`, stored by the host in `host[start, end)`. */
export function offsetMessageIdOf(
  host: Buffer,
  start: number,
  end: number,
  physicalOffset: number,
): string {
  const hostSize = end - start
  assert(hostSize === HOST_V4_BYTES || hostSize === HOST_V6_BYTES, 'a host has 8 or 20 bytes')
  const high = Math.floor(physicalOffset / HIGH_WORD)
  if (high !== stem.high || !equalBytes(host, start, end, stem.host)) {
    const digits = host.toString('hex', start, end).toUpperCase() + hexOfWord(high)
    stem = { host: Buffer.from(host.subarray(start, end)), high, digits }
  }
  return stem.digits + hexOfWord(physicalOffset - high * HIGH_WORD)
}

/** The eight digits of a 32-bit word. */
function hexOfWord(word: number): string {
  return String.fromCharCode(
    digitAt(word, 28),
    digitAt(word, 24),
    digitAt(word, 20),
    digitAt(word, 16),
    digitAt(word, 12),
    digitAt(word, 8),
    digitAt(word, 4),
    digitAt(word, 0),
  )
}

function digitAt(word: number, shift: number): number {
  return HEX_DIGITS[(word >>> shift) & NIBBLE_MASK]!
}

/** Content of an offset message id. */
export interface OffsetMessageId {
  /** `ip:port` of the broker that stored the message. */
  readonly storeHost: string
  /** Physical offset in that broker's commit log. */
  readonly physicalOffset: number
}

/** Decodes an offset message id in upper or lower case; undefined when `id` is not one. */
export function parseOffsetMessageId(id: string): OffsetMessageId | undefined {
  const bytes = id.length / HEX_DIGITS_PER_BYTE
  const hostSize = bytes - I64_BYTES
  if (hostSize !== HOST_V4_BYTES && hostSize !== HOST_V6_BYTES) return undefined
  if (!/^[0-9a-f]+$/i.test(id)) return undefined
  const buffer = Buffer.from(id, 'hex')
  const physicalOffset = readInt64(buffer, hostSize)
  if (physicalOffset < 0 || !Number.isSafeInteger(physicalOffset)) return undefined
  return { storeHost: formatHost(buffer, 0, hostSize), physicalOffset }
}

/** Values that make the ids of two clients differ. */
export interface UniqueMessageIdOptions {
  /** Address of this host, 4 or 16 bytes. */
  readonly address: Uint8Array
  /** Process id; its low 16 bits are used. */
  readonly pid: number
  /** Random for each client. Java uses the hash of its class loader. */
  readonly instance: number
  /** The time in ms since 1970. */
  readonly now: () => number
}

/** As in Java, ids hide steps of the clock back by less than this, in ms. */
const CLOCK_STEP_BACK_MAX_MS = 1_000_000

/** Makes unique message ids. */
export class UniqueMessageIds {
  readonly #prefix: string
  readonly #now: () => number
  #counter = 0
  /** Everything before the counter. Many ids are made in the same millisecond. */
  #stem = ''
  #stemMs = Number.NaN
  #monthStartMs = 0
  #nextMonthStartMs = 0

  constructor(options: UniqueMessageIdOptions) {
    const { address, pid, instance } = options
    assert(
      address.length === HOST_V4_BYTES - I32_BYTES || address.length === HOST_V6_BYTES - I32_BYTES,
      'an address has 4 or 16 bytes',
    )
    const prefix = Buffer.alloc(address.length + I16_BYTES + I32_BYTES)
    prefix.set(address)
    writeInt16(prefix, address.length, pid)
    writeInt32(prefix, address.length + I16_BYTES, instance)
    this.#prefix = upperHex(prefix)
    this.#now = options.now
    this.#startMonth(this.#now())
  }

  /** The next id: 32 digits, 56 when the address is IPv6. */
  next(): string {
    const nowMs = this.#now()
    if (nowMs !== this.#stemMs) this.#startMillisecond(nowMs)
    const counter = this.#counter
    this.#counter = (counter + 1) & COUNTER_MASK
    return this.#stem + HEX_OF_BYTE[counter >> BYTE_BITS]! + HEX_OF_BYTE[counter & BYTE_MASK]!
  }

  #startMillisecond(nowMs: number): void {
    if (nowMs >= this.#nextMonthStartMs) this.#startMonth(nowMs)
    let sinceMonthStartMs = nowMs - this.#monthStartMs
    if (sinceMonthStartMs < 0 && sinceMonthStartMs > -CLOCK_STEP_BACK_MAX_MS) sinceMonthStartMs = 0
    const time = Buffer.alloc(I32_BYTES)
    writeInt32(time, 0, sinceMonthStartMs)
    this.#stem = this.#prefix + upperHex(time)
    this.#stemMs = nowMs
  }

  #startMonth(nowMs: number): void {
    const now = new Date(nowMs)
    this.#monthStartMs = new Date(now.getFullYear(), now.getMonth(), 1).getTime()
    this.#nextMonthStartMs = new Date(now.getFullYear(), now.getMonth() + 1, 1).getTime()
  }
}

function upperHex(bytes: Buffer): string {
  return bytes.toString('hex').toUpperCase()
}
