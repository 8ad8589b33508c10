/**
 * Goal: the broker names members that differ or share an id, and no others.
 * Method: a broker on loopback with a logger that keeps its lines, raw members, and skipped time.
 */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { RawMember } from '../../../helpers/raw-member.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { PopBroker } from '../pop/pop-broker.ts'

const group = 'shop'
let clock: TestClock
let running: PopBroker
let members: RawMember[]

beforeEach(async () => {
  clock = new TestClock()
  running = await PopBroker.start()
  members = []
})
afterEach(async () => {
  for (const one of [...members, running]) await one[Symbol.asyncDispose]()
  clock[Symbol.dispose]()
})

function member(clientId: string): RawMember {
  return members[members.push(new RawMember(running.address, clientId)) - 1]!
}

const logged = () => running.log.filter((line) => /consumers of (group )?shop/.test(line))

async function listed(): Promise<string | undefined> {
  const fields = { consumerGroup: group }
  return (await running.ask(RequestCode.GET_CONSUMER_CONNECTION_LIST, fields)).remark
}

/** These members send a request in each second. */
async function pass(seconds: number, ...active: RawMember[]): Promise<void> {
  for (let count = 0; count < seconds; count += 1) {
    for (const one of active) {
      await one.ask(RequestCode.GET_CONSUMER_LIST_BY_GROUP, { consumerGroup: group })
    }
    await clock.skip(1_000)
  }
}

test('different filters are named once, until one of the members leaves', async () => {
  const [one, two] = [member('one'), member('two')]
  await one.beat({ group, topics: { orders: 'red', bills: '*' } })
  await two.beat({ group, topics: { orders: 'blue', bills: '*' }, subVersion: 3 })
  await one.beat({ group, topics: { orders: 'red', bills: '*' } })
  await pass(2)
  const line =
    'consumers of group shop differ: one wants TAG "red", two wants TAG "blue" of topic orders'
  expect([logged(), await listed()]).toEqual([[line], line])
  const { body } = await running.ask(RequestCode.GET_BROKER_RUNTIME_INFO, {})
  const conflicts = JSON.parse(JSON.parse(body.toString()).table.groupConflicts)
  expect(conflicts).toEqual([{ group, kind: 'subscriptions', description: line }])

  await two.ask(RequestCode.UNREGISTER_CLIENT, { clientID: 'two', consumerGroup: group })
  expect(logged()[1]).toBe('the consumers of shop have consistent subscriptions again')
  expect(await listed()).toBeUndefined()
})

test('a missing topic is named unless its member subscribes to it soon', async () => {
  const [one, two] = [member('one'), member('two')]
  const both = { orders: '*', bills: '*' }
  await one.beat({ group, topics: both })
  await two.beat({ group, topics: { orders: '*' } })
  await pass(3)
  await two.beat({ group, topics: both })
  await pass(12)
  expect(logged()).toEqual([])

  await two.beat({ group, topics: { orders: '*' } })
  await pass(12)
  expect(logged()).toEqual([
    expect.stringContaining('one wants TAG "*", two wants nothing of topic bills'),
  ])
})

test.each([
  ['CONSUME_POP', 0],
  ['CONSUME_PASSIVELY', 1],
] as const)(
  'beside a member that pops another topic, %s has %i conflicts',
  async (consumeType, count) => {
    await member('one').beat({ group, topics: { orders: '*' }, consumeType })
    await member('two').beat({ group, topics: { bills: '*' }, consumeType: 'CONSUME_POP' })
    await pass(12)
    expect(logged()).toHaveLength(count)
  },
)

test.each([
  ['tags in another order', { orders: 'a || b' }, { orders: 'b||a' }, 'CLUSTERING'],
  ['two forms of all tags', { orders: '*' }, { orders: '' }, 'CLUSTERING'],
  [
    'a protocol without retry topic',
    { orders: '*', '%RETRY%shop': '*' },
    { orders: '*' },
    'CLUSTERING',
  ],
  [
    'a member without a queue, which lacks the retry topic of POP',
    { orders: '*', '%RETRY%shop_orders': '*' },
    { orders: '*' },
    'CLUSTERING',
  ],
  ['members that each read all queues', { orders: 'a' }, { orders: 'b' }, 'BROADCASTING'],
] as const)('%s: no conflict', async (_, first, second, messageModel) => {
  await member('one').beat({ group, topics: first, messageModel })
  await member('two').beat({ group, topics: second, messageModel })
  await pass(12)
  expect([logged(), await listed()]).toEqual([[], undefined])
})

test('two clients with one id are named, and a client that has reconnected is not', async () => {
  const [first, second, third] = [member('twin'), member('twin'), member('twin')]
  await first.beat({ group, topics: { orders: 'a' } })
  await second.beat({ group, topics: { orders: 'b' } })
  await pass(8, second)
  await third.beat({ group, topics: { orders: 'b' } })
  await pass(8, third)
  expect(logged()).toEqual([])

  await pass(3, first, third)
  const line = /^consumers of group shop share the client id twin: 127\S+ and 127\S+$/
  expect(logged()).toEqual([expect.stringMatching(line)])
  expect(await listed()).toMatch(line)
  await first[Symbol.asyncDispose]()
  await expect.poll(listed).toBeUndefined()
})
