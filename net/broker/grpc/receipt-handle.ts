/**
 * `RETRY_KIND QUEUE_ID QUEUE_OFFSET POP_TIME BROKER_NAME`, and ` CLIENT_ID` in a broadcasting
 * group. Clients only hand it back.
 */
import { RECEIPT_NUMBERS } from '../../grpc/protocol/broker-names.ts'
import type { RetryKind } from '../../protocol/pop/retry-topics.ts'
import type { PopHandle } from '../pop/pop-operations.ts'

const SPACE = 0x20
const DIGIT_0 = 0x30
const DECIMAL = 10

export function encodeReceiptHandle(handle: PopHandle, brokerName: string): string {
  const { member, retryKind, queueId, queueOffset, popTimeMs } = handle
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
  if (at === text.length) return handle
  return text.charCodeAt(at) === SPACE ? { ...handle, member: text.slice(at + 1) } : undefined
}
