/** Opens the timer's files, and finds where the deliveries after a save begin. */
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import {
  createRecordView,
  RecordVerdict,
  readRecord,
} from '../../../engine/format/record-decoder.ts'
import type { TimerCheck } from '../../../engine/format/timer-format.ts'
import { TimerFiles } from '../../../engine/timer/timer-files.ts'
import type { ThreadedStore } from '../../../workers/threaded-store.ts'
import { TIMER_TOPIC } from '../../protocol/system-topics.ts'

/**
 * Whether the store has or had messages with a delivery time. RocketMQ makes a wheel without them,
 * too: that stays as it is.
 */
export function hasTimer(store: ThreadedStore): boolean {
  return store.maxQueueOffset(TIMER_TOPIC, 0) > 0
}

export function openTimerFiles(store: ThreadedStore, logFileBytes: number): TimerFiles {
  const files = nodeFileSystem()
  const view = createRecordView()
  return new TimerFiles(
    { files, layout: store.layout, logFileBytes },
    {
      endOffset: store.log.writtenOffset,
      queueOffsetOf: ({ physicalOffset, recordBytes }) => {
        const slice = store.reader.slice(physicalOffset, recordBytes)
        if (slice === undefined) return undefined
        const { bytes } = slice.segment.region
        const end = slice.start + slice.lengthBytes
        const verdict = readRecord(bytes, slice.start, end, view, { checkCrc: false })
        return verdict === RecordVerdict.WHOLE ? view.queueOffset : undefined
      },
    },
  )
}

/** A place in the commit log before all deliveries that are not saved. */
export function firstDeliveryOffset(
  { log }: ThreadedStore,
  saved: Pick<TimerCheck, 'nextSlotMs' | 'commitLogOffset'> | undefined,
): number {
  if (saved === undefined) return log.segments.startOffset
  if (saved.commitLogOffset !== undefined) return saved.commitLogOffset
  // RocketMQ was the last to write it. Its deliveries have the time at which they were stored.
  const view = createRecordView()
  let first = log.segments.startOffset
  for (const { startOffset, region, sizeBytes } of log.segments) {
    const verdict = readRecord(region.bytes, 0, sizeBytes, view, { checkCrc: false })
    if (verdict !== RecordVerdict.WHOLE || view.storeTimestampMs >= saved.nextSlotMs) break
    first = startOffset
  }
  return first
}
