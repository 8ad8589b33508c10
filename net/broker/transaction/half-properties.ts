/** Reads the properties of half messages that transactions need. */
import { type Clock, performance, systemClock } from '../../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { PropertyFinder } from '../../../engine/format/properties-codec.ts'
import type { RecordView } from '../../../engine/format/record-decoder.ts'
import { readDecimal } from '../../remoting/decimal.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { OpenHalf } from './half-table.ts'
import type { ProducerGroups } from './producer-groups.ts'

export const PRODUCER_GROUP = 0
export const UNIQUE_KEY = 1
export const REAL_TOPIC = 2
export const REAL_QUEUE_ID = 3
export const TRANSACTION_ID = 4
const IMMUNITY = 5
/** Queue offset of the first copy, in copies that RocketMQ made. */
const FIRST_OFFSET = 6
const NAMES = [
  PropertyName.PRODUCER_GROUP,
  PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX,
  PropertyName.REAL_TOPIC,
  PropertyName.REAL_QUEUE_ID,
  PropertyName.TRANSACTION_ID,
  PropertyName.CHECK_IMMUNITY_TIME_IN_SECONDS,
  PropertyName.TRANSACTION_PREPARED_QUEUE_OFFSET,
]

export class HalfProperties {
  readonly finder = new PropertyFinder(NAMES)
  readonly #groups: ProducerGroups
  readonly #config: Pick<BrokerConfig, 'transactionTimeoutMs'>
  readonly #clock: Clock
  #bytes: Buffer = Buffer.alloc(0)

  constructor(
    groups: ProducerGroups,
    config: Pick<BrokerConfig, 'transactionTimeoutMs'>,
    clock: Clock = systemClock,
  ) {
    this.#clock = clock
    this.#groups = groups
    this.#config = config
  }

  scan(bytes: Buffer, start: number, end: number): void {
    this.#bytes = bytes
    this.finder.scan(bytes, start, end)
  }

  /** The number of the producer group; 0 for a message without one. */
  get group(): number {
    const { finder } = this
    if (!finder.has(PRODUCER_GROUP)) return 0
    const end = finder.endOf(PRODUCER_GROUP)
    return this.#groups.numberOf(this.#bytes, finder.startOf(PRODUCER_GROUP), end)
  }

  /** Time between the store of the message and the first question about it. */
  get patienceMs(): number {
    const seconds = this.#number(IMMUNITY)
    return seconds >= 0 ? seconds * SECOND_MS : this.#config.transactionTimeoutMs
  }

  /** Queue offset of the message of which this is a copy; NaN when it is none. */
  get firstOffset(): number {
    return this.#number(FIRST_OFFSET)
  }

  /** The table's entry for a stored half message. */
  describe(bytes: Buffer, view: RecordView): OpenHalf {
    this.scan(bytes, view.propertiesStart, view.propertiesEnd)
    const { physicalOffset, storeTimestampMs } = view
    // At most its whole patience is left, also when the clock was set back since.
    const waitedMs = Math.max(0, this.#clock() - storeTimestampMs)
    const dueMs = performance.now() + this.patienceMs - waitedMs
    return { physicalOffset, storedMs: storeTimestampMs, dueMs, group: this.group }
  }

  #number(index: number): number {
    const { finder } = this
    if (!finder.has(index)) return Number.NaN
    return readDecimal(this.#bytes, finder.startOf(index), finder.endOf(index))
  }
}
