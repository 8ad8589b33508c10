/**
 * The log library writes the records of a commit with one call, into one segment. A kill or a loss
 * of power can tear that, and corruption can hit any of them. So each has the commit's end in its
 * prepared transaction offset, and a cut within a commit moves to its start. The field of a
 * broker's records points backwards, or is 0.
 *
 *   … | record | commit → E | commit → E | 0 0 0 0 0 0
 *              ^ the log is cut here                ^ E
 */
import type { FileSystem } from '../file/file-system.ts'
import { HOST_V4_BYTES } from '../format/record-format.ts'
import type { LogLocation, LogScanner } from './log-scanner.ts'
import { verifySegment } from './log-verify.ts'

/** End of the commit that the scanner's record is a part of; 0 for none. */
export function commitEndOf({ buffer, view }: Pick<LogScanner, 'buffer' | 'view'>): number {
  return isOfLibrary({ buffer, view }) ? view.preparedTransactionOffset : 0
}

/** The library has no network address. */
export function isOfLibrary({ buffer, view }: Pick<LogScanner, 'buffer' | 'view'>): boolean {
  const { storeHostStart, storeHostEnd } = view
  for (let at = storeHostStart; at < storeHostEnd; at += 1) if (buffer[at] !== 0) return false
  return storeHostEnd - storeHostStart === HOST_V4_BYTES
}

/**
 * The last place up to `offset` at which a cut splits no commit.
 * @param fromOffset the log before it is kept in any case
 */
export function cutBetweenCommits(
  files: FileSystem,
  log: LogLocation,
  offset: number,
  fromOffset = 0,
): number {
  const segmentStart = offset - (offset % log.segmentBytes)
  const range = { fromOffset: Math.max(segmentStart, fromOffset), untilOffset: offset }
  if (range.fromOffset >= offset) return offset
  let commit = { start: offset, end: 0 }
  // Only the last commit counts: Java continues after a torn one, and its records must stay.
  const onRecord = (scanner: LogScanner, start: number): void => {
    const end = commitEndOf(scanner)
    if (end !== commit.end) commit = { start, end }
  }
  verifySegment(files, log, segmentStart, { range, onRecord })
  return commit.end > offset ? commit.start : offset
}
