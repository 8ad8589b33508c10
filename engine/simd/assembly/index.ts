/** The functions of LinearMemory. */
import { crc, crc32 } from './crc.ts'
import { addName } from './names.ts'

export { addName, crc, crc32 }

/** @returns the end of the copy */
export function copy(to: usize, from: usize, length: usize): usize {
  memory.copy(to, from, length)
  return to + length
}
