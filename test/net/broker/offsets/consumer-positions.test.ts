/**
 * Goal: on a store that began empty, every offset of a queue is served. A consumer beyond its end
 * comes from an earlier store, and starts at the first message.
 * Method: members that talk to a broker over the wire, like Java's consumers.
 */
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { RawMember } from '../../../helpers/raw-member.ts'
import type { Fields } from '../../../helpers/request-of.ts'
import {
  newName,
  pullFields,
  RunningStandalone,
  sendFields,
} from '../../../helpers/running-standalone.ts'
import { whenBuilt } from '../../../helpers/until.ts'

/** Consumers take the time for the version of their subscriptions. */
const SUB_VERSION = Date.UTC(2026, 0)
const OWN_SUBSCRIPTION = 4
const COMMIT = 1
const LITE = 16

const running = await RunningStandalone.start()
afterAll(() => running[Symbol.asyncDispose]())
let member: RawMember
let topic: string
let group: string
/** The first queue of the topic, as the group reads it. */
let place: Fields

beforeEach(async () => {
  topic = newName('orders')
  group = newName('shop')
  place = { consumerGroup: group, topic, queueId: 0 }
  member = new RawMember(running.server.brokerAddress, 'one')
  for (const body of ['a', 'b', 'c', 'd']) {
    await member.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic), Buffer.from(body))
  }
  await member.beat({ group, topics: { [topic]: '*' }, subVersion: SUB_VERSION })
  await whenBuilt(running.server.broker.store)
})
afterEach(async () => {
  await member[Symbol.asyncDispose]()
})

async function pull(
  queueOffset: number,
  more: Fields = {},
  from = member,
): Promise<readonly [number, string]> {
  const fields = { ...place, queueOffset, sysFlag: 0, subVersion: SUB_VERSION, ...more }
  const answer = await from.ask(RequestCode.PULL_MESSAGE, pullFields(topic, fields))
  return [answer.code, answer.extFields.get('nextBeginOffset') ?? '']
}

function commit(commitOffset: number, from = member): Promise<RemotingCommand> {
  return from.ask(RequestCode.UPDATE_CONSUMER_OFFSET, { ...place, commitOffset })
}

async function committed(): Promise<string | undefined> {
  const fields = { ...place, setZeroIfNotFound: false }
  const answer = await running.ask(RequestCode.QUERY_CONSUMER_OFFSET, fields)
  return answer.extFields.get('offset')
}

const SERVED = [ResponseCode.SUCCESS, '4']
const TO_END = [ResponseCode.PULL_OFFSET_MOVED, '4']
const TO_FIRST = [ResponseCode.PULL_OFFSET_MOVED, '0']

const CONSUMERS = [
  ['a push consumer', {}],
  ['a lite pull consumer', { sysFlag: OWN_SUBSCRIPTION | LITE, subVersion: 0 }],
] as const

describe('a pull in the middle of a queue is served', () => {
  test.each(CONSUMERS)('for %s that never asked where to begin', async (_, more) => {
    expect(await pull(3, more)).toEqual(SERVED)
  })

  test('beyond the committed offset, and commits', async () => {
    await commit(1)
    await member.ask(RequestCode.QUERY_CONSUMER_OFFSET, place)
    expect(await pull(3, { sysFlag: COMMIT, commitOffset: 3 })).toEqual(SERVED)
    expect(await committed()).toBe('3')
  })

  test('for a broadcasting consumer that has reconnected, before its next heartbeat', async () => {
    const beat = { group, topics: { [topic]: '*' }, subVersion: SUB_VERSION }
    await member.beat({ ...beat, messageModel: 'BROADCASTING' })
    expect(await pull(0)).toEqual(SERVED)
    await using again = new RawMember(running.server.brokerAddress, member.clientId)
    expect(await pull(3, {}, again)).toEqual(SERVED)
  })

  test('for one that asked for the end on another connection', async () => {
    await using second = new RawMember(running.server.brokerAddress, member.clientId)
    await second.ask(RequestCode.GET_MAX_OFFSET, place)
    expect(await pull(4)).toEqual([ResponseCode.PULL_NOT_FOUND, '4'])
  })
})

