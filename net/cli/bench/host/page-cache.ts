import { closeSync, fdatasyncSync, openSync, readdirSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { dropCachedPages } from '../../../../engine/file/hints.ts'

/** Drops the logs in a folder from the page cache. Pages that a process has mapped stay. */
export function dropFromCache(folder: string): void {
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    const path = join(folder, name)
    if (basename(dirname(path)) !== 'commitlog') continue
    const fd = openSync(path, 'r')
    try {
      fdatasyncSync(fd)
      dropCachedPages(fd)
    } finally {
      closeSync(fd)
    }
  }
}
