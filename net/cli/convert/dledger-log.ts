/**
 * Reads the log of a DLedger store: ordinary segments from before DLedger was enabled, if any, and
 * then segments of Raft entries.
 *
 * A record keeps its segment, and moves down by the headers that are removed before it.
 */
import { assert } from '../../../engine/base/assert.ts'
import { DescriptorCache } from '../../../engine/file/descriptor-cache.ts'
import { readFully } from '../../../engine/file/file-system.ts'
import { findSegment } from '../../../engine/file/store-layout.ts'
import { readInt32 } from '../../../engine/format/big-endian.ts'
import {
  ENTRY_HEADER_BYTES,
  type RaftPosition,
  readEntryHeader,
} from '../../../engine/format/dledger-format.ts'
import {
  BLANK_MAGIC,
  MAGIC_AT,
  RECORD_MAGIC_V1,
  RECORD_MAGIC_V2,
} from '../../../engine/format/record-format.ts'
import { FOUND_WORDS, LogScanner, ScanStep } from '../../../engine/log/log-scanner.ts'
import type { DLedgerStore } from './dledger-store.ts'

const RECORD_MAGICS: readonly number[] = [RECORD_MAGIC_V1, RECORD_MAGIC_V2, BLANK_MAGIC]
const OPEN_SEGMENTS_MAX = 16

/** The first place in the log without a valid entry. */
export interface LogEnd {
  readonly offset: number
  /** What is there instead, to follow "there is"; undefined if nothing was ever written. */
  readonly found: string | undefined
}

/** Receives a verified record, as the scanner's `view` of its `buffer`. */
export type RecordVisitor = (scanner: LogScanner) => void

export class DLedgerLog implements Disposable {
  /** The oldest and the newest entry that was read. */
  first: RaftPosition | undefined
  last: RaftPosition | undefined
  readonly #store: DLedgerStore
  readonly #scanner: LogScanner
  readonly #descriptors: DescriptorCache
  readonly #header = Buffer.alloc(ENTRY_HEADER_BYTES)
  /** Raft index of each segment's first entry, by start offset. */
  readonly #firstIndexes = new Map<number, number>()

  constructor(store: DLedgerStore) {
    const { files, layout, listing } = store
    this.#store = store
    const location = { directory: layout.logFolders, segmentBytes: listing.segmentBytes }
    this.#scanner = new LogScanner(files, location, { checkCrc: true })
    this.#descriptors = new DescriptorCache(files, { intent: 'read', countMax: OPEN_SEGMENTS_MAX })
  }

  /**
   * Reads the next segment.
   * @returns the end of the log; undefined if the segment is sealed
   */
  readSegment(startOffset: number, visit: RecordVisitor): LogEnd | undefined {
    const magic = readInt32(this.#readHeaderBytes(startOffset), MAGIC_AT)
    const isOrdinary = this.last === undefined && RECORD_MAGICS.includes(magic)
    return isOrdinary
      ? this.#readRecords(startOffset, visit)
      : this.#readEntries(startOffset, visit)
  }

  /** The new physical offset of a record that was read. Any other offset stays as it is. */
  convertOffset(physicalOffset: number): number {
    const offset = physicalOffset - ENTRY_HEADER_BYTES
    const firstIndex = this.#firstIndexes.get(this.#segmentStart(offset))
    if (firstIndex === undefined) return physicalOffset
    const header = this.#headerAt(offset)
    if (typeof header === 'string' || header.index > this.last!.index) return physicalOffset
    return physicalOffset - (header.index - firstIndex + 1) * ENTRY_HEADER_BYTES
  }

  [Symbol.dispose](): void {
    this.#scanner.close()
    this.#descriptors.close()
  }

  #readRecords(startOffset: number, visit: RecordVisitor): LogEnd | undefined {
    const scanner = this.#scanner
    const limit = scanner.segmentEnd(startOffset)
    for (let offset = startOffset; ; offset += scanner.view.totalBytes) {
      const step = scanner.at(offset, limit)
      if (step === ScanStep.SEGMENT_END) return undefined
      if (step === ScanStep.END) return { offset, found: undefined }
      if (step === ScanStep.BAD) return { offset, found: FOUND_WORDS[scanner.finding] }
      visit(scanner)
    }
  }

  #readEntries(startOffset: number, visit: RecordVisitor): LogEnd | undefined {
    for (let offset = startOffset; ;) {
      const header = this.#headerAt(offset)
      if (header === 'blank') return undefined
      if (header === 'zeros') return { offset, found: undefined }
      if (header === 'invalid') return { offset, found: 'data that is not a DLedger entry' }
      const recordOffset = offset + ENTRY_HEADER_BYTES
      const found = this.#sequenceFlaw(header) ?? this.#recordFlaw(recordOffset, header.recordBytes)
      if (found !== undefined) return { offset, found }
      if (offset === startOffset) this.#firstIndexes.set(startOffset, header.index)
      this.first ??= header
      this.last = header
      if (header.recordBytes > 0) visit(this.#scanner)
      offset = recordOffset + header.recordBytes
    }
  }

  /** DLedger truncates its log without erasing, so entries of an older term can follow the end. */
  #sequenceFlaw({ index, term }: RaftPosition): string | undefined {
    const { last } = this
    if (last === undefined || (index === last.index + 1 && term >= last.term)) return undefined
    return `entry ${index} of term ${term} after entry ${last.index} of term ${last.term}`
  }

  #recordFlaw(offset: number, recordBytes: number): string | undefined {
    if (recordBytes === 0) return undefined
    const scanner = this.#scanner
    const step = scanner.at(offset, scanner.segmentEnd(offset))
    if (step !== ScanStep.RECORD) return FOUND_WORDS[scanner.finding]
    return scanner.view.totalBytes === recordBytes ? undefined : FOUND_WORDS['bad-size']
  }

  #headerAt(offset: number): ReturnType<typeof readEntryHeader> {
    const scanner = this.#scanner
    const place = { offset, restBytes: scanner.segmentEnd(offset) - offset }
    const at = scanner.positionOf(offset)
    // Most headers were read together with the record before them.
    return at >= 0 && offset + ENTRY_HEADER_BYTES <= scanner.readEnd
      ? readEntryHeader(scanner.buffer, at, place)
      : readEntryHeader(this.#readHeaderBytes(offset), 0, place)
  }

  #readHeaderBytes(offset: number): Buffer {
    const { files, layout } = this.#store
    const start = this.#segmentStart(offset)
    const fd = this.#descriptors.get(findSegment(files, layout.logFolders, start))
    assert(fd !== undefined, 'a locked store keeps its segments')
    const range = { start: 0, lengthBytes: ENTRY_HEADER_BYTES, position: offset - start }
    return this.#header.fill(0, readFully(files, fd, this.#header, range))
  }

  #segmentStart(offset: number): number {
    const { segmentBytes } = this.#store.listing
    return Math.floor(offset / segmentBytes) * segmentBytes
  }
}
