import { isExtendedAddress } from '../format/consume-queue-format.ts'
import type { ExtendedUnit } from '../format/extended-unit-format.ts'
import { BatchQueue } from '../queue/batch-queue.ts'
import type { ReadableQueue } from '../queue/readable-queue.ts'

/** Selects the messages for a consumer at the broker (MessageFilter). */
export interface MessageFilter {
  /** First check, by the tagsCode in the queue's unit, without reading the record. */
  matchesTagsCode(tagsCode: number): boolean
  /**
   * Second check, by data that RocketMQ stored with the message. Returns false when the message
   * certainly does not match, so that its record need not be read. Missing in filters that do not
   * use such data.
   */
  matchesExtendedUnit?(unit: ExtendedUnit): boolean
  /** Last check, by the record itself. Missing when the tagsCode is enough. */
  matchesRecord?(bytes: Buffer, start: number, end: number): boolean
}

/** Matches messages by the hash of their tags. The client compares the tags themselves. */
export class TagsFilter implements MessageFilter {
  readonly #codes: ReadonlySet<number>

  constructor(codes: Iterable<number>) {
    this.#codes = new Set(codes)
  }

  /**
   * Compares only the lower half of the tagsCode, as Java does. Accepts a message that lost its
   * extended unit, because the client compares the tags.
   */
  matchesTagsCode(tagsCode: number): boolean {
    return this.#codes.has(tagsCode | 0) || isExtendedAddress(tagsCode)
  }
}

/** Whether the extended unit already shows that the filter rejects the message. */
export function isRuledOut(
  queue: ReadableQueue,
  queueOffset: number,
  filter?: MessageFilter,
): boolean {
  if (filter?.matchesExtendedUnit === undefined || queue instanceof BatchQueue) return false
  const unit = queue.extendedUnit(queueOffset)
  return unit !== undefined && !filter.matchesExtendedUnit(unit)
}
