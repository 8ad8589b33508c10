/** Reads a `SendMessageRequest`, see send-scanner.ts. */
import { findByte } from '../../../../engine/simd/assembly/bytes.ts'
import {
  GROUP_BYTES_MAX,
  MESSAGE_COUNT_MAX,
  PROPERTIES_BYTES_MAX,
  RECOVERY_SECONDS_MAX,
} from '../../protocol/send-limits.ts'
import * as tags from '../../protocol/tags.ts'
import * as layout from '../codec-memory.ts'
import {
  begin,
  enter,
  fail,
  hasFailed,
  isBefore,
  readBytes,
  readInt32,
  readSmall,
  readText,
  readTime,
  readWord,
  seconds,
  skip,
} from './reader.ts'
import {
  addKeys,
  addNumber,
  addText,
  addTrue,
  addUserProperty,
  beginMessage,
  beginRequest,
  to,
  userBytes,
} from './sent-properties.ts'
import { base, lengthOf, nowMs, rangeOf, startOf } from './state.ts'

const TAG_SEPARATOR: u8 = 0x7c
const LITE_TOPIC_BYTES_MAX: usize = 64
const NONE = -1

/** The fields of the message that is being read. A time that it does not have is NaN. */
let topic: u64 = 0
let namespace: u64 = 0
let body: u64 = 0
let id: u64 = 0
let tag: u64 = 0
let group: u64 = 0
let liteTopic: u64 = 0
let bornHost: u64 = 0
let trace: u64 = 0
let keyCount = 0
let messageType = 0
let priority = NONE
let bornMs: f64 = 0
let deliveryMs: f64 = 0
let recoverySeconds: f64 = 0

/**
 * Reads the bytes at `REQUEST`. Writes a row for each message, and the ranges of their topic.
 * @param fullTopicBytes of the name at `FULL_TOPIC` that replaces the topic; 0 for none
 * @returns the number of messages; 0 when it declines
 */
export function scanSend(length: usize, bodyBytesMax: usize, fullTopicBytes: usize): i32 {
  const end = base + layout.REQUEST + length
  const fullTopic = rangeOf(base + layout.FULL_TOPIC, base + layout.FULL_TOPIC + fullTopicBytes)
  let firstTopic: u64 = 0
  let firstNamespace: u64 = 0
  let count = 0
  begin(base + layout.REQUEST)
  beginRequest()
  while (isBefore(end)) {
    const field = readSmall(end)
    if (field !== tags.MESSAGE) {
      skip(field, end)
      continue
    }
    const propertiesStart = to
    readMessage(enter(end))
    if (count === 0) {
      firstTopic = topic
      firstNamespace = namespace
    } else if (!areEqual(topic, firstTopic) || !areEqual(namespace, firstNamespace)) return 0
    if (hasFailed() || count === MESSAGE_COUNT_MAX || !isValid(bodyBytesMax)) return 0
    const type = addFields(fullTopicBytes > 0 ? fullTopic : topic)
    writeRow(base + layout.ROWS + count * layout.ROW_BYTES, type, propertiesStart)
    count += 1
  }
  store<u64>(base + layout.SENT_TOPIC, fullTopicBytes > 0 ? fullTopic : firstTopic)
  store<u64>(base + layout.SENT_NAMESPACE, firstNamespace)
  return hasFailed() ? 0 : count
}

function areEqual(one: u64, other: u64): bool {
  const length = lengthOf(one)
  return length === lengthOf(other) && memory.compare(startOf(one), startOf(other), length) === 0
}

function readMessage(end: usize): void {
  topic = namespace = body = id = tag = group = liteTopic = bornHost = trace = 0
  keyCount = messageType = 0
  priority = NONE
  bornMs = deliveryMs = recoverySeconds = f64.NaN
  beginMessage()
  while (isBefore(end)) {
    const field = inline.always(readSmall(end))
    if (field === tags.USER_PROPERTY) readProperty(enter(end))
    else if (field === tags.SYSTEM_PROPERTIES) readSystemProperties(enter(end))
    else if (field === tags.TOPIC) readTopic(enter(end))
    else if (field === tags.BODY) body = readBytes(end)
    else skip(field, end)
  }
}

function readTopic(end: usize): void {
  while (isBefore(end)) {
    const field = readSmall(end)
    if (field === tags.RESOURCE_NAME) topic = readText(end)
    else if (field === tags.RESOURCE_NAMESPACE) namespace = readText(end)
    else skip(field, end)
  }
}

function readProperty(end: usize): void {
  let name: u64 = 0
  let value: u64 = 0
  while (isBefore(end)) {
    const field = inline.always(readSmall(end))
    if (field === tags.PROPERTY_NAME) name = readText(end)
    else if (field === tags.PROPERTY_VALUE) value = readText(end)
    else skip(field, end)
  }
  addUserProperty(name, value)
}

function readSystemProperties(end: usize): void {
  while (isBefore(end)) {
    const field = inline.always(readSmall(end))
    if (field === tags.TAG) tag = readWord(end)
    else if (field === tags.KEY) readKey(end)
    else if (field === tags.MESSAGE_ID) id = readWord(end)
    else if (field === tags.MESSAGE_TYPE) messageType = readInt32(end)
    else if (field === tags.BORN_TIMESTAMP) bornMs = readFirstTime(bornMs, end)
    else if (field === tags.BORN_HOST) bornHost = readWord(end)
    else if (field === tags.MESSAGE_GROUP) group = readWord(end)
    else if (field === tags.TRACE_CONTEXT) trace = readWord(end)
    else if (field === tags.DELIVERY_TIMESTAMP) deliveryMs = readFirstTime(deliveryMs, end)
    else readOtherField(field, end)
  }
}

