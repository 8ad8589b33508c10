/**
 * Appends to the log in the order of the calls. A call that needs the next segment, or room below
 * the size limit, waits with a copy of its messages, and later calls wait behind it.
 */
import { assert } from '../../engine/base/assert.ts'
import { StoreError } from '../../engine/base/errors.ts'
import type { ProcessHold } from '../../engine/base/process-hold.ts'
import { type RecordSource, recordBytes } from '../../engine/format/record-encoder.ts'
import { AppendOutcome } from '../../engine/log/append-outcome.ts'
import type { CommitLog } from '../../engine/log/commit-log.ts'
import type { QueueTail } from '../../engine/log/queue-tail.ts'
import { RecordSeries } from '../../engine/log/record-series.ts'
import { SERIES_COUNT_MAX } from '../../engine/log/series-memory.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'
import type { Backpressure } from './backpressure.ts'
import { copyOf, type LogInput, type LogMessage, MessageEncoder } from './log-message.ts'
import { withRecordFields } from './log-record.ts'
import { type Placement, Placer, placementOf } from './placement.ts'
import { illegal } from './property-writer.ts'
import { SizeLimit } from './size-limit.ts'
import { WaitingCalls } from './waiting-calls.ts'

/** The position of an appended message. */
export interface AppendResult {
  /** Position in the queue, counted from 0. */
  readonly queueOffset: number
  /** Position in the log, in bytes. */
  readonly physicalOffset: number
  /** Position in its stream, counted from 0, if it has one. */
  readonly streamOffset?: number
}

/** A message with its queue. */
export interface Entry {
  readonly source: RecordSource
  readonly tail: QueueTail
  readonly placement?: Placement | undefined
}

/** A shorter series takes as long as single messages. */
const SERIES_COUNT_MIN = 4

export class LogAppender {
  readonly encoder: MessageEncoder
  readonly placer: Placer
  readonly #store: ThreadedStore
  readonly #log: CommitLog
  readonly #hold: ProcessHold
  readonly #series: RecordSeries | undefined
  readonly #limit: SizeLimit
  readonly #waiting: WaitingCalls
  /** Settles when the last append is done: written, or in `sync` mode flushed. */
  #done: Promise<void> = Promise.resolve()
  /** Whether the next append joins the write of {@link #done}. */
  #isStaging = false

  constructor(store: ThreadedStore, hold: ProcessHold) {
    this.#store = store
    this.#log = store.log
    this.#hold = hold
    this.encoder = new MessageEncoder(store.log.memory, (topic) => store.topicNames.claim(topic))
    this.#series = RecordSeries.open(store.log)
    this.#waiting = new WaitingCalls(hold)
    const retry = () => this.#waiting.retry()
    const endWrite = () => {
      this.#isStaging = false
    }
    this.placer = new Placer(store, retry)
    this.#limit = new SizeLimit(store, retry)
    store.listen({ onWritten: endWrite, onRolledBack: endWrite, onReady: retry, onReadOnly: retry })
  }

  /** Call this right after an append. The appends of one write succeed or fail together. */
  get done(): Promise<void> {
    return this.#done
  }

  /** Whether a new call has to wait behind others. */
  get isBlocked(): boolean {
    return !this.#waiting.isEmpty
  }

  /** @throws {StoreError} why the message is rejected */
  append(given: LogInput): Promise<AppendResult> {
    const message = withRecordFields(given)
    const source = this.#encode(message)
    const tail = this.#store.tail(message.topic, source.queueId)
    const placement = placementOf(message)
    if (this.isBlocked || !this.put(source, tail, placement)) {
      return this.#appendLater(source, tail, placement)
    }
    const result = this.lastResult(placement)
    return this.#done.then(() => result)
  }

