import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { TestClock } from './test-clock.ts'

const HOUR_MS = 3_600_000

test('a skip fires due timers once and in order, and brings the others closer', async () => {
  using clock = new TestClock()
  const fired: string[] = []
  const note = (name: string) => void fired.push(name)
  const interval = setInterval(note, HOUR_MS, 'interval')
  setTimeout(note, 3 * HOUR_MS, 'late')
  setTimeout(note, HOUR_MS / 2, 'early')
  const cleared = setTimeout(note, 3 * HOUR_MS, 'cleared')
  const almost = sleep(2 * HOUR_MS + 20)
  await clock.skip(2 * HOUR_MS)
  await almost
  expect(fired).toEqual(['early', 'interval'])
  clearTimeout(cleared)
  await clock.skip(HOUR_MS)
  clearInterval(interval)
  await clock.skip(HOUR_MS)
  expect(fired).toEqual(['early', 'interval', 'late', 'interval'])
})

test('both clocks move until it is disposed, and only the time of day goes back', async () => {
  const start = [Date.now(), performance.now()]
  const hours = () =>
    [Date.now(), performance.now()].map((ms, at) => Math.round((ms - start[at]!) / HOUR_MS))
  {
    using clock = new TestClock()
    await clock.skip(2 * HOUR_MS)
    clock.setBack(HOUR_MS)
    expect(hours()).toEqual([1, 2])
  }
  expect(hours()).toEqual([0, 0])
})

test('a sleep can be aborted, and hurrying passes the failure on', async () => {
  using clock = new TestClock()
  const stop = new AbortController()
  setTimeout(() => stop.abort(), 200)
  const aborted = sleep(HOUR_MS, undefined, { signal: stop.signal })
  await expect(clock.hurry(aborted, HOUR_MS)).rejects.toMatchObject({ name: 'AbortError' })
})
