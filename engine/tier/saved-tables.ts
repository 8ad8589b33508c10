/**
 * The files of a store that its log cannot rebuild, in one object:
 *
 *   gzip( [["config/topics.json",812],…] \n content content … )       name and length of each
 *
 * A second such list and its contents may follow, for tables that a reader may skip. New tables go
 * there, so that the previous release can still open the tier.
 *
 * As for replicas, there are two kinds. Decisions may be newer than the uploaded log, and progress
 * may be older, but neither the other way round.
 */
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { BACKUP_SUFFIX } from '../base/replace-file.ts'
import { type FileSystem, readWholeFile } from '../file/file-system.ts'
import { type StoreFile, storeFiles } from '../file/store-files.ts'
import { corruptObject } from './manifest.ts'

const tablesOf = (isWanted: (file: StoreFile) => boolean): readonly string[] =>
  storeFiles((file) => file.isInTier && isWanted(file)).map(({ path }) => path)

export const DECISION_FILES = tablesOf(({ kind }) => kind === 'decision')
export const PROGRESS_FILES = tablesOf(({ kind }) => kind !== 'decision')
export const OFFSET_FILES = tablesOf(({ group }) => group === 'offsets')
const EXTRA_FILES = tablesOf(({ isTierExtra }) => isTierExtra === true)
export const STREAM_ENDS_FILE = 'agena/stream-ends'

export const TABLE_FILES: ReadonlySet<string> = new Set([...PROGRESS_FILES, ...DECISION_FILES])

/** The uncompressed object with those of the files that exist. */
export function packTables(files: FileSystem, root: string, names: readonly string[]): Buffer {
  const found = names.flatMap((name) => {
    const path = join(root, name)
    const content = readWholeFile(files, path) ?? readWholeFile(files, path + BACKUP_SUFFIX)
    return content === undefined ? [] : [{ name, content }]
  })
  const extra = found.filter(({ name }) => EXTRA_FILES.includes(name))
  const main = found.filter((table) => !extra.includes(table))
  return Buffer.concat(
    (extra.length > 0 ? [main, extra] : [main]).flatMap((tables) => {
      const list = JSON.stringify(tables.map(({ name, content }) => [name, content.length]))
      return [Buffer.from(`${list}\n`), ...tables.map(({ content }) => content)]
    }),
  )
}

/**
 * The contents by name. No name leads outside of a store.
 * @throws {StoreError} `STORE_TIER_CORRUPT`
 */
export function unpackTables(key: string, compressed: Buffer): Map<string, Buffer> {
  try {
    const bytes = gunzipSync(compressed)
    const tables = new Map<string, Buffer>()
    let at = 0
    do {
      const start = at
      at = bytes.indexOf('\n', start) + 1
      const list = JSON.parse(bytes.toString('utf8', start, at)) as [string, number][]
      for (const [name, length] of list) {
        if (!(length >= 0)) throw new Error(`the table ${name} has no length`)
        if (TABLE_FILES.has(name)) tables.set(name, bytes.subarray(at, at + length))
        else if (start === 0) throw new Error(`this release knows no table ${name}`)
        at += length
      }
    } while (at < bytes.length)
    return tables
  } catch (error) {
    throw corruptObject(key, error)
  }
}
