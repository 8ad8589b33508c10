/**
 * Lets waiting requests pass the new messages that their filters reject. The tags of a write are
 * read once, however many groups wait for its queue.
 */

import {
  createQueueRecords,
  GetStatus,
  type MessageFilter,
  type QueueTail,
  type Store,
} from '../../../workers/store/store.ts'

/** A request that is further behind reads by itself. */
const MESSAGE_COUNT_MAX = 256

export type PolledStore = Pick<Store, 'light' | 'reads' | 'reputOffset' | 'wantReput'>

export class NewMessages {
  /** The queue whose readers are being woken. */
  tail!: QueueTail
  /** Queues with messages that are not built or confirmed yet. Wake their readers after that. */
  readonly unbuilt = new Set<QueueTail>()
  readonly #store: PolledStore
  readonly #records = createQueueRecords()
  /** Of the messages between the two offsets. */
  readonly #tagsCodes: number[] = []
  #startOffset: number | undefined
  #endOffset: number | undefined
  readonly #collector: MessageFilter = {
    matchesTagsCode: (tagsCode) => {
      this.#tagsCodes.push(tagsCode)
      return false
    },
  }

  constructor(store: PolledStore) {
    this.#store = store
  }

  turnTo(tail: QueueTail): void {
    this.tail = tail
    this.#startOffset = undefined
  }

  /** @returns the offset at which a request keeps waiting; undefined when it has to look */
  skip(offset: number, filter: MessageFilter): number | undefined {
    if (filter.matchesRecord !== undefined) return this.#scan(offset, filter)
    if (offset !== this.#startOffset) {
      this.#tagsCodes.length = 0
      this.#startOffset = offset
      this.#endOffset = this.#scan(offset, this.#collector)
    }
    for (const tagsCode of this.#tagsCodes) if (filter.matchesTagsCode(tagsCode)) return undefined
    return this.#endOffset
  }

  /** If the read fails or needs the disk, the request repeats it, and reports any error. */
  #scan(queueOffset: number, filter: MessageFilter): number | undefined {
    const { tail } = this
    const { reads, reputOffset } = this.#store
    if (tail.nextQueueOffset - queueOffset > MESSAGE_COUNT_MAX) return undefined
    try {
      const request = { queueOffset, messageCountMax: 1, filter }
      const read = reads.queue(tail.topic, tail.queueId, request, this.#records)
      if (read instanceof Promise) return void Promise.allSettled([read])
    } catch {
      return undefined
    }
    const { nextBeginOffset, status } = this.#records
    const hasSkipped = status === GetStatus.NO_MATCHED_MESSAGE
    if (!hasSkipped && status !== GetStatus.OFFSET_OVERFLOW_ONE) return undefined
    if (nextBeginOffset === tail.nextQueueOffset) return nextBeginOffset
    // A read takes either built units or recent ones.
    if (nextBeginOffset > queueOffset) return this.#scan(nextBeginOffset, filter)
    if (!this.#store.wantReput(reputOffset)) return this.#scan(queueOffset, filter)
    this.unbuilt.add(tail)
    return nextBeginOffset
  }
}
