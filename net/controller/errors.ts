import { AgenaError } from '../../engine/base/errors.ts'
import { ResponseCode } from '../protocol/response-code.ts'

/** Codes of {@link ControllerError}. */
export type ControllerErrorCode =
  /** No member of etcd responds in time. Check its addresses, and that most of its members run. */
  | 'CONTROLLER_STORE_UNAVAILABLE'
  /**
   * etcd rejects the credentials, the user lacks a permission, or etcd's quota is used up. Correct
   * the user or its role, or compact etcd.
   */
  | 'CONTROLLER_STORE_REJECTED'
  /** Other controllers changed the same group again and again. Repeat the request. */
  | 'CONTROLLER_BUSY'

/**
 * A failure of the controller. A change that was asked for may have been made or not, so the
 * response code is none of those that refuse one.
 */
export class ControllerError extends AgenaError<ControllerErrorCode> {
  override readonly name = 'ControllerError'
  readonly responseCode = ResponseCode.SYSTEM_ERROR
}
