/**
 * Appends the unfinished dead letters of the oldest segments to their queues again, so that these
 * segments can be deleted. A kill or a failover at any step doubles no letter:
 *
 *     announce the move ─▶ append a batch ─▶ flushed and irrevocable ─▶ enter the copies ─▶ …
 *
 * A master that finds a move announced reads the end of the queue for its copies.
 */

import type { SerialTasks } from '../../../engine/base/serial-tasks.ts'
import { MIB } from '../../../engine/base/units.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { encodeProperties } from '../../../engine/format/properties-codec.ts'
import { createRecordView, readRecord } from '../../../engine/format/record-decoder.ts'
import { messagesIn, type StoredMessage } from '../../../engine/format/stored-message.ts'
import type { QueueKey, Store } from '../../../workers/store/store.ts'
import { formatMove, historyOf, MOVE_PROPERTY } from '../../protocol/dead-letters.ts'
import { addRange, type OffsetRange, sizeOf, within } from '../../protocol/offset-ranges.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from '../base/broker-error.ts'
import { assertDurable, type Durability } from '../base/durability.ts'
import { setProperties, setQueue, sourceOfRecord } from '../base/message-source.ts'
import type { MessageWriter } from '../base/message-writer.ts'
import { whenCaughtUp } from '../base/reput-wait.ts'
import { DISPENSABLE_PROPERTIES, shrinkToFit } from '../base/stored-again.ts'
import type { LetterLedger } from './letter-ledger.ts'

/** Of the disk, for moved letters. */
const DISK_SHARE = 0.1
/** Copies expire in runs of at most this part of their space, and exceed it by at most a batch. */
const RUNS_PER_SPACE = 64
const BATCHES_PER_SPACE = 16
const BATCH_BYTES_MAX = 4 * MIB
const BATCH_COUNT_MAX = 256
const READ_COUNT = 32
/** A copy that is too long loses these, the least useful first. */
const ADDED_PROPERTIES = [...DISPENSABLE_PROPERTIES, PropertyName.DELAY_TIME_LEVEL, MOVE_PROPERTY]

export interface LetterMoverParts {
  readonly store: Store
  readonly ledger: LetterLedger
  readonly writer: MessageWriter
  readonly durability: Pick<Durability, 'whenProgressCopied' | 'whenSettled'>
  /** Requests have their turn between two batches. */
  readonly tasks: SerialTasks
}

export interface Letter {
  readonly queue: QueueKey
  readonly message: StoredMessage
  readonly record: Buffer
}

export class LetterMover {
  readonly #parts: LetterMoverParts
  /** Whether the ledger may lack copies that are in the log. */
  #mayLackCopies = true
  /** The physical offsets of the copies that this process has written. */
  #written: OffsetRange[] = []

  constructor(parts: LetterMoverParts) {
    this.#parts = parts
  }

  /** The bytes that moved letters may take. */
  get spaceBytes(): number {
    return DISK_SHARE * this.#parts.store.retention.diskBytes
  }

