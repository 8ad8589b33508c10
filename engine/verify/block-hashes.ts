/**
 * Hashes of sealed segments, one file per segment in `agena/`. They are computed once, after the
 * segment was flushed, and compared later.
 */
import { join } from 'node:path'
import { systemClock } from '../base/real-timers.ts'
import { isError } from '../base/realms.ts'
import type { Throttle } from '../base/throttle.ts'
import { I64_BYTES, KIB } from '../base/units.ts'
import { type FileSystem, readFully, readWholeFile } from '../file/file-system.ts'
import { replaceSmallFile } from '../file/replace-small-file.ts'
import { findSegment, type StoreLayout } from '../file/store-layout.ts'
import {
  type BlockHashes,
  blockCountOf,
  decodeBlockHashes,
  encodeBlockHashes,
  HASHED_BLOCK_BYTES,
} from '../format/block-hash-format.ts'
import { parseSegmentName, segmentName } from '../format/segment-name.ts'

const PREFIX = 'blocks-'
/**
 * Blocks are read in pieces that stay in the processor's cache until they are hashed. Whole blocks
 * take a third more CPU time.
 */
const READ_BYTES = 256 * KIB
const HASH_DIGITS = 2 * I64_BYTES
const HEXADECIMAL = 16

/** The XXH64 hash (seed 0) of a block that is read in pieces. */
export interface BlockHash {
  add(bytes: Uint8Array): void
  /** 16 hexadecimal digits. */
  digits(): string
}

/** Begins the hash of a block. */
export type BlockHasher = () => BlockHash

/** Compiles the hash function. */
export async function loadBlockHasher(): Promise<BlockHasher> {
  // Every store lists the hashes, but only threads compute them.
  const { default: createXxhash } = await import('xxhash-wasm')
  const xxhash = await createXxhash()
  return () => {
    const hash = xxhash.create64()
    return {
      add: (bytes) => void hash.update(bytes),
      digits: () => hash.digest().toString(HEXADECIMAL).padStart(HASH_DIGITS, '0'),
    }
  }
}

export function blockHashesPath({ work }: StoreLayout, segmentStart: number): string {
  return join(work, `${PREFIX}${segmentName(segmentStart)}`)
}

/** Start offsets of the segments with hashes, ascending. */
export function listHashedSegments(files: FileSystem, { work }: StoreLayout): number[] {
  return files
    .list(work)
    .filter((name) => name.startsWith(PREFIX))
    .flatMap((name) => parseSegmentName(name.slice(PREFIX.length)) ?? [])
    .sort((left, right) => left - right)
}

/**
 * Loads the hashes of a segment. `damaged` when the file is incomplete or belongs to a segment of
 * another length.
 */
export function loadBlockHashes(
  files: FileSystem,
  layout: StoreLayout,
  segment: { readonly startOffset: number; readonly segmentBytes: number },
): BlockHashes | 'missing' | 'damaged' {
  const content = readWholeFile(files, blockHashesPath(layout, segment.startOffset))
  if (content === undefined) return 'missing'
  const found = decodeBlockHashes(content)
  const isOfSegment =
    found?.segmentStart === segment.startOffset && found.segmentBytes === segment.segmentBytes
  return isOfSegment ? found : 'damaged'
}

export function saveBlockHashes(
  files: FileSystem,
  layout: StoreLayout,
  blockHashes: BlockHashes,
): void {
  const path = blockHashesPath(layout, blockHashes.segmentStart)
  replaceSmallFile(files, { path, workDirectory: layout.work }, encodeBlockHashes(blockHashes))
}

/**
 * Removes hashes of deleted segments and of those that are still written. After damage was cut
 * away, a sealed segment may be written again.
 * @param writtenStart start offset of the current segment
 */
export function removeStaleHashes(
  files: FileSystem,
  layout: StoreLayout,
  startOffsets: readonly number[],
  writtenStart: number,
): void {
  for (const segmentStart of listHashedSegments(files, layout)) {
    if (segmentStart < writtenStart && startOffsets.includes(segmentStart)) continue
    files.unlink(blockHashesPath(layout, segmentStart))
  }
}

/** The hash of a block, or the reason why it cannot be read. */
export type ReadBlock =
  | { readonly hash: string }
  /** The operating system's error. */
  | { readonly error: Error }

/** Reads and hashes a segment block by block, until `throttle` stops it. */
export function* hashBlocks(
  files: FileSystem,
  hasher: BlockHasher,
  segment: {
    readonly path: string
    readonly segmentBytes: number
    readonly blockBytes: number
  },
  throttle: Throttle,
): Generator<ReadBlock, void, undefined> {
  const { path, segmentBytes, blockBytes } = segment
  const bytes = Buffer.alloc(Math.min(READ_BYTES, segmentBytes))
  const fd = files.open(path, 'read')
  try {
    for (let block = 0; block < blockCountOf(segmentBytes, blockBytes); block += 1) {
      const start = block * blockBytes
      const end = Math.min(start + blockBytes, segmentBytes)
      const hash = hasher()
      const error = readRange(files, { fd, start, end, bytes }, (piece) => {
        hash.add(piece)
        return throttle.mayContinue(piece.length)
      })
      if (error === 'stopped') return
      yield error === undefined ? { hash: hash.digits() } : { error }
    }
  } finally {
    files.close(fd)
  }
}

/**
 * Reads a part of a file piece by piece, until `take` returns false.
 * @param range `bytes` is the buffer for each piece
 */
function readRange(
  files: FileSystem,
  range: {
    readonly fd: number
    readonly start: number
    readonly end: number
    readonly bytes: Buffer
  },
  take: (piece: Buffer) => boolean,
): Error | 'stopped' | undefined {
  const { fd, start, end, bytes } = range
  for (let position = start; position < end; position += bytes.length) {
    const lengthBytes = Math.min(bytes.length, end - position)
    try {
      const count = readFully(files, fd, bytes, { start: 0, lengthBytes, position })
      if (count < lengthBytes) return new Error(`the file ends at ${position + count}`)
    } catch (error) {
      if (!isError(error)) throw error
      return error
    }
    if (!take(bytes.subarray(0, lengthBytes))) return 'stopped'
  }
  return undefined
}

/**
 * Hashes a segment; undefined when `throttle` stopped it.
 * @throws the operating system's error for a block that cannot be read
 */
export function hashSegment(
  files: FileSystem,
  hasher: BlockHasher,
  { layout, startOffset, segmentBytes }: HashedSegment,
  throttle: Throttle,
): BlockHashes | undefined {
  const madeAtMs = systemClock()
  const blockBytes = HASHED_BLOCK_BYTES
  const hashes: string[] = []
  const path = findSegment(files, layout.logFolders, startOffset)
  for (const block of hashBlocks(files, hasher, { path, segmentBytes, blockBytes }, throttle)) {
    if ('error' in block) throw block.error
    hashes.push(block.hash)
  }
  if (hashes.length < blockCountOf(segmentBytes, blockBytes)) return undefined
  return { segmentStart: startOffset, segmentBytes, blockBytes, madeAtMs, hashes }
}

export interface HashedSegment {
  readonly layout: StoreLayout
  readonly startOffset: number
  readonly segmentBytes: number
}
