/**
 * The request of one pull (PULL_MESSAGE, 11), with the fields that the Java client's pull consumer
 * sends. The opaque has a fixed width. The queue offset has not, so there is a frame for each
 * number of digits.
 */
import { assert } from '../../../engine/base/assert.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { EXPRESSION_TYPE_TAG } from '../../protocol/heartbeat.ts'
import { PullMessageRequestHeader } from '../../protocol/pull-message.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { encodeFrame } from '../../remoting/command-codec.ts'
import { writeDigits } from '../../remoting/decimal.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { LoadSigner, SIGNATURE_MARK } from './load-signer.ts'
import { OPAQUE_DIGITS, OPAQUE_FIRST } from './opaque-slots.ts'

/** The filter of a pull. */
export interface PullFilter {
  readonly expression: string
  /** TAG or SQL92. */
  readonly expressionType: string
}

const EVERYTHING: PullFilter = { expression: '*', expressionType: EXPRESSION_TYPE_TAG }

/** The pulls from one queue. */
export interface PullShape {
  readonly topic: string
  readonly brokerName: string
  readonly queueId: number
  readonly consumerGroup: string
  /** Maximum number of messages in a response. */
  readonly messageCountMax: number
  /** Bits of `PULL_SYS_FLAG`. */
  readonly sysFlag: number
  /** Longest time that the broker waits for a message, in milliseconds. */
  readonly suspendMs: number
  /** @default every message */
  readonly filter?: PullFilter | undefined
}

interface PullFrame {
  readonly frame: Buffer
  readonly opaqueAt: number
  readonly queueOffsetAt: number
  /** Undefined for a load that is not signed. */
  readonly signed: SignedPull | undefined
}

interface SignedPull {
  /** The input of the signer, and the position of the offset in it. */
  readonly text: Buffer
  readonly queueOffsetAt: number
  /** In the frame. */
  readonly signatureAt: number
}

const PULL_BYTES_MAX = 256 * 1024
/** Stands for each digit of the offset. No name or filter has this character. */
const OFFSET_MARK = '\u007F'

/** The frames of one queue's pulls. A frame is valid until the next one of the same queue. */
export class PullTemplate {
  readonly #shape: PullShape
  readonly #signer = LoadSigner.given()
  /** By the number of digits of the queue offset. */
  readonly #frames: PullFrame[] = []

  constructor(shape: PullShape) {
    this.#shape = shape
  }

  frame(opaque: number, queueOffset: number): Buffer {
    const digitCount = String(queueOffset).length
    this.#frames[digitCount] ??= createPullFrame(this.#shape, digitCount, this.#signer)
    const { frame, opaqueAt, queueOffsetAt, signed } = this.#frames[digitCount]
    writeDigits(frame, opaqueAt, opaque, OPAQUE_DIGITS)
    writeDigits(frame, queueOffsetAt, queueOffset, digitCount)
    if (signed !== undefined) {
      writeDigits(signed.text, signed.queueOffsetAt, queueOffset, digitCount)
      this.#signer?.sign(signed.text, frame, signed.signatureAt)
    }
    return frame
  }
}

function createPullFrame(
  shape: PullShape,
  digitCount: number,
  signer: LoadSigner | undefined,
): PullFrame {
  const { expression, expressionType } = shape.filter ?? EVERYTHING
  const offsetMark = OFFSET_MARK.repeat(digitCount)
  const extFields = encodeHeaderFields(PullMessageRequestHeader, {
    consumerGroup: shape.consumerGroup,
    topic: shape.topic,
    queueId: shape.queueId,
    queueOffset: 0,
    maxMsgNums: shape.messageCountMax,
    sysFlag: shape.sysFlag,
    commitOffset: 0,
    suspendTimeoutMillis: shape.suspendMs,
    subscription: expression,
    subVersion: 0,
    expressionType,
    maxMsgBytes: PULL_BYTES_MAX,
    bname: shape.brokerName,
  }).set('queueOffset', offsetMark)
  signer?.prepare(extFields)
  const text = signer?.textOf(extFields)
  const request = createRequest(RequestCode.PULL_MESSAGE, { extFields })
  const frame = encodeFrame({ ...request, language: 'JAVA', opaque: OPAQUE_FIRST })
  return {
    frame,
    opaqueAt: placeBehind(frame, '"opaque":'),
    queueOffsetAt: placeBehind(frame, '"queueOffset":"'),
    signed: text && {
      text,
      queueOffsetAt: text.lastIndexOf(offsetMark),
      signatureAt: frame.lastIndexOf(SIGNATURE_MARK),
    },
  }
}

function placeBehind(frame: Buffer, text: string): number {
  const at = frame.lastIndexOf(text)
  assert(at !== -1, 'the field is there')
  return at + text.length
}
