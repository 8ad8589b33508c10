/**
 * Goal: a consumer whose pulls have a newer subscription than its heartbeats gets its messages
 * before the next heartbeat. The broker does not ask the consumer, because the answer could block
 * it.
 * Method: a broker on loopback, and a member that pulls with a newer version than its heartbeat
 * had.
 */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { RawMember } from '../../../helpers/raw-member.ts'
import { pullFields, RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { TestClock } from '../../../helpers/test-clock.ts'

const TOPIC = 'orders'
const GROUP = 'shop'
const TOLD_VERSION = 1
const PULLED_VERSION = 7
const WAIT = { timeout: 20_000, interval: 50 }

let running: RunningStandalone
let member: RawMember

beforeEach(async () => {
  running = await RunningStandalone.start()
  await running.ask(RequestCode.SEND_MESSAGE_V2, sendFields(TOPIC), Buffer.from('one'))
  member = new RawMember(running.server.brokerAddress, 'one')
})
afterEach(async () => {
  await member[Symbol.asyncDispose]()
  await running[Symbol.asyncDispose]()
})

function pull(expressionType = 'TAG'): Promise<RemotingCommand> {
  // The flag of a pull that brings no subscription of its own.
  const fields = { consumerGroup: GROUP, sysFlag: 0, subVersion: PULLED_VERSION, expressionType }
  return member.ask(RequestCode.PULL_MESSAGE, pullFields(TOPIC, fields))
}

test('it is refused at first, then gets what its old subscription passes over', async () => {
  using clock = new TestClock()
  await member.beat({ group: GROUP, topics: { [TOPIC]: 'blue' }, subVersion: TOLD_VERSION })
  expect((await pull()).code).toBe(ResponseCode.SUBSCRIPTION_NOT_LATEST)
  await clock.hurry(
    expect.poll(async () => (await pull()).code, WAIT).toBe(ResponseCode.SUCCESS),
    1000,
  )
  // Consumers look at the tags of what they get, not at properties.
  expect((await pull('SQL92')).code).toBe(ResponseCode.SUBSCRIPTION_NOT_LATEST)
  const codes = new Set(member.pushes.map(({ code }) => code))
  expect([...codes]).toEqual([RequestCode.NOTIFY_CONSUMER_IDS_CHANGED])

  await member.beat({ group: GROUP, topics: { [TOPIC]: 'blue' }, subVersion: PULLED_VERSION })
  expect((await pull()).code).toBe(ResponseCode.PULL_RETRY_IMMEDIATELY)
})

test('a consumer that has lost its connection continues before its next heartbeat', async () => {
  const { SUBSCRIPTION_NOT_EXIST, SUCCESS } = ResponseCode
  const codes = async () => [(await pull()).code, (await pull('SQL92')).code]
  const subscribeAndLeave = async (subVersion: number) => {
    const filter = { expressionType: 'SQL92', subString: 'a IS NULL' }
    const subscriptionDataSet = [{ topic: TOPIC, subVersion, ...filter }]
    const kind = { consumeType: 'CONSUME_PASSIVELY', messageModel: 'CLUSTERING' }
    const consumerDataSet = [{ groupName: GROUP, subscriptionDataSet, ...kind }]
    const body = Buffer.from(JSON.stringify({ clientID: 'one', consumerDataSet }))
    expect((await running.ask(RequestCode.HEART_BEAT, {}, body)).code).toBe(SUCCESS)
    await running.ask(RequestCode.UNREGISTER_CLIENT, { clientID: 'one', consumerGroup: GROUP })
  }
  await subscribeAndLeave(TOLD_VERSION)
  expect(await codes()).toEqual([SUBSCRIPTION_NOT_EXIST, SUBSCRIPTION_NOT_EXIST])
  const commit = { consumerGroup: GROUP, topic: TOPIC, queueId: 0, commitOffset: 0 }
  await running.ask(RequestCode.UPDATE_CONSUMER_OFFSET, commit)
  expect(await codes()).toEqual([SUCCESS, SUBSCRIPTION_NOT_EXIST])
  await subscribeAndLeave(PULLED_VERSION)
  expect(await codes()).toEqual([SUCCESS, SUCCESS])
  // The filter of another member could skip its messages.
  await subscribeAndLeave(PULLED_VERSION + 1)
  expect(await codes()).toEqual([SUCCESS, SUBSCRIPTION_NOT_EXIST])
})
