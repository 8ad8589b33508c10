/**
 * Goal: each lite topic reaches its subscribers in order, and no wake-up is lost.
 * Method: raw gRPC and remoting calls to one broker, and a clock that skips.
 */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { lightNameOf } from '../../../../engine/format/light-names.ts'
import { LATE } from '../../../../net/grpc/forwarding/missed-changes.ts'
import { COPIES_MS, CROSSING_MS } from '../../../../net/protocol/lite-rules.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { Fields } from '../../../helpers/request-of.ts'
import { newName, RunningStandalone } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { createGroup, createTopic, storedIn } from '../../grpc/broker-setup.ts'
import { bodiesOf, receiveRequest, responsesOf } from '../../grpc/grpc-client.ts'
import { Subscription } from '../pop/pop-broker.ts'
import { createLiteGroup, EXCLUSIVE, LiteMember, WILDCARD } from './lite-member.ts'

let clock: TestClock
let broker: RunningStandalone

beforeAll(async () => {
  clock = new TestClock()
  broker = await RunningStandalone.start({ enableLmq: true, liteSubscriptionTimeoutMs: 40_000 })
})

afterAll(async () => {
  await broker[Symbol.asyncDispose]()
  clock[Symbol.dispose]()
})

async function prepare(attributes?: object, more?: object) {
  const topic = await createTopic(broker, 'LITE')
  const group = await createLiteGroup(broker, topic, attributes, more)
  const connect = (name = group) => new LiteMember(broker.server.grpcAddress, name, topic)
  return { topic, group, connect, one: connect(), other: connect() }
}

async function infoOf(code: number, fields: Fields): Promise<object> {
  const response = await broker.ask(code, fields)
  expect(response.code, response.remark).toBe(0)
  return JSON.parse(String(response.body))
}

test('a consumer gets its own names from their first message, with their offsets', async () => {
  const { one, other, topic } = await prepare()
  await one.send('bo:0', 'ann:0', 'cy:0', 'ann:1')
  await one.subscribe('ann')
  await other.subscribe('bo')
  const expected = [0, 1].map((queueOffset) => {
    return {
      topic: { name: topic },
      systemProperties: { liteTopic: 'ann', messageType: 'LITE', queueOffset },
    }
  })
  expect(await one.take()).toMatchObject(expected)
  expect(await other.drain()).toEqual(['bo:0'])
  await other.send('bo:1')
  await other.sync('PARTIAL_REMOVE', ['bo'])
  expect(await other.drain()).toEqual([])
  expect(await (await one.subscribe('bo')).drain()).toEqual(['bo:1'])
})

test('a filter skips messages, and the others keep their offsets', async () => {
  const { one, topic } = await prepare()
  await (await one.subscribe('ann')).send('ann:0')
  await one.client.send(topic, 'ann:1', { liteTopic: 'ann', tag: 'urgent' })
  const messages = await one.take({ filterExpression: { type: 'TAG', expression: 'urgent' } })
  expect(messages).toMatchObject([{ systemProperties: { queueOffset: 1 } }])
})

test('a message in flight holds up only its own name, for all members', async () => {
  const { one, other } = await prepare()
  await one.send('ann:0')
  await (await one.subscribe('ann')).receive(1)
  await one.send('ann:1', 'bo:0')
  expect(await (await other.subscribe('ann', 'bo')).drain()).toEqual(['bo:0'])
})

test.each([
  ['named', {}],
  ['wildcard', WILDCARD],
])('every event wakes a waiting receive of a %s group', async (kind, attributes) => {
  const { group, one, topic } = await prepare(attributes)
  if (kind === 'named') await one.subscribe('ann')
  const reset = () => {
    const fields = { topic: lightNameOf(topic, 'ann'), group, queueId: 0, offset: 0 }
    return broker.ask(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, {
      ...fields,
      timestamp: 0,
      isForce: true,
    })
  }
  const written = await one.wokenBy(() => one.send('ann:0', 'ann:1', 'ann:2'))
  const acknowledged = await one.wokenBy(() => one.ack(written))
  const due = await one.wokenBy(() => one.reject(acknowledged))
  const dead = await one.wokenBy(() =>
    one.client.settle('ForwardMessageToDeadLetterQueue', group, due),
  )
  const again = await one.wokenBy(reset)
  expect(bodiesOf([written, acknowledged, due, dead, again]).join()).toBe(
    'ann:0,ann:1,ann:1,ann:2,ann:0',
  )
  expect(due.systemProperties.deliveryAttempt).toBe(2)
})

