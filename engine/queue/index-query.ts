/**
 * Finds keys in the index files (IndexFile.selectPhyOffset), newest file first. Whether it waits
 * for the disk depends on the given file system.
 */

import { SECOND_MS } from '../base/units.ts'
import { type FileSystem, openIfExists, readFully } from '../file/file-system.ts'
import {
  createIndexEntry,
  createIndexHeader,
  INDEX_ENTRY_BYTES,
  INDEX_HEADER_BYTES,
  INDEX_SLOT_BYTES,
  type IndexHeader,
  indexEntryAt,
  indexEntryTimestampMs,
  indexSlotAt,
  indexSlotOf,
  NO_INDEX_ENTRY,
  olderIndexEntry,
  readIndexEntry,
  readIndexHeader,
  readIndexSlot,
} from '../format/index-format.ts'
import { listIndexFiles } from './index-store.ts'

export interface IndexQuery {
  /** Folder of the index files. */
  readonly directory: string
  readonly slotCount: number
  readonly entryCount: number
  /** Hash from `indexKeyHash` or `indexTagHash`, or several, to look them up together. */
  readonly keyHash: number | readonly number[]
  /** Range of store times in ms, including both ends. */
  readonly beginTimestampMs: number
  readonly endTimestampMs: number
  readonly countMax: number
  /** Messages at this physical offset or later are left out. @default none */
  readonly beforeOffset?: number | undefined
}

export interface IndexMatches {
  /** Physical offsets, newest message first. A message that repeats a key appears once. */
  readonly physicalOffsets: number[]
  /** Store time of the newest message in the index, in ms. */
  endTimestampMs: number
  /** Physical offset of the newest message in the index. */
  endPhysicalOffset: number
}

/**
 * Finds the messages with the hash, or with any of several. Different keys may share a hash, so the
 * caller must compare the keys.
 */
export function queryIndex(files: FileSystem, query: IndexQuery): IndexMatches {
  const search: Search = { found: new Set(), endTimestampMs: 0, endPhysicalOffset: 0 }
  for (const path of listIndexFiles(files, query.directory).reverse()) {
    const fd = openIfExists(files, path, 'read')
    // It was deleted because the log has lost its messages. Older files are gone too.
    if (fd === undefined) break
    try {
      queryFile(files, fd, query, search)
    } finally {
      files.close(fd)
    }
    if (search.found.size >= query.countMax) break
  }
  const { found, endTimestampMs, endPhysicalOffset } = search
  return { physicalOffsets: [...found], endTimestampMs, endPhysicalOffset }
}

interface Search extends Omit<IndexMatches, 'physicalOffsets'> {
  readonly found: Set<number>
}

function queryFile(files: FileSystem, fd: number, query: IndexQuery, search: Search): void {
  const header = createIndexHeader()
  readIndexHeader(readAt(files, fd, 0, INDEX_HEADER_BYTES), header)
  search.endTimestampMs = Math.max(search.endTimestampMs, header.endTimestampMs)
  search.endPhysicalOffset = Math.max(search.endPhysicalOffset, header.endPhysicalOffset)
  if (!overlaps(header, query)) return
  const read = (at: number, lengthBytes: number): Buffer => readAt(files, fd, at, lengthBytes)
  for (const keyHash of [query.keyHash].flat()) {
    queryKey(keyHash, { read, header, query }, search.found)
  }
}

interface QueriedFile {
  readonly read: (position: number, lengthBytes: number) => Buffer
  readonly header: IndexHeader
  readonly query: IndexQuery
}

function queryKey(keyHash: number, { read, header, query }: QueriedFile, found: Set<number>): void {
  const slotAt = indexSlotAt(indexSlotOf(keyHash, query.slotCount))
  // A slot may lead to an entry that the header does not count yet. The chain continues to older
  // ones.
  let number = readIndexSlot(read(slotAt, INDEX_SLOT_BYTES), 0, query.entryCount)
  const entry = createIndexEntry()
  const { beforeOffset = Number.POSITIVE_INFINITY } = query
  while (number !== NO_INDEX_ENTRY && found.size < query.countMax) {
    const entryAt = indexEntryAt(number, query.slotCount)
    readIndexEntry(read(entryAt, INDEX_ENTRY_BYTES), 0, entry)
    const timestampMs = indexEntryTimestampMs(entry.timeDiffSeconds, header.beginTimestampMs)
    const isCounted = number < header.indexCount
    const isWanted = entry.keyHash === keyHash && entry.physicalOffset < beforeOffset
    if (isCounted && isWanted && isInRange(timestampMs, query)) {
      found.add(entry.physicalOffset)
    }
    if (isCounted && timestampMs < query.beginTimestampMs - SECOND_MS) return
    number = olderIndexEntry(number, entry.olderEntry)
  }
}

/** Entries store whole seconds since the file's first message. */
function isInRange(timestampMs: number, query: IndexQuery): boolean {
  return timestampMs + SECOND_MS > query.beginTimestampMs && timestampMs <= query.endTimestampMs
}

function overlaps(header: IndexHeader, query: IndexQuery): boolean {
  return (
    header.endTimestampMs >= query.beginTimestampMs &&
    header.beginTimestampMs <= query.endTimestampMs
  )
}

function readAt(files: FileSystem, fd: number, position: number, lengthBytes: number): Buffer {
  const bytes = Buffer.alloc(lengthBytes)
  readFully(files, fd, bytes, { start: 0, lengthBytes, position })
  return bytes
}
