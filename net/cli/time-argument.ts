/** Parses times that people type. */
import { systemClock } from '../../engine/base/real-timers.ts'

const UNITS_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
}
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
  if (date !== null) return dateOf(date)
  const clock = TODAY.exec(given)
  if (clock !== null) return lastTimeOfDay(clock, nowMs)
  const parsed = NAMED_MONTH.test(given) ? Date.parse(given) : Number.NaN
  return Number.isNaN(parsed) ? undefined : parsed
}

function durationOf(text: string): number {
  let sumMs = 0
  for (const [, count, unit] of text.matchAll(PART)) sumMs += Number(count) * UNITS_MS[unit!]!
  return sumMs
}

function lastTimeOfDay([, ...parts]: RegExpExecArray, nowMs: number): number | undefined {
  const [hour = 0, minute = 0, second = 0, millisecond = 0] = clockOf(parts)
  if (hour > 23 || minute > 59 || second > 59) return undefined
  const today = new Date(nowMs).setHours(hour, minute, second, millisecond)
  return today > nowMs ? new Date(today).setDate(new Date(today).getDate() - 1) : today
}

function dateOf([, year, month, day, ...rest]: RegExpExecArray): number | undefined {
  const [hour = 0, minute = 0, second = 0, millisecond = 0] = clockOf(rest)
  const parts = [Number(year), Number(month) - 1, Number(day), hour, minute, second] as const
  const utcMs = Date.UTC(...parts, millisecond)
  // 31 February would be in March.
  const isDay = new Date(utcMs).getUTCDate() === Number(day) && hour < 24
  if (!isDay || Number(month) > 12 || minute > 59 || second > 59) return undefined
  const zone = rest[4]
  return zone === undefined ? new Date(...parts, millisecond).getTime() : utcMs - zoneOffsetMs(zone)
}

function clockOf([hour, minute, second, fraction]: readonly (string | undefined)[]): number[] {
  const milliseconds = (fraction ?? '').slice(0, 3).padEnd(3, '0')
  return [hour, minute, second, milliseconds].map((part) => Number(part ?? 0))
}

function zoneOffsetMs(zone: string): number {
  const [, sign, hours, minutes = '0'] = /^([+-])(\d\d):?(\d\d)?$/.exec(zone) ?? []
  if (hours === undefined) return 0
  const offsetMs = Number(hours) * UNITS_MS['h']! + Number(minutes) * UNITS_MS['m']!
  return sign === '-' ? -offsetMs : offsetMs
}