test('a subscription wakes a receive, also after the earlier ones have lapsed', async () => {
  const { one } = await prepare()
  await one.send('ann:0')
  await one.ack(await one.wokenBy(() => one.subscribe('ann')))
  await clock.skip(41_000)
  await one.send('ann:1')
  expect(bodiesOf([await one.wokenBy(() => one.sync('COMPLETE_ADD', ['ann']))])).toEqual(['ann:1'])
})

test('a wildcard group gets the earlier names of its parent, and adds none', async () => {
  const { one } = await prepare(WILDCARD)
  await (await prepare()).one.send('foreign:0')
  await one.send('ann:0', 'bo:0')
  expect(await one.drain()).toEqual(['ann:0', 'bo:0'])
  expect(await one.sync('COMPLETE_ADD', [])).toBe('OK')
  expect(await one.sync('PARTIAL_ADD', ['ann'])).toBe('BAD_REQUEST')
})

test('a repeated set replaces the names, except for changes that it has crossed', async () => {
  const { one } = await prepare()
  await one.sync('COMPLETE_ADD', ['ann', 'bo'])
  await one.subscribe('cy')
  await one.sync('PARTIAL_REMOVE', ['bo'])
  await one.sync('COMPLETE_ADD', ['bo'])
  await one.send('ann:0', 'bo:0', 'cy:0')
  expect(await one.drain()).toEqual(['cy:0'])
  await clock.skip(CROSSING_MS + 1000)
  await one.sync('COMPLETE_ADD', ['bo'])
  await one.send('cy:1')
  expect(await one.drain()).toEqual(['bo:0'])
})

test('an evicted client gets nothing, even if it repeats its set or its receive', async () => {
  const { group, one, other } = await prepare(EXCLUSIVE)
  const stream = one.introduce()
  await stream.next('settings')
  await (await one.subscribe('ann')).send('ann:0')
  const [held] = await one.take({ attemptId: 'a' })
  await (await other.subscribe('ann')).send('ann:1')
  expect(await stream.next('notifyUnsubscribeLiteCommand')).toEqual({ liteTopic: 'ann' })
  expect(await one.take({ attemptId: 'a' })).toEqual([])
  await other.ack(await other.wokenBy(() => one.ack(held)))
  await clock.skip(CROSSING_MS + 1000)
  await one.sync('COMPLETE_ADD', ['ann'])
  await one.send('ann:2')
  expect(await one.drain()).toEqual([])
  await other.client.ask('NotifyClientTermination', { group: { name: group } })
  expect(await other.drain()).toEqual([])
  await one.subscribe('ann')
  await other.sync('COMPLETE_ADD', ['ann'])
  expect([await other.drain(), await one.drain()]).toEqual([[], ['ann:2']])
})

test('a client that ignores its eviction gets the name back once it is free', async () => {
  const { one, other } = await prepare(EXCLUSIVE)
  await one.subscribe('ann')
  await (await other.subscribe('ann')).send('ann:0')
  await other.sync('PARTIAL_REMOVE', ['ann'])
  await one.sync('COMPLETE_ADD', ['ann'])
  expect(await one.drain(), 'this repetition may have crossed the notice').toEqual([])
  await clock.skip(CROSSING_MS + 1000)
  await one.sync('COMPLETE_ADD', ['ann'])
  expect(await one.drain()).toEqual(['ann:0'])
})

/** Sends a subscription as another broker forwards it. */
function forward({ client, group, topic }: LiteMember, version: number, note = '') {
  const names = { group: { name: group }, topic: { name: topic }, liteTopicSet: ['ann'] }
  const language = `BROKER:${Buffer.from(note).toString('base64url')}`
  return client.ask('SyncLiteSubscription', { ...names, version }, { 'x-mq-language': language })
}

