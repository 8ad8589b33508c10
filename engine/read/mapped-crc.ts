/**
 * Checksums of bodies in a mapping. They are fastest in linear memory, and `memcpy` brings them
 * there: V8 copies shared memory word by word, and makes views of it slowly.
 */
import { assert } from '../base/assert.ts'
import { KIB } from '../base/units.ts'
import { fileAccess } from '../file/file-access.ts'
import { libc } from '../file/libc.ts'
import { sentAddress } from '../file/send-ranges.ts'
import { ChecksumBuffer } from '../simd/checksum-buffer.ts'
import { bodyCrcOf } from '../simd/crc.ts'

/** A shorter body is not worth the copy. */
const COPIED_BYTES_MIN = 640
export const COPIED_BYTES_MAX = 64 * KIB
let copy: ChecksumBuffer | undefined

/** Like {@link bodyCrcOf}. */
export function mappedBodyCrc(buffer: Buffer, start: number, end: number): number {
  const lengthBytes = end - start
  if (lengthBytes < COPIED_BYTES_MIN || lengthBytes > COPIED_BYTES_MAX) {
    return bodyCrcOf(buffer, start, end)
  }
  return copyOfMapped(buffer, start, end).bodyCrc(0, lengthBytes)
}

/** Has up to {@link COPIED_BYTES_MAX} of a buffer at its start, until this file's next call. */
export function copyOfMapped(buffer: Buffer, start: number, end: number): ChecksumBuffer {
  const lengthBytes = end - start
  assert(start >= 0 && end <= buffer.length, 'a part of the buffer')
  assert(lengthBytes >= 0 && lengthBytes <= COPIED_BYTES_MAX, 'room for the copy')
  copy ??= new ChecksumBuffer(COPIED_BYTES_MAX)
  if (fileAccess() === 'portable') copy.copyFrom(buffer, start, end, 0)
  else libc().memcpy(sentAddress(copy.bytes), sentAddress(buffer) + start, lengthBytes)
  return copy
}
