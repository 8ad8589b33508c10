import { closeSync, fdatasyncSync, openSync, readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { dropCachedPages, dropPageTable } from '../../../../engine/file/hints.ts'

/** Makes a temporary broker call {@link dropLogPageTables}. */
export const DROP_SIGNAL = 'SIGUSR2'
/** A line of /proc/self/maps with a shared mapping of a segment. */
const SEGMENT_MAPPING = /^(\w+)-(\w+) ...s .*\/commitlog\/\d+$/gm

/**
 * Lets {@link dropFromCache} drop the pages of the log that this process has mapped. The broker
 * must be idle: no other thread may unmap a segment meanwhile.
 */
export function dropLogPageTables(): void {
  for (const [, from, to] of readFileSync('/proc/self/maps', 'latin1').matchAll(SEGMENT_MAPPING)) {
    const address = Number.parseInt(from!, 16)
    dropPageTable(address, Number.parseInt(to!, 16) - address)
  }
}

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
