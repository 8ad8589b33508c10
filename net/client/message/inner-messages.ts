/**
 * Splits batches that a broker stores as one record (topics with `queue.type=BatchCQ`).
 * RocketMQ: `MessageDecoder.decodeMessage`.
 */
import {
  countBatchMessages,
  createBatchMessageView,
  readBatchMessage,
} from '../../../engine/format/batch-format.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { INNER_BATCH_FLAG, NEED_UNWRAP_FLAG } from '../../../engine/format/sys-flag.ts'
import type { ReceivedMessage } from './message.ts'
import { PropertyReader } from './property-reader.ts'
import { splitKeys } from './received-records.ts'

const INNER_BATCH_FLAGS = INNER_BATCH_FLAG | NEED_UNWRAP_FLAG
const VIEW = createBatchMessageView()

/** Whether the record with this `sysFlag` is a batch to be split. */
export function isInnerBatch(sysFlag: number): boolean {
  return (sysFlag & INNER_BATCH_FLAGS) === INNER_BATCH_FLAGS
}

/**
 * Splits a batch into its messages, the first of which has the batch's own offset. Returns the
 * batch itself when its body holds no messages, as RocketMQ does.
 */
export function splitInnerBatch(batch: ReceivedMessage): readonly ReceivedMessage[] {
  const { body } = batch
  if (countBatchMessages(body, 0, body.length, VIEW) <= 0) return [batch]
  const properties = new PropertyReader(body)
  const messages: ReceivedMessage[] = []
  for (let at = 0; at < body.length; at += VIEW.totalBytes) {
    readBatchMessage(body, at, body.length, VIEW)
    const queueOffset = batch.queueOffset + messages.length
    messages.push(messageOf(batch, queueOffset, properties))
  }
  return messages
}

/** The message in `VIEW`. Fields that it does not have are those of the batch. */
function messageOf(
  batch: ReceivedMessage,
  queueOffset: number,
  reader: PropertyReader,
): ReceivedMessage {
  const properties = reader.read(VIEW.propertiesStart, VIEW.propertiesEnd)
  return {
    ...batch,
    queueOffset,
    messageId: properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ?? batch.offsetMessageId,
    body: batch.body.subarray(VIEW.bodyStart, VIEW.bodyEnd),
    tags: properties.get(PropertyName.TAGS),
    keys: splitKeys(properties.get(PropertyName.KEYS)),
    properties,
    flag: VIEW.flag,
  }
}
