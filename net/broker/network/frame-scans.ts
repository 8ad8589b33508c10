/**
 * The work on a request that depends on nothing but its bytes, in a network thread: the scan of its
 * header, the checksum of its body, and its signature. The thread does not track where frames
 * begin. The event loop does, and uses a result only for a frame at exactly that place.
 */
import { KIB, MIB } from '../../../engine/base/units.ts'
import { LinearMemory } from '../../../engine/simd/linear-memory.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { RequestScanner } from '../../protocol/scanner/request-scanner.ts'
import * as Scanned from '../../protocol/scanner/scanned-request.ts'
import { FLAG_ONEWAY, FLAG_RESPONSE } from '../../remoting/frame-offsets.ts'
import { KeyTable } from '../access/frames/key-table.ts'
import { type ChannelRecord, PAYLOAD_BYTES_MAX } from './channel.ts'
import { type KeyUpdate, Report } from './records.ts'

/** The event loop takes a longer read at a low cost per send, and mostly with a part of a frame. */
const READ_BYTES_MAX = 16 * KIB
/** Behind this, the next scan might not fit into the payload. */
const SCANS_END_MAX = PAYLOAD_BYTES_MAX - 2 * READ_BYTES_MAX
/** Only the part in use takes memory. */
const MEMORY_BYTES = 10 * MIB

export class FrameScans {
  /** The sockets of the thread read into it. */
  readonly readBuffer: Buffer
  readonly #memory: LinearMemory
  readonly #scanner: RequestScanner
  readonly #readAt: number
  /** Undefined without access control. */
  #keys: KeyTable | undefined

  /** Undefined where WebAssembly cannot run. */
  static open(): FrameScans | undefined {
    const memory = LinearMemory.reserve(MEMORY_BYTES)
    return memory && new FrameScans(memory)
  }

  private constructor(memory: LinearMemory) {
    this.#memory = memory
    this.#scanner = new RequestScanner(memory)
    this.readBuffer = memory.allot(PAYLOAD_BYTES_MAX)
    this.#readAt = this.readBuffer.byteOffset
  }

  updateKeys({ keys, isFresh }: KeyUpdate): void {
    this.#keys ??= new KeyTable(this.#memory)
    if (isFresh) this.#keys.clear()
    for (const key of keys) this.#keys.add(Buffer.from(key.userName), key)
  }

  /** Adds scans to a `RECEIVED` of the read buffer, which may make it a `SEND`. */
  describe(report: ChannelRecord<Report>): void {
    if (report.count > READ_BYTES_MAX) return
    const { pack, requestsAt: request, scanRequest } = this.#scanner
    const start = this.#readAt
    const end = start + report.count
    for (let at = start; at < end && report.end <= SCANS_END_MAX;) {
      if (scanRequest(at, end, request) === 0) return
      const frameEnd = this.#int(Scanned.REQUEST_FRAME_END)
      this.#addChecksum()
      this.#keys?.verifySignature(request)
      report.end = pack(request, at - start, start + report.end) - start
      if (at === start && frameEnd === end && this.#isAnsweredSend) report.kind = Report.SEND
      at = frameEnd
    }
  }

  #addChecksum(): void {
    if (!this.#isSingleSend) return
    const { crc, view } = this.#memory
    const checksum = crc(this.#int(Scanned.REQUEST_BODY), this.#int(Scanned.REQUEST_FRAME_END))
    view.setInt32(this.#scanner.requestsAt + Scanned.REQUEST_BODY_CRC, checksum, true)
  }

  get #isSingleSend(): boolean {
    const code = this.#int(Scanned.REQUEST_CODE)
    return code === RequestCode.SEND_MESSAGE_V2 || code === RequestCode.SEND_MESSAGE
  }

  get #isAnsweredSend(): boolean {
    if ((this.#int(Scanned.REQUEST_FLAG) & (FLAG_ONEWAY | FLAG_RESPONSE)) !== 0) return false
    return this.#isSingleSend || this.#int(Scanned.REQUEST_CODE) === RequestCode.SEND_BATCH_MESSAGE
  }

  /** Of the last scan. */
  #int(at: number): number {
    return this.#memory.view.getInt32(this.#scanner.requestsAt + at, true)
  }
}
