/** Causes for a queue that a group pops. No consumer has it, so its broker gives the evidence. */
import type { PopState } from '../../client/admin/index.ts'
import { counted, longDuration } from '../text/duration.ts'
import { sentences, t } from '../text/translate.ts'
import type { Cause } from './cause.ts'
import { groupPage } from './connection-causes.ts'
import type { GroupFacts } from './group-facts.ts'
import { messagePage, skipStep } from './holder-causes.ts'

const UNMOVED_MS = 30_000
/** Fewer failures of a message may be an accident. */
const FAILURES_MIN = 3

/** A message in flight that explains the lag, whether or not its consumer is still connected. */
export function inFlightCause(facts: GroupFacts): Cause | undefined {
  const { behindMs, queue, unmovedMs } = facts
  const { pop } = queue
  if (pop?.oldest === undefined) return undefined
  const { failedCount, heldMs, invisibleMs } = pop.oldest
  const skips = pop.isOrderly && pop.isBroadcast !== true ? [skipStep(facts)] : []
  const steps = [{ text: t('Message'), to: messagePage(facts) }, ...skips]
  const place = t('It is at offset {offset} of queue {queueId}', {
    offset: pop.committedOffset,
    queueId: queue.queueId,
  })
  // A message that has been visible for long waits for a consumer.
  const isRetried = invisibleMs > 0 || heldMs < UNMOVED_MS
  if (pop.isOrderly && failedCount >= FAILURES_MIN && isRetried) {
    return {
      code: 'message-fails-in-order',
      clause: [t('one message keeps failing and blocks its queue, because consumption is ordered')],
      detail: [
        t('{place}, and has been delivered {times}.', {
          place,
          times: counted(failedCount + 1, 'time'),
        }),
      ],
      steps,
    }
  }
  const isBlocking = pop.isOrderly && Math.min(heldMs, unmovedMs) >= UNMOVED_MS
  // Otherwise the message waited longer for its delivery than for its acknowledgement.
  if (invisibleMs === 0 || !(isBlocking || heldMs >= behindMs / 2)) return undefined
  const held = t('a message that was popped {duration} ago is not acknowledged', {
    duration: longDuration(heldMs),
  })
  const inFlight = counted(queue.pullOffset - queue.consumerOffset, 'message')
  return {
    code: pop.isOrderly ? 'unacknowledged-in-order' : 'unacknowledged',
    clause: [
      pop.isOrderly
        ? t('{held} and blocks its queue, because consumption is ordered', { held })
        : held,
    ],
    detail: [
      sentences(
        t('{place}, and becomes visible again in {duration}.', {
          place,
          duration: longDuration(invisibleMs),
        }),
        t('Its consumer is still processing it, has postponed it, or has stopped.'),
        t('The queue has {inFlight} in flight.', { inFlight }),
      ),
    ],
    steps,
  }
}

/** Call it only while consumers are connected to the queue's broker. */
export function notPopping(facts: GroupFacts, { oldest }: PopState): Cause | undefined {
  const { group, pace, queue, unmovedMs } = facts
  const isIdle = oldest === undefined || (oldest.invisibleMs === 0 && oldest.heldMs >= UNMOVED_MS)
  if (!isIdle || unmovedMs < UNMOVED_MS) return undefined
  return {
    code: 'not-popping',
    clause: [
      t('its consumers are connected but do not pop from queue {queueId}', {
        queueId: queue.queueId,
      }),
    ],
    detail: [
      pace !== undefined && pace.consumes > 0
        ? t('They consume other queues. In a priority topic, higher queues come first.')
        : t('They may be busy, or the application may have stopped receiving.'),
    ],
    steps: [{ text: t('Consumers'), to: groupPage(group) }],
  }
}
