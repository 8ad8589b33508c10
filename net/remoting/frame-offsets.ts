/**
 * The constants of frame-format.ts and header-binary.ts. Code in `assembly` folders imports them
 * too, so this file has nothing else.
 */
import { I8_BYTES, I16_BYTES, I32_BYTES } from '../../engine/base/units.ts'

export const LENGTH_WORD_AT = 0
export const HEADER_WORD_AT = LENGTH_WORD_AT + I32_BYTES
export const HEADER_AT = HEADER_WORD_AT + I32_BYTES

/** Bytes before the header: the length word and the header word. */
export const FRAME_PREFIX_BYTES = HEADER_AT
/** The least value of the length word: the header word alone. */
export const LENGTH_WORD_MIN = I32_BYTES

/** Encodings of the header, as the byte in the header word (Java: SerializeType). */
export const SERIALIZE_TYPE_JSON = 0
export const SERIALIZE_TYPE_ROCKETMQ = 1

export const SERIALIZE_TYPE_SHIFT = 24
export const HEADER_LENGTH_MASK = 0xff_ffff

/** Bits of a header's `flag` (Java: RemotingCommand.RPC_TYPE, RPC_ONEWAY). */
export const FLAG_RESPONSE = 1 << 0
export const FLAG_ONEWAY = 1 << 1

/** Offsets in a binary header. */
export const CODE_AT = 0
export const LANGUAGE_AT = CODE_AT + I16_BYTES
export const VERSION_AT = LANGUAGE_AT + I8_BYTES
export const OPAQUE_AT = VERSION_AT + I16_BYTES
export const FLAG_AT = OPAQUE_AT + I32_BYTES
export const REMARK_LENGTH_AT = FLAG_AT + I32_BYTES
export const REMARK_AT = REMARK_LENGTH_AT + I32_BYTES

/** Bytes of a binary header without remark and ext fields. */
export const BINARY_HEADER_BYTES_MIN = REMARK_AT + I32_BYTES
