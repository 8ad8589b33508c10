import { readdirSync } from 'node:fs'
import { join, relative, sep } from 'node:path'
import { storeFileOf } from '../../engine/file/store-files.ts'

/** The files of a store that are neither segments nor in the catalogue. */
export function uncataloguedFiles(root: string): string[] {
  return readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map(({ parentPath, name }) => relative(root, join(parentPath, name)).replaceAll(sep, '/'))
    .filter((name) => !name.startsWith('commitlog/') && storeFileOf(name) === undefined)
}
