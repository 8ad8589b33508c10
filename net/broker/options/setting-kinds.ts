/** Kinds of settings: their text in Java's properties, and their allowed values. */

import { parseAdvertisedAddress } from '../../protocol/advertised-address.ts'
import { type Credentials, NO_CREDENTIALS } from '../../protocol/request-signature.ts'
import { isAddress } from '../../remoting/address.ts'
import { isAddressRange } from '../../remoting/address-ranges.ts'
import { isAddressServer } from '../../remoting/address-server.ts'

/** The only value of a setting. */
export interface SoleValue {
  /** Its text in Java's properties. */
  readonly word: string
  readonly why: string
}

/** One kind of value. */
export interface SettingKind {
  /** The allowed values: the end of the sentence `it must be …`. */
  readonly expected: string
  /** For a setting with only one supported value. */
  readonly soleValue?: SoleValue
  /** The value has a password, which errors must not show. */
  readonly isSecret?: boolean
  /** Reads a value. Returns undefined, or a value that is not accepted, for an invalid text. */
  read(text: string): unknown
  accepts(value: unknown): boolean
  /** Writes an accepted value. */
  write(value: never): string
}

const INT32_MAX = 0x7fff_ffff
const PORT_MAX = 0xffff
const SECOND_MS = 1_000
const HOUR_MS = 3_600_000
/** A hundred years. */
const HOURS_MAX = 876_000
const LIST_SEPARATOR = ';'
const FOLDER_SEPARATOR = ','

/** `true` or `false`, in upper or lower case. */
export const flag: SettingKind = {
  expected: 'true or false',
  read: (text) => ({ true: true, false: false })[text.toLowerCase()],
  accepts: (value) => typeof value === 'boolean',
  write: String,
}

/** A whole number, both bounds included. */
export function wholeNumber(least: number, most: number = INT32_MAX): SettingKind {
  return {
    expected: `a whole number from ${least} to ${most}`,
    read: readWholeNumber,
    accepts: (value) => Number.isSafeInteger(value) && isWithin(value, least, most),
    write: String,
  }
}

/** A time in milliseconds, as in Java. */
export const milliseconds: SettingKind = {
  ...wholeNumber(1),
  expected: `a time in milliseconds from 1 to ${INT32_MAX}`,
}

/** A time in milliseconds, which Java has in seconds. */
export const seconds: SettingKind = {
  expected: `a time in seconds from 1 to ${Math.floor(INT32_MAX / SECOND_MS)}`,
  read: (text) => {
    const value = readWholeNumber(text)
    return value === undefined ? undefined : value * SECOND_MS
  },
  accepts: (value) => milliseconds.accepts(value),
  write: (value: number) => String(Math.ceil(value / SECOND_MS)),
}

/** A time in milliseconds, which Java has in hours. */
export const hours: SettingKind = {
  expected: `a time in hours from 0 to ${HOURS_MAX}`,
  read: (text) => {
    const value = readWholeNumber(text)
    return value === undefined ? undefined : value * HOUR_MS
  },
  accepts: (value) => Number.isSafeInteger(value) && isWithin(value, 0, HOURS_MAX * HOUR_MS),
  write: (value: number) => String(Math.ceil(value / HOUR_MS)),
}

export const port: SettingKind = {
  ...wholeNumber(0, PORT_MAX),
  expected: `a port from 0 to ${PORT_MAX}`,
}

/** Text without spaces around it. */
export const text: SettingKind = {
  expected: 'some text',
  read: (given) => given,
  accepts: (value) => typeof value === 'string' && value.trim() === value && value !== '',
  write: String,
}

/** A name for requests and paths. */
export const name: SettingKind = {
  ...text,
  expected: 'a name without blanks',
  accepts: (value) => typeof value === 'string' && /^[^\s\p{Cc}]+$/u.test(value),
}

/** A host name or address. An IPv6 address may be in brackets. */
export const host: SettingKind = {
  expected: "a host's name or address",
  read: (given) => given.replace(/^\[(.*)\]$/, '$1'),
  accepts: (value) => typeof value === 'string' && /^[\w.:%-]+$/.test(value),
  write: String,
}

/** `host:port`, separated by semicolons. */
export const addresses: SettingKind = {
  expected: 'host:port, several of them separated by ;',
  read: (given) => readList(given),
  accepts: (value) => Array.isArray(value) && value.every(isAddress),
  write: writeList,
}

/** As {@link addresses}, but an item may also be the URL of an address server. */
export const nameServers: SettingKind = {
  ...addresses,
  accepts: (value) =>
    Array.isArray(value) && value.every((item) => isAddress(item) || isAddressServer(item)),
}

