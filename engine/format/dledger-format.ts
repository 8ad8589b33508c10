/**
 * An entry of a DLedger log, which RocketMQ writes with `enableDLegerCommitLog=true`: a Raft header
 * and one ordinary record. The record's physical offset is that of the header plus 48.
 *
 *     ┌──────────────────────────────────────────────────────────────────────┐ 0
 *     │ magic: 1; -1 if the rest of the segment is unused             int32  │
 *     │ entry size, this header included           bytes              int32  │
 *     │ Raft index, without gaps                                      int64  │
 *     │ Raft term                                                     int64  │
 *     │ offset of this header                      bytes of the log   int64  │
 *     │ channel and two checksums, always 0                       3 × int32  │
 *     │ record size                                bytes              int32  │
 *     ├──────────────────────────────────────────────────────────────────────┤ 48
 *     │ record, see record-format.ts                                         │
 *     └──────────────────────────────────────────────────────────────────────┘ entry size
 *
 * Big-endian. DLedger: `DLedgerEntry`, `MmapFileList`. RocketMQ: `DLedgerCommitLog`.
 */
import { assert } from '../base/assert.ts'
import { I32_BYTES, I64_BYTES } from '../base/units.ts'
import { readInt32, readInt64 } from './big-endian.ts'

const MAGIC_AT = 0
const ENTRY_SIZE_AT = MAGIC_AT + I32_BYTES
const INDEX_AT = ENTRY_SIZE_AT + I32_BYTES
const TERM_AT = INDEX_AT + I64_BYTES
const OFFSET_AT = TERM_AT + I64_BYTES
const RECORD_SIZE_AT = OFFSET_AT + I64_BYTES + 3 * I32_BYTES
export const ENTRY_HEADER_BYTES = RECORD_SIZE_AT + I32_BYTES

const ENTRY_MAGIC = 1
const BLANK_MAGIC = -1

/** The position of an entry in the Raft log. */
export interface RaftPosition {
  readonly index: number
  readonly term: number
}

export interface EntryHeader extends RaftPosition {
  readonly recordBytes: number
}

/**
 * Reads the header at `source[at]`.
 * @param offset of that byte in the log
 * @param restBytes from there to the end of the segment
 */
export function readEntryHeader(
  source: Buffer,
  at: number,
  { offset, restBytes }: { readonly offset: number; readonly restBytes: number },
): EntryHeader | 'blank' | 'zeros' | 'invalid' {
  assert(at + ENTRY_HEADER_BYTES <= source.length, 'the header is in the buffer')
  const magic = readInt32(source, at + MAGIC_AT)
  const entryBytes = readInt32(source, at + ENTRY_SIZE_AT)
  if (magic === 0 && entryBytes === 0) return 'zeros'
  if (magic === BLANK_MAGIC && entryBytes === restBytes) return 'blank'
  const recordBytes = readInt32(source, at + RECORD_SIZE_AT)
  const isValid =
    magic === ENTRY_MAGIC &&
    recordBytes >= 0 &&
    entryBytes === ENTRY_HEADER_BYTES + recordBytes &&
    entryBytes < restBytes &&
    readInt64(source, at + OFFSET_AT) === offset
  if (!isValid) return 'invalid'
  const index = readInt64(source, at + INDEX_AT)
  return { index, term: readInt64(source, at + TERM_AT), recordBytes }
}

assert(ENTRY_HEADER_BYTES === 48, 'the header of an entry is 48 bytes')
