/**
 * The records that follow a read's anchor in its memory, which are most records of a backlog. Each
 * step is a short loop over all of them, so that their cache misses overlap.
 */
import { cachedViewOf } from '../base/data-view.ts'
import type { ReadableQueue } from '../queue/readable-queue.ts'
import type { BuiltUnits } from './built-units.ts'
import type { LogSpan } from './log-span.ts'
import { isRecordAt, prefetchRecord, topicDistanceOf } from './record-check.ts'

export interface RunLimits {
  /** The physical offset up to which the anchor's memory may be read. */
  readonly reachOffset: number
  readonly countMax: number
  readonly bytesMax: number
}

export class RecordRun {
  readonly physicalOffsets: Float64Array
  readonly lengths: Int32Array
  count = 0

  constructor(countMax: number) {
    this.physicalOffsets = new Float64Array(countMax)
    this.lengths = new Int32Array(countMax)
  }

  /** Takes the units from `first` on, while their records are in order and within the limits. */
  gather(units: BuiltUnits, first: number, anchor: LogSpan, limits: RunLimits): void {
    const { physicalOffsets, lengths } = this
    const { reachOffset, countMax } = limits
    let roomBytes = limits.bytesMax
    let leastOffset = anchor.physicalOffset
    let count = 0
    for (; count < countMax; count += 1) {
      const physicalOffset = units.physicalOffset(first + count)
      const lengthBytes = units.recordBytes(first + count)
      if (physicalOffset < leastOffset || lengthBytes <= 0 || lengthBytes > roomBytes) break
      leastOffset = physicalOffset + lengthBytes
      if (leastOffset > reachOffset) break
      roomBytes -= lengthBytes
      physicalOffsets[count] = physicalOffset
      lengths[count] = lengthBytes
    }
    this.count = count
  }

  /** The number of its records that begin before a physical offset. */
  countBefore(physicalOffset: number): number {
    if (this.physicalOffsets[0]! >= physicalOffset) return 0
    let { count } = this
    while (count > 0 && this.physicalOffsets[count - 1]! >= physicalOffset) count -= 1
    return count
  }

  /**
   * Compares its first `count` records with their units, and ends before one that differs.
   * @param queueOffset that of the first record
   */
  compare(anchor: LogSpan, count: number, queue: ReadableQueue, queueOffset: number): void {
    const { physicalOffsets, lengths } = this
    const log = cachedViewOf(anchor.memory.bytes)
    const baseOffset = anchor.physicalOffset - anchor.start
    // The records of a queue have similar properties.
    const topicDistance = topicDistanceOf(log, physicalOffsets[0]! - baseOffset, lengths[0]!)
    for (let index = 0; index < count; index += 1) {
      prefetchRecord(log, physicalOffsets[index]! - baseOffset, lengths[index]!, topicDistance)
    }
    for (let index = 0; index < count; index += 1) {
      const physicalOffset = physicalOffsets[index]!
      const start = physicalOffset - baseOffset
      if (isRecordAt(log, start, lengths[index]!, physicalOffset, queue, queueOffset + index))
        continue
      this.count = index
      return
    }
  }
}
