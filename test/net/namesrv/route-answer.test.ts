/**
 * Goal: a route names the brokers of a topic as the asking peer reaches them.
 * Method: a route table filled by hand.
 */
import { beforeEach, expect, test } from 'vitest'
import { routeOf, withAbsentShards, withinZone } from '../../../net/namesrv/route-answer.ts'
import { RouteTable } from '../../../net/namesrv/route-table.ts'
import type { TopicRouteData } from '../../../net/protocol/topic-route.ts'
import { registration, slaveRegistration, topicConfig } from './registrations.ts'

let table: RouteTable
beforeEach(() => {
  table = new RouteTable(() => 0)
})

const plainly = { addressFor: (address: string) => address, supportActingMaster: false }
const acting = { ...plainly, supportActingMaster: true }

function brokersOf(route: TopicRouteData | undefined): Map<number, string>[] | undefined {
  return route?.brokerDatas.map(({ brokerAddrs }) => brokerAddrs)
}

test('a topic that no broker has, has no route', () => {
  table.register(registration(), false)
  expect(routeOf(table, 'nowhere', plainly)).toBeUndefined()
})

test('a route has the queues and all addresses of its brokers', () => {
  table.register(registration({ zoneName: 'east' }), false)
  table.register(slaveRegistration(1, { zoneName: 'east' }), false)
  expect(routeOf(table, 'topic-1', plainly)).toEqual({
    brokerDatas: [
      {
        brokerAddrs: new Map([
          [0, '192.0.2.1:10911'],
          [1, '192.0.2.2:10911'],
        ]),
        brokerName: 'broker-a',
        cluster: 'cluster-1',
        enableActingMaster: false,
        zoneName: 'east',
      },
    ],
    filterServerTable: new Map(),
    orderTopicConf: undefined,
    queueDatas: [
      { brokerName: 'broker-a', perm: 6, readQueueNums: 8, topicSysFlag: 0, writeQueueNums: 8 },
    ],
    topicQueueMappingByBroker: undefined,
  })
})

test('every address goes through the mapping for the peer, filter servers included', () => {
  table.register(registration({ filterServers: ['192.0.2.1:30000'] }), false)
  const addressFor = (address: string): string => address.replace('192.0.2.1', '203.0.113.7')
  const route = routeOf(table, 'topic-1', { ...plainly, addressFor })
  expect(brokersOf(route)).toEqual([new Map([[0, '203.0.113.7:10911']])])
  expect(route?.filterServerTable).toEqual(new Map([['203.0.113.7:10911', ['192.0.2.1:30000']]]))
})

test('filter servers stay until a registration says otherwise', () => {
  table.register(registration({ filterServers: ['192.0.2.1:30000'] }), false)
  table.register(registration({ filterServers: undefined }), false)
  expect(routeOf(table, 'topic-1', plainly)?.filterServerTable.size).toBe(1)
  table.register(registration({ filterServers: [] }), false)
  expect(routeOf(table, 'topic-1', plainly)?.filterServerTable.size).toBe(0)
})

test('the lowest slave is shown as master when its group may act and lost its master', () => {
  const group = { enableActingMaster: true }
  table.register(registration(group), false)
  table.register(slaveRegistration(2, group), false)
  table.register(slaveRegistration(1, group), false)
  table.unregister('broker-a', '192.0.2.1:10911')
  const slaves = new Map([
    [2, '192.0.2.3:10911'],
    [1, '192.0.2.2:10911'],
  ])
  expect(brokersOf(routeOf(table, 'topic-1', plainly))).toEqual([slaves])
  expect(brokersOf(routeOf(table, 'topic-1', acting))).toEqual([
    new Map([
      [2, '192.0.2.3:10911'],
      [0, '192.0.2.2:10911'],
    ]),
  ])
})

test('no slave is shown as master while its topics can be written to', () => {
  const group = { enableActingMaster: true }
  table.register(registration(group), false)
  table.register(slaveRegistration(1, group), false)
  table.unregister('broker-a', '192.0.2.1:10911')
  table.topics.addWritePermission('broker-a')
  const alone = new Map([[1, '192.0.2.2:10911']])
  expect(brokersOf(routeOf(table, 'topic-1', acting))).toEqual([alone])
})

