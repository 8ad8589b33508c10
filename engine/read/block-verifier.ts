/** Reads a block of the log, and verifies the checksums of the records that start in it. */
import { MIB } from '../base/units.ts'
import { type FileSystem, readFully } from '../file/file-system.ts'
import { readInt32, readInt64 } from '../format/big-endian.ts'
import {
  createRecordView,
  RecordVerdict,
  type RecordView,
  readRecord,
} from '../format/record-decoder.ts'
import {
  MAGIC_AT,
  PHYSICAL_OFFSET_AT,
  RECORD_MAGIC_V1,
  RECORD_MAGIC_V2,
  RECORD_MIN_BYTES,
  RECORD_SIZE_AT,
} from '../format/record-format.ts'
import { ChecksumBuffer } from '../simd/checksum-buffer.ts'
import { LOAD_BYTES, type LogBlock } from './read-ahead.ts'

/** The last record may extend this far beyond its block. Longer ones are left to the reader. */
const OVERHANG_BYTES_MAX = 5 * MIB
const STRUCTURE = { checkCrc: false }
const view = createRecordView()

export class BlockVerifier {
  readonly #files: FileSystem
  readonly #buffer = new ChecksumBuffer(LOAD_BYTES + OVERHANG_BYTES_MAX)
  readonly #starts = new Uint32Array(Math.ceil(LOAD_BYTES / RECORD_MIN_BYTES))

  constructor(files: FileSystem) {
    this.#files = files
  }

  /**
   * @param fd of the block's segment
   * @returns the positions in the block of the records that match their checksums
   * @throws the operating system's error when the block cannot be read
   */
  verify(fd: number, block: LogBlock): Uint32Array {
    const { bytes } = this.#buffer
    // The head of a record at the block's last byte is read along.
    let readBytes = this.#read(fd, block, 0, block.lengthBytes + RECORD_MIN_BYTES)
    const startsEnd = Math.min(block.lengthBytes, readBytes - RECORD_MIN_BYTES + 1)
    let count = 0
    for (let at = 0; at < startsEnd; ) {
      // A block begins in the middle of a record. So the next one is searched, as after corruption.
      const recordBytes = recordBytesAt(bytes, at, block.physicalOffset + at)
      const end = at + recordBytes
      if (end > readBytes && end <= bytes.length) readBytes = this.#read(fd, block, readBytes, end)
      const isWhole = recordBytes > 0 && end <= readBytes
      if (isWhole && isIntact(this.#buffer, at, end)) this.#starts[count++] = at
      at = Math.max(end, at + 1)
    }
    return this.#starts.slice(0, count)
  }

  /** Fills `[start, end)` of the buffer. Returns the end of what there was to read. */
  #read(fd: number, { position, limit }: LogBlock, start: number, end: number): number {
    const lengthBytes = Math.min(end, limit - position) - start
    const range = { start, lengthBytes, position: position + start }
    return start + readFully(this.#files, fd, this.#buffer.bytes, range)
  }
}

export function isIntact(buffer: ChecksumBuffer, start: number, end: number): boolean {
  const verdict = readRecord(buffer.bytes, start, end, view, STRUCTURE)
  return verdict === RecordVerdict.WHOLE && matchesChecksum(buffer, view)
}

/** For a whole record in `buffer`. As in Java, the checksum of an empty body is not checked. */
export function matchesChecksum(buffer: ChecksumBuffer, record: RecordView): boolean {
  const { bodyStart, bodyEnd, bodyCrc } = record
  return bodyStart === bodyEnd || buffer.bodyCrc(bodyStart, bodyEnd) === bodyCrc
}

/** Size of the record at `bytes[at]`; 0 unless there is one that names this physical offset. */
export function recordBytesAt(bytes: Buffer, at: number, physicalOffset: number): number {
  const magic = readInt32(bytes, at + MAGIC_AT)
  if (magic !== RECORD_MAGIC_V1 && magic !== RECORD_MAGIC_V2) return 0
  if (readInt64(bytes, at + PHYSICAL_OFFSET_AT) !== physicalOffset) return 0
  const recordBytes = readInt32(bytes, at + RECORD_SIZE_AT)
  return recordBytes < RECORD_MIN_BYTES ? 0 : recordBytes
}