test.each(['1234', '4321', '2143', '3412', '1342'])(
  'simultaneous subscriptions have one winner, with their copies in the order %s',
  async (order) => {
    const { one, other } = await prepare(EXCLUSIVE)
    const [lost, won] = [one.introduce(), other.introduce()]
    await Promise.all([lost.next('settings'), won.next('settings')])
    await Promise.all(order.split('').map((at) => forward(+at % 2 === 1 ? one : other, +at)))
    await one.send('ann:0')
    expect([await one.drain(), await other.drain()]).toEqual([[], ['ann:0']])
    await clock.skip(2 * COPIES_MS)
    await lost.next('notifyUnsubscribeLiteCommand')
    await other.client.roundTrip()
    expect(won.responses).toEqual([])
  },
)

test('a subscription that was delayed evicts no later one', async () => {
  const { one, other } = await prepare(EXCLUSIVE)
  await forward(one, 9)
  await clock.skip(2 * COPIES_MS)
  await forward(other, 8)
  await forward(other, 8, LATE)
  await one.send('ann:0')
  expect([await other.drain(), await one.drain()]).toEqual([[], ['ann:0']])
  await (await other.subscribe('ann')).send('ann:1')
  expect([await one.drain(), await other.drain()]).toEqual([[], ['ann:1']])
})

test('a late subscription evicts without a notice, and delivers once it is repeated', async () => {
  const { one, other } = await prepare(EXCLUSIVE)
  const stream = one.introduce()
  await stream.next('settings')
  await forward(one, 9)
  await clock.skip(2 * COPIES_MS)
  await forward(other, 10, LATE)
  await one.send('ann:0')
  await clock.skip(CROSSING_MS + 1000)
  await one.sync('COMPLETE_ADD', ['ann'])
  expect([await one.drain(), await other.drain(), stream.responses]).toEqual([[], [], []])
  const message = await other.wokenBy(() => other.sync('COMPLETE_ADD', ['ann']))
  expect(bodiesOf([message])).toEqual(['ann:0'])
})

test.each([
  ['shared', {}],
  ['exclusive', EXCLUSIVE],
])('a late subscription in a %s group may have ended since', async (_, attributes) => {
  const { one, other } = await prepare(attributes)
  await one.send('ann:0')
  await forward(one, 1, LATE)
  await one.send('ann:1')
  expect(await one.drain()).toEqual([])
  await one.sync('COMPLETE_ADD', [])
  await other.sync('COMPLETE_ADD', ['ann'])
  expect([await one.drain(), await other.drain()]).toEqual([[], ['ann:0', 'ann:1']])
})

test('a repetition does not undo the removal of a name that the broker lacked', async () => {
  const { one } = await prepare()
  await one.sync('PARTIAL_REMOVE', ['ann'])
  await one.sync('COMPLETE_ADD', ['ann', 'bo'])
  await one.send('ann:0', 'bo:0')
  expect(await one.drain()).toEqual(['bo:0'])
})

test('a client that receives keeps its names without repeating them', async () => {
  const { one } = await prepare()
  await one.subscribe('ann')
  for (let turn = 0; turn < 3; turn += 1) {
    await clock.skip(20_000)
    await one.send(`ann:${turn}`)
    expect(await one.drain()).toEqual([`ann:${turn}`])
  }
})

test.each([
  ['PYTHON', 'ann'],
  ['JAVA', undefined],
  [`BROKER:${Buffer.from('lite groups').toString('base64url')}`, 'ann'],
])('a consumer in %s gets the message group %s', async (language, messageGroup) => {
  const { group, one, topic } = await prepare()
  await (await one.subscribe('ann')).send('ann:0')
  const headers = { 'x-mq-language': language }
  const call = one.client.start('ReceiveMessage', receiveRequest(group, topic), headers)
  const [, { message }] = await responsesOf(call)
  const got = message.systemProperties
  expect([got.messageGroup, got.liteTopic, got.messageType]).toEqual([messageGroup, 'ann', 'LITE'])
})

