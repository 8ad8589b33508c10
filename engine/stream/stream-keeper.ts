/**
 * The long work on the streams of an open store: loading, saving, trimming and rebuilding. Only one
 * of these may run at a time. Appends and reads continue between their steps.
 */
import { assert } from '../base/assert.ts'
import { MIB } from '../base/units.ts'
import { isDiskFull } from '../file/disk-reserve.ts'
import { replaceBlockFile } from './checked-blocks.ts'
import { EndsReserve } from './ends-reserve.ts'
import type { LiveStreams } from './live-streams.ts'
import { slotsPath } from './slots-file.ts'
import { type LogBounds, StreamRecovery, tablePath } from './stream-recovery.ts'
import type { Steps } from './stream-steps.ts'
import {
  markColumns,
  renewTable,
  type SavedTable,
  type TableMark,
  TableSnapshot,
} from './table-file.ts'
import { CorruptStreamFile, UNIT_BYTES } from './unit-files.ts'

/**
 * The table is saved when the log has grown by its size, and by this minimum. That bounds both the
 * replay after a kill and the share of the table in all writes.
 */
const LOG_BYTES_MIN = 32 * MIB

export class StreamKeeper {
  readonly reserve: EndsReserve
  readonly #streams: LiveStreams
  readonly #recovery: StreamRecovery
  readonly #bounds: LogBounds
  /** Undefined while no saved table fits. */
  #saved: TableMark | undefined
  #loadedTable: SavedTable | undefined
  /** What {@link prepare} has to begin with. */
  #task: 'load' | 'rebuild' | 'cut' | 'replay' = 'load'
  #cutOffset = 0
  /** Whether the disk was too full for the ends of streams. */
  #areEndsOwed = false
  /** The log is about to start here. */
  #trimmedOffset = 0

  /** @param table the saved one, if the caller has loaded it */
  constructor(streams: LiveStreams, table?: SavedTable) {
    const { log, place } = streams
    this.#streams = streams
    this.#loadedTable = table
    this.reserve = new EndsReserve(place.files, place.work)
    this.#recovery = new StreamRecovery(streams, this.reserve.files)
    const startOffset = () => Math.max(log.segments.startOffset, this.#trimmedOffset)
    this.#bounds = {
      get startOffset() {
        return startOffset()
      },
      get writtenOffset() {
        return log.writtenOffset
      },
    }
  }

