/** Errors whose messages the page shows. */

import { describeError } from '../../engine/base/errors.ts'
import { ClientError } from '../client/admin/index.ts'
import { accessFailureIn } from '../protocol/access-failure.ts'
import { ResponseCode } from '../protocol/response-code.ts'
import { HttpError } from '../web/errors.ts'
import { inLanguage } from './request-language.ts'
import { language, type Text, t, type Values } from './text/translate.ts'

type RefusalErrorCode =
  /** A field of the request is invalid. Correct it as the message says. */
  | 'CONSOLE_INPUT_INVALID'
  /** The topic, group or message does not exist, or no longer. Check its name or id. */
  | 'CONSOLE_NOT_FOUND'
  /** The name of a new topic or user is taken. Choose another, or change the existing one. */
  | 'CONSOLE_ALREADY_EXISTS'
  /** No master provides the data. The console's overview names the outage. */
  | 'CONSOLE_UNAVAILABLE'
  /** The console is read-only. Use `agena admin`, or start a console without `--read-only`. */
  | 'CONSOLE_READ_ONLY'
  /** A broker denied the request. Sign in as a user who has the permission. */
  | 'CONSOLE_NOT_ALLOWED'

/** An error in the console's own words. Its message is English, as the log is. */
class Refusal extends HttpError {
  readonly translate: () => string

  constructor(status: number, code: RefusalErrorCode, translate: () => string) {
    super(status, code, inLanguage('en', translate))
    this.translate = translate
  }
}

/** An error in the user's input. */
export function invalid<T extends Text>(text: T, ...values: Values<T>): HttpError {
  return new Refusal(400, 'CONSOLE_INPUT_INVALID', () => t(text, ...values))
}

export function notFound<T extends Text>(text: T, ...values: Values<T>): HttpError {
  return new Refusal(404, 'CONSOLE_NOT_FOUND', () => t(text, ...values))
}

export function alreadyExists<T extends Text>(text: T, ...values: Values<T>): HttpError {
  return new Refusal(409, 'CONSOLE_ALREADY_EXISTS', () => t(text, ...values))
}

export function unavailable<T extends Text>(text: T, ...values: Values<T>): HttpError {
  return new Refusal(503, 'CONSOLE_UNAVAILABLE', () => t(text, ...values))
}

export function readOnly(): HttpError {
  return new Refusal(403, 'CONSOLE_READ_ONLY', () => t('This console is read-only.'))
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
  if (error.code === 'CLIENT_MESSAGE_ILLEGAL') {
    return new HttpError(400, 'CONSOLE_INPUT_INVALID', message, { cause: error })
  }
  const isMissing = error.code === 'CLIENT_TOPIC_NOT_FOUND'
  return new HttpError(isMissing ? 404 : 502, error.code, message, { cause: error })
}

/** An error in the language of the request. A broker's English words follow a summary. */
export function failureText(error: unknown): string {
  if (error instanceof Refusal) return error.translate()
  const isAnswer = error instanceof HttpError
  const words = isAnswer ? error.message : describeError(error)
  if (language() === 'en') return words
  return t('{summary}: {words}', { summary: summaryOf(isAnswer ? error.cause : error), words })
}

function summaryOf(error: unknown): string {
  if (!(error instanceof ClientError)) return t('The request failed')
  if (error.responseCode === ResponseCode.NO_PERMISSION) return t('Access denied')
  if (error.code === 'CLIENT_TOPIC_NOT_FOUND') return t('The topic does not exist')
  if (error.code === 'CLIENT_MESSAGE_ILLEGAL') return t('The message is invalid')
  return t(error.responseCode === undefined ? 'The request failed' : 'The server rejected it')
}
