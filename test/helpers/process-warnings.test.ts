import process from 'node:process'
import { expect, test } from 'vitest'
import { assertNoWarnings, noteWarningsIn } from './process-warnings.ts'

test('warnings of this process and of others are reported once', () => {
  process.emit('warning', new Error('on purpose, in a test of the collector'))
  noteWarningsIn('a log line\n(node:17) TimeoutNegativeWarning: -1 is a negative number.\n')
  expect(assertNoWarnings).toThrow(/on purpose.*TimeoutNegativeWarning/s)
  expect(assertNoWarnings).not.toThrow()
})
