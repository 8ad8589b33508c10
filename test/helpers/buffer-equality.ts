/**
 * A setup file of the test runner, which would compare buffers as it does any iterable, with
 * several calls for each byte.
 */
import { expect } from 'vitest'

/** The runner loads this file again for each test file, but keeps its testers. */
const IS_ADDED = Symbol.for('agena.buffer-equality')

if (!(IS_ADDED in globalThis)) {
  Reflect.set(globalThis, IS_ADDED, true)
  expect.addEqualityTesters([
    (one, other) =>
      Buffer.isBuffer(one) && Buffer.isBuffer(other) ? one.equals(other) : undefined,
  ])
}
