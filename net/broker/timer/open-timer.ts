/**
 * Opens the timer's files, and finds where the deliveries after a save begin. Both cannot wait, and
 * concern only the log after the last save. The timer keeps that part on the local disk.
 */

import { storeDisk } from '../../../engine/file/store-writes.ts'
import type { TimerCheck } from '../../../engine/format/timer-format.ts'
import { LogScanner, ScanStep } from '../../../engine/log/log-scanner.ts'
import { TimerFiles } from '../../../engine/timer/timer-files.ts'
import type { Store } from '../../../workers/store/store.ts'
import { TIMER_TOPIC } from '../../protocol/system-topics.ts'

export type SavedDeliveries = Pick<TimerCheck, 'nextSlotMs' | 'commitLogOffset'>

/**
 * Whether the store has or had messages with a delivery time. RocketMQ makes a wheel without them,
 * too: that stays as it is.
 */
export function hasTimer(store: Store): boolean {
  return store.maxQueueOffset(TIMER_TOPIC, 0) > 0
}

/** Reads the segments on the local disk. Close it after use. */
export function localScanner({ log, layout }: Store): LogScanner {
  const location = { directory: layout.logFolders, segmentBytes: log.segments.segmentBytes }
  return new LogScanner(storeDisk(layout.work), location, { checkCrc: false })
}

export function openTimerFiles(store: Store, logFileBytes: number): TimerFiles {
  const { layout, log } = store
  const scanner = localScanner(store)
  try {
    return new TimerFiles(
      { files: storeDisk(layout.work), layout, logFileBytes },
      {
        endOffset: log.writtenOffset,
        queueOffsetOf: ({ physicalOffset, recordBytes }) => {
          if (physicalOffset < log.segments.startOffset) return undefined
          const step = scanner.at(physicalOffset, physicalOffset + recordBytes)
          return step === ScanStep.RECORD ? scanner.view.queueOffset : undefined
        },
      },
    )
  } finally {
    scanner.close()
  }
}

/** A place in the commit log before all deliveries that are not saved. */
export function firstDeliveryOffset(
  { log }: Store,
  scanner: LogScanner,
  saved: SavedDeliveries | undefined,
): number {
  let first = log.segments.startOffset
  if (saved === undefined) return first
  if (saved.commitLogOffset !== undefined) return saved.commitLogOffset
  // RocketMQ was the last to write it. Its deliveries have the time at which they were stored.
  for (const { startOffset } of log.segments) {
    const step = scanner.at(startOffset, log.writtenOffset)
    if (step !== ScanStep.RECORD || scanner.view.storeTimestampMs >= saved.nextSlotMs) break
    first = startOffset
  }
  return first
}
