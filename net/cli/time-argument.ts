/** Parses times that people type. */
import { systemClock } from '../../engine/base/real-timers.ts'
import { MS_PER_UNIT } from '../../engine/base/written-units.ts'

const AGO = /^-?((?:\d+(?:\.\d+)?(?:ms|[smhdw]))+)(?: ago)?$/
const PART = /([\d.]+)(ms|[smhdw])/g
const EPOCH = /^\d+$/
/** A number of this length is in seconds since 1970, a longer one in milliseconds. */
const SECONDS_DIGITS = [9, 10]
const CLOCK = /(\d{1,2}):(\d\d)(?::(\d\d)(?:[.,:](\d{1,9}))?)?/
const ZONE = /\s*(Z|UTC|[+-]\d\d(?::?\d\d)?)/
/** ISO 8601, also with a blank between date and time, or `#` as in `mqadmin`. */
const DATE = new RegExp(
  `^(\\d{4})[-/](\\d{1,2})[-/](\\d{1,2})(?:[T #]${CLOCK.source}(?:${ZONE.source})?)?$`,
  'i',
)
const TODAY = new RegExp(`^${CLOCK.source}$`)
/** With a month's name, as `date` prints it, day and month cannot be confused. */
const NAMED_MONTH = /\b(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)/i

/** Examples of times for {@link timeOf}, for error messages. */
export const TIME_EXAMPLES = '-1h, 12:30, 2026-01-31 or 2026-01-31T12:00Z'

/** Examples of times for {@link comingTimeOf}, for error messages. */
export const COMING_TIME_EXAMPLES = '12:30, 2026-01-31 or 2026-01-31T12:00Z'

/**
 * Does the same as {@link timeOf} for a time in the future: a time of day is the next one, and
 * durations are invalid.
 */
export function comingTimeOf(text: string, nowMs: number = systemClock()): number | undefined {
  const given = text.trim()
  if (AGO.test(given)) return undefined
  const timeMs = timeOf(given, nowMs)
  if (timeMs === undefined || !TODAY.test(given)) return timeMs
  return new Date(timeMs).setDate(new Date(timeMs).getDate() + 1)
}

/**
 * The time in `text`, in ms since 1970; undefined for an invalid one. Without a zone it is local. A
 * time of day is the last one in the past, and a duration counts back from now.
 */
export function timeOf(text: string, nowMs: number = systemClock()): number | undefined {
  const given = text.trim()
  if (EPOCH.test(given)) return Number(given) * (SECONDS_DIGITS.includes(given.length) ? 1000 : 1)
  const ago = AGO.exec(given)?.[1]
  if (ago !== undefined) return nowMs - durationOf(ago)
  const date = DATE.exec(given)
  const clock = TODAY.exec(given)
  try {
    if (date !== null) return dateOf(date)
    if (clock !== null) return lastTimeOfDay(clock, nowMs)
  } catch (error) {
    if (error instanceof RangeError) return undefined
    throw error
  }
  const parsed = NAMED_MONTH.test(given) ? Date.parse(given) : Number.NaN
  return Number.isNaN(parsed) ? undefined : parsed
}

function durationOf(text: string): number {
  let sumMs = 0
  for (const [, count, unit] of text.matchAll(PART)) sumMs += Number(count) * MS_PER_UNIT[unit!]!
  return sumMs
}

function lastTimeOfDay([, ...clock]: RegExpExecArray, nowMs: number): number {
  const { hour, minute, second, millisecond } = clockOf(clock)
  const today = new Date(nowMs).setHours(hour, minute, second, millisecond)
  return today > nowMs ? new Date(today).setDate(new Date(today).getDate() - 1) : today
}

function dateOf([, year, month, day, ...rest]: RegExpExecArray): number {
  const date = new Temporal.PlainDate(Number(year), Number(month), Number(day))
  const time = date.toPlainDateTime(clockOf(rest))
  const zone = rest[4]?.replace(/^z$/i, 'UTC')
  // For a local zone such as `TZ=CST-8`, Temporal would take UTC.
  if (zone === undefined) return Date.parse(time.toString())
  return time.toZonedDateTime(zone).epochMilliseconds
}

function clockOf([
  hour = '0',
  minute = '0',
  second = '0',
  fraction = '',
]: string[]): Temporal.PlainTime {
  const millisecond = Number(fraction.slice(0, 3).padEnd(3, '0'))
  return new Temporal.PlainTime(Number(hour), Number(minute), Number(second), millisecond)
}
