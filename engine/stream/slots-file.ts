/**
 * The hash table of a saved table of streams, whose building would take most of a start. In blocks
 * with checksums, as 32-bit words in the host's byte order:
 *
 *     root/agena/streams/slots    id of the table's file, seed, length of each part
 *                                 | streams in each part | in each topic | part | part | …
 *
 * It counts only beside the table with that id. Without it, a start hashes all names.
 */
import { dirname, join } from 'node:path'
import { StoreError, systemErrorCode } from '../base/errors.ts'
import type { FileSystem } from '../file/file-system.ts'
import { BlockFile } from './checked-blocks.ts'
import type { Steps } from './stream-steps.ts'
import type { NameSlots, StreamTable } from './stream-table.ts'

export function slotsPath(tablePath: string): string {
  return join(dirname(tablePath), 'slots')
}

/** A program may have seeded or replaced `Math.random`. `node:crypto` is slow to load. */
export function newSlotsId(): number {
  return process.getBuiltinModule('node:crypto').randomInt(2 ** 31)
}

/** @param isSame whether the table still has the saved streams. Otherwise the file is left short */
export function* writeSlots(
  file: BlockFile,
  table: StreamTable,
  id: number,
  isSame: () => boolean,
): Steps {
  const { seed, parts, partCounts, topicCounts } = table.slots
  const head = Int32Array.of(id, seed, ...parts.map(({ length }) => length))
  for (const words of [head, partCounts, topicCounts, ...parts]) {
    if (!isSame()) return
    file.write(bytesOf(words))
    yield
  }
}

/** Undefined when the file is missing, unreadable, corrupt, or that of another table. */
export function* loadSlots(
  files: FileSystem,
  path: string,
  id: number,
): Steps<NameSlots | undefined> {
  let fd: number | undefined
  try {
    fd = files.open(path, 'read')
    return yield* readSlots(new BlockFile(files, fd), id)
  } catch (error) {
    // The table has all that they are made of.
    if (error instanceof StoreError || systemErrorCode(error) === undefined) throw error
    return undefined
  } finally {
    if (fd !== undefined) files.close(fd)
  }
}

function* readSlots(file: BlockFile, id: number): Steps<NameSlots | undefined> {
  const [savedId, seed = 0, ...lengths] = readWords(file) ?? []
  const [partCounts, topicCounts] = [readWords(file), readWords(file)]
  if (savedId !== id || partCounts === undefined || topicCounts === undefined) return undefined
  const parts = lengths.map((length) => new Int32Array(length))
  for (const part of parts) {
    if (file.read(bytesOf(part))?.length !== part.byteLength) return undefined
    yield
  }
  return { seed, parts, partCounts, topicCounts }
}

function readWords(file: BlockFile): Int32Array | undefined {
  const content = file.read()
  return content && new Int32Array(new Uint8Array(content).buffer)
}

function bytesOf(words: Int32Array): Buffer {
  return Buffer.from(words.buffer, words.byteOffset, words.byteLength)
}
