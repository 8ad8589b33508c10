import { AgenaError } from '../../../engine/base/errors.ts'
import { ResponseCode } from '../../protocol/response-code.ts'

/** Codes of {@link BrokerOptionError}. */
export type BrokerOptionErrorCode =
  /**
   * A setting is malformed or out of range, or unknown where that is an error. Correct the one that
   * the message names.
   */
  | 'BROKER_OPTION_INVALID'
  /** A request may not change the setting. Change it in the file, and reload or restart. */
  | 'BROKER_OPTION_PROTECTED'
  /**
   * The changed settings cannot be written to the settings file or the store, so nothing has
   * changed. Make it and its folder writable, and repeat the change.
   */
  | 'BROKER_CHANGE_NOT_SAVED'
  /** The settings that are saved in the store are corrupt or invalid. Correct the named file. */
  | 'BROKER_SETTINGS_UNREADABLE'
  /**
   * The broker would be open beyond loopback, or lack a protection that its store had, but no
   * setting asks for that. Protect it, or set `accessControl=off`.
   */
  | 'BROKER_UNPROTECTED'

const RESPONSE_CODES: Readonly<Record<BrokerOptionErrorCode, ResponseCode>> = Object.freeze({
  BROKER_OPTION_INVALID: ResponseCode.INVALID_PARAMETER,
  BROKER_OPTION_PROTECTED: ResponseCode.NO_PERMISSION,
  BROKER_CHANGE_NOT_SAVED: ResponseCode.SYSTEM_ERROR,
  BROKER_UNPROTECTED: ResponseCode.INVALID_PARAMETER,
  BROKER_SETTINGS_UNREADABLE: ResponseCode.SYSTEM_ERROR,
})

/** A setting is invalid. The message names it, its place and its allowed values. */
export class BrokerOptionError extends AgenaError<BrokerOptionErrorCode> {
  override readonly name = 'BrokerOptionError'
  /** The response code for a request with this setting. */
  readonly responseCode: ResponseCode

  constructor(code: BrokerOptionErrorCode, message: string, options?: ErrorOptions) {
    super(code, message, options)
    this.responseCode = RESPONSE_CODES[code]
  }
}
