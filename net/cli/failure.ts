import process from 'node:process'
import { inspect } from 'node:util'
import { AgenaError, describeError, systemErrorCode } from '../../engine/base/errors.ts'
import { isLogJson, stderrLogger } from '../../engine/base/logger.ts'
import { printableLine } from '../../engine/base/printable.ts'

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
  if (error instanceof AgenaError) return `${text} (${error.code})`
  // The message of a system error contains its code.
  if (systemErrorCode(error) !== undefined) return text
  return `internal error: ${text} (AGENA_DEBUG=1 shows where)`
}