test.each(['exclusive', 'unsubscribe'])(
  'lite.sub.reset.offset.%s starts over, and unlocks',
  async (when) => {
    const { one, other } = await prepare({
      ...EXCLUSIVE,
      [`+lite.sub.reset.offset.${when}`]: 'true',
    })
    await (await one.subscribe('ann')).send('ann:0', 'ann:1')
    await one.ack((await one.take())[0])
    if (when === 'unsubscribe') await one.sync('PARTIAL_REMOVE', ['ann'])
    expect(await (await other.subscribe('ann')).drain()).toEqual(['ann:0', 'ann:1'])
  },
)

test('a subscription starts where it asks to, once', async () => {
  const { connect, one } = await prepare()
  await one.send('a:0')
  await clock.skip(1000)
  const timestamp = Date.now() - 500
  await one.send('a:1', 'a:2')
  const starts = [
    [{ policy: 'MAX' }, ''],
    [{ policy: 'MIN' }, 'a:0,a:1,a:2'],
    [{ policy: 'LAST' }, ''],
    [{ offset: 2 }, 'a:2'],
    [{ offset: 0 }, 'a:0,a:1,a:2'],
    [{ tailN: 2 }, 'a:1,a:2'],
    [{ tailN: 9 }, 'a:0,a:1,a:2'],
    [{ timestamp }, 'a:1,a:2'],
    [{ offset: 9 }, ''],
  ] as const
  for (const [option, bodies] of starts) {
    const member = connect()
    for (const expected of [bodies, '']) {
      expect(await member.sync('PARTIAL_ADD', ['a'], option)).toBe('OK')
      expect((await member.drain()).join(), JSON.stringify(option)).toBe(expected)
    }
  }
  await one.send('a:3')
  expect(await (await one.subscribe('a')).drain()).toEqual(['a:3'])
})

test('a repeated receive gets the same messages, without another attempt', async () => {
  const { one } = await prepare()
  await (await one.subscribe('ann', 'bo', 'cy')).send('ann:0', 'bo:0', 'cy:0')
  await one.take({ attemptId: 'a', batchSize: 2 })
  const again = await one.take({ attemptId: 'a', batchSize: 2 })
  expect(bodiesOf(again)).toEqual(['ann:0', 'bo:0'])
  expect(again[0].systemProperties.deliveryAttempt).toBe(1)
  expect(await one.drain({ attemptId: 'b' })).toEqual(['cy:0'])
})

test('after its retries, a message becomes a dead letter of the parent', async () => {
  const { group, one, topic } = await prepare({}, { retryMaxTimes: 1 })
  await (await one.subscribe('ann')).send('ann:0', 'ann:1')
  for (let attempt = 0; attempt < 2; attempt += 1) await one.reject((await one.receive(1))[0])
  expect(await one.consume(1)).toEqual(['ann:1'])
  expect(await one.drain()).toEqual([])
  const [dead] = await storedIn(broker, `%DLQ%${group}`)
  expect(Object.fromEntries(dead!.properties)).toMatchObject({
    DLQ_ORIGIN_TOPIC: topic,
    __LITE_TOPIC: 'ann',
  })
})

test('an idle name keeps its offset, and accepts a repeated acknowledgement', async () => {
  const { one } = await prepare()
  await (await one.subscribe('ann')).send('ann:0')
  const [first] = await one.take()
  await one.ack(first)
  for (let second = 0; second < 3; second += 1) await clock.skip(1000)
  expect(await one.ack(first)).toBe('OK')
  await one.send('ann:1')
  expect(await one.drain()).toEqual(['ann:1'])
})

test('the names of a deleted parent start anew, and those of others go on', async () => {
  const [deleted, kept] = [await prepare(WILDCARD), await prepare(WILDCARD)]
  for (const { one } of [deleted, kept]) await one.send('ann:0')
  await deleted.one.drain()
  const [held] = await kept.one.take()
  await broker.ask(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: deleted.topic })
  expect(await kept.one.ack(held)).toBe('OK')
  await createTopic(broker, 'LITE', { topic: deleted.topic })
  for (const { one } of [deleted, kept]) {
    await one.send('ann:next')
    expect(await one.consume(1)).toEqual(['ann:next'])
  }
})

