import { networkInterfaces } from 'node:os'
import { pid } from 'node:process'

const HEXADECIMAL_DIGITS = Buffer.from('0123456789ABCDEF', 'latin1')
const NIBBLE_MASK = 0xf
const ADDRESS_BYTES = 4
const PID_DIGITS = 4
const LOADER_DIGITS = 8
const TIME_DIGITS = 8
const COUNTER_DIGITS = 4
const PREFIX_DIGITS = 2 * ADDRESS_BYTES + PID_DIGITS + LOADER_DIGITS

/** Length of the part of a unique key that follows its prefix. */
export const UNIQUE_KEY_CHANGING_BYTES = TIME_DIGITS + COUNTER_DIGITS

/**
 * Unique message keys as the Java client makes them (MessageClientIDSetter), in hexadecimal:
 *
 *   C0A80102 1F90 14DAD5DC 0A3B5C7D 0001
 *   address  pid  loader   time     counter      time: ms since the start of the month
 */
export class UniqueKeys {
  /** The part that never changes. */
  readonly prefix: string
  readonly #monthStartMs: number
  #counter = 0

  /** @param loader a number for each generator in this process (Java: hash of the class loader) */
  constructor(nowMs: number, loader: number) {
    const prefix = Buffer.alloc(PREFIX_DIGITS)
    const [first = 127, second = 0, third = 0, fourth = 1] = ownAddress()
    const address = (first << 24) | (second << 16) | (third << 8) | fourth
    writeHexadecimal(prefix, 0, 2 * ADDRESS_BYTES, address)
    writeHexadecimal(prefix, 2 * ADDRESS_BYTES, PID_DIGITS, pid)
    writeHexadecimal(prefix, 2 * ADDRESS_BYTES + PID_DIGITS, LOADER_DIGITS, loader)
    this.prefix = prefix.toString('latin1')
    const now = new Date(nowMs)
    this.#monthStartMs = new Date(now.getFullYear(), now.getMonth()).getTime()
  }

  /** Writes the part after the prefix at `at`, which makes the key a new one. */
  writeNext(target: Buffer, at: number, nowMs: number): void {
    writeHexadecimal(target, at, TIME_DIGITS, nowMs - this.#monthStartMs)
    writeHexadecimal(target, at + TIME_DIGITS, COUNTER_DIGITS, this.#counter)
    this.#counter += 1
  }
}

/** Writes the low bits of `value` as `digitCount` (at most 8) upper-case digits. */
function writeHexadecimal(target: Buffer, at: number, digitCount: number, value: number): void {
  let rest = value
  for (let index = at + digitCount - 1; index >= at; index--) {
    target[index] = HEXADECIMAL_DIGITS[rest & NIBBLE_MASK]!
    rest >>>= 4
  }
}

/** The first IPv4 address that is not loopback. */
function ownAddress(): number[] {
  const addresses = Object.values(networkInterfaces()).flatMap((list) => list ?? [])
  const own = addresses.find(({ family, internal }) => family === 'IPv4' && !internal)
  return own === undefined ? [] : own.address.split('.').map(Number)
}
