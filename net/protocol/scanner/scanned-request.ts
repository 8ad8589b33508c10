/**
 * A request as the scanner (assembly/) leaves it in linear memory. Offsets in bytes; numbers are
 * little-endian.
 *
 *     | frame's end, body, … | field number of each known name | fields | texts |
 *
 * The names and values of the fields lie in the texts, as valid UTF-8 without escapes.
 */
import { KIB } from '../../../engine/base/units.ts'

export const REQUEST_FRAME_END = 0
export const REQUEST_BODY = 4
export const REQUEST_SERIALIZE_TYPE = 8
export const REQUEST_CODE = 12
export const REQUEST_FLAG = 16
export const REQUEST_OPAQUE = 20
export const REQUEST_FIELD_COUNT = 24
/** Only validated. */
export const REQUEST_VERSION = 28
/** Length of the texts in use. */
export const REQUEST_TEXTS_BYTES = 32
/** Only a network thread sets these: the body's checksum, and the `SigningKey` that fits. */
export const REQUEST_BODY_CRC = 36
export const REQUEST_KEY = 40
export const CRC_UNKNOWN = -1
export const KEY_UNKNOWN = 0
/** A byte for each `FIELD_…`: the number of that field, or 0 when it is missing. */
export const REQUEST_NUMBERS = 48
export const NUMBERS_BYTES = 48
/** Field 0 is empty. The others are in the order of the header; unknown names may repeat. */
export const REQUEST_FIELDS = 96
export const FIELD_COUNT_MAX = 32
export const REQUEST_TEXTS = 640
/** Longer headers are declined. */
export const SCANNED_BYTES_MAX = 64 * KIB
/** With room to overrun the texts. It also keeps the requests apart in the processor's cache. */
export const REQUEST_BYTES = REQUEST_TEXTS + SCANNED_BYTES_MAX + 384
/** Number of requests that can be in memory at once: their signatures are checked together. */
export const REQUEST_COUNT = 4

/** A field: position and length of its name and of its value. */
export const NAME_AT = 0
export const NAME_LENGTH = 4
export const VALUE_AT = 8
export const VALUE_LENGTH = 12
export const FIELD_BYTES = 16

/** Fields of a send with one-letter names, from `a` on. */
export const FIELD_GROUP = 0
export const FIELD_TOPIC = 1
export const FIELD_DEFAULT_TOPIC = 2
export const FIELD_DEFAULT_QUEUE_COUNT = 3
export const FIELD_QUEUE_ID = 4
export const FIELD_SYS_FLAG = 5
export const FIELD_BORN_TIMESTAMP = 6
export const FIELD_FLAG = 7
export const FIELD_PROPERTIES = 8
export const FIELD_RECONSUME_TIMES = 9
export const FIELD_MAX_RECONSUME_TIMES = 11
export const FIELD_BATCH = 12
/** Added to the above for the same fields with their long names. */
export const LONG_NAMES = 14
export const FIELD_ACCESS_KEY = 28
export const FIELD_SIGNATURE = 29
export const FIELD_UNSIGNED_BEFORE = 30
export const FIELD_CONSUMER_GROUP = 31
/** Of END_TRANSACTION. */
export const FIELD_HALF_QUEUE_OFFSET = 32
export const FIELD_HALF_PHYSICAL_OFFSET = 33
export const FIELD_DECISION = 34
export const FIELD_MESSAGE_ID = 35
/** Of pulls, which also have the long names of topic, queue id and `sysFlag`. */
export const FIELD_QUEUE_OFFSET = 36
export const FIELD_MAX_MESSAGES = 37
export const FIELD_MAX_BYTES = 38
export const FIELD_COMMIT_OFFSET = 39
export const FIELD_SUSPEND_TIMEOUT = 40
export const FIELD_SUB_VERSION = 41
export const FIELD_EXPRESSION = 42
export const FIELD_EXPRESSION_TYPE = 43
export const FIELD_REQUEST_SOURCE = 44
export const FIELD_PROXIED_CLIENT = 45
export const FIELD_LITE_TOPIC = 46
