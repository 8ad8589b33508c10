/**
 * Goal: a consumer keeps within its limits, pauses on demand, and sends back the messages of a
 * listener that takes too long.
 * Method: a fake broker, and listeners that wait for the test.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { PushPlace } from './push-place.ts'

/** The memory of a message of {@link bodiesOf}: its record, and its entries in the heap. */
const MESSAGE_BYTES = 102 + 100

const place = new PushPlace()

function bodiesOf(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `m${index}`.padEnd(10, '.'))
}

/** The highest offset of the pulls from each of the two queues of `T`. */
function offsetsAsked(): number[] {
  const pulls = place.peer
    .requestsOf(RequestCode.PULL_MESSAGE)
    .filter(({ extFields }) => extFields.get('topic') === 'T')
  return [0, 1].map((queueId) =>
    Math.max(
      ...pulls
        .filter(({ extFields }) => Number(extFields.get('queueId')) === queueId)
        .map(({ extFields }) => Number(extFields.get('queueOffset'))),
    ),
  )
}

test.each([
  // Three queues, with that of the retry topic.
  ['count', { totalCountMax: 60 }],
  ['size', { totalBytesMax: 60 * MESSAGE_BYTES }],
  ['span', { queueSpanMax: 19 }],
])('with a bound of %s the queues hold equal parts', async (_, bound) => {
  const hold = Promise.withResolvers<void>()
  for (const body of bodiesOf(100)) {
    place.broker.append('T', 0, { body })
    place.broker.append('T', 1, { body })
  }
  let done = 0
  await place.start({
    ...bound,
    pullCountMax: 5,
    onMessage: async () => {
      await hold.promise
      done += 1
      return 'success'
    },
  })
  await expect.poll(offsetsAsked).toEqual([15, 15])
  // And no further.
  await sleep(80)
  expect(offsetsAsked()).toEqual([15, 15])
  hold.resolve()
  await expect.poll(() => done).toBe(200)
})

/** The number of messages that each pull from the first queue of `T` asked for. */
function countsAsked(): number[] {
  return place.peer
    .requestsOf(RequestCode.PULL_MESSAGE)
    .filter(({ extFields }) => extFields.get('topic') === 'T' && extFields.get('queueId') === '0')
    .map(({ extFields }) => Number(extFields.get('maxMsgNums')))
}

test.each([
  ['grow to half of the limit, and wait for room', { queueCountMax: 320 }, [32, 64, 128]],
  ['grow in order too', { queueCountMax: 201, consumeMode: 'orderly' }, [32, 64, 100]],
  [
    'exceed a size by a quarter at most',
    { queueBytesMax: 160 * MESSAGE_BYTES },
    [32, 40, 40, 40, 40],
  ],
  ['exceed a span by a quarter at most', { queueSpanMax: 160 }, [32, 40, 40, 40, 40]],
  ['keep all calls busy', { queueCountMax: 100, consumeConcurrency: 100 }, [32, 32, 32, 32]],
  ['keep a size that is set', { queueCountMax: 100, pullCountMax: 32 }, [32, 32, 32, 32]],
] as const)('the pulls of a consumer that lags %s', async (_, options, counts) => {
  const hold = Promise.withResolvers<void>()
  place.append(...bodiesOf(500))
  const offsets = new Set<number>()
  await place.start({
    ...options,
    onMessage: async ([message]) => {
      await hold.promise
      offsets.add(message!.queueOffset)
      return 'success'
    },
  })
  await expect.poll(countsAsked, { interval: 5 }).toEqual(counts)
  await sleep(20)
  expect(countsAsked()).toEqual(counts)
  hold.resolve()
  await expect.poll(() => offsets.size, { interval: 5 }).toBe(500)
})

test('a paused consumer neither pulls nor calls until it is resumed', async () => {
  place.append('a')
  const bodies = await place.collect()
  await expect.poll(() => bodies).toEqual(['a'])
  const [consumer] = place.consumers
  await expect.poll(() => offsetsAsked()[0]).toBe(1)
  consumer!.pause()
  // The pull that waits at the broker still returns a message.
  place.append('b')
  await sleep(20)
  place.append('c')
  await sleep(50)
  expect(bodies).toEqual(['a'])
  expect(offsetsAsked()[0]).toBe(1)
  expect(consumer!.assigned).toHaveLength(3)
  consumer!.resume()
  await expect.poll(() => bodies).toEqual(['a', 'b', 'c'])
})

test('the messages of a late call are sent back, and its result does not count', async () => {
  const taken: (string | undefined)[] = []
  place.peer.on(RequestCode.CONSUMER_SEND_MSG_BACK, (request) => {
    taken.push(request.extFields.get('offset'), request.extFields.get('delayLevel'))
    return createResponse(request, 0)
  })
  place.append('stuck', 'good')
  const hold = Promise.withResolvers<void>()
  const ended = Promise.withResolvers<void>()
  await place.start({
    consumeTimeoutMs: 30,
    persistIntervalMs: 10,
    onMessage: async ([message]) => {
      if (message!.body.toString() === 'good') return 'success'
      await hold.promise
      ended.resolve()
      return 'later'
    },
  })
  await expect.poll(() => taken).toEqual(['0', '3'])
  await expect.poll(place.committed).toBe(2)
  hold.resolve()
  await ended.promise
  await sleep(20)
  expect(taken).toHaveLength(2)
})

test('an orderly listener has no time limit', async () => {
  place.append('slow', 'next')
  const bodies: string[] = []
  await place.start({
    consumeMode: 'orderly',
    consumeTimeoutMs: 10,
    onMessage: async ([message]) => {
      await sleep(60)
      bodies.push(message!.body.toString())
      return 'success'
    },
  })
  await expect.poll(() => bodies).toEqual(['slow', 'next'])
  expect(place.peer.requestsOf(RequestCode.CONSUMER_SEND_MSG_BACK)).toEqual([])
})

test('a listener that never waits lets the event loop run between its calls', async () => {
  place.append(...bodiesOf(4))
  const events: string[] = []
  await place.start({
    onMessage: async () => {
      if (events.push('call') === 1) setImmediate(() => events.push('tick'))
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 15)
      return 'success'
    },
  })
  await expect.poll(() => events).toHaveLength(5)
  expect(events.at(-1)).toBe('call')
})
