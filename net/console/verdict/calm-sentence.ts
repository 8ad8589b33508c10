import type { GroupRow, Sentence } from '../answers.ts'
import { counted, longDuration } from '../text/duration.ts'
import type { BrokerWatch } from '../watch/broker-watch.ts'

/**
 * The headline when there are no findings. It claims only what has been checked.
 * @param lateMs the lag from which a group needs attention
 */
export function calmSentence(
  brokers: readonly Pick<BrokerWatch, 'broker' | 'hasResponded'>[],
  groups: readonly Pick<GroupRow, 'behindMs'>[],
  lateMs: number,
): Sentence {
  const pending = brokers.find(({ hasResponded }) => !hasResponded)
  if (pending !== undefined) return [`Waiting for a response from ${pending.broker.brokerName} …`]
  const unchecked = groups.filter(({ behindMs }) => behindMs === null || behindMs >= lateMs)
  if (unchecked.length > 0) {
    return [`Checking the lag of ${counted(unchecked.length, 'consumer group')} …`]
  }
  const up = brokers.length === 1 ? '1 broker is up' : `${brokers.length} brokers are up`
  const lag =
    groups.length === 0
      ? 'no consumer group has committed offsets yet'
      : `consumer lag is below ${longDuration(lateMs)}`
  return [`No problems detected: ${up}, and ${lag}.`]
}
