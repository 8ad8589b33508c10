/**
 * Goal: a group that reads a topic misses nothing in its new queues, and holds nothing once it has
 * left.
 * Method: segments of ten messages, deleted by request.
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { GroupList } from '../../../../net/protocol/connections.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { BrokerGroup } from '../../../helpers/broker-group.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { until } from '../../../helpers/until.ts'
import { PopBroker, Subscription } from '../pop/pop-broker.ts'
import { commit, large, lossOf } from './losses.ts'

const HOUR_MS = 3_600_000
const store = { fileReservedMs: 0, deleteSegmentIntervalMs: 10, cleanResourceIntervalMs: 50 }

async function groupsOf(reader: Subscription): Promise<string[]> {
  const fields = { topic: reader.topic }
  const { body } = await reader.demand(RequestCode.QUERY_TOPIC_CONSUME_BY_WHO, fields)
  return decodeBody(GroupList, body).groupList
}

function subscribe({ ask, group }: Subscription, topic: string): Promise<unknown> {
  const subscriptionDataSet = [{ topic, subString: '*', expressionType: 'TAG', subVersion: 1 }]
  const consumer = {
    groupName: group,
    consumeType: 'CONSUME_PASSIVELY',
    messageModel: 'CLUSTERING',
    consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
    subscriptionDataSet,
  }
  const body = JSON.stringify({ clientID: 'one', consumerDataSet: [consumer] })
  return ask(RequestCode.HEART_BEAT, {}, Buffer.from(body))
}

test('in an added queue, a known group has a loss and starts at the oldest message', async () => {
  await using running = await PopBroker.start({ store, keepUnconsumedMessages: false })
  const known = await running.subscribe()
  const { topic } = known
  await commit(known, 0)
  // As in a store of an earlier release.
  await running.broker.close()
  rmSync(join(running.folder.path, 'agena', 'group-topics.json'))
  await running.open()
  await known.createTopic(2)
  await known.send(large(13), { queueId: 1 })
  running.nowMs += HOUR_MS
  await known.demand(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
  await until(async () => (await lossOf(known)).lost === 10)

  const fresh = new Subscription(running.ask, topic)
  await commit(fresh, 0)
  const query = ({ group }: Subscription) =>
    running.ask(RequestCode.QUERY_CONSUMER_OFFSET, { consumerGroup: group, topic, queueId: 1 })
  expect((await query(known)).extFields.get('offset')).toBe('10')
  expect((await query(fresh)).code).toBe(ResponseCode.QUERY_NOT_FOUND)
})

test('a topic holds the log until the consumers have run without it for a minute', async () => {
  using clock = new TestClock()
  await using running = await PopBroker.start({ store, keepUnconsumedMessages: true })
  const reader = await running.subscribe()
  await commit(reader, 0)
  await reader.send(large(13))
  await subscribe(reader, 'Other')
  running.nowMs += HOUR_MS
  await reader.demand(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
  await until(() => running.log.some((line) => line.includes('hold the oldest segment')))
  await clock.skip(2_000)
  await clock.skip(20_000)
  expect(running.log.join()).not.toContain('no longer subscribe')
  await until(async () => {
    await subscribe(reader, 'Other')
    await clock.skip(10_000)
    return running.log.some((line) => line.includes('no longer subscribe'))
  })
  await until(() => running.broker.store.minQueueOffset(reader.topic, 0) === 10)
  expect(await lossOf(reader)).toMatchObject({ lost: 0 })
  await running.broker.close()
  await running.open()
  expect(await groupsOf(reader)).toEqual([])
  await reader.pop()
  expect(await groupsOf(reader)).toEqual([reader.group])
})

test('retries end with their subscription, even those that come after it', async () => {
  await using running = await PopBroker.start()
  const reader = await running.subscribe()
  const { group, topic } = reader
  const retries = new Subscription(running.ask, reader.retryTopic, group)
  await reader.send(['one'])
  await reader.take(1)
  await reader.demand(RequestCode.DELETE_SUBSCRIPTION, { group, topic })
  running.nowMs += HOUR_MS
  await until(() => running.broker.store.maxQueueOffset(retries.topic, 0) === 1)
  expect([await groupsOf(reader), await groupsOf(retries)]).toEqual([[], []])
  await reader.take(1)
  expect([await groupsOf(reader), await groupsOf(retries)]).toEqual([[group], [group]])
})

test('a deleted subscription stays deleted after a failover, and keeps its offsets', async () => {
  await using brokers = await BrokerGroup.start(['minInSyncReplicas=1'], { names: ['one', 'two'] })
  const ended = new Subscription((...request) => brokers.ask(brokers.master, ...request))
  const running = new Subscription(ended.ask, ended.topic)
  const end = ({ ask, group, topic }: Subscription) =>
    ask(RequestCode.DELETE_SUBSCRIPTION, { group, topic })
  await ended.createTopic(1)
  await ended.send(['one', 'two'])
  for (const reader of [ended, running]) await commit(reader, 1)
  await subscribe(running, running.topic)
  expect(await groupsOf(ended)).toEqual([running.group, ended.group])
  expect(await groupsOf(new Subscription(ended.ask, 'Other'))).toEqual([])
  expect((await end(running)).code).toBe(ResponseCode.INVALID_PARAMETER)
  expect((await end(ended)).code).toBe(ResponseCode.SUCCESS)
  await brokers.failOver()
  expect(await groupsOf(ended)).toEqual([running.group])
  expect(await ended.committedOffset()).toBe(1)
})
