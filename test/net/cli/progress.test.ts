/** Goal: a long task shows its progress, and a short one shows nothing. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { showProgress } from '../../../net/cli/progress.ts'
import { useFakeTimers, useRealTimers } from '../../helpers/product-timers.ts'

beforeEach(() => useFakeTimers())
afterEach(() => useRealTimers())

function printedIn(ms: number, isTTY: boolean): string {
  let printed = ''
  const write = (text: string): boolean => {
    printed += text
    return true
  }
  const stream = { isTTY, write } as unknown as NodeJS.WriteStream
  let count = 0
  const end = showProgress(stream, () => `step ${++count}`)
  vi.advanceTimersByTime(ms)
  end()
  vi.advanceTimersByTime(60_000)
  return printed
}

test('a terminal has one line, which is gone in the end', () => {
  const clear = '\r\u001b[K'
  expect(printedIn(1100, true)).toBe(`${clear}step 1${clear}step 2${clear}`)
})

test('a file or a pipe gets few lines, and none of a short task', () => {
  expect(printedIn(25_000, false)).toBe('step 1\nstep 2\n')
  expect(printedIn(9000, false)).toBe('')
})
