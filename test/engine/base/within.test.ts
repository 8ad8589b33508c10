import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { within } from '../../../engine/base/within.ts'
import { useFakeTimers, useRealTimers } from '../../helpers/product-timers.ts'

beforeEach(() => useFakeTimers())
afterEach(() => useRealTimers())

test('passes a timely result or failure on, and leaves no timer', async () => {
  expect(await within(1_000, Promise.resolve(7))).toBe(7)
  await expect(within(1_000, Promise.reject(new Error('no')))).rejects.toThrow('no')
  expect(vi.getTimerCount()).toBe(0)
})

test.each([1_000, -5])('gives up after %i ms, and ignores a later failure', async (waitMs) => {
  const work = Promise.withResolvers<number>()
  const result = within(waitMs, work.promise)
  vi.advanceTimersByTime(Math.max(0, waitMs))
  expect(await result).toBeUndefined()
  work.reject(new Error('late'))
})
