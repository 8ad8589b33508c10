/** Lists the files in the folders of a log, and decides about files that do not fit. */

import { basename, join } from 'node:path'
import { DecisionTable } from '../base/decision-table.ts'
import { StoreError } from '../base/errors.ts'
import { MIB } from '../base/units.ts'
import { type FileSystem, writeFully } from '../file/file-system.ts'
import { listStoreFiles } from '../file/folder-entries.ts'
import { findSegment, type SegmentFolders } from '../file/store-layout.ts'
import { parseSegmentName } from '../format/segment-name.ts'

/** Handling of damage in the log: refuse to start, or cut the log before the damage. */
export type CorruptionPolicy = 'refuse' | 'cut'

/** The segments in the folders of a log. */
export interface SegmentListing {
  /** Start offsets, ascending, without gaps. */
  readonly startOffsets: readonly number[]
  /** Length of each segment. */
  readonly segmentBytes: number
  /** Repairs to make before the log is written. */
  readonly repairs: readonly SegmentRepair[]
}

export interface SegmentRepair {
  readonly path: string
  /** `extend` gives the file the length of a segment. Any excess is set aside. */
  readonly action: 'extend' | 'set-aside'
  /** The problem with the file, as a sentence. */
  readonly reason: string
}

export type SegmentFileFacts = {
  readonly name: 'segment' | 'foreign'
  /** `none` for an empty last file. */
  readonly length: 'full' | 'short' | 'long' | 'none'
  /** `in-line` when the file starts where the previous segment ends. */
  readonly place: 'in-line' | 'gap'
  readonly policy: CorruptionPolicy
}

/**
 * Java refuses the whole store for each of these files (MappedFileQueue.load and checkSelf). The
 * exception is an empty last file, which a kill or a full disk can leave: Java deletes it.
 */
export const SEGMENT_FILES = new DecisionTable<
  SegmentFileFacts,
  'keep' | 'refuse' | 'extend' | 'set-aside'
>(
  {
    name: ['segment', 'foreign'],
    length: ['full', 'short', 'long', 'none'],
    place: ['in-line', 'gap'],
    policy: ['refuse', 'cut'],
  },
  [
    {
      name: 'a segment that follows the one before it is kept',
      when: { name: 'segment', length: 'full', place: 'in-line' },
      decision: 'keep',
    },
    {
      name: 'a last segment without data is set aside',
      when: { name: 'segment', length: 'none' },
      decision: 'set-aside',
    },
    {
      name: 'a foreign file is refused',
      when: { name: 'foreign', policy: 'refuse' },
      decision: 'refuse',
    },
    {
      name: 'a foreign file is set aside when the log may be cut',
      when: { name: 'foreign', policy: 'cut' },
      decision: 'set-aside',
    },
    {
      name: 'a segment of a wrong length is refused',
      when: { name: 'segment', length: ['short', 'long'], policy: 'refuse' },
      decision: 'refuse',
    },
    {
      name: 'a segment behind a gap is refused',
      when: { name: 'segment', length: 'full', place: 'gap', policy: 'refuse' },
      decision: 'refuse',
    },
    {
      name: 'a short segment is filled up if the log may be cut',
      when: { name: 'segment', length: 'short', place: 'in-line', policy: 'cut' },
      decision: 'extend',
    },
    {
      name: 'a long segment loses its excess if the log may be cut',
      when: { name: 'segment', length: 'long', place: 'in-line', policy: 'cut' },
      decision: 'extend',
    },
    {
      name: 'a log that may be cut ends at a gap',
      when: { name: 'segment', length: ['full', 'short', 'long'], place: 'gap', policy: 'cut' },
      decision: 'set-aside',
    },
  ],
)

export type SurplusFacts = {
  /** `adjoining` when the segment starts where the last segment of the log ends. */
  readonly place: 'adjoining' | 'further'
  readonly content: 'empty' | 'bytes'
}

