/** Goal: a retry goes only to a queue that its group reads. */
import { expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { numbered, PopBroker, Subscription } from '../pop/pop-broker.ts'

const COUNT = 12

async function prepare(running: PopBroker, retryQueueNums: number) {
  const reader = await running.subscribe()
  const { group } = reader
  await reader.send(['fails'])
  await reader.saveGroup({ retryQueueNums })
  await reader.demand(
    RequestCode.HEART_BEAT,
    {},
    { clientID: 'one', consumerDataSet: [{ groupName: group }] },
  )
  const retries = new Subscription(running.ask, `%RETRY%${group}`, group)
  const sendBack = async () => {
    const fields = { group, offset: 0, delayLevel: 1, unitMode: false }
    for (let count = 0; count < COUNT; count += 1)
      await reader.demand(RequestCode.CONSUMER_SEND_MSG_BACK, fields)
  }
  const readableCount = async () => {
    const { body } = await reader.demand(RequestCode.GET_TOPIC_CONFIG, { topic: retries.topic })
    const ids = Array.from({ length: JSON.parse(body.toString()).readQueueNums }, (_, id) => id)
    return ids.reduce((sum, id) => sum + running.broker.store.maxQueueOffset(retries.topic, id), 0)
  }
  return { reader, retries, sendBack, readableCount }
}

test.each([1, 0])('after retryQueueNums has grown from %i', async (before) => {
  await using running = await PopBroker.start()
  const { readableCount, reader, sendBack } = await prepare(running, before)
  await reader.saveGroup({ retryQueueNums: 8 })
  await sendBack()
  running.nowMs += 2_000
  await expect.poll(readableCount).toBe(COUNT)
})

test('when its topic loses queues while it waits', async () => {
  await using running = await PopBroker.start()
  const { readableCount, retries, sendBack } = await prepare(running, 8)
  await sendBack()
  await retries.createTopic(1)
  running.nowMs += 2_000
  await expect.poll(readableCount).toBe(COUNT)
})

test('when a client sends it to a queue that is only written', async () => {
  await using running = await PopBroker.start()
  const { readableCount, retries } = await prepare(running, 1)
  await retries.createTopic(1, { writeQueueNums: 4 })
  await retries.send(numbered(COUNT), { queueId: 3 })
  expect(await readableCount()).toBe(COUNT)
})
