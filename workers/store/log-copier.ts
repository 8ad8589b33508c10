/**
 * Copies the log of another store, byte for byte. The bytes may come in any pieces. Only complete
 * records that match their checksum are appended, so this log stays readable whatever comes.
 */
import { StoreError } from '../../engine/base/errors.ts'
import { MIB } from '../../engine/base/units.ts'
import { messageCountOf } from '../../engine/format/inner-batch.ts'
import {
  createRecordView,
  type ReadRecordOptions,
  RecordVerdict,
  readRecord,
} from '../../engine/format/record-decoder.ts'
import { BLANK_MAGIC, BLANK_RECORD_BYTES } from '../../engine/format/record-format.ts'
import { entersConsumeQueue, INNER_BATCH_FLAG } from '../../engine/format/sys-flag.ts'
import { AppendOutcome } from '../../engine/log/append-outcome.ts'
import type { QueueTail } from '../../engine/log/queue-tail.ts'
import { TopicEntries } from '../../engine/queue/topic-entries.ts'
import { matchesChecksum } from '../../engine/read/record-check.ts'
import { ChecksumBuffer } from '../../engine/simd/checksum-buffer.ts'
import type { ThreadedStore } from './threaded-store.ts'

const UNCHECKED: ReadRecordOptions = { checkCrc: false }
const REST_BYTES_FIRST = 2 * MIB
const OTHER_SIZE = 'its segments have another size (mappedFileSizeCommitLog)'

export interface LogCopierEvents {
  /** Everything is appended again: {@link LogCopier.add} takes more bytes. */
  onDrained(): void
  /** What was added is not all in the log: {@link LogCopier.restart}, and get it again. */
  onFailed(error: unknown): void
}

/** A topic whose messages were copied. */
export interface CopiedTopic {
  readonly name: Buffer
  readonly topic: string
  /** One more than the highest queue id so far. */
  queueCount: number
}

