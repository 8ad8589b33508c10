import type { ExtendedUnit } from '../../../engine/format/extended-unit-format.ts'
import { PropertyFinder } from '../../../engine/format/properties-codec.ts'
import {
  createRecordView,
  RecordVerdict,
  readRecord,
} from '../../../engine/format/record-decoder.ts'
import type { MessageFilter } from '../../../workers/store/store.ts'
import type { PropertyLookup } from '../../filter/expression.ts'
import type { SqlFilter } from '../../filter/sql-filter.ts'
import { areBitsSet, type BloomBits } from './bloom-bits.ts'

/** The bits of a group's filter on a topic. */
export interface FilterBits extends BloomBits {
  /** When RocketMQ began to set the bits, in ms of the epoch. */
  readonly bornTime: number
}

const STRUCTURE_ONLY = { checkCrc: false }

/**
 * Matches messages by their properties. It decodes only those that the expression uses (Java:
 * ExpressionMessageFilter).
 */
export class PropertyFilter implements MessageFilter {
  readonly #filter: SqlFilter
  readonly #finder: PropertyFinder | undefined
  readonly #view = createRecordView()
  readonly #propertyOf: PropertyLookup
  #bytes: Buffer = Buffer.alloc(0)
  readonly #bits: FilterBits | undefined

  /**
   * @param bits the bits that RocketMQ sets for matching messages; undefined when there are none
   */
  constructor(filter: SqlFilter, bits?: FilterBits) {
    this.#bits = bits
    const { propertyNames } = filter
    this.#filter = filter
    this.#finder = propertyNames.length === 0 ? undefined : new PropertyFinder(propertyNames)
    this.#propertyOf = (index) => this.#valueOf(index)
  }

  /** A queue has no properties. */
  matchesTagsCode(): boolean {
    return true
  }

  /**
   * Messages that were stored before RocketMQ had the filter may match, whatever their bits are.
   */
  matchesExtendedUnit({ storeTimestampMs, bits }: ExtendedUnit): boolean {
    const known = this.#bits
    if (known === undefined || storeTimestampMs <= known.bornTime) return true
    return bits.length * 8 !== known.bitNum || areBitsSet(bits, known.bitPos)
  }

  matchesRecord(bytes: Buffer, start: number, end: number): boolean {
    const view = this.#view
    // Damaged records match, so that the consumer gets an error.
    if (readRecord(bytes, start, end, view, STRUCTURE_ONLY) !== RecordVerdict.WHOLE) return true
    this.#bytes = bytes
    this.#finder?.scan(bytes, view.propertiesStart, view.propertiesEnd)
    return this.#filter.matches(this.#propertyOf)
  }

  #valueOf(index: number): string | null {
    const finder = this.#finder
    if (finder?.has(index) !== true) return null
    return this.#bytes.toString('utf8', finder.startOf(index), finder.endOf(index))
  }
}
