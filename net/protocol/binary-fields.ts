/** Parts of binary headers for the builders of hot responses. */
import { I16_BYTES, I32_BYTES } from '../../engine/base/units.ts'
import { writeDecimal } from '../remoting/decimal.ts'

/** Writes `bytes` at `at`; returns the position after them. */
export function writeBytes(buffer: Buffer, at: number, bytes: Uint8Array): number {
  buffer.set(bytes, at)
  return at + bytes.length
}

/** Writes an ext field with a number as its value; returns the position after it.
 *  @param name from {@link nameBytes} */
export function writeNumberField(
  buffer: Buffer,
  at: number,
  name: Uint8Array,
  value: number,
): number {
  const lengthAt = writeBytes(buffer, at, name)
  const end = writeDecimal(buffer, lengthAt + I32_BYTES, value)
  buffer.writeInt32BE(end - lengthAt - I32_BYTES, lengthAt)
  return end
}

/** The name of an ext field, after its length. */
export function nameBytes(name: string): Buffer {
  const bytes = Buffer.alloc(I16_BYTES + name.length)
  bytes.writeInt16BE(name.length)
  bytes.write(name, I16_BYTES)
  return bytes
}
