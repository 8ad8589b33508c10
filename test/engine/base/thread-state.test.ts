import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { isRunnable, ownThreadId } from '../../../engine/base/thread-state.ts'

test('the calling thread is runnable where the system tells, and an unknown one never', () => {
  expect(isRunnable(ownThreadId())).toBe(existsSync('/proc/thread-self'))
  expect(isRunnable(0)).toBe(false)
})
