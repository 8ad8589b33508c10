/**
 * Reads lists and records that applications pass in. A `Set` or an iterator is accepted as a list,
 * a `Map` as a record. Other objects are refused: read as a record, they would silently be empty.
 */

/** The items of a list; undefined when `value` is not a list. */
export function itemsOf(value: unknown): readonly unknown[] | undefined {
  if (Array.isArray(value)) return value
  return isIterable(value) ? [...value] : undefined
}

/** The entries of a record; undefined when `value` is not a record. */
export function entriesOf(value: unknown): readonly (readonly [string, unknown])[] | undefined {
  if (typeof value !== 'object' || value === null) return undefined
  if (!isIterable(value)) return isRecord(value) ? Object.entries(value) : undefined
  if (Array.isArray(value)) return undefined
  const entries = [...value]
  return entries.every(isEntry) ? entries : undefined
}

/** Whether `value` is a string that UTF-8 can encode: one without an unpaired surrogate. */
export function isText(value: unknown): value is string {
  return typeof value === 'string' && value.isWellFormed()
}

/** A boolean, also as text: it is sent as text anyway. */
export function isFlag(value: unknown): boolean {
  return typeof value === 'boolean' || value === 'true' || value === 'false'
}

/** The number that a BigInt or decimal text stands for; any other value as it is. */
export function numberOf(value: unknown): unknown {
  const isDecimal = typeof value === 'string' && /^[+-]?\d+$/.test(value)
  return isDecimal || typeof value === 'bigint' ? Number(value) : value
}

/** The text of a number or a boolean; any other value as it is. */
export function textOf(value: unknown): unknown {
  const isScalar = typeof value === 'boolean' || typeof value === 'bigint' || Number.isFinite(value)
  return isScalar ? String(value) : value
}

export function isInt32(value: unknown): value is number {
  return typeof value === 'number' && (value | 0) === value
}

/** Describes a value for an error message: its kind, and the value itself when it is short. */
export function describeGiven(value: unknown): string {
  if (typeof value === 'string') return `the text ${JSON.stringify(value)}`
  if (typeof value === 'bigint') return `the BigInt ${value}`
  if (typeof value === 'function') return 'a function'
  if (typeof value !== 'object' || value === null) return String(value)
  if (Array.isArray(value)) return 'a list'
  return isPlain(value) ? 'a record' : `a ${value.constructor.name}`
}

/** Strings do not count: none is meant as a list of its characters. */
function isIterable(value: unknown): value is Iterable<unknown> {
  if (typeof value !== 'object' || value === null) return false
  return typeof (value as Partial<Iterable<unknown>>)[Symbol.iterator] === 'function'
}

/** Whether an object is plain or has fields, unlike a promise, a date or a weak map. */
function isRecord(value: object): boolean {
  return isPlain(value) || Object.keys(value).length > 0
}

/** Also true for plain objects of another realm, whose prototype is not `Object.prototype` here. */
function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

function isEntry(entry: unknown): entry is readonly [string, unknown] {
  return Array.isArray(entry) && entry.length === 2 && typeof entry[0] === 'string'
}
