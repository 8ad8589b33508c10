/**
 * The bytes between a master and its slaves (DefaultHAConnection, DefaultHAClient). There is no
 * greeting: the slave's first report tells the master where to begin.
 *
 *     slave ──▶ master
 *     ┌──────────────────────────────────────────┐ 0
 *     │ end of the slave's log            int64  │   a report
 *     └──────────────────────────────────────────┘ 8
 *
 *     master ──▶ slave
 *     ┌──────────────────────────────────────────┐ 0
 *     │ physical offset of the bytes      int64  │
 *     │ number of bytes                   int32  │   0 for a heartbeat
 *     │ bytes of one segment of the log          │
 *     └──────────────────────────────────────────┘ 12 and more
 *
 * Big-endian.
 */
import { I32_BYTES, I64_BYTES } from '../../../engine/base/units.ts'
import { readInt32, readInt64, writeInt32, writeInt64 } from '../../../engine/format/big-endian.ts'

export const REPORT_BYTES = I64_BYTES
export const FRAME_HEAD_BYTES = I64_BYTES + I32_BYTES

export function encodeReport(endOffset: number): Buffer {
  const report = Buffer.alloc(REPORT_BYTES)
  writeInt64(report, 0, endOffset)
  return report
}

export function writeFrameHead(
  target: Buffer,
  at: number,
  physicalOffset: number,
  lengthBytes: number,
): void {
  writeInt64(target, at, physicalOffset)
  writeInt32(target, at + I64_BYTES, lengthBytes)
}

/** The head of a frame. */
export interface FrameHead {
  readonly physicalOffset: number
  /** 0 for a heartbeat. */
  readonly lengthBytes: number
}

/** How a master writes the heads of its frames. */
export interface HeadFormat<Head extends FrameHead> {
  readonly bytes: number
  read(head: Buffer): Head
}

export const PLAIN_HEAD: HeadFormat<FrameHead> = {
  bytes: FRAME_HEAD_BYTES,
  read: (head) => ({ physicalOffset: readInt64(head, 0), lengthBytes: readInt32(head, I64_BYTES) }),
}

/** Reads the reports of a slave, of which only the newest counts. */
export class ReportReader {
  readonly #report: Buffer
  #lengthBytes = 0

  /** @param reportBytes length of a report, which ends with the offset */
  constructor(reportBytes: number = REPORT_BYTES) {
    this.#report = Buffer.alloc(reportBytes)
  }

  /** @returns the newest report that the first `lengthBytes` complete, if any */
  read(bytes: Buffer, lengthBytes: number = bytes.length): number | undefined {
    const report = this.#report
    let offset: number | undefined
    for (let at = 0; at < lengthBytes; at += 1) {
      report[this.#lengthBytes] = bytes[at]!
      this.#lengthBytes = (this.#lengthBytes + 1) % report.length
      if (this.#lengthBytes === 0) offset = readInt64(report, report.length - I64_BYTES)
    }
    return offset
  }
}

export interface FrameListener<Head extends FrameHead> {
  /** A frame starts. */
  onFrame(head: Head): void
  /** The next bytes of the frame, which are only valid during the call. */
  onLogBytes(bytes: Buffer): void
}

/** Reads the frames of a master, and passes the log on as it comes. */
export class FrameReader<Head extends FrameHead> {
  readonly #format: HeadFormat<Head>
  readonly #listener: FrameListener<Head>
  readonly #head: Buffer
  #headBytes = 0
  #bodyBytes = 0

  constructor(format: HeadFormat<Head>, listener: FrameListener<Head>) {
    this.#format = format
    this.#listener = listener
    this.#head = Buffer.alloc(format.bytes)
  }

  read(bytes: Buffer): void {
    let at = 0
    while (at < bytes.length) {
      if (this.#bodyBytes > 0) {
        const end = Math.min(bytes.length, at + this.#bodyBytes)
        this.#bodyBytes -= end - at
        this.#listener.onLogBytes(bytes.subarray(at, end))
        at = end
        continue
      }
      const taken = bytes.copy(this.#head, this.#headBytes, at)
      this.#headBytes += taken
      at += taken
      if (this.#headBytes < this.#head.length) return
      this.#headBytes = 0
      const head = this.#format.read(this.#head)
      this.#bodyBytes = head.lengthBytes
      this.#listener.onFrame(head)
    }
  }
}
