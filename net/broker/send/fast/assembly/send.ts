/** The send that is being stored. Its rules are those of `SendAppender`. */
import { I64_BYTES } from '../../../../../engine/base/units.ts'
import { setHead, setHosts } from '../../../../../engine/format/assembly/record.ts'
import { HOST_V6_BYTES } from '../../../../../engine/format/record-offsets.ts'
import {
  BORN_HOST_V6_FLAG,
  INNER_BATCH_FLAG,
  STORE_HOST_V6_FLAG,
  TRANSACTION_MASK,
} from '../../../../../engine/format/sys-flag-bits.ts'
import {
  copyExactly,
  isInt32,
  NO_NUMBER,
  readWord,
  write64,
} from '../../../../../engine/simd/assembly/bytes.ts'
import { findName } from '../../../../../engine/simd/assembly/names.ts'
import {
  NAME_FIRST_VALUE,
  NAME_ITEM_COUNT,
  NAME_SECOND_VALUE,
} from '../../../../../engine/simd/name-table-memory.ts'
import { specialsIn } from '../../../../protocol/scanner/assembly/json-text.ts'
import {
  hasField,
  numberIn,
  valueAt,
  valueLength,
} from '../../../../protocol/scanner/assembly/request.ts'
import {
  FIELD_BATCH,
  FIELD_BORN_TIMESTAMP,
  FIELD_DEFAULT_QUEUE_COUNT,
  FIELD_DEFAULT_TOPIC,
  FIELD_FLAG,
  FIELD_GROUP,
  FIELD_MAX_RECONSUME_TIMES,
  FIELD_PROPERTIES,
  FIELD_QUEUE_ID,
  FIELD_RECONSUME_TIMES,
  FIELD_SYS_FLAG,
  FIELD_TOPIC,
  LONG_NAMES,
  REQUEST_CODE,
} from '../../../../protocol/scanner/scanned-request.ts'
import {
  ADDED_BYTES_MAX,
  CALL_HOSTS,
  CALL_STORE_TIMESTAMP,
  CODE_SEND_BATCH,
  CODE_SEND_LONG_NAMES,
  KEY_BYTES_MAX,
  PROPERTY_DELAY_LEVEL,
  PROPERTY_DELAY_MS,
  PROPERTY_DELAY_SECONDS,
  PROPERTY_DELIVER_MS,
  PROPERTY_LITE_TOPIC,
  PROPERTY_PRIORITY,
  PROPERTY_SHARDING_KEY,
  PROPERTY_STAMP,
  PROPERTY_TRANSACTION,
  PROPERTY_UNIQUE_KEY,
  PROPERTY_UNUSUAL,
  PROPERTY_WAIT,
  STOP_UNKNOWN_QUEUE,
  TEXT_STAMP,
  TEXT_STORE_HOST,
  TOPIC_KEEPS_BATCHES,
} from '../fast-memory.ts'
import { findLimits } from './limits.ts'
import {
  has,
  hasAny,
  isTrue,
  lengthOf,
  nameOf,
  numberOf,
  scanProperties,
  startOf,
} from './properties.ts'
import { state, textAt, textLength, want } from './state.ts'

export const TIMES =
  (1 << PROPERTY_DELAY_SECONDS) | (1 << PROPERTY_DELAY_MS) | (1 << PROPERTY_DELIVER_MS)
/** The properties that make a hook look at a message. */
export const HOOKED = TIMES | (1 << PROPERTY_DELAY_LEVEL) | (1 << PROPERTY_TRANSACTION)
const PROPERTIES_BYTES_MAX: usize = 0x7fff
const STAMP_COUNT_MAX = 8
const FALSE: u64 = 0x65_736c_6166

export let isBatch: bool = false
/** Its topic's name, and the topic's entry in the table. */
export let topicAt: usize = 0
export let topicLength: usize = 0
export let topic: usize = 0
export let queueId: i32 = 0
export let properties: usize = 0
export let propertiesLength: usize = 0
/** Empty for a batch without a unique key. */
export let keyAt: usize = 0
export let keyLength: usize = 0
export let asksToWait: bool = false
let flag: i32 = 0
let sysFlag: i32 = 0
let bornTimestampMs: i64 = 0
let reconsumeTimes: i32 = 0
/** The bits of `sysFlag` for IPv6 hosts. */
let hostFlags: i32 = 0

/** Sets the hosts of the next records. */
export function setSender(host: usize, hostBytes: usize): void {
  const hosts = state + CALL_HOSTS
  const time = copyExactly(hosts, host, hostBytes)
  write64(time, <i64>load<f64>(state, CALL_STORE_TIMESTAMP))
  const storeHostBytes = textLength(TEXT_STORE_HOST)
  setHosts(hosts, copyExactly(time + I64_BYTES, textAt(TEXT_STORE_HOST), storeHostBytes) - hosts)
  hostFlags = hostBytes === HOST_V6_BYTES ? BORN_HOST_V6_FLAG : 0
  if (storeHostBytes === HOST_V6_BYTES) hostFlags |= STORE_HOST_V6_FLAG
}

