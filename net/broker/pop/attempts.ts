/**
 * Decides whether a delivery that was not acknowledged counts as a failed attempt.
 *
 * A push consumer prefetches up to a thousand messages. When it dies or hangs, it abandons all of
 * them, although it has tried only a few, and at most one is the cause. So that counts no attempt.
 * Instead, `PoisonMessageLimiter` spreads the messages that are abandoned again and again over
 * smaller sets. Only a message that was abandoned alone has failed.
 */
import { PropertyFinder } from '../../../engine/format/properties-codec.ts'
import type { RecordView } from '../../../engine/format/record-decoder.ts'
import { RECONSUME_TIMES_AFTER_STORE_HOST } from '../../../engine/format/record-format.ts'
import { ABANDONED_PROPERTY } from '../../protocol/pop/retry-topics.ts'
import type { Delivery } from './deliveries.ts'

/** A message that was abandoned this often in a row is the only suspect of its consumer. */
export const ABANDONED_COUNT_MAX = 3

/** What the earlier deliveries of a message mean for the next one. */
export type History = Pick<Delivery, 'attempts' | 'abandonedCount'>

export const NO_HISTORY: History = { attempts: 0, abandonedCount: 0 }

let finder: PropertyFinder | undefined

/** The history of a message whose invisible time is over. */
export function historyAfter(delivery: Delivery): History {
  const { attempts, abandonedCount } = delivery
  if (delivery.isSuspended) return delivery
  if (!delivery.isPrefetched) return { attempts: attempts + 1, abandonedCount: 0 }
  if (abandonedCount === ABANDONED_COUNT_MAX) return { attempts: attempts + 1, abandonedCount }
  return { attempts, abandonedCount: abandonedCount + 1 }
}

/** The history of a record in a retry topic, apart from the attempts that its own field counts. */
export function historyOfRetry(record: Buffer, view: RecordView): History {
  finder ??= new PropertyFinder([ABANDONED_PROPERTY])
  finder.scan(record, view.propertiesStart, view.propertiesEnd)
  if (!finder.has(0)) return NO_HISTORY
  const count = Number(record.toString('latin1', finder.startOf(0), finder.endOf(0)))
  if (!Number.isInteger(count) || count < 0) return NO_HISTORY
  return { attempts: 0, abandonedCount: Math.min(count, ABANDONED_COUNT_MAX) }
}

/** A copy of a record that counts no attempts. Java's consumer and proxy give up by that field. */
export function withoutAttempts(record: Buffer, view: RecordView): Buffer {
  const copy = Buffer.from(record)
  copy.writeInt32BE(0, view.storeHostEnd + RECONSUME_TIMES_AFTER_STORE_HOST)
  return copy
}
