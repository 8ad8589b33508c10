import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { QueueTails } from '../../../engine/log/queue-tail.ts'

test('a retired topic is forgotten, unless a tail is held or has got a message', async () => {
  const tails = new QueueTails(() => 0)
  const held = tails.tail('Held', 0)
  for (const topic of ['Gone', 'Held', 'Used']) {
    tails.tail(topic, 1)
    tails.retire(topic)
  }
  tails.tail('Used', 1).nextQueueOffset = 5
  tails.retire('Used')
  tails.known('Other', 0)
  await setImmediate()
  setFlagsFromString('--expose-gc')
  runInNewContext('gc')()
  expect(tails.all().map(({ topic }) => topic)).toEqual(['Used', 'Held', 'Held'])
  expect(tails.tail('Held', 0)).toBe(held)
  expect(tails.tail('Used', 1).nextQueueOffset).toBe(5)
})
