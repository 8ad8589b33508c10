/**
 * A request whose frame is built once. Marks stand in the places of the values that change, and
 * each request copies the frame and stamps these bytes:
 *
 *   …"queueOffset":"~~~~~~"…"Signature":"????????????????????????????"…"opaque":1000005,…
 *
 * A value without a fixed width needs a template for each of its widths.
 */
import { encodeFrame } from '../../remoting/command-codec.ts'
import { digitCountOf, writeDigits } from '../../remoting/decimal.ts'
import { FRAME_PREFIX_BYTES } from '../../remoting/frame-format.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { inJavaFieldOrder } from './java-map-order.ts'
import type { LoadOutput } from './load-output.ts'
import { type LoadSigner, SIGNATURE_MARK, SIGNED_VALUES_AT } from './load-signer.ts'
import { OPAQUE_DIGITS, OPAQUE_FIRST } from './opaque-slots.ts'

export interface MarkedRequest {
  readonly code: number
  readonly fields: Map<string, string>
  /** The marks that the fields may have. The index of a mark is the number of its stamp. */
  readonly marks: readonly string[]
  readonly body?: Buffer
  /** A body may hold any bytes, so it is not searched for marks. */
  readonly bodyPlaces?: readonly Place[]
  readonly flag?: number
  /** Whether the fields stay in their order. @default they get that of a Java `HashMap` */
  readonly isOrdered?: boolean
}

/** The place of a value that changes. */
export interface Place {
  readonly stamp: number
  readonly at: number
  readonly bytes: number
}

/** Writes the values that change. */
export interface Stamper {
  stamp(stamp: number, target: Buffer, at: number, bytes: number): void
}

/** A character for marks of any width: no name or filter has it. */
export const DIGIT_MARK = '\u007F'
const NO_BODY = Buffer.alloc(0)

export class FrameTemplate {
  readonly frame: Buffer
  readonly #opaqueAt: number
  readonly #places: readonly Place[]
  readonly #signer: LoadSigner | undefined
  /** The input of the signer, and the position of each of `#places` in it. */
  readonly #text: Buffer = NO_BODY
  readonly #textAts: readonly number[] = []
  readonly #signatureAt: number = 0

  constructor(request: MarkedRequest, signer: LoadSigner | undefined) {
    const { code, fields, marks, body = NO_BODY, bodyPlaces = [], flag = 0 } = request
    signer?.prepare(fields)
    const extFields = request.isOrdered === true ? fields : inJavaFieldOrder(fields)
    const command = createRequest(code, { extFields, body })
    const frame = encodeFrame({ ...command, flag, language: 'JAVA', opaque: OPAQUE_FIRST })
    const placesIn = (bytes: Buffer, start: number): Place[] => {
      const bodyAt = bytes.length - body.length
      const inBody = bodyPlaces.map((place) => ({ ...place, at: bodyAt + place.at }))
      return [...findMarks(marks, bytes, start, bodyAt), ...inBody]
    }
    this.frame = frame
    this.#opaqueAt = frame.lastIndexOf(String(OPAQUE_FIRST), -body.length - OPAQUE_DIGITS)
    this.#places = placesIn(frame, FRAME_PREFIX_BYTES)
    this.#signer = signer
    if (signer === undefined) return
    this.#text = Buffer.concat([signer.textOf(extFields), body])
    this.#textAts = placesIn(this.#text, SIGNED_VALUES_AT).map(({ at }) => at)
    this.#signatureAt = frame.lastIndexOf(SIGNATURE_MARK, this.#opaqueAt)
  }

  /** Adds a request to `output`. */
  write(output: LoadOutput, opaque: number, stamper: Stamper): void {
    const start = output.reserve(this.frame.length)
    const target = output.buffer
    target.set(this.frame, start)
    writeDigits(target, start + this.#opaqueAt, opaque, OPAQUE_DIGITS)
    for (const { stamp, at, bytes } of this.#places) stamper.stamp(stamp, target, start + at, bytes)
    if (this.#signer !== undefined) this.#sign(this.#signer, target, start)
  }

  #sign(signer: LoadSigner, target: Buffer, start: number): void {
    const text = this.#text
    for (let index = 0; index < this.#places.length; index++) {
      const { at, bytes } = this.#places[index]!
      copyFew(target, start + at, text, this.#textAts[index]!, bytes)
    }
    signer.sign(text, target, start + this.#signatureAt)
  }
}

type RequestOf = (offsetMark: string) => Omit<MarkedRequest, 'marks'>

/** Requests that differ only in a queue offset. */
export class OffsetFrames implements Stamper {
  readonly #requestOf: RequestOf
  readonly #signer: LoadSigner | undefined
  /** By the number of digits of the offset. */
  readonly #templates: FrameTemplate[] = []
  #offset = 0

  constructor(signer: LoadSigner | undefined, requestOf: RequestOf) {
    this.#signer = signer
    this.#requestOf = requestOf
  }

  write(output: LoadOutput, opaque: number, offset: number): void {
    const digitCount = digitCountOf(offset)
    if (this.#templates[digitCount] === undefined) {
      const mark = DIGIT_MARK.repeat(digitCount)
      const request = { ...this.#requestOf(mark), marks: [mark] }
      this.#templates[digitCount] = new FrameTemplate(request, this.#signer)
    }
    this.#offset = offset
    this.#templates[digitCount].write(output, opaque, this)
  }

  stamp(_stamp: number, target: Buffer, at: number, bytes: number): void {
    writeDigits(target, at, this.#offset, bytes)
  }
}

/** The places of `marks` at `start..end`, by their stamp and then by their position. */
export function findMarks(
  marks: readonly string[],
  bytes: Buffer,
  start: number,
  end: number,
): Place[] {
  const text = bytes.toString('latin1', start, end)
  const places: Place[] = []
  for (const [stamp, mark] of marks.entries()) {
    if (mark === '') continue
    for (let at = text.indexOf(mark); at !== -1; at = text.indexOf(mark, at + mark.length)) {
      places.push({ stamp, at: start + at, bytes: mark.length })
    }
  }
  return places
}

/** For so few bytes, a loop is faster than `Buffer.copy`. */
export function copyFew(from: Buffer, start: number, to: Buffer, at: number, bytes: number): void {
  for (let index = 0; index < bytes; index++) to[at + index] = from[start + index]!
}
