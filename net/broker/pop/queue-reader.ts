/**
 * Reads queues without waiting. When messages exist but cannot be read yet, it starts what is
 * needed, and reports the topic once another read may succeed.
 */
import { StoreError } from '../../../engine/base/errors.ts'
import { setImmediate } from '../../../engine/base/real-timers.ts'
import { toError } from '../../../engine/base/realms.ts'
import { readInt32 } from '../../../engine/format/big-endian.ts'
import { RECORD_MIN_BYTES, RECORD_SIZE_AT } from '../../../engine/format/record-format.ts'
import {
  copyOf,
  createQueueRecords,
  type GetRequest,
  type Reads,
  type Store,
} from '../../../workers/store/store.ts'
import type { StuckQueues } from '../polling/stuck-queues.ts'
import { type Reader, readerNameOf } from '../subscriptions/reader-name.ts'
import type { PopQueue } from './pop-queue.ts'

type QueueName = Pick<PopQueue, 'storedTopic' | 'queueId'> & Reader
/** @param reader the only one that is concerned. @default all */
type OnReadable = (storedTopic: string, reader?: string) => void
/** The names of readers, by stored topic. */
type Readers = Map<string, Set<string>>

/** The records that match, as copies. There are none when only others were found. */
export interface QueueRead {
  readonly records: readonly Buffer[]
  readonly totalBytes: number
  readonly startOffset: number
  readonly nextOffset: number
  /** See `QueueRecords`. */
  readonly hiddenCount: number
}

export class QueueReader {
  readonly #store: Store
  readonly #stuck: StuckQueues
  readonly #onReadable: OnReadable
  readonly #reader: Reads
  readonly #records = createQueueRecords()
  /** Readers with a read in progress. If it has failed, its error for the pops that waited. */
  readonly #reading = new Map<object, Error | undefined>()
  /** Their next messages are not built, or not confirmed by the replicas. */
  readonly #unbuilt: Readers = new Map()
  readonly #soon: Readers = new Map()

  constructor(store: Store, stuck: StuckQueues, onReadable: OnReadable) {
    this.#stuck = stuck
    this.#store = store
    this.#reader = store.reads
    this.#onReadable = onReadable
  }

  /**
   * Reads at an offset before the end of the queue.
   * @param reader has one read at a time
   * @returns undefined when the messages cannot be read yet
   * @throws {StoreError} for a corrupt record, and when the disk fails
   */
  read(queue: QueueName, request: GetRequest, reader: object = queue): QueueRead | undefined {
    const failure = this.#reading.get(reader)
    if (failure !== undefined) throw failure
    if (this.#reading.has(reader)) return undefined
    const { reputOffset } = this.#store
    const { queueId, storedTopic } = queue
    const result = this.#reader.queue(storedTopic, queueId, request, this.#records)
    if (result instanceof Promise) {
      const read = this.#stuck.watch(storedTopic, queueId, request.queueOffset, result)
      void this.#reportAfter(queue, reader, read)
      return undefined
    }
    this.#stuck.noteRead(storedTopic, queueId, request.queueOffset, result)
    const { nextBeginOffset: nextOffset, totalBytes, hiddenCount } = result
    if (nextOffset > request.queueOffset) {
      const records = recordsIn(copyOf(result.spans))
      return { records, totalBytes, startOffset: request.queueOffset, nextOffset, hiddenCount }
    }
    // Ask for the event after the read: so no unit built in between is missed.
    if (this.#store.wantReput(reputOffset)) addReader(this.#unbuilt, queue)
    else this.continueSoon(queue)
    return undefined
  }

  /** Whether a read of this queue waits for the disk. */
  isLoading(queue: QueueName): boolean {
    return this.#reading.has(queue)
  }

  /** Reports a queue's reader in the next tick, after other requests had their turn. */
  continueSoon(queue: QueueName): void {
    if (this.#soon.size === 0) setImmediate(() => this.#report(this.#soon))
    addReader(this.#soon, queue)
  }

  onReput(): void {
    if (this.#unbuilt.size > 0) this.#report(this.#unbuilt)
  }

  #report(waiting: Readers): void {
    const topics = [...waiting]
    waiting.clear()
    for (const [topic, names] of topics) for (const name of names) this.#onReadable(topic, name)
  }

  /** The records are dropped: who gets which of them is decided when the pops try again. */
  async #reportAfter(queue: QueueName, reader: object, read: Promise<unknown>): Promise<void> {
    // Each of thousands of members may have such a read.
    const concerned = queue.member === undefined ? undefined : readerNameOf(queue)
    this.#reading.set(reader, undefined)
    try {
      await read
    } catch (error) {
      this.#reading.set(reader, toError(error))
      this.#onReadable(queue.storedTopic, concerned)
      return
    } finally {
      this.#reading.delete(reader)
    }
    this.#onReadable(queue.storedTopic, concerned)
  }
}

function addReader(readers: Readers, queue: QueueName): void {
  const names = readers.get(queue.storedTopic) ?? new Set()
  readers.set(queue.storedTopic, names.add(readerNameOf(queue)))
}

function recordsIn(bytes: Buffer): Buffer[] {
  const end = bytes.length
  const records: Buffer[] = []
  for (let at = 0; at < end;) {
    const size = readInt32(bytes, at + RECORD_SIZE_AT)
    if (size < RECORD_MIN_BYTES || at + size > end) {
      throw new StoreError('STORE_RECORD_CORRUPT', `a record has the impossible size ${size}`)
    }
    records.push(bytes.subarray(at, at + size))
    at += size
  }
  return records
}
