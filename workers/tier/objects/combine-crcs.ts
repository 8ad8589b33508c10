/** zlib's `crc32_combine`, which Node does not expose. In its polynomials, the top bit is x^0. */

const POLYNOMIAL = 0xed_b8_83_20
const X_POWER_0 = 0x80_00_00_00
const X_POWER_8 = X_POWER_0 >>> 8

/** The CRC-32 of two consecutive parts, without reading them again. */
export function combineCrcs(first: number, second: number, secondBytes: number): number {
  let shifted = first
  let power = X_POWER_8
  for (let rest = secondBytes; rest > 0; rest = Math.floor(rest / 2)) {
    if (rest % 2 === 1) shifted = multiply(shifted, power)
    power = multiply(power, power)
  }
  return (shifted ^ second) >>> 0
}

function multiply(left: number, right: number): number {
  let product = 0
  let term = right
  for (let bit = X_POWER_0; bit !== 0; bit >>>= 1) {
    if ((left & bit) !== 0) product ^= term
    term = (term & 1) === 0 ? term >>> 1 : (term >>> 1) ^ POLYNOMIAL
  }
  return product
}
