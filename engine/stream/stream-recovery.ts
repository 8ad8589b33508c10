/**
 * Brings the streams up to date with the log, and changes no file but those of new units.
 *
 *     a saved table that fits    ├─ dropped ─┼───── table ─────┼── replayed ──▶│
 *     otherwise                  ├─ the ends ┼────────────── replayed ────────▶│
 *                                        start of the log                     end
 *
 * A table fits if it is of the same history of the log, reaches into the log, and has its units.
 */
import { join } from 'node:path'
import { StoreError } from '../base/errors.ts'
import { FOUND_WORDS, LogScanner, ScanStep } from '../log/log-scanner.ts'
import { type StreamEnd, StreamEnds } from './stream-ends.ts'
import { type StreamIndex, streamsFolder } from './stream-index.ts'
import { STEP_COUNT, type Steps } from './stream-steps.ts'
import { createStreamState } from './stream-table.ts'
import { loadTable, type SavedTable, type TableMark } from './table-file.ts'
import { CorruptStreamFile } from './unit-files.ts'

/** The part of the log that can be read. Its end may move on. */
export interface LogBounds {
  readonly startOffset: number
  readonly writtenOffset: number
}

export function tablePath(work: string): string {
  return join(streamsFolder(work), 'table')
}

export class StreamRecovery {
  readonly ends: StreamEnds
  readonly #index: StreamIndex

  /** @param files for the ends of streams */
  constructor(index: StreamIndex, files = index.place.files) {
    this.#index = index
    this.ends = new StreamEnds(files, index.place.work)
  }

  /**
   * Prepares a new index for {@link replay}.
   * @param loaded the saved table. @default it is read from its file
   * @returns the mark of the saved table; undefined when all units are to be built again
   */
  *load(log: LogBounds, loaded?: SavedTable): Steps<TableMark | undefined> {
    const index = this.#index
    const { files, work, identity, logger } = index.place
    const { startOffset } = log
    const saved = loaded ?? (yield* loadTable(files, tablePath(work)))
    yield* this.ends.load()
    if (saved === undefined || saved.mark.storeId !== identity()?.storeId) {
      yield* this.rewind(startOffset)
      return undefined
    }
    const { mark } = saved
    index.adopt(saved)
    const fits = !saved.isSuspect && this.#fits(mark, log)
    // Another program may have deleted segments. Then only the table has their ends.
    const isNeeded = this.ends.completeOffset < startOffset
    try {
      if (fits || isNeeded) yield* index.dropBefore(Math.min(startOffset, mark.endOffset))
      if (fits) return mark
      yield* this.rewind(startOffset)
    } catch (error) {
      if (!(error instanceof CorruptStreamFile)) throw error
      logger.warn(`${error.message}: the streams are rebuilt from the log`)
      yield* this.rewind(startOffset, isNeeded ? 'next' : 'first')
    }
    return undefined
  }

  /** Prepares the index for a {@link replay} of the whole log. See {@link StreamIndex.rewind}. */
  *rewind(startOffset: number, at: 'first' | 'next' = 'first'): Steps {
    const index = this.#index
    const { ends } = this
    yield* index.rewind(at)
    const isIntact = yield* ends.load((entry) => this.#applyEnd(entry))
    const isKnown = Math.max(index.startOffset, ends.completeOffset) >= startOffset
    if (!isIntact && !isKnown) {
      index.place.logger.error('the ends of streams are corrupt: empty ones may begin at 0 again')
    }
    // Ends that were saved for a deletion that did not happen lie within the log.
    const aheadOffset = Math.max(index.startOffset, ends.latestOffset)
    index.uncertainOffset = isKnown && at === 'first' ? aheadOffset : Number.POSITIVE_INFINITY
    index.areStartsSuspect ||= ends.isSuspect
    index.startOffset = startOffset
    index.endOffset = startOffset
    index.units.baseOffset = startOffset
    ends.isCurrent = false
  }

  /**
   * Adds the records up to the end of the log. It does not yield after the last of them.
   * @param goesOn is asked before each step
   * @throws {StoreError} `STORE_LOG_CORRUPT`
   */
  *replay(log: LogBounds, goesOn = () => true): Steps {
    const index = this.#index
    if (index.endOffset < log.writtenOffset) {
      const scanner = new LogScanner(index.place.files, index.place.log, { checkCrc: false })
      try {
        while (goesOn() && !this.#replaySome(scanner, log.writtenOffset)) yield
      } finally {
        scanner.close()
      }
    }
    index.uncertainOffset = Math.min(index.uncertainOffset, index.endOffset)
    if (index.endOffset >= log.writtenOffset) index.areStartsSuspect = false
  }

  /** @returns whether the end is reached */
  #replaySome(scanner: LogScanner, endOffset: number): boolean {
    const index = this.#index
    const { readEnd } = scanner
    for (let count = 0; count < STEP_COUNT && index.endOffset < endOffset; count += 1) {
      const offset = index.endOffset
      const step = scanner.at(offset, endOffset)
      if (step === ScanStep.SEGMENT_END) index.endOffset = scanner.segmentEnd(offset)
      else if (step === ScanStep.RECORD) {
        index.addRecord(scanner.buffer, scanner.view)
        index.endOffset = offset + scanner.view.totalBytes
      } else {
        const found = `at offset ${offset} of the log there is ${FOUND_WORDS[scanner.finding]}`
        throw new StoreError('STORE_LOG_CORRUPT', `cannot build the streams: ${found}`)
      }
      if (scanner.readEnd !== readEnd) break
    }
    return index.endOffset >= endOffset
  }

  #fits(mark: TableMark, log: LogBounds): boolean {
    const index = this.#index
    return (
      mark.generation === index.place.identity()?.generation &&
      mark.unitsPerFile === index.unitsPerFile &&
      mark.startOffset <= log.startOffset &&
      mark.endOffset >= log.startOffset &&
      mark.endOffset <= log.writtenOffset &&
      !index.hasDeletedTopic &&
      index.units.files.has(mark.firstUnit, mark.unitEnd)
    )
  }

  #applyEnd({ startOffset, topic: name, bytes, nameStart, nameEnd, end }: StreamEnd): void {
    const { table } = this.#index
    const topic = this.#index.topicNamed(name)
    if (startOffset <= topic.deletedOffset) return
    const id = table.add(topic, bytes, nameStart, nameEnd)
    if (end > table.first(id)) table.write(id, { ...EMPTY, first: end, next: end })
  }
}

const EMPTY = createStreamState()