/** Most of these only have to be well-formed. */
function readOtherField(field: u32, end: usize): void {
  if (field === tags.BODY_ENCODING) {
    if (readInt32(end) === tags.ENCODING_GZIP) fail()
  } else if (field === tags.PRIORITY) {
    priority = readInt32(end)
    if (priority < 0) fail()
  } else if (field === tags.RECOVERY_DURATION) {
    readFirstTime(recoverySeconds, end)
    recoverySeconds = <f64>seconds
  } else if (field === tags.LITE_TOPIC) {
    liteTopic = readBytes(end)
    if (!isLiteTopic(liteTopic)) fail()
  } else if (field === tags.STORE_HOST || field === tags.RECEIPT_HANDLE) readText(end)
  else if (field === tags.BODY_DIGEST || field === tags.DEAD_LETTER_QUEUE) readTexts(enter(end))
  else if (field === tags.STORE_TIMESTAMP || field === tags.INVISIBLE_DURATION) readTime(end)
  else skip(field, end)
}

/** See `flawOfLiteTopic`. An empty one stands for none. */
function isLiteTopic(name: u64): bool {
  for (let at = startOf(name); at < startOf(name) + lengthOf(name); at += 1) {
    const code = <u32>load<u8>(at)
    const isLetter = (code | 0x20) - 0x61 < 26
    if (!isLetter && code - 0x30 >= 10 && code !== 0x2d && code !== 0x5f) return false
  }
  return lengthOf(name) <= LITE_TOPIC_BYTES_MAX
}

/** A second occurrence would have to be merged into the first. */
function readFirstTime(earlier: f64, end: usize): f64 {
  if (!isNaN(earlier)) fail()
  return readTime(end)
}

function readKey(end: usize): void {
  if (keyCount === layout.KEY_COUNT_MAX) return fail()
  store<u64>(base + layout.KEYS + keyCount * layout.RANGE_BYTES, readWord(end))
  keyCount += 1
}

/** The strings of `DeadLetterQueue`. That of `Digest` has the second tag, too. */
function readTexts(end: usize): void {
  while (isBefore(end)) {
    const field = readSmall(end)
    if (field === tags.ORIGIN_TOPIC || field === tags.ORIGIN_MESSAGE_ID) readText(end)
    else skip(field, end)
  }
}

function isValid(bodyBytesMax: usize): bool {
  const tagEnd = startOf(tag) + lengthOf(tag)
  if (lengthOf(id) === 0 || lengthOf(topic) === 0) return false
  if (lengthOf(body) === 0 || lengthOf(body) > bodyBytesMax) return false
  if (recoverySeconds < 0 || recoverySeconds > RECOVERY_SECONDS_MAX) return false
  if (lengthOf(group) > <usize>GROUP_BYTES_MAX) return false
  return findByte(startOf(tag), tagEnd, TAG_SEPARATOR) === tagEnd
}

function typeOfMessage(): i32 {
  if (messageType === tags.TYPE_TRANSACTION) return tags.TYPE_TRANSACTION
  if (!isNaN(deliveryMs)) return tags.TYPE_DELAY
  if (lengthOf(group) > 0) return tags.TYPE_FIFO
  if (priority !== NONE) return tags.TYPE_PRIORITY
  return lengthOf(liteTopic) > 0 ? tags.TYPE_LITE : tags.TYPE_NORMAL
}

/** Adds the properties that stand for the fields. @returns the type of the message */
function addFields(producerGroup: u64): i32 {
  const type = typeOfMessage()
  if (isNaN(bornMs)) bornMs = nowMs()
  addText(layout.FIELD_TAG, tag)
  addKeys(keyCount)
  if (userBytes + lengthOf(tag) > <usize>PROPERTIES_BYTES_MAX) fail()
  addText(layout.FIELD_ID, id)
  addText(layout.FIELD_GROUP, group)
  if (lengthOf(liteTopic) > 0 && type !== tags.TYPE_LITE) fail()
  addText(layout.FIELD_LITE_TOPIC, liteTopic)
  addText(layout.FIELD_BORN_HOST, bornHost)
  addText(layout.FIELD_TRACE, trace)
  if (!isNaN(deliveryMs)) addNumber(layout.FIELD_DELIVERY_TIME, <i64>max(deliveryMs, 0))
  if (type === tags.TYPE_PRIORITY) addNumber(layout.FIELD_PRIORITY, priority)
  if (type === tags.TYPE_TRANSACTION) {
    addTrue(layout.FIELD_TRANSACTION)
    if (!isNaN(recoverySeconds)) addNumber(layout.FIELD_RECOVERY_TIME, <i64>recoverySeconds)
  }
  addNumber(layout.FIELD_BORN_TIME, <i64>bornMs)
  addText(layout.FIELD_PRODUCER_GROUP, producerGroup)
  return type
}

function writeRow(row: usize, type: i32, propertiesStart: usize): void {
  store<u64>(row + layout.ROW_ID, id)
  store<u64>(row + layout.ROW_GROUP, type === tags.TYPE_LITE ? liteTopic : group)
  store<u64>(row + layout.ROW_PROPERTIES, rangeOf(propertiesStart, to))
  store<u64>(row + layout.ROW_BODY, body)
  store<i32>(row + layout.ROW_TYPE, type)
  store<i32>(row + layout.ROW_PRIORITY, priority)
  store<f64>(row + layout.ROW_BORN_MS, bornMs)
  store<f64>(row + layout.ROW_DELIVERY_MS, deliveryMs)
}
