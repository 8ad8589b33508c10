/**
 * Keeps `agena/library.json`, which marks a store of the log library. It has the file sizes, so
 * that any program can open the store without them, and the retention rule, so that a broker does
 * not delete what the library would keep. Java does not know the file.
 */
import { join } from 'node:path'
import { type FileSystem, readWholeFile } from '../file/file-system.ts'
import { corruptJson, loadJson } from '../file/json-files.ts'
import { replaceSmallFile } from '../file/replace-small-file.ts'
import { storeLayout } from '../file/store-layout.ts'
import { parseStoreOptions, type StoreOptions } from './store-options.ts'

const SIZES = ['consumeQueueFileBytes', 'indexSlotCount', 'indexEntryCount'] as const
const RETENTION = [
  'expire',
  'fileReservedMs',
  'deleteWhen',
  'cleanFileForcibly',
  'logBytesMax',
  'whenFull',
] as const

export interface LibrarySettings {
  readonly sizes: StoreOptions
  readonly retention: StoreOptions
}

/**
 * Undefined for a store that is not the library's.
 * @throws {StoreError} `STORE_FILE_INVALID`: without the rule, a broker would delete data
 */
export function loadLibrarySettings(
  files: FileSystem,
  directory: string,
): LibrarySettings | undefined {
  const { work } = storeLayout(directory)
  const saved = loadJson(files, work, 'library.json')
  if (saved === undefined) return undefined
  try {
    const settings = settingsOf(saved)
    parseStoreOptions({ ...settings.sizes, ...settings.retention })
    return settings
  } catch (cause) {
    throw corruptJson(work, 'library.json', cause)
  }
}

/** Saves the settings durably, unless the store is a broker's. */
export function saveLibrarySettings(
  files: FileSystem,
  directory: string,
  options: StoreOptions,
): void {
  const { config, work: workDirectory } = storeLayout(directory)
  const path = join(workDirectory, 'library.json')
  const known = readWholeFile(files, path)
  if (known === undefined && files.exists(config)) return
  const { sizes, retention } = settingsOf(options)
  const content = Buffer.from(`${JSON.stringify({ ...sizes, ...retention })}\n`)
  if (known?.equals(content) !== true) replaceSmallFile(files, { path, workDirectory }, content)
}

function settingsOf(options: StoreOptions): LibrarySettings {
  const pick = (names: readonly (keyof StoreOptions)[]): StoreOptions =>
    Object.fromEntries(names.map((name) => [name, options[name]]))
  return { sizes: pick(SIZES), retention: pick(RETENTION) }
}
