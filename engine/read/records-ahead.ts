/** Lists the records that the reader of a queue will want next, by the queue's units. */
import { systemErrorCode } from '../base/errors.ts'
import { performance } from '../base/real-timers.ts'
import { createConsumeQueueUnit } from '../format/consume-queue-format.ts'
import type { CommitLog } from '../log/commit-log.ts'
import { BatchQueue } from '../queue/batch-queue.ts'
import type { ReadableQueue } from '../queue/readable-queue.ts'
import { BatchUnits } from './batch-units.ts'
import { BuiltUnits } from './built-units.ts'
import { isRuledOut, type MessageFilter } from './message-filter.ts'
import { RecordList } from './read-windows.ts'
import type { ResidentLog } from './resident-log.ts'

/** Units that are read at once, and that one list looks at. */
const STEP_UNITS = 512
const LIST_UNITS_MAX = 8192

export interface AheadRequest {
  readonly fromOffset: number
  /** The list ends when its cost has reached this. */
  readonly bytesMax: number
  readonly filter: MessageFilter | undefined
  /** Physical offset from which the queue files have the units. */
  readonly unitsOffset: number
}

export class RecordsAhead {
  readonly #log: CommitLog
  readonly #source: ResidentLog
  readonly #reputOffset: () => number
  readonly #unit = createConsumeQueueUnit()
  /** Most stores never need them. */
  #built: BuiltUnits | undefined
  #batches: BatchUnits | undefined

  constructor(log: CommitLog, source: ResidentLog, reputOffset: () => number) {
    this.#log = log
    this.#source = source
    this.#reputOffset = reputOffset
  }

  /**
   * The list ends before units that are not in memory. Asking for them has made the kernel read
   * them, so a later call gets further.
   * @returns undefined when the reader has caught up with the newest records, which need no load
   */
  list(queue: ReadableQueue, request: AheadRequest): RecordList | undefined {
    const list = new RecordList(request.filter === undefined)
    list.endOffset = request.fromOffset
    return unlessUnreadable(() => {
      for (let count = 0; count < LIST_UNITS_MAX; count += STEP_UNITS) {
        if (!this.#extend(list, queue, request)) break
      }
      return this.#isNew(list) ? undefined : list
    })
  }

  /** See `LocateMessage`. Asking for a unit makes the kernel read it. */
  locate(queue: ReadableQueue, queueOffset: number, unitsOffset: number): number | undefined {
    return unlessUnreadable(() => {
      const { units, count } = this.#readUnits(queue, queueOffset, unitsOffset)
      if (count <= 0) return undefined
      units.get(0, this.#unit)
      return this.#unit.physicalOffset
    })
  }

  /** Adds the records of the next units. @returns whether more may follow */
  #extend(list: RecordList, queue: ReadableQueue, request: AheadRequest): boolean {
    const { filter, bytesMax } = request
    const { units, count } = this.#readUnits(queue, list.endOffset, request.unitsOffset)
    const { startOffset } = this.#log.segments
    const unit = this.#unit
    for (let index = 0; index < count; index += 1) {
      units.get(index, unit)
      const { physicalOffset, recordBytes, tagsCode } = unit
      const isInOrder = physicalOffset >= Math.max(startOffset, list.physicalEnd)
      if (!isInOrder || !fitsLog(this.#log, physicalOffset, recordBytes)) return false
      const isWanted =
        filter?.matchesTagsCode(tagsCode) !== false && !isRuledOut(queue, list.endOffset, filter)
      if (isWanted) list.add(physicalOffset, recordBytes)
      list.endOffset += units instanceof BatchUnits ? units.at(index).messageCount : 1
      if (list.costBytes >= bytesMax) return false
    }
    return count > 0
  }

  #readUnits(
    queue: ReadableQueue,
    queueOffset: number,
    unitsOffset: number,
  ): { units: BuiltUnits | BatchUnits; count: number } {
    if (!(queue instanceof BatchQueue)) {
      const units = (this.#built ??= new BuiltUnits(STEP_UNITS, this.#reputOffset))
      return { units, count: units.read(queue, queueOffset, STEP_UNITS) }
    }
    const units = (this.#batches ??= new BatchUnits(STEP_UNITS, this.#reputOffset))
    const { lastRead } = queue
    const count = units.read(queue, queueOffset, STEP_UNITS, queue.oldest(unitsOffset))
    // The reader continues its search from there.
    queue.lastRead = lastRead
    return { units, count }
  }

  #isNew({ records }: RecordList): boolean {
    const source = this.#source
    if (records.length === 0 || records.at(-2)! < source.trustedOffset) return false
    return source.find(records.at(-2)!, records.at(-1)!, performance.now()) !== undefined
  }
}

function unlessUnreadable<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch (error) {
    if (systemErrorCode(error) === undefined) throw error
    // The present read has succeeded. The one that needs these files reports their failure.
    return undefined
  }
}

/** Whether a range is written, and within one segment. */
export function fitsLog(log: CommitLog, physicalOffset: number, lengthBytes: number): boolean {
  const { segmentBytes } = log.segments
  const segmentEnd = (Math.floor(physicalOffset / segmentBytes) + 1) * segmentBytes
  return lengthBytes > 0 && physicalOffset + lengthBytes <= Math.min(segmentEnd, log.writtenOffset)
}
