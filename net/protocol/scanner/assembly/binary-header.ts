/** The binary header, see header-binary.ts. */
import { I16_BYTES, I32_BYTES } from '../../../../engine/base/units.ts'
import { read16, read32 } from '../../../../engine/simd/assembly/bytes.ts'
import { isUtf8 } from '../../../../engine/simd/assembly/utf8.ts'
import {
  BINARY_HEADER_BYTES_MIN,
  CODE_AT,
  FLAG_AT,
  OPAQUE_AT,
  REMARK_AT,
  REMARK_LENGTH_AT,
} from '../../../remoting/frame-offsets.ts'
import { REQUEST_CODE, REQUEST_FLAG, REQUEST_OPAQUE } from '../scanned-request.ts'
import { addField } from './fields.ts'

/** Reads the header `[header, end)`, which lies in the texts of the request. */
export function readBinaryHeader(request: usize, header: usize, end: usize): bool {
  if (end - header < <usize>BINARY_HEADER_BYTES_MIN) return false
  store<i32>(request, read16(header + CODE_AT), REQUEST_CODE)
  store<i32>(request, read32(header + FLAG_AT), REQUEST_FLAG)
  store<i32>(request, read32(header + OPAQUE_AT), REQUEST_OPAQUE)
  // Lengths are compared without a sign, so a negative one is too long.
  const remarkBytes = <usize>read32(header + REMARK_LENGTH_AT)
  if (remarkBytes > end - header - BINARY_HEADER_BYTES_MIN) return false
  let at = header + REMARK_AT + remarkBytes + I32_BYTES
  if (<usize>read32(at - I32_BYTES) !== end - at) return false
  while (at < end) {
    if (end - at < <usize>(I16_BYTES + I32_BYTES)) return false
    const name = at + I16_BYTES
    const nameBytes = <usize>read16(at)
    if (nameBytes > end - name - I32_BYTES) return false
    const value = name + nameBytes + I32_BYTES
    const valueBytes = <usize>read32(name + nameBytes)
    if (valueBytes > end - value) return false
    at = value + valueBytes
    if (!inline.always(isUtf8(value, at))) return false
    if (!inline.always(addField(request, name, name + nameBytes, value, at))) return false
  }
  return true
}
