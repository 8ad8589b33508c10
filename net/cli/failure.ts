import process from 'node:process'
import { inspect } from 'node:util'
import { AgenaError, describeError, systemErrorCode } from '../../engine/base/errors.ts'
import { isLogJson, stderrLogger } from '../../engine/base/logger.ts'
import { printableLine } from '../../engine/base/printable.ts'
import { tlsAdvice } from './given-tls.ts'

/** Remedies by the system's message: of a shard's failure, only the text reaches this process. */
const LISTEN_ADVICE = Object.entries({
  'listen EADDRINUSE':
    'if Agena is already running, use it or stop it; otherwise choose another port (see --help)',
  'listen EADDRNOTAVAIL': 'choose an address of this machine, or 0.0.0.0 for all',
  'listen EACCES': 'this user may not open the port, so choose another one above 1023',
})

/**
 * Prints the error of a command on standard error in one line; with AGENA_DEBUG=1 its stack too.
 */
export function reportFailure(error: unknown): void {
  if (isLogJson()) stderrLogger.error(failureLine(error))
  else process.stderr.write(`agena: ${failureLine(error)}\n`)
  if (process.env['AGENA_DEBUG'] === '1') process.stderr.write(`${inspect(error)}\n`)
}

/** The error message, with its code for scripts and for the documentation. */
export function failureLine(error: unknown): string {
  const text = printableLine(describeError(error).replace(/\s*\n\s*/g, ' '))
  if (error instanceof AgenaError) {
    const advice =
      error.code === 'CLIENT_NAME_SERVER_UNREACHABLE'
        ? tlsAdvice(error)
        : LISTEN_ADVICE.find(([cause]) => text.includes(cause))?.[1]
    return `${text}${advice === undefined ? '' : `; ${advice}`} (${error.code})`
  }
  // The message of a system error contains its code.
  if (systemErrorCode(error) !== undefined) return text
  return `internal error: ${text} (AGENA_DEBUG=1 shows where)`
}
