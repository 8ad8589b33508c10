/**
 * Goal: no request reads or writes a topic that its user has no permission for.
 * Method: users with permissions for other topics try each route that stores or returns a message.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parseOffsetMessageId } from '../../../../engine/format/message-id.ts'
import { propertiesToString } from '../../../../engine/format/properties-codec.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import {
  SCHEDULE_TOPIC,
  TIMER_TOPIC,
  TRANSACTION_CHECK_TOPIC,
  TRANSACTION_HALF_TOPIC,
} from '../../../../net/protocol/system-topics.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { newName, pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { SecuredBroker, type SignedClient } from '../../../helpers/secured-broker.ts'
import { until } from '../../../helpers/until.ts'

const { NO_PERMISSION } = ResponseCode
const REPLY_TOPIC = 'DefaultCluster_REPLY_TOPIC'
let broker: SecuredBroker
/** May do everything, except with Payroll. */
let outsider: SignedClient

beforeAll(async () => {
  broker = await SecuredBroker.start({ transactionTimeoutMs: 1, transactionCheckIntervalMs: 1 })
  for (const topic of ['Payroll', 'Mine']) await broker.root.createTopic(topic)
  await broker.root.send('Payroll', 'salaries')
  outsider = await broker.user('outsider', 'Allow All *', 'Deny All Topic:Payroll')
})
afterAll(() => broker[Symbol.asyncDispose]())

function properties(entries: Readonly<Record<string, string>>): { readonly i: string } {
  return { i: propertiesToString(new Map(Object.entries(entries))) }
}

function logEnd(): number {
  return broker.running.server.broker.store.log.appendedOffset
}

function joinProducers(client: SignedClient, clientID: string, groupName: string) {
  return client.demand(RequestCode.HEART_BEAT, {}, { clientID, producerDataSet: [{ groupName }] })
}

function replyTo(client: SignedClient, clientId: string, topic = REPLY_TOPIC) {
  const fields = sendFields(topic, properties({ MSG_TYPE: 'reply', REPLY_TO_CLIENT: clientId }))
  return client.ask(RequestCode.SEND_REPLY_MESSAGE_V2, fields, 'reply')
}

test('a send that waits behind a new topic creates its own only with the permission', async () => {
  const tenant = await broker.user('tenant', 'Allow All *', 'Deny All Topic:Foreign')
  await tenant.send('Mine', 'connects')
  const sends = ['First', 'Foreign', 'Second'].map((topic) =>
    tenant.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic), 'body'),
  )
  expect((await Promise.all(sends)).map(({ code }) => code)).toEqual([0, NO_PERMISSION, 0])
  const { code } = await broker.root.ask(RequestCode.GET_TOPIC_CONFIG, { topic: 'Foreign' })
  expect(code).toBe(ResponseCode.TOPIC_NOT_EXIST)
})

test.each([
  'SEND_MESSAGE',
  'SEND_MESSAGE_V2',
  'SEND_BATCH_MESSAGE',
  'SEND_REPLY_MESSAGE',
  'SEND_REPLY_MESSAGE_V2',
  'RECALL_MESSAGE',
] as const)('%s checks the topic that it writes', async (name) => {
  const hasShortNames = /_V2$|BATCH/.test(name)
  const [b, topic] = hasShortNames ? ['Payroll', 'Mine'] : ['Mine', 'Payroll']
  // The fast path then knows the permission for the other topic.
  for (let count = 0; count < 3; count += 1) await outsider.send('Mine', 'allowed')
  const before = logEnd()
  const { code, remark } = await outsider.ask(RequestCode[name], sendFields(b, { topic }), 'body')
  expect([code, remark]).toEqual([NO_PERMISSION, expect.stringContaining('Pub to Topic:Payroll')])
  expect(logEnd()).toBe(before)
})

test.each([
  '"NAME":"Payroll","NAME":"Mine"',
  '"NAME":"Mine","NAME":"Payroll"',
  '"NAME":"Payroll","ESCAPED":"Mine"',
  '"NAME":"Mine","ESCAPED":"Payroll"',
])('the fast paths use the topic that was checked: %s', async (twice) => {
  const requests = [
    ['b', '\\u0062', requestOf(RequestCode.SEND_MESSAGE_V2, sendFields(''), Buffer.from('twice'))],
    ['topic', 't\\u006fpic', requestOf(RequestCode.PULL_MESSAGE, pullFields(''))],
  ] as const
  for (const [name, escaped, request] of requests) {
    request.extFields.delete(name)
    const json = twice.replaceAll('NAME', name).replace('ESCAPED', escaped)
    const prepared = {
      bytesMax: json.length,
      write: (buffer: Buffer, at: number) => at + buffer.write(json, at),
      toMap: () => new Map(Object.entries<string>(JSON.parse(`{${json}}`))),
    }
    const { body, code } = await outsider.invoke({ ...request, prepared })
    expect(code).toBe(twice.endsWith('"Mine"') ? 0 : NO_PERMISSION)
    expect(body.includes('salaries')).toBe(false)
  }
  expect((await broker.root.pull('Payroll')).body.includes('twice')).toBe(false)
})

