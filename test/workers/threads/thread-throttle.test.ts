import { expect, onTestFinished, test, vi } from 'vitest'
import { MIB } from '../../../engine/base/units.ts'
import {
  createJobWords,
  giveWay,
  ThreadThrottle,
} from '../../../workers/threads/thread-throttle.ts'

test('a thread has a sixteenth of its speed while clients wait for the disk', () => {
  let nowMs = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  onTestFinished(() => clock.mockRestore())
  const words = createJobWords()
  const throttle = new ThreadThrottle(words, 100 * MIB)
  const sleepsMs: number[] = []
  throttle.sleep = (ms) => {
    sleepsMs.push(ms)
    nowMs += ms
  }
  for (const isWanted of [false, true, true, false]) {
    if (isWanted) giveWay(new Int32Array(words))
    throttle.mayContinue(MIB)
  }
  expect(sleepsMs).toEqual([10, 160, 160, 10])
})
