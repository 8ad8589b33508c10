/**
 * Goal: the guarantees hold in consumers, which deliver messages again.
 * Method: a fake broker from which two members of a group get the same messages.
 */
import { expect, test } from 'vitest'
import { type ConsumeMode, idempotent, memoryStore } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { PushPlace } from '../consumer/push-place.ts'

const place = new PushPlace()
const CLOSE_TIMEOUT_MS = 20_000

test.each<ConsumeMode>(['concurrently', 'orderly'])(
  'a duplicate in the queue is consumed once: %s',
  async (consumeMode) => {
    const properties = [{ UNIQ_KEY: 'a' }, { UNIQ_KEY: 'b' }, { UNIQ_KEY: 'a' }, { UNIQ_KEY: 'c' }]
    for (const ids of properties) {
      place.broker.append('T', 0, { body: ids.UNIQ_KEY, properties: ids })
    }
    const seen: string[] = []
    const onMessage = idempotent(
      async (messages) => {
        seen.push(...messages.map(({ body }) => body.toString()))
        return 'success'
      },
      { store: memoryStore() },
    )
    // One call at a time: a duplicate of a message in work is put off.
    const limits = { consumeConcurrency: 1, batchSizeMax: 2, persistIntervalMs: 10 }
    await place.start({ onMessage, consumeMode, ...limits })
    await expect.poll(place.committed).toBe(4)
    expect(seen).toEqual(['a', 'b', 'c'])
  },
)

test('the new owner of a queue puts off a message that the old one still works on', async () => {
  const putOff: (string | undefined)[] = []
  place.peer.on(RequestCode.CONSUMER_SEND_MSG_BACK, (request) => {
    putOff.push(request.extFields.get('originMsgId'))
    return createResponse(request, 0)
  })
  for (const queueId of [0, 1]) {
    const body = `m${queueId}`
    place.broker.append('T', queueId, { body, properties: { UNIQ_KEY: body } })
  }
  const end = Promise.withResolvers<'success'>()
  const started: string[] = []
  const store = memoryStore()
  const onMessage = idempotent(
    async ([message]) => {
      started.push(message!.messageId)
      return end.promise
    },
    { store },
  )
  await place.start({ onMessage })
  await expect.poll(() => started.toSorted()).toEqual(['m0', 'm1'])
  const second = await place.start({ onMessage })
  await expect.poll(() => putOff).toHaveLength(1)
  const [queue] = second.assigned.filter(({ topic }) => topic === 'T')
  expect(putOff).toEqual([`m${queue?.queueId}`])
  expect(started).toHaveLength(2)
  end.resolve('success')
})

test('a wrapped listener can close its own consumer', async () => {
  const closed = Promise.withResolvers<void>()
  const consumer = await place.start({
    closeTimeoutMs: CLOSE_TIMEOUT_MS,
    onMessage: idempotent(
      async () => {
        await consumer.close()
        closed.resolve()
        return 'success'
      },
      { store: memoryStore() },
    ),
  })
  const startedMs = performance.now()
  place.append('a')
  await closed.promise
  // Otherwise `close` waits for the listener, which waits for it.
  expect(performance.now() - startedMs).toBeLessThan(CLOSE_TIMEOUT_MS)
})
