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
