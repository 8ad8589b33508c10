import type { Logger } from '../../../engine/base/logger.ts'
import { printableLine } from '../../../engine/base/printable.ts'

const LINE_BREAKS = /\s*[\r\n]+\s*/g

/** The default logger: writes warnings and errors to the console, one line each. */
export const consoleLogger: Logger = Object.freeze({
  info: () => undefined,
  warn: (message: string) => console.warn(lineOf(message)),
  error: (message: string) => console.error(lineOf(message)),
})

/** Errors of applications may have several lines. */
function lineOf(message: string): string {
  return `agena: ${printableLine(message.trim().replaceAll(LINE_BREAKS, ' | '))}`
}
