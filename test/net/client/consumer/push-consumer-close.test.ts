/**
 * Goal: a listener can close its own consumer and await that, in every way to write it, and its
 * result still counts.
 * Method: a fake broker, and a `closeTimeoutMs` that is longer than a test may take.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { PushConsumer } from '../../../../net/client/consumer/push-consumer.ts'
import type { PushConsumerOptions } from '../../../../net/client/consumer/push-options.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { PushPlace } from './push-place.ts'

const place = new PushPlace()
/** Longer than a test may take. */
const closeTimeoutMs = 100_000

type Close = (consumer: PushConsumer) => Promise<unknown>

const awaited: Close = (consumer) => consumer.close()

test.each<[string, Close, Partial<PushConsumerOptions>]>([
  ['waits for it', awaited, {}],
  ['waits for it, in order', awaited, { consumeMode: 'orderly' }],
  ['waits for it behind a then', (consumer) => sleep(1).then(() => consumer.close()), {}],
  [
    'waits for it among others',
    (consumer) => Promise.all([sleep(1), (async () => consumer.close())()]),
    {},
  ],
  ['disposes of it', (consumer) => consumer[Symbol.asyncDispose](), {}],
  [
    'does not wait for it',
    async (consumer) => {
      void consumer.close()
    },
    {},
  ],
])('a listener that closes its consumer and %s', async (_, close, options) => {
  const started = Promise.withResolvers<PushConsumer>()
  const bodies: string[] = []
  place.append('a', 'b')
  const consumer = await place.start({
    ...options,
    closeTimeoutMs,
    consumeConcurrency: 1,
    onMessage: async ([message]) => {
      bodies.push(message!.body.toString())
      await close(await started.promise)
      return 'success'
    },
  })
  started.resolve(consumer)
  await consumer.closed
  // The message counts as consumed, and no other call has begun.
  expect(place.committed()).toBe(1)
  expect(bodies).toEqual(['a'])
})

test('a listener closes its consumer before its first await', async () => {
  const consumer: PushConsumer = await place.start({
    closeTimeoutMs,
    onMessage: async () => {
      await consumer.close()
      return 'success'
    },
  })
  place.append('a')
  await consumer.closed
  expect(place.committed()).toBe(1)
})

test('close waits for the other calls of the listener', async () => {
  const started = Promise.withResolvers<PushConsumer>()
  const slow = Promise.withResolvers<void>()
  let callCount = 0
  const ends: string[] = []
  place.append('closes', 'slow')
  const consumer = await place.start({
    closeTimeoutMs,
    onMessage: async ([message]) => {
      callCount += 1
      if (message!.body.toString() === 'slow') await slow.promise
      else await (await started.promise).close()
      ends.push(message!.body.toString())
      return 'success'
    },
  })
  // The second call may begin in a later turn, and none begins after a close.
  await expect.poll(() => callCount).toBe(2)
  started.resolve(consumer)
  await expect.poll(() => consumer.status).toBe('closing')
  slow.resolve()
  await consumer.closed
  expect(ends).toEqual(['slow', 'closes'])
  expect(place.committed()).toBe(2)
})

test('a slow close logs what it waits for', async () => {
  using clock = new TestClock()
  const held = Promise.withResolvers<void>()
  const lines: string[] = []
  const logger = { info: () => undefined, warn: (line: string) => lines.push(line), error: fail }
  place.append('a')
  let isCalled = false
  const consumer = await place.start({
    logger,
    onMessage: async () => {
      isCalled = true
      await held.promise
      return 'success'
    },
  })
  await expect.poll(() => isCalled).toBe(true)
  const closing = consumer.close()
  await clock.skip(2000)
  await expect
    .poll(() => lines)
    .toEqual([
      'a consumer of tests is closing and waits for 1 calls of its listener, at most 10000 ms',
    ])
  held.resolve()
  await closing
})

function fail(line: string): never {
  throw new Error(line)
}
