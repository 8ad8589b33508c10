/**
 * Shapes of JSON bodies: one declaration gives the reader, the writer and the TypeScript type.
 * They read as Java does: unknown members are ignored, missing numbers are 0, missing booleans
 * false, missing collections empty, and numbers may be in quotes.
 */
import { closestName, foldedName } from '../../engine/base/closest-name.ts'
import { fieldInvalid, fieldMissing, ProtocolError } from './errors.ts'
import { parseInt32, parseInt64, saturateInt64 } from './field-value.ts'
import type { LooseObject, LooseValue } from './loose-json.ts'
import { parseLooseJson, stringifyLooseJson } from './loose-json.ts'

export interface JsonShape<T> {
  /**
   * @param value undefined when the member is missing
   * @param path of the member, for errors
   * @param misspelt for a file that people edit: names may then differ in case, and it gets a
   *   sentence for each unknown member whose name is close to a known one
   */
  read(value: LooseValue | undefined, path: string, misspelt?: string[]): T
  /** Undefined leaves the member out. */
  write(value: T): LooseValue | undefined
}

/** The type of the values of a shape. */
export type ShapeOf<S> = S extends JsonShape<infer T> ? T : never

/** Reads a body. @throws {ProtocolError} */
export function decodeBody<T>(shape: JsonShape<T>, body: Buffer): T {
  if (body.length === 0) throw new ProtocolError('PROTOCOL_BODY_INVALID', '', 'the body is empty')
  return shape.read(parseLooseJson(body.toString('utf8')), '')
}

/** Writes a body as RocketMQ 5.5.0 reads it. */
export function encodeBody<T>(shape: JsonShape<T>, value: T): Buffer {
  return Buffer.from(stringifyLooseJson(shape.write(value) ?? null))
}

const FLAGS: ReadonlyMap<string, boolean> = new Map([
  ...['TRUE', '1', 'Y'].map((text) => [text, true] as const),
  ...['FALSE', '0', 'N', '', 'NULL'].map((text) => [text, false] as const),
])
/** A number with commas between thousands, which fastjson accepts. */
const GROUPED = /^[+-]?\d{1,3}(,\d{3})+$/

const same = <T extends LooseValue>(value: T): T => value

/** A text, which must be there. */
export const text: JsonShape<string> = {
  read: (value, path) => {
    if (isMissing(value)) throw fieldMissing(path)
    if (typeof value === 'object') throw fieldInvalid(path, 'is not a text')
    return String(value)
  },
  write: same,
}

export const int32: JsonShape<number> = {
  read: (value, path) => (isMissing(value) ? 0 : parseInt32(path, wholeText(value, path))),
  write: same,
}

/** A long. Beyond ±2^53 it saturates. */
export const int64: JsonShape<number> = {
  read: (value, path) => {
    if (isMissing(value)) return 0
    // Beyond 2^53, JSON.parse has rounded to a number that prints with an exponent.
    if (typeof value === 'number') return saturateInt64(Math.trunc(value))
    return parseInt64(path, wholeText(value, path))
  },
  write: same,
}

export const double: JsonShape<number> = {
  read: (value, path) => {
    const number = isMissing(value) ? 0 : Number(scalar(value, path))
    if (Number.isNaN(number)) throw fieldInvalid(path, 'is not a number')
    return number
  },
  write: same,
}

/** A boolean, also in the other forms that fastjson accepts. */
export const boolean: JsonShape<boolean> = {
  read: (value, path) => {
    if (typeof value === 'boolean') return value
    const given = isMissing(value) ? '' : scalar(value, path)
    const found = FLAGS.get(given.toUpperCase())
    if (found === undefined) throw fieldInvalid(path, `is neither true nor false: ${given}`)
    return found
  },
  write: same,
}

/** A member that may be missing. */
export function optional<T>(shape: JsonShape<T>): JsonShape<T | undefined> {
  return {
    read: (value, path, misspelt) =>
      isMissing(value) ? undefined : shape.read(value, path, misspelt),
    write: (value) => (value === undefined ? undefined : shape.write(value)),
  }
}

/** A member that reads as `fallback` when it is missing. In a file, a null number is an error. */
export function withDefault<T>(shape: JsonShape<T>, fallback: T): JsonShape<T> {
  return {
    read: (value, path, misspelt) => {
      if (value === null && misspelt !== undefined && typeof fallback === 'number') {
        throw fieldInvalid(path, 'is null: give it a value, or leave it out for the default')
      }
      return isMissing(value) ? fallback : shape.read(value, path, misspelt)
    },
    write: (value) => shape.write(value),
  }
}

export function list<T>(item: JsonShape<T>): JsonShape<T[]> {
  return {
    read: (value, path, misspelt) => {
      if (isMissing(value)) return []
      if (!Array.isArray(value)) throw fieldInvalid(path, 'is not a list')
      return value.map((member, index) => item.read(member, `${path}[${index}]`, misspelt))
    },
    write: (items) => items.map((member) => item.write(member) ?? null),
  }
}

