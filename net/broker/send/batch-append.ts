import { assert } from '../../../engine/base/assert.ts'
import {
  countBatchMessages,
  createBatchMessageView,
  readBatchMessage,
} from '../../../engine/format/batch-format.ts'
import { BATCH_MESSAGE_COUNT_MAX } from '../../../engine/format/batch-queue-format.ts'
import { type RecordSource, recordBytes } from '../../../engine/format/record-encoder.ts'
import { AppendOutcome, appendWholeBatch, type QueueTail } from '../../../workers/store/store.ts'
import {
  type Appender,
  appendDispatched,
  dropLightOffsets,
  nameLightQueues,
  offsetsBytesMax,
} from '../base/light-dispatch.ts'
import { hasRoomToGrow } from '../base/stored-again.ts'
import { NUL_IN_PROPERTIES, unsupportedRemark } from './send-failure.ts'
import { SendProperties } from './send-properties.ts'

/** The result of appending a batch: all of it, or nothing. */
export interface BatchAppend {
  readonly outcome: AppendOutcome
  readonly messageCount: number
  /** The reason for refusing the batch, for its sender; undefined when it is valid. */
  readonly fault: string | undefined
  /** Queue offset of the first message. */
  readonly queueOffset: number
  /** The physical offset of each record; none when the batch was not appended. */
  readonly physicalOffsets: readonly number[]
}

const TOO_MANY_MESSAGES = `a batch of this topic has at most ${BATCH_MESSAGE_COUNT_MAX} messages`
const NOT_A_BATCH = 'the body of the batch is no sequence of messages'

const view = createBatchMessageView()
const properties = new SendProperties()

/**
 * Appends the messages of one batch to the same segment, one after the other
 * (CommitLog.DefaultAppendMessageCallback.doAppend for MessageExtBatch). `source` has the batch's
 * own fields; its body and properties are set to those of each message in turn.
 */
export function appendBatch(store: Appender, source: RecordSource, tail: QueueTail): BatchAppend {
  const { log, light } = store
  const { body, bodyStart: start, bodyEnd: end } = source
  const messageCount = countBatchMessages(body, start, end, view)
  if (messageCount <= 0) return faulty(NOT_A_BATCH)
  const fault = faultIn(source, start, end)
  if (fault !== undefined) return faulty(fault)
  const outcome = measure(store, source, tail.topic, start, end)
  const queueOffset = tail.nextQueueOffset
  if (outcome !== AppendOutcome.APPENDED) {
    return { outcome, messageCount, fault, queueOffset, physicalOffsets: [] }
  }
  const physicalOffsets: number[] = []
  for (let at = start; at < end; at += view.totalBytes) {
    take(source, at, end)
    dropLightOffsets(source)
    if (light !== undefined) nameLightQueues(source, tail.topic)
    const appended = appendDispatched(store, source, tail)
    // There is room for the whole batch: see measure().
    assert(appended === AppendOutcome.APPENDED, 'a batch is appended as a whole')
    physicalOffsets.push(log.lastPhysicalOffset)
  }
  return { outcome, messageCount, fault, queueOffset, physicalOffsets }
}

/** Appends a batch as one record, for a topic that keeps batches whole. */
export function appendBatchWhole(
  { log }: Appender,
  source: RecordSource,
  tail: QueueTail,
): BatchAppend {
  const { body, bodyStart: start, bodyEnd: end } = source
  const messageCount = countBatchMessages(body, start, end, view)
  if (messageCount <= 0) return faulty(NOT_A_BATCH)
  if (messageCount > BATCH_MESSAGE_COUNT_MAX) return faulty(TOO_MANY_MESSAGES)
  const fault = faultIn({ ...source }, start, end)
  if (fault !== undefined) return faulty(fault)
  const queueOffset = tail.nextQueueOffset
  const outcome = hasRoomToGrow(source, log)
    ? appendWholeBatch(log, source, tail, messageCount)
    : AppendOutcome.SEGMENT_TOO_SMALL
  const physicalOffsets = outcome === AppendOutcome.APPENDED ? [log.lastPhysicalOffset] : []
  return { outcome, messageCount, fault, queueOffset, physicalOffsets }
}

/** The messages of a batch, in one reused object; none if its append will reject it. */
export function* messagesOf(batch: RecordSource): Generator<RecordSource> {
  const { body, bodyStart: start, bodyEnd: end } = batch
  const message = { ...batch }
  if (countBatchMessages(body, start, end, view) <= 0 || faultIn(message, start, end)) return
  for (let at = start; at < end; at += view.totalBytes) {
    take(message, at, end)
    yield message
  }
}

/** Checks the size of every message, and makes room for all of them together. */
function measure(
  { log, light }: Appender,
  source: RecordSource,
  topic: string,
  start: number,
  end: number,
): AppendOutcome {
  if (end - start > log.messageBytesMax) return AppendOutcome.MESSAGE_TOO_LARGE
  let bytes = 0
  let offsetsBytes = 0
  for (let at = start; at < end; at += view.totalBytes) {
    take(source, at, end)
    dropLightOffsets(source)
    if (light !== undefined) offsetsBytes += offsetsBytesMax(nameLightQueues(source, topic).length)
    const outcome = log.admit(source)
    if (outcome !== AppendOutcome.APPENDED) return outcome
    if (!hasRoomToGrow(source, log)) return AppendOutcome.SEGMENT_TOO_SMALL
    bytes += recordBytes(source)
  }
  bytes += offsetsBytes
  if (offsetsBytes > 0 && bytes > log.writeBytesMax) return AppendOutcome.MESSAGE_TOO_LARGE
  return log.makeRoom(bytes)
}

/** The reason for refusing the batch because of one of its messages. */
function faultIn(source: RecordSource, start: number, end: number): string | undefined {
  for (let at = start; at < end; at += view.totalBytes) {
    take(source, at, end)
    const { body, propertiesStart, propertiesEnd } = source
    properties.read(body, propertiesStart, propertiesEnd)
    if (properties.holdsNul) return NUL_IN_PROPERTIES
    const feature = properties.featureOfSingles
    if (feature !== undefined) return unsupportedRemark(feature)
  }
  return undefined
}

function take(source: RecordSource, at: number, end: number): void {
  readBatchMessage(source.body, at, end, view)
  source.flag = view.flag
  source.bodyStart = view.bodyStart
  source.bodyEnd = view.bodyEnd
  source.properties = source.body
  source.propertiesStart = view.propertiesStart
  source.propertiesEnd = view.propertiesEnd
}

function faulty(fault: string): BatchAppend {
  const outcome = AppendOutcome.APPENDED
  return { outcome, messageCount: 0, fault, queueOffset: 0, physicalOffsets: [] }
}
