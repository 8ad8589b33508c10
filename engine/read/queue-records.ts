import { GetStatus } from './get-status.ts'
import type { LogSpan } from './log-span.ts'

/** Result of a read by queue offset. */
export interface QueueRecords {
  status: GetStatus
  /** Queue offset of the next read. */
  nextBeginOffset: number
  minOffset: number
  maxOffset: number
  messageCount: number
  totalBytes: number
  /** Messages of a light queue that were skipped, see `ListedQueue.hides`. */
  hiddenCount: number
  /** Adjacent records share a span. */
  readonly spans: LogSpan[]
  /** Whether the records are so old that a replica should serve them. */
  isFarBehind: boolean
}

export function createQueueRecords(): QueueRecords {
  return {
    status: GetStatus.NO_MESSAGE_IN_QUEUE,
    nextBeginOffset: 0,
    minOffset: 0,
    maxOffset: 0,
    messageCount: 0,
    totalBytes: 0,
    hiddenCount: 0,
    spans: [],
    isFarBehind: false,
  }
}
