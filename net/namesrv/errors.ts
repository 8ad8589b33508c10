import { AgenaError } from '../../engine/base/errors.ts'
import { ResponseCode } from '../protocol/response-code.ts'

/** Codes of {@link NameServerError}. */
export type NameServerErrorCode =
  /**
   * A setting is unknown, malformed, or cannot change while the server runs. Correct it in the
   * file, and restart the server.
   */
  | 'NAMESRV_OPTION_INVALID'
  /** No request may change this setting. Change it in the file, and restart the server. */
  | 'NAMESRV_OPTION_PROTECTED'
  /**
   * The name server would be open to anyone, but no setting asks for that. Protect it, or set
   * `accessControl=off`.
   */
  | 'NAMESRV_UNPROTECTED'
  /** The file of the KV configs cannot be read, or is invalid. Correct or restore it. */
  | 'NAMESRV_KV_CONFIG_UNREADABLE'
  /**
   * A change could not be written to its file, and was not made. Make the file and its folder
   * writable, and repeat the change.
   */
  | 'NAMESRV_CHANGE_NOT_SAVED'
  /**
   * A broker sent no heartbeat for its timeout. Check that broker and the network; it registers
   * again by itself.
   */
  | 'NAMESRV_BROKER_EXPIRED'

/** The response codes of requests that fail with these errors. */
const RESPONSE_CODES: Readonly<Record<NameServerErrorCode, ResponseCode>> = Object.freeze({
  NAMESRV_OPTION_INVALID: ResponseCode.INVALID_PARAMETER,
  NAMESRV_OPTION_PROTECTED: ResponseCode.NO_PERMISSION,
  NAMESRV_UNPROTECTED: ResponseCode.INVALID_PARAMETER,
  NAMESRV_KV_CONFIG_UNREADABLE: ResponseCode.SYSTEM_ERROR,
  NAMESRV_CHANGE_NOT_SAVED: ResponseCode.SYSTEM_ERROR,
  NAMESRV_BROKER_EXPIRED: ResponseCode.SYSTEM_ERROR,
})

/** A failure of the name server. */
export class NameServerError extends AgenaError<NameServerErrorCode> {
  override readonly name = 'NameServerError'
  readonly responseCode: ResponseCode

  constructor(code: NameServerErrorCode, message: string, options?: ErrorOptions) {
    super(code, message, options)
    this.responseCode = RESPONSE_CODES[code]
  }
}
