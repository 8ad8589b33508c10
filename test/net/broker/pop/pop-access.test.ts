/**
 * Goal: the permissions for a group and its topic are enough to pop, retries included, and give no
 * access to anything else.
 * Method: raw, signed requests to a broker with access control.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { ackFields } from '../../../helpers/pop-requests.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { newName } from '../../../helpers/running-standalone.ts'
import { SecuredBroker, type SignedClient } from '../../../helpers/secured-broker.ts'
import { bodiesOf, LONG_POLL_MS, Subscription } from './pop-broker.ts'

const { NO_PERMISSION } = ResponseCode

let secured: SecuredBroker

beforeAll(async () => {
  secured = await SecuredBroker.start()
})
afterAll(() => secured[Symbol.asyncDispose]())

function as(client: SignedClient, topic?: string, group?: string): Subscription {
  return new Subscription((...request) => client.invoke(requestOf(...request)), topic, group)
}

/** A new topic with a message, and a user who may consume it with one group. */
async function leastPrivileged(): Promise<{ root: Subscription; user: SignedClient }> {
  const root = as(secured.root)
  await root.createTopic(1)
  await root.send(['one'])
  const policies = [`Allow Sub Topic:${root.topic}`, `Allow Sub Group:${root.group}`]
  return { root, user: await secured.user(newName('user'), ...policies) }
}

test('a consumer pops, rejects, pulls, sends back and acknowledges its retries', async () => {
  const { root, user } = await leastPrivileged()
  const reader = as(user, root.topic, root.group)
  expect((await reader.change((await reader.take(1))[0]!, 0)).code).toBe(0)
  const [retry] = await reader.take(1)
  expect((await reader.change(retry!, 60_000)).code).toBe(0)
  expect((await user.pull(root.retryTopic, { consumerGroup: root.group })).code).toBe(0)
  const back = { offset: retry!.stored.physicalOffset, group: root.group, delayLevel: -1 }
  await reader.demand(RequestCode.CONSUMER_SEND_MSG_BACK, back)
  await reader.ack(retry!)
  await root.whenDrained()
})

test.each(['topic', 'group'])('every request needs the permission for its %s', async (lacking) => {
  const { root } = await leastPrivileged()
  const policy = lacking === 'topic' ? `Group:${root.group}` : `Topic:${root.topic}`
  const user = await secured.user(newName('user'), `Allow Sub ${policy}`)
  const reader = as(user, root.topic, root.group)
  await root.change((await root.take(1))[0]!, 0)
  const [retry] = await root.take(1)
  const { POP_MESSAGE, PEEK_MESSAGE, NOTIFICATION, POLLING_INFO } = RequestCode
  const acks = [{ c: root.group, t: root.topic, r: '1', b: 'AQ==' }]
  const responses = await Promise.all([
    ...[POP_MESSAGE, PEEK_MESSAGE, NOTIFICATION, POLLING_INFO].map((code) =>
      reader.request({}, code),
    ),
    reader.change(retry!, 0),
    user.ask(RequestCode.ACK_MESSAGE, ackFields(retry!)),
    user.ask(RequestCode.BATCH_ACK_MESSAGE, {}, { acks }),
    user.pull(root.retryTopic, { consumerGroup: root.group }),
  ])
  expect(responses.map(({ code }) => code)).toEqual(Array(8).fill(NO_PERMISSION))
})

test('the retries of a group with the name group_topic stay closed', async () => {
  const { root, user } = await leastPrivileged()
  const group = `${root.group}_${root.topic}`
  const sent = await secured.root.send(root.topic, 'theirs')
  const offset = Number.parseInt(sent.extFields.get('msgId')!.slice(-16), 16)
  await root.demand(RequestCode.CONSUMER_SEND_MSG_BACK, { offset, group, delayLevel: 0 })
  await secured.root.send(root.retryTopic, 'secret')
  const reader = as(user, root.topic, root.group)
  expect((await user.pull(root.retryTopic, { consumerGroup: root.group })).code).toBe(NO_PERMISSION)
  expect((await reader.request({ topic: root.retryTopic })).code).toBe(NO_PERMISSION)
  expect(bodiesOf(await reader.take(2))).toEqual(['one', 'theirs'])
  expect(await reader.pop()).toEqual([])
})

/** A user of all groups whose names begin with the name of this one, and of a topic of its own. */
async function neighbourOf(root: Subscription): Promise<SignedClient> {
  const policies = [`Allow All Group:${root.group}_*`, `Allow All Topic:${root.topic}News`]
  return secured.user(newName('user'), ...policies)
}

