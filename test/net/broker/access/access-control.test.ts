/** Requests of users with and without permissions, to a broker that enforces them. */
import { afterAll, beforeAll, describe, expect, it, test } from 'vitest'
import { parseOffsetMessageId } from '../../../../engine/format/message-id.ts'
import { encodeProperties } from '../../../../engine/format/properties-codec.ts'
import { Producer, PushConsumer } from '../../../../net/client/index.ts'
import { AclInfo, UserInfo } from '../../../../net/protocol/access.ts'
import { encodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { type Credentials, signRequest } from '../../../../net/protocol/request-signature.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { type Fields, requestOf } from '../../../helpers/request-of.ts'
import { pullFields, RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { SecuredBroker } from '../../../helpers/secured-broker.ts'
import { until } from '../../../helpers/until.ts'

const TIMEOUT_MS = 10_000
const SECRET = Buffer.from('secret plans')
const ROOT = { accessKey: 'root', secretKey: 'pässword' }
const ALICE = { accessKey: 'alice', secretKey: 'secret' }
let standalone: RunningStandalone

beforeAll(async () => {
  standalone = await RunningStandalone.start({
    accessControl: 'enforce',
    initAuthenticationUser: ROOT,
  })
  await makeAlice(standalone)
})
afterAll(() => standalone[Symbol.asyncDispose]())

const NOTHING = {
  username: undefined,
  password: undefined,
  userType: undefined,
  userStatus: undefined,
}

function makeAlice(broker: RunningStandalone): Promise<RemotingCommand> {
  const user = encodeBody(UserInfo, { ...NOTHING, password: ALICE.secretKey })
  return askAs(broker, ROOT, RequestCode.AUTH_CREATE_USER, { username: ALICE.accessKey }, user)
}

function askAs(
  { client, server }: RunningStandalone,
  credentials: Credentials | undefined,
  code: number,
  fields: Fields = {},
  body?: Buffer,
): Promise<RemotingCommand> {
  const request = requestOf(code, fields, body)
  if (credentials !== undefined) signRequest(request, credentials)
  return client.invoke(server.brokerAddress, request, TIMEOUT_MS)
}

const ask = (
  credentials: Credentials | undefined,
  code: number,
  fields: Fields = {},
  body?: Buffer,
) => askAs(standalone, credentials, code, fields, body)

async function allow(
  resource: string,
  actions: readonly string[],
  decision = 'Allow',
  sourceIps?: string[],
) {
  const entry = { resource, actions: [...actions], sourceIps, decision }
  const acl = { subject: undefined, policies: [{ policyType: 'Custom', entries: [entry] }] }
  const header = { subject: `User:${ALICE.accessKey}` }
  const answer = await ask(ROOT, RequestCode.AUTH_CREATE_ACL, header, encodeBody(AclInfo, acl))
  expect(answer.code, answer.remark).toBe(0)
}

const send = (credentials?: Credentials) =>
  ask(credentials, RequestCode.SEND_MESSAGE_V2, sendFields('Orders'), Buffer.from('m'))

describe('a broker that enforces access control', () => {
  it('refuses who does not sign, or signs with another password', async () => {
    for (const stranger of [
      undefined,
      { ...ALICE, secretKey: 'x' },
      { ...ALICE, accessKey: 'y' },
    ]) {
      const { code, remark } = await send(stranger)
      expect(code).toBe(ResponseCode.NO_PERMISSION)
      expect(remark).toMatch(/not signed|signature of alice is wrong|no user y/)
    }
  })

  it('names what a user may not do, and lets him when he may', async () => {
    const refusal = await send(ALICE)
    expect(refusal.code).toBe(ResponseCode.NO_PERMISSION)
    expect(refusal.remark).toMatch(/alice may not Pub to Topic:Orders from 127.0.0.1: there are no/)
    await allow('Topic:Ord*', ['Pub'])
    expect((await send(ALICE)).code).toBe(0)
    const pull = () => ask(ALICE, RequestCode.PULL_MESSAGE, pullFields('Orders'))
    expect((await pull()).remark).toContain('none of 1 policies covers it (Topic:Ord*)')
    await allow('Topic:O*', ['Sub'], 'Allow', ['192.0.2.1'])
    expect((await pull()).remark).toContain('Topic:O* from other addresses')
    await allow('Topic:Orders', ['Pub', 'Sub'])
    await allow('Group:*', ['All'])
    expect((await pull()).code).not.toBe(ResponseCode.NO_PERMISSION)
    await allow('Topic:Orders', ['Pub'], 'Deny')
    expect((await send(ALICE)).remark).toContain('the policy for Topic:Orders denies it')
  })

  it('lets clients in that have credentials', async () => {
    await allow('Topic:Letters', ['Pub', 'Sub'])
    await allow('Group:readers', ['Sub'])
    const nameServers = [standalone.server.nameServerAddress]
    const common = { nameServers, credentials: ALICE }
    const bodies: string[] = []
    await using producer = await Producer.start({ ...common, group: 'writers' })
    await producer.send({ topic: 'Letters', body: 'hello' })
    await using _consumer = await PushConsumer.start({
      ...common,
      group: 'readers',
      subscriptions: { Letters: '*' },
      consumeFrom: 'first',
      onMessage: async (messages) => {
        bodies.push(...messages.map(({ body }) => body.toString()))
        return 'success'
      },
    })
    await until(() => bodies.length > 0)
    expect(bodies).toEqual(['hello'])
  })

  it('shows no message of another topic by its place in the log', async () => {
    await allow('Topic:Mine', ['All'])
    const secret = await ask(ROOT, RequestCode.SEND_MESSAGE_V2, sendFields('Secret'), SECRET)
    const offset = parseOffsetMessageId(secret.extFields.get('msgId') ?? '')?.physicalOffset ?? -1
    const view = { topic: 'Mine', offset }
    expect((await ask(ROOT, RequestCode.VIEW_MESSAGE_BY_ID, view)).body.includes(SECRET)).toBe(true)
    expect((await ask(ALICE, RequestCode.VIEW_MESSAGE_BY_ID, view)).code).not.toBe(0)
    const back = { group: 'readers', offset, delayLevel: 0, originTopic: 'Mine' }
    const refusal = await ask(ALICE, RequestCode.CONSUMER_SEND_MSG_BACK, back)
    expect(refusal.remark).toContain('no message is at physical offset')
  })

  it('lets nobody end the transaction of another topic', async () => {
    await allow('Topic:Mine', ['All'])
    const properties = new Map([
      ['TRAN_MSG', 'true'],
      ['PGROUP', 'writers'],
      ['UNIQ_KEY', 'transaction'],
    ])
    const half = sendFields('Secret', { f: 4, i: encodeProperties(properties).toString() })
    const { extFields } = await ask(ROOT, RequestCode.SEND_MESSAGE_V2, half, SECRET)
    const end = {
      topic: 'Mine',
      producerGroup: 'writers',
      tranStateTableOffset: extFields.get('queueOffset') ?? '',
      commitLogOffset: parseOffsetMessageId(extFields.get('msgId') ?? '')?.physicalOffset ?? -1,
      commitOrRollback: 8,
      msgId: 'transaction',
    }
    expect((await ask(ALICE, RequestCode.END_TRANSACTION, end)).remark).toContain(
      'may not Pub to Topic:Secret',
    )
    expect((await ask(ROOT, RequestCode.END_TRANSACTION, end)).code).toBe(0)
  })

  it('refuses an address that no request can have', async () => {
    const entry = { resource: 'Topic:T', actions: ['Pub'], sourceIps: ['192.168.1.*'] }
    const policies = [{ policyType: 'Custom', entries: [{ ...entry, decision: 'Deny' }] }]
    const body = encodeBody(AclInfo, { subject: undefined, policies })
    const header = { subject: `User:${ALICE.accessKey}` }
    const { remark } = await ask(ROOT, RequestCode.AUTH_CREATE_ACL, header, body)
    expect(remark).toBe('the source IP is 192.168.1.*, but must be as 10.0.0.7 or 10.0.0.0/8')
  })

  it('keeps settings and passwords to administrators', async () => {
    for (const code of [RequestCode.GET_BROKER_CONFIG, RequestCode.AUTH_LIST_USER]) {
      expect((await ask(ALICE, code)).code).toBe(ResponseCode.NO_PERMISSION)
      expect((await ask(ROOT, code)).code).toBe(0)
    }
  })

  it('shows no password in its settings', async () => {
    const { body } = await ask(ROOT, RequestCode.GET_BROKER_CONFIG)
    expect(body.toString()).toMatch(/initAuthenticationUser=.*root/)
    expect(body.toString()).not.toContain(ROOT.secretKey)
  })
})

test('with authentication alone, a signature is enough, but not for passwords', async () => {
  await using broker = await RunningStandalone.start({
    authenticationEnabled: true,
    initAuthenticationUser: ROOT,
  })
  await makeAlice(broker)
  const codeOf = async (credentials: Credentials | undefined, code: number, fields?: Fields) =>
    (await askAs(broker, credentials, code, fields)).code
  const message = sendFields('Orders')
  expect(await codeOf(ALICE, RequestCode.SEND_MESSAGE_V2, message)).toBe(0)
  expect(await codeOf(undefined, RequestCode.SEND_MESSAGE_V2, message)).toBe(
    ResponseCode.NO_PERMISSION,
  )
  expect(await codeOf(ALICE, RequestCode.AUTH_LIST_USER)).toBe(ResponseCode.NO_PERMISSION)
})

test('aclEnable demands signatures and permissions, and asks for the accounts', async () => {
  const others = { accessControl: undefined, authorizationEnabled: false }
  await using broker = await SecuredBroker.start({ ...others, aclEnable: true })
  const alice = await broker.user('alice', 'Allow Pub Topic:Orders')
  expect((await alice.send('Orders', 'one')).code).toBe(0)
  expect((await alice.send('Letters', 'one')).code).toBe(ResponseCode.NO_PERMISSION)
  expect((await broker.connect().send('Orders', 'one')).code).toBe(ResponseCode.NO_PERMISSION)
  expect(broker.log).toContainEqual(expect.stringContaining('importAcl'))
})

test('without enforcement, too, only administrators see users', async () => {
  await using broker = await RunningStandalone.start({ initAuthenticationUser: ROOT })
  const codeOf = async (credentials?: Credentials) =>
    (await askAs(broker, credentials, RequestCode.AUTH_LIST_USER)).code
  expect(await codeOf()).toBe(ResponseCode.NO_PERMISSION)
  expect(await codeOf(ROOT)).toBe(0)
})

test('whitelisted requests need neither', async () => {
  const codes = [RequestCode.GET_MAX_OFFSET]
  await using broker = await RunningStandalone.start({
    accessControl: 'enforce',
    authenticationWhitelist: codes,
    authorizationWhitelist: codes,
  })
  const queue = { topic: 'TBW102', queueId: 0 }
  const codeOf = async (code: number) => (await askAs(broker, undefined, code, queue)).code
  expect(await codeOf(RequestCode.GET_MAX_OFFSET)).toBe(0)
  expect(await codeOf(RequestCode.GET_MIN_OFFSET)).toBe(ResponseCode.NO_PERMISSION)
})

test('with accessControl=report, everything passes and is logged', async () => {
  const log: string[] = []
  const note = (text: string) => void log.push(text)
  const logger = { info: note, warn: note, error: note }
  await using broker = await RunningStandalone.start({ accessControl: 'report' }, { logger })
  const answer = await askAs(broker, undefined, RequestCode.SEND_MESSAGE_V2, sendFields('Orders'))
  expect(answer.code).toBe(0)
  expect(log.join('\n')).toMatch(/would be rejected: request 310 from 127.0.0.1 is not signed/)
  expect(log.join('\n')).toContain('no Super user exists')
})
