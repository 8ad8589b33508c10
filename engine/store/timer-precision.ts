/** Recognizes a timer wheel that RocketMQ wrote with another `timerPrecisionMs` than 1000. */
import { join } from 'node:path'
import { MIB, SECOND_MS } from '../base/units.ts'
import { type FileSystem, readFully, readWholeFile } from '../file/file-system.ts'
import { storeLayout } from '../file/store-layout.ts'
import {
  createTimerSlot,
  readTimerCheck,
  readTimerSlot,
  TIMER_SLOT_BYTES,
  TIMER_WHEEL_NAME,
} from '../format/timer-format.ts'

/** A slot in seconds is never this far from the checkpoint: a quarter of the time since 1970. */
const DEVIATION_MAX = 0.25

/**
 * A slot holds its time divided by the precision, and the checkpoint holds milliseconds.
 * @returns the name of such a wheel; undefined when there is none, or it was never used
 */
export function findOtherTimerPrecision(files: FileSystem, root: string): string | undefined {
  const check = readWholeFile(files, join(storeLayout(root).config, 'timercheck'))
  const nowMs = (check && readTimerCheck(check)?.nextSlotMs) ?? 0
  if (nowMs <= 0) return undefined
  return files.list(root).find((name) => {
    const time = TIMER_WHEEL_NAME.test(name) ? firstSlotTime(files, join(root, name)) : undefined
    return time !== undefined && Math.abs((time * SECOND_MS) / nowMs - 1) > DEVIATION_MAX
  })
}

function firstSlotTime(files: FileSystem, path: string): number | undefined {
  const window = Buffer.alloc(MIB)
  const slot = createTimerSlot()
  const fd = files.open(path, 'read')
  try {
    for (let position = 0; ; position += MIB) {
      const readBytes = readFully(files, fd, window, { start: 0, lengthBytes: MIB, position })
      if (readBytes === 0) return undefined
      for (let at = 0; at + TIMER_SLOT_BYTES <= readBytes; at += TIMER_SLOT_BYTES) {
        readTimerSlot(window, at, slot)
        if (slot.second > 0) return slot.second
      }
    }
  } finally {
    files.close(fd)
  }
}
