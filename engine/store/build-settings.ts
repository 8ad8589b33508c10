/**
 * Keeps `agena/built-with.json`: the settings with which queues and index were built last. Their
 * files do not show them when one is damaged, nor how an index file is divided into slots and
 * entries. Java does not know the file.
 */
import { join } from 'node:path'
import { unlessFull } from '../file/disk-reserve.ts'
import { type FileSystem, readWholeFile } from '../file/file-system.ts'
import { loadJson } from '../file/json-files.ts'
import { replaceSmallFile } from '../file/replace-small-file.ts'
import type { StoreLayout } from '../file/store-layout.ts'
import { indexSizeOf } from '../queue/index-size.ts'
import { foundQueuesPlace } from '../queue/queues-place.ts'
import { STORE_BOUNDS, type StoreConfig, type StoreOptions } from './store-options.ts'

const SIZES = [
  'consumeQueueFileBytes',
  'batchQueueFileBytes',
  'indexSlotCount',
  'indexEntryCount',
] as const
const FIELDS = ['index', ...SIZES] as const

type BuildSettings = Pick<StoreConfig, (typeof FIELDS)[number]>

/** Undefined when the file is missing or corrupt: the next start writes it again. */
export function loadBuildSettings(
  files: FileSystem,
  layout: StoreLayout,
): BuildSettings | undefined {
  const saved = loadJson(files, layout.work, 'built-with.json')
  if (saved === undefined || !SIZES.every((name) => isSize(name, saved[name]))) return undefined
  // Further fields would pass for options.
  return Object.fromEntries(FIELDS.map((name) => [name, saved[name]])) as BuildSettings
}

/** Replaces the file durably, unless it has these settings already. */
export function saveBuildSettings(
  files: FileSystem,
  layout: StoreLayout,
  settings: BuildSettings,
): void {
  const path = pathIn(layout)
  const content = Buffer.from(`${JSON.stringify(settings, [...FIELDS])}\n`)
  const known = readWholeFile(files, path)
  if (known?.equals(content) === true) return
  const save = () => replaceSmallFile(files, { path, workDirectory: layout.work }, content)
  // A full store must open. It can do without the file, but not with a wrong one.
  if (!unlessFull(save) && known !== undefined) files.unlink(path)
}

/** The saved settings, or else those that the lengths of the files suggest. */
export function foundBuildSettings(files: FileSystem, layout: StoreLayout): StoreOptions {
  const saved = loadBuildSettings(files, layout)
  if (saved !== undefined) return saved
  const { fileBytes, batches } = foundQueuesPlace(files, layout)
  const size = indexSizeOf(files, layout)
  const sizes = {
    consumeQueueFileBytes: fileBytes,
    batchQueueFileBytes: batches?.fileBytes,
    indexSlotCount: typeof size === 'object' ? size.slotCount : undefined,
    indexEntryCount: typeof size === 'object' ? size.entryCount : undefined,
  }
  const possible = SIZES.filter((name) => isSize(name, sizes[name]))
  return Object.fromEntries(possible.map((name) => [name, sizes[name]]))
}

function isSize(name: (typeof SIZES)[number], value = Number.NaN): boolean {
  const [least, most] = STORE_BOUNDS[name]
  return value >= least && value <= most
}

function pathIn({ work }: StoreLayout): string {
  return join(work, 'built-with.json')
}
