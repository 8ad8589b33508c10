/**
 * Carries over the state of scheduled messages, so that the new broker continues exactly where the
 * old one stopped. Of the timer's files, only the timer log has physical offsets.
 */

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { listStoreFiles } from '../../../engine/file/folder-entries.ts'
import {
  createTimerRecord,
  readTimerRecord,
  TIMER_RECORD_BYTES,
  TIMER_WHEEL_NAME,
  writeTimerRecord,
} from '../../../engine/format/timer-format.ts'
import type { Source } from './convert-log.ts'

export const TIMER_LOG = 'timerlog'

/** Call it after the log is converted. */
export function convertTimer({ store, log }: Source, target: string): void {
  const { files } = store
  const { root } = store.layout
  for (const name of files.list(root).filter((one) => TIMER_WHEEL_NAME.test(one))) {
    writeFileSync(join(target, name), readFileSync(join(root, name)))
  }
  const record = createTimerRecord()
  for (const name of listStoreFiles(files, join(root, TIMER_LOG))) {
    const bytes = readFileSync(join(root, TIMER_LOG, name))
    for (let at = 0; readTimerRecord(bytes, at, record); at += TIMER_RECORD_BYTES) {
      record.physicalOffset = log.convertOffset(record.physicalOffset)
      writeTimerRecord(bytes, at, record)
    }
    files.makeDirectory(join(target, TIMER_LOG))
    writeFileSync(join(target, TIMER_LOG, name), bytes)
  }
}
