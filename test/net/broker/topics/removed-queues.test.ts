import { expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { PopBroker } from '../pop/pop-broker.ts'

test.each([
  ['NORMAL', { readQueueNums: 3, writeQueueNums: 3 }, 1],
  ['NORMAL', { readQueueNums: 8, writeQueueNums: 3 }, 1],
  ['NORMAL', { readQueueNums: 8, writeQueueNums: 0 }, 7],
  ['PRIORITY', { readQueueNums: 3, writeQueueNums: 3 }, 2],
])('a message of a %s topic that has waited finds a queue of %o', async (type, counts, queueId) => {
  await using running = await PopBroker.start()
  const reader = await running.subscribe(8)
  await reader.send(['open'], { queueId: 7, TRAN_MSG: 'true', PGROUP: 'shop', UNIQ_KEY: 'A1' })
  await reader.createTopic(8, { ...counts, attributes: `+message.type=${type}` })
  const half = { producerGroup: 'shop', msgId: 'A1', tranStateTableOffset: 0, commitLogOffset: 0 }
  await reader.demand(RequestCode.END_TRANSACTION, { ...half, commitOrRollback: 8 })
  await expect.poll(() => running.broker.store.maxQueueOffset(reader.topic, queueId)).toBe(1)
})
