/** Goal: an acknowledged admin change survives a failover, also one in the same millisecond. */
import { readFileSync } from 'node:fs'
import { expect, test, vi } from 'vitest'
import { BrokerParts } from '../../../../net/broker/broker-parts.ts'
import { Master } from '../../../../net/broker/replication/master.ts'
import { TopicConfigs } from '../../../../net/broker/topics/topic-configs.ts'
import { UserInfo } from '../../../../net/protocol/access.ts'
import { MessageRequestMode } from '../../../../net/protocol/assignment.ts'
import { encodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { pullFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'
import { KEEPS_SLAVES, Trio } from './group-requests.ts'

const { UPDATE_AND_CREATE_TOPIC: CREATE, DELETE_TOPIC_IN_BROKER: DELETE } = RequestCode

function topicFields(topic: string) {
  const queues = { readQueueNums: 2, writeQueueNums: 2 }
  return {
    topic,
    defaultTopic: 'TBW102',
    ...queues,
    perm: 6,
    topicFilterType: 'SINGLE_TAG',
    order: false,
  }
}

function saved(trio: Trio, name: string, file: string): string {
  return readFileSync(trio.path(name, file), 'utf8')
}

test('every slave has saved a decision when it is acknowledged', async () => {
  await using trio = await Trio.start(KEEPS_SLAVES)
  const expectSaved = (file: string, text: string, isThere = true) => {
    for (const name of trio.slaves)
      expect(saved(trio, name, file).includes(text), name).toBe(isThere)
  }
  await trio.demand(CREATE, topicFields('Orders'))
  expectSaved('config/topics.json', 'Orders')
  await trio.send('Implicit', 'a')
  expectSaved('config/topics.json', 'Implicit')
  const user = { username: '', password: '密码', userType: 'Normal', userStatus: 'enable' }
  for (const username of ['alice', 'bob']) {
    await trio.demand(RequestCode.AUTH_CREATE_USER, { username }, encodeBody(UserInfo, user))
  }
  await trio.demand(RequestCode.AUTH_DELETE_USER, { username: 'bob' })
  expectSaved('agena/access.json', 'alice')
  expectSaved('agena/access.json', 'bob', false)
  const mode = { topic: 'Orders', consumerGroup: 'billing', mode: 'PULL', popShareQueueNum: 0 }
  await trio.demand(RequestCode.SET_MESSAGE_REQUEST_MODE, {}, encodeBody(MessageRequestMode, mode))
  expectSaved('config/messageRequestMode.json', 'billing')
  expectSaved('config/subscriptionGroup.json', 'billing')
  await trio.demand(DELETE, { topic: 'Implicit' })
  expectSaved('config/topics.json', 'Implicit', false)

  await trio.failOver()
  const { body } = await trio.demand(RequestCode.GET_ALL_MESSAGE_REQUEST_MODE, {})
  expect(body.toString()).toContain('billing')
})

test('a new topic is copied alone, also when forwarded or after a failover', async () => {
  await using trio = await Trio.start()
  await trio.demand(CREATE, topicFields('First'))
  using snapshots = vi.spyOn(TopicConfigs.prototype, 'pack')
  await trio.demand(CREATE, topicFields('Second'), undefined, trio.slaves[0])
  await trio.failOver()
  await until(() => trio.broker().slaveIds.length === 1)
  await trio.demand(CREATE, topicFields('Third'))
  await trio.demand(RequestCode.GET_TOPIC_CONFIG, { topic: 'Second' })
  const copied = snapshots.mock.calls.flatMap(([topics]) => [...topics.keys()])
  expect(new Set(copied)).toEqual(new Set(['Second', 'Third']))
})

test('nothing of a deleted topic reaches the next one, on a member that was down', async () => {
  await using trio = await Trio.start(['messageDelayLevel=1m'])
  for (const body of ['old-0', 'old-1', 'old-2']) await trio.send('Orders', body)
  await trio.send('Orders', 'old-in-1', {}, { e: 1 })
  await trio.commit('billing', 'Orders', 3)
  const [absent = ''] = trio.slaves
  await until(async () => (await trio.offsetOf('billing', 'Orders', absent)) === 3)
  await trio.kill(absent)
  await trio.whenWhole()
  await trio.send('Orders', 'old by time', { TIMER_DELAY_MS: '60000' })
  await trio.send('Orders', 'old by level', { DELAY: '1' })
  await trio.demand(DELETE, { topic: 'Orders' })
  await trio.send('Orders', 'new')
  await trio.send('Orders', 'new by time', { TIMER_DELAY_MS: '60000' })
  await trio.send('Orders', 'new by level', { DELAY: '1' })
  await trio.bringBack(absent)
  await trio.elect(absent)
  trio.skip(60_000)
  await until(async () => new Set(await trio.read('Orders')).size >= 3)
  expect(new Set(await trio.read('Orders'))).toEqual(
    new Set(['new', 'new by time', 'new by level']),
  )
  expect(trio.broker().store.maxQueueOffset('Orders', 1)).toBe(0)
  expect(await trio.offsetOf('billing', 'Orders')).toBeUndefined()
})

test('a reset survives a failover, and does not fire again at the failback', async () => {
  await using trio = await Trio.start()
  for (const body of ['a', 'b', 'c']) await trio.send('Orders', body)
  await trio.commit('readers', 'Orders', 3)
  const reset = {
    topic: 'Orders',
    group: 'readers',
    queueId: 0,
    offset: 1,
    timestamp: 0,
    isForce: true,
  }
  await trio.demand(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, reset)
  const first = await trio.failOver()
  const pull = async (queueOffset: number) => {
    const fields = pullFields('Orders', { queueOffset })
    const { code, extFields } = await trio.ask(trio.master, RequestCode.PULL_MESSAGE, fields)
    return [code, Number(extFields.get('nextBeginOffset'))]
  }
  await trio.read('Orders')
  expect(await pull(3)).toEqual([ResponseCode.PULL_OFFSET_MOVED, 1])
  expect(await pull(1)).toEqual([ResponseCode.SUCCESS, 3])
  await trio.commit('readers', 'Orders', 3)
  await trio.bringBack(first)
  await trio.elect(first)
  expect(await pull(3)).toEqual([ResponseCode.PULL_NOT_FOUND, 3])
  expect(await trio.offsetOf('readers', 'Orders')).toBe(3)
})

test('a deletion that a member lacks is not acknowledged, and deletes no queue', async () => {
  await using trio = await Trio.start(['minInSyncReplicas=3'])
  await trio.send('Orders', 'a')
  await trio.broker().configure({ slaveTimeoutMs: 300 })
  const [absent = ''] = trio.slaves
  await trio.kill(absent)
  const response = await trio.ask(trio.master, DELETE, { topic: 'Orders' })
  expect(response.code).toBe(ResponseCode.FLUSH_SLAVE_TIMEOUT)
  const ends = () =>
    [...trio.brokers.values()].map(({ store }) => store.maxQueueOffset('Orders', 0))
  expect(ends()).toEqual([1, 1])
  await trio.bringBack(absent)
  await expect.poll(ends, { timeout: 20_000 }).toEqual([0, 0, 0])
})

test('offsets that are committed to a slave reach the master', async () => {
  await using trio = await Trio.start()
  for (const body of ['a', 'b', 'c']) await trio.send('Orders', body)
  await trio.commit('readers', 'Orders', 1)
  await trio.demand(CREATE, topicFields('Later'))
  await trio.commit('readers', 'Orders', 3, trio.slaves[0])
  await until(async () => (await trio.offsetOf('readers', 'Orders')) === 3)
  await trio.commit('readers', 'Orders', 2, trio.slaves[0])
  await until(async () => (await trio.offsetOf('readers', 'Orders', trio.slaves[0])) === 3)
  expect(await trio.offsetOf('readers', 'Orders')).toBe(3)
})

test('a slave that asks before the promotion does not fall back to polling', async () => {
  await using trio = await Trio.start()
  const [next = '', early = ''] = trio.slaves
  // After a rejected SYNC_TABLES, a slave asks for the settings to find out what its master is.
  using settings = vi.spyOn(Master.prototype, 'settings')
  using promotion = vi.spyOn(BrokerParts.prototype, 'lead')
  promotion.mockImplementationOnce(async function (this: BrokerParts) {
    await until(() => settings.mock.calls.length > 0)
    return this.lead()
  })
  const { code } = await trio.ask(next, RequestCode.SYNC_TABLES, {})
  expect(code).toBe(ResponseCode.SERVICE_NOT_AVAILABLE)
  await trio.elect(next)
  await trio.demand(CREATE, topicFields('Orders'), undefined, early)
  expect(saved(trio, next, 'config/topics.json')).toContain('Orders')
})
