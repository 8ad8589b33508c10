/** Reads the store time of one record, without the rest of it. */
import { I64_BYTES } from '../base/units.ts'
import { type FileSystem, openIfExists, readFully } from '../file/file-system.ts'
import { findSegment, type SegmentFolders } from '../file/store-layout.ts'
import { readInt32, readInt64 } from '../format/big-endian.ts'
import { BORN_HOST_AT, hostBytes, SYS_FLAG_AT } from '../format/record-format.ts'
import { isOffset } from '../format/segment-name.ts'
import { BORN_HOST_V6_FLAG } from '../format/sys-flag.ts'
import type { LogLocation } from '../log/log-scanner.ts'

/** In ms; undefined when the log has no such offset. */
export function timestampAt(
  files: FileSystem,
  { directory, segmentBytes }: LogLocation,
  physicalOffset: number,
): number | undefined {
  const headBytes = BORN_HOST_AT + hostBytes(true) + I64_BYTES
  const head = readRange(files, directory, segmentBytes, physicalOffset, headBytes)
  return head && timestampIn(head, 0)
}

/** The same for a record in memory. */
export function timestampIn(bytes: Buffer, start: number): number {
  const isV6 = (readInt32(bytes, start + SYS_FLAG_AT) & BORN_HOST_V6_FLAG) !== 0
  return readInt64(bytes, start + BORN_HOST_AT + hostBytes(isV6))
}

/** Reads from files that are named by their first byte; undefined when the file is missing. */
export function readRange(
  files: FileSystem,
  directory: SegmentFolders,
  fileBytes: number,
  at: number,
  lengthBytes: number,
): Buffer | undefined {
  // A damaged unit may contain any offset.
  if (!isOffset(at)) return undefined
  const position = at % fileBytes
  const path = findSegment(files, directory, at - position)
  const fd = openIfExists(files, path, 'read')
  if (fd === undefined) return undefined
  try {
    const bytes = Buffer.alloc(lengthBytes)
    readFully(files, fd, bytes, { start: 0, lengthBytes, position })
    return bytes
  } finally {
    files.close(fd)
  }
}
