/** The constants of batch-format.ts, which code in `assembly` folders imports too. */
import { I16_BYTES, I32_BYTES } from '../base/units.ts'

export const BATCH_SIZE_AT = 0
export const BATCH_MAGIC_AT = BATCH_SIZE_AT + I32_BYTES
export const BATCH_BODY_CRC_AT = BATCH_MAGIC_AT + I32_BYTES
export const BATCH_FLAG_AT = BATCH_BODY_CRC_AT + I32_BYTES
export const BATCH_BODY_LENGTH_AT = BATCH_FLAG_AT + I32_BYTES
export const BATCH_BODY_AT = BATCH_BODY_LENGTH_AT + I32_BYTES
/** Size in bytes of a message in a batch that has neither body nor properties. */
export const BATCH_MESSAGE_MIN_BYTES = BATCH_BODY_AT + I16_BYTES