test('a reply needs no permission, but is stored only with one', async () => {
  const guest = await broker.user('guest')
  const requester = await broker.user('requester')
  await joinProducers(requester, 'requester@1', 'requesters')
  const before = logEnd()
  expect((await replyTo(guest, 'requester@1')).code).toBe(0)
  expect((await replyTo(guest, 'requester@1', 'Unasked')).code).toBe(NO_PERMISSION)
  expect(logEnd()).toBe(before)
  await broker.root.grant('guest', `Allow Pub Topic:${REPLY_TOPIC}`)
  expect((await replyTo(guest, 'requester@1')).code).toBe(0)
  expect(logEnd()).toBeGreaterThan(before)
  expect(requester.pushes).toHaveLength(2)
})

test('another user does not get the replies to a client id', async () => {
  const owner = await broker.user('owner')
  const other = await broker.user('other')
  for (const client of [owner, other]) await joinProducers(client, 'owner@1', 'owners')
  await replyTo(broker.root, 'owner@1')
  expect([owner.pushes.length, other.pushes.length]).toEqual([1, 0])
})

test('no wildcard covers the internal topics that hold messages of others', async () => {
  const forged = { TIMER_OUT_MS: String(Date.now()), REAL_TOPIC: 'Payroll', REAL_QID: '0' }
  const responses = [await outsider.send(TIMER_TOPIC, 'forged', properties(forged))]
  for (const topic of [
    SCHEDULE_TOPIC,
    TIMER_TOPIC,
    TRANSACTION_HALF_TOPIC,
    TRANSACTION_CHECK_TOPIC,
  ]) {
    responses.push(await outsider.pull(topic))
  }
  for (const { remark } of responses) expect(remark).toContain('no wildcard covers it')
  const auditor = await broker.user('auditor', `Allow Sub Topic:${SCHEDULE_TOPIC}`, 'Allow Sub *')
  expect((await auditor.pull(SCHEDULE_TOPIC)).code).toBe(ResponseCode.PULL_NOT_FOUND)
})

test.each<[boolean, ...string[]]>([
  [true, 'Allow Sub *'],
  [true, 'Allow Sub Topic:*', 'Deny All *', 'Allow Sub Group:*', 'Deny Pub Topic:Payroll'],
  [false, 'Allow Sub Topic:S*', 'Allow Sub Group:*'],
  [false, 'Allow Sub *', 'Deny Sub Topic:Pay*'],
])('a wildcard covers reading them (%s) if it covers all topics: %s', async (isAllowed, ...acl) => {
  const reader = await broker.user(newName('reader'), ...acl)
  const expected = isAllowed ? ResponseCode.PULL_NOT_FOUND : NO_PERMISSION
  expect((await reader.pull(SCHEDULE_TOPIC)).code).toBe(expected)
})

test('only producers with permission for its topic check and end a transaction', async () => {
  const cashier = await broker.user('cashier', 'Allow Pub Topic:Payroll')
  await joinProducers(outsider, 'outsider@1', 'cashiers')
  await joinProducers(cashier, 'cashier@1', 'cashiers')
  const halves = []
  // The broker takes the producers of a group in turn.
  for (const UNIQ_KEY of ['one', 'two']) {
    const fields = { f: 4, ...properties({ TRAN_MSG: 'true', PGROUP: 'cashiers', UNIQ_KEY }) }
    halves.push(await cashier.send('Payroll', `bonus ${UNIQ_KEY}`, fields))
  }
  await until(() => cashier.pushes.length >= halves.length)
  expect(outsider.pushes).toEqual([])

  const msgId = halves[0]!.extFields.get('msgId') ?? ''
  const resume = await outsider.ask(RequestCode.RESUME_CHECK_HALF_MESSAGE, { topic: 'Mine', msgId })
  expect(resume.remark).toContain('may not Update to Topic:Payroll')
  // Java's producer repeats the topic of the check, which is the half topic.
  const end = {
    topic: cashier.pushes[0]!.extFields.get('topic') ?? '',
    producerGroup: 'cashiers',
    tranStateTableOffset: halves[0]!.extFields.get('queueOffset') ?? '',
    commitLogOffset: parseOffsetMessageId(msgId)?.physicalOffset ?? -1,
    commitOrRollback: 8,
    fromTransactionCheck: true,
    msgId: 'one',
  }
  expect(end.topic).toBe(TRANSACTION_HALF_TOPIC)
  expect((await outsider.ask(RequestCode.END_TRANSACTION, end)).code).toBe(NO_PERMISSION)
  await cashier.demand(RequestCode.END_TRANSACTION, end)
  await until(async () => (await broker.root.pull('Payroll')).body.includes('bonus one'))
})