/** @returns false for an unusual or invalid send, a used-up limit, or an unknown topic */
export function readSend(request: usize, topics: usize): bool {
  const code = load<i32>(request, REQUEST_CODE)
  const names = code === CODE_SEND_LONG_NAMES ? LONG_NAMES : 0
  if (!findLimits(request, names)) return false
  isBatch =
    code === CODE_SEND_BATCH ||
    isTrue(valueAt(request, names + FIELD_BATCH), valueLength(request, names + FIELD_BATCH))
  if (!readNumbers(request, names) || !readProperties(request, names)) return false
  const isTransactional =
    has(PROPERTY_TRANSACTION) &&
    isTrue(startOf(PROPERTY_TRANSACTION), lengthOf(PROPERTY_TRANSACTION))
  if (has(PROPERTY_TRANSACTION) !== isTransactional) return false
  if (!isTransactional && (sysFlag & TRANSACTION_MASK) !== 0) return false
  topicAt = valueAt(request, names + FIELD_TOPIC)
  topicLength = valueLength(request, names + FIELD_TOPIC)
  topic = findName(topics, topicAt, topicLength)
  if (topic === 0) return wantQueue(queueId)
  const topicFlags = load<i32>(topic, NAME_FIRST_VALUE)
  if (isBatch && ((topicFlags & TOPIC_KEEPS_BATCHES) !== 0 || hasAny(HOOKED))) return false
  sysFlag &= ~(TRANSACTION_MASK | BORN_HOST_V6_FLAG | STORE_HOST_V6_FLAG)
  sysFlag |= (topicFlags & ~TOPIC_KEEPS_BATCHES) | hostFlags
  setFlag(flag)
  return queueId < load<i32>(topic, NAME_ITEM_COUNT) && (!has(PROPERTY_PRIORITY) || obeyPriority())
}

/** Sets the head of the next record. Each message of a batch has its own flag. */
export function setFlag(messageFlag: i32): void {
  setHead(messageFlag, sysFlag, bornTimestampMs, reconsumeTimes)
}

/** Ends the call until a queue of the send's topic is known. */
export function wantQueue(id: i32): bool {
  return want(STOP_UNKNOWN_QUEUE, topicAt, topicLength, id)
}

function readNumbers(request: usize, names: i32): bool {
  const givenQueueId = inline.always(numberIn(request, names + FIELD_QUEUE_ID))
  const givenFlag = inline.always(numberIn(request, names + FIELD_FLAG))
  const givenSysFlag = inline.always(numberIn(request, names + FIELD_SYS_FLAG))
  const givenTimes = optionalNumberIn(request, names + FIELD_RECONSUME_TIMES)
  bornTimestampMs = inline.always(numberIn(request, names + FIELD_BORN_TIMESTAMP))
  queueId = <i32>givenQueueId
  flag = <i32>givenFlag
  sysFlag = <i32>givenSysFlag
  reconsumeTimes = <i32>givenTimes
  return (
    isInt32(givenQueueId) &&
    isInt32(givenFlag) &&
    isInt32(givenSysFlag) &&
    isInt32(givenTimes) &&
    isInt32(optionalNumberIn(request, names + FIELD_MAX_RECONSUME_TIMES)) &&
    isInt32(inline.always(numberIn(request, names + FIELD_DEFAULT_QUEUE_COUNT))) &&
    bornTimestampMs !== NO_NUMBER &&
    queueId >= 0 &&
    (sysFlag & INNER_BATCH_FLAG) === 0 &&
    hasField(request, names + FIELD_GROUP) &&
    hasField(request, names + FIELD_DEFAULT_TOPIC)
  )
}

function optionalNumberIn(request: usize, known: i32): i64 {
  return hasField(request, known) ? inline.always(numberIn(request, known)) : 0
}

function readProperties(request: usize, names: i32): bool {
  properties = valueAt(request, names + FIELD_PROPERTIES)
  propertiesLength = valueLength(request, names + FIELD_PROPERTIES)
  const longest = propertiesLength + textLength(TEXT_STAMP) + ADDED_BYTES_MAX
  if (longest > PROPERTIES_BYTES_MAX) return false
  scanProperties(properties, properties + propertiesLength, false)
  for (let count = 0; has(PROPERTY_STAMP); count += 1) {
    if (count === STAMP_COUNT_MAX || has(PROPERTY_UNUSUAL)) return false
    removeStamp()
  }
  if (has(PROPERTY_UNUSUAL) || (isBatch && has(PROPERTY_LITE_TOPIC))) return false
  asksToWait =
    !has(PROPERTY_WAIT) ||
    lengthOf(PROPERTY_WAIT) !== 5 ||
    readWord(startOf(PROPERTY_WAIT), 5) !== FALSE
  keyAt = startOf(PROPERTY_UNIQUE_KEY)
  keyLength = has(PROPERTY_UNIQUE_KEY) ? lengthOf(PROPERTY_UNIQUE_KEY) : 0
  return (keyLength > 0 || isBatch) && keyLength <= <usize>KEY_BYTES_MAX && isKeyPlain()
}

/** Works on the scanner's copy of the properties, whose signature is checked by now. */
function removeStamp(): void {
  const end = properties + propertiesLength
  const next = min(startOf(PROPERTY_STAMP) + lengthOf(PROPERTY_STAMP) + 1, end)
  memory.copy(nameOf(PROPERTY_STAMP), next, end - next)
  propertiesLength -= next - nameOf(PROPERTY_STAMP)
  scanProperties(properties, properties + propertiesLength, false)
}

/** Whether the unique key needs no escapes in a response. */
function isKeyPlain(): bool {
  for (let at: usize = 0; at < keyLength; at += 16) {
    const plainBytes = <usize>ctz(inline.always(specialsIn(v128.load(keyAt + at))) | 0x1_0000)
    if (plainBytes < min<usize>(16, keyLength - at)) return false
  }
  return true
}

/** A priority chooses the queue, unless the message is of another type. */
function obeyPriority(): bool {
  const priority = numberOf(PROPERTY_PRIORITY)
  if (isBatch || !isInt32(priority) || hasAny(HOOKED | (1 << PROPERTY_SHARDING_KEY))) return false
  if (priority >= 0) queueId = min(<i32>priority, load<i32>(topic, NAME_SECOND_VALUE))
  return true
}
