/**
 * Named positions. They are records of a reserved topic, so a commit stores them together with its
 * messages:
 *
 *   flag 1   [["mailer",42],["audit",7]]    all positions
 *   flag 0   [["mailer",43]]                changes since the record before; null removes one
 *
 * A start reads back to the last record with all positions. Retention waits for a new one before it
 * deletes that record's segment. So the record itself declares what has to be kept, to every
 * program that writes the store: the library, or a master or slave (positions-keeper.ts).
 */
import { describeError, StoreError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { KIB } from '../../engine/base/units.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import { NO_HOST } from '../../engine/format/host.ts'
import { createRecordSource, type RecordSource } from '../../engine/format/record-encoder.ts'
import type { StoredMessage } from '../../engine/format/stored-message.ts'
import type { QueueTail } from '../../engine/log/queue-tail.ts'
import {
  applyChanges,
  loadDeletedPositions,
  POSITIONS_TOPIC,
  type PositionChanges,
  WHOLE_FLAG,
} from '../../engine/store/saved-positions.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'
import type { StoreListener } from '../threads/store-listener.ts'
import type { Holder, SegmentRange } from './holds.ts'

export { POSITIONS_TOPIC, type PositionChanges }

/** The positions in the log. */
export interface SavedPositions {
  readonly values: Map<string, number>
  /** Physical offset of the oldest record that a start reads; undefined without records. */
  baseOffset: number | undefined
  /** Number of records after that one. */
  changeCount: number
}

/** A record that is not appended yet. */
export interface PositionsEntry {
  readonly source: RecordSource
  readonly tail: QueueTail
  readonly changes: PositionChanges
}

/**
 * Appends a record, also beyond a size limit and while the disk is short of space.
 * @returns false when it has to wait
 * @throws {StoreError} why it is rejected
 */
export type AppendDespiteLimits = (source: RecordSource, tail: QueueTail) => boolean

/** Delta records between two snapshots, plus one per position. */
const CHANGES_MAX = 256
/** The largest size of a record with all positions. It may take a quarter of a segment. */
const WHOLE_BYTES_MAX = 1024 * KIB
const SEGMENT_PARTS = 4
const TOPIC_BYTES = Buffer.from(POSITIONS_TOPIC)

/**
 * @param pages the records of {@link POSITIONS_TOPIC}, newest first
 * @param layout has the positions at the log's start, in case a cut has left no whole record
 */
export async function foldPositions(
  pages: AsyncIterable<readonly Pick<StoredMessage, 'body' | 'flag' | 'physicalOffset'>[]>,
  layout: StoreLayout,
): Promise<SavedPositions> {
  const saved: SavedPositions = { values: new Map(), baseOffset: undefined, changeCount: 0 }
  const newestFirst: PositionChanges[] = []
  reading: for await (const page of pages) {
    for (const { body, flag, physicalOffset } of page) {
      newestFirst.push(JSON.parse(body.toString()))
      saved.baseOffset = physicalOffset
      if (flag === WHOLE_FLAG) break reading
      saved.changeCount += 1
    }
  }
  const hasWhole = saved.changeCount < newestFirst.length
  const deleted = hasWhole ? [] : loadDeletedPositions(nodeFileSystem(), layout)
  applyChanges(saved.values, deleted)
  // The next commit or deletion puts them back into the log.
  if (deleted.length > 0) Object.assign(saved, { baseOffset: 0, changeCount: Infinity })
  for (const changes of newestFirst.reverse()) applyChanges(saved.values, changes)
  return saved
}

/** The positions of an open store. */
export class Positions implements StoreListener, Holder {
  readonly #store: ThreadedStore
  readonly #put: AppendDespiteLimits
  readonly #logger: Logger
  readonly #saved: SavedPositions
  /** Appended, but not written yet. */
  readonly #staged: { readonly entry: PositionsEntry; readonly offset: number }[] = []
  /** With sync flush: the written records that wait for it, and the values that they replace. */
  readonly #unflushed: { readonly offset: number; readonly replaced: PositionChanges }[] = []
  /** All names, also the staged ones, and the size of a whole record with the longest values. */
  readonly #names = new Set<string>()
  #wholeBytes = 0
  #hasWarned = false

  constructor(
    store: ThreadedStore,
    put: AppendDespiteLimits,
    saved: SavedPositions,
    logger: Logger,
  ) {
    this.#store = store
    this.#put = put
    this.#saved = saved
    this.#logger = logger
    this.#countNames()
    store.listen(this)
    store.holds.add('positions', this)
  }

  get all(): ReadonlyMap<string, number> {
    return this.#saved.values
  }

  get(name: string): number | undefined {
    return this.#saved.values.get(name)
  }

  /** Like {@link all}, without the commits that still wait for their flush. */
  get completed(): ReadonlyMap<string, number> {
    this.#dropFlushed()
    const values = new Map(this.all)
    for (const { replaced } of this.#unflushed.toReversed()) applyChanges(values, replaced)
    return values
  }

  /** One value of {@link completed}. */
  completedValue(name: string): number | undefined {
    this.#dropFlushed()
    for (const { replaced } of this.#unflushed) {
      for (const [other, value] of replaced) if (other === name) return value ?? undefined
    }
    return this.get(name)
  }

  #dropFlushed(): void {
    const unflushed = this.#unflushed
    if (unflushed.length === 0) return
    const { flushedOffset } = this.#store
    const count = unflushed.findIndex(({ offset }) => offset >= flushedOffset)
    unflushed.splice(0, count < 0 ? unflushed.length : count)
  }

  /**
   * The record for changes. Append it in this tick, and then call {@link noteAppended}.
   * @throws {StoreError} `STORE_MESSAGE_ILLEGAL` when there would be too many positions
   */
  entryOf(changes: PositionChanges, isWholeWanted = false): PositionsEntry {
    const { values, baseOffset, changeCount } = this.#saved
    const isDue = baseOffset === undefined || changeCount >= CHANGES_MAX + values.size
    this.#checkSize(changes)
    const isWhole = isWholeWanted || (isDue && this.#staged.length === 0)
    const body = Buffer.from(JSON.stringify(isWhole ? this.#allWith(changes) : changes))
    const source = sourceOf(body, isWhole ? WHOLE_FLAG : 0, this.#store.log.clock())
    return { source, tail: this.#store.tail(POSITIONS_TOPIC, 0), changes }
  }

  noteAppended(entry: PositionsEntry): void {
    this.#staged.push({ entry, offset: this.#store.log.lastPhysicalOffset })
    this.#noteNames(entry.changes)
  }

  #allWith(changes: PositionChanges): PositionChanges {
    const all = new Map(this.#saved.values)
    for (const { entry } of this.#staged) applyChanges(all, entry.changes)
    applyChanges(all, changes)
    return [...all]
  }

  #countNames(): void {
    this.#names.clear()
    this.#wholeBytes = '['.length
    this.#noteNames([...this.#saved.values])
  }

  #noteNames(changes: PositionChanges): void {
    this.#wholeBytes += this.#growthBy(changes)
    for (const [name, value] of changes) this.#names[value === null ? 'delete' : 'add'](name)
  }

  /** Each value may grow to the longest number later. */
  #growthBy(changes: PositionChanges): number {
    let bytes = 0
    for (const [name, value] of changes) {
      const count = Number(value !== null) - Number(this.#names.has(name))
      if (count === 0) continue
      bytes += count * Buffer.byteLength(`${JSON.stringify([name, Number.MAX_SAFE_INTEGER])},`)
    }
    return bytes
  }

  #checkSize(changes: PositionChanges): void {
    const growthBytes = this.#growthBy(changes)
    if (growthBytes <= 0) return
    const { messageBytesMax, segments } = this.#store.log
    const bytesMax = Math.min(
      WHOLE_BYTES_MAX,
      messageBytesMax,
      segments.segmentBytes / SEGMENT_PARTS,
    )
    if (this.#wholeBytes + growthBytes <= bytesMax) return
    const message = `the positions with their names would exceed ${bytesMax} bytes`
    throw new StoreError('STORE_MESSAGE_ILLEGAL', message)
  }

  onWritten(): void {
    this.#dropFlushed()
    if (this.#staged.length === 0) return
    const saved = this.#saved
    const isSync = this.#store.config.flush === 'sync'
    for (const { entry, offset } of this.#staged.splice(0)) {
      const isWhole = entry.source.flag === WHOLE_FLAG
      if (isSync) {
        const replaced = entry.changes.map(([name]) => [name, this.get(name) ?? null] as const)
        this.#unflushed.push({ offset, replaced })
      }
      applyChanges(saved.values, entry.changes)
      saved.changeCount = isWhole ? 0 : saved.changeCount + 1
      if (isWhole) saved.baseOffset = offset
      this.#hasWarned = false
    }
  }

  onRolledBack(_fromOffset: number, error: StoreError): void {
    if (this.#staged.length === 0) return
    if (this.#staged.splice(0).some(({ entry }) => entry.changes.length === 0)) this.#keep(error)
    this.#countNames()
  }

  /** Keeps a segment until a later one has all positions, on the disk. */
  holds({ endOffset }: SegmentRange): boolean {
    const { baseOffset } = this.#saved
    if (baseOffset === undefined) return false
    if (baseOffset < endOffset) this.#carryOver()
    else if (baseOffset < this.#store.flushedOffset) return false
    else this.#store.wantFlush(this.#store.log.writtenOffset)
    return true
  }

  /** Passes the calls that wait, since they may be waiting for this segment's deletion. */
  #carryOver(): void {
    if (this.#staged.some(({ entry }) => entry.source.flag === WHOLE_FLAG)) return
    const entry = this.entryOf([], true)
    try {
      if (this.#put(entry.source, entry.tail)) this.noteAppended(entry)
    } catch (error) {
      if (!(error instanceof StoreError)) throw error
      this.#keep(error)
    }
  }

  /** The positions cannot be carried over now, so a trim must not wait for that. */
  #keep(error: StoreError): void {
    const consequence = 'the oldest segment is kept for its positions'
    if (!this.#hasWarned) this.#logger.warn(`${consequence}: ${describeError(error)}`)
    this.#hasWarned = true
    this.#store.retention.failTrims(error)
  }
}

function sourceOf(body: Buffer, flag: number, bornTimestampMs: number): RecordSource {
  const topic = { topic: TOPIC_BYTES, topicEnd: TOPIC_BYTES.length }
  const origin = { bornTimestampMs, bornHost: NO_HOST, storeHost: NO_HOST }
  return { ...createRecordSource(), ...topic, ...origin, flag, body, bodyEnd: body.length }
}
