/**
 * Reads queues without waiting. When messages exist but cannot be read yet, it starts what is
 * needed, and reports the topic once another read may succeed.
 */
import { StoreError } from '../../../engine/base/errors.ts'
import { toError } from '../../../engine/base/realms.ts'
import type { ColdRange } from '../../../engine/file/cold-range.ts'
import { readInt32 } from '../../../engine/format/big-endian.ts'
import { RECORD_MIN_BYTES, RECORD_SIZE_AT } from '../../../engine/format/record-format.ts'
import { createGetResult, type GetResult } from '../../../engine/read/get-result.ts'
import { GetStatus } from '../../../engine/read/get-status.ts'
import type { GetRequest } from '../../../engine/read/message-reader.ts'
import { warmUnlessGone } from '../../../workers/cold-reader.ts'
import type { ThreadedStore } from '../../../workers/threaded-store.ts'
import type { PopQueue } from './pop-queue.ts'

/** The records that match, as copies. There are none when only others were found. */
export interface QueueRead {
  readonly records: readonly Buffer[]
  readonly totalBytes: number
  readonly nextOffset: number
}

export class QueueReader {
  readonly #store: ThreadedStore
  readonly #onReadable: (storedTopic: string) => void
  readonly #result = createGetResult()
  readonly #warming = new Set<PopQueue>()
  /** The error of a queue's last read from the disk, for its next reader. */
  readonly #failures = new WeakMap<PopQueue, Error>()
  /** Topics with messages that are not built, or not confirmed by the replicas. */
  readonly #unbuilt = new Set<string>()
  readonly #soon = new Set<string>()

  constructor(store: ThreadedStore, onReadable: (storedTopic: string) => void) {
    this.#store = store
    this.#onReadable = onReadable
  }

  /**
   * Reads at an offset before the end of the queue.
   * @returns undefined when the messages cannot be read yet
   * @throws {StoreError} for a corrupt record, and when the disk fails
   */
  read(queue: PopQueue, request: GetRequest): QueueRead | undefined {
    if (this.#warming.has(queue)) return undefined
    const result = this.#result
    const { reputOffset } = this.#store
    const failure = this.#failures.get(queue)
    this.#failures.delete(queue)
    this.#store.get(queue.storedTopic, queue.queueId, request, result)
    if (result.status === GetStatus.COLD) {
      if (failure !== undefined) throw failure
      void this.#warm(queue, [...result.coldRanges])
      return undefined
    }
    const { nextBeginOffset: nextOffset, totalBytes } = result
    if (nextOffset > request.queueOffset) {
      return { records: copyRecords(result), totalBytes, nextOffset }
    }
    // Ask for the event after the read: so no unit built in between is missed.
    if (this.#store.wantReput(reputOffset)) this.#unbuilt.add(queue.storedTopic)
    else this.continueSoon(queue.storedTopic)
    return undefined
  }

  /** Reports a topic in the next tick, after other requests had their turn. */
  continueSoon(storedTopic: string): void {
    if (this.#soon.size === 0) setImmediate(() => this.#report(this.#soon))
    this.#soon.add(storedTopic)
  }

  onReput(): void {
    if (this.#unbuilt.size > 0) this.#report(this.#unbuilt)
  }

  #report(waiting: Set<string>): void {
    const topics = [...waiting]
    waiting.clear()
    for (const topic of topics) this.#onReadable(topic)
  }

  async #warm(queue: PopQueue, ranges: readonly ColdRange[]): Promise<void> {
    this.#warming.add(queue)
    const failure = await warmUnlessGone(this.#store.warm(ranges)).catch(toError)
    if (failure !== undefined) this.#failures.set(queue, failure)
    this.#warming.delete(queue)
    this.#onReadable(queue.storedTopic)
  }
}

/** Copies the records out of the mapped log, into one allocation. */
function copyRecords({ slices, totalBytes }: GetResult): Buffer[] {
  const bytes = Buffer.allocUnsafe(totalBytes)
  let end = 0
  for (const { segment, start, lengthBytes } of slices) {
    end += segment.region.bytes.copy(bytes, end, start, start + lengthBytes)
  }
  const records: Buffer[] = []
  for (let at = 0; at < end; ) {
    const size = readInt32(bytes, at + RECORD_SIZE_AT)
    if (size < RECORD_MIN_BYTES || at + size > end) {
      throw new StoreError('STORE_RECORD_CORRUPT', `a record has the impossible size ${size}`)
    }
    records.push(bytes.subarray(at, at + size))
    at += size
  }
  return records
}
