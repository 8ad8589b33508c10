import { assert } from '../../../engine/base/assert.ts'
import { MIB } from '../../../engine/base/units.ts'
import { type FileSystem, writeFully } from '../../../engine/file/file-system.ts'
import { writeInt32, writeInt64 } from '../../../engine/format/big-endian.ts'
import {
  BLANK_MAGIC,
  BLANK_RECORD_BYTES,
  MAGIC_AT,
  PHYSICAL_OFFSET_AT,
  PREPARED_TRANSACTION_OFFSET_AFTER_STORE_HOST,
  RECORD_SIZE_AT,
} from '../../../engine/format/record-format.ts'
import type { LogScanner } from '../../../engine/log/log-scanner.ts'

const STAGING_BYTES = 4 * MIB

/** Writes records without gaps into a new segment. */
export class SegmentWriter implements Disposable {
  /** Physical offset of the next record. */
  #offset: number
  readonly #files: FileSystem
  readonly #fd: number
  readonly #startOffset: number
  readonly #endOffset: number
  #staging: Buffer
  #stagedBytes = 0

  constructor(files: FileSystem, path: string, startOffset: number, segmentBytes: number) {
    this.#files = files
    this.#staging = Buffer.allocUnsafe(Math.min(STAGING_BYTES, segmentBytes))
    this.#fd = files.open(path, 'create')
    this.#offset = startOffset
    this.#startOffset = startOffset
    this.#endOffset = startOffset + segmentBytes
  }

  /** Appends the scanner's record with its new offsets, which no checksum covers. */
  append({ buffer, view }: LogScanner, preparedOffset: number): void {
    const offset = this.#offset
    const at = this.#reserve(view.totalBytes)
    buffer.copy(this.#staging, at, view.start, view.start + view.totalBytes)
    writeInt64(this.#staging, at + PHYSICAL_OFFSET_AT, offset)
    const preparedAt = view.storeHostEnd - view.start + PREPARED_TRANSACTION_OFFSET_AFTER_STORE_HOST
    if (preparedOffset !== view.preparedTransactionOffset) {
      writeInt64(this.#staging, at + preparedAt, preparedOffset)
    }
  }

  /** Writes the rest, and gives the file its full length. A sealed one ends in a blank record. */
  finish({ isSealed }: { readonly isSealed: boolean }): void {
    if (isSealed) {
      const restBytes = this.#endOffset - this.#offset
      const at = this.#reserve(BLANK_RECORD_BYTES)
      writeInt32(this.#staging, at + RECORD_SIZE_AT, restBytes)
      writeInt32(this.#staging, at + MAGIC_AT, BLANK_MAGIC)
    }
    this.#write()
    const writtenBytes = this.#offset - this.#startOffset
    const restBytes = this.#endOffset - this.#offset
    // A broker appends only to blocks that are reserved.
    if (isSealed || restBytes === 0) this.#files.setLength(this.#fd, writtenBytes + restBytes)
    else this.#files.allocate(this.#fd, writtenBytes, restBytes, false)
  }

  [Symbol.dispose](): void {
    this.#files.close(this.#fd)
  }

  /** @returns the position of so many bytes in the staging buffer */
  #reserve(lengthBytes: number): number {
    assert(this.#offset + lengthBytes <= this.#endOffset, 'records fit without their headers')
    if (this.#stagedBytes + lengthBytes > this.#staging.length) this.#write()
    if (lengthBytes > this.#staging.length) this.#staging = Buffer.allocUnsafe(lengthBytes)
    this.#offset += lengthBytes
    this.#stagedBytes += lengthBytes
    return this.#stagedBytes - lengthBytes
  }

  #write(): void {
    const lengthBytes = this.#stagedBytes
    const position = this.#offset - lengthBytes - this.#startOffset
    writeFully(this.#files, this.#fd, this.#staging, { start: 0, lengthBytes, position })
    this.#stagedBytes = 0
  }
}
