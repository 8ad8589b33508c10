/** The functions of LinearMemory. */
import { crc } from './crc.ts'
import { addName } from './names.ts'

export { addName, crc }

/** @returns the end of the copy */
export function copy(to: usize, from: usize, length: usize): usize {
  memory.copy(to, from, length)
  return to + length
}
