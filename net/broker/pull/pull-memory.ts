/**
 * A pull as its scanner (assembly/) leaves it in linear memory. Offsets in bytes; numbers are
 * little-endian int32, and float64 where the header has 64 bits.
 */
export const PULL_QUEUE_OFFSET = 0
export const PULL_COMMIT_OFFSET = 8
export const PULL_SUSPEND_TIMEOUT = 16
export const PULL_SUB_VERSION = 24
export const PULL_QUEUE_ID = 32
export const PULL_MESSAGE_COUNT_MAX = 36
export const PULL_BYTES_MAX = 40
export const PULL_SYS_FLAG = 44
/** Group, topic, type of the filter and expression, each after its length; and their total size. */
export const PULL_NAMES_BYTES = 48
export const PULL_NAMES = 52
/** Longer ones are left to the command codec. */
export const NAMES_BYTES_MAX = 4096

/** Results of a scan, beside the number of known names. */
export const SCAN_DECLINED = -1
export const SCAN_NEW_NAMES = -2

export const CODE_PULL = 11
export const CODE_LITE_PULL = 361
/** `maxMsgBytes` of a request without that field: an int's largest value. */
export const MAX_MSG_BYTES_UNSET = 0x7fff_ffff
