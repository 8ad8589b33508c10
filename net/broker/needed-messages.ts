/** The messages that wait in the broker's own queues: for retention, and for later programs. */
import { describeError } from '../../engine/base/errors.ts'
import { storeDisk } from '../../engine/file/store-writes.ts'
import { declareNeeded, type NeededFrom } from '../../engine/store/needed-records.ts'
import type { Holder, Question, QueueKey, SegmentRange } from '../../workers/store/store.ts'
import { SCHEDULE_TOPIC, TIMER_TOPIC, TRANSACTION_HALF_TOPIC } from '../protocol/system-topics.ts'
import { whenAllFlushed } from './base/durability.ts'
import type { BrokerContext } from './broker-context.ts'
import type { DelayTables } from './schedule/delay-tables.ts'
import { queueIdOf } from './schedule/delayed-messages.ts'
import { highestUsedLevel } from './schedule/schedule-service.ts'
import type { TimerService } from './timer/timer-service.ts'
import { TRANSACTION_GROUP } from './transaction/transaction-progress.ts'

const WAITING = {
  [SCHEDULE_TOPIC]: {
    claim: 'delayed message',
    reason:
      'delayed messages or retries hold the oldest segment until they are due: wait for that, ' +
      'or cancel them (agena timer cancel)',
  },
  [TRANSACTION_HALF_TOPIC]: {
    claim: 'open transaction',
    reason:
      'open transactions hold the oldest segment: start a producer of their group, or decide ' +
      'them (agena transaction list, and then commit or rollback)',
  },
} as const

type HoldContext = Pick<BrokerContext, 'store' | 'offsets' | 'retention'>

/**
 * A message that waits for its delay level or its commit is unconsumed too. It goes by the saved
 * progress, which slaves copy. Scheduled messages need no such hold, since the timer moves them.
 */
export class WaitingMessagesHold implements Holder {
  readonly #context: HoldContext
  readonly #delays: DelayTables
  /** Look-ups, on the disk or in a tier, of where the queues cross `#endOffset`. */
  readonly #lookUps = new Map<QueueKey, { result?: PromiseSettledResult<number> }>()
  #endOffset = -1

  constructor(context: HoldContext, delays: DelayTables) {
    this.#context = context
    this.#delays = delays
  }

  holds({ endOffset }: SegmentRange, { occasion }: Question): boolean | string {
    const { store, retention } = this.#context
    try {
      for (const [topic, queueId, offset] of this.#progress()) {
        const { claim, reason } = WAITING[topic]
        if (!retention.rules.keeps(claim, occasion)) continue
        if (offset >= store.maxQueueOffset(topic, queueId)) continue
        const end = this.#endOf(store.tail(topic, queueId), endOffset)
        if (end === undefined) return true
        if (Math.max(offset, store.reads.minOffsetSync(topic, queueId)) >= end) continue
        return `${reason}, or set keepUnconsumedMessages=false`
      }
      return false
    } catch (error) {
      this.#lookUps.clear()
      return `cannot look for waiting messages (keepUnconsumedMessages): ${describeError(error)}`
    }
  }

  *#progress(): Generator<readonly [topic: keyof typeof WAITING, queueId: number, offset: number]> {
    const { store, offsets } = this.#context
    for (let level = highestUsedLevel(store); level > 0; level -= 1) {
      yield [SCHEDULE_TOPIC, queueIdOf(level), this.#delays.offsets.saved.get(level) ?? 0]
    }
    const half = offsets.get(TRANSACTION_GROUP, TRANSACTION_HALF_TOPIC, 0)
    yield [TRANSACTION_HALF_TOPIC, 0, Math.max(0, half)]
  }

  /** Undefined while the disk or a tier is read. @throws why that has failed */
  #endOf(queue: QueueKey, endOffset: number): number | undefined {
    if (endOffset !== this.#endOffset) this.#lookUps.clear()
    this.#endOffset = endOffset
    const { reads, retention } = this.#context.store
    const lookUp = this.#lookUps.get(queue) ?? {}
    if (!this.#lookUps.has(queue)) {
      const endOf = reads.offsetsAt(endOffset)
      const found = endOf instanceof Promise ? endOf.then((known) => known(queue)) : endOf(queue)
      if (!(found instanceof Promise)) return found
      this.#lookUps.set(queue, lookUp)
      void Promise.allSettled([found]).then(([result]) => {
        lookUp.result = result
        if (result.status === 'fulfilled') retention.checkSoon()
      })
    }
    const { result } = lookUp
    if (result?.status === 'rejected') throw result.reason
    return result?.value
  }
}

/** For programs that open the store after a master. Call it when the capabilities are closed. */
export async function declareNeededMessages(
  { store, offsets, logger }: Pick<BrokerContext, 'store' | 'offsets' | 'logger'>,
  delays: DelayTables,
  timer: TimerService,
): Promise<void> {
  const levels = [...delays.offsets.table().offsetTable]
  const all: NeededFrom[] = [
    ...levels.map(([level, offset]): NeededFrom => [SCHEDULE_TOPIC, queueIdOf(level), offset]),
    [TIMER_TOPIC, 0, timer.finishedOffset],
    [TRANSACTION_HALF_TOPIC, 0, offsets.get(TRANSACTION_GROUP, TRANSACTION_HALF_TOPIC, 0)],
  ]
  const queues = all.filter(([, , offset]) => offset > 0)
  if (queues.length === 0 || store.log.refusal !== undefined) return
  try {
    if (await whenAllFlushed(store))
      declareNeeded(storeDisk(store.layout.work), store.layout, queues)
  } catch (error) {
    logger.warn(`the log library will keep delivered messages, too: ${describeError(error)}`)
  }
}
