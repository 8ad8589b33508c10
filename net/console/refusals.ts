/** Errors whose messages the page shows. */

import { describeError } from '../../engine/base/errors.ts'
import { ClientError } from '../client/admin/index.ts'
import { accessFailureIn } from '../protocol/access-failure.ts'
import { ResponseCode } from '../protocol/response-code.ts'
import { HttpError } from '../web/errors.ts'

/** An error in the user's input. */
export function invalid(message: string): HttpError {
  return new HttpError(400, 'CONSOLE_INPUT_INVALID', message)
}

export function notFound(message: string): HttpError {
  return new HttpError(404, 'CONSOLE_NOT_FOUND', message)
}

/** The answer to a failed request to the cluster, in the broker's words. */
export function toHttpError(error: unknown, user: string): unknown {
  if (!(error instanceof ClientError)) return error
  const message = describeError(error)
  if (error.responseCode === ResponseCode.NO_PERMISSION) {
    const isSignInUseful = user === '' && accessFailureIn(message) !== undefined
    // With 401, the page asks for a user.
    return new HttpError(isSignInUseful ? 401 : 403, 'CONSOLE_NOT_ALLOWED', message, {
      cause: error,
    })
  }
  if (error.code === 'CLIENT_MESSAGE_ILLEGAL') return invalid(message)
  const isMissing = error.code === 'CLIENT_TOPIC_NOT_FOUND'
  return new HttpError(isMissing ? 404 : 502, error.code, message, { cause: error })
}
