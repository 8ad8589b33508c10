/**
 * The queues found by a scan of the log: where each continues, and where it was restarted. Separate
 * scans of parts of the log can be combined in their order.
 */
import { BytesMap } from '../base/bytes-map.ts'
import { messageCountOf } from '../format/inner-batch.ts'
import { entersConsumeQueue } from '../format/sys-flag.ts'
import type { LogScanner } from './log-scanner.ts'

export interface ScannedQueue {
  readonly topic: string
  readonly queueId: number
  /** Queue offset of the first message that the scan met. */
  readonly firstQueueOffset?: number
  /** Queue offset of the next message. */
  nextQueueOffset: number
  /** End of the queue's newest record, as a physical offset. */
  recordEnd: number
  /** Physical offset of the last record with queue offset 0; undefined when the scan met none. */
  startOffset: number | undefined
  /** Whether the scan met records of the queue before that one. */
  isRestarted: boolean
}

export class ScannedQueues implements Iterable<ScannedQueue> {
  #queues = new BytesMap<ScannedQueue>()

  /** Adds a record at a physical offset. */
  add({ view, buffer }: LogScanner, physicalOffset: number): void {
    if (!entersConsumeQueue(view.sysFlag)) return
    const { topicStart, topicEnd, queueId, queueOffset } = view
    const isFirst = queueOffset === 0
    const nextQueueOffset = queueOffset + messageCountOf(buffer, view)
    const recordEnd = physicalOffset + view.totalBytes
    const known = this.#queues.get(buffer, topicStart, topicEnd, queueId)
    if (known !== undefined) {
      known.nextQueueOffset = nextQueueOffset
      known.recordEnd = recordEnd
      // Only an offset of 0 restarts a queue. Any other offset that goes back is damage.
      if (isFirst) known.startOffset = physicalOffset
      if (isFirst) known.isRestarted = true
      return
    }
    this.#queues.set(buffer, topicStart, topicEnd, queueId, {
      topic: buffer.toString('utf8', topicStart, topicEnd),
      queueId,
      firstQueueOffset: queueOffset,
      nextQueueOffset,
      recordEnd,
      startOffset: isFirst ? physicalOffset : undefined,
      isRestarted: false,
    })
  }

  /** Adds the result of a scan that started where this one ended. */
  append(later: Iterable<ScannedQueue>): void {
    for (const queue of later) {
      const topic = Buffer.from(queue.topic)
      const known = this.#queues.get(topic, 0, topic.length, queue.queueId)
      if (known === undefined) {
        this.#queues.set(topic, 0, topic.length, queue.queueId, { ...queue })
        continue
      }
      known.nextQueueOffset = queue.nextQueueOffset
      known.recordEnd = queue.recordEnd
      if (queue.startOffset === undefined) continue
      known.startOffset = queue.startOffset
      known.isRestarted = true
    }
  }

  clear(): void {
    this.#queues = new BytesMap()
  }

  [Symbol.iterator](): Iterator<ScannedQueue> {
    return this.#queues.values()[Symbol.iterator]()
  }
}
