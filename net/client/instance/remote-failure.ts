/** Makes {@link ClientError}s of failed calls to servers, and tells their kinds apart. */

import { assert } from '../../../engine/base/assert.ts'
import { describeError } from '../../../engine/base/errors.ts'
import { isError } from '../../../engine/base/realms.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { RemotingError, type RemotingErrorCode } from '../../remoting/errors.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { ClientError, type ClientErrorCode } from '../message/client-error.ts'

/** `error` as a {@link ClientError}. Errors of a program's own making stay as they are. */
export function toClientError(error: unknown, peer: string): Error {
  if (error instanceof ClientError) return error
  if (error instanceof RemotingError) {
    const message = `call to ${peer} failed: ${describeError(error)}`
    return new ClientError(codeOf(error), message, { cause: error })
  }
  if (error instanceof ProtocolError) {
    const message = `the response of ${peer} cannot be read: ${error.message}`
    return new ClientError('CLIENT_RESPONSE_INVALID', message, { cause: error })
  }
  assert(isError(error), 'only errors are thrown')
  return error
}

/** Reads an answer with `read`. @throws {ClientError} `CLIENT_RESPONSE_INVALID` when that fails */
export function readAnswer<T>(peer: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw toClientError(error, peer)
  }
}

/** The error for a response with any code but SUCCESS. */
export function refusal(response: RemotingCommand, peer: string): ClientError {
  assert(response.code !== ResponseCode.SUCCESS, 'only failures are refusals')
  const remark = response.remark ?? 'without a remark'
  const message = `${peer} responded with code ${response.code}: ${remark}`
  return new ClientError('CLIENT_REQUEST_REFUSED', message, { responseCode: response.code })
}

/** Whether a server could not be reached, or the connection to it was lost. */
export function isUnreachable(error: unknown): boolean {
  if (!(error instanceof ClientError)) return false
  if (error.code === 'CLIENT_NAME_SERVER_UNREACHABLE') return true
  return hasRemotingCode(error, 'REMOTING_CONNECT_FAILED', 'REMOTING_CONNECTION_CLOSED')
}

/** Whether a request has certainly reached no broker. */
export function reachedNoBroker(error: ClientError): boolean {
  if (error.code === 'CLIENT_BROKER_NOT_FOUND') return true
  if (error.code === 'CLIENT_NAME_SERVER_UNREACHABLE') return true
  return hasRemotingCode(error, 'REMOTING_CONNECT_FAILED')
}

/** Whether a call failed because servers are away, perhaps only for the seconds of a restart. */
export function isServerAway(error: unknown): boolean {
  if (!(error instanceof ClientError)) return false
  return isUnreachable(error) || reachedNoBroker(error) || isServerAway(error.cause)
}

function hasRemotingCode({ cause }: ClientError, ...codes: RemotingErrorCode[]): boolean {
  return cause instanceof RemotingError && codes.includes(cause.code)
}

function codeOf(error: RemotingError): ClientErrorCode {
  switch (error.code) {
    case 'REMOTING_TIMEOUT':
      return 'CLIENT_TIMEOUT'
    case 'REMOTING_CLOSED':
      return 'CLIENT_CLOSED'
    case 'REMOTING_HEADER_INVALID':
      return 'CLIENT_MESSAGE_ILLEGAL'
    case 'REMOTING_OPTION_INVALID':
    case 'REMOTING_TLS_INVALID':
      return 'CLIENT_OPTION_INVALID'
    case 'REMOTING_ADDRESS_INVALID':
    case 'REMOTING_CONNECT_FAILED':
    case 'REMOTING_CONNECTION_CLOSED':
    case 'REMOTING_CONNECTION_IDLE':
    case 'REMOTING_FRAME_INVALID':
    case 'REMOTING_FRAME_TOO_LARGE':
    case 'REMOTING_FRAME_UNFINISHED':
    case 'REMOTING_LISTEN_FAILED':
    case 'REMOTING_OUTPUT_STALLED':
    case 'REMOTING_OVERLOADED':
    case 'REMOTING_TLS_UNSUPPORTED':
    case 'REMOTING_TLS_REQUIRED':
      return 'CLIENT_BROKER_UNREACHABLE'
  }
}
