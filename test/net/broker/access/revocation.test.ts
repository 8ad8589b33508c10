/** A revoked user or permission also ends held pulls and group memberships. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { newName } from '../../../helpers/running-standalone.ts'
import { SecuredBroker, type SignedClient } from '../../../helpers/secured-broker.ts'

const { NO_PERMISSION } = ResponseCode
const HELD = { sysFlag: 6, suspendTimeoutMillis: 60_000 }
let broker: SecuredBroker

beforeAll(async () => {
  broker = await SecuredBroker.start()
})
afterAll(() => broker[Symbol.asyncDispose]())

/**
 * Resolves when the broker holds a pull, since it handles the requests of a connection in order.
 */
async function hold(client: SignedClient, topic: string, subscription = '*') {
  const response: Promise<RemotingCommand> = client.pull(topic, { ...HELD, subscription })
  await client.pull(topic)
  return { response }
}

function join(client: SignedClient, groupName: string, topic: string) {
  const clientID = client.credentials?.accessKey
  const consumerDataSet = [{ groupName, subscriptionDataSet: [{ topic, subString: '*' }] }]
  return client.demand(RequestCode.HEART_BEAT, {}, { clientID, consumerDataSet })
}

const update = (username: string, change: object) =>
  broker.root.demand(RequestCode.AUTH_UPDATE_USER, { username }, change)

const REVOCATIONS: Readonly<Record<string, (name: string, topic: string) => Promise<unknown>>> = {
  'there is no user': (username) => broker.root.demand(RequestCode.AUTH_DELETE_USER, { username }),
  'is disabled': (name) => update(name, { userStatus: 'disable' }),
  'is wrong': (name) => update(name, { password: 'another' }),
  'there are no policies': (name) =>
    broker.root.demand(RequestCode.AUTH_DELETE_ACL, { subject: `User:${name}` }),
  'Sub to Topic:': (name, topic) => broker.root.grant(name, `Deny Sub Topic:${topic}`),
  'Sub to Group:': (name) => broker.root.grant(name, 'Deny Sub Group:*'),
}

test.each(Object.entries(REVOCATIONS))('ends pulls and membership: %s', async (remark, revoke) => {
  const [name, other, topic, group] = ['用户', 'U', 'T', 'G'].map(newName) as [
    string,
    string,
    string,
    string,
  ]
  await broker.root.createTopic(topic)
  const revoked = await broker.user(name, 'Allow Sub *')
  const bystander = await broker.user(other, 'Allow Sub *')
  for (const client of [revoked, bystander]) await join(client, group, topic)
  // The second connection passes by the permission that the fast path has cached for the first.
  const pulls = [await hold(revoked, topic), await hold(broker.connect(revoked.credentials), topic)]
  // A long header takes the slow path.
  pulls.push(await hold(revoked, topic, `a || ${'b'.repeat(20_000)}`))
  const kept = await hold(bystander, topic)

  await revoke(name, topic)
  await broker.root.send(topic, 'after the revocation', { i: 'TAGS\u0001a' })
  for (const { response } of pulls) {
    expect(await response).toMatchObject({
      code: NO_PERMISSION,
      remark: expect.stringContaining(remark),
    })
  }
  expect((await kept.response).body.includes('after the revocation')).toBe(true)
  const fields = { consumerGroup: group }
  const { body } = await broker.root.demand(RequestCode.GET_CONSUMER_LIST_BY_GROUP, fields)
  expect(JSON.parse(body.toString())).toEqual({ consumerIdList: [other] })
})

test('a change that keeps the permission ends nothing', async () => {
  await broker.root.createTopic('Kept')
  const user = await broker.user('keeper', 'Allow Sub *')
  const { response } = await hold(user, 'Kept')
  await broker.root.grant('keeper', 'Deny Sub Topic:Other')
  await update('keeper', { userStatus: 'enable' })
  await broker.root.send('Kept', 'still allowed')
  expect((await response).body.includes('still allowed')).toBe(true)
})

test('enforce ends the pulls that report has let wait', async () => {
  await using reporting = await SecuredBroker.start({ accessControl: 'report' })
  await reporting.root.createTopic('Orders')
  const user = await reporting.user('billing')
  const impostor = reporting.connect({ accessKey: 'root', secretKey: 'guessed' })
  const pulls = []
  for (const client of [user, impostor, reporting.connect()])
    pulls.push(await hold(client, 'Orders'))
  await reporting.running.server.broker.configure({ accessControl: 'enforce' })
  for (const { response } of pulls) expect((await response).code).toBe(NO_PERMISSION)
})
