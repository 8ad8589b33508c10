/** The response to POP_MESSAGE and POP_LITE_MESSAGE. */

import { PropertyName } from '../../../engine/format/message-const.ts'
import { decodeProperties, encodeProperties } from '../../../engine/format/properties-codec.ts'
import { createRecordView, readRecord } from '../../../engine/format/record-decoder.ts'
import { encodeRecord, recordBytes } from '../../../engine/format/record-encoder.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { PopLiteMessageResponseHeader } from '../../protocol/lite-topic.ts'
import { encodeExtraInfo, ORDERLY_REVIVE_QUEUE_ID } from '../../protocol/pop/extra-info.ts'
import { encodeOffsetInfo, type PoppedQueue } from '../../protocol/pop/offset-info.ts'
import { PopMessageResponseHeader } from '../../protocol/pop/pop-headers.ts'
import { RetryKind } from '../../protocol/pop/retry-topics.ts'
import { type CommandParts, EMPTY_BODY } from '../../remoting/remoting-command.ts'
import { setProperties, setQueue, sourceOfRecord } from '../base/message-source.ts'
import { hasTooLongProperties } from '../base/stored-again.ts'
import type { PoppedMessage, PopRequest, PopResult } from './pop-operations.ts'

interface QueueOfResponse extends PoppedQueue {
  readonly queueOffsets: number[]
  readonly orderCounts: number[] | undefined
}

/** Header and body. Clients read the header also when there are no messages. */
export function popResponse(
  { invisibleMs, isOrderly = false, lite }: PopRequest,
  { popTimeMs, messages, remainingCount }: PopResult,
  brokerName: string,
): CommandParts {
  const reviveQueueId = isOrderly ? ORDERLY_REVIVE_QUEUE_ID : 0
  const remark = messages.length > 0 ? 'FOUND' : 'NO_MESSAGE_IN_QUEUE'
  if (lite !== undefined) {
    const extFields = encodeHeaderFields(PopLiteMessageResponseHeader, {
      popTime: popTimeMs,
      invisibleTime: invisibleMs,
      reviveQid: reviveQueueId,
      orderCountInfo: messages.map(({ reconsumeTimes }) => reconsumeTimes).join(';'),
    })
    return { remark, extFields, body: joined(messages.map(({ record }) => record)) }
  }
  const queues: QueueOfResponse[] = []
  const records = messages.map((message) => {
    const { startOffset } = addToQueue(queues, message, isOrderly)
    const { handle } = message
    if (handle.retryKind === RetryKind.NONE) return message.record
    const info = { ...handle, startOffset, invisibleMs, reviveQueueId, brokerName }
    return retryRecord(message, encodeExtraInfo(info))
  })
  const extFields = encodeHeaderFields(PopMessageResponseHeader, {
    popTime: popTimeMs,
    invisibleTime: invisibleMs,
    reviveQid: reviveQueueId,
    restNum: remainingCount,
    ...encodeOffsetInfo(queues),
  })
  return { remark, extFields, body: joined(records) }
}

/** The records of one read lie side by side, and need no second copy. */
function joined(records: readonly Buffer[]): Buffer {
  const [first] = records
  if (first === undefined) return EMPTY_BODY
  const { buffer, byteOffset: start } = first
  let end = start
  for (const record of records) {
    if (record.buffer !== buffer || record.byteOffset !== end) return Buffer.concat(records)
    end += record.length
  }
  return Buffer.from(buffer, start, end - start)
}

function addToQueue(
  queues: QueueOfResponse[],
  { handle, reconsumeTimes }: PoppedMessage,
  isOrderly: boolean,
): QueueOfResponse {
  const { retryKind, queueId, queueOffset } = handle
  let queue = queues.at(-1)
  if (queue?.retryKind !== retryKind || queue.queueId !== queueId) {
    const orderCounts = isOrderly ? [] : undefined
    queue = { retryKind, queueId, startOffset: queueOffset, queueOffsets: [], orderCounts }
    queues.push(queue)
  }
  queue.queueOffsets.push(queueOffset)
  queue.orderCounts?.push(reconsumeTimes)
  return queue
}

/**
 * A retry names the topic that was popped, and carries its receipt. Without room for the receipt it
 * stays as it is stored, which clients understand too (`popResponseReturnActualRetryTopic`).
 */
function retryRecord({ record, handle, reconsumeTimes }: PoppedMessage, receipt: string): Buffer {
  const view = createRecordView()
  readRecord(record, 0, record.length, view, { checkCrc: false })
  const properties = decodeProperties(record, view.propertiesStart, view.propertiesEnd)
  const source = sourceOfRecord(record, view)
  source.storeHost = record.subarray(view.storeHostStart, view.storeHostEnd)
  source.reconsumeTimes = reconsumeTimes
  setQueue(source, Buffer.from(handle.topic), handle.queueId)
  setProperties(source, encodeProperties(properties.set(PropertyName.POP_CK, receipt)))
  if (hasTooLongProperties(source)) return record
  const recoded = Buffer.allocUnsafe(recordBytes(source))
  encodeRecord(recoded, 0, source, view.queueOffset, view.physicalOffset, view.storeTimestampMs)
  return recoded
}
