/** The slots and entries of an open index file: in its mapping, or else in buffers. */
import { MIB } from '../base/units.ts'
import { BufferedItems } from '../file/buffered-items.ts'
import { type FileSystem, writeFully } from '../file/file-system.ts'
import { prepareSync } from '../file/linear-regions.ts'
import {
  INDEX_ENTRY_BYTES,
  INDEX_HEADER_BYTES,
  INDEX_SLOT_BYTES,
  type IndexHeader,
  indexEntryAt,
  indexFileBytes,
  indexSlotAt,
  writeIndexHeader,
} from '../format/index-format.ts'

/** Keys lead to any slot, so all slots of a file with the default size should fit. */
const SLOTS_BYTES_MAX = 20 * MIB
const ENTRIES_BYTES_MAX = MIB

export interface IndexFileSize {
  readonly slotCount: number
  readonly entryCount: number
}

type Items = Pick<BufferedItems, 'bytes' | 'toRead' | 'toChange'>

export interface IndexContents {
  readonly slots: Items
  readonly entries: Items
  /** The whole file, if it is mapped. */
  readonly mapping: Buffer | undefined
  /** Lets readers of the file see all changes: entries, then slots, then this header. */
  publish(header: IndexHeader): void
  /** Call this before the file is changed in another way. */
  letGo(): void
  prepareSync(): void
  close(): void
}

export function openIndexContents(
  files: FileSystem,
  fd: number,
  size: IndexFileSize,
  isMapped: boolean,
): IndexContents {
  return isMapped ? mappedContents(files, fd, size) : bufferedContents(files, fd, size)
}

function mappedContents(files: FileSystem, fd: number, size: IndexFileSize): IndexContents {
  const region = files.map(fd, indexFileBytes(size.slotCount, size.entryCount))
  const { bytes } = region
  const entryAt = (entry: number): number => indexEntryAt(entry, size.slotCount)
  return {
    slots: { bytes, toRead: indexSlotAt, toChange: indexSlotAt },
    entries: { bytes, toRead: entryAt, toChange: entryAt },
    mapping: bytes,
    publish: (header) => writeIndexHeader(bytes, header),
    letGo: () => undefined,
    prepareSync: () => prepareSync(region),
    close: () => region.close(),
  }
}

function bufferedContents(files: FileSystem, fd: number, size: IndexFileSize): IndexContents {
  const entries = new BufferedItems(files, {
    fd,
    position: indexEntryAt(0, size.slotCount),
    itemBytes: INDEX_ENTRY_BYTES,
    itemCount: size.entryCount,
    bufferBytesMax: ENTRIES_BYTES_MAX,
  })
  const slots = new BufferedItems(files, {
    fd,
    position: indexSlotAt(0),
    itemBytes: INDEX_SLOT_BYTES,
    itemCount: size.slotCount,
    bufferBytesMax: SLOTS_BYTES_MAX,
    // A slot that leads to a missing entry hides its whole chain.
    beforeWrite: () => entries.writeChanges(),
  })
  const headerBytes = Buffer.alloc(INDEX_HEADER_BYTES)
  return {
    slots,
    entries,
    mapping: undefined,
    publish(header) {
      entries.writeChanges()
      slots.writeChanges()
      writeIndexHeader(headerBytes, header)
      writeFully(files, fd, headerBytes, { start: 0, lengthBytes: INDEX_HEADER_BYTES, position: 0 })
    },
    letGo() {
      entries.empty()
      slots.empty()
    },
    prepareSync: () => undefined,
    close: () => undefined,
  }
}
