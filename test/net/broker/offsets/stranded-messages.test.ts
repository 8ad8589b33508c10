/** Goal: messages in queues beyond `readQueueNums` count, but only for groups that miss them. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { numbered, PopBroker, Subscription } from '../pop/pop-broker.ts'
import { commit } from '../retention/losses.ts'

/** Its group has five messages to read in queue 3. */
async function behind(running: PopBroker): Promise<Subscription> {
  const reader = await running.subscribe(4)
  await commit(reader, 0)
  await reader.send(numbered(5), { queueId: 3 })
  return reader
}

const lagOf = async (reader: Subscription) => (await reader.progress()).lag
const warnings = ({ log }: PopBroker) => log.filter((line) => line.includes('no consumer can read'))

function reset({ group, topic }: Subscription, timestamp: number): Record<string, string | number> {
  return { group, topic, timestamp, isForce: 'true' }
}

test.each([2, 4])(
  'with %i write queues, they are lag and are logged, also after a restart',
  async (writeQueueNums) => {
    await using running = await PopBroker.start()
    const reader = await behind(running)
    await reader.createTopic(2, { writeQueueNums })
    expect(await lagOf(reader)).toBe(5)
    await reader.createTopic(2, { writeQueueNums, perm: 4 })
    expect(warnings(running)).toEqual([
      `topic ${reader.topic} has unconsumed messages that no consumer can read ` +
        'with readQueueNums=2: ' +
        `5 for group ${reader.group}. Set readQueueNums to 4 until they are consumed`,
    ])
    await running.broker.close()
    await running.open()
    expect(await lagOf(reader)).toBe(5)
  },
)

test('a reset gives them up, and a later one does not bring them back', async () => {
  await using running = await PopBroker.start()
  const reader = await behind(running)
  await reader.createTopic(2)
  for (const timestamp of [-1, 0]) {
    await reader.demand(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, reset(reader, timestamp))
    expect(await lagOf(reader)).toBe(0)
  }
})

test('so does a reset that the consumers carry out', async () => {
  await using running = await PopBroker.start({ useServerSideResetOffset: false })
  const reader = await behind(running)
  await reader.createTopic(1)
  const heartbeat = { clientID: 'one', consumerDataSet: [{ groupName: reader.group }] }
  await reader.demand(RequestCode.HEART_BEAT, {}, heartbeat)
  await reader.demand(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, reset(reader, -1))
  expect(await lagOf(reader)).toBe(0)
})

test('one of them can be skipped', async () => {
  await using running = await PopBroker.start()
  const reader = await behind(running)
  await reader.createTopic(2)
  const { group, topic } = reader
  await reader.demand(RequestCode.SKIP_MESSAGE, { group, topic, queueId: 3 })
  expect(await lagOf(reader)).toBe(4)
})

test('a skip waits for the queue to be built', async () => {
  await using running = await PopBroker.start()
  const reader = await behind(running)
  const { building, log, progress } = running.broker.store
  await progress.whenBuilt(log.writtenOffset)
  building.limit(log.writtenOffset)
  await reader.send(numbered(1), { queueId: 2 })
  const waits = vi.spyOn(progress, 'whenBuilt')
  const { group, topic } = reader
  const asked = { group, topic, queueId: 2, offset: 0, isDryRun: 'true' }
  const skipped = reader.demand(RequestCode.SKIP_MESSAGE, asked)
  await Promise.race([skipped, vi.waitUntil(() => waits.mock.calls.length > 0, { interval: 1 })])
  building.limit(log.writtenOffset)
  expect(JSON.parse((await skipped).body.toString())).toMatchObject({ offset: 0 })
})

test('a drained queue leaves no trace, also for a group that begins later', async () => {
  await using running = await PopBroker.start()
  const reader = await behind(running)
  await reader.ack(...(await reader.take(5)))
  await reader.createTopic(2)
  const later = new Subscription(running.ask, reader.topic)
  await commit(later, 0)
  for (const { group } of [reader, later]) {
    const { body } = await reader.demand(RequestCode.GET_CONSUME_STATS, { consumerGroup: group })
    expect(body.toString().match(/"queueId":\d/g)).toEqual(['"queueId":0', '"queueId":1'])
  }
  expect(warnings(running)).toEqual([])
})

const BEGINNINGS = {
  async 'from the first message'(later: Subscription) {
    const consumer = { groupName: later.group, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' }
    await later.demand(RequestCode.HEART_BEAT, {}, { clientID: 'one', consumerDataSet: [consumer] })
    await commit(later, 0)
  },
  async 'by a reset'(later: Subscription) {
    await later.demand(
      RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
      {},
      { groupName: later.group },
    )
    await later.demand(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, reset(later, 0))
  },
}

test.each(Object.entries(BEGINNINGS))(
  'a group that begins %s has no lag in queues that were removed before',
  async (_, begin) => {
    await using running = await PopBroker.start()
    const reader = await behind(running)
    await reader.createTopic(2)
    const later = new Subscription(running.ask, reader.topic)
    await begin(later)
    await running.ask(RequestCode.UPDATE_BROKER_CONFIG, {}, Buffer.from('brokerPermission=4'))
    await reader.createTopic(1)
    expect(warnings(running)).toHaveLength(2)
    expect([await lagOf(reader), await lagOf(later)]).toEqual([5, 0])
  },
)

test('a group that had subscribed has their lag, although it reads only afterwards', async () => {
  await using running = await PopBroker.start()
  const reader = await behind(running)
  const later = new Subscription(running.ask, reader.topic)
  const subscriptionDataSet = [{ topic: reader.topic, subString: '*' }]
  const consumerDataSet = [{ groupName: later.group, subscriptionDataSet }]
  await later.demand(RequestCode.HEART_BEAT, {}, { clientID: 'one', consumerDataSet })
  await reader.createTopic(2)
  await commit(later, 0)
  expect(await lagOf(later)).toBe(5)
})

test('offsets from RocketMQ make no lag in removed queues that they lack', async () => {
  await using running = await PopBroker.start()
  const reader = await behind(running)
  await reader.createTopic(2)
  const { work } = running.broker.store.layout
  await running.broker.close()
  for (const name of ['group-topics.json', 'group-topics.json.bak']) {
    rmSync(join(work, name), { force: true })
  }
  await running.open()
  expect(await lagOf(reader)).toBe(0)
})

test('only the request that removes queues counts their messages', async () => {
  await using running = await PopBroker.start()
  const { topic } = await behind(running)
  const fields = { topic, defaultTopic: 'TBW102', topicFilterType: 'SINGLE_TAG', order: false }
  const change = { ...fields, readQueueNums: 2, writeQueueNums: 2, perm: 6 }
  const remark = async () => (await running.ask(RequestCode.UPDATE_AND_CREATE_TOPIC, change)).remark
  expect([await remark(), await remark()]).toEqual([expect.stringContaining('5 for'), undefined])
})
