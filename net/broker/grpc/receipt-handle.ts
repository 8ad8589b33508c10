/**
 * `RETRY_KIND QUEUE_ID QUEUE_OFFSET POP_TIME BROKER_NAME`, and ` CLIENT_ID` in a broadcasting
 * group. That of a lite topic has the kind 3, and ends with ` NAME`. Clients only hand it back.
 */
import { lightNameOf } from '../../../engine/format/light-names.ts'
import { RECEIPT_NUMBERS } from '../../grpc/protocol/broker-names.ts'
import { RetryKind } from '../../protocol/pop/retry-topics.ts'
import type { PopHandle } from '../pop/pop-operations.ts'

const SPACE = 0x20
const DIGIT_0 = 0x30
const DECIMAL = 10
const LITE_KIND = '3'

/** @param asked the topic of the request */
export function encodeReceiptHandle(handle: PopHandle, asked: string, brokerName: string): string {
  const { member, topic, retryKind, queueId, queueOffset, popTimeMs } = handle
  if (topic !== asked) {
    const liteTopic = topic.slice(topic.lastIndexOf('$') + 1)
    return `${LITE_KIND} ${queueId} ${queueOffset} ${popTimeMs} ${brokerName} ${liteTopic}`
  }
  const text = `${retryKind} ${queueId} ${queueOffset} ${popTimeMs} ${brokerName}`
  return member === undefined ? text : `${text} ${member}`
}

/** Undefined for a text that is no handle of this broker. */
export function decodeReceiptHandle(
  text: string,
  { group, topic }: Pick<PopHandle, 'group' | 'topic'>,
  brokerName: string,
): PopHandle | undefined {
  if (!RECEIPT_NUMBERS.test(text)) return undefined
  // Captured groups would be five strings for each acknowledgement.
  let at = 0
  const nextNumber = (): number => {
    let value = 0
    for (; text.charCodeAt(at) !== SPACE; at += 1) {
      value = value * DECIMAL + text.charCodeAt(at) - DIGIT_0
    }
    at += 1
    return value
  }
  const handle = {
    group,
    member: undefined,
    topic,
    retryKind: nextNumber() as RetryKind,
    queueId: nextNumber(),
    queueOffset: nextNumber(),
    popTimeMs: nextNumber(),
  }
  if (!text.startsWith(brokerName, at)) return undefined
  at += brokerName.length
  const isLite = text.startsWith(LITE_KIND)
  if (at === text.length && !isLite) return handle
  if (text.charCodeAt(at) !== SPACE) return undefined
  if (!isLite) return { ...handle, member: text.slice(at + 1) }
  handle.retryKind = RetryKind.NONE
  handle.topic = lightNameOf(topic, text.slice(at + 1))
  return handle
}
