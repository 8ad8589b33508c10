/**
 * The binary header, big endian (Java: RocketMQSerializable):
 *
 *    0      2          3         5        9      13              17 + r
 *   +------+----------+---------+--------+------+--------+------+--------+------------+
 *   | code | language | version | opaque | flag | remark |remark| fields | ext fields |
 *   |      |          |         |        |      | length |  r   | length |            |
 *   +------+----------+---------+--------+------+--------+------+--------+------------+
 *     int16   int8      int16     int32    int32  int32    UTF-8  int32
 *
 * An ext field is an int16 name length, the name in UTF-8, an int32 value length and the value in
 * UTF-8. Java cuts a larger code to 16 bits, which is another code; here that is an error.
 */
import { I16_BYTES, I32_BYTES } from '../../engine/base/units.ts'
import { RemotingError } from './errors.ts'
import {
  BINARY_HEADER_BYTES_MIN,
  CODE_AT,
  FLAG_AT,
  LANGUAGE_AT,
  OPAQUE_AT,
  REMARK_AT,
  REMARK_LENGTH_AT,
  VERSION_AT,
} from './frame-offsets.ts'
import { languageCode } from './language-code.ts'
import type { RemotingCommand } from './remoting-command.ts'

/** Largest code that the binary header carries. */
export const CODE_MAX = 0x7fff
const NAME_BYTES_MAX = 0x7fff

/**
 * The header of `command` as bytes.
 * @throws {RemotingError} `REMOTING_HEADER_INVALID` when a field is too large for the encoding
 */
export function encodeHeaderBinary(command: RemotingCommand): Buffer {
  const remark = command.remark ?? ''
  const remarkBytes = Buffer.byteLength(remark)
  const fieldsBytes = sizeOfExtFields(command.extFields)
  const buffer = Buffer.allocUnsafe(BINARY_HEADER_BYTES_MIN + remarkBytes + fieldsBytes)
  if (command.code > CODE_MAX) throw invalid(`code ${command.code} does not fit in 16 bits`)
  buffer.writeInt16BE(command.code, CODE_AT)
  buffer.writeInt8(languageCode(command.language), LANGUAGE_AT)
  buffer.writeInt16BE(command.version, VERSION_AT)
  buffer.writeInt32BE(command.opaque, OPAQUE_AT)
  buffer.writeInt32BE(command.flag, FLAG_AT)
  buffer.writeInt32BE(remarkBytes, REMARK_LENGTH_AT)
  let at = REMARK_AT + buffer.write(remark, REMARK_AT)
  at = buffer.writeInt32BE(fieldsBytes, at)
  for (const [name, value] of command.extFields) {
    at = buffer.writeInt16BE(Buffer.byteLength(name), at)
    at += buffer.write(name, at)
    at = buffer.writeInt32BE(Buffer.byteLength(value), at)
    at += buffer.write(value, at)
  }
  return buffer
}

function sizeOfExtFields(extFields: Map<string, string>): number {
  let bytes = 0
  for (const [name, value] of extFields) {
    const nameBytes = Buffer.byteLength(name)
    if (nameBytes > NAME_BYTES_MAX) throw invalid(`a field's name has ${nameBytes} bytes`)
    bytes += I16_BYTES + nameBytes + I32_BYTES + Buffer.byteLength(value)
  }
  return bytes
}

function invalid(why: string): RemotingError {
  return new RemotingError('REMOTING_HEADER_INVALID', `a binary header cannot be written: ${why}`)
}
