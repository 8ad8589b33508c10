import { AgenaError } from '../../engine/base/errors.ts'
import { ResponseCode } from './response-code.ts'

/** Codes of {@link ProtocolError}. */
export type ProtocolErrorCode =
  /**
   * A required field of a command's header or body is missing. Check the version of the peer that
   * sent it.
   */
  | 'PROTOCOL_FIELD_MISSING'
  /**
   * A field of a command's header or body has a value of the wrong kind or range. Correct the value
   * in the sender.
   */
  | 'PROTOCOL_FIELD_INVALID'
  /** A body is not in the format of its command. Check the version of the peer that sent it. */
  | 'PROTOCOL_BODY_INVALID'

/** A command with invalid header fields or an invalid body. */
export class ProtocolError extends AgenaError<ProtocolErrorCode> {
  override readonly name = 'ProtocolError'
  /** The response code of such a request, as in Java. */
  readonly responseCode = ResponseCode.SYSTEM_ERROR
  /** Name of the header field, or path in the body. */
  readonly field: string

  constructor(code: ProtocolErrorCode, field: string, message: string, options?: ErrorOptions) {
    super(code, message, options)
    this.field = field
  }
}

export function fieldMissing(field: string): ProtocolError {
  return new ProtocolError('PROTOCOL_FIELD_MISSING', field, `the field <${field}> is missing`)
}

export function fieldInvalid(field: string, why: string): ProtocolError {
  return new ProtocolError('PROTOCOL_FIELD_INVALID', field, `the field <${field}> ${why}`)
}
