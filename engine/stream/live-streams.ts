/**
 * The streams of the thread that appends. A record gets its units when it is staged, so it can be
 * read as soon as it is written, and loses them when its write fails. Records without a call of
 * {@link LiveStreams.noteAppended} are read from the staging buffer, as a replay would read them
 * from the log.
 */
import { assert } from '../base/assert.ts'
import type { StoreError } from '../base/errors.ts'
import { storeErrorOf } from '../file/system-failure.ts'
import { createRecordView, RecordVerdict, readRecord } from '../format/record-decoder.ts'
import type { CommitLog } from '../log/commit-log.ts'
import { StreamIndex, type StreamPlace, streamsFolder } from './stream-index.ts'
import { writePropertiesTail } from './stream-names.ts'
import { createStreamState, limit, type StreamState } from './stream-table.ts'
import type { TableSnapshot } from './table-file.ts'

/** Links between units have 32 bits. */
const EVENT_COUNT_MAX = 4_000_000_000
/** Appends fail while more units than this cannot be written. */
const UNSAVED_COUNT_MAX = 1_000_000
/** For each staged event: the id of its stream, and the four numbers of the state before. */
const UNDO_FIELDS = 5
const STRUCTURE = { checkCrc: false }

export interface StreamWatcher {
  /** A stream is about to be released. A replay does not call it. It must not append or `find`. */
  onRelease?(id: number): void
  /** The streams follow the log again, and nothing was appended to them yet. */
  onReady?(): void
}

export class LiveStreams extends StreamIndex {
  readonly log: CommitLog
  /** Whether the streams follow the log. Until then, nothing may be asked or appended. */
  isReady = false
  /** Gets the stream of each event that was written. */
  onWritten: ((id: number) => void) | undefined
  /** The snapshot that is being written. */
  snapshot: TableSnapshot | undefined
  readonly watchers = new Set<StreamWatcher>()
  readonly #view = createRecordView()
  #undo = new Float64Array(64 * UNDO_FIELDS)
  #undoEnd = 0
  /** The staged records before this physical offset have their units. */
  #seenOffset = 0
  /** End of the newest record of any stream, or a later offset. */
  #lastRecordEnd = 0
  #unitFailure: StoreError | undefined

  constructor(place: StreamPlace, log: CommitLog) {
    super(place)
    this.log = log
  }