  /** Whether it is time to {@link save}. */
  get isSaveDue(): boolean {
    const { table, endOffset, firstUnit, unitsPerFile, isReady } = this.#streams
    const saved = this.#saved
    if (!isReady || saved === undefined || this.#areEndsOwed) return isReady
    const logBytes = Math.max(LOG_BYTES_MIN, table.sizeBytes)
    // Files of dropped units are deleted only when the saved table does not need them.
    const droppedCount = firstUnit - saved.firstUnit
    const isFreeing = droppedCount >= unitsPerFile && droppedCount * UNIT_BYTES >= table.sizeBytes
    return isFreeing || endOffset - saved.endOffset >= logBytes
  }

  /** Makes the streams ready, unless they are. After a failure it can be called again. */
  *prepare(): Steps {
    const streams = this.#streams
    const recovery = this.#recovery
    while (!streams.isReady) {
      const task = this.#task
      const { startOffset } = this.#bounds
      this.#task = 'replay'
      try {
        if (task === 'load') yield* this.#load()
        else if (task === 'rebuild' || streams.hasLostRemoval || streams.endOffset < startOffset) {
          this.#saved = undefined
          yield* recovery.rewind(startOffset)
          yield* streams.units.files.deleteBefore(Number.POSITIVE_INFINITY)
        } else if (task === 'cut') yield* this.#dropCut()
      } catch (error) {
        this.#task = task === 'load' ? task : 'rebuild'
        throw error
      }
      if (this.#task === 'replay') yield* this.#replay()
    }
  }

  /** Makes the next {@link prepare} rebuild the streams. It may be called at any time. */
  invalidate(): void {
    this.#streams.pause()
    if (this.#task !== 'load') this.#task = 'rebuild'
  }

  /** Makes the next {@link prepare} drop the events that the log has lost at its end. */
  cut(offset: number): void {
    const { isReady, table } = this.#streams
    this.invalidate()
    this.#cutOffset = offset
    const isUndoable = isReady && table.removalOffset < offset
    if (isUndoable && this.#recovery.ends.isCurrent) this.#task = 'cut'
  }

  /**
   * Saves table and units, unless they are saved, and deletes the files of dropped units.
   * @param isLast whether the store closes. Only then are the slots worth their writing
   */
  *save(isLast = false): Steps {
    const streams = this.#streams
    const { ends } = this.#recovery
    if (streams.isReady && !ends.isCurrent) {
      // A trim that failed may have dropped only some of its events.
      yield* this.#dropBefore(streams.startOffset)
      yield* ends.save(streams.table, streams.startOffset)
    }
    this.#areEndsOwed = !ends.isCurrent
    streams.log.commitStaged()
    if (!streams.isReady) return
    const { table, units, place, startOffset, endOffset, firstUnit, unitsPerFile } = streams
    const saved = this.#saved
    if (saved?.endOffset === endOffset && saved.firstUnit === firstUnit) return
    const identity = place.identity()
    const mark: TableMark = {
      storeId: identity?.storeId,
      generation: identity?.generation,
      startOffset,
      endOffset,
      firstUnit,
      unitEnd: units.end,
      unitsPerFile,
      seed: units.seed,
    }
    units.saveAll()
    const snapshot = new TableSnapshot(table, mark)
    streams.snapshot = snapshot
    table.pinNames()
    try {
      yield* replaceBlockFile(place, tablePath(place.work), function* (file) {
        if (table.hasColumns) markColumns(place.files, tablePath(place.work))
        yield* snapshot.writeTo(file)
        yield* units.files.sync(Math.max(firstUnit, saved?.unitEnd ?? 0), mark.unitEnd)
        yield { kind: 'flush-log', offset: endOffset }
      })
    } finally {
      streams.snapshot = undefined
      table.unpinNames()
    }
    this.#saved = mark
    yield* units.files.deleteBefore(firstUnit)
    if (isLast && snapshot.hasSlots) yield* this.#saveSlotsUnlessFull(snapshot)
  }

  /**
   * Drops the events before a physical offset, and saves the ends of their streams. Call it before
   * their segment is deleted, which has to stay if this fails.
   */
  *trim(offset: number): Steps {
    const { ends } = this.#recovery
    yield* this.prepare()
    const { isCurrent } = ends
    if (isCurrent && ends.completeOffset >= offset) return
    const changed = yield* this.#dropBefore(offset)
    const { table, startOffset } = this.#streams
    yield* ends.save(table, startOffset, isCurrent ? changed : undefined)
    assert(ends.completeOffset >= offset, 'the ends are durable before their segment goes')
    this.#trimmedOffset = offset
  }

  /** @returns 1 for each stream that has lost events; undefined after a rebuild */
  *#dropBefore(offset: number): Steps<Uint8Array | undefined> {
    const { ends } = this.#recovery
    ends.isCurrent = false
    try {
      return yield* this.#streams.dropBefore(offset)
    } catch (error) {
      this.#noteCorrupt(error)
      yield* this.prepare()
      ends.isCurrent = false
      yield* this.#streams.dropBefore(offset)
      return undefined
    }
  }

  *#load(): Steps {
    const { ends } = this.#recovery
    const { startOffset } = this.#bounds
    // A load changes the table, so one that fails leaves it to no other.
    const table = this.#loadedTable
    this.#loadedTable = undefined
    this.#saved = yield* this.#recovery.load(this.#bounds, table)
    if (ends.completeOffset !== startOffset) ends.isCurrent = false
    if (this.#saved !== undefined) return
    yield* this.#streams.units.files.deleteBefore(Number.POSITIVE_INFINITY)
  }

  *#dropCut(): Steps {
    const { files, work, identity } = this.#streams.place
    const saved = this.#saved
    this.#saved = undefined
    try {
      yield* this.#streams.dropFrom(this.#cutOffset)
      // A table from before the cut still fits, and saving it again would cost all its streams.
      if (saved === undefined || saved.endOffset > this.#cutOffset) return
      if (renewTable(files, tablePath(work), identity()?.generation)) this.#saved = saved
    } catch (error) {
      if (!isDiskFull(error)) this.#noteCorrupt(error)
    }
  }

  *#replay(): Steps {
    const streams = this.#streams
    const recovery = this.#recovery
    const goesOn = (): boolean => {
      streams.saveUnits()
      return this.#task === 'replay'
    }
    yield* recovery.replay(this.#bounds, goesOn)
    // Also before the first event, so that every later start knows of the streams.
    if (goesOn() && !recovery.ends.isCurrent) yield* this.#saveEndsUnlessFull()
    yield* recovery.replay(this.#bounds, goesOn)
    if (goesOn()) streams.follow()
  }

  /** @throws any other error */
  #noteCorrupt(error: unknown): void {
    if (!(error instanceof CorruptStreamFile)) throw error
    this.#streams.place.logger.warn(`${error.message}: the streams are rebuilt from the log`)
    this.invalidate()
  }

  /** They only save time at the next start. */
  *#saveSlotsUnlessFull(snapshot: TableSnapshot): Steps {
    const { place } = this.#streams
    const path = slotsPath(tablePath(place.work))
    try {
      yield* replaceBlockFile(place, path, (file) => snapshot.writeSlotsTo(file))
    } catch (error) {
      if (!isDiskFull(error)) throw error
    }
  }

  /** After a rebuild, which deletes nothing. Streams have to open on a full disk. */
  *#saveEndsUnlessFull(): Steps {
    const { table, startOffset } = this.#streams
    try {
      yield* this.#recovery.ends.save(table, startOffset)
    } catch (error) {
      if (!isDiskFull(error)) throw error
      this.#areEndsOwed = true
    }
  }
}
