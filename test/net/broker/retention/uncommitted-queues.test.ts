/**
 * Goal: retention, lag and the count of losses cover the queues that a group would read, although
 * it has no offset in them.
 * Method: segments of ten messages, deleted by request.
 */
import { describe, expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { until } from '../../../helpers/until.ts'
import { PopBroker, Subscription } from '../pop/pop-broker.ts'
import { commit, large, lossOf } from './losses.ts'

/** Nothing expires before {@link expire}, while a backlog has no group yet. */
const store = { fileReservedMs: 60_000, deleteSegmentIntervalMs: 10, cleanResourceIntervalMs: 50 }

/** Each leaves 23 messages in queue 1 of the topic that it returns. */
const BACKLOGS = {
  async 'the first retries'(running: PopBroker) {
    const retries = new Subscription(running.ask, '%RETRY%billing', 'billing')
    await retries.saveGroup({ retryQueueNums: 2 })
    await retries.createTopic(2)
    await retries.send(large(23), { queueId: 1 })
    return retries
  },
  async 'messages in a queue that the topic has lost'(running: PopBroker) {
    const reader = await running.subscribe(2)
    await commit(reader, 0)
    await reader.send(large(23), { queueId: 1 })
    await reader.createTopic(1)
    return reader
  },
  async 'messages from before the first commit in another queue'(running: PopBroker) {
    const reader = await running.subscribe(2)
    await reader.send(large(23), { queueId: 1 })
    await commit(reader, 0)
    return reader
  },
}

async function expire(running: PopBroker): Promise<void> {
  running.nowMs += 3_600_000
  await running.ask(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
}

describe.each(Object.entries(BACKLOGS))('%s', (_, leaveBacklog) => {
  test('are kept until the subscription is deleted', async () => {
    await using running = await PopBroker.start({ store, keepUnconsumedMessages: true })
    const reader = await leaveBacklog(running)
    const { group, topic } = reader
    const oldest = () => running.broker.store.minQueueOffset(topic, 1)
    await expire(running)
    await until(() => oldest() > 0 || running.log.join().includes(`${topic} hold the oldest`))
    expect([oldest(), (await reader.progress()).lag]).toEqual([0, 23])
    await reader.demand(RequestCode.DELETE_SUBSCRIPTION, { group, topic })
    await expire(running)
    await until(() => oldest() === 20)
    expect(await lossOf(reader)).toMatchObject({ lost: 0 })
  })

  test('are otherwise counted as lost', async () => {
    await using running = await PopBroker.start({ store, keepUnconsumedMessages: false })
    const reader = await leaveBacklog(running)
    await expire(running)
    await until(() => running.broker.store.minQueueOffset(reader.topic, 1) === 20)
    expect(await lossOf(reader)).toMatchObject({ lost: 20 })
  })
})

test.each([
  ['CONSUME_FROM_FIRST_OFFSET', 3],
  ['CONSUME_FROM_LAST_OFFSET', 0],
])('in an old topic, a group with %s has a lag of %i', async (consumeFromWhere, lag) => {
  await using running = await PopBroker.start({ store })
  const reader = await running.subscribe(2)
  await reader.send(large(13), { queueId: 1 })
  await expire(running)
  await until(() => running.broker.store.minQueueOffset(reader.topic, 1) === 10)
  const consumerDataSet = [{ groupName: reader.group, consumeFromWhere }]
  await reader.demand(RequestCode.HEART_BEAT, {}, { clientID: 'one', consumerDataSet })
  await commit(reader, 0)
  expect(await reader.progress()).toMatchObject({ lag })
})

/** A group commits in queue 0 when queue 1 has the offsets 10 to 12, and comes there later. */
async function queryOldQueue(consumeType: string) {
  await using running = await PopBroker.start({ store })
  const reader = await running.subscribe(2)
  await reader.send(large(13), { queueId: 1 })
  await expire(running)
  await until(() => running.broker.store.minQueueOffset(reader.topic, 1) === 10)
  const consumerDataSet = [{ groupName: reader.group, consumeType }]
  await reader.demand(RequestCode.HEART_BEAT, {}, { clientID: 'one', consumerDataSet })
  await commit(reader, 0)
  await reader.send(['meanwhile'], { queueId: 1 })
  const fields = { consumerGroup: reader.group, topic: reader.topic, queueId: 1 }
  return await running.ask(RequestCode.QUERY_CONSUMER_OFFSET, fields)
}

test('a consumer that comes late to an old queue starts where its group began', async () => {
  const { extFields } = await queryOldQueue('CONSUME_PASSIVELY')
  expect(extFields.get('offset')).toBe('13')
})

test('a pull consumer chooses its start there, whatever its heartbeat says', async () => {
  const { code } = await queryOldQueue('CONSUME_ACTIVELY')
  expect(code).toBe(ResponseCode.QUERY_NOT_FOUND)
})
