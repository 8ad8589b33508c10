/** Kinds of a name server's settings. Its times and texts allow more than those of a broker. */

import { SECOND_MS } from '../../engine/base/units.ts'
import { parseListener } from '../protocol/advertised-address.ts'
import { parseExpectedGroup } from '../protocol/expected-brokers.ts'
import { inUnitsOf, type Kind, listOf, textOf, wholeNumber } from '../settings/kinds.ts'

export const milliseconds: Kind<number> = {
  ...wholeNumber(1, Number.MAX_SAFE_INTEGER),
  expected: 'a time in milliseconds',
}

/** A time in milliseconds, which Java has in seconds. */
export const seconds: Kind<number> = {
  ...inUnitsOf(SECOND_MS, milliseconds),
  expected: 'a time in seconds',
  write: (value) => String(value / SECOND_MS),
}

export const text = textOf('some text', (one) => one !== '')
export const password: Kind<string> = { ...text, isPassword: true }
export const names = listOf('names separated by ;', (item) => typeof item === 'string')

export const urls: Kind<readonly string[]> = {
  ...names,
  expected: 'URLs such as http://127.0.0.1:2379, separated by ;',
  accepts: (value) => Array.isArray(value) && value.length > 0 && value.every(isHttpUrl),
}

export const listeners: Kind<readonly string[]> = {
  ...names,
  expected: 'name:port such as external:9877, with different names, separated by ;',
  accepts: areListeners,
}

export const expectedGroups = listOf(
  'broker names, each with an optional count such as orders:3, separated by ;',
  (item) => typeof item === 'string' && parseExpectedGroup(item) !== undefined,
)

function areListeners(value: unknown): boolean {
  if (!Array.isArray(value)) return false
  const found = value.flatMap((item) => parseListener(String(item))?.name ?? [])
  return new Set(found).size === value.length
}

function isHttpUrl(value: unknown): boolean {
  if (typeof value !== 'string' || !/^https?:/.test(value) || !URL.canParse(value)) return false
  // With an unescaped / ? or # in a password, its parts would pass for a port and a path.
  const { pathname, search, hash } = new URL(value)
  return !(pathname + search + hash).includes('@')
}
