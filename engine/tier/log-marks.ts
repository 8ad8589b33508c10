/**
 * Tells whether a local log is the one in a tier. Replicas have identities of their own, and a
 * backup has that of its original, so only the records can prove it. A record's head has its
 * offsets, its times, its hosts and the checksum of its body.
 */
import { crc32 } from 'node:zlib'
import { RECORD_MIN_BYTES } from '../format/record-format.ts'
import { LogScanner, ScanStep } from '../log/log-scanner.ts'
import { readRange } from '../queue/record-time.ts'
import { endOf, type Manifest, type RecordMark, sealedEndOf } from './manifest.ts'
import type { LocalLog } from './segment-units.ts'

/** Physical offsets of the log on the disk. */
export interface LocalRange {
  readonly startOffset: number
  readonly endOffset: number
}

/** Undefined when the segment is gone. */
export function markAt({ files, log }: LocalLog, physicalOffset: number): RecordMark | undefined {
  const head = readRange(files, log.directory, log.segmentBytes, physicalOffset, RECORD_MIN_BYTES)
  return head && [physicalOffset, crc32(head)]
}

/** The last record and the store times in a part of a segment, as far as it can be read. */
export function surveyRecords(
  { files, log }: LocalLog,
  { startOffset, endOffset }: LocalRange,
): { lastOffset: number; minMs: number; maxMs: number } {
  const found = { lastOffset: startOffset, minMs: Number.POSITIVE_INFINITY, maxMs: 0 }
  const scanner = new LogScanner(files, log, { checkCrc: false })
  try {
    for (let at = startOffset; at < endOffset; at += scanner.view.totalBytes) {
      if (scanner.at(at, endOffset) !== ScanStep.RECORD) break
      found.lastOffset = at
      found.minMs = Math.min(found.minMs, scanner.view.storeTimestampMs)
      found.maxMs = Math.max(found.maxMs, scanner.view.storeTimestampMs)
    }
    return found
  } finally {
    scanner.close()
  }
}

/**
 * The end of the last piece of the tier that agrees with the local log.
 * @param isKin whether the store has other reasons to take the tier for its own. They count where
 * the two have no record in common to compare.
 * @returns undefined when the local log does not continue any part of the tier
 */
export function findCommonEnd(
  local: LocalLog,
  range: LocalRange,
  manifest: Manifest,
  isKin: boolean,
): number | undefined {
  const { history, tail } = manifest
  if (history.segmentBytes !== local.log.segmentBytes) return undefined
  if (range.startOffset > sealedEndOf(history)) return undefined
  const isHere = ([offset, crc]: RecordMark): boolean =>
    offset < range.endOffset && markAt(local, offset)?.[1] === crc
  for (const piece of [...history.segments, ...tail].reverse()) {
    if (piece.startOffset < range.startOffset) break
    if (isHere(piece.last)) return piece.endOffset
    if (isHere(piece.first)) return piece.startOffset
  }
  // A log from 0 on would have matched, unless the tier is empty.
  const mayAdjoin = range.startOffset > 0 || endOf(manifest) === 0
  if (isKin && mayAdjoin && range.startOffset >= history.startOffset) return range.startOffset
  const isAhead = endOf(manifest) === history.startOffset && history.startOffset <= range.endOffset
  return isKin && isAhead ? history.startOffset : undefined
}
