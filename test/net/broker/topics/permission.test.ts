/** Permissions to send and to pull, by topic, group and broker. */
import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { RawMember } from '../../../helpers/raw-member.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import {
  newName,
  pullFields,
  RunningStandalone,
  sendFields,
} from '../../../helpers/running-standalone.ts'
import { until, whenBuilt } from '../../../helpers/until.ts'

const { PULL_MESSAGE, SEND_MESSAGE_V2 } = RequestCode
const { SUCCESS, NO_PERMISSION } = ResponseCode
const READ = 4
const WRITE = 2

const running = await RunningStandalone.start()
afterAll(() => running[Symbol.asyncDispose]())
let topic: string

beforeEach(() => {
  topic = newName()
})

/** Resolves when what was sent can be pulled. */
async function send(): Promise<RemotingCommand> {
  const answer = await running.ask(SEND_MESSAGE_V2, sendFields(topic), Buffer.from('a'))
  await whenBuilt(running.server.broker.store)
  return answer
}

function pull(more: Readonly<Record<string, string | number>> = {}): Promise<RemotingCommand> {
  return running.ask(PULL_MESSAGE, pullFields(topic, more))
}

async function permitTopic(perm: number, order = false) {
  const answer = await running.ask(RequestCode.UPDATE_AND_CREATE_TOPIC, {
    topic,
    defaultTopic: 'TBW102',
    readQueueNums: 4,
    writeQueueNums: 4,
    perm,
    topicFilterType: 'SINGLE_TAG',
    order,
  })
  expect(answer.code).toBe(SUCCESS)
}

async function codes(): Promise<readonly [number, number]> {
  return [(await send()).code, (await pull()).code]
}

const ALL = [READ | WRITE, READ, WRITE, 0, READ | WRITE]

test('a topic is read as its permission says, at once; clients decide about writes', async () => {
  await send()
  for (const perm of ALL) {
    await permitTopic(perm)
    const pulled = (perm & READ) === 0 ? NO_PERMISSION : SUCCESS
    expect(await codes(), `permission ${perm}`).toEqual([SUCCESS, pulled])
  }
})

test.each([true, false])('a broker is written as it permits (ordered: %s)', async (isOrdered) => {
  await permitTopic(READ | WRITE, isOrdered)
  for (const perm of ALL) {
    await using _changed = await running.change({ brokerPermission: perm })
    const sent = (perm & WRITE) === 0 ? NO_PERMISSION : SUCCESS
    const pulled = (perm & READ) === 0 ? NO_PERMISSION : SUCCESS
    expect(await codes(), `permission ${perm}`).toEqual([sent, pulled])
  }
})

test.each([
  RequestCode.SEND_MESSAGE_V2,
  RequestCode.SEND_BATCH_MESSAGE,
  RequestCode.SEND_REPLY_MESSAGE_V2,
])(
  'an ordered topic takes nothing by request %i from a broker that is not written',
  async (code) => {
    await using _changed = await running.change({ brokerPermission: READ })
    await permitTopic(READ | WRITE, true)
    const answer = await running.ask(code, sendFields(topic), Buffer.from('a'))
    expect(answer.code).toBe(NO_PERMISSION)
    expect(answer.remark).toMatch(/^broker .+ has no write permission$/)
  },
)

test('a broker that has just become read-only still stores a one-way send', async () => {
  await send()
  await using _changed = await running.change({ brokerPermission: READ })
  const request = requestOf(SEND_MESSAGE_V2, sendFields(topic), Buffer.from('one-way'))
  await running.client.invokeOneway(running.server.brokerAddress, request)
  await until(async () => (await pull()).body.includes('one-way'))
  expect((await send()).code).toBe(NO_PERMISSION)
})

test('a consumer that waits is answered when its topic may no longer be read', async () => {
  await send()
  // For longer than its answer is waited for, and it comes to the broker before the change does.
  const waiting = pull({ queueOffset: 1, sysFlag: 2 | 4, suspendTimeoutMillis: 60_000 })
  await permitTopic(WRITE)
  expect((await waiting).code).not.toBe(SUCCESS)
})