test('an invalid subscription, or one beyond a quota, adds no name', async () => {
  const { connect, one } = await prepare({ '+lite.sub.client.quota': '2' })
  const OVER_QUOTA = 'LITE_SUBSCRIPTION_QUOTA_EXCEEDED'
  await (await one.subscribe('ann')).send('bo:0')
  expect(await one.sync('PARTIAL_ADD', ['bo', 'a,b'])).toBe('ILLEGAL_LITE_TOPIC')
  expect(await one.sync('PARTIAL_ADD', ['bo'], { offset: -1 })).toBe('BAD_REQUEST')
  expect(await one.sync('PARTIAL_ADD', ['bo', 'cy'])).toBe(OVER_QUOTA)
  expect(await one.sync('COMPLETE_ADD', ['ann', 'bo', 'cy'])).toBe(OVER_QUOTA)
  await broker.server.broker.configure({ liteSubscriptionCountMax: 1 })
  expect(await one.sync('PARTIAL_ADD', ['bo'])).toBe(OVER_QUOTA)
  expect(await one.sync('COMPLETE_ADD', ['ann'])).toBe('OK')
  await broker.server.broker.configure({ liteSubscriptionCountMax: 100_000 })
  expect(await one.drain()).toEqual([])
  expect(await connect(newName()).sync('PARTIAL_ADD', ['bo'])).toBe('CONSUMER_GROUP_NOT_FOUND')
  expect(await connect(await createGroup(broker, {})).sync('PARTIAL_ADD', ['bo'])).toBe(
    'BAD_REQUEST',
  )
})

test('a client can repeat a full quota of the longest names', async () => {
  const { one } = await prepare({ '+lite.sub.client.quota': '-1' })
  const names = Array.from({ length: 10_000 }, (_, at) => String(at).padEnd(64, 'x'))
  await one.send(names.at(-1)!)
  expect(await one.sync('COMPLETE_ADD', names)).toBe('OK')
  expect(await one.drain()).toEqual(names.slice(-1))
  expect(await one.sync('PARTIAL_ADD', ['more'])).toBe('LITE_SUBSCRIPTION_QUOTA_EXCEEDED')
})

test('a lite consumer gets its quota and one assignment, and needs a bound group', async () => {
  const { connect, group, one, other, topic } = await prepare({}, { consumeMessageOrderly: true })
  const { subscription } = await one.introduce('LITE_SIMPLE_CONSUMER').next('settings')
  expect(subscription).toMatchObject({
    liteSubscriptionQuota: 2000,
    maxLiteTopicSize: 64,
    fifo: true,
  })
  const query = { topic: { name: topic }, group: { name: group }, endpoints: one.client.endpoints }
  expect((await one.client.ask('QueryAssignment', query)).assignments).toHaveLength(1)
  expect((await other.introduce('PUSH_CONSUMER').ended).details).toContain('use a lite consumer')
  const unbound = connect(await createGroup(broker, {}))
  expect((await unbound.introduce().ended).details).toContain(`lite.bind.topic=${topic}`)
})

test('remoting clients subscribe, pop, reject and acknowledge', async () => {
  const { group, one, topic } = await prepare()
  await one.send('bo:0', 'ann:0', 'ann:1')
  const change = {
    clientId: 'c',
    group,
    topic,
    liteTopicSet: ['ann'],
    offsetOption: { type: 'OFFSET', value: 1 },
  }
  const sync = (action: string) => {
    const body = Buffer.from(JSON.stringify({ subscriptionSet: [{ ...change, action }] }))
    return broker.ask(RequestCode.LITE_SUBSCRIPTION_CTL, {}, body)
  }
  expect((await sync('ADD')).code).toBe(ResponseCode.INVALID_PARAMETER)
  expect((await sync('PARTIAL_ADD')).code).toBe(0)
  const fields = {
    clientId: 'c',
    consumerGroup: group,
    topic,
    maxMsgNum: 32,
    invisibleTime: 60_000,
    pollTime: 5000,
  }
  for (const [count, code] of [
    RequestCode.CHANGE_MESSAGE_INVISIBLETIME,
    RequestCode.ACK_MESSAGE,
  ].entries()) {
    const { body, extFields } = await broker.ask(RequestCode.POP_LITE_MESSAGE, fields)
    expect([body.includes('ann:1'), extFields.get('orderCountInfo')]).toEqual([true, `${count}`])
    const extraInfo = `0 ${extFields.get('popTime')} 60000 999 0 broker-a 0 1`
    const receipt = {
      consumerGroup: group,
      topic,
      liteTopic: 'ann',
      queueId: 0,
      offset: 1,
      extraInfo,
    }
    expect((await broker.ask(code, { ...receipt, invisibleTime: 0 })).code).toBe(0)
  }
  await one.send('ann:2')
  expect(await (await one.subscribe('ann')).drain()).toEqual(['ann:2'])
})