describe('a pull beyond the end of a queue', () => {
  test.each(CONSUMERS)('by %s leads to the first message', async (_, more) => {
    expect(await pull(5, more)).toEqual(TO_FIRST)
  })

  test('commits nothing', async () => {
    expect(await pull(5, { sysFlag: COMMIT, commitOffset: 5 })).toEqual(TO_FIRST)
    expect(await committed()).toBeUndefined()
  })

  test('by a consumer that chooses its offsets itself leads to the end', async () => {
    expect(await pull(5, { sysFlag: OWN_SUBSCRIPTION })).toEqual(TO_END)
  })

  test('leads to the first message after a commit before the heartbeat, too', async () => {
    await using again = new RawMember(running.server.brokerAddress, member.clientId)
    await commit(9, again)
    expect(await pull(9)).toEqual(TO_FIRST)
  })
})

test('no pull is served from the messages of a deleted topic of the same name', async () => {
  const deletion = Promise.withResolvers<void>()
  vi.spyOn(running.server.broker.store, 'deleteTopic').mockReturnValueOnce(deletion.promise)
  const deleted = member.ask(RequestCode.DELETE_TOPIC_IN_BROKER, { topic })
  const remarkOfPull = async () => {
    return (await member.ask(RequestCode.PULL_MESSAGE, pullFields(topic, place))).remark
  }
  expect(await remarkOfPull()).toBeDefined()
  // It creates the topic at once, and then waits for the deletion.
  const sent = running.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic), Buffer.from('new'))
  await expect.poll(remarkOfPull).toContain('still being deleted')
  expect(await pull(0)).toEqual([ResponseCode.TOPIC_NOT_EXIST, ''])
  deletion.resolve()
  expect((await deleted).code).toBe(ResponseCode.SUCCESS)
  expect((await sent).code).toBe(ResponseCode.SUCCESS)
  expect((await pull(0))[0]).toBe(ResponseCode.SUCCESS)
})

test("a consumer's commit beyond the end of a queue is ignored", async () => {
  await commit(3)
  expect(await commit(5)).toMatchObject({ code: ResponseCode.SUCCESS, remark: expect.any(String) })
  expect(await committed()).toBe('3')
})

test.each([
  ['an application that chooses its offsets once', 'CONSUME_ACTIVELY', 0, SERVED],
  ['a lite pull consumer until it follows', 'CONSUME_ACTIVELY', LITE, TO_FIRST],
  ['a push consumer until it follows', 'CONSUME_PASSIVELY', 0, TO_FIRST],
] as const)('a reset is told to %s', async (_, consumeType, flag, second) => {
  await member.beat({ group, topics: { [topic]: '*' }, subVersion: SUB_VERSION, consumeType })
  const reset = { topic, group, timestamp: 0, isForce: true }
  expect((await running.ask(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, reset)).code).toBe(0)
  const more = { sysFlag: OWN_SUBSCRIPTION | flag }
  expect([await pull(2, more), await pull(2, more)]).toEqual([TO_FIRST, second])
})

test('a broadcasting consumer that cannot follow a reset is served from there', async () => {
  const beat = { group, topics: { [topic]: '*' }, subVersion: SUB_VERSION }
  await member.beat({ ...beat, messageModel: 'BROADCASTING' })
  const reset = { topic, group, timestamp: 0, isForce: true }
  expect((await running.ask(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, reset)).code).toBe(0)
  const one = { maxMsgNums: 1 }
  expect(await pull(3, one)).toEqual(TO_FIRST)
  expect(await pull(3, one)).toEqual([ResponseCode.SUCCESS, '1'])
  expect(await pull(3, one)).toEqual(SERVED)
})

test.each([
  ['a member', true],
  ['a consumer before its heartbeat', false],
])('a pull of %s commits nothing beyond the end of the queue', async (_, isMember) => {
  await using stranger = new RawMember(running.server.brokerAddress, 'two')
  for (const commitOffset of [4, 5]) {
    await pull(4, { sysFlag: COMMIT, commitOffset }, isMember ? member : stranger)
    expect(await committed()).toBe('4')
  }
})
