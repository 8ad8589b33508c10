/** Where a group without an offset starts in a queue whose first messages are only in the tier. */
import { expect, test } from 'vitest'
import { INIT_MODE } from '../../../../net/protocol/pop/pop-headers.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { bodiesOf, Subscription } from '../pop/pop-broker.ts'
import { tieredBroker } from '../tier/tiered-broker.ts'

const LAST = { initMode: INIT_MODE.LAST }

test('only a known group, or one that asks for the first message, reads history', async () => {
  await using tiered = await tieredBroker({ tierLocalBytesMax: 0 })
  const { running } = tiered
  const known = await running.subscribe()
  const { topic } = known
  const newGroup = () => new Subscription(running.ask, topic)
  await known.pop(LAST)
  await known.createTopic(2)
  await known.send(['a', 'b', 'c'], { queueId: 1 })
  const startOf = async ({ group }: Subscription) => {
    const fields = { consumerGroup: group, topic, queueId: 1 }
    const { code, extFields } = await running.ask(RequestCode.QUERY_CONSUMER_OFFSET, fields)
    return code === ResponseCode.QUERY_NOT_FOUND ? 'its choice' : extFields.get('offset')
  }
  expect(await startOf(newGroup())).toBe('0')
  expect(bodiesOf(await newGroup().take(3, LAST))).toEqual(['a', 'b', 'c'])

  await tiered.evict()
  expect([await startOf(newGroup()), await startOf(known)]).toEqual(['its choice', '0'])
  expect(bodiesOf(await newGroup().take(1, LAST))).toEqual(['c'])
  const first = { initMode: INIT_MODE.FIRST }
  expect(bodiesOf(await newGroup().take(3, first))).toEqual(['a', 'b', 'c'])
  expect(bodiesOf(await known.take(3, LAST))).toEqual(['a', 'b', 'c'])
})
