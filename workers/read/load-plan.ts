/**
 * Turns wanted ranges into requests to the disk. Cloud volumes limit both requests and bytes per
 * second, and a request is worth some tens of KiB. So only gaps that are smaller are read along.
 * `dense-blocks.ts` joins more.
 */
import { KIB } from '../../engine/base/units.ts'
import type { ColdRange } from '../../engine/file/cold-range.ts'

/** Ranges with at most this gap between them are read together. */
export const GAP_BYTES_MAX = 16 * KIB
export const EXTENT_BYTES_MAX = 256 * KIB
/** A look-up reads at least this much, because its next step often needs what follows. */
const LOOK_UP_BYTES = 32 * KIB

/** Whether each range is verified as one record of the log, or with `isRegionIntact`. */
export type Checks = 'records' | 'regions'

/** The ranges of a load that are in one file. */
export interface FileRanges {
  readonly path: string
  /** A position and a length for each. */
  readonly ranges: number[]
  /** A mapping of the whole file in shared memory, which the caller retains. */
  readonly mapped?: Buffer | undefined
  /** @default nothing is verified */
  readonly checks?: Checks | undefined
  /** The rest is preallocated, and would only be filled with zeros. @default all of the file */
  readonly writtenBytes?: number | undefined
}

/** One request to the disk. */
export interface Extent {
  readonly file: FileRanges
  readonly position: number
  lengthBytes: number
  /** Further bytes that are read along, and may be unreadable. */
  extraBytes: number
  /** Index in the file's `ranges` after the last one that ends in this extent, or before it. */
  rangesEnd: number
}

export function byFile(ranges: readonly ColdRange[]): FileRanges[] {
  const files: FileRanges[] = []
  for (const { path, position, lengthBytes } of ranges) {
    if (files.at(-1)?.path !== path) files.push({ path, ranges: [] })
    files.at(-1)!.ranges.push(position, lengthBytes)
  }
  return files
}

/** Joins neighbours, and splits long ranges. */
export function extentsOf(files: readonly FileRanges[]): Extent[] {
  const extents: Extent[] = []
  for (const file of files) {
    const { ranges } = file
    let last: Extent | undefined
    for (let index = 0; index < ranges.length; index += 2) {
      const end = ranges[index]! + ranges[index + 1]!
      for (let position = ranges[index]!; position < end;) {
        if (last === undefined || !canJoin(last, position)) {
          last = { file, position, lengthBytes: 0, extraBytes: 0, rangesEnd: index }
          extents.push(last)
        }
        position = Math.min(end, last.position + EXTENT_BYTES_MAX)
        last.lengthBytes = Math.max(last.lengthBytes, position - last.position)
        if (position === end) last.rangesEnd = index + 2
      }
    }
  }
  const only = extents.length === 1 ? extents[0] : undefined
  if (only !== undefined && only.file.checks === undefined) {
    only.extraBytes = Math.max(0, LOOK_UP_BYTES - only.lengthBytes)
  }
  return extents
}

function canJoin(extent: Extent, position: number): boolean {
  const distance = position - extent.position
  return distance >= 0 && distance < Math.min(extent.lengthBytes + GAP_BYTES_MAX, EXTENT_BYTES_MAX)
}
