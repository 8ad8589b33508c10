/**
 * The memory that the codec (assembly/) shares with JavaScript. Offsets in bytes from its start;
 * numbers are little-endian. Each region has room behind it for vector code to overrun it.
 */
import { KIB, MIB } from '../../../engine/base/units.ts'
import { MESSAGE_COUNT_MAX, PROPERTY_COUNT_MAX } from '../protocol/send-limits.ts'

/** The properties that stand for fields of a `Message`. A name's first value in the `NameTable`. */
export const FIELD_TAG = 0
export const FIELD_KEYS = 1
export const FIELD_ID = 2
export const FIELD_BORN_HOST = 3
export const FIELD_GROUP = 4
export const FIELD_TRACE = 5
export const FIELD_PRIORITY = 6
export const FIELD_TRANSACTION = 7
export const FIELD_ORIGIN_TOPIC = 8
export const FIELD_ORIGIN_ID = 9
export const FIELD_DELIVERY_TIME = 10
export const FIELD_BORN_TIME = 11
export const FIELD_PRODUCER_GROUP = 12
export const FIELD_RECOVERY_TIME = 13
export const FIELD_LITE_TOPIC = 14
/** Any of the other ways to ask for a delay. */
export const FIELD_DELAY = 15
/** Any other name that the broker knows. */
export const FIELD_OTHER = 16
export const FIELD_COUNT = 17

/** The row of a scanned message. Its ranges are a position and an end. */
export const ROW_ID = 0
export const ROW_GROUP = 8
export const ROW_PROPERTIES = 16
export const ROW_BODY = 24
export const ROW_TYPE = 32
export const ROW_PRIORITY = 36
/** Doubles. Without a delivery time, that is NaN. */
export const ROW_BORN_MS = 40
export const ROW_DELIVERY_MS = 48
export const ROW_BYTES = 56

/** The limits beyond which the codec declines. */
export const KEY_COUNT_MAX = 256
export const TEXT_BYTES_MAX = 4 * KIB
export const REQUEST_BYTES_MAX = MIB
export const SENT_PROPERTIES_BYTES_MAX = 512 * KIB
export const RECORD_BYTES_MAX = 256 * KIB

const GAP = KIB
export const RANGE_BYTES = 8

/** For each field, the length and the bytes with which its property begins. */
export const PROPERTY_STARTS = 0
export const PROPERTY_START_BYTES = 64
export const MD5_SINES = PROPERTY_STARTS + FIELD_COUNT * PROPERTY_START_BYTES
export const MD5_TAIL = MD5_SINES + GAP

/** Sends. The ranges of the request's topic and namespace, and the topic within that. */
export const SENT_TOPIC = MD5_TAIL + GAP
export const SENT_NAMESPACE = SENT_TOPIC + RANGE_BYTES
export const FULL_TOPIC = SENT_NAMESPACE + RANGE_BYTES
export const NAME_HASHES = FULL_TOPIC + TEXT_BYTES_MAX + GAP
export const KEYS = NAME_HASHES + PROPERTY_COUNT_MAX * RANGE_BYTES
export const ROWS = KEYS + KEY_COUNT_MAX * RANGE_BYTES
export const REQUEST = ROWS + MESSAGE_COUNT_MAX * ROW_BYTES
export const SENT_PROPERTIES = REQUEST + REQUEST_BYTES_MAX + GAP

/** Deliveries. The values of a record's fields, and the texts that it does not have. */
export const FIELD_VALUES = SENT_PROPERTIES + SENT_PROPERTIES_BYTES_MAX + GAP
export const CHECKSUM = FIELD_VALUES + FIELD_COUNT * RANGE_BYTES
export const TOPIC_NAME = CHECKSUM + GAP
export const NAMESPACE = TOPIC_NAME + TEXT_BYTES_MAX + GAP
export const RECEIPT_HANDLE_TEXT = NAMESPACE + TEXT_BYTES_MAX + GAP
export const RECORD = RECEIPT_HANDLE_TEXT + TEXT_BYTES_MAX + GAP
export const OUTPUT = RECORD + RECORD_BYTES_MAX + GAP
/** As fields, properties take at most twice their bytes, which are at most 32 KiB. */
export const CODEC_BYTES = OUTPUT + 2 * RECORD_BYTES_MAX
