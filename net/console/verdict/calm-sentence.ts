import type { GroupRow, Sentence } from '../answers.ts'
import { counted, longDuration } from '../text/duration.ts'
import { t } from '../text/translate.ts'
import type { BrokerWatch } from '../watch/broker-watch.ts'

/**
 * The headline when there are no findings. It claims only what has been checked.
 * @param lateMs the lag from which a group needs attention
 */
export function calmSentence(
  brokers: readonly Pick<BrokerWatch, 'broker' | 'hasResponded'>[],
  groups: readonly Pick<GroupRow, 'behindMs' | 'isAgeDenied'>[],
  lateMs: number,
): Sentence {
  const pending = brokers.find(({ hasResponded }) => !hasResponded)
  if (pending !== undefined)
    return [t('Waiting for a response from {broker} …', { broker: pending.broker.brokerName })]
  const unchecked = groups.filter(({ behindMs }) => behindMs === null || behindMs >= lateMs)
  if (unchecked.some(({ isAgeDenied }) => isAgeDenied !== true)) {
    return [
      t('Checking the lag of {groups} …', { groups: counted(unchecked.length, 'consumer group') }),
    ]
  }
  const up =
    brokers.length === 1
      ? t('1 broker is up')
      : t('{count} brokers are up', { count: brokers.length })
  if (unchecked.length > 0) {
    const some = counted(unchecked.length, 'consumer group')
    return [
      t('{up}. Checking the lag of {some} needs Get on each group and its topics.', { up, some }),
    ]
  }
  const lag =
    groups.length === 0
      ? t('no consumer group has committed offsets yet')
      : t('consumer lag is below {duration}', { duration: longDuration(lateMs) })
  return [t('No problems detected: {up}, and {lag}.', { up, lag })]
}
