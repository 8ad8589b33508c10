/** Reads pages of a queue by its consume queue files. */
import { StoreError } from '../../engine/base/errors.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import { storeErrorOf } from '../../engine/file/system-failure.ts'
import {
  type ConsumeQueueLocation,
  locateQueue,
  type QueuesPlace,
} from '../../engine/queue/consume-queue-files.ts'
import { listConsumeQueues } from '../../engine/queue/consume-queue-store.ts'
import { unitsOf } from '../../engine/queue/queue-units.ts'
import { byFile } from '../read/load-plan.ts'
import { loader } from '../read/loader.ts'
import { lookUpInMemory, lookUpWithLoads } from '../read/memory-look-up.ts'
import type { QueueUnit } from '../read/unit-pages.ts'
import { POSITIONS_TOPIC } from '../retention/kept-positions.ts'
import type { QueueName } from './arguments.ts'
import type { LazyRecord } from './log-record.ts'
import type { QueuePart } from './log-source.ts'
import { type Places, pagePart, type SegmentFiles } from './segment-files.ts'

const PAGE_COUNT_MAX = 1000

interface Units extends Places {
  readonly queueOffsets: readonly number[]
}

/** The queue offsets of the units that a read of a part looks at. */
export function pageRangeOf(part: QueuePart): [from: number, to: number] {
  const from = part.reverse ? Math.max(part.from, part.to - PAGE_COUNT_MAX) : part.from
  return [from, Math.min(part.to, from + PAGE_COUNT_MAX)]
}

export class QueueFiles {
  readonly #files: FileSystem
  readonly #place: QueuesPlace
  readonly #segments: SegmentFiles

  constructor(files: FileSystem, place: QueuesPlace, segments: SegmentFiles) {
    this.#files = files
    this.#place = place
    this.#segments = segments
  }

  /** The queues that have files. */
  names(): QueueName[] {
    const queues = [...listConsumeQueues(this.#files, this.#place)]
    return queues.map(({ topic, queueId }) => ({ topic, queueId }))
  }

  locate({ topic, queueId }: QueueName): ConsumeQueueLocation {
    return locateQueue(this.#files, this.#place, topic, queueId)
  }

  /**
   * See `LogSource.readQueue`.
   * @param elsewhere the units of the page, which the files no longer have
   * @throws {StoreError} `STORE_RECORD_CORRUPT` or `STORE_FILE_INVALID` also for missing units
   */
  async read(part: QueuePart, elsewhere?: readonly QueueUnit[]): Promise<LazyRecord[]> {
    const location = this.locate(part)
    const units = this.#pageOf(await this.#readUnits(location, part, elsewhere), part.reverse)
    const records =
      units.sizes.length === 0 ? [] : await this.#segments.readPlaces(units, part.reverse)
    const isWanted = ({ topic, queueId, queueOffset }: LazyRecord, index: number): boolean =>
      queueOffset === units.queueOffsets[index] && queueId === part.queueId && topic === part.topic
    if (records.length > 0 && records.every(isWanted)) return records
    const offsets = `between the offsets ${part.from} and ${part.to}`
    const message = `${location.directory} does not match the log ${offsets}`
    throw new StoreError('STORE_RECORD_CORRUPT', message)
  }

  async #readUnits(
    location: ConsumeQueueLocation,
    part: QueuePart,
    units?: readonly QueueUnit[],
  ): Promise<Units> {
    const [from, to] = pageRangeOf(part)
    if (units !== undefined) {
      return {
        queueOffsets: units.map(({ queueOffset }) => queueOffset),
        physicalOffsets: units.map(({ physicalOffset }) => physicalOffset),
        sizes: units.map(({ recordBytes }) => recordBytes),
      }
    }
    const read = (files: FileSystem): Units => {
      const queueOffsets: number[] = []
      const physicalOffsets: number[] = []
      const sizes: number[] = []
      for (const { queueOffset, unit } of unitsOf(files, location, from, to)) {
        queueOffsets.push(queueOffset)
        physicalOffsets.push(unit.physicalOffset)
        sizes.push(unit.recordBytes)
      }
      return { queueOffsets, physicalOffsets, sizes }
    }
    try {
      const end = await lookUpWithLoads(
        () => lookUpInMemory(this.#files, read),
        (ranges) => loader.load(byFile(ranges)),
      )
      return end?.found ?? read(this.#files)
    } catch (error) {
      throw error instanceof StoreError ? error : storeErrorOf(error, 'read', location.directory)
    }
  }

  #pageOf(units: Units, reverse: boolean): Units {
    const part = pagePart(this.#segments, units, reverse)
    const { queueOffsets, physicalOffsets, sizes } = units
    return {
      queueOffsets: part(queueOffsets),
      physicalOffsets: part(physicalOffsets),
      sizes: part(sizes),
    }
  }
}

/** Sorts the queues of one topic, or all that users see, and removes duplicates. */
export function listedQueues(names: readonly QueueName[], wanted?: string): QueueName[] {
  const unique = new Map(names.map((name) => [`${name.topic}/${name.queueId}`, name]))
  return [...unique.values()]
    .filter(({ topic }) => (wanted === undefined ? topic !== POSITIONS_TOPIC : topic === wanted))
    .sort((left, right) => {
      if (left.topic === right.topic) return left.queueId - right.queueId
      return left.topic < right.topic ? -1 : 1
    })
}
