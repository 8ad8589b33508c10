/** Goal: batches wait to fill, and a listener can fail single messages. */
import { expect, test } from 'vitest'
import type { ConsumeResult, ReceivedMessage } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { PushPlace } from './push-place.ts'

const HOUR_MS = 3_600_000
const place = new PushPlace()

async function collectBatches(
  options: object,
  answer = (_: readonly ReceivedMessage[]): unknown => 'success',
) {
  const batches: string[] = []
  const consumer = await place.start({
    persistIntervalMs: 10,
    onMessage: async (messages) => {
      batches.push(messages.map(({ body }) => body).join(''))
      return answer(messages) as ConsumeResult
    },
    ...options,
  })
  return { batches, consumer }
}

function takeBack(): string[] {
  const offsets: string[] = []
  place.peer.on(RequestCode.CONSUMER_SEND_MSG_BACK, (request) => {
    offsets.push(request.extFields.get('offset')!)
    return createResponse(request, 0)
  })
  return offsets
}

test.each(['concurrently', 'orderly'])(
  'a batch fills over several pulls, %s',
  async (consumeMode) => {
    place.append(...'abcd')
    const { batches, consumer } = await collectBatches({
      consumeMode,
      pullCountMax: 1,
      batchSizeMax: 3,
      batchWaitMs: HOUR_MS,
    })
    await expect.poll(place.committed).toBe(3)
    await consumer.close()
    expect([batches, place.committed()]).toEqual([['abc'], 3])
  },
)

test('a batch that does not fill is delivered after the wait', async () => {
  place.append('a')
  const { batches } = await collectBatches({ batchSizeMax: 9, batchWaitMs: 20 })
  await expect.poll(() => batches).toEqual(['a'])
})

test.each([{ queueCountMax: 2 }, { queueSpanMax: 1 }])(
  'flow control ends the wait: %o',
  async (limit) => {
    place.append(...'abcd')
    const { batches } = await collectBatches({
      ...limit,
      pullCountMax: 1,
      batchSizeMax: 9,
      batchWaitMs: HOUR_MS,
    })
    await expect.poll(() => batches).toEqual(['ab', 'cd'])
  },
)

test.each([
  { batchWaitMs: 5 },
  { batchWaitMs: -1, batchSizeMax: 2 },
  { batchWaitMs: 5, batchSizeMax: 2, requestMode: 'pop', consumeMode: 'orderly' },
])('a wait without effect is rejected: %o', async (options) => {
  await expect(collectBatches(options)).rejects.toThrow(/batchWaitMs/)
})

test('only failed messages go back to the broker, also if a copy names them', async () => {
  const returned = takeBack()
  place.append(...'abc')
  const { consumer } = await collectBatches({ batchSizeMax: 3 }, ([, b]) => ({
    failed: [{ ...b }],
  }))
  await expect.poll(place.committed).toBe(3)
  expect(returned).toHaveLength(1)
  expect(consumer.stats()).toMatchObject({ consumedCount: 2, failedCount: 1 })
})

test.each([
  [[], 0],
  [[{ messageId: 'of another call' }], 2],
  [[undefined], 2],
])('after failed: %j, %i messages go back', async (failed, count) => {
  const returned = takeBack()
  place.append(...'ab')
  await collectBatches({ batchSizeMax: 2 }, () => ({ failed }))
  await expect.poll(place.committed).toBe(2)
  expect(returned).toHaveLength(count)
})

test('an orderly listener cannot let a message pass a failed one', async () => {
  place.append(...'ab')
  const { batches } = await collectBatches(
    { consumeMode: 'orderly', batchSizeMax: 2, suspendMs: 10 },
    ([a]) => (a?.reconsumeTimes === 0 ? { failed: [a] } : 'success'),
  )
  await expect.poll(() => batches).toEqual(['ab', 'ab'])
})