  /** Like {@link append}, but `account` gets the outcome. No write follows one that was lost. */
  write(message: LogInput, account: Backpressure): void {
    account.assertNoLoss()
    const source = this.#encode(message)
    const tail = this.#store.tail(message.topic, source.queueId)
    const placement = placementOf(message)
    if (!this.isBlocked && this.put(source, tail, placement)) {
      account.add(recordBytes(source), this.#done)
      return
    }
    const copy = copyOf(source)
    const attempt = () => account.attempt(() => this.put(copy, tail, placement)) || undefined
    account.add(recordBytes(copy), this.inTurn(attempt))
  }

  /** Appends messages in order, up to the first one that is rejected. @throws as {@link append} */
  appendBatch(given: readonly LogInput[]): Promise<AppendResult[]> {
    const messages = given.map(withRecordFields)
    const results: AppendResult[] = []
    while (results.length < messages.length && !this.isBlocked) {
      if (this.#putSeries(messages, results)) continue
      const message = messages[results.length]!
      const source = this.#encode(message)
      const placement = placementOf(message)
      if (!this.put(source, this.#store.tail(message.topic, source.queueId), placement)) break
      results.push(this.lastResult(placement))
    }
    if (results.length < messages.length) return this.#appendRest(messages, results)
    return results.length === 0 ? Promise.resolve(results) : this.#done.then(() => results)
  }

  /** Checks a message, and copies it for a later {@link put}. @throws as {@link append} */
  entryOf(given: LogInput): Entry {
    const message = withRecordFields(given)
    const source = copyOf(this.#encode(message))
    const tail = this.#store.tail(message.topic, source.queueId)
    return { source, tail, placement: placementOf(message) }
  }

  /**
   * Runs `attempt` after the calls that wait, and again while it returns undefined.
   * @returns its result, when the records that it has appended are done
   */
  inTurn<T>(attempt: () => T | undefined): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const call = (): boolean => {
      const result = attempt()
      if (result !== undefined) this.#done.then(() => resolve(result), reject)
      return result !== undefined
    }
    this.#waiting.add({ attempt: call, fail: reject })
    return promise
  }

  /** Like {@link inTurn}, but the turn begins with `prepare`, for which later calls wait too. */
  inTurnAfter<T>(prepare: () => Promise<void>, attempt: () => T | undefined): Promise<T> {
    let outcome: PromiseSettledResult<void> | 'pending' | undefined
    const run = async (): Promise<void> => {
      outcome = 'pending'
      ;[outcome] = await Promise.allSettled([prepare()])
      this.#waiting.retry()
    }
    return this.inTurn(() => {
      if (outcome === undefined) void run()
      if (typeof outcome !== 'object') return undefined
      if (outcome.status === 'rejected') throw outcome.reason
      return attempt()
    })
  }

  /** Resolves when all calls so far have appended their records, or have failed. */
  whenAppended(): Promise<void> {
    return new Promise((resolve) => {
      const attempt = (): boolean => {
        resolve()
        return true
      }
      this.#waiting.add({ attempt, fail: () => resolve() })
    })
  }

  /** Rejects the calls that wait. */
  abort(error: StoreError): void {
    this.#waiting.failAll(error)
  }

  /**
   * Makes room for records that must be written together.
   * @returns false when they have to wait
   * @throws {StoreError} why they are rejected
   */
  makeRoom(bytes: number): boolean {
    return this.#limit.admits(bytes) && this.#isTaken(this.#log.makeRoom(bytes))
  }

  /** Appends one record. @returns false when it has to wait. @throws as {@link makeRoom} */
  put(source: RecordSource, tail: QueueTail, placement?: Placement): boolean {
    if (placement !== undefined) return this.#putPlaced(source, tail, placement)
    if (this.#limit.isSet && !this.#limit.admits(recordBytes(source))) return false
    return this.#join(this.#log.append(source, tail))
  }

  /** Like {@link put}, but also beyond the size limit, and while the disk is short of space. */
  appendDespiteLimits(source: RecordSource, tail: QueueTail): boolean {
    return this.#join(this.#log.appendDespiteShortage(source, tail))
  }

  /** Call this right after an append. */
  lastResult(placement?: Placement): AppendResult {
    const { lastQueueOffset: queueOffset, lastPhysicalOffset: physicalOffset } = this.#log
    if (placement?.stream === undefined) return { queueOffset, physicalOffset }
    return { queueOffset, physicalOffset, streamOffset: placement.offset }
  }

  #putPlaced(source: RecordSource, tail: QueueTail, placement: Placement): boolean {
    const { placer } = this
    if (placement.stream !== undefined && !placer.isReady()) return false
    placer.place(placement, tail)
    const record = placer.recordOf(source, placement)
    this.#checkSize(record)
    if (!this.put(record, tail)) return false
    placer.noteAppended(placement)
    return true
  }

  #encode(message: LogInput): RecordSource {
    // Read the clock once for each write, as the log does for the store time.
    if (!this.#isStaging) this.encoder.bornTimestampMs = this.#log.clock()
    const source = this.encoder.encode(message)
    this.#checkSize(source)
    return source
  }

  #checkSize(source: RecordSource): void {
    const { messageBytesMax, writeBytesMax, segments } = this.#log
    if (source.bodyEnd > messageBytesMax) {
      throw illegal(`the body is longer than ${messageBytesMax} bytes (messageBytesMax)`)
    }
    if (recordBytes(source) > writeBytesMax) {
      throw illegal(`it does not fit into a segment of ${segments.segmentBytes} bytes`)
    }
  }

  #appendLater(
    source: RecordSource,
    tail: QueueTail,
    placement: Placement | undefined,
  ): Promise<AppendResult> {
    const copy = copyOf(source)
    return this.inTurn(() =>
      this.put(copy, tail, placement) ? this.lastResult(placement) : undefined,
    )
  }

  #appendRest(messages: readonly LogInput[], results: AppendResult[]): Promise<AppendResult[]> {
    const first = results.length
    const entries = messages.slice(first).map((message) => this.entryOf(message))
    // Each write must be awaited: a full disk can fail one, and not the next.
    const writes = new Set(first === 0 ? [] : [this.#done])
    const appended = this.inTurn(() => {
      for (let index = results.length - first; index < entries.length; index += 1) {
        const { source, tail, placement } = entries[index]!
        if (!this.put(source, tail, placement)) return undefined
        results.push(this.lastResult(placement))
        writes.add(this.#done)
      }
      return results
    })
    return appended.then(() => Promise.all(writes)).then(() => results)
  }

  /**
   * Takes the next messages of a batch in one step, if they have only a body and belong to one
   * queue. Adds their results. False when there are none.
   */
  #putSeries(messages: readonly LogInput[], results: AppendResult[]): boolean {
    const message = messages[results.length]!
    if (this.#series === undefined || !isPlain(message) || this.#limit.isNear) return false
    const bodies = plainBodies(messages, results.length)
    if (bodies.length < SERIES_COUNT_MIN) return false
    const source = this.#encode(message)
    const tail = this.#store.tail(message.topic, source.queueId)
    let { appendedOffset: physicalOffset } = this.#log
    const queueOffset = tail.nextQueueOffset
    const count = this.#series.append(source, tail, bodies, 0)
    const bytesBesideBody = recordBytes(source) - source.bodyEnd
    for (let index = 0; index < count; index += 1) {
      results.push({ queueOffset: queueOffset + index, physicalOffset })
      physicalOffset += bytesBesideBody + bodies[index]!.length
    }
    return count > 0 && this.#join(AppendOutcome.APPENDED)
  }

  /** Adds the record of an append to the next write. @returns false when it has to wait */
  #join(outcome: AppendOutcome): boolean {
    if (!this.#isTaken(outcome)) return false
    if (this.#isStaging) return true
    const { progress, config } = this.#store
    // All messages of one tick are written together, so the first one's offset is enough.
    const { appendedOffset } = this.#log
    this.#isStaging = true
    this.#done = this.#hold.during(() =>
      config.flush === 'sync'
        ? progress.whenFlushed(appendedOffset)
        : progress.whenWritten(appendedOffset),
    )
    // The calls of this write report its failure. A later commit without records must not.
    const done = this.#done
    done.catch(() => {
      if (this.#done === done) this.#done = Promise.resolve()
    })
    return true
  }

  #isTaken(outcome: AppendOutcome): boolean {
    if (outcome === AppendOutcome.APPENDED) return true
    if (outcome === AppendOutcome.NOT_READY) return false
    const isStopped = outcome === AppendOutcome.READ_ONLY || outcome === AppendOutcome.DISK_FULL
    assert(isStopped, 'the size of a record is checked before it is appended')
    throw this.#log.obstacle ?? new StoreError('STORE_READ_ONLY', 'the store is read-only')
  }
}

function isPlain(message: LogInput | undefined): message is LogMessage {
  if (!(message?.body instanceof Uint8Array)) return false
  const { keys, tags, flag, properties, stream, expectedOffset } = message
  if (stream !== undefined || expectedOffset !== undefined) return false
  return keys === undefined && tags === undefined && flag === undefined && properties === undefined
}

/** The bodies of the messages from `first` on that have nothing else and belong to one queue. */
function plainBodies(messages: readonly LogInput[], first: number): Uint8Array[] {
  const { topic, queueId } = messages[first]!
  const bodies: Uint8Array[] = []
  const end = Math.min(messages.length, first + SERIES_COUNT_MAX)
  for (let index = first; index < end; index += 1) {
    const message = messages[index]
    if (!isPlain(message) || message.topic !== topic || message.queueId !== queueId) break
    bodies.push(message.body)
  }
  return bodies
}
