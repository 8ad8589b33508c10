/**
 * Type checks that hold across realms. Jest runs modules in a `vm` context, where the errors and
 * promises of Node's own modules are not instances of the context's `Error` and `Promise`.
 */
import { types } from 'node:util'

/** `Error.isError` alone misses the errors of libraries that only inherit from the prototype. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Error.isError(value)
}

/** `value` if it is an error, or else an error with its text. */
export function toError(value: unknown): Error {
  return isError(value) ? value : new Error(String(value))
}

export function isPromise<T>(value: T): value is Extract<T, Promise<unknown>> {
  return types.isPromise(value)
}

export function isOfOtherRealm(value: object): boolean {
  return !Object.prototype.isPrototypeOf.call(Object.prototype, value)
}
