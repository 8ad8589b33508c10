/**
 * Records the last built record at a clean stop, after which the next start scans the log. Java
 * does not update the mark, so that start checks whether it is still right.
 */
import type { FileSystem } from '../file/file-system.ts'
import { loadJson, saveJson } from '../file/json-files.ts'
import type { StoreLayout } from '../file/store-layout.ts'
import type { LogEndMark } from '../log/log-recovery.ts'

export function saveEndMark(files: FileSystem, layout: StoreLayout, mark: LogEndMark): void {
  saveJson(files, layout.work, 'end.json', mark)
}

/** The mark of the last clean stop; undefined when there is none or it cannot be read. */
export function loadEndMark(files: FileSystem, layout: StoreLayout): LogEndMark | undefined {
  const mark = loadJson(files, layout.work, 'end.json')
  return mark && { ...mark, queueCount: mark.queueCount ?? 0 }
}