  /** Why no event can be appended at the moment. */
  get obstacle(): StoreError | undefined {
    const { units } = this
    if (units.end - this.firstUnit >= EVENT_COUNT_MAX) {
      return limit(`${EVENT_COUNT_MAX} events of streams: trim the log`)
    }
    if (this.#unitFailure === undefined || units.unsavedCount < UNSAVED_COUNT_MAX) return undefined
    if (this.#undoEnd === 0) this.saveUnits()
    return this.#unitFailure
  }

  /** Whether the table reflects a removal that the written log lacks. Only a replay undoes it. */
  get hasLostRemoval(): boolean {
    return this.table.removalOffset >= this.endOffset
  }

  /** Includes the staged events. */
  override nextOffset(id: number): number {
    this.#seeStaged(this.log.appendedOffset)
    return super.nextOffset(id)
  }

  override find(topic: string, name: string): number {
    this.#seeStaged(this.log.appendedOffset)
    return super.find(topic, name)
  }

  /** A physical offset at or after the end of a stream's newest record. */
  lastRecordEnd(id: number): number {
    if (this.nextOffset(id) === 0) return 0
    return this.isStaged(id) ? this.log.appendedOffset : this.#lastRecordEnd
  }

  /** Whether the newest event of a stream is not written yet. */
  isStaged(id: number): boolean {
    if (this.#undoEnd === 0 || id < 0) return false
    const { head } = this.table.read(id, createStreamState())
    return head >= this.units.end - this.#undoEnd / UNDO_FIELDS
  }

  /** Writes the properties of an event. They must be the record's last. @returns their end */
  writeProperties(id: number, offset: number, target: Buffer, at: number): number {
    const { head } = this.table.topicOf(id)
    target.set(head, at)
    return writePropertiesTail(offset, target, this.table.copyName(id, target, at + head.length))
  }

  /** The library's last append had the properties of this event. Saves reading them again. */
  noteAppended(id: number, offset: number): void {
    const { lastPhysicalOffset, lastRecordBytes } = this.log
    if (!this.isReady || lastPhysicalOffset < this.#seenOffset) return
    this.#seeStaged(lastPhysicalOffset)
    assert(offset === this.table.next(id), "an appended event has its stream's next offset")
    this.table.storedMs.set(id, 0)
    this.addEvent(id, offset, lastPhysicalOffset, lastRecordBytes)
    this.#seenOffset = lastPhysicalOffset + lastRecordBytes
  }

  /** Call it after each write of the log, before anything else is appended. */
  noteWritten(writtenOffset: number): void {
    if (!this.isReady) return
    this.#seeStaged(writtenOffset)
    this.endOffset = writtenOffset
    const undoEnd = this.#undoEnd
    if (undoEnd === 0) return
    this.#undoEnd = 0
    this.#lastRecordEnd = writtenOffset
    this.saveUnits()
    for (let at = 0; at < undoEnd && this.onWritten; at += UNDO_FIELDS) {
      const id = this.#undo[at]!
      if (!this.table.isReleased(id)) this.onWritten(id)
    }
  }

  /**
   * Takes back the staged events, because their write has failed. After a staged removal the
   * streams are no longer ready.
   */
  noteRolledBack(): void {
    if (this.hasLostRemoval) this.isReady = false
    const undo = this.#undo
    for (let at = this.#undoEnd - UNDO_FIELDS; at >= 0; at -= UNDO_FIELDS) {
      const [id = 0, next = 0, first = 0, head = 0, milestone = 0] = undo.subarray(at)
      this.units.dropLast()
      // The stream was released since, and its row is free or another's.
      if (this.table.next(id) <= next) continue
      // Retention may have moved the oldest offset meanwhile.
      const oldest = Math.min(next, Math.max(first, this.table.first(id)))
      this.table.write(id, { next, first: oldest, head, milestone })
      for (const offsets of this.table.topicOf(id).groups.at(id)) offsets.limit(id, next)
    }
    this.#undoEnd = 0
    this.#seenOffset = this.endOffset
  }

  /** Begins to follow the log, whose written part the streams have. */
  follow(): void {
    assert(this.endOffset >= this.log.writtenOffset, 'the replay has reached the end of the log')
    this.#seenOffset = this.endOffset
    this.#lastRecordEnd = this.endOffset
    this.isReady = true
    for (const watcher of this.watchers) watcher.onReady?.()
  }

  /** Stops following the log, and forgets what is staged. */
  pause(): void {
    this.noteRolledBack()
    this.isReady = false
  }

  /** Writes full blocks of units. After a failure they stay in memory for the next call. */
  saveUnits(): void {
    assert(this.#undoEnd === 0, 'units that may be taken back stay in memory')
    try {
      this.units.saveBlocks()
      this.#unitFailure = undefined
    } catch (error) {
      const failure = storeErrorOf(error, 'write to', streamsFolder(this.place.work))
      if (this.#unitFailure === undefined) this.place.logger.warn(`${failure.message} for now`)
      this.#unitFailure = failure
    }
  }

  protected override release(id: number, physicalOffset: number): void {
    if (this.isReady) {
      this.snapshot?.preserve(id, this.table.read(id, createStreamState()))
      for (const watcher of this.watchers) watcher.onRelease?.(id)
    }
    super.release(id, physicalOffset)
  }

  protected override beforeEvent(id: number, state: StreamState): void {
    if (!this.isReady) return
    this.snapshot?.preserve(id, state)
    const at = this.#undoEnd
    if (at === this.#undo.length) {
      const larger = new Float64Array(2 * at)
      larger.set(this.#undo)
      this.#undo = larger
    }
    const undo = this.#undo
    undo[at] = id
    undo[at + 1] = state.next
    undo[at + 2] = state.first
    undo[at + 3] = state.head
    undo[at + 4] = state.milestone
    this.#undoEnd = at + UNDO_FIELDS
  }

  /** The staging buffer begins at {@link endOffset}. */
  #seeStaged(untilOffset: number): void {
    if (this.#seenOffset >= untilOffset || !this.isReady) return
    const staging = this.log.stagingBuffer
    const view = this.#view
    const end = Math.min(untilOffset - this.endOffset, staging.length)
    for (let at = this.#seenOffset - this.endOffset; at < end; at += view.totalBytes) {
      // Anything else is the blank that ends a segment.
      if (readRecord(staging, at, end, view, STRUCTURE) !== RecordVerdict.WHOLE) break
      this.addRecord(staging, view)
    }
    this.#seenOffset = untilOffset
  }
}
