import type { ColdRange } from '../../engine/file/cold-range.ts'
import { messagesIn, type StoredMessage } from '../../engine/format/stored-message.ts'
import { ANSWER_LIMITS } from '../../engine/read/answer-limits.ts'
import { copyOf, Missing } from '../../engine/read/log-span.ts'
import { createQueueRecords, type QueueRecords } from '../../engine/read/queue-records.ts'
import {
  type GetRequest,
  ResidentReader,
  type ResidentReaderParts,
} from '../../engine/read/resident-reader.ts'
import type { MessageStore } from '../../engine/store/message-store.ts'

/** The status of a read that lacks data in memory. */
export const COLD = 'COLD'

export interface SteppedRead extends Omit<QueueRecords, 'status'> {
  readonly status: QueueRecords['status'] | typeof COLD
  /** What a loader would have to read before the next attempt. */
  readonly coldRanges: readonly ColdRange[]
}

/** Makes one attempt at each read, without a loader. */
export class SteppedReader {
  limits = ANSWER_LIMITS
  readonly parts: ResidentReaderParts
  readonly #store: MessageStore
  readonly #resident: ResidentReader

  constructor(store: MessageStore) {
    this.#store = store
    this.parts = { ...store.readerParts, limits: () => this.limits }
    this.#resident = new ResidentReader(this.parts)
  }

  get(topic: string, queueId: number, request: GetRequest): SteppedRead {
    const store = this.#store
    const [records, missing] = [createQueueRecords(), new Missing()]
    const queue = store.readableQueue(topic, queueId)
    this.#resident.queue(queue, store.tails.tail(topic, queueId), request, records, missing)
    const inLog = missing.log.map(({ physicalOffset, lengthBytes }) => {
      const { path, startOffset } = store.log.segments.find(physicalOffset)!
      return { path, position: physicalOffset - startOffset, lengthBytes }
    })
    const status = missing.isEmpty ? records.status : COLD
    return { ...records, status, coldRanges: [...missing.files, ...inLog] }
  }
}

export function messagesOf({ spans }: SteppedRead): StoredMessage[] {
  return [...messagesIn(copyOf(spans))]
}
