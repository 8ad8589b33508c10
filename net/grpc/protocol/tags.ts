/**
 * The tags and values of the protobuf messages that scanners and writers share, see wire.ts.
 * Code in an `assembly` folder imports them too, so this file has only numbers.
 */
export const VARINT = 0
export const I64 = 1
export const LEN = 2
export const I32 = 5

/** Of `SendMessageRequest`. */
export const MESSAGE = (1 << 3) | LEN

/** Of `Message`. */
export const TOPIC = (1 << 3) | LEN
export const USER_PROPERTY = (2 << 3) | LEN
export const SYSTEM_PROPERTIES = (3 << 3) | LEN
export const BODY = (4 << 3) | LEN

/** Of `SystemProperties`. */
export const TAG = (1 << 3) | LEN
export const KEY = (2 << 3) | LEN
export const MESSAGE_ID = (3 << 3) | LEN
export const BODY_DIGEST = (4 << 3) | LEN
export const BODY_ENCODING = (5 << 3) | VARINT
export const MESSAGE_TYPE = (6 << 3) | VARINT
export const BORN_TIMESTAMP = (7 << 3) | LEN
export const BORN_HOST = (8 << 3) | LEN
export const STORE_TIMESTAMP = (9 << 3) | LEN
export const STORE_HOST = (10 << 3) | LEN
export const DELIVERY_TIMESTAMP = (11 << 3) | LEN
export const RECEIPT_HANDLE = (12 << 3) | LEN
export const QUEUE_ID = (13 << 3) | VARINT
export const QUEUE_OFFSET = (14 << 3) | VARINT
export const INVISIBLE_DURATION = (15 << 3) | LEN
export const DELIVERY_ATTEMPT = (16 << 3) | VARINT
export const MESSAGE_GROUP = (17 << 3) | LEN
export const TRACE_CONTEXT = (18 << 3) | LEN
export const RECOVERY_DURATION = (19 << 3) | LEN
export const DEAD_LETTER_QUEUE = (20 << 3) | LEN
export const LITE_TOPIC = (21 << 3) | LEN
export const PRIORITY = (22 << 3) | VARINT

/** Of an entry of the user properties. */
export const PROPERTY_NAME = (1 << 3) | LEN
export const PROPERTY_VALUE = (2 << 3) | LEN

export const RESOURCE_NAMESPACE = (1 << 3) | LEN
export const RESOURCE_NAME = (2 << 3) | LEN

/** Of `Timestamp` and `Duration`. */
export const TIME_SECONDS = (1 << 3) | VARINT
export const TIME_NANOS = (2 << 3) | VARINT
/** The end of the year 9999. Java's and Python's clients throw for a later timestamp. */
export const TIMESTAMP_MS_MAX = 253_402_300_799_999

export const DIGEST_TYPE = (1 << 3) | VARINT
export const DIGEST_CHECKSUM = (2 << 3) | LEN
export const DIGEST_MD5 = 2

/** Of `DeadLetterQueue`. */
export const ORIGIN_TOPIC = (1 << 3) | LEN
export const ORIGIN_MESSAGE_ID = (2 << 3) | LEN

export const TYPE_NORMAL = 1
export const TYPE_FIFO = 2
export const TYPE_DELAY = 3
export const TYPE_TRANSACTION = 4
export const TYPE_LITE = 5
export const TYPE_PRIORITY = 6

export const ENCODING_IDENTITY = 1
export const ENCODING_GZIP = 2
