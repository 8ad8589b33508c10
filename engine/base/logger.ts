import { printableLine } from './printable.ts'
import { systemClock } from './real-timers.ts'

/** Receives the log lines of every layer. Never called once per message. */
export interface Logger {
  info(message: string): void
  warn(message: string): void
  error(message: string): void
  /**
   * Changes what is written from now on. A server calls it at its start and when its settings
   * `logLevel` or `logFormat` change. @default both settings have no effect
   */
  configure?(settings: LogSettings): void
}

/** From all lines to errors only. */
export const LOG_LEVELS = ['info', 'warn', 'error'] as const
export type LogLevel = (typeof LOG_LEVELS)[number]

export type LogFormat = 'text' | 'json'

export interface LogSettings {
  /** Lines of a lower level are left out. */
  readonly logLevel: LogLevel
  readonly logFormat: LogFormat
}

/** Logs nothing. The default in programs that embed Agena. */
export const silentLogger: Logger = Object.freeze({
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
})

/** What standard error gets, which all loggers of the process share. */
let settings: LogSettings = { logLevel: 'info', logFormat: 'text' }

/** Writes one line an event, with time and level, to standard error. */
export const stderrLogger: Logger = namedStderrLogger()

/**
 * Like {@link stderrLogger}, for one of several brokers that share a standard error: each line has
 * the broker's name.
 */
export function namedStderrLogger(broker?: string): Logger {
  return Object.freeze({
    info: (message: string) => writeLine('info', message, broker),
    warn: (message: string) => writeLine('warn', message, broker),
    error: (message: string) => writeLine('error', message, broker),
    configure: ({ logLevel, logFormat }: LogSettings) => {
      settings = { logLevel, logFormat }
    },
  })
}

/** Whether standard error gets JSON, so that nothing else may be written there. */
export function isLogJson(): boolean {
  return settings.logFormat === 'json'
}

/** Clients choose parts of many messages, such as their names. */
const MESSAGE_CHARACTERS_MAX = 16_384

function writeLine(level: LogLevel, text: string, broker: string | undefined): void {
  if (LOG_LEVELS.indexOf(level) < LOG_LEVELS.indexOf(settings.logLevel)) return
  const isLong = text.length > MESSAGE_CHARACTERS_MAX
  const message = isLong ? `${text.slice(0, MESSAGE_CHARACTERS_MAX)}…` : text
  const time = new Date(systemClock()).toISOString()
  const name = broker === undefined ? '' : `${broker}: `
  const line = isLogJson()
    ? JSON.stringify({ time, level, broker, message })
    : `${time} ${level.toUpperCase()} ${name}${message}`
  process.stderr.write(`${printableLine(line)}\n`)
}
