/** Escapes in JSON texts, on bytes. */

const LOWER_U = 0x75
const UNICODE_DIGIT_COUNT = 4

const IS_HEX_DIGIT = tableOf('0123456789abcdefABCDEF')
const IS_SIMPLE_ESCAPE = tableOf('"\\/bfnrt')

/** Length of the escape at `at`, where a backslash stands; 0 when JSON has no such escape. */
export function escapeBytes(buffer: Uint8Array, at: number, end: number): number {
  if (at + 1 >= end) return 0
  const code = buffer[at + 1]!
  if (code !== LOWER_U) return IS_SIMPLE_ESCAPE[code] === 1 ? 2 : 0
  const digitsEnd = at + 2 + UNICODE_DIGIT_COUNT
  if (digitsEnd > end) return 0
  for (let digit = at + 2; digit < digitsEnd; digit += 1) {
    if (IS_HEX_DIGIT[buffer[digit]!] === 0) return 0
  }
  return digitsEnd - at
}

/** 1 for the code of each character. */
function tableOf(characters: string): Uint8Array {
  const table = new Uint8Array(256)
  for (const code of Buffer.from(characters)) table[code] = 1
  return table
}
