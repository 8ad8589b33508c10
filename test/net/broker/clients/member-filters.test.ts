/**
 * Goal: a member gets what it has subscribed to, whoever joins or leaves its group.
 * Method: raw heartbeats and pulls, on a queue with one message of each color.
 */
import { expect, test } from 'vitest'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { type Filter, subscriptionOf } from '../../../../net/client/consumer/subscription.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { RawMember } from '../../../helpers/raw-member.ts'
import { pullFields } from '../../../helpers/running-standalone.ts'
import { PopBroker, type Subscription } from '../pop/pop-broker.ts'

const COLORS = ['red', 'green', 'blue']
const sql = (...colors: string[]) => ({ sql: `TAGS IN ('${colors.join("','")}')` })

async function colored(running: PopBroker): Promise<Subscription> {
  const reader = await running.subscribe()
  for (const TAGS of COLORS) await reader.send([TAGS], { TAGS })
  const { log, progress } = running.broker.store
  await progress.whenBuiltSoon(log.writtenOffset)
  return reader
}

class Member extends RawMember {
  readonly #reader: Subscription

  constructor(running: PopBroker, reader: Subscription, clientId: string) {
    super(running.address, clientId)
    this.#reader = reader
  }

  subscribe(filter: Filter, version: number, more: object = {}) {
    return this.heartbeat([subscriptionOf(this.#reader.topic, filter, version)], more)
  }

  broadcast(filter: Filter, version: number) {
    const subscriptionDataSet = [subscriptionOf(this.#reader.topic, filter, version)]
    const data = {
      groupName: this.#reader.group,
      messageModel: 'BROADCASTING',
      subscriptionDataSet,
    }
    return this.heartbeat([], { consumerDataSet: [data] })
  }

  heartbeat(subscriptionDataSet: object[], more: object = {}) {
    const consumerDataSet = [{ groupName: this.#reader.group, subscriptionDataSet }]
    const data = { clientID: this.clientId, consumerDataSet, ...more }
    return this.ask(RequestCode.HEART_BEAT, {}, Buffer.from(JSON.stringify(data)))
  }

  leave() {
    const fields = { clientID: this.clientId, consumerGroup: this.#reader.group }
    return this.ask(RequestCode.UNREGISTER_CLIENT, fields)
  }

  async pull(more: object = {}): Promise<string[] | string | undefined> {
    const fields = { consumerGroup: this.#reader.group, sysFlag: 0, subVersion: 1, ...more }
    const request = pullFields(this.#reader.topic, fields)
    const { body, code, remark } = await this.ask(RequestCode.PULL_MESSAGE, request)
    return code === 0 ? [...messagesIn(body)].map((message) => message.body.toString()) : remark
  }
}

test.each<[Filter, Filter, string[]]>([
  ['red || green', 'red', ['red', 'green']],
  [sql('red', 'green'), sql('red'), ['red', 'green']],
  ['red || green', sql('red'), ['red', 'green']],
  ['red || green', 'blue', COLORS],
  [sql('red', 'green'), sql('blue'), COLORS],
  [sql('red', 'green'), 'blue', COLORS],
  [sql('red', 'green'), '*', COLORS],
])('%j beside a newer %j gets %j, and then its own again', async (own, newer, meanwhile) => {
  await using running = await PopBroker.start()
  const reader = await colored(running)
  await using stays = new Member(running, reader, 'stays')
  await using canary = new Member(running, reader, 'canary')
  await stays.subscribe(own, 1)
  await canary.subscribe(newer, 2)
  expect(await stays.pull()).toEqual(meanwhile)
  await canary.leave()
  expect(await stays.pull()).toEqual(['red', 'green'])
})

test.each<[Filter, Filter]>([
  [sql('red'), sql('blue')],
  [sql('red'), '*'],
  ['red', sql('blue')],
])('a broadcasting member with %j gets nothing of a newer %j', async (own, newer) => {
  await using running = await PopBroker.start()
  const reader = await colored(running)
  await using early = new Member(running, reader, 'early')
  await using late = new Member(running, reader, 'late')
  await early.broadcast(own, 1)
  await late.broadcast(newer, 2)
  expect(await early.pull()).toEqual(['red'])

  await using reconnected = new Member(running, reader, 'early')
  expect(await reconnected.pull({ expressionType: 'SQL92' })).toContain('no heartbeat')
  expect(await reconnected.pull({ expressionType: 'TAG' })).toEqual(COLORS)
})

test('neither a saved filter nor an invalid one replaces that of a member', async () => {
  await using running = await PopBroker.start()
  const before = await colored(running)
  await using canary = new Member(running, before, 'canary')
  await canary.subscribe(sql('red'), 2)
  await running.broker.close()
  await running.open()

  await using stays = new Member(running, before, 'stays')
  await stays.subscribe(sql('green'), 1)
  expect(await stays.pull()).toEqual(['green'])
  await using broken = new Member(running, before, 'broken')
  await broken.heartbeat([
    { topic: before.topic, expressionType: 'SQL92', subString: '(', subVersion: 3 },
  ])
  expect(await stays.pull()).toEqual(['green'])
})

test('a client that reconnects without its subscriptions keeps them', async () => {
  await using running = await PopBroker.start()
  const reader = await colored(running)
  await using old = new Member(running, reader, 'one')
  await using renewed = new Member(running, reader, 'one')
  await old.subscribe('blue', 1, { heartbeatFingerprint: 7 })
  await renewed.heartbeat([], { heartbeatFingerprint: 7, withoutSub: true })
  await old.leave()
  expect(await renewed.pull()).toEqual(['blue'])
})

test("the C++ client's heartbeat has numbers for names, and no codes of tags", async () => {
  await using running = await PopBroker.start()
  const reader = await colored(running)
  await using member = new Member(running, reader, 'cpp')
  const subscriptionDataSet = [{ topic: reader.topic, subString: 'green', subVersion: '1' }]
  const kind = { consumeType: 0, messageModel: 0, consumeFromWhere: 4 }
  const consumerDataSet = [{ groupName: reader.group, subscriptionDataSet, ...kind }]
  await member.heartbeat([], { consumerDataSet })
  const fields = { consumerGroup: reader.group }
  const { body } = await reader.demand(RequestCode.GET_CONSUMER_CONNECTION_LIST, fields)
  expect(JSON.parse(body.toString())).toMatchObject({
    consumeType: 'CONSUME_ACTIVELY',
    messageModel: 'BROADCASTING',
    consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
  })
  expect(await member.pull()).toEqual(['green'])
})
