/** Writes the hosts of a record as text, like `formatHost`. */
import { read16, read32, writeDecimal } from '../../../../engine/simd/assembly/bytes.ts'

const DOT: u8 = 0x2e
const COLON: u8 = 0x3a
const OPENING_BRACKET: u8 = 0x5b
const CLOSING_BRACKET: u8 = 0x5d
const DIGIT_0 = 0x30
const LETTER_A = 0x61
const V6_BYTES: usize = 16

/** @returns the end of the text */
export function writeHost(to: usize, host: usize, isV6: bool): usize {
  to = isV6 ? writeAddressV6(to, host) : writeAddressV4(to, host)
  store<u8>(to, COLON)
  return writeDecimal(to + 1, read32(host + (isV6 ? V6_BYTES : 4)))
}

function writeAddressV4(to: usize, address: usize): usize {
  for (let at = address; at < address + 4; at += 1) {
    to = writeDecimal(to, load<u8>(at))
    store<u8>(to++, DOT)
  }
  return to - 1
}

/** Leaves out the first of the longest runs of two or more zero groups (RFC 5952). */
function writeAddressV6(to: usize, address: usize): usize {
  const end = address + V6_BYTES
  let gapStart = end
  let gapBytes: usize = 2
  for (let at = address, runStart = address; at < end; at += 2) {
    if (read16(at) !== 0) runStart = at + 2
    if (at + 2 - runStart <= gapBytes) continue
    gapStart = runStart
    gapBytes = at + 2 - runStart
  }
  store<u8>(to++, OPENING_BRACKET)
  if (gapStart === address) store<u8>(to++, COLON)
  for (let at = address; at < end;) {
    const isGap = at === gapStart
    if (!isGap) to = writeGroup(to, read16(at) & 0xffff)
    at += isGap ? gapBytes : 2
    if (isGap || at < end) store<u8>(to++, COLON)
  }
  store<u8>(to, CLOSING_BRACKET)
  return to + 1
}

function writeGroup(to: usize, group: i32): usize {
  for (let shift = (31 - clz(group | 1)) & ~3; shift >= 0; shift -= 4) {
    const digit = (group >> shift) & 0xf
    store<u8>(to++, digit < 10 ? DIGIT_0 + digit : LETTER_A + digit - 10)
  }
  return to
}