test('tools see subscribers, offsets and the lag of the names that a group uses', async () => {
  const { group, one, topic } = await prepare()
  const { clientId } = one.client
  await (await one.subscribe('ann', 'bo')).send('ann:0', 'ann:1')
  await clock.skip(10)
  await one.send('bo:0', 'bo:1', 'unused:0')
  await one.ack((await one.receive(2))[0])
  const fields = { topic, parentTopic: topic, group, clientId, maxCount: 1, topK: 1 }
  const ofAnn = { ...fields, liteTopic: 'ann' }
  expect(await infoOf(RequestCode.GET_BROKER_LITE_INFO, {})).toMatchObject({
    topicMeta: { [topic]: -1 },
    groupMeta: { [topic]: [group] },
  })
  expect(await infoOf(RequestCode.GET_PARENT_TOPIC_INFO, fields)).toMatchObject({
    groups: [group],
    liteTopicCount: 3,
  })
  expect(await infoOf(RequestCode.GET_LITE_TOPIC_INFO, ofAnn)).toMatchObject({
    subscriber: [{ clientId, group }],
    topicOffset: { minOffset: 0, maxOffset: 2 },
  })
  expect(
    await infoOf(RequestCode.GET_LITE_TOPIC_INFO, { ...fields, liteTopic: 'none' }),
  ).toMatchObject({ subscriber: [], topicOffset: { lastUpdateTimestamp: 0, maxOffset: 0 } })
  expect(await infoOf(RequestCode.GET_LITE_CLIENT_INFO, fields)).toMatchObject({
    liteTopicCount: 2,
    liteTopicSet: [lightNameOf(topic, 'ann')],
  })
  expect(await infoOf(RequestCode.GET_LITE_GROUP_INFO, fields)).toMatchObject({
    totalLagCount: 3,
    lagCountTopK: [{ liteTopic: 'bo', lagCount: 2 }],
    lagTimestampTopK: [{ liteTopic: 'ann' }],
  })
  expect(await infoOf(RequestCode.GET_LITE_GROUP_INFO, ofAnn)).toMatchObject({
    liteTopicOffsetWrapper: { brokerOffset: 2, consumerOffset: 1 },
  })
  expect((await broker.ask(RequestCode.TRIGGER_LITE_DISPATCH, fields)).code).toBe(0)
  const tool = new Subscription(broker.ask.bind(broker), topic, group)
  expect(await tool.progress()).toEqual({ lag: 3, inFlight: 1 })
  await one.drain()
  expect(await tool.progress()).toEqual({ lag: 1, inFlight: 1 })
})

test('POP on a light queue redelivers in place, until a message is a dead letter', async () => {
  const ask = broker.ask.bind(broker)
  const feeder = new Subscription(ask, await createTopic(broker, 'NORMAL'))
  const light = new Subscription(ask, `%LMQ%${newName()}%+%`)
  await light.saveGroup({ retryMaxTimes: 1 })
  const waiting = light.take(2)
  await light.whenWaiting(1)
  await feeder.send(['fails', 'works'], { INNER_MULTI_DISPATCH: light.topic })
  const [fails, works] = await waiting
  await light.ack(works!)
  await light.change(fails!, 0)
  const [again] = await light.take(1)
  expect(again).toMatchObject({ body: 'fails', stored: { topic: feeder.topic } })
  await light.change(again!, 0)
  expect(await light.pop()).toEqual([])
  expect(String((await light.deadLetter()).body)).toBe('fails')
  await expect.poll(() => light.committedOffset()).toBe(2)
})

