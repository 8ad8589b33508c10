/** Kinds of settings: their type, their text in Java's properties, and their allowed values. */
import { LOG_LEVELS, type LogFormat, type LogLevel } from '../../engine/base/logger.ts'
import { HOUR_MS, SECOND_MS } from '../../engine/base/units.ts'
import { type Credentials, NO_CREDENTIALS } from '../protocol/request-signature.ts'
import { isAddressRange } from '../remoting/address-ranges.ts'

/** One kind of value. */
export interface Kind<Value = unknown> {
  /** The allowed values: the end of the sentence `it must be …`. */
  readonly expected: string
  /** The value contains a password, which errors must not show. */
  readonly isSecret?: boolean
  /** The value is a password: any text is taken literally, and no list of settings has it. */
  readonly isPassword?: boolean
  /** Only a start changes from or to this value, even if the setting is live. */
  readonly startOnlyValue?: Value
  /** Reads a value. Returns undefined, or a value that is not accepted, for an invalid text. */
  read(text: string): unknown
  accepts(value: unknown): boolean
  /** Writes an accepted value. */
  write(value: Value): string
}

const INT32_MAX = 0x7fff_ffff
const PORT_MAX = 0xffff
/** A hundred years. */
const HOURS_MAX = 876_000

/** `true` or `false`, in upper or lower case. */
export const flag: Kind<boolean> = anyCase(choice({ true: true, false: false }))

export const port: Kind<number> = {
  ...wholeNumber(0, PORT_MAX),
  expected: `a port from 0 to ${PORT_MAX}`,
}

export const milliseconds: Kind<number> = {
  ...wholeNumber(1),
  expected: `a time in milliseconds from 1 to ${INT32_MAX}`,
}

/** A time in milliseconds, which Java has in seconds. */
export const seconds: Kind<number> = {
  ...inUnitsOf(SECOND_MS, milliseconds),
  expected: `a time in seconds from 1 to ${Math.floor(INT32_MAX / SECOND_MS)}`,
}

/** A time in milliseconds, which Java has in hours. */
export const hours: Kind<number> = {
  ...inUnitsOf(HOUR_MS, wholeNumber(0, HOURS_MAX * HOUR_MS)),
  expected: `a time in hours from 0 to ${HOURS_MAX}`,
}

/** Text without spaces around it. */
export const text: Kind<string> = textOf('some text', (one) => one.trim() === one && one !== '')

export const logLevel: Kind<LogLevel> = anyCase(oneOf(...LOG_LEVELS))
export const logFormat: Kind<LogFormat> = anyCase(oneOf('text', 'json'))

/** A whole number, both bounds included. */
export function wholeNumber(least: number, most: number = INT32_MAX): Kind<number> {
  return {
    expected: `a whole number from ${least} to ${most}`,
    read: (given) => (/^(\d+|-[1-9]\d*)$/.test(given) ? Number(given) : undefined),
    accepts: (value) =>
      Number.isSafeInteger(value) && Number(value) >= least && Number(value) <= most,
    write: String,
  }
}

/** A text that passes a test. */
export function textOf(expected: string, accepts: (text: string) => boolean): Kind<string> {
  return {
    expected,
    read: (given) => given,
    accepts: (value) => typeof value === 'string' && accepts(value),
    write: String,
  }
}

/** Items that pass a test. */
export function listOf(
  expected: string,
  accepts: (item: unknown) => boolean,
  separator = ';',
): Kind<readonly string[]> {
  return {
    expected,
    read: (given) => readList(given, separator),
    accepts: (value) => Array.isArray(value) && value.every((item) => accepts(item)),
    write: (items) => items.join(separator),
  }
}

/** The items of a list, without spaces around them and without empty ones. */
export function readList(given: string, separator: string): readonly string[] {
  const items = given.split(separator).map((item) => item.trim())
  return Object.freeze(items.filter((item) => item !== ''))
}

/** Java's words, each with its value. */
export function choice<Value>(values: Readonly<Record<string, Value>>): Kind<Value> {
  const entries = Object.entries(values)
  return {
    expected: entries.map(([word]) => word).join(' or '),
    read: (given) => entries.find(([word]) => word === given)?.[1],
    accepts: (value) => entries.some(([, known]) => known === value),
    write: (value) => entries.find(([, known]) => known === value)?.[0] ?? '',
  }
}

/** Words that are their own values. */
export function oneOf<Word extends string>(...words: readonly Word[]): Kind<Word> {
  return choice(Object.fromEntries(words.map((word) => [word, word])))
}

/** The same words, also in upper case. They must be in lower case here. */
export function anyCase<Value>(kind: Kind<Value>): Kind<Value> {
  return { ...kind, read: (given) => kind.read(given.toLowerCase()) }
}

/** A number whose text counts larger units. */
export function inUnitsOf(unit: number, kind: Kind<number>): Kind<number> {
  return {
    ...kind,
    read: (given) => Number(kind.read(given)) * unit,
    write: (value) => String(Math.ceil(value / unit)),
  }
}

export const addressRanges = listOf(
  'IP addresses or networks such as 10.0.0.0/8, separated by ;',
  (item) => isAddressRange(String(item)),
)

/** A name for requests and paths. */
export const name = textOf('a name without blanks', (one) => /^[^\s\p{Cc}]+$/u.test(one))

/**
 * A name and a password as a JSON object with these keys, or nothing. The password is written as
 * stars.
 */
export function account(nameKey: string, passwordKey: string): Kind<Credentials> {
  const written = (user: string, password: string) =>
    JSON.stringify({ [nameKey]: user, [passwordKey]: password })
  return {
    expected: `${written('…', '…')}, or empty`,
    isSecret: true,
    read: (given) => {
      if (given === '') return NO_CREDENTIALS
      const { [nameKey]: accessKey, [passwordKey]: secretKey } = readObject(given)
      return { accessKey, secretKey }
    },
    accepts: (value) => {
      const { accessKey, secretKey } = (value ?? {}) as Partial<Credentials>
      const isEmpty = accessKey === '' && secretKey === ''
      return isEmpty || (name.accepts(accessKey) && text.accepts(secretKey))
    },
    write: ({ accessKey }) => (accessKey === '' ? '' : written(accessKey, '******')),
  }
}

function readObject(given: string): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(given))
  } catch {
    // A text without the fields is not accepted.
    return {}
  }
}