  /** The bytes of the log from a physical offset on that are copies of unfinished letters. */
  copyBytesFrom(from: number): number {
    const runs = this.runs()
    const wholeBytes = runs.reduce((sum, { run }) => sum + run.bytes, 0)
    const share = runs.reduce((sum, { bytes }) => sum + bytes, 0) / Math.max(1, wholeBytes)
    return share * sizeOf(within(this.#written, { from, to: Infinity }))
  }

  /** Runs a task alone, with all copies in the ledger. */
  alone<Result>(task: () => Promise<Result>): Promise<Result> {
    return this.#parts.tasks.run(async () => {
      if (this.#mayLackCopies) await this.#enterFoundCopies()
      return task()
    })
  }

  /**
   * Moves the letters of these queues that lie before a physical offset.
   * @param isEarly the segment has not expired. Only letters that have may then make room.
   * @throws {StoreError} when the disk has no room
   * @throws {BrokerError} when the move cannot be made durable, or young letters fill their space
   */
  async move(queues: readonly QueueKey[], endOffset: number, isEarly: boolean): Promise<void> {
    const { ledger, store } = this.#parts
    const youngMs = isEarly ? store.log.clock() - store.config.fileReservedMs : Infinity
    const makeRoom = (): void => {
      if (!this.#expireOldest(youngMs)) throw failure('moved ones take a tenth of the disk')
    }
    makeRoom()
    const left = [...queues]
    const setMoving = (isMoving: boolean): void => {
      for (const queue of queues) if (this.#exists(queue)) ledger.setMoving(queue, isMoving)
    }
    await this.alone(async () => setMoving(true))
    try {
      await this.whenDurable()
      while (left.length > 0) {
        await this.alone(() => this.#moveBatch(left, endOffset))
        if (left.length > 0) makeRoom()
      }
      this.#expireOldest(youngMs)
    } catch (error) {
      this.#mayLackCopies = true
      throw error
    }
    setMoving(false)
    await this.whenDurable()
  }

  /** Resolves when the ledger is saved and replicated. @throws {BrokerError} when it is not */
  async whenDurable(): Promise<void> {
    const { durability, ledger } = this.#parts
    const [isSaved, late] = await Promise.all([ledger.save(), durability.whenProgressCopied()])
    assertDurable(late)
    if (!isSaved) throw failure('the state of the dead letters cannot be saved: see the log')
  }

  /** Reads letters in their order. @throws {BrokerError} at one that is not readable yet */
  async *read(queue: QueueKey, { from, to }: OffsetRange): AsyncGenerator<Letter, void, undefined> {
    for (let queueOffset = from; queueOffset < to;) {
      const request = { queueOffset, messageCountMax: Math.min(READ_COUNT, to - queueOffset) }
      const read = await this.#parts.store.read(queue.topic, queue.queueId, request)
      if (read.nextBeginOffset <= queueOffset) {
        throw failure(`offset ${queueOffset} of ${queue.topic} is not readable yet`)
      }
      let at = 0
      for (const message of messagesIn(read.records)) {
        const record = read.records.subarray(at, (at += message.totalBytes))
        if (message.queueOffset < to) yield { queue, message, record }
      }
      queueOffset = read.nextBeginOffset
    }
  }

  /** The runs of all queues that have unfinished letters, the oldest first. */
  runs() {
    const { ledger } = this.#parts
    const runsOf = (queue: QueueKey) =>
      (ledger.entryOf(queue)?.runs ?? []).map((run) => {
        return { queue, run, bytes: ledger.bytesOf(queue, run) }
      })
    return ledger
      .queues()
      .flatMap(runsOf)
      .filter(({ bytes }) => bytes > 0)
      .sort((left, right) => left.run.oldestMs - right.run.oldestMs)
  }

  #exists({ topic }: QueueKey): boolean {
    return this.#parts.ledger.queues(topic).length > 0
  }

  /** Removes the queues that it has completed from `left`. */
  async #moveBatch(left: QueueKey[], endOffset: number): Promise<void> {
    const { durability, ledger, store } = this.#parts
    const letters = await this.#nextBatch(left, endOffset)
    const needed = letters.filter(({ queue }) => this.#exists(queue))
    if (needed.length === 0) return
    this.#mayLackCopies = true
    const from = store.log.appendedOffset
    const results = await Promise.allSettled(needed.map((letter) => this.#copy(letter)))
    this.#written = within(this.#written, { from: store.log.segments.startOffset, to: from })
    addRange(this.#written, { from, to: store.log.appendedOffset })
    if (!(await durability.whenSettled())) throw notSettled()
    for (const [at, result] of results.entries()) {
      const { message, queue } = needed[at]!
      if (result.status === 'rejected' || !this.#exists(queue)) continue
      const { bytes, queueOffset: offset } = result.value
      const { firstMs } = historyOf(message)
      this.#enter(queue, { offset, bytes, movedFrom: message.queueOffset, firstMs })
    }
    for (const queue of new Set(needed.map((letter) => letter.queue))) {
      if (this.#exists(queue)) ledger.setMoving(queue, true)
    }
    this.#mayLackCopies = false
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }

  async #nextBatch(left: QueueKey[], endOffset: number): Promise<Letter[]> {
    const batch: Letter[] = []
    let leftBytes = Math.min(BATCH_BYTES_MAX, this.spaceBytes / BATCHES_PER_SPACE)
    for (; left.length > 0; left.pop()) {
      for await (const letter of this.#lettersBefore(left.at(-1)!, endOffset)) {
        leftBytes -= letter.record.length
        if (batch.push(letter) === BATCH_COUNT_MAX || leftBytes <= 0) return batch
      }
    }
    return batch
  }

  async *#lettersBefore(queue: QueueKey, endOffset: number): AsyncGenerator<Letter> {
    const { ledger, store } = this.#parts
    if (!this.#exists(queue)) return
    const to = await (await store.reads.offsetsAt(endOffset))(queue)
    for (const range of [...ledger.unfinished(queue, { from: 0, to })]) {
      for await (const letter of this.read(queue, range)) {
        const from = letter.message.queueOffset
        const isExpired = store.reads.expiry?.hasExpired(
          queue.topic,
          historyOf(letter.message).firstMs,
        )
        if (isExpired === true) ledger.expire(queue, { from, to: from + 1 }, 'topic')
        else yield letter
      }
    }
  }

  #copy({ message, queue, record }: Letter) {
    const { store, writer } = this.#parts
    const view = createRecordView()
    readRecord(record, 0, record.length, view, { checkCrc: false })
    const source = sourceOfRecord(record, view)
    const place = () => {
      const tail = store.tail(queue.topic, queue.queueId)
      const move = formatMove(message, tail.nextQueueOffset)
      setProperties(source, encodeProperties(new Map(message.properties).set(MOVE_PROPERTY, move)))
      setQueue(source, Buffer.from(queue.topic), queue.queueId)
      shrinkToFit(source, store.log, ADDED_PROPERTIES)
      return tail
    }
    return writer.put(source, place, message.physicalOffset)
  }

  #enter(queue: QueueKey, copy: Parameters<LetterLedger['noteCopy']>[1]): void {
    this.#parts.ledger.noteCopy(queue, copy, this.spaceBytes / RUNS_PER_SPACE)
  }

  /** Letters from `youngMs` on stay. @returns whether the rest fits into its space */
  #expireOldest(youngMs: number): boolean {
    const runs = this.runs()
    let excessBytes = runs.reduce((sum, { bytes }) => sum + bytes, 0) - this.spaceBytes
    for (const { queue, run, bytes } of runs) {
      if (excessBytes <= 0 || run.newestMs >= youngMs) break
      this.#parts.ledger.expire(queue, run, 'letters')
      excessBytes -= bytes
    }
    return excessBytes <= 0
  }

  /** Completes the moves that an earlier master, or a failure, has left. */
  async #enterFoundCopies(): Promise<void> {
    const { durability, ledger, store } = this.#parts
    for (const queue of ledger.queues()) {
      const from = ledger.entryOf(queue)?.movingOffset
      if (from === undefined) continue
      const to = store.maxQueueOffset(queue.topic, queue.queueId)
      if (from < to && !(await durability.whenSettled())) throw notSettled()
      await whenCaughtUp(store)
      const copies = []
      for await (const { message } of this.read(queue, { from, to })) {
        const { firstMs, movedFrom } = historyOf(message)
        const { queueOffset: offset, totalBytes: bytes } = message
        if (movedFrom !== undefined) copies.push({ offset, bytes, movedFrom, firstMs })
      }
      if (!this.#exists(queue)) continue
      for (const copy of copies) this.#enter(queue, copy)
      ledger.setMoving(queue, false)
    }
    this.#mayLackCopies = false
  }
}

function notSettled(): BrokerError {
  return failure('the copies of dead letters were not flushed or replicated in time')
}

function failure(remark: string): BrokerError {
  return new BrokerError(ResponseCode.SYSTEM_ERROR, remark)
}