/** Addresses for some clients, separated by semicolons. */
export const advertised: SettingKind = {
  ...addresses,
  expected: 'listener=host:port or network/bits=host:port, several of them separated by ;',
  accepts: (value) =>
    Array.isArray(value) && value.every((item) => parseAdvertisedAddress(String(item))),
}

/** `host:port`, or nothing. */
export const addressOrNone: SettingKind = {
  expected: 'host:port, or empty',
  read: (given) => given,
  accepts: (value) => value === '' || isAddress(value),
  write: String,
}

/** IP addresses and networks, separated by semicolons. */
export const addressRanges: SettingKind = {
  expected: 'IP addresses or networks such as 10.0.0.0/8, separated by ;',
  read: (given) => readList(given),
  accepts: (value) => Array.isArray(value) && value.every((item) => isAddressRange(String(item))),
  write: writeList,
}

/** Labels of metrics: names and values. */
export const labels: SettingKind = {
  expected: 'names and values such as zone:a,rack:b, or empty',
  read: (given) => given,
  accepts: (value) =>
    typeof value === 'string' && /^$|^\w[^:,]*:[^:,]+(,\w[^:,]*:[^:,]+)*$/.test(value),
  write: String,
}

/** Names of settings, separated by semicolons. */
export const names: SettingKind = {
  expected: 'names separated by ;',
  read: (given) => readList(given),
  accepts: (value) => Array.isArray(value) && value.every((item) => name.accepts(item)),
  write: writeList,
}

/** Folders, separated by commas (MixAll.MULTI_PATH_SPLITTER). Spaces around them are ignored. */
export const folders: SettingKind = {
  expected: 'a folder, or several separated by commas',
  read: (given) => readList(given, FOLDER_SEPARATOR),
  accepts: (value) => Array.isArray(value) && value.every(isFolder),
  write: (items: readonly string[]) => items.join(FOLDER_SEPARATOR),
}

/** Numbers of requests, separated by commas. */
export const requestCodes: SettingKind = {
  expected: 'request codes separated by commas',
  read: (given) => readList(given, ',').map(Number),
  accepts: (value) => Array.isArray(value) && value.every((code) => Number.isSafeInteger(code)),
  write: (codes: readonly number[]) => codes.join(','),
}

/**
 * A name and a password as a JSON object with these keys, or nothing. The password is written as
 * stars.
 */
export function account(nameKey: string, passwordKey: string): SettingKind {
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
      return value === NO_CREDENTIALS || (name.accepts(accessKey) && text.accepts(secretKey))
    },
    write: ({ accessKey }: Credentials) => (accessKey === '' ? '' : written(accessKey, '******')),
  }
}

/** Java's words, each with its value. */
export function choice<T>(values: Readonly<Record<string, T>>): SettingKind {
  const entries = Object.entries(values)
  return {
    expected: entries.map(([word]) => word).join(' or '),
    read: (given) => entries.find(([word]) => word === given)?.[1],
    accepts: (value) => entries.some(([, known]) => known === value),
    write: (value: T) => entries.find(([, known]) => known === value)?.[0] ?? '',
  }
}

/** The same words, also in upper case. They must be in lower case here. */
export function anyCase(kind: SettingKind): SettingKind {
  return { ...kind, read: (given) => kind.read(given.toLowerCase()) }
}

/** A setting with only one supported value, because of `why`. */
export function only<T>(word: string, value: T, why: string): SettingKind {
  const expected = `${word === '' ? 'empty' : word}: ${why}`
  return { ...choice({ [word]: value }), expected, soleValue: { word, why } }
}

function readWholeNumber(given: string): number | undefined {
  return /^(\d+|-[1-9]\d*)$/.test(given) ? Number(given) : undefined
}

function readObject(given: string): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(given))
  } catch {
    // A text without the fields is not accepted.
    return {}
  }
}

function isWithin(value: unknown, least: number, most: number): boolean {
  return typeof value === 'number' && value >= least && value <= most
}

/** Paths that are separated like addresses would be one strange folder. */
function isFolder(value: unknown): boolean {
  return text.accepts(value) && !/;\s*\//.test(String(value))
}

function readList(given: string, separator = LIST_SEPARATOR): readonly string[] {
  const items = given.split(separator).map((item) => item.trim())
  return Object.freeze(items.filter((item) => item !== ''))
}

function writeList(items: readonly string[]): string {
  return items.join(LIST_SEPARATOR)
}
