/**
 * Scanners for the frequent requests of consumers. Each returns what protobufjs would, or undefined
 * for a malformed or unusual request, which protobufjs then decodes or rejects.
 */
import { BytesMap } from '../../../engine/base/bytes-map.ts'
import type { FilterExpression, Resource, Time } from '../protocol/messages.ts'
import { RESOURCE_NAME, RESOURCE_NAMESPACE, TIME_NANOS, TIME_SECONDS } from '../protocol/tags.ts'
import { lengthTag, varintTag, WireReader } from '../protocol/wire.ts'

/** The fields of all requests about deliveries. */
export interface OfGroup {
  readonly group: Resource | null
  readonly topic: Resource | null
}

export interface AckEntry {
  readonly messageId: string
  readonly receiptHandle: string
}

export interface AckRequest extends OfGroup {
  readonly entries: readonly AckEntry[]
}

export interface ChangeRequest extends OfGroup {
  readonly receiptHandle: string
  readonly invisibleDuration: Time | null
  readonly suspend: boolean | null
}

export interface ReceiveMessageRequest {
  readonly group: Resource | null
  readonly messageQueue: {
    readonly topic: Resource | null
    readonly broker: { readonly name: string } | null
  } | null
  readonly filterExpression: FilterExpression | null
  readonly batchSize: number
  readonly invisibleDuration: Time | null
  readonly autoRenew: boolean
  readonly longPollingTimeout: Time | null
  readonly attemptId: string | null
}

export const ACK_COUNT_MAX = 4096

const GROUP = lengthTag(1)
const TOPIC = lengthTag(2)
const ACK_ENTRY = lengthTag(3)
const ENTRY_MESSAGE_ID = lengthTag(1)
const ENTRY_RECEIPT_HANDLE = lengthTag(2)

const CHANGE_RECEIPT_HANDLE = lengthTag(3)
const CHANGE_INVISIBLE_DURATION = lengthTag(4)
const CHANGE_SUSPEND = varintTag(7)

const MESSAGE_QUEUE = lengthTag(2)
const FILTER_EXPRESSION = lengthTag(3)
const BATCH_SIZE = varintTag(4)
const INVISIBLE_DURATION = lengthTag(5)
const AUTO_RENEW = varintTag(6)
const LONG_POLLING_TIMEOUT = lengthTag(7)
const ATTEMPT_ID = lengthTag(8)

const QUEUE_TOPIC = lengthTag(1)
const QUEUE_BROKER = lengthTag(4)
const BROKER_NAME = lengthTag(1)
const FILTER_TYPE = varintTag(1)
const FILTER_TEXT = lengthTag(2)

const ASCII_MAX = 0x7f
/** Bounds of the cache of topics and groups. */
const RESOURCE_COUNT_MAX = 4096
const RESOURCE_BYTES_MAX = 512

const reader = new WireReader()
/** By their bytes. A name that is the same string each time is also found faster in a `Map`. */
let resources = new BytesMap<Resource>()

export function scanAck(bytes: Buffer, start: number, end: number): AckRequest | undefined {
  let group: Resource | null = null
  let topic: Resource | null = null
  const entries: AckEntry[] = []
  reader.begin(bytes, start)
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag === GROUP) group = readResource(enterOnce(group, end))
    else if (tag === TOPIC) topic = readResource(enterOnce(topic, end))
    else if (tag !== ACK_ENTRY) reader.skip(tag, end)
    else if (entries.push(readEntry(reader.enter(end))) > ACK_COUNT_MAX) reader.fail()
  }
  return reader.hasFailed ? undefined : { group, topic, entries }
}

export function scanChange(bytes: Buffer, start: number, end: number): ChangeRequest | undefined {
  let group: Resource | null = null
  let topic: Resource | null = null
  let receiptHandle = ''
  let duration: Time | null = null
  let suspend: boolean | null = null
  reader.begin(bytes, start)
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag === GROUP) group = readResource(enterOnce(group, end))
    else if (tag === TOPIC) topic = readResource(enterOnce(topic, end))
    else if (tag === CHANGE_RECEIPT_HANDLE) receiptHandle = readText(end)
    else if (tag === CHANGE_INVISIBLE_DURATION) duration = readTime(enterOnce(duration, end))
    else if (tag === CHANGE_SUSPEND) suspend = reader.int32(end) !== 0
    else reader.skip(tag, end)
  }
  if (reader.hasFailed) return undefined
  return { group, topic, receiptHandle, invisibleDuration: duration, suspend }
}

