/** Parses JSON, and checks its structure. A check also gives the TypeScript type. */

export type Check<T> = (value: unknown) => value is T
export type Checked<C> = C extends Check<infer T> ? T : never

/** Undefined for anything but JSON of that structure. An editor's byte order mark is ignored. */
export function parseJson<T>(content: Buffer, check: Check<T>): T | undefined {
  try {
    const value: unknown = JSON.parse(content.toString().replace(/^\ufeff/, ''))
    return check(value) ? value : undefined
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}

export const isText = (value: unknown): value is string => typeof value === 'string'
export const isFlag = (value: unknown): value is boolean => typeof value === 'boolean'
export const isInteger = (value: unknown): value is number => Number.isSafeInteger(value)
/** Also an offset, a size or a time. */
export const isCount = (value: unknown): value is number => isInteger(value) && value >= 0

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

export function oneOf<const T>(...values: readonly T[]): Check<T> {
  return (value): value is T => values.includes(value as T)
}

export function orMissing<T>(check: Check<T>): Check<T | undefined> {
  return (value) => value === undefined || check(value)
}

export function listOf<T>(check: Check<T>): Check<readonly T[]> {
  return (value) => Array.isArray(value) && value.every(check)
}

/** A list with one check for each place. Further places are ignored. */
export function rowOf<T extends readonly unknown[]>(
  ...checks: { [At in keyof T]: Check<T[At]> }
): Check<Readonly<T>> {
  return (value): value is T =>
    Array.isArray(value) && checks.every((check, at) => check(value[at]))
}

/** An object with one check for each field. Further fields are ignored. */
export function fieldsOf<T>(checks: { [Name in keyof T]: Check<T[Name]> }): Check<Readonly<T>> {
  return (value): value is T =>
    isObject(value) &&
    Object.entries<Check<unknown>>(checks).every(([name, check]) => check(value[name]))
}
