/** What each request needs, by the annotations of RocketMQ's headers (@RocketMQAction). */
import { describe, expect, it, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { AccessGuard } from '../../../../net/broker/access/access-guard.ts'
import { AccessTables } from '../../../../net/broker/access/access-tables.ts'
import type { Action } from '../../../../net/broker/base/permissions.ts'
import { parseBrokerConfig } from '../../../../net/broker/options/broker-config.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { signRequest } from '../../../../net/protocol/request-signature.ts'
import type { Connection } from '../../../../net/remoting/connection.ts'
import { type Fields, requestOf } from '../../../helpers/request-of.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

const ALICE = { accessKey: 'alice', secretKey: 'secret' }
const FROM = { remoteHost: '10.0.0.7', remotePort: 1, remoteAddress: '10.0.0.7:1' } as Connection
const topic = 'Orders'
const group = 'readers'
const consumerGroup = group

type Code = keyof typeof RequestCode
/** Permissions as `Pub Topic:Orders`; one of several actions is enough: `Sub|Get Topic:Orders`. */
type Row = readonly [code: Code, fields: Fields, needs: readonly string[], body?: object]

const TOPIC_AND_GROUP = ['Sub Topic:Orders', 'Sub Group:readers']
const LOCKS = { consumerGroup, clientId: 'c', mqSet: [{ topic, brokerName: 'a', queueId: 0 }] }
const HEARTBEAT = {
  clientID: 'c',
  producerDataSet: [{ groupName: 'writers' }],
  consumerDataSet: [
    { groupName: group, subscriptionDataSet: [{ topic }, { topic: '%RETRY%readers' }] },
  ],
}

const ROWS: readonly Row[] = [
  ['SEND_MESSAGE', { topic }, ['Pub Topic:Orders']],
  ['SEND_MESSAGE_V2', { b: topic }, ['Pub Topic:Orders']],
  ['SEND_BATCH_MESSAGE', { b: topic }, ['Pub Topic:Orders']],
  ['SEND_LINKED_MESSAGE', { b: topic }, ['Pub Topic:Orders']],
  ['SEND_MESSAGE_V2', { b: '%RETRY%readers' }, ['Sub Group:readers']],
  ['END_TRANSACTION', { topic }, []],
  ['RECALL_MESSAGE', { topic }, ['Pub Topic:Orders']],
  ['SEND_REPLY_MESSAGE_V2', { b: 'DefaultCluster_REPLY_TOPIC' }, []],
  ['SEND_REPLY_MESSAGE_V2', { b: topic }, ['Pub Topic:Orders']],
  ['SEND_REPLY_MESSAGE', { topic, b: 'DefaultCluster_REPLY_TOPIC' }, ['Pub Topic:Orders']],
  ['SEND_MESSAGE_V2', { b: 'rmq_sys_wheel_timer' }, ['Pub Topic:rmq_sys_wheel_timer']],
  ['PULL_MESSAGE', { topic, consumerGroup }, TOPIC_AND_GROUP],
  ['PULL_MESSAGE', { topic: '%RETRY%readers', consumerGroup }, ['Sub Group:readers']],
  [
    'PULL_MESSAGE',
    { topic: '%RETRY%other', consumerGroup },
    ['Sub Group:readers', 'Sub Group:other'],
  ],
  ['LITE_PULL_MESSAGE', { topic, consumerGroup }, TOPIC_AND_GROUP],
  ['HEART_BEAT', {}, TOPIC_AND_GROUP, HEARTBEAT],
  ['LOCK_BATCH_MQ', {}, TOPIC_AND_GROUP, LOCKS],
  ['UNLOCK_BATCH_MQ', {}, TOPIC_AND_GROUP, LOCKS],
  ['UNREGISTER_CLIENT', { producerGroup: 'writers' }, []],
  ['UNREGISTER_CLIENT', { consumerGroup }, ['Sub Group:readers']],
  ['CONSUMER_SEND_MSG_BACK', { group }, ['Sub Group:readers']],
  ['GET_CONSUMER_LIST_BY_GROUP', { consumerGroup }, ['Sub|Get Group:readers']],
  [
    'QUERY_CONSUMER_OFFSET',
    { topic, consumerGroup },
    ['Sub|Get Topic:Orders', 'Sub|Get Group:readers'],
  ],
  [
    'UPDATE_CONSUMER_OFFSET',
    { topic, consumerGroup },
    ['Sub|Update Topic:Orders', 'Sub|Update Group:readers'],
  ],
  ['QUERY_MESSAGE', { topic }, ['Sub|Get Topic:Orders']],
  ['VIEW_MESSAGE_BY_ID', { topic }, ['Sub|Get Topic:Orders']],
  ['VIEW_MESSAGE_BY_ID', {}, []],
  // RocketMQ 5.5.0 asks for Get, later versions let Sub suffice.
  ['GET_MIN_OFFSET', { topic }, ['Sub|Get Topic:Orders']],
  ['GET_MAX_OFFSET', { topic }, ['Sub|Get Topic:Orders']],
  ['UPDATE_AND_CREATE_TOPIC', { topic }, ['Create Topic:Orders']],
  ['DELETE_TOPIC_IN_BROKER', { topic }, ['Delete Topic:Orders']],
  ['DELETE_TOPIC_IN_BROKER', { topic: '%RETRY%readers' }, ['Delete Group:readers']],
  ['GET_TOPIC_CONFIG', { topic }, ['Get Topic:Orders']],
  ['GET_TOPIC_STATS_INFO', { topic }, ['Get Topic:Orders']],
  ['DELETE_SUBSCRIPTIONGROUP', { groupName: group }, ['Delete Group:readers']],
  ['GET_CONSUMER_CONNECTION_LIST', { consumerGroup }, ['Get Group:readers']],
  ['GET_CONSUME_STATS', { consumerGroup }, ['Get Group:readers']],
  [
    'GET_CONSUME_STATS',
    { consumerGroup, topicList: 'Orders;Letters' },
    ['Get Group:readers', 'Get Topic:Orders', 'Get Topic:Letters'],
  ],
  ['CONSUME_MESSAGE_DIRECTLY', { topic, consumerGroup }, TOPIC_AND_GROUP],
  [
    'INVOKE_BROKER_TO_RESET_OFFSET',
    { topic, group },
    ['Update Topic:Orders', 'Update Group:readers'],
  ],
  [
    'CLONE_GROUP_OFFSET',
    { topic, destGroup: group },
    ['Update Topic:Orders', 'Update Group:readers'],
  ],
  ['RESUME_CHECK_HALF_MESSAGE', { topic }, ['Update Topic:Orders']],
  ['GET_BROKER_RUNTIME_INFO', {}, ['Get Cluster:DefaultCluster']],
  ['UPDATE_AND_CREATE_SUBSCRIPTIONGROUP', {}, ['Update Cluster:DefaultCluster']],
  ['AUTH_LIST_ACL', {}, ['Get Cluster:DefaultCluster']],
]

async function openGuard(folder: string) {
  const tables = new AccessTables(folder)
  const { config } = parseBrokerConfig({ defaults: { accessControl: 'enforce' } })
  const guard = new AccessGuard({
    retryOwnersOf: (name) => [{ group: name.slice('%RETRY%'.length) }],
    config,
    tables,
    logger: silentLogger,
  })
  tables.putUser({ name: 'alice', password: 'secret', type: 'Normal', status: 'enable' })
  const allow = (needs: readonly string[]) => {
    const custom = needs.map((need) => {
      const [action = '', resource = ''] = need.split(' ')
      const actions = [action as Action]
      return { resource, actions, sourceIps: ['10.0.0.0/8'], decision: 'Allow' as const }
    })
    return tables.putPolicies('User:alice', { custom, defaults: [] })
  }
  return { allow, guard }
}

describe('a user needs exactly', () => {
  it.each(ROWS.map(([code, fields, needs, body = {}]) => [code, fields, needs, body] as const))(
    'for %s %j: %j',
    async (code, fields, needs, body) => {
      using folder = temporaryFolder('permissions')
      const { allow, guard } = await openGuard(folder.path)
      const request = requestOf(RequestCode[code], fields, Buffer.from(JSON.stringify(body)))
      signRequest(request, ALICE)
      const check = () => guard.check(request, FROM)
      for (const [at, need] of needs.entries()) {
        const [actions = '', resource = ''] = need.split(' ')
        const others = needs
          .filter((other) => other !== need)
          .map((other) => other.replace(/\|\w+/, ''))
        allow(others)
        expect(check).toThrow(resource)
        for (const action of actions.split('|')) {
          allow([...others, `${action} ${resource}`])
          expect(check, `${at} ${action}`).not.toThrow()
        }
      }
      if (needs.length === 0) expect(check).not.toThrow()
    },
  )
})

test('only Super users may send unknown requests, those of brokers, and change users', async () => {
  using folder = temporaryFolder('permissions')
  const { allow, guard } = await openGuard(folder.path)
  allow(['All *'])
  const changes = Object.entries(RequestCode)
    .filter(([name]) => /^AUTH_(CREATE|UPDATE|DELETE)_/.test(name))
    .map(([, code]) => code)
  expect(changes).toHaveLength(6)
  const ofBrokers = [RequestCode.GET_BROKER_CONFIG, RequestCode.GET_ALL_CONSUMER_OFFSET]
  for (const code of [99_999, ...ofBrokers, ...changes]) {
    const request = requestOf(code)
    signRequest(request, ALICE)
    expect(() => guard.check(request, FROM)).toThrow('not a Super user')
  }
})
