/** `mqadmin queryCq` for queues that RocketMQ wrote with `enableConsumeQueueExt`. */
import { expect, test } from 'vitest'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { QueryConsumeQueueResponseBody } from '../../../../net/protocol/query-consume-queue.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import { createRequest } from '../../../../net/remoting/remoting-command.ts'
import { startOnJavaStore } from '../../../helpers/java-store-broker.ts'
import { REQUEST_TIMEOUT_MS } from '../../../helpers/request-of.ts'
import { unpackStoreFixture } from '../../../helpers/store-fixtures.ts'

test('extended units are shown as Java shows them', async () => {
  await using java = await unpackStoreFixture('extended')
  await using server = await startOnJavaStore(java)
  await using client = new RemotingClient()
  const extFields = new Map(
    Object.entries({ topic: 'Order', queueId: '0', index: '0', count: '9' }),
  )
  const request = createRequest(RequestCode.QUERY_CONSUME_QUEUE, { extFields })
  const answer = await client.invoke(server.brokerAddress, request, REQUEST_TIMEOUT_MS)
  const { queueData } = decodeBody(QueryConsumeQueueResponseBody, answer.body)
  const [first, second] = java.expected.messages.filter(
    ({ topic, queueId }) => topic === 'Order' && queueId === 0,
  )
  // The first was stored before there was a filter to note anything for.
  expect(queueData[0]).toMatchObject({
    tagsCode: 109871,
    extendDataJson: `{"msgStoreTime":${first!.storeTimestamp},"size":20,"tagsCode":109871}`,
  })
  const filterBitMap = Array.from({ length: 14 }, () => 0)
  const fields = { filterBitMap, msgStoreTime: second!.storeTimestamp, size: 34, tagsCode: 3125530 }
  expect(queueData[1]).toMatchObject({
    tagsCode: 3125530,
    extendDataJson: JSON.stringify(fields),
    bitMap: `${'0'.repeat(48)}\n${'0'.repeat(64)}\n`,
  })
})
