/** Reads and writes the JSON files of the folder `agena`, as the catalogue declares them. */
import { join } from 'node:path'
import { StoreError } from '../base/errors.ts'
import { type Check, type Checked, parseJson } from '../base/json-checks.ts'
import { type FileSystem, readWholeFile } from './file-system.ts'
import { replaceSmallFile } from './replace-small-file.ts'
import { STORE_FILES } from './store-files.ts'

type Rows = typeof STORE_FILES
type NameOf<Path> = Path extends `agena/${infer Name}` ? Name : never
type Codecs = {
  [Path in keyof Rows as Rows[Path] extends { codec: Check<unknown> }
    ? NameOf<Path>
    : never]: Rows[Path] extends { codec: infer Codec } ? Codec : never
}
type JsonName = keyof Codecs
export type JsonOf<Name extends JsonName> = Checked<Codecs[Name]>

/**
 * Undefined when the file is missing.
 * @param ifCorrupt replaces the catalogue's rule
 * @throws {StoreError} `STORE_FILE_INVALID` for a corrupt file, unless that counts as missing
 */
export function loadJson<Name extends JsonName>(
  files: FileSystem,
  work: string,
  name: Name,
  ifCorrupt?: () => JsonOf<Name> | undefined,
): JsonOf<Name> | undefined {
  const content = readWholeFile(files, join(work, name))
  if (content === undefined) return undefined
  const { codec, remedy } = rowOf(name)
  const value = parseJson(content, codec) as JsonOf<Name> | undefined
  if (value !== undefined) return value
  if (ifCorrupt !== undefined) return ifCorrupt()
  if (remedy === undefined) return undefined
  throw corruptJson(work, name)
}

export function isJsonCorrupt(files: FileSystem, work: string, name: JsonName): boolean {
  const content = readWholeFile(files, join(work, name))
  return content !== undefined && parseJson(content, rowOf(name).codec) === undefined
}

/** For a file that has a remedy. */
export function corruptJson(work: string, name: JsonName, cause?: unknown): StoreError {
  const message = `${join(work, name)} is corrupt: ${rowOf(name).remedy}`
  return new StoreError('STORE_FILE_INVALID', message, cause === undefined ? {} : { cause })
}

/** Replaces the file durably. */
export function saveJson<Name extends JsonName>(
  files: FileSystem,
  work: string,
  name: Name,
  value: JsonOf<Name>,
): void {
  const content = Buffer.from(`${JSON.stringify(value)}\n`)
  replaceSmallFile(files, { path: join(work, name), workDirectory: work }, content)
}

function rowOf(name: JsonName): { readonly codec: Check<unknown>; readonly remedy?: string } {
  return STORE_FILES[`agena/${name}`]
}