test('brokers that look for their group see the members that are really there', () => {
  const topicName = 'rmq_sys_SYNC_BROKER_MEMBER_broker-a'
  const topics = registration().topics.map((topic) => ({ ...topic, topicName }))
  table.register(slaveRegistration(1, { enableActingMaster: true, topics: [...topics] }), false)
  const alone = new Map([[1, '192.0.2.2:10911']])
  expect(brokersOf(routeOf(table, topicName, acting))).toEqual([alone])
})

test('a zone has its own brokers and those groups elsewhere that lost their master', () => {
  const b = { brokerName: 'broker-b', brokerAddress: '192.0.2.21:10911', zoneName: 'west' }
  const c = { brokerName: 'broker-c', brokerAddress: '192.0.2.31:10911', zoneName: 'west' }
  table.register(registration({ zoneName: 'East', filterServers: ['192.0.2.1:30000'] }), false)
  table.register(registration({ ...b, filterServers: ['192.0.2.21:30000'] }), false)
  table.register(registration({ ...c }), false)
  table.register(slaveRegistration(1, { ...c, brokerAddress: '192.0.2.32:10911' }), false)
  table.unregister('broker-c', '192.0.2.31:10911')
  const route = routeOf(table, 'topic-1', plainly)
  expect(route?.queueDatas.length).toBe(3)
  const near = withinZone(route!, 'EAST')
  expect(near.brokerDatas.map(({ brokerName }) => brokerName)).toEqual(['broker-a', 'broker-c'])
  expect(near.queueDatas.map(({ brokerName }) => brokerName)).toEqual(['broker-a', 'broker-c'])
  expect([...near.filterServerTable.keys()]).toEqual(['192.0.2.1:10911'])
})

/** Registers one of three shards. */
function registerShard(index: number): void {
  const shards = [0, 1, 2].map((at) => ({ brokerName: `s-${at}`, listenPort: 10911 + at * 10 }))
  const { brokerName, listenPort } = shards[index]!
  const names = ['topic-1', 'TBW102', 'disputed', '%RETRY%g_t', 'rmq_sys_wheel_timer', brokerName]
  const topics = names.map((name) => topicConfig(name))
  const shardSet = { shards, disputedTopics: ['disputed'] }
  const brokerAddress = `192.0.2.1:${listenPort}`
  table.register(registration({ brokerName, brokerAddress, topics, shardSet }), false)
}

function shardRoute(topic: string, question = plainly): string[] {
  const route = withAbsentShards(routeOf(table, topic, question)!, table, topic)
  const rows = route.queueDatas.map(({ brokerName, perm, writeQueueNums }) => {
    const { brokerAddrs } = route.brokerDatas.find((data) => data.brokerName === brokerName)!
    return `${brokerName} ${perm} ${writeQueueNums} ${[...brokerAddrs].join(' ')}`
  })
  return rows.sort()
}

test.each(['topic-1', 'TBW102'])('the route of %s stays while shards start and stop', (topic) => {
  const mapped = { ...plainly, addressFor: (address: string) => `outer:3${address.slice(-4)}` }
  const whole = ['s-0 6 8 0,outer:30911', 's-1 6 8 0,outer:30921', 's-2 6 8 0,outer:30931']
  for (const index of [1, 2, 0]) {
    registerShard(index)
    expect(shardRoute(topic, mapped)).toEqual(whole)
  }
  for (const index of [0, 1]) {
    expect(table.unregister(`s-${index}`, `192.0.2.1:109${index + 1}1`)).toBeDefined()
    expect(shardRoute(topic, mapped)).toEqual(whole)
  }
})

test('an absent shard gets no topic that belongs to another one', () => {
  registerShard(1)
  for (const topic of ['disputed', '%RETRY%g_t', 'rmq_sys_wheel_timer', 's-1']) {
    expect(shardRoute(topic)).toEqual(['s-1 6 8 0,192.0.2.1:10921'])
  }
})

test('an absent shard keeps its slave and its write permission', () => {
  for (const index of [0, 1]) registerShard(index)
  table.register(slaveRegistration(1, { brokerName: 's-2', enableActingMaster: false }), false)
  table.topics.wipeWritePermission('s-1')
  expect(shardRoute('topic-1')[2]).toBe('s-2 6 8 1,192.0.2.2:10911 0,192.0.2.1:10931')
})