/** Decisions about a segment after the end of the log. */
export const SURPLUS_SEGMENTS = new DecisionTable<SurplusFacts, 'next' | 'set-aside'>(
  { place: ['adjoining', 'further'], content: ['empty', 'bytes'] },
  [
    {
      name: 'an empty segment right behind the end is the next one',
      when: { place: 'adjoining', content: 'empty' },
      decision: 'next',
    },
    {
      name: 'an empty segment further behind is set aside',
      when: { place: 'further', content: 'empty' },
      decision: 'set-aside',
    },
    {
      name: 'a segment with data behind the end is set aside',
      when: { content: 'bytes' },
      decision: 'set-aside',
    },
  ],
)

export interface SegmentListingOptions {
  /** Configured length; undefined accepts the length of the existing files. */
  readonly segmentBytes: number | undefined
  /** Length according to the store's durable mark. */
  readonly knownBytes: number | undefined
  /** Length for a store without segments. */
  readonly defaultBytes: number
  readonly policy: CorruptionPolicy
}

/** A file by its name and length. */
interface FoundFile {
  readonly path: string
  /** Undefined when the name is not an offset. */
  readonly startOffset: number | undefined
  readonly lengthBytes: number
}

/**
 * All files in the folders of a log, sorted by name across the folders. Litter is ignored, and so
 * are subfolders, as in RocketMQ.
 */
export function listLogFiles(files: FileSystem, folders: SegmentFolders): string[] {
  const paths = [folders].flat().flatMap((folder) => {
    const names = listStoreFiles(files, folder)
    const found = names.map((name) => join(folder, name))
    return found.filter((path) => isSegmentFile(path) || !files.isDirectory(path))
  })
  return paths.sort((left, right) => (basename(left) < basename(right) ? -1 : 1))
}

function isSegmentFile(path: string): boolean {
  return parseSegmentName(basename(path)) !== undefined
}

/** Start offsets of all segments, ascending, even when they do not form a log. */
export function listSegmentStarts(files: FileSystem, folders: SegmentFolders): number[] {
  return listLogFiles(files, folders).flatMap((path) => parseSegmentName(basename(path)) ?? [])
}

/**
 * Lists the segments by their names and lengths. Changes nothing.
 * @throws {StoreError} `STORE_FILE_INVALID` for a name, length or gap that RocketMQ never makes
 */
export function listSegments(
  files: FileSystem,
  folders: SegmentFolders,
  options: SegmentListingOptions,
): SegmentListing {
  const found = listLogFiles(files, folders).map((path) => measureFile(files, path))
  const segmentBytes = lengthOf(found, folders, options)
  const startOffsets: number[] = []
  const repairs: SegmentRepair[] = []
  let expected = found.find(({ startOffset }) => startOffset !== undefined)?.startOffset ?? 0
  // Names have equal length, so they sort by offset.
  for (const file of found) {
    const isLast = file === found.at(-1)
    const facts = factsOf(file, { expected, segmentBytes, isLast, policy: options.policy })
    const { decision } = SEGMENT_FILES.decide(facts)
    const reason = describe(file, facts, { expected, segmentBytes })
    if (decision === 'refuse') throw new StoreError('STORE_FILE_INVALID', reason)
    if (decision !== 'keep') repairs.push({ path: file.path, action: decision, reason })
    if (decision === 'set-aside') continue
    startOffsets.push(expected)
    expected += segmentBytes
  }
  return { startOffsets, segmentBytes, repairs }
}

function measureFile(files: FileSystem, path: string): FoundFile {
  const startOffset = parseSegmentName(basename(path))
  if (startOffset === undefined) return { path, startOffset, lengthBytes: 0 }
  const fd = files.open(path, 'read')
  try {
    return { path, startOffset, lengthBytes: files.sizeBytes(fd) }
  } finally {
    files.close(fd)
  }
}

/**
 * Segment length for a store that does not record it: the most frequent one, and the longest of
 * several.
 */
