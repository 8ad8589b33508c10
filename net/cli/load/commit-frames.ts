/**
 * Commits the messages of a load that sends in transactions. A commit is one-way, as that of the
 * Java client, and says where the broker has stored the half message:
 *
 *   response: …"msgId":"7F0000012A9F000000000001C8F2","queueId":"3","queueOffset":"117",…
 *                                   ~~~~~~~~~~~~~~~~                               ~~~
 *   commit:   …"commitLogOffset":"116978",…"tranStateTableOffset":"117",…
 *
 * These numbers have no fixed width, so a commit is put together from pieces.
 */
import { TRANSACTION_COMMIT_TYPE } from '../../../engine/format/sys-flag.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { digitCountOf, writeDecimal, writeDigits } from '../../remoting/decimal.ts'
import {
  FRAME_PREFIX_BYTES,
  SERIALIZE_TYPE_JSON,
  writeFrameWords,
} from '../../remoting/frame-format.ts'
import { encodeHeaderJson } from '../../remoting/header-json.ts'
import { createRequest, FLAG_ONEWAY } from '../../remoting/remoting-command.ts'
import { LoadError } from './errors.ts'
import { inJavaFieldOrder } from './java-map-order.ts'
import type { LaneOutput } from './lane-output.ts'
import { type LoadSigner, SIGNATURE_MARK, SIGNED_VALUES_AT } from './load-signer.ts'
import { OPAQUE_DIGITS, OPAQUE_FIRST } from './opaque-slots.ts'
import { ResponseField } from './response-field.ts'
import type { TopicNames } from './topic-names.ts'

export interface CommitShape {
  readonly brokerName: string
  readonly topics: TopicNames
  readonly signer?: LoadSigner | undefined
}

/** Bytes that are the same in all commits of one group and topic, and the mark after them. */
interface Piece {
  readonly bytes: Buffer
  readonly mark: number
}

interface CommitTemplate {
  readonly header: readonly Piece[]
  /** The input of the signer; empty for a load that is not signed. */
  readonly signed: readonly Piece[]
  /** Size of the header without the values of the marks. */
  readonly fixedBytes: number
  /** Counted from the end of the header. */
  readonly opaqueFromEnd: number
}

/** Characters that stand for the values of a commit. No name has them. */
const MARKS = { physicalOffset: '\uE000', queueOffset: '\uE001', id: '\uE002', signature: '\uE003' }
const PHYSICAL_OFFSET = MARKS.physicalOffset.charCodeAt(0)
const QUEUE_OFFSET = MARKS.queueOffset.charCodeAt(0)
const ID = MARKS.id.charCodeAt(0)
const SIGNATURE = MARKS.signature.charCodeAt(0)
const ANY_MARK = new RegExp(`([${Object.values(MARKS).join('')}])`)
/** As `msgId` and as `transactionId`. */
const ID_COUNT = 2
const OFFSET_HEX_DIGITS = 16
const HEX_VALUES = Uint8Array.from({ length: 0x80 }, (_, code) => {
  return Number.parseInt(String.fromCharCode(code), 16)
})

/** Builds the commits for one broker. */
export class CommitFrames {
  readonly #shape: CommitShape
  /** By producer group and number of the topic. */
  readonly #templates = new Map<string, CommitTemplate[]>()
  readonly #offsetId = new ResponseField('msgId')
  readonly #queueOffset = new ResponseField('queueOffset')
  readonly #id = new ResponseField('transactionId')
  #signedText = Buffer.alloc(0)
  #physicalOffset = 0
  #signatureAt = 0
  #count = 0

  constructor(shape: CommitShape) {
    this.#shape = shape
  }

