/**
 * Verifies a segment record by record and reports all damage. Records never cross segment borders,
 * so segments can be verified separately and in any order.
 */
import { describeError, systemErrorCode } from '../base/errors.ts'
import { isError } from '../base/realms.ts'
import { type Throttle, UNTHROTTLED } from '../base/throttle.ts'
import { KIB, MIB } from '../base/units.ts'
import { type FileSystem, readFully } from '../file/file-system.ts'
import { findSegment } from '../file/store-layout.ts'
import { MAGIC_AT, RECORD_MAGIC_V1, RECORD_MAGIC_V2 } from '../format/record-format.ts'
import { FOUND_WORDS, type LogLocation, LogScanner, ScanStep } from './log-scanner.ts'

/** A damaged part of the log. */
export interface LogDamage {
  /**
   * `record`: contains no complete record. `block`: the bytes differ from those that were sealed,
   * but the records in the block may still be complete.
   */
  readonly kind: 'record' | 'block'
  /** Physical offset of its first byte. */
  readonly offset: number
  /** Physical offset of the next whole record, or of the end of the block or segment. */
  readonly endOffset: number
  /** Description of the data at its start. */
  readonly found: string
}

export interface SegmentVerification {
  readonly startOffset: number
  /** End of the last complete record. */
  readonly endOffset: number
  readonly recordCount: number
  readonly damages: readonly LogDamage[]
  /**
   * Bytes after the last record of an open log, unless they are zeros. The next start cuts them.
   */
  readonly tornTail: LogDamage | undefined
}

/**
 * Allowed end of a segment. `sealed`: a blank record. `newest`: zeros after any record. `open`:
 * like `newest`, but its writer is running or was killed, and may have left half of a write.
 */
export type SegmentEnding = 'sealed' | 'newest' | 'open'

export interface VerifySegmentOptions {
  /** @default 'sealed' */
  readonly ending?: SegmentEnding
  /** The part to verify, as physical offsets. @default the whole segment */
  readonly range?: { readonly fromOffset: number; readonly untilOffset: number }
  /** Called for each complete record, with `scanner.view` describing it. */
  readonly onRecord?: ((scanner: LogScanner, offset: number) => void) | undefined
  readonly throttle?: Throttle
  /**
   * Called in an open segment at a place without a record, because a writer may just be writing
   * one. Should wait and return true to check the place again.
   */
  readonly waitForWriter?: () => boolean
}

const SEARCH_BYTES = MIB
/** Number of bytes between two calls of the throttle. */
const THROTTLE_BYTES = 256 * KIB
const MAGICS = [RECORD_MAGIC_V1, RECORD_MAGIC_V2].map((magic) => {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(magic)
  return bytes
})

/**
 * Verifies sizes, checksums and physical offsets in the segment at `startOffset`. Bytes that cannot
 * be read count as damage.
 * @throws the operating system's error when the segment is gone
 */
export function verifySegment(
  files: FileSystem,
  location: LogLocation,
  startOffset: number,
  options: VerifySegmentOptions = {},
): SegmentVerification {
  const verifier = new SegmentVerifier(files, location, startOffset, options)
  try {
    return verifier.run()
  } finally {
    verifier.close()
  }
}

class SegmentVerifier {
  readonly #files: FileSystem
  readonly #location: LogLocation
  readonly #startOffset: number
  readonly #limit: number
  readonly #options: VerifySegmentOptions
  readonly #scanner: LogScanner
  readonly #damages: LogDamage[] = []
  #recordCount = 0
  /** End of the last complete record. */
  #endOffset: number
  #tornTail: LogDamage | undefined

  constructor(
    files: FileSystem,
    location: LogLocation,
    startOffset: number,
    options: VerifySegmentOptions,
  ) {
    this.#files = files
    this.#location = location
    this.#startOffset = startOffset
    this.#limit = options.range?.untilOffset ?? startOffset + location.segmentBytes
    this.#options = options
    this.#scanner = new LogScanner(files, location, { checkCrc: true })
    this.#endOffset = startOffset
  }

