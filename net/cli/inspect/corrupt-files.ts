/** Parses the JSON files of a store, as the catalogue declares them. */
import { join } from 'node:path'
import { AgenaError, systemErrorCode } from '../../../engine/base/errors.ts'
import { parseJson } from '../../../engine/base/json-checks.ts'
import { type FileSystem, readWholeFile } from '../../../engine/file/file-system.ts'
import { type StoreFile, storeFiles } from '../../../engine/file/store-files.ts'
import { decodeFile } from '../../protocol/json-file.ts'
import { object } from '../../protocol/json-shape.ts'

/** A running broker writes entries into its large tables, so a read may see half of one. */
const READ_COUNT = 3

export interface CorruptFile {
  readonly file: string
  /** False when nothing is lost with it. */
  readonly isDamage: boolean
  readonly consequence: string
}

export function findCorruptFiles(files: FileSystem, root: string): CorruptFile[] {
  return storeFiles(({ codec }) => codec !== undefined).flatMap((row) => {
    const file = join(root, row.path)
    try {
      if (isIntact(files, file, row)) return []
      const isDamage = row.kind !== 'derived' && row.kind !== 'local'
      return [{ file, isDamage, consequence: row.ifLost }]
    } catch (error) {
      // Only the broker's user may read the passwords.
      if (systemErrorCode(error) !== 'EACCES') throw error
      return [{ file, isDamage: false, consequence: 'this user lacks the permission' }]
    }
  })
}

function isIntact(files: FileSystem, path: string, { codec = 'table' }: StoreFile): boolean {
  for (let count = 0; count < READ_COUNT; count += 1) {
    const content = readWholeFile(files, path)
    if (content === undefined) return true
    if (codec === 'table' ? isTable(content) : parseJson(content, codec) !== undefined) return true
  }
  return false
}

/** Checks the syntax. The members are checked by the broker's start. */
function isTable(content: Buffer): boolean {
  try {
    decodeFile(object({}), content)
    return true
  } catch (error) {
    if (error instanceof AgenaError) return false
    throw error
  }
}