function lengthOf(
  found: readonly FoundFile[],
  folders: SegmentFolders,
  { segmentBytes, knownBytes, defaultBytes }: SegmentListingOptions,
): number {
  const lengths = found
    .filter(({ startOffset }) => startOffset !== undefined)
    .map(({ lengthBytes }) => lengthBytes)
    .filter((length) => length > 0)
    .sort((left, right) => right - left)
  if (lengths.length === 0) return segmentBytes ?? defaultBytes
  const countOf = (length: number) => lengths.filter((one) => one === length).length
  const usual = lengths.reduce((best, length) => (countOf(length) > countOf(best) ? length : best))
  const length = knownBytes ?? usual
  if (segmentBytes !== undefined && segmentBytes !== length) {
    const where = [folders].flat().join(', ')
    const message = `segments in ${where} have ${length} bytes, not ${segmentBytes}`
    throw new StoreError('STORE_FILE_INVALID', message)
  }
  return length
}

interface Expectation {
  readonly expected: number
  readonly segmentBytes: number
}

function factsOf(
  { startOffset, lengthBytes }: FoundFile,
  {
    expected,
    segmentBytes,
    isLast,
    policy,
  }: Expectation & { readonly isLast: boolean; readonly policy: CorruptionPolicy },
): SegmentFileFacts {
  if (startOffset === undefined)
    return { name: 'foreign', length: 'full', place: 'in-line', policy }
  const isInLine = startOffset === expected && startOffset % segmentBytes === 0
  const isNone = isLast && lengthBytes === 0
  const length = lengthBytes === segmentBytes ? 'full' : 'short'
  return {
    name: 'segment',
    length: isNone ? 'none' : lengthBytes > segmentBytes ? 'long' : length,
    place: isInLine ? 'in-line' : 'gap',
    policy,
  }
}

function describe(
  { path, lengthBytes, startOffset }: FoundFile,
  { name, length }: SegmentFileFacts,
  { expected, segmentBytes }: Expectation,
): string {
  if (name === 'foreign') return `${path} is not the name of a segment`
  if (length !== 'full') {
    return `${path} has ${lengthBytes} bytes, but segments of this store have ${segmentBytes}`
  }
  if (startOffset === expected - segmentBytes) return `${path} also exists in another folder`
  return `${path} does not follow the segment before it, which ends at ${expected}`
}

/** Applies the repairs that {@link listSegments} proposed: extends files, or sets them aside. */
export function applySegmentRepairs(
  files: FileSystem,
  { repairs, segmentBytes }: SegmentListing,
  setAside: (path: string) => void,
): void {
  for (const { path, action } of repairs) {
    if (action === 'set-aside') {
      setAside(path)
      continue
    }
    const fd = files.open(path, 'write')
    try {
      if (files.sizeBytes(fd) > segmentBytes) setAside(copyExcess(files, path, segmentBytes))
      files.setLength(fd, segmentBytes)
      files.sync(fd)
    } finally {
      files.close(fd)
    }
  }
}

/** Copies the bytes after the end of a segment to a file beside it. @returns its path */
function copyExcess(files: FileSystem, path: string, segmentBytes: number): string {
  const copyPath = `${path}.excess`
  const buffer = Buffer.alloc(Math.min(segmentBytes, MIB))
  const source = files.open(path, 'read')
  try {
    const target = files.open(copyPath, 'create')
    try {
      for (let position = 0; ;) {
        const lengthBytes = files.read(source, buffer, 0, buffer.length, segmentBytes + position)
        if (lengthBytes === 0) break
        writeFully(files, target, buffer, { start: 0, lengthBytes, position })
        position += lengthBytes
      }
      files.sync(target)
    } finally {
      files.close(target)
    }
  } finally {
    files.close(source)
  }
  return copyPath
}

/** The segment file that contains a physical offset, and the position in it. */
export function placeOf(
  files: FileSystem,
  {
    directory,
    segmentBytes,
  }: { readonly directory: SegmentFolders; readonly segmentBytes: number },
  offset: number,
): { readonly path: string; readonly position: number } {
  const position = offset % segmentBytes
  return { path: findSegment(files, directory, offset - position), position }
}
