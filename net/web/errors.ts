import { AgenaError } from '../../engine/base/errors.ts'

/** Codes of {@link WebError}. */
export type WebErrorCode =
  /**
   * The port of the console, metrics or probes cannot be opened. Choose a free port, and an address
   * of this machine.
   */
  | 'WEB_LISTEN_FAILED'
  /**
   * The thread of the servers ended, or cannot load its routes. Restart the server; if a file is
   * missing, install Agena again.
   */
  | 'WEB_THREAD_FAILED'
  /** The thread is closed or closing. Repeat the call on a running server. */
  | 'WEB_CLOSED'

/** A web server cannot start or go on. */
export class WebError extends AgenaError<WebErrorCode> {
  override readonly name = 'WebError'
}

/** The server's own codes of {@link HttpError}. Handlers add theirs. */
type HttpErrorCode =
  /** Nothing is served at this path. Check the URL and its port. */
  | 'WEB_NOT_FOUND'
  /** The path does not support this HTTP method. Use GET to read, and POST for actions. */
  | 'WEB_METHOD_NOT_ALLOWED'
  /** An action lacks the header `x-agena-action`. Send it with any value. */
  | 'WEB_ACTION_FOREIGN'
  /** The request names an unknown host. Allow it with `--host-name` or `--console-host-name`. */
  | 'WEB_HOST_FOREIGN'
  /** The path or the JSON body is malformed. Correct the request. */
  | 'WEB_REQUEST_INVALID'
  /** The body exceeds 1 MiB. Send a large message with `agena produce` instead. */
  | 'WEB_BODY_TOO_LARGE'
  /** The request failed unexpectedly. Look for the cause in the server's log. */
  | 'WEB_HANDLER_FAILED'

/** Thrown by a handler, this is the answer: its status, with code and message as JSON. */
export class HttpError extends AgenaError {
  override readonly name = 'HttpError'
  /** Of HTTP, for example 404. */
  readonly status: number

  constructor(
    status: number,
    code: HttpErrorCode | (string & {}),
    message: string,
    options?: ErrorOptions,
  ) {
    super(code, message, options)
    this.status = status
  }
}
