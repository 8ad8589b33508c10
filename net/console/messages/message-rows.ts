import { readText } from '../../../engine/base/readable-text.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import type { ReceivedMessage } from '../../client/admin/index.ts'
import { originTopicOf } from '../../protocol/dead-letters.ts'
import type { MessageRow } from '../message-answers.ts'

const BODY_START = 160

export function messageRow(message: ReceivedMessage): MessageRow {
  const { body, keys, messageId, properties, queue, queueOffset, reconsumeTimes } = message
  return {
    place: `${queue.brokerName}:${queue.queueId}:${queueOffset}`,
    topic: queue.topic,
    messageId,
    storedMs: message.storeTimestampMs,
    keys,
    tags: message.tags ?? '',
    bodyBytes: body.length,
    bodyStart: bodyStart(body),
    retryCount: reconsumeTimes,
    originTopic: originTopicOf(message.topic, properties),
    liteTopic: properties.get(PropertyName.LITE_TOPIC),
  }
}

function bodyStart(body: Buffer): string {
  const text = readText(body, BODY_START)?.text.replace(/\s+/g, ' ')
  return text ?? body.subarray(0, BODY_START / 4).toString('hex')
}
