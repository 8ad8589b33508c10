import { expect, test } from 'vitest'
import { ChangeLock } from '../../../../net/cli/shards/change-lock.ts'

test('turns follow each other, also when an owner leaves or takes too long', async () => {
  const lock = new ChangeLock<string>(1)
  const [first, , third, fourth] = ['a', 'b', 'c', 'd'].map((owner) => lock.take(owner))
  expect([1, 2, undefined].map((turn) => lock.isCurrent(turn))).toEqual([true, false, false])
  lock.end(2)
  lock.end(1)
  expect(lock.isCurrent(2)).toBe(true)
  lock.leave('b')
  expect(lock.isCurrent(3)).toBe(true)
  expect(await Promise.all([first, third, fourth])).toEqual([1, 3, 4])
  expect(lock.isCurrent(3)).toBe(false)
})
