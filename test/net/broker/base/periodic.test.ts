import { expect, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { startPeriodic } from '../../../../net/broker/base/periodic.ts'

test('a stop waits for the call in progress, and none follows', async () => {
  const begun = Promise.withResolvers<void>()
  const work = Promise.withResolvers<void>()
  let count = 0
  const task = (): Promise<void> => {
    count += 1
    begun.resolve()
    return work.promise
  }
  const periodic = startPeriodic('the test', 1, task, silentLogger)
  await begun.promise
  let isStopped = false
  const stopped = periodic.stop().then(() => {
    isStopped = true
  })
  await new Promise((resolve) => setImmediate(resolve))
  expect(isStopped).toBe(false)
  work.resolve()
  await stopped
  expect(count).toBe(1)
})

test('a task that throws is called again', async () => {
  let count = 0
  const again = Promise.withResolvers<void>()
  const periodic = startPeriodic(
    'the test',
    1,
    () => {
      count += 1
      if (count === 2) again.resolve()
      throw new Error('no')
    },
    silentLogger,
  )
  await again.promise
  await periodic.stop()
  expect(count).toBe(2)
})
