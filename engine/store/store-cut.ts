import type { Logger } from '../base/logger.ts'
import type { FileSystem } from '../file/file-system.ts'
import { findSegment, type StoreLayout } from '../file/store-layout.ts'
import type { SegmentListing } from '../log/segment-listing.ts'
import { removeStaleHashes } from '../verify/block-hashes.ts'
import { loadDurableMark, saveDurableMark } from './durable-mark.ts'
import { cutSegment, setAside } from './log-cut.ts'
import { clampCheckpoint } from './store-checkpoint.ts'

export interface StoreCut {
  /** The new end of the log: the end of a record. */
  readonly offset: number
  /** Store time of the last remaining record, in ms; 0 for none. */
  readonly lastTimestampMs: number
  /** The end of the log before the cut. @default the rest of the segment is searched for data */
  readonly usedUntilOffset?: number | undefined
  /** The rest is not kept. @default false */
  readonly isDiscarded?: boolean | undefined
}

/**
 * Ends the log of a closed store at `offset`, and keeps the rest in `agena/`. The next start adapts
 * queues and index.
 */
export function cutStore(
  place: { readonly files: FileSystem; readonly layout: StoreLayout; readonly logger: Logger },
  { startOffsets, segmentBytes }: Pick<SegmentListing, 'startOffsets' | 'segmentBytes'>,
  { offset, lastTimestampMs, usedUntilOffset, isDiscarded = false }: StoreCut,
): void {
  const { files, layout } = place
  const segmentStart = offset - (offset % segmentBytes)
  const lowerMark = () => {
    // Only a start may raise the mark: the records after it may not be on the disk.
    const durableOffset = Math.min(offset, loadDurableMark(files, layout)?.durableOffset ?? offset)
    saveDurableMark(files, layout, { durableOffset, segmentBytes })
  }
  if (isDiscarded) lowerMark()
  // Begin at the end of the log, so that an interrupted cut leaves no gap and can be repeated.
  for (const startOffset of [...startOffsets].reverse()) {
    if (startOffset <= segmentStart) continue
    const path = findSegment(files, layout.logFolders, startOffset)
    if (isDiscarded) files.unlink(path)
    else setAside(place, path)
  }
  const kind = isDiscarded ? 'discarded' : 'damaged'
  if (!startOffsets.includes(segmentStart)) lowerMark()
  else cutSegment(place, { segmentBytes, offset, kind, usedUntilOffset }, lowerMark)
  clampCheckpoint(files, layout, { endOffset: offset, timestampMs: lastTimestampMs })
  // The cut segment will be written again, so its hashes are invalid.
  removeStaleHashes(files, layout, startOffsets, segmentStart)
  for (const folder of layout.logFolders) files.syncDirectory(folder)
}