  run(): SegmentVerification {
    const { throttle = UNTHROTTLED, onRecord, range } = this.#options
    const fromOffset = range?.fromOffset ?? this.#startOffset
    let throttledOffset = fromOffset
    for (let offset = fromOffset; offset < this.#limit;) {
      const step = this.#look(offset)
      if (step === ScanStep.SEGMENT_END) break
      if (step === ScanStep.RECORD) {
        onRecord?.(this.#scanner, offset)
        this.#recordCount += 1
        offset += this.#scanner.view.totalBytes
        this.#endOffset = offset
      } else {
        const next = this.#noteDamage(offset, step)
        if (next === undefined) break
        offset = next
      }
      if (offset - throttledOffset < THROTTLE_BYTES) continue
      if (!throttle.mayContinue(offset - throttledOffset)) break
      throttledOffset = offset
    }
    return {
      startOffset: this.#startOffset,
      endOffset: this.#endOffset,
      recordCount: this.#recordCount,
      damages: this.#damages,
      tornTail: this.#tornTail,
    }
  }

  close(): void {
    this.#scanner.close()
  }

  /** Returns the operating system's error when the place cannot be read. */
  #look(offset: number): ScanStep | Error {
    try {
      return this.#scanner.at(offset, this.#limit)
    } catch (error) {
      return readError(error)
    }
  }

  /** @returns the place to continue at; undefined at the end of the log */
  #noteDamage(offset: number, step: ScanStep | Error): number | undefined {
    const { ending = 'sealed', waitForWriter } = this.#options
    const found = describe(this.#scanner, step)
    const next = this.#findRecord(offset + 1)
    const isLast = next === this.#limit && ending !== 'sealed'
    // Zeros after the last record are the free part of the log.
    if (isLast && step === ScanStep.END) return undefined
    if (ending === 'open' && waitForWriter?.() === true) {
      this.#scanner.reset()
      return offset
    }
    const damage: LogDamage = { kind: 'record', offset, endOffset: next, found }
    if (isLast && ending === 'open' && step === ScanStep.BAD) {
      this.#tornTail = damage
      return undefined
    }
    this.#damages.push(damage)
    return next
  }

  /**
   * Physical offset of the next complete record at its own place; the segment's end when there is
   * none.
   */
  #findRecord(from: number): number {
    const path = findSegment(this.#files, this.#location.directory, this.#startOffset)
    const window = Buffer.alloc(Math.min(SEARCH_BYTES, this.#location.segmentBytes))
    const fd = this.#files.open(path, 'read')
    try {
      for (let at = from; at < this.#limit; at += window.length - MAGIC_AT) {
        const lengthBytes = Math.min(window.length, this.#limit - at)
        const position = at - this.#startOffset
        const found = readIfPossible(this.#files, fd, window, { lengthBytes, position })
        for (const place of magicsIn(found)) {
          const candidate = at + place - MAGIC_AT
          if (candidate >= from && this.#look(candidate) === ScanStep.RECORD) return candidate
        }
        if (this.#options.throttle?.mayContinue(lengthBytes) === false) break
      }
    } finally {
      this.#files.close(fd)
    }
    return this.#limit
  }
}

const NO_BYTES = Buffer.alloc(0)

/** Returns no bytes when the disk cannot read them, so that the search continues after them. */
function readIfPossible(
  files: FileSystem,
  fd: number,
  target: Buffer,
  { lengthBytes, position }: { readonly lengthBytes: number; readonly position: number },
): Buffer {
  try {
    return target.subarray(0, readFully(files, fd, target, { start: 0, lengthBytes, position }))
  } catch (error) {
    readError(error)
    return NO_BYTES
  }
}

/** Returns the error of a read that the disk refused. Throws any other error again. */
function readError(error: unknown): Error {
  const code = systemErrorCode(error)
  if (code === undefined || code === 'ENOENT' || !isError(error)) throw error
  return error
}

function describe(scanner: LogScanner, step: ScanStep | Error): string {
  if (isError(step)) return `data that cannot be read: ${describeError(step)}`
  return FOUND_WORDS[scanner.finding]
}

/** Positions of all record magics, in ascending order. */
function* magicsIn(bytes: Buffer): Generator<number, void, undefined> {
  for (let from = 0; ;) {
    const places = MAGICS.map((magic) => bytes.indexOf(magic, from)).filter((place) => place >= 0)
    if (places.length === 0) return
    const place = Math.min(...places)
    yield place
    from = place + 1
  }
}
