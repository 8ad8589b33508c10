/** The requests of a load that pops, with the fields that the Java client sends. */
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { EXPRESSION_TYPE_TAG } from '../../protocol/heartbeat.ts'
import { type ExtraInfo, encodeExtraInfo } from '../../protocol/pop/extra-info.ts'
import {
  AckMessageRequestHeader,
  ALL_QUEUES,
  INIT_MODE,
  PopMessageRequestHeader,
} from '../../protocol/pop/pop-headers.ts'
import { storedTopicOf } from '../../protocol/pop/retry-topics.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { encodeFrame } from '../../remoting/command-codec.ts'
import { digitCountOf, writeDigits } from '../../remoting/decimal.ts'
import { HEADER_AT } from '../../remoting/frame-format.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { inJavaFieldOrder } from './java-map-order.ts'
import type { LaneOutput } from './lane-output.ts'
import { LoadSigner, SIGNATURE_MARK, SIGNED_VALUES_AT } from './load-signer.ts'
import { OPAQUE_DIGITS, OPAQUE_FIRST } from './opaque-slots.ts'

/** The pops of a group from one topic of a broker. */
export interface PopShape {
  readonly group: string
  readonly topic: string
  readonly brokerName: string
  readonly messageCountMax: number
}

/** A frame in which a queue offset with a fixed number of digits can be replaced. */
interface Template {
  readonly frame: Buffer
  readonly opaqueAt: number
  readonly offsetAts: readonly number[]
  /** The input of the signer; undefined for a load that is not signed. */
  readonly text: Buffer | undefined
  readonly textOffsetAts: readonly number[]
  readonly signatureAt: number
}

/** That of Java's push consumer, in milliseconds. */
const INVISIBLE_MS = 60_000
/** Stands for each digit of the offset. No name has this character. */
const OFFSET_MARK = '\u007F'
const OPAQUE_NAME = '"opaque":'

/** Adds pops and single acknowledgements to the output of a connection. */
export class PopFrames {
  readonly #output: LaneOutput
  readonly #signer = LoadSigner.given()

  constructor(output: LaneOutput) {
    this.#output = output
  }

  addPop({ brokerName, group, messageCountMax, topic }: PopShape, opaque: number): void {
    const fields = encodeHeaderFields(PopMessageRequestHeader, {
      consumerGroup: group,
      topic,
      queueId: ALL_QUEUES,
      bname: brokerName,
      pollTime: 0,
      bornTime: 0,
      expType: EXPRESSION_TYPE_TAG,
      exp: '*',
      order: false,
      maxMsgNums: messageCountMax,
      invisibleTime: INVISIBLE_MS,
      initMode: INIT_MODE.FIRST,
    })
    this.#add(this.#templateOf(RequestCode.POP_MESSAGE, fields, ''), opaque, 0, 0)
  }

  /** Adds one request for each offset, with opaques from `firstOpaque` on. */
  addAcks(
    shape: PopShape,
    info: Omit<ExtraInfo, 'queueOffset'>,
    queueOffsets: readonly number[],
    firstOpaque: number,
  ): void {
    const templates: Template[] = []
    for (const [index, queueOffset] of queueOffsets.entries()) {
      const digitCount = digitCountOf(queueOffset)
      templates[digitCount] ??= this.#ackTemplateOf(shape, info, OFFSET_MARK.repeat(digitCount))
      this.#add(templates[digitCount], firstOpaque + index, queueOffset, digitCount)
    }
  }

  #ackTemplateOf(shape: PopShape, info: Omit<ExtraInfo, 'queueOffset'>, mark: string): Template {
    const { brokerName, group, topic } = shape
    const fields = encodeHeaderFields(AckMessageRequestHeader, {
      consumerGroup: group,
      topic: storedTopicOf(topic, group, info.retryKind),
      queueId: info.queueId,
      bname: brokerName,
      extraInfo: encodeExtraInfo({ queueOffset: 0, ...info }).replace(/0$/, mark),
      offset: 0,
    })
    return this.#templateOf(RequestCode.ACK_MESSAGE, fields.set('offset', mark), mark)
  }

  #templateOf(code: number, fields: Map<string, string>, mark: string): Template {
    this.#signer?.prepare(fields)
    const text = this.#signer?.textOf(fields)
    const request = createRequest(code, { extFields: inJavaFieldOrder(fields) })
    const frame = encodeFrame({ ...request, language: 'JAVA', opaque: OPAQUE_FIRST })
    return {
      frame,
      opaqueAt: frame.lastIndexOf(OPAQUE_NAME) + OPAQUE_NAME.length,
      offsetAts: placesOf(mark, frame, HEADER_AT),
      text,
      textOffsetAts: text === undefined ? [] : placesOf(mark, text, SIGNED_VALUES_AT),
      signatureAt: text === undefined ? 0 : frame.lastIndexOf(SIGNATURE_MARK),
    }
  }

  #add(template: Template, opaque: number, queueOffset: number, digitCount: number): void {
    const { frame, offsetAts, opaqueAt, signatureAt, text, textOffsetAts } = template
    const start = this.#output.reserve(frame.length)
    const target = this.#output.buffer
    target.set(frame, start)
    writeDigits(target, start + opaqueAt, opaque, OPAQUE_DIGITS)
    for (const at of offsetAts) writeDigits(target, start + at, queueOffset, digitCount)
    if (text === undefined) return
    for (const at of textOffsetAts) writeDigits(text, at, queueOffset, digitCount)
    this.#signer?.sign(text, target, start + signatureAt)
  }
}

/** An acknowledgement has its offset twice: as a field, and at the end of `extraInfo`. */
function placesOf(mark: string, bytes: Buffer, start: number): readonly number[] {
  return mark === '' ? [] : [bytes.indexOf(mark, start), bytes.lastIndexOf(mark)]
}