test('a group whose consumers are switched off pulls nothing', async () => {
  await send()
  for (const [consumeEnable, code] of [
    [false, NO_PERMISSION],
    [true, SUCCESS],
  ] as const) {
    const group = Buffer.from(JSON.stringify({ groupName: 'readers', consumeEnable }))
    await running.ask(RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, group)
    expect((await pull()).code).toBe(code)
  }
})

describe('a pull by the subscription of its group', () => {
  async function beat(subVersion: number): Promise<void> {
    const subscription = { topic, subString: 'blue', tagsSet: ['blue'], subVersion }
    const consumer = {
      groupName: 'readers',
      consumeType: 'CONSUME_PASSIVELY',
      messageModel: 'CLUSTERING',
      consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
      subscriptionDataSet: [{ ...subscription, codeSet: [3_027_034], expressionType: 'TAG' }],
    }
    const heartbeat = { clientID: 'one', consumerDataSet: [consumer], producerDataSet: [] }
    const body = Buffer.from(JSON.stringify(heartbeat))
    expect((await running.ask(RequestCode.HEART_BEAT, {}, body)).code).toBe(SUCCESS)
  }

  test('is told when that is missing or older than the pull', async () => {
    await send()
    const ask = (subVersion: number) => pull({ sysFlag: 0, subVersion })
    expect((await ask(5)).code).toBe(ResponseCode.SUBSCRIPTION_NOT_EXIST)
    await beat(4)
    expect((await ask(5)).code).toBe(ResponseCode.SUBSCRIPTION_NOT_LATEST)
    await beat(5)
    // The message has no tag, so the subscription passes it over.
    expect((await ask(5)).code).toBe(ResponseCode.PULL_RETRY_IMMEDIATELY)
  })
})

describe('a pull of a group', () => {
  let group: string
  beforeEach(() => {
    group = newName('shop')
  })

  async function pulled(
    member: RawMember,
    more: Readonly<Record<string, string | number>> = {},
  ): Promise<readonly [number, string | undefined]> {
    const fields = pullFields(topic, { consumerGroup: group, sysFlag: 0, subVersion: 1, ...more })
    const { code, extFields } = await member.ask(PULL_MESSAGE, fields)
    return [code, extFields.get('forbiddenType')]
  }

  function putGroup(fields: object): Promise<RemotingCommand> {
    const body = Buffer.from(JSON.stringify({ groupName: group, ...fields }))
    return running.ask(RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, body)
  }

  test('that broadcasts is refused where the group may not', async () => {
    await using member = new RawMember(running.server.brokerAddress, 'one')
    await send()
    await member.beat({ group, topics: { [topic]: '*' }, messageModel: 'BROADCASTING' })
    expect(await pulled(member)).toEqual([SUCCESS, undefined])
    await putGroup({ consumeBroadcastEnable: false })
    expect(await pulled(member)).toEqual([NO_PERMISSION, '4'])
    await member.beat({ group, topics: { [topic]: '*' }, messageModel: 'CLUSTERING' })
    expect(await pulled(member)).toEqual([SUCCESS, undefined])
  })

  test('that may not read one topic is refused there alone', async () => {
    await using member = new RawMember(running.server.brokerAddress, 'one')
    await send()
    await member.beat({ group, topics: { [topic]: '*' } })
    const permit = (name: string, readable: boolean) =>
      member.ask(RequestCode.UPDATE_AND_GET_GROUP_FORBIDDEN, { group, topic: name, readable })
    await permit('other', false)
    expect(await pulled(member)).toEqual([SUCCESS, undefined])
    await permit(topic, false)
    expect(await pulled(member)).toEqual([NO_PERMISSION, '5'])
    await permit(topic, true)
    expect(await pulled(member)).toEqual([SUCCESS, undefined])
  })

  test('says who forbids it', async () => {
    await using member = new RawMember(running.server.brokerAddress, 'one')
    await send()
    await member.beat({ group, topics: { [topic]: '*' } })
    await permitTopic(WRITE)
    expect(await pulled(member)).toEqual([NO_PERMISSION, '3'])
    await putGroup({ consumeEnable: false })
    expect(await pulled(member)).toEqual([NO_PERMISSION, '2'])
    await using _changed = await running.change({ brokerPermission: WRITE })
    expect(await pulled(member)).toEqual([NO_PERMISSION, '1'])
  })
})
