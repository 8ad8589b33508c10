/**
 * The file `abort` exists while a store is open, so a start that finds it recovers as after a
 * crash.
 *
 * A replica builds its queues only as far as the log is confirmed, so it can stop in order with
 * records that have no units. It then leaves the file for other programs, which would not build
 * them otherwise, and writes the end of the log into it. That tells the next start of Agena that
 * everything is on the disk, and that the end mark shows where to continue.
 */
import { join } from 'node:path'
import { fieldsOf, isCount, parseJson } from '../base/json-checks.ts'
import { type FileSystem, readWholeFile } from '../file/file-system.ts'
import { createMark } from '../file/mark-file.ts'
import { replaceSmallFile } from '../file/replace-small-file.ts'
import type { StoreLayout } from '../file/store-layout.ts'

/** Creates the marker durably. Otherwise a start after a power loss could assume a clean stop. */
export function markOpen(files: FileSystem, layout: StoreLayout): void {
  // Without the end mark, a start only scans more of the log.
  createMark(files, layout.abort, join(layout.work, 'end.json'))
  const fd = files.open(layout.abort, 'write')
  try {
    if (files.sizeBytes(fd) > 0) {
      files.setLength(fd, 0)
      files.sync(fd)
    }
  } finally {
    files.close(fd)
  }
  files.syncDirectory(layout.root)
}

export function markClosed(files: FileSystem, layout: StoreLayout): void {
  files.unlink(layout.abort)
  files.syncDirectory(layout.root)
}

/** Records a stop in order whose log, which ends at `stopOffset`, is ahead of the queues. */
export function markUnbuilt(files: FileSystem, layout: StoreLayout, stopOffset: number): void {
  const content = Buffer.from(`${JSON.stringify({ stopOffset })}\n`)
  replaceSmallFile(files, { path: layout.abort, workDirectory: layout.work }, content)
}

/** The offset of {@link markUnbuilt}; undefined after any other stop. */
export function loadStopOffset(files: FileSystem, layout: StoreLayout): number | undefined {
  const content = readWholeFile(files, layout.abort)
  return content && parseJson(content, fieldsOf({ stopOffset: isCount }))?.stopOffset
}
