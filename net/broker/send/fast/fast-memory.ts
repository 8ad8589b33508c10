/**
 * The memory that the fast path shares with its WebAssembly code (assembly/). Offsets in bytes;
 * numbers are little-endian int32, and float64 where they are offsets of the log or times.
 */

/** Arguments of a call. The code moves the two cursors. */
export const CALL_RECORD_AT = 0
export const CALL_RECORD_LIMIT = 4
export const CALL_RESPONSE_AT = 8
export const CALL_RESPONSE_LIMIT = 12
/** Physical offset of the memory's first byte, if the log lay there. */
export const CALL_LOG_SHIFT = 16
export const CALL_STORE_TIMESTAMP = 24
/** Longest delay of a scheduled message in ms; negative when they are not accepted. */
export const CALL_DELAY_MAX = 32
export const CALL_BODY_BYTES_MAX = 40
/** 1 when sends wait for a flush or a replica, unless they ask not to. */
export const CALL_MAY_WAIT = 44
/** Born host, store time and store host, as in a record. The code writes them. */
export const CALL_HOSTS = 56

/** Results of a call. A batch is one send. */
export const CALL_SEND_COUNT = 104
export const CALL_MESSAGE_COUNT = 108
export const CALL_TOUCH_COUNT = 112
export const CALL_NOTE_COUNT = 116
/** 1 when the sends of the call wait. All do, or none. */
export const CALL_WAITS = 120
/** Why it ended, as a `STOP_…`, and the topic and number that it did not know. */
export const CALL_STOP = 124
export const CALL_WANTED_AT = 128
export const CALL_WANTED_LENGTH = 132
export const CALL_WANTED_NUMBER = 136

/** Position of the table of names with a rate limit; 0 while there are none. */
export const LIMITED_NAMES = 140
/** The items of a name in that table. Each is the position of a meter. */
export const LIMITED_TOPIC = 0
export const LIMITED_GROUP = 1
export const LIMITED_USER = 2
/** Position of the first meter that the call has used, or 0. */
export const USED_METERS = 1020
/** What a limit allows without a debt, as float64, and how much of that the call has used. */
export const METER_MESSAGES_MAX = 0
export const METER_BYTES_MAX = 8
export const METER_USED_MESSAGES = 16
export const METER_USED_BYTES = 20
export const METER_NEXT_USED = 24
export const METER_BYTES = 32

/** No more requests, or one for the slow path. */
export const STOP_END = 0
/** The next request may fit into another call. */
export const STOP_FULL = 1
export const STOP_UNKNOWN_QUEUE = 2
export const STOP_UNKNOWN_HOOK = 3

/** The number of the queue of each `HOOK_…`; -1 for an unknown one. */
export const HOOK_QUEUES = 144
export const HOOK_NONE = -1
export const HOOK_TIMER = 0
export const HOOK_HALF = 1
/** The first delay level. The others follow. */
export const HOOK_DELAY = 2
export const HOOK_COUNT = 64

/** Position and length of each constant text. */
export const TEXTS = 400
export const TEXT_BYTES = 8
/** The broker's properties, and the names of those that hooks add, with their separator. */
export const TEXT_STAMP = 0
export const TEXT_REAL_TOPIC = 1
export const TEXT_REAL_QUEUE_ID = 2
export const TEXT_TRANSACTION_ID = 3
export const TEXT_DELIVER_MS = 4
export const TEXT_OUT_MS = 5
/** The topics of the hooks, in the order of `HOOK_…`. */
export const TEXT_HOOK_TOPICS = 6
/** The first half of a message id. */
export const TEXT_HOST = 9
/** The parts of a recall handle before and after the topic. */
export const TEXT_HANDLE_VERSION = 10
export const TEXT_HANDLE_BROKER = 11
/** As in a record. */
export const TEXT_STORE_HOST = 12
/** The `PART_…` of a response in JSON, then those of a binary one. */
export const TEXT_RESPONSES = 13
/** What stands before each value of a response, and at its end. */
export const PART_MESSAGE_ID = 0
export const PART_QUEUE_ID = 1
export const PART_QUEUE_OFFSET = 2
export const PART_TRANSACTION_ID = 3
export const PART_RECALL_HANDLE = 4
export const PART_OPAQUE = 5
export const PART_END = 6
export const PART_COUNT = 7

