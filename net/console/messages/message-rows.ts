import { PropertyName } from '../../../engine/format/message-const.ts'
import type { ReceivedMessage } from '../../client/admin/index.ts'
import type { MessageRow } from '../message-answers.ts'

const BODY_START = 160
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
/** Characters that no text has. */
// oxlint-disable-next-line no-control-regex
const CONTROL = /[\u0000-\u0008\u000e-\u001f]/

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
    originTopic: properties.get(PropertyName.RETRY_TOPIC) ?? message.topic,
  }
}

/** The body as text; undefined when it is none. */
export function bodyText(body: Buffer): string | undefined {
  try {
    const text = UTF8.decode(body)
    return CONTROL.test(text) ? undefined : text
  } catch {
    return undefined
  }
}

function bodyStart(body: Buffer): string {
  const start = body.subarray(0, BODY_START)
  // The cut may be inside a character, which is at most four bytes long.
  for (let end = start.length; end > start.length - 4 && end >= 0; end -= 1) {
    const text = bodyText(start.subarray(0, end))
    if (text !== undefined) return text.replace(/\s+/g, ' ')
  }
  return start.subarray(0, BODY_START / 4).toString('hex')
}
