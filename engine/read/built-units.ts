import { Recent } from '../base/recent.ts'
import { PAGE_BYTES } from '../base/units.ts'
import type { ColdRange } from '../file/cold-range.ts'
import {
  CONSUME_QUEUE_UNIT_BYTES,
  type ConsumeQueueUnit,
  createConsumeQueueUnit,
  isPreBlankUnit,
  readConsumeQueueUnit,
  unitPhysicalOffset,
  unitRecordBytes,
} from '../format/consume-queue-format.ts'
import type { ConsumeQueue } from '../queue/consume-queue.ts'

/** Number of units to read at once and cache: a page of memory. */
const PAGE_UNITS = Math.floor(PAGE_BYTES / CONSUME_QUEUE_UNIT_BYTES)
/**
 * Maximum number of queues in the cache, and of pages per queue, for readers at different
 * positions. Only backlogs are cached, usually with one page each.
 */
const CACHED_QUEUES_MAX = 2048
const CACHED_PAGES_MAX = 4

/** Consecutive units of one queue. */
interface UnitPage {
  readonly bytes: Buffer
  /** Queue offset of the first unit. */
  firstOffset: number
  /** Number of units that reput has certainly finished. */
  builtCount: number
}

/**
 * Finds units that reput has finished. Finished units never change, so pages of them are cached for
 * readers that continue in the same queue.
 */
export class BuiltUnits {
  readonly #countMax: number
  readonly #reputOffset: () => number
  readonly #unit = createConsumeQueueUnit()
  /** For reads that are longer than a cached page, or reach the end of their queue. */
  readonly #longPage: UnitPage
  /** In both the map and the lists, the oldest entry comes first. */
  readonly #pages = new Recent<ConsumeQueue, UnitPage[]>(CACHED_QUEUES_MAX)
  /** The page of the last read, and the index of its first unit there. */
  #page: UnitPage
  #firstIndex = 0

  /** @param countMax maximum number of units per read */
  constructor(countMax: number, reputOffset: () => number) {
    this.#countMax = countMax
    this.#reputOffset = reputOffset
    this.#longPage = createPage(Math.max(countMax, PAGE_UNITS))
    this.#page = this.#longPage
  }

  /**
   * Finds up to `count` units from `queueOffset` on, without waiting for the disk.
   * @returns the number of units; -1 when they are not in memory, see {@link range}
   */
  read(queue: ConsumeQueue, queueOffset: number, count: number): number {
    const wanted = Math.min(count, this.#countMax)
    const isBehind = queueOffset + wanted <= (queue.builtCount() ?? 0)
    const pages = isBehind && wanted <= PAGE_UNITS ? this.#pagesOf(queue) : undefined
    if (pages === undefined) {
      this.#page = this.#longPage
      return this.#load(queue, queueOffset, wanted, wanted)
    }
    for (const page of pages) {
      const index = queueOffset - page.firstOffset
      if (index < 0 || index + wanted > page.builtCount) continue
      this.#page = page
      this.#firstIndex = index
      return wanted
    }
    this.#page = takePage(pages, queueOffset)
    return this.#load(queue, queueOffset, wanted, PAGE_UNITS)
  }

  /** The range to warm when {@link read} returned -1. */
  range(queue: ConsumeQueue, queueOffset: number, count: number): ColdRange {
    const wanted = Math.min(count, this.#countMax)
    return queue.coldRange(queueOffset, wanted * CONSUME_QUEUE_UNIT_BYTES)
  }

  /** Copies a unit of the last read to `unit`. */
  get(index: number, unit: ConsumeQueueUnit): void {
    const at = (this.#firstIndex + index) * CONSUME_QUEUE_UNIT_BYTES
    readConsumeQueueUnit(this.#page.bytes, at, unit)
  }

  /** Only that field of a unit of the last read. */
  physicalOffset(index: number): number {
    return unitPhysicalOffset(
      this.#page.bytes,
      (this.#firstIndex + index) * CONSUME_QUEUE_UNIT_BYTES,
    )
  }

  /** Only that field of a unit of the last read. */
  recordBytes(index: number): number {
    return unitRecordBytes(this.#page.bytes, (this.#firstIndex + index) * CONSUME_QUEUE_UNIT_BYTES)
  }

  /**
   * Returns undefined for the first read of a queue, because in a store with very many queues most
   * are read only once.
   */
  #pagesOf(queue: ConsumeQueue): UnitPage[] | undefined {
    const pages = this.#pages.peek(queue)
    if (pages !== undefined) return pages
    this.#pages.set(queue, [])
    return undefined
  }

  /**
   * Reads `count` units from `queueOffset` on, but checks no more of them than are wanted. Complete
   * units may still be beyond the reput offset: after a restart, the files have those of records
   * that are built again, or that the replicas have not confirmed.
   */
  #load(queue: ConsumeQueue, queueOffset: number, wanted: number, count: number): number {
    const page = this.#page
    const reputOffset = this.#reputOffset()
    this.#firstIndex = 0
    page.firstOffset = queueOffset
    page.builtCount = 0
    const completeCount = Math.min(count, (queue.builtCount() ?? 0) - queueOffset)
    if (completeCount <= 0) return 0
    const read = queue.readUnits(queueOffset, page.bytes, completeCount * CONSUME_QUEUE_UNIT_BYTES)
    if (read < 0) return read
    // Units are in the order of the log: when one is finished, all before it are too.
    if (read > 0 && this.#isBuilt(read - 1, reputOffset)) page.builtCount = read
    else page.builtCount = this.#countBuilt(Math.min(read, wanted), reputOffset)
    return Math.min(page.builtCount, wanted)
  }

  #countBuilt(count: number, reputOffset: number): number {
    if (count > 0 && this.#isBuilt(count - 1, reputOffset)) return count
    for (let index = 0; index < count; index += 1) {
      if (!this.#isBuilt(index, reputOffset)) return index
    }
    return count
  }

  #isBuilt(index: number, reputOffset: number): boolean {
    this.get(index, this.#unit)
    const { recordBytes, physicalOffset } = this.#unit
    if (recordBytes <= 0) return false
    return isPreBlankUnit(this.#unit) || physicalOffset + recordBytes <= reputOffset
  }
}

/**
 * Takes the page that ends at `queueOffset`, or a new one, or the oldest. Moves it to the end of
 * the list.
 */
function takePage(pages: UnitPage[], queueOffset: number): UnitPage {
  const left = pages.findIndex(
    ({ firstOffset, builtCount }) =>
      queueOffset >= firstOffset && queueOffset <= firstOffset + builtCount,
  )
  const isRoom = left < 0 && pages.length < CACHED_PAGES_MAX
  const page = isRoom ? createPage(PAGE_UNITS) : pages.splice(Math.max(left, 0), 1)[0]!
  pages.push(page)
  return page
}

function createPage(unitCount: number): UnitPage {
  const bytes = Buffer.alloc(unitCount * CONSUME_QUEUE_UNIT_BYTES)
  return { bytes, firstOffset: 0, builtCount: 0 }
}
