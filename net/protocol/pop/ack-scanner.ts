/** Reads ACK_MESSAGE (200051) in the receive buffer, because it comes for every popped message. */
import type { RawFrame } from '../../remoting/frame-splitter.ts'
import { HeaderReader } from '../../remoting/header-reader.ts'
import { NameTable } from '../name-table.ts'
import { RequestCode } from '../request-code.ts'

const NAMES = new NameTable([
  'consumerGroup',
  'topic',
  'queueId',
  'offset',
  'extraInfo',
  'liteTopic',
])
const [GROUP, TOPIC, QUEUE_ID, OFFSET, EXTRA_INFO, LITE_TOPIC] = [0, 1, 2, 3, 4, 5]
const REQUIRED = (1 << (EXTRA_INFO + 1)) - 1
/** A receipt that `decodeExtraInfo` accepts, up to its offset. It captures the pop time. */
const RECEIPT_HEAD = /^\d+ (\d{1,15}) \d+ \d{1,9} [012] [^ ]+ \d{1,9} $/
const [DIGIT_0, DIGIT_9] = [0x30, 0x39]

/** The fields of the last request, by their names in `AckMessageRequestHeader`. */
export class AckScanner {
  opaque = 0
  consumerGroup = ''
  topic = ''
  queueId = 0
  offset = 0
  /** Empty without one. */
  liteTopic = ''
  /** Of `extraInfo`. */
  popTimeMs = 0
  readonly #header = new HeaderReader()
  #receiptHead = ''
  #headPopTimeMs = Number.NaN

  /** False for another command and for anything unusual, which the command codec then reads. */
  scan(frame: RawFrame): boolean {
    const header = this.#header
    if (!header.read(frame) || header.code !== RequestCode.ACK_MESSAGE || header.flag !== 0) {
      return false
    }
    const { buffer } = frame
    const { fields } = header
    let seen = 0
    this.liteTopic = ''
    for (let index = 0; index < fields.count; index += 1) {
      const field = NAMES.indexOf(buffer, fields.nameStart(index), fields.nameEnd(index))
      if (field > LITE_TOPIC) continue
      seen |= 1 << field
      if (field === QUEUE_ID) this.queueId = fields.int32(index)
      else if (field === OFFSET) this.offset = fields.integer(index)
      else if (fields.isPlain(index))
        this.#take(field, buffer, fields.start(index), fields.end(index))
      else return false
    }
    this.opaque = header.opaque
    const isComplete = (seen & REQUIRED) === REQUIRED
    return isComplete && !Number.isNaN(this.queueId + this.offset + this.popTimeMs)
  }

  #take(field: number, buffer: Buffer, start: number, end: number): void {
    if (field === GROUP) this.consumerGroup = textOf(buffer, start, end, this.consumerGroup)
    else if (field === TOPIC) this.topic = textOf(buffer, start, end, this.topic)
    else if (field === LITE_TOPIC) this.liteTopic = buffer.toString('latin1', start, end)
    else this.#takeReceipt(buffer, start, end)
  }

  /** The receipts of one pop and queue differ only in the offset at their end. */
  #takeReceipt(buffer: Buffer, start: number, end: number): void {
    let offsetAt = end
    while (offsetAt > start && isDigit(buffer[offsetAt - 1]!)) offsetAt -= 1
    const head = textOf(buffer, start, offsetAt, this.#receiptHead)
    if (head !== this.#receiptHead) {
      this.#receiptHead = head
      this.#headPopTimeMs = Number(RECEIPT_HEAD.exec(head)?.[1])
    }
    this.popTimeMs = offsetAt < end ? this.#headPopTimeMs : Number.NaN
  }
}

function isDigit(code: number): boolean {
  return code >= DIGIT_0 && code <= DIGIT_9
}

/** Names mostly repeat, and a string that was used before needs no new hash. */
function textOf(buffer: Buffer, start: number, end: number, previous: string): string {
  let isSame = previous.length === end - start
  for (let at = start; isSame && at < end; at += 1) {
    isSame = buffer[at] === previous.charCodeAt(at - start)
  }
  return isSame ? previous : buffer.toString('latin1', start, end)
}