export function scanReceive(
  bytes: Buffer,
  start: number,
  end: number,
): ReceiveMessageRequest | undefined {
  const request: { -readonly [Name in keyof ReceiveMessageRequest]: ReceiveMessageRequest[Name] } =
    {
      group: null,
      messageQueue: null,
      filterExpression: null,
      batchSize: 0,
      invisibleDuration: null,
      autoRenew: false,
      longPollingTimeout: null,
      attemptId: null,
    }
  reader.begin(bytes, start)
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag === GROUP) request.group = readResource(enterOnce(request.group, end))
    else if (tag === BATCH_SIZE) request.batchSize = reader.int32(end)
    else if (tag === AUTO_RENEW) request.autoRenew = reader.int32(end) !== 0
    else if (tag === ATTEMPT_ID) request.attemptId = readText(end)
    else if (tag === MESSAGE_QUEUE) {
      request.messageQueue = readQueue(enterOnce(request.messageQueue, end))
    } else if (tag === FILTER_EXPRESSION) {
      request.filterExpression = readFilter(enterOnce(request.filterExpression, end))
    } else if (tag === INVISIBLE_DURATION) {
      request.invisibleDuration = readTime(enterOnce(request.invisibleDuration, end))
    } else if (tag === LONG_POLLING_TIMEOUT) {
      request.longPollingTimeout = readTime(enterOnce(request.longPollingTimeout, end))
    } else reader.skip(tag, end)
  }
  return reader.hasFailed ? undefined : request
}

/** A repeated message would have to be merged with the earlier one. @returns its end */
function enterOnce(earlier: object | null, end: number): number {
  if (earlier !== null) reader.fail()
  return reader.enter(end)
}

function readEntry(end: number): AckEntry {
  let messageId = ''
  let receiptHandle = ''
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag === ENTRY_MESSAGE_ID) messageId = readText(end)
    else if (tag === ENTRY_RECEIPT_HANDLE) receiptHandle = readText(end)
    else reader.skip(tag, end)
  }
  return { messageId, receiptHandle }
}

function readQueue(end: number): ReceiveMessageRequest['messageQueue'] {
  let topic: Resource | null = null
  let broker: { name: string } | null = null
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag === QUEUE_TOPIC) topic = readResource(enterOnce(topic, end))
    else if (tag === QUEUE_BROKER) broker = readBroker(enterOnce(broker, end))
    else reader.skip(tag, end)
  }
  return { topic, broker }
}

function readBroker(end: number): { name: string } {
  let name = ''
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag === BROKER_NAME) name = readText(end)
    else reader.skip(tag, end)
  }
  return { name }
}

function readFilter(end: number): FilterExpression {
  let type = 0
  let expression = ''
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag === FILTER_TYPE) type = reader.int32(end)
    else if (tag === FILTER_TEXT) expression = readText(end)
    else reader.skip(tag, end)
  }
  return { type, expression }
}

function readTime(end: number): Time {
  let seconds = 0
  let nanos = 0
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag === TIME_SECONDS) seconds = reader.int64(end)
    else if (tag === TIME_NANOS) nanos = reader.int32(end)
    else reader.skip(tag, end)
  }
  return { seconds, nanos }
}

function readResource(end: number): Resource | null {
  const { bytes, at: start } = reader
  if (end - start > RESOURCE_BYTES_MAX) reader.fail()
  if (reader.hasFailed) return null
  const known = resources.get(bytes, start, end, 0)
  if (known !== undefined) {
    reader.at = end
    return known
  }
  const resource = { resourceNamespace: '', name: '' }
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag === RESOURCE_NAME) resource.name = readText(end)
    else if (tag === RESOURCE_NAMESPACE) resource.resourceNamespace = readText(end)
    else reader.skip(tag, end)
  }
  if (reader.hasFailed) return null
  if (resources.size === RESOURCE_COUNT_MAX) resources = new BytesMap()
  resources.set(bytes, start, end, 0, resource)
  return resource
}

/** Only filters have characters beyond ASCII, and few of them do. */
function readText(end: number): string {
  const start = reader.take(end)
  const { bytes, at: textEnd } = reader
  let bits = 0
  for (let at = start; at < textEnd; at += 1) bits |= bytes[at]!
  if (bits > ASCII_MAX) reader.fail()
  return reader.hasFailed ? '' : bytes.toString('latin1', start, textEnd)
}
