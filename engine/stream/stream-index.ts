/**
 * The streams of a range of the log: their table and their units.
 *
 *     offset in a record    of the library: an acknowledged event    of a broker: maybe a copy
 *     the stream's next     enters                                   enters
 *     used already          enters at the next offset; reported      ignored
 *     after a gap           enters, and the gap stays; reported      ignored
 *
 * A stream that begins with a broker's `__LITE_TOPIC` record is a lite topic, until the library
 * appends to it. RocketMQ releases those without a record in the journal. So such a record begins
 * a new stream if it has offset 0 in a lite topic, or is out of sequence in an empty stream.
 */
import { dirname, join } from 'node:path'
import process from 'node:process'
import { assert } from '../base/assert.ts'
import { StoreError, systemErrorCode } from '../base/errors.ts'
import { type Logger, silentLogger } from '../base/logger.ts'
import { alignUp, HIGH_WORD } from '../base/units.ts'
import type { FileSystem } from '../file/file-system.ts'
import type { RecordView } from '../format/record-decoder.ts'
import type { LogLocation } from '../log/log-scanner.ts'
import { isOfLibrary } from '../log/torn-commit.ts'
import { ChainWalk, isMilestone, skipLinkOf } from './stream-chain.ts'
import { isJournalRecord, journalEntryOf } from './stream-journal.ts'
import {
  ESCAPED_NAME_BYTES_MAX,
  fullName,
  RecordStreams,
  unescapedName,
  writeName,
} from './stream-names.ts'
import { STEP_COUNT, type Steps } from './stream-steps.ts'
import {
  createStreamState,
  type StreamState,
  StreamTable,
  type StreamTopic,
} from './stream-table.ts'
import type { SavedTable } from './table-file.ts'
import { createUnit, UnitLog, unitsPerFileFor } from './unit-log.ts'

/** The most events of one read. */
const PAGE_EVENTS_MAX = 1024
/** An offset that is further ahead is taken for corrupt itself. */
const GAP_EVENTS_MAX = 1024

/** The store around the streams. */
export interface StreamPlace {
  readonly files: FileSystem
  /** Its folder `agena`. */
  readonly work: string
  readonly log: LogLocation
  readonly logger: Logger
  readonly identity: () => { readonly storeId: string; readonly generation: number } | undefined
  /** The physical offset before which the messages of a topic are deleted; 0 for none. */
  readonly deletedOffsetOf: (topic: string) => number
}

export function streamsFolder(work: string): string {
  return join(work, 'streams')
}

export class StreamIndex {
  readonly place: StreamPlace
  readonly unitsPerFile: number
  table = new StreamTable()
  units: UnitLog
  /** The range of the log. */
  startOffset = 0
  endOffset = 0
  /** The oldest unit of an event that is not deleted. */
  firstUnit = 1
  /** Before this physical offset, a stream's first record says where the stream begins. */
  uncertainOffset = 0
  /** The same for the library's records, until the end of a replay. */
  areStartsSuspect = false
  /** Ids of the streams whose offsets were reported as inconsistent. */
  readonly #reported = new Set<number>()
  readonly #name = Buffer.alloc(ESCAPED_NAME_BYTES_MAX)
  readonly #named = new RecordStreams()
  readonly #state = createStreamState()
  readonly #unit = createUnit()

  constructor(place: StreamPlace) {
    this.place = place
    this.unitsPerFile = unitsPerFileFor(place.log.segmentBytes)
    this.units = this.#openUnits(this.firstUnit, 0)
  }

  /** Ids are the numbers below this one. */
  get count(): number {
    return this.table.count
  }

  /** Number of streams. */
  get liveCount(): number {
    return this.table.liveCount
  }

  countOf(topic: string): number {
    return this.table.findTopic(topic)?.count ?? 0
  }

  /** The streams of a topic in a range of ids. */
  idsOf(topic: string, fromId: number, toId: number): number[] {
    const { table } = this
    const wanted = table.findTopic(topic)
    const ids: number[] = []
    for (let id = fromId; id < Math.min(toId, table.count); id += 1) {
      if (table.topicOf(id) === wanted && !table.isReleased(id)) ids.push(id)
    }
    return ids
  }

  /** The store time of a lite topic's newest event; 0 for any other stream. */
  lastStoredMs(id: number): number {
    return this.table.storedMs.get(id)
  }

  /** Whether a unit belongs to a stream that was released. Its id may be another's by now. */
  isReleasedUnit(number: number): boolean {
    const { table, units } = this
    if (table.removalOffset < 0) return false
    return units.physicalOffsetOf(number) < table.bornOffsets.get(units.idOf(number))
  }