export class LogCopier {
  /** Topics since the first of their messages. The owner removes those that it knows. */
  readonly newTopics = new Set<CopiedTopic>()
  readonly #store: ThreadedStore
  readonly #events: LogCopierEvents
  readonly #view = createRecordView()
  readonly #topics = new TopicEntries((name): CopiedTopic => {
    const topic = { name, topic: name.toString(), queueCount: 0 }
    this.#store.topicNames.claim(topic.topic)
    this.newTopics.add(topic)
    return topic
  })
  /** Begins with the received bytes that are not appended yet. It grows as needed. */
  #rest = new ChecksumBuffer(REST_BYTES_FIRST)
  #restBytes = 0
  #receivedOffset = 0
  #isWaiting = false
  /** A queue is being prepared for the next record. */
  #isPreparing = false
  #isUrgent = false

  /** Makes a copier for as long as the store is open. */
  constructor(store: ThreadedStore, events: LogCopierEvents) {
    this.#store = store
    this.#events = events
    store.listen({
      onReady: () => this.#resume(),
      onRolledBack: (_, error) => this.#events.onFailed(error),
    })
    this.restart()
  }

  /**
   * Forgets the start of an incomplete record.
   * @returns the physical offset of the next byte to {@link add}
   */
  restart(): number {
    this.#restBytes = 0
    this.#isWaiting = false
    this.#receivedOffset = this.#store.log.appendedOffset
    return this.#receivedOffset
  }

  /** Whether the copy may use the room above the limit for sends. */
  set isUrgent(isUrgent: boolean) {
    this.#isUrgent = isUrgent
    if (isUrgent) this.#resume()
  }

  /** Physical offset of the next byte to {@link add}. */
  get receivedOffset(): number {
    return this.#receivedOffset
  }

  /** Bytes that were added and are not appended yet. */
  get waitingBytes(): number {
    return this.#restBytes
  }

  /**
   * Adds the next bytes of the other log, and appends the records that are complete with them.
   * The bytes may be overwritten when this returns.
   * @returns false when some have to wait, for a segment, for room on the disk or for a queue. Read
   * no more until `onDrained`: what is added before that takes memory.
   * @throws {StoreError} `STORE_RECORD_CORRUPT` for bytes that do not continue this log,
   * `STORE_NAME_UNSUPPORTED`, or why the store is read-only
   */
  add(bytes: Buffer): boolean {
    this.#receivedOffset += bytes.length
    const restBytes = this.#restBytes + bytes.length
    const { bytes: rest } = this.#rest
    if (restBytes > rest.length) {
      this.#rest = new ChecksumBuffer(Math.max(restBytes, 2 * rest.length))
      rest.copy(this.#rest.bytes, 0, 0, this.#restBytes)
    }
    this.#rest.bytes.set(bytes, this.#restBytes)
    this.#restBytes = restBytes
    this.#isWaiting ||= !this.#appendRest()
    return !this.#isWaiting
  }

  #resume(): void {
    if (!this.#isWaiting || this.#isPreparing) return
    try {
      this.#isWaiting = !this.#appendRest()
    } catch (error) {
      this.#isWaiting = false
      this.#events.onFailed(error)
      return
    }
    if (!this.#isWaiting) this.#events.onDrained()
  }

  /** @returns false when a complete record has to wait */
  #appendRest(): boolean {
    if (this.#isPreparing) return false
    const { bytes } = this.#rest
    const end = this.#restBytes
    let at = 0
    let isAppended = true
    while (isAppended) {
      // The rest of a segment after its blank is not needed.
      const offset = this.#receivedOffset - (end - at)
      at = Math.min(end, at + this.#store.log.appendedOffset - offset)
      const verdict = readRecord(bytes, at, end, this.#view, UNCHECKED)
      const isBlank = this.#view.magic === BLANK_MAGIC
      if (verdict === RecordVerdict.NEED_MORE && !isBlank) break
      isAppended = isBlank ? this.#endSegment() : this.#appendRecord(bytes, verdict)
    }
    bytes.copyWithin(0, at, end)
    this.#restBytes = end - at
    return isAppended
  }

  #appendRecord(bytes: Buffer, verdict: RecordVerdict): boolean {
    const view = this.#view
    const { log } = this.#store
    const offset = log.appendedOffset
    const roomBytes = log.segments.segmentBytes - (offset % log.segments.segmentBytes)
    if (verdict !== RecordVerdict.WHOLE) throw corrupt(offset, verdict)
    if (!matchesChecksum(this.#rest, view)) throw corrupt(offset, RecordVerdict.BAD_CRC)
    if (view.physicalOffset !== offset) throw corrupt(offset, `a record of ${view.physicalOffset}`)
    if (view.totalBytes + BLANK_RECORD_BYTES > roomBytes) throw corrupt(offset, OTHER_SIZE)

    if (!entersConsumeQueue(view.sysFlag)) {
      return this.#copy(bytes, undefined, 0)
    }
    const topic = this.#topics.of(bytes, view.topicStart, view.topicEnd)
    topic.queueCount = Math.max(topic.queueCount, view.queueId + 1)
    const tail = this.#store.tail(topic.topic, view.queueId)
    if (!this.#isPrepared(tail)) return false
    return this.#copy(bytes, tail, messageCountOf(bytes, view))
  }

  /** The minimum of free space stays. */
  get #mayUseRoom(): boolean {
    if (!this.#isUrgent) return false
    const { log, retention } = this.#store
    return log.appendedOffset + this.#view.totalBytes < retention.roomEndOffset
  }

  #copy(bytes: Buffer, tail: QueueTail | undefined, count: number): boolean {
    const { log } = this.#store
    if (!this.#mayUseRoom) return this.#isAppended(log.copyRecord(bytes, this.#view, tail, count))
    const copy = () => log.copyRecord(bytes, this.#view, tail, count)
    return this.#isAppended(log.despiteShortage(copy))
  }

  #endSegment(): boolean {
    const { log } = this.#store
    const { appendedOffset: offset, segments } = log
    const isAtEnd = (offset + this.#view.totalBytes) % segments.segmentBytes === 0
    if (!isAtEnd) throw corrupt(offset, OTHER_SIZE)
    const copy = () => log.copyBlank()
    return this.#isAppended(this.#mayUseRoom ? log.despiteShortage(copy) : copy())
  }

  #isAppended(outcome: AppendOutcome): boolean {
    if (outcome === AppendOutcome.APPENDED) return true
    if (outcome === AppendOutcome.NOT_READY || outcome === AppendOutcome.DISK_FULL) return false
    const { log } = this.#store
    throw log.refusal ?? corrupt(log.appendedOffset, 'a record that is longer than a segment')
  }

  /** Whether the queue can take the record now; otherwise makes it ready. */
  #isPrepared(tail: QueueTail): boolean {
    const { queueOffset, sysFlag } = this.#view
    const isBatch = (sysFlag & INNER_BATCH_FLAG) !== 0
    if (this.#store.deletions.isPending(tail.topic)) {
      this.#prepare(this.#store.deletions.whenDeleted(tail.topic))
      return false
    }
    if (queueOffset === 0 && tail.nextQueueOffset > 0) {
      // The topic was deleted, and this is the first message of the next one with its name.
      this.#prepare(this.#store.restartQueue(tail))
      return false
    }
    if (isBatch && !this.#store.keepsBatches(tail.topic)) {
      this.#prepare(this.#store.keepBatches(tail.topic))
      return false
    }
    return true
  }

  #prepare(preparation: Promise<void>): void {
    this.#isPreparing = true
    preparation.then(
      () => {
        this.#isPreparing = false
        this.#resume()
      },
      (error: unknown) => {
        this.#isPreparing = false
        this.#events.onFailed(error)
      },
    )
  }
}

function corrupt(offset: number, found: string): StoreError {
  const message = `the copied log does not continue at ${offset}: ${found}`
  return new StoreError('STORE_RECORD_CORRUPT', message)
}
