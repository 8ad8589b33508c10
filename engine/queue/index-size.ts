import { join } from 'node:path'
import type { FileSystem } from '../file/file-system.ts'
import { listStoreFiles } from '../file/folder-entries.ts'
import { loadJson } from '../file/json-files.ts'
import type { StoreLayout } from '../file/store-layout.ts'
import {
  INDEX_ENTRY_COUNT_DEFAULT,
  INDEX_SLOT_COUNT_DEFAULT,
  indexFileBytes,
  isIndexFileName,
} from '../format/index-format.ts'
import type { IndexFileSize } from './index-file.ts'

/** Entries per slot in RocketMQ's default settings. */
const ENTRIES_PER_SLOT = INDEX_ENTRY_COUNT_DEFAULT / INDEX_SLOT_COUNT_DEFAULT

/**
 * The numbers of slots and entries of a store's index files: the saved ones if they fit the length
 * of a file, and otherwise those with RocketMQ's four entries per slot.
 * @returns `none` when there is no file; `unknown` when the length does not match
 */
export function indexSizeOf(
  files: FileSystem,
  { index: directory, work }: StoreLayout,
): IndexFileSize | 'none' | 'unknown' {
  const name = listStoreFiles(files, directory).find(isIndexFileName)
  if (name === undefined) return 'none'
  const fd = files.open(join(directory, name), 'read')
  let sizeBytes: number
  try {
    sizeBytes = files.sizeBytes(fd)
  } finally {
    files.close(fd)
  }
  const { indexSlotCount = 0, indexEntryCount = 0 } = loadJson(files, work, 'built-with.json') ?? {}
  if (indexSlotCount > 0 && indexFileBytes(indexSlotCount, indexEntryCount) === sizeBytes) {
    return { slotCount: indexSlotCount, entryCount: indexEntryCount }
  }
  const slotCount = (sizeBytes - indexFileBytes(0, 0)) / bytesOfSlot()
  const isPossible = Number.isInteger(slotCount) && slotCount > 0
  return isPossible ? { slotCount, entryCount: slotCount * ENTRIES_PER_SLOT } : 'unknown'
}

/** Size of a slot with its entries. */
function bytesOfSlot(): number {
  return indexFileBytes(1, ENTRIES_PER_SLOT) - indexFileBytes(0, 0)
}