test.for([
  { attributes: { ...EXCLUSIVE, '+lite.sub.reset.offset.exclusive': 'true' } },
  { attributes: {} },
])('a client that has ended during a restart resets no name and uses no quota', async (row) => {
  using folder = temporaryFolder('absent-client')
  const options = { enableLmq: true, liteSubscriptionCountMax: 1 }
  const start = () => RunningStandalone.start(options, { dataDirectory: folder.path })
  const before = await start()
  const topic = await createTopic(before, 'LITE')
  const group = await createLiteGroup(before, topic, row.attributes)
  const first = new LiteMember(before.server.grpcAddress, group, topic)
  await (await first.subscribe('ann')).send('ann:0')
  expect(await first.drain()).toEqual(['ann:0'])
  await before[Symbol.asyncDispose]()

  await using after = await start()
  const second = new LiteMember(after.server.grpcAddress, group, topic)
  await (await second.subscribe('ann')).send('ann:1')
  expect(await second.drain()).toEqual(['ann:1'])
  expect(await second.sync('PARTIAL_ADD', ['bo'])).toBe('LITE_SUBSCRIPTION_QUOTA_EXCEEDED')
})

/** A broker that has restarted after the client `one` has consumed `ann:0` and `bo:0`. */
async function restarted(attributes: object = {}) {
  const folder = temporaryFolder('stale-names')
  const start = () => RunningStandalone.start({ enableLmq: true }, { dataDirectory: folder.path })
  let running = await start()
  onTestFinished(async () => {
    await running[Symbol.asyncDispose]()
    folder[Symbol.dispose]()
  })
  const topic = await createTopic(running, 'LITE')
  const group = await createLiteGroup(running, topic, attributes)
  const connect = (clientId: string) =>
    new LiteMember(running.server.grpcAddress, group, topic, { clientId })
  const restart = async () => {
    await running[Symbol.asyncDispose]()
    running = await start()
    return [connect('one'), connect('other')] as const
  }
  const early = await connect('one').subscribe('ann', 'bo')
  await early.send('ann:0', 'bo:0')
  expect(await early.drain()).toEqual(['ann:0', 'bo:0'])
  const [one, other] = await restart()
  return { one, other, restart }
}

test('after a restart, a client gets only the names that it has subscribed to since', async () => {
  const { one } = await restarted()
  await one.send('ann:1', 'bo:1', 'cy:0')
  expect(await one.drain()).toEqual([])
  expect(await (await one.subscribe('cy')).drain()).toEqual(['cy:0'])
  await one.sync('COMPLETE_ADD', ['bo', 'cy'])
  expect(await one.drain()).toEqual(['bo:1'])
})

test('a response that an earlier master has made comes again for its attempt id', async () => {
  const before = await restarted()
  await (await before.one.subscribe('ann')).send('ann:1')
  expect(await before.one.take({ attemptId: 'lost' })).toHaveLength(1)
  const [one] = await before.restart()
  await one.sync('COMPLETE_ADD', ['ann'])
  expect(await one.drain({ attemptId: 'lost' })).toEqual(['ann:1'])
})

test('an unsubscription before the first repetition starts over too, once', async () => {
  const { one, other } = await restarted({ '+lite.sub.reset.offset.unsubscribe': 'true' })
  await one.sync('PARTIAL_REMOVE', ['ann'])
  expect(await (await other.subscribe('ann')).drain()).toEqual(['ann:0'])
  await one.sync('PARTIAL_REMOVE', ['ann'])
  await one.sync('COMPLETE_ADD', [])
  await one.sync('PARTIAL_REMOVE', ['bo'])
  expect(await (await other.subscribe('bo')).drain()).toEqual([])
})

test('a name that was taken before its client repeated it counts as an eviction', async () => {
  const before = await restarted(EXCLUSIVE)
  const stream = before.one.introduce()
  await stream.next('settings')
  await before.other.subscribe('ann')
  await before.one.sync('COMPLETE_ADD', ['ann', 'bo'])
  expect(await stream.next('notifyUnsubscribeLiteCommand')).toEqual({ liteTopic: 'ann' })
  const [one, other] = await before.restart()
  await one.sync('COMPLETE_ADD', ['ann', 'bo'])
  await other.sync('COMPLETE_ADD', ['ann'])
  await one.send('ann:1', 'bo:1')
  expect([await one.drain(), await other.drain()]).toEqual([['bo:1'], ['ann:1']])
})