/** An object with any names. */
export function textMap<T>(item: JsonShape<T>): JsonShape<Map<string, T>> {
  return {
    read: (value, path, misspelt) =>
      readMembers(value, path, (member, at) => item.read(member, at, misspelt)),
    write: (map) => {
      const entries = [...map].map(([name, member]) => [name, item.write(member) ?? null])
      return Object.fromEntries(entries) as LooseObject
    },
  }
}

/** An object whose members repeat their names as `nameMember`; the key in the object wins. */
export function namedMap<T extends object>(
  item: JsonShape<T>,
  nameMember: keyof T & string,
): JsonShape<Map<string, T>> {
  return {
    read: (value, path, misspelt) =>
      readMembers(value, path, (member, at, name) => {
        const own = objectOf(member, at)
        const isNamed = own[nameMember] === name
        return item.read(isNamed ? own : { ...own, [nameMember]: name }, at, misspelt)
      }),
    write: (map) => textMap(item).write(map),
  }
}

function readMembers<T>(
  value: LooseValue | undefined,
  path: string,
  read: (member: LooseValue, path: string, name: string) => T,
): Map<string, T> {
  const members = Object.entries(objectOf(value ?? {}, path))
  return new Map(members.map(([name, member]) => [name, read(member, `${path}.${name}`, name)]))
}

/** An object with numbers as keys: read quoted or bare, written quoted, which all peers read. */
export function numberMap<T>(item: JsonShape<T>): JsonShape<Map<number, T>> {
  const byText = textMap(item)
  return {
    read: (value, path, misspelt) => {
      const entries = [...byText.read(value, path, misspelt)]
      return new Map(entries.map(([name, member]) => [parseInt64(`${path}.${name}`, name), member]))
    },
    write: (map) => {
      const plain: LooseObject = {}
      for (const [key, member] of map) plain[key] = item.write(member) ?? null
      return plain
    },
  }
}

/**
 * An object with objects as keys, as a list of pairs. Written in fastjson's form, the only one that
 * Java reads; read in that form, or with each key as a string of JSON.
 */
export function objectKeyedMap<K, V>(key: JsonShape<K>, item: JsonShape<V>): JsonShape<[K, V][]> {
  return {
    read: (value, path, misspelt) => {
      if (isMissing(value)) return []
      const entries = value instanceof Map ? [...value] : Object.entries(objectOf(value, path))
      return entries.map(([name, member]) => {
        const keyValue = typeof name === 'string' ? parseLooseJson(name) : name
        return [key.read(keyValue, `${path} key`, misspelt), item.read(member, path, misspelt)]
      })
    },
    write: (pairs) =>
      new Map(pairs.map(([name, member]) => [key.write(name) ?? null, item.write(member) ?? null])),
  }
}

/** An object with these members, written in this order. */
export function object<T extends object>(
  members: {
    [Name in keyof T]: JsonShape<T[Name]>
  },
): JsonShape<T> {
  const names = Object.keys(members) as (keyof T & string)[]
  return {
    read: (value, path, misspelt) => {
      if (isMissing(value)) throw fieldMissing(path)
      const given = objectOf(value, path)
      const prefix = path === '' ? '' : `${path}.`
      const plain = misspelt === undefined ? given : respelt(given, names, prefix, misspelt)
      const result: Partial<T> = {}
      for (const name of names) {
        result[name] = members[name].read(plain[name], prefix + name, misspelt)
      }
      return result as T
    },
    write: (value) => {
      const plain: LooseObject = {}
      for (const name of names) {
        const member = members[name].write(value[name])
        if (member !== undefined) plain[name] = member
      }
      return plain
    },
  }
}

/** `given` with the names of its members corrected where they differ in case or hyphens only. */
function respelt(
  given: LooseObject,
  names: readonly string[],
  prefix: string,
  misspelt: string[],
): LooseObject {
  const respelled = { ...given }
  for (const name of Object.keys(given)) {
    if (names.includes(name)) continue
    const meant = closestName(name, names)
    if (meant === undefined) continue
    const isSame = foldedName(name) === foldedName(meant) && given[meant] === undefined
    if (isSame) respelled[meant] = given[name]!
    else misspelt.push(`${prefix}${name} has no effect: did you mean ${meant}?`)
  }
  return respelled
}

function isMissing(value: LooseValue | undefined): value is null | undefined {
  return value === undefined || value === null
}

function scalar(value: LooseValue, path: string): string {
  if (typeof value === 'object') throw fieldInvalid(path, 'is not a single value')
  return String(value)
}

function wholeText(value: LooseValue, path: string): string {
  if (typeof value === 'number') return String(value)
  const given = scalar(value, path)
  return GROUPED.test(given) ? given.replaceAll(',', '') : given.replace(/\.0$/, '')
}

function objectOf(value: LooseValue, path: string): LooseObject {
  const plain = typeof value === 'object' && value !== null && !Array.isArray(value)
  if (!plain || value instanceof Map) throw fieldInvalid(path, 'is not an object')
  return value
}