/** Start of the name, start and end of the value of each `PROPERTY_…` in the last scan. */
export const PROPERTIES = 640
export const PROPERTY_BYTES = 12
export const PROPERTY_UNIQUE_KEY = 0
export const PROPERTY_WAIT = 1
export const PROPERTY_DELAY_LEVEL = 2
export const PROPERTY_DELAY_SECONDS = 3
export const PROPERTY_DELAY_MS = 4
export const PROPERTY_DELIVER_MS = 5
export const PROPERTY_TRANSACTION = 6
export const PROPERTY_GROUP = 7
export const PROPERTY_IMMUNITY = 8
export const PROPERTY_PRIORITY = 9
export const PROPERTY_SHARDING_KEY = 10
/** Any that a broker has added to a message which an application sends on. It is removed. */
export const PROPERTY_STAMP = 11
/** Any that a hook would replace. */
export const PROPERTY_REDIRECTED = 12
/** Any that only the slow path handles. */
export const PROPERTY_UNUSUAL = 13
export const PROPERTY_LITE_TOPIC = 14

/** Longer unique keys and constant texts are left to the slow path. */
export const KEY_BYTES_MAX = 256
export const CONSTANTS_BYTES_MAX = 2048
/** Upper bound of what hooks or a lite topic add to a record, and of a response with one id. */
export const ADDED_BYTES_MAX = 1024
export const RESPONSE_BYTES_MAX = 6144
/** Room for the host of a connection. */
export const BORN_HOST = 992
/** Room to put a recall handle together. */
export const HANDLE = 1024

/** A queue that got messages in the call. */
export const TOUCHES = 4096
export const TOUCH_QUEUE = 0
export const TOUCH_SEND_COUNT = 4
export const TOUCH_MESSAGE_COUNT = 8
export const TOUCH_BYTE_COUNT = 12
export const TOUCH_NEXT_OFFSET = 16
/** End of its last record in the memory. */
export const TOUCH_RECORD_END = 24
export const TOUCH_BYTES = 32
export const TOUCH_COUNT_MAX = 1024

/** A message that a hook or a waiting consumer has to know of. */
export const NOTES = TOUCHES + TOUCH_COUNT_MAX * TOUCH_BYTES
export const NOTE_QUEUE = 0
export const NOTE_HOOK = 4
export const NOTE_QUEUE_OFFSET = 8
export const NOTE_RECORD_AT = 16
export const NOTE_RECORD_BYTES = 20
/** See `FastPut`. */
export const NOTE_NAME_AT = 24
export const NOTE_NAME_LENGTH = 28
export const NOTE_TIME = 32
export const NOTE_BYTES = 40
export const NOTE_COUNT_MAX = 8192

/** The queues that messages were sent to, by their numbers. */
export const QUEUES = NOTES + NOTE_COUNT_MAX * NOTE_BYTES
export const QUEUE_NEXT_OFFSET = 0
/** 1 while consumers wait for its next messages. */
export const QUEUE_IS_FOLLOWED = 8
/** Position of its touch during a call, else 0. */
export const QUEUE_TOUCH = 12
export const QUEUE_BYTES = 16
export const QUEUE_COUNT_MAX = 0x1_0000

export const STATE_BYTES = QUEUES + QUEUE_COUNT_MAX * QUEUE_BYTES

/**
 * The first value of a topic in its table has the bits that it adds to `sysFlag`, and this one. The
 * second is the queue of the highest priority.
 */
export const TOPIC_KEEPS_BATCHES = 0x1_0000

/** The request codes of the fast path. */
export const CODE_SEND_LONG_NAMES = 10
export const CODE_END_TRANSACTION = 37
export const CODE_SEND = 310
export const CODE_SEND_BATCH = 320