test('no other reading of its name opens a retry topic', async () => {
  const { root, user } = await leastPrivileged()
  const neighbour = await neighbourOf(root)
  const whole = `${root.group}_${root.topic}`
  const consumerGroup = `${root.group}_eu`
  // A permission that the broker has seen before the topic existed is not remembered.
  expect((await neighbour.pull(root.retryTopic, { consumerGroup })).code).not.toBe(NO_PERMISSION)
  await root.change((await root.take(1))[0]!, 0)
  const [retry] = await root.take(1)
  const own = await neighbour.send(`${root.topic}News`, 'news')
  const offset = Number.parseInt(own.extFields.get('msgId')!.slice(-16), 16)
  const topic = root.retryTopic
  const tries = () => [
    neighbour.pull(topic, { consumerGroup }),
    neighbour.pull(topic, { consumerGroup: whole }),
    neighbour.send(topic, 'forged'),
    neighbour.ask(RequestCode.CONSUMER_SEND_MSG_BACK, { offset, group: whole, delayLevel: 0 }),
    neighbour.ask(RequestCode.QUERY_MESSAGE, { topic, key: 'k', maxNum: 1 }),
    neighbour.ask(RequestCode.DELETE_TOPIC_IN_BROKER, { topic }),
  ]
  const codes = async () => (await Promise.all(tries())).map(({ code }) => code)
  expect(await codes()).toEqual(Array(6).fill(NO_PERMISSION))
  // That creates the group with the whole name.
  await neighbour.pull(`${root.topic}News`, { consumerGroup: whole })
  expect(await codes()).toEqual(Array(6).fill(NO_PERMISSION))
  await as(user, root.topic, root.group).ack(retry!)
  await root.whenDrained()
})

test('messages that were put into a retry topic before it had retries are not popped', async () => {
  const { root, user } = await leastPrivileged()
  const neighbour = await neighbourOf(root)
  const i = `ORIGIN_GROUP\u0001${root.group}\u0002`
  expect((await neighbour.send(root.retryTopic, 'forged', { i })).code).toBe(0)
  const groupName = `${root.group}_${root.topic}`
  await neighbour.demand(RequestCode.DELETE_SUBSCRIPTIONGROUP, { groupName })
  const reader = as(user, root.topic, root.group)
  await reader.change((await reader.take(1))[0]!, 0)
  const retries = await reader.take(1)
  expect(bodiesOf(retries)).toEqual(['one'])
  await reader.ack(...retries)
  expect(await reader.pop()).toEqual([])
})

test('the permission for a group does not open its retries of a topic', async () => {
  const { root } = await leastPrivileged()
  const user = await secured.user(newName('user'), `Allow Sub Group:${root.group}*`)
  const topic = `%RETRY%${root.group}+${root.topic}`
  const response = await user.pull(topic, { consumerGroup: `${root.group}2` })
  expect(response.remark).toContain(`may not Sub to Topic:${root.topic} `)
})

test('a group that pulls keeps its retries, although a part of its name pops', async () => {
  const { root } = await leastPrivileged()
  const neighbour = await neighbourOf(root)
  const consumerGroup = `${root.group}_${root.topic}`
  expect((await neighbour.send(root.retryTopic, 'own')).code).toBe(0)
  await root.change((await root.take(1))[0]!, 0)
  await root.take(1)
  expect((await neighbour.pull(root.retryTopic, { consumerGroup })).code).toBe(0)
})

test('a waiting pop is rejected when its user is deleted, and takes nothing', async () => {
  const { root, user } = await leastPrivileged()
  await root.take(1)
  const waiting = as(user, root.topic, root.group).request({ pollTime: LONG_POLL_MS })
  await root.whenWaiting(1)
  await root.demand(RequestCode.AUTH_DELETE_USER, { username: user.credentials!.accessKey })
  expect((await waiting).code).toBe(NO_PERMISSION)
  await root.send(['two'])
  expect(bodiesOf(await root.take(1))).toEqual(['two'])
})

test('no wildcard allows sends to the revive topic', async () => {
  const user = await secured.user(newName('user'), 'Allow Pub Topic:*')
  const topic = `rmq_sys_REVIVE_LOG_${secured.running.server.broker.config.clusterName}`
  expect((await user.send(topic, '{}')).code).toBe(NO_PERMISSION)
})
