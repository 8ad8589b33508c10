import { PropertyName } from '../../../engine/format/message-const.ts'
import { messagesIn } from '../../../engine/format/stored-message.ts'
import type { BrokerControl } from './broker-control.ts'
import type { LatencyLog } from './latency-log.ts'

/** A queue, and its end before the benchmark. */
export interface QueueStart {
  readonly control: BrokerControl
  readonly topic: string
  readonly queueId: number
  readonly offset: number
}

export interface DeliveredFigures {
  readonly messageCount: number
  /** When the last message was stored in its topic, in ms since 1970. */
  readonly lastMs: number
}

/** Reads the messages that were due at `fromMs` or later, and records how late each was. */
export async function readDelivered(
  queues: readonly QueueStart[],
  fromMs: number,
  latencies: LatencyLog,
): Promise<DeliveredFigures> {
  let messageCount = 0
  let lastMs = fromMs
  const readQueue = async ({ control, topic, queueId, offset }: QueueStart): Promise<void> => {
    const end = await control.maxOffset(topic, queueId)
    for (let next = offset; next < end; ) {
      const { records, nextOffset } = await control.pull(topic, queueId, next)
      for (const { properties, storeTimestampMs } of messagesIn(records)) {
        const dueMs = Number(properties.get(PropertyName.TIMER_DELIVER_MS))
        if (!(dueMs >= fromMs)) continue
        latencies.record(storeTimestampMs - dueMs)
        messageCount += 1
        lastMs = Math.max(lastMs, storeTimestampMs)
      }
      next = nextOffset
    }
  }
  await Promise.all(queues.map(readQueue))
  return { messageCount, lastMs }
}
