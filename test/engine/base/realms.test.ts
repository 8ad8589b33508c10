/** Errors and promises of another realm, as Node's own are under Jest. */
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { describeError, systemErrorCode } from '../../../engine/base/errors.ts'
import { isPromise, toError } from '../../../engine/base/realms.ts'

test('an error of another realm keeps its code, its causes and its identity', () => {
  const error: unknown = runInNewContext(`
    const cause = new AggregateError([new Error('first'), new Error('second')])
    Object.assign(new Error('failed', { cause }), { code: 'ENOENT' })`)
  expect(systemErrorCode(error)).toBe('ENOENT')
  expect(describeError(error)).toBe('failed: first, second')
  expect(toError(error)).toBe(error)
})

test('a promise of another realm is a promise', () => {
  expect([runInNewContext('Promise.resolve()'), {}].map(isPromise)).toEqual([true, false])
})
