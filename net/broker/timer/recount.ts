/**
 * Counts the messages in the wheel again when a broker becomes master. The counts that were saved,
 * or that its last master told, are from another moment than the wheel.
 */
import { nextTurn } from '../../../engine/base/real-timers.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { decodeMessage } from '../../../engine/format/stored-message.ts'
import type { TimerFiles } from '../../../engine/timer/timer-files.ts'
import type { TimerSlots } from '../../../engine/timer/timer-slots.ts'
import { WheelScan } from '../../../engine/timer/wheel-scan.ts'
import type { Store } from '../../../workers/store/store.ts'
import type { TimerMetrics } from './timer-metrics.ts'

/** Entries that are read before other work gets its turn. */
const ENTRIES_PER_TICK = 1024

export interface RecountParts {
  readonly store: Store
  readonly files: TimerFiles
  readonly slots: TimerSlots
  readonly metrics: TimerMetrics
  readonly deletions: { offsetOf(topic: string): number }
  /** Entries before it are void, see `MovedMessages`. */
  readonly movedOffset: number
  readonly isStopped: () => boolean
}

/** Call it before the first delivery. Messages may enter and leave the wheel while it runs. */
export async function recount(parts: RecountParts): Promise<void> {
  const { store, files, slots, metrics, deletions, movedOffset, isStopped } = parts
  const scan = new WheelScan(files, { second: slots.nextSecond })
  const endPosition = files.log.nextPosition
  const corrections = metrics.beginRecount()
  for (let readCount = 1; !isStopped(); readCount += 1) {
    const read = store.reads.run((missing) => {
      // A slot may lead to records that are not written yet.
      slots.write()
      return scan.next(missing)
    })
    if ((read instanceof Promise ? await read : read) !== true) return metrics.finishRecount()
    const { physicalOffset, realTopicHash: hash, isTombstone } = scan.record
    if (scan.recordPosition < endPosition && physicalOffset >= movedOffset) {
      if (!metrics.hasTopic(hash)) await learnTopic(parts, hash, physicalOffset)
      const topic = metrics.topicOf(hash)
      if (topic === undefined || physicalOffset >= deletions.offsetOf(topic)) {
        corrections.set(hash, (corrections.get(hash) ?? 0) + (isTombstone ? -1 : 1))
      }
    }
    if (readCount % ENTRIES_PER_TICK === 0) await nextTurn()
  }
}

/** The wheel has only a hash of the name. */
async function learnTopic(
  { store, metrics }: RecountParts,
  hash: number,
  physicalOffset: number,
): Promise<void> {
  const record = await store.readRecord(physicalOffset)
  const topic = record && decodeMessage(record).properties.get(PropertyName.REAL_TOPIC)
  if (topic !== undefined) metrics.noteTopic(hash, topic)
}