  /**
   * Adds the commit of a message to `output`. Its send got the response header at `start..end`.
   * @throws {LoadError} `LOAD_REFUSED` when the response does not say where the message is
   */
  write(
    output: LaneOutput,
    producerGroup: string,
    topicIndex: number,
    response: Buffer,
    start: number,
    end: number,
  ): void {
    const valueBytes = this.#read(response, start, end)
    const { header, signed, fixedBytes, opaqueFromEnd } = this.#templateOf(
      producerGroup,
      topicIndex,
    )
    const frameBytes = FRAME_PREFIX_BYTES + fixedBytes + valueBytes
    const frameAt = output.reserve(frameBytes)
    const target = output.buffer
    const headerEnd = this.#join(header, response, target, frameAt + FRAME_PREFIX_BYTES)
    writeFrameWords(target, frameAt, SERIALIZE_TYPE_JSON, headerEnd, 0)
    this.#count = (this.#count + 1) % OPAQUE_FIRST
    writeDigits(target, headerEnd - opaqueFromEnd, OPAQUE_FIRST + this.#count, OPAQUE_DIGITS)
    if (signed.length === 0) return
    // The names of the fields, which are not signed, are longer than the block of the key.
    if (this.#signedText.length < frameBytes) this.#signedText = Buffer.alloc(frameBytes)
    const signedEnd = this.#join(signed, response, this.#signedText, 0)
    this.#shape.signer?.sign(this.#signedText.subarray(0, signedEnd), target, this.#signatureAt)
  }

  /** Finds the values of a commit in a response; returns their size. */
  #read(response: Buffer, start: number, end: number): number {
    const offsetId = this.#offsetId
    const queueOffset = this.#queueOffset
    const id = this.#id
    const isComplete =
      offsetId.find(response, start, end) &&
      queueOffset.find(response, start, end) &&
      id.find(response, start, end)
    if (!isComplete) {
      const header = response.toString('utf8', start, end)
      throw new LoadError('LOAD_REFUSED', `a response does not locate its half message: ${header}`)
    }
    let offset = 0
    for (let at = offsetId.end - OFFSET_HEX_DIGITS; at < offsetId.end; at++) {
      offset = offset * 16 + HEX_VALUES[response[at]!]!
    }
    this.#physicalOffset = offset
    return (
      digitCountOf(offset) + queueOffset.end - queueOffset.start + ID_COUNT * (id.end - id.start)
    )
  }

  /** Writes the pieces with the values between them; returns the position after them. */
  #join(pieces: readonly Piece[], response: Buffer, target: Buffer, start: number): number {
    let at = start
    for (const { bytes, mark } of pieces) {
      target.set(bytes, at)
      at += bytes.length
      if (mark === PHYSICAL_OFFSET) at = writeDecimal(target, at, this.#physicalOffset)
      else if (mark === QUEUE_OFFSET) at = copyValue(this.#queueOffset, response, target, at)
      else if (mark === ID) at = copyValue(this.#id, response, target, at)
      else if (mark === SIGNATURE) this.#signatureAt = at - SIGNATURE_MARK.length
    }
    return at
  }

  #templateOf(producerGroup: string, topicIndex: number): CommitTemplate {
    let ofGroup = this.#templates.get(producerGroup)
    if (ofGroup === undefined) {
      ofGroup = Array(this.#shape.topics.count)
      this.#templates.set(producerGroup, ofGroup)
    }
    ofGroup[topicIndex] ??= this.#createTemplate(producerGroup, this.#shape.topics.at(topicIndex))
    return ofGroup[topicIndex]
  }

  /** With the fields of `EndTransactionRequestHeader`. */
  #createTemplate(producerGroup: string, topic: string): CommitTemplate {
    const { brokerName, signer } = this.#shape
    const fields = new Map([
      ['topic', topic],
      ['producerGroup', producerGroup],
      ['tranStateTableOffset', MARKS.queueOffset],
      ['commitLogOffset', MARKS.physicalOffset],
      ['commitOrRollback', String(TRANSACTION_COMMIT_TYPE)],
      ['fromTransactionCheck', 'false'],
      ['msgId', MARKS.id],
      ['transactionId', MARKS.id],
      ['bname', brokerName],
    ])
    signer?.prepare(fields)
    const request = createRequest(RequestCode.END_TRANSACTION, {
      extFields: inJavaFieldOrder(fields),
    })
    const text = encodeHeaderJson({
      ...request,
      flag: FLAG_ONEWAY,
      language: 'JAVA',
      opaque: OPAQUE_FIRST,
    }).toString()
    const header = piecesOf(text.replace(SIGNATURE_MARK, SIGNATURE_MARK + MARKS.signature))
    const signed = signer?.textOf(fields)
    return {
      header,
      signed:
        signed === undefined
          ? []
          : [
              { bytes: signed.subarray(0, SIGNED_VALUES_AT), mark: 0 },
              ...piecesOf(signed.toString('utf8', SIGNED_VALUES_AT)),
            ],
      fixedBytes: header.reduce((sum, { bytes }) => sum + bytes.length, 0),
      opaqueFromEnd: text.length - text.lastIndexOf(String(OPAQUE_FIRST)),
    }
  }
}

function piecesOf(text: string): Piece[] {
  const parts = text.split(ANY_MARK)
  return parts.flatMap((part, index) => {
    return index % 2 === 1
      ? []
      : { bytes: Buffer.from(part), mark: parts[index + 1]?.charCodeAt(0) ?? 0 }
  })
}

function copyValue(field: ResponseField, response: Buffer, target: Buffer, start: number): number {
  let at = start
  for (let from = field.start; from < field.end; from++) target[at++] = response[from]!
  return at
}
