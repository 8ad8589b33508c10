/** Looks at the messages that a group would pop, and changes nothing. */

import type { Store } from '../../../workers/store/store.ts'
import type { Source } from './pop-admission.ts'
import type { PopSelection } from './pop-operations.ts'
import type { PopQueues } from './pop-queues.ts'
import type { QueueReader } from './queue-reader.ts'

export interface PeekParts {
  readonly store: Store
  readonly queues: PopQueues
}

export interface PeekResult {
  /** Commit-log records. */
  readonly records: Buffer
  readonly remainingCount: number
}

/** Java: PeekMessageProcessor. */
export async function peek(
  { store, queues }: PeekParts,
  sources: readonly Source[],
  messageCountMax: number,
): Promise<PeekResult> {
  const parts: Buffer[] = []
  let countLeft = messageCountMax
  let bytesLeft = store.reads.limits.inMemory.bytesMax
  let remainingCount = 0
  for (const source of sources) {
    const { storedTopic, queueId, filter } = source
    const firstOffset = store.reads.minOffsetSync(storedTopic, queueId)
    const queueOffset = Math.max(firstOffset, queues.nextOffsetOf(source))
    remainingCount += store.maxQueueOffset(storedTopic, queueId) - queueOffset
    if (countLeft === 0) continue
    const limits = { messageCountMax: countLeft, bytesMax: bytesLeft }
    const request = { queueOffset, ...limits, filter, skipsHidden: true }
    const { records, messageCount } = await store.read(storedTopic, queueId, request)
    if (countLeft < messageCountMax && records.length > bytesLeft) continue
    parts.push(records)
    countLeft -= messageCount
    bytesLeft -= records.length
    remainingCount -= messageCount
  }
  return { records: Buffer.concat(parts), remainingCount }
}

/**
 * Whether a pop may find messages (NotificationProcessor). It looks only at the next ones.
 * @returns undefined while messages are read for the filter
 */
export function hasMessages(
  parts: PeekParts & { readonly reader: QueueReader },
  selection: PopSelection,
  sources: readonly Source[],
): boolean | undefined {
  let isReading = false
  for (const source of sources) {
    const hasAny = hasMessagesIn(parts, selection, source)
    if (hasAny === true) return true
    isReading ||= hasAny === undefined
  }
  return isReading ? undefined : false
}

function hasMessagesIn(
  { store, queues, reader }: PeekParts & { readonly reader: QueueReader },
  { isOrderly, attemptId }: PopSelection,
  source: Source,
): boolean | undefined {
  const { storedTopic, queueId, filter } = source
  const queue = queues.find(source)
  if (isOrderly === true && queue !== undefined && queue.inFlightCount > 0) {
    queue.isAwaited = true
    return !queue.isLocked(attemptId, queues.clock())
  }
  const queueOffset = queues.nextOffsetOf(source)
  const tail = store.followQueue(storedTopic, queueId)
  if (tail === undefined) {
    const isDue = queue?.firstDue(queues.clock()) !== undefined
    return isDue || queueOffset < store.maxQueueOffset(storedTopic, queueId)
  }
  if (queueOffset >= tail.nextQueueOffset) return false
  if (filter === undefined) return true
  const read = reader.read(source, { queueOffset, messageCountMax: 1, filter }, queue ?? tail)
  return read && (read.records.length > 0 || read.nextOffset < tail.nextQueueOffset)
}
