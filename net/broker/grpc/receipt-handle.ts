/** `RETRY_KIND QUEUE_ID QUEUE_OFFSET POP_TIME BROKER_NAME`. Clients only hand it back. */
import type { RetryKind } from '../../protocol/pop/retry-topics.ts'
import type { PopHandle } from '../pop/pop-operations.ts'

const HANDLE = /^([012]) (\d{1,9}) (\d{1,15}) (\d{1,15}) (.*)$/

export function encodeReceiptHandle(handle: PopHandle, brokerName: string): string {
  const { retryKind, queueId, queueOffset, popTimeMs } = handle
  return `${retryKind} ${queueId} ${queueOffset} ${popTimeMs} ${brokerName}`
}

/** Undefined for a text that is no handle of this broker. */
export function decodeReceiptHandle(
  text: string,
  { group, topic }: Pick<PopHandle, 'group' | 'topic'>,
  brokerName: string,
): PopHandle | undefined {
  const [, retryKind, queueId, queueOffset, popTimeMs, name] = HANDLE.exec(text) ?? []
  if (name !== brokerName) return undefined
  return {
    group,
    topic,
    retryKind: Number(retryKind) as RetryKind,
    queueId: Number(queueId),
    queueOffset: Number(queueOffset),
    popTimeMs: Number(popTimeMs),
  }
}