  /** Whether a topic with streams was deleted, and the table still has them. */
  get hasDeletedTopic(): boolean {
    return this.table.topics.some((topic) => this.#isDeleted(topic))
  }

  /** The id of a stream with a valid name; -1 for none. */
  find(topic: string, name: string): number {
    const known = this.table.findTopic(topic)
    if (known === undefined) return -1
    return this.table.find(known, this.#name, 0, writeName(name, this.#name))
  }

  /** Like {@link find}, for a name as records have it. It sees no staged records. */
  findEscaped(topic: StreamTopic, name: string): number {
    return this.table.find(topic, this.#name, 0, this.#name.write(name))
  }

  escapedNameOf(id: number): string {
    return this.#name.toString('utf8', 0, this.table.copyName(id, this.#name, 0))
  }

  /** Like {@link find}, but adds a missing stream. @throws {StoreError} `STORE_STREAM_LIMIT` */
  add(topic: string, name: string): number {
    return this.table.add(this.topicNamed(topic), this.#name, 0, writeName(name, this.#name))
  }

  topicNamed(name: string): StreamTopic {
    return this.table.findTopic(name) ?? this.table.addTopic(name, this.place.deletedOffsetOf(name))
  }

  topicOf(id: number): string {
    return this.table.topicOf(id).name
  }

  nameOf(id: number): string {
    return unescapedName(this.escapedNameOf(id))
  }

  /** The name of a stream as a light queue. */
  keyOf(id: number): string {
    return fullName(this.topicOf(id), this.escapedNameOf(id))
  }

  /** Offset of a stream's next event; 0 for the id -1. */
  nextOffset(id: number): number {
    return id < 0 ? 0 : this.table.next(id)
  }

  /** Offset of a stream's oldest event, or of its next one when it has none. */
  minOffset(id: number): number {
    return id < 0 ? 0 : this.table.first(id)
  }

  /** Begins to find the first events of a range that exist, or with `reverse` the last ones. */
  walk(id: number, from: number, to: number, reverse: boolean): ChainWalk {
    const state = id < 0 ? createStreamState() : this.table.read(id, this.#state)
    let start = Math.max(from, state.first)
    let end = Math.max(start, Math.min(to, state.next))
    if (reverse) start = Math.max(start, end - PAGE_EVENTS_MAX)
    else end = Math.min(end, start + PAGE_EVENTS_MAX)
    return new ChainWalk(this.units, id, state, start, end)
  }

  /** Adds the next record of the log to the streams that it names. */
  addRecord(bytes: Buffer, view: RecordView): void {
    const named = this.#named
    const { physicalOffset } = view
    if (isJournalRecord(bytes, view)) this.#applyJournal(bytes, view)
    if (!named.open(bytes, view)) return
    while (named.next(bytes)) {
      let id = this.#idOfNamed(bytes, physicalOffset)
      if (id >= 0 && this.#beginsAgain(id, bytes, view)) {
        this.release(id, physicalOffset)
        id = this.#idOfNamed(bytes, physicalOffset)
      }
      const offset = id < 0 ? -1 : this.#admit(id, named.offset, bytes, view)
      if (offset < 0) continue
      this.#noteLite(id, bytes, view)
      this.addEvent(id, offset, physicalOffset, view.totalBytes)
    }
  }

  /**
   * Drops the events before a physical offset.
   * @returns 1 for each stream that has lost some
   * @throws as {@link UnitLog.read}
   */
  *dropBefore(offset: number): Steps<Uint8Array> {
    const { table, units } = this
    const changed = new Uint8Array(table.count)
    const state = createStreamState()
    const unit = createUnit()
    this.startOffset = Math.max(this.startOffset, offset)
    for (; this.firstUnit < units.end; this.firstUnit += 1) {
      if (this.firstUnit % STEP_COUNT === 0) yield
      const id = units.idOf(this.firstUnit)
      if (id >= table.count) throw units.corrupt(this.firstUnit)
      if (this.isReleasedUnit(this.firstUnit)) continue
      table.read(id, state)
      if (units.read(this.firstUnit, id, state.first, unit).physicalOffset >= offset) break
      state.first += 1
      table.write(id, state)
      changed[id] = 1
    }
    units.baseOffset = offset
    return changed
  }

  /** Drops the events from a physical offset on. @throws as {@link UnitLog.read} */
  *dropFrom(offset: number): Steps {
    const { table, units } = this
    assert(table.removalOffset < offset, 'only a replay undoes a removal')
    const shortened = new Set<StreamTopic>()
    const state = createStreamState()
    const unit = createUnit()
    for (let last = units.end - 1; last >= this.firstUnit; last -= 1) {
      if (last % STEP_COUNT === 0) yield
      const id = units.idOf(last)
      if (id >= table.count) throw units.corrupt(last)
      if (this.isReleasedUnit(last)) break
      table.read(id, state)
      if (units.read(last, id, state.next - 1, unit).physicalOffset < offset) break
      state.next -= 1
      state.head = state.next > state.first ? unit.previous : 0
      if (isMilestone(state.next)) {
        state.milestone = state.head && units.read(state.head, id, state.next - 1, unit).skip
      }
      table.write(id, state)
      units.dropLast()
      shortened.add(table.topicOf(id))
    }
    for (const topic of shortened) yield* this.#limitOffsets(topic)
    units.files.close()
    this.endOffset = Math.min(this.endOffset, offset)
  }

  /** Continues with a saved table. */
  adopt({ table, mark, isSuspect }: SavedTable): void {
    this.areStartsSuspect = isSuspect
    this.units.files.close()
    this.table = table
    this.units = this.#openUnits(mark.unitEnd, mark.seed)
    this.units.baseOffset = mark.startOffset
    this.firstUnit = mark.firstUnit
    this.startOffset = mark.startOffset
    this.endOffset = mark.endOffset
  }

  /**
   * Empties all streams, for a new pass over the log. Those of deleted topics begin at 0 again.
   * Lite topics are released; the others keep their ids.
   * @param at where the others begin: at their oldest event, or after their newest
   */
  *rewind(at: 'first' | 'next'): Steps {
    const { table } = this
    const deleted = new Set(table.topics.filter((topic) => this.#isDeleted(topic)))
    const state = createStreamState()
    for (let id = 0; id < table.count; id += 1) {
      if (id % STEP_COUNT === 0) yield
      if (table.isLite(id)) table.release(id)
      if (table.isReleased(id)) continue
      state.first = deleted.has(table.topicOf(id)) ? 0 : table[at](id)
      state.next = state.first
      table.write(id, state)
      table.bornOffsets.set(id, 0)
    }
    table.removalOffset = -1
    for (const topic of table.topics) {
      if (deleted.has(topic)) for (const { group } of topic.groups) topic.groups.remove(group)
      yield* this.#limitOffsets(topic)
      // A cut of the log may also have moved a deletion back.
      const offset = this.place.deletedOffsetOf(topic.name)
      if (deleted.has(topic) || offset < topic.deletedOffset) topic.deletedOffset = offset
    }
    // The new units get other files, so the saved table cannot be taken for theirs.
    this.units.files.close()
    this.firstUnit = alignUp(this.units.end, this.unitsPerFile)
    this.units = this.#openUnits(this.firstUnit, (Math.random() * HIGH_WORD) | 0)
  }

  /** @param offset the stream's next, or any if the stream is empty */
  protected addEvent(
    id: number,
    offset: number,
    physicalOffset: number,
    recordBytes: number,
  ): void {
    const state = this.table.read(id, this.#state)
    assert(offset === state.next || state.head === 0, 'the offsets of a stream are consecutive')
    this.beforeEvent(id, state)
    const { bornOffsets } = this.table
    // The stream's first event may have been taken back.
    if (state.head === 0 && bornOffsets.get(id) > physicalOffset)
      bornOffsets.set(id, physicalOffset)
    if (offset !== state.next) {
      state.first = offset
      state.next = offset
    }
    const unit = this.#unit
    unit.id = id
    unit.physicalOffset = physicalOffset
    unit.recordBytes = recordBytes
    unit.previous = state.head
    unit.skip = this.#skipLinkOf(id, state)
    state.head = this.units.add(unit, offset)
    state.next = offset + 1
    if (isMilestone(offset)) state.milestone = state.head
    this.table.write(id, state)
  }

  /** Is told the state of a stream that is about to get an event. */
  protected beforeEvent(_id: number, _state: StreamState): void {}

  /** Removes a stream, because of the record at a physical offset. */
  protected release(id: number, physicalOffset: number): void {
    this.table.removalOffset = physicalOffset
    this.table.release(id)
    this.#reported.delete(id)
  }

  #applyJournal(bytes: Buffer, view: RecordView): void {
    const { table } = this
    const { physicalOffset } = view
    const entry = journalEntryOf(bytes, view)
    if (entry === undefined) {
      const record = `the journal of light queues is corrupt at physical offset ${physicalOffset}`
      return this.place.logger.error(`${record}: some messages may be delivered again`)
    }
    if (entry.kind === 'remove-group') {
      table.removalOffset = physicalOffset
      for (const topic of table.topics) {
        const sinceOffset = topic.groups.get(entry.group)?.sinceOffset ?? entry.beforeOffset
        if (sinceOffset < entry.beforeOffset) topic.groups.remove(entry.group)
      }
      return
    }
    const topic = table.findTopic(entry.topic)
    if (topic === undefined || physicalOffset < topic.deletedOffset) return
    entry.names.forEach((name, at) => {
      const id = this.findEscaped(topic, name)
      if (id < 0) return
      if (entry.kind === 'release') return this.release(id, physicalOffset)
      const offset = Math.min(entry.offsets[at] ?? 0, table.next(id))
      topic.groups.open(entry.group, physicalOffset).commit(id, offset)
    })
  }

  /** Moves the offsets of groups back to the ends of their streams. */
  *#limitOffsets({ groups }: StreamTopic): Steps {
    let count = 0
    for (const offsets of groups) {
      for (const id of offsets.ids()) {
        offsets.limit(id, this.table.next(id))
        count += 1
        if (count % STEP_COUNT === 0) yield
      }
    }
  }

  /** Whether the writer of the current record had released its stream. */
  #beginsAgain(id: number, bytes: Buffer, view: RecordView): boolean {
    const { table } = this
    const { offset } = this.#named
    const next = table.next(id)
    if (offset === next || next === 0) return false
    // A record may name a stream twice.
    const isOlder = table.isLite(id) && table.bornOffsets.get(id) < view.physicalOffset
    const isOver = table.first(id) === next || (offset === 0 && isOlder)
    return isOver && this.#named.isLite && !isOfLibrary({ buffer: bytes, view })
  }

  /** Call it before a stream gets the event of a record. */
  #noteLite(id: number, buffer: Buffer, view: RecordView): void {
    const { table } = this
    if (isOfLibrary({ buffer, view })) return table.storedMs.set(id, 0)
    if (table.next(id) === 0 && this.#named.isLite) {
      table.bornOffsets.set(id, view.physicalOffset)
    } else if (!table.isLite(id)) return
    table.storedMs.set(id, Math.max(1, view.storeTimestampMs))
  }

  /** Applies the table at the top. @returns the offset that the record gets; -1 for none */
  #admit(id: number, offset: number, buffer: Buffer, view: RecordView): number {
    const { next, head } = this.table.read(id, this.#state)
    if (offset === next) return offset
    const { physicalOffset } = view
    if (head === 0 && (next === 0 || physicalOffset < this.uncertainOffset)) return offset
    if (!isOfLibrary({ buffer, view })) return -1
    if (head === 0 && this.areStartsSuspect) return offset
    const record = `the record at physical offset ${physicalOffset}`
    if (offset < next || offset - next > GAP_EVENTS_MAX) {
      const fault = offset < next ? `has used offset ${offset} twice` : `jumps to offset ${offset}`
      const result = `it keeps all events in their order, and ${record} is now ${next}`
      this.report(id, `${fault}: ${result}`, offset > next)
      return next
    }
    const fault = `lacks the events ${next} to ${offset - 1} before ${record}: reading them fails`
    this.report(id, fault, true)
    for (let lost = next; lost < offset; lost += 1) this.addEvent(id, lost, physicalOffset, 0)
    return offset
  }

  /** Once for each stream. A program without a logger must learn of it too. */
  protected report(id: number, fault: string, _isGap: boolean): void {
    if (this.#reported.has(id)) return
    this.#reported.add(id)
    const { logger, work } = this.place
    const stream = `the stream ${this.nameOf(id)} of ${this.topicOf(id)}`
    const message = `in ${dirname(work)}, ${stream} ${fault}`
    const code = 'STORE_STREAM_INCONSISTENT'
    if (logger === silentLogger) process.emitWarning(message, { code })
    else logger.error(`${message} (${code})`)
  }

  /** -1 for a record of a deleted topic, and for a stream beyond the limits. */
  #idOfNamed(bytes: Buffer, physicalOffset: number): number {
    const { topic: name, nameStart, nameEnd } = this.#named
    try {
      const topic = this.topicNamed(name)
      const isDeleted = physicalOffset < topic.deletedOffset
      return isDeleted ? -1 : this.table.add(topic, bytes, nameStart, nameEnd)
    } catch (error) {
      // Another writer knows no limit. Its record stays in its queue.
      if (error instanceof StoreError && error.code === 'STORE_STREAM_LIMIT') return -1
      throw error
    }
  }

  #skipLinkOf(id: number, state: StreamState): number {
    try {
      return skipLinkOf(this.units, id, state)
    } catch (error) {
      // The link only saves time. A read that needs the same unit reports the failure.
      if (systemErrorCode(error) !== undefined) return 0
      throw error
    }
  }

  #isDeleted({ name, deletedOffset }: StreamTopic): boolean {
    return this.place.deletedOffsetOf(name) > deletedOffset
  }

  #openUnits(end: number, seed: number): UnitLog {
    const { files, work } = this.place
    const { unitsPerFile } = this
    return new UnitLog({ files, folder: streamsFolder(work), unitsPerFile }, end, seed)
  }
}
