import { ClientError } from '../message/client-error.ts'
import { describeGiven, entriesOf, itemsOf } from './given-values.ts'

export const INT32_MAX = 0x7fff_ffff
/** 24 days. Longer timeouts are reduced to this: Node fires a timer of 2^31 ms or more at once. */
export const TIMEOUT_MS_MAX = 24 * 24 * 3_600_000
const TIMER_OPTION = /(Timeout|Interval)Ms$/

/** Options with every field present. */
export type Filled<T> = { readonly [K in keyof T]-?: Exclude<T[K], undefined> }

/**
 * Merges `options` into `defaults` and freezes the result; `undefined` keeps the default.
 * @throws {ClientError} `CLIENT_OPTION_INVALID` when a default is a list, record, function or
 *   boolean and the value is of another kind
 */
export function mergeOptions<T extends object>(defaults: object, options: T): Filled<T> {
  requireOptions(options)
  const merged = new Map<string, unknown>(Object.entries(defaults))
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined) merged.set(name, likeDefault(name, value, merged.get(name)))
  }
  return Object.freeze(Object.fromEntries(merged)) as Filled<T>
}

function likeDefault(name: string, value: unknown, defaultValue: unknown): unknown {
  if (Array.isArray(defaultValue)) return listOf(name, value)
  if (typeof defaultValue === 'boolean' && typeof value !== 'boolean') {
    throw invalidOption(name, value)
  }
  if (typeof defaultValue === 'function' && typeof value !== 'function') {
    throw invalidOption(name, value, 'a function')
  }
  if (TIMER_OPTION.test(name) && Number.isSafeInteger(value)) {
    return Math.min(value as number, TIMEOUT_MS_MAX)
  }
  return isEmptyRecord(defaultValue) ? recordOf(name, value) : value
}

/** True for the default of options whose value is any record. */
function isEmptyRecord(value: unknown): boolean {
  const isPlain = typeof value === 'object' && value !== null && !Array.isArray(value)
  return isPlain && Object.keys(value).length === 0
}

/** @throws {ClientError} `CLIENT_OPTION_INVALID` unless `options` is an object with fields */
export function requireOptions(options: object): void {
  if (typeof options === 'object' && options !== null && !(Symbol.iterator in options)) return
  throw invalidOption('options', options, 'a record')
}

/** `value` as an array. @throws {ClientError} `CLIENT_OPTION_INVALID` unless it is a list */
export function listOf<T>(name: string, value: Iterable<T>): readonly T[]
export function listOf(name: string, value: unknown): readonly unknown[]
export function listOf(name: string, value: unknown): readonly unknown[] {
  const items = itemsOf(value)
  if (items === undefined) throw invalidOption(name, value, 'a list')
  return items
}

function recordOf(name: string, value: unknown): object {
  const entries = entriesOf(value)
  if (entries === undefined) throw invalidOption(name, value, 'a record or a Map')
  return Object.fromEntries(entries)
}

/** @throws {ClientError} `CLIENT_OPTION_INVALID` when a field that should be a function is not */
export function requireHooks<T extends object>(
  config: T,
  option: keyof T,
  names: readonly string[],
): void {
  for (const hook of config[option] as readonly unknown[]) {
    const isHook = typeof hook === 'object' && hook !== null
    const isCallable = (name: string): boolean => {
      const call: unknown = Reflect.get(hook as object, name)
      return call === undefined || typeof call === 'function'
    }
    if (isHook && names.every(isCallable)) continue
    throw invalidOption(String(option), hook, `a list of objects with ${names.join(' and ')}`)
  }
}

/** @throws {ClientError} `CLIENT_OPTION_INVALID` unless the fields are positive integers */
export function requirePositive<T extends object>(config: T, names: readonly (keyof T)[]): void {
  for (const name of names) requireInteger(config, name, 1)
}

/** @throws {ClientError} `CLIENT_OPTION_INVALID` unless the field is an integer in `min..max` */
export function requireInteger<T extends object>(
  config: T,
  name: keyof T,
  min: number,
  max = Number.MAX_SAFE_INTEGER,
): void {
  const value: unknown = config[name]
  const fits = typeof value === 'number' && Number.isSafeInteger(value)
  if (!fits || value < min || value > max) throw invalidOption(String(name), value)
}

/** `expected` names the kind of value that the option takes. */
export function invalidOption(name: string, value: unknown, expected = ''): ClientError {
  const hint = expected === '' ? '' : `: expected ${expected}`
  return new ClientError(
    'CLIENT_OPTION_INVALID',
    `option ${name} cannot be ${describeGiven(value)}${hint}`,
  )
}
