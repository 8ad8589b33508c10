/**
 * Goal: lite consumption holds across failovers, brokers, permissions and many names.
 * Method: brokers in this process, and raw gRPC calls.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { javaHash } from '../../../../engine/format/java-hash.ts'
import { Durability } from '../../../../net/broker/base/durability.ts'
import { LiteConsumers } from '../../../../net/broker/lite/lite-consumers.ts'
import { WILDCARD_NAMES_MAX } from '../../../../net/broker/lite/ready-set.ts'
import { SimpleConsumer, silentLogger } from '../../../../net/client/index.ts'
import { NameServer } from '../../../../net/namesrv/index.ts'
import { jumpHash } from '../../../../net/protocol/jump-hash.ts'
import { PAUSE_MS } from '../../../../net/protocol/lite-rules.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { freePort } from '../../../../scripts/java/free-ports.ts'
import { BrokerGroup } from '../../../helpers/broker-group.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import type { Fields } from '../../../helpers/request-of.ts'
import { RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { SecuredBroker } from '../../../helpers/secured-broker.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { openChats } from '../../client/lite-scenarios.ts'
import { createTopic } from '../../grpc/broker-setup.ts'
import { bodiesOf } from '../../grpc/grpc-client.ts'
import { PopBroker } from '../pop/pop-broker.ts'
import { createLiteGroup, EXCLUSIVE, LiteMember, WILDCARD } from './lite-member.ts'

const OPTIONS = { timeout: 90_000 }
const SOON = { timeout: 20_000 }
const topic = 'Chats'
const namesUpTo = (length: number) => Array.from({ length }, (_, at) => `chat-${at}`)

async function prepare(replicas: BrokerGroup, attributes?: object) {
  const master = {
    ask: (code: number, fields: Fields = {}, body?: Buffer) =>
      replicas.ask(replicas.master, code, fields, body),
  }
  await createTopic(master, 'LITE', { topic })
  const group = await createLiteGroup(master, topic, attributes)
  return (clientId?: string) => {
    const address = `127.0.0.1:${replicas.broker().grpcPort}`
    return new LiteMember(address, group, topic, clientId === undefined ? {} : { clientId })
  }
}

test('offsets, starts and locks outlast a failover', OPTIONS, async () => {
  await using replicas = await BrokerGroup.start(['enableLmq=true'])
  const connect = await prepare(replicas)
  const before = await connect().subscribe('ann')
  await before.send('bo:0', 'bo:1', 'ann:0', 'ann:1', 'ann:2')
  await before.consume(1)
  const [held] = await before.receive(1)
  await before.sync('PARTIAL_ADD', ['bo'], { offset: 1 })
  await replicas.failOver()
  const after = connect()
  await after.sync('COMPLETE_ADD', ['ann', 'bo'])
  expect(await after.consume(1)).toEqual(['bo:1'])
  expect(bodiesOf([await after.wokenBy(() => after.ack(held))])).toEqual(['ann:2'])
})

test('a new master delivers to a client only after its repetition', OPTIONS, async () => {
  await using replicas = await BrokerGroup.start(['enableLmq=true'])
  const connect = await prepare(replicas, EXCLUSIVE)
  await connect('one').subscribe('ann', 'bo', 'cy')
  // An eviction waits for the replicas.
  await connect('two').subscribe('bo')
  await replicas.failOver()
  const one = connect('one')
  await one.send('cy:0', 'ann:0')
  expect(await one.drain()).toEqual([])
  await one.sync('COMPLETE_ADD', ['ann'])
  expect([await one.consume(1), await one.drain()]).toEqual([['ann:0'], []])
})

test('a broker that has missed changes waits for the repetition', OPTIONS, async () => {
  await using a = await RunningStandalone.start({ enableLmq: true })
  await using b = new BrokerPair(a.server.nameServerAddress, ['enableLmq=true'])
  await b.startMaster()
  const brokers = [a.server.brokerAddress, b.masterAddress]
  await using chats = await openChats({ nameServer: a.server.nameServerAddress, brokers })
  const member = new LiteMember(a.server.grpcAddress, chats.group, chats.topic)
  const namesAtB = async () => {
    const { clientId } = member.client
    const fields = { parentTopic: chats.topic, group: chats.group, clientId, maxCount: 10 }
    const { body } = await b.ask(b.masterAddress, RequestCode.GET_LITE_CLIENT_INFO, fields)
    return JSON.parse(String(body))
      .liteTopicSet.map((name: string) => name.split('$')[2])
      .sort()
  }
  await member.send(...namesUpTo(8))
  await member.subscribe('stays', 'leaves')
  expect(await namesAtB()).toEqual(['leaves', 'stays'])
  await b.stop('master')
  expect(await member.sync('PARTIAL_REMOVE', ['leaves'])).toBe('OK')
  await member.subscribe('joins')
  await b.startMaster()
  expect(await namesAtB()).toEqual([])
  const namesAfterRepetition = () => member.sync('COMPLETE_ADD', ['stays', 'joins']).then(namesAtB)
  await expect.poll(namesAfterRepetition, SOON).toEqual(['joins', 'stays'])
})

test('an eviction outlasts a failover', OPTIONS, async () => {
  await using replicas = await BrokerGroup.start(['enableLmq=true'])
  const connect = await prepare(replicas, EXCLUSIVE)
  await connect('old').subscribe('ann', 'bo')
  await connect('new').subscribe('ann')
  await replicas.failOver()
  const [evicted, successor] = [connect('old'), connect('new')]
  await evicted.sync('COMPLETE_ADD', ['ann', 'bo'])
  await successor.sync('COMPLETE_ADD', ['ann'])
  await successor.send('ann:0', 'bo:0')
  expect([await evicted.consume(1), await successor.consume(1)]).toEqual([['bo:0'], ['ann:0']])
})

test('an eviction outlasts a restart, until its client has lapsed', OPTIONS, async () => {
  const settings = { enableLmq: true, liteSubscriptionTimeoutMs: 3000 }
  await using running = await PopBroker.start(settings)
  const asked = {
    ask: (code: number, fields: Fields = {}, body?: Buffer) => running.ask(code, fields, body),
  }
  await createTopic(asked, 'LITE', { topic })
  const group = await createLiteGroup(asked, topic, EXCLUSIVE)
  const change = (action: string, clientId: string) => {
    const subscriptionSet = [{ action, clientId, group, topic, liteTopicSet: ['ann'] }]
    const body = Buffer.from(JSON.stringify({ subscriptionSet }))
    return running.ask(RequestCode.LITE_SUBSCRIPTION_CTL, {}, body)
  }
  for (const clientId of ['gone', 'old', 'new']) await change('PARTIAL_ADD', clientId)
  await running.broker.close()
  await running.open()
  await change('COMPLETE_ADD', 'old')
  const fields = { parentTopic: topic, group, clientId: 'old', maxCount: 10 }
  const { body } = await running.ask(RequestCode.GET_LITE_CLIENT_INFO, fields)
  expect(JSON.parse(String(body))).toMatchObject({ liteTopicCount: 0 })
  const path = join(running.broker.store.layout.work, 'lite-evictions.json')
  await expect.poll(() => JSON.parse(readFileSync(path, 'utf8')), SOON).toEqual({})
})

test('a message is delivered only when the replicas have confirmed it', OPTIONS, async () => {
  await using replicas = await BrokerGroup.start(['enableLmq=true'], { names: ['one', 'two'] })
  const member = (await prepare(replicas))()
  await member.send('bo:0')
  const slave = replicas.slaves[0]!
  const { store } = replicas.broker()
  // The in-sync set may not shrink.
  await replicas.kill(slave)
  const sent = member.client.send(topic, 'ann:0', { liteTopic: 'ann' })
  await expect.poll(() => store.maxQueueOffset('%LMQ%$Chats$ann', 0)).toBe(1)
  await member.subscribe('ann')
  expect(bodiesOf([await member.wokenBy(() => replicas.startBroker(slave))])).toEqual(['ann:0'])
  await sent
})

test('remoting consumers wait for the replicas too', OPTIONS, async () => {
  await using nameServer = await NameServer.start({ port: 0 })
  const place = { names: ['one', 'two'], nameServer: nameServer.address }
  await using replicas = await BrokerGroup.start(['enableLmq=true'], place)
  const member = (await prepare(replicas))()
  await member.send('ann:0')
  await using consumer = await SimpleConsumer.start({
    nameServers: [nameServer.address],
    logger: silentLogger,
    group: member.group,
    parentTopic: topic,
    liteTopics: ['ann'],
  })
  const late = { code: ResponseCode.FLUSH_SLAVE_TIMEOUT, remark: 'not copied' }
  using copies = vi.spyOn(Durability.prototype, 'whenProgressCopied').mockResolvedValue(late)
  await expect(consumer.receive({ timeoutMs: 0 })).rejects.toThrow('not copied')
  copies.mockReset()
  const messages = await consumer.receive({ timeoutMs: SOON.timeout })
  expect(messages).toMatchObject([{ liteTopic: 'ann', reconsumeTimes: 0 }])
  copies.mockResolvedValue(late)
  await expect(consumer.extend(messages, 60_000)).rejects.toThrow('not copied')
  await expect(consumer.ack(messages)).rejects.toThrow('not copied')
})

/** Two brokers with an exclusive group, and a client at each. */
async function openTwo(stack: AsyncDisposableStack) {
  const a = stack.use(await RunningStandalone.start({ enableLmq: true, brokerName: 'a' }))
  const namesrvAddresses = [a.server.nameServerAddress]
  const b = stack.use(
    await RunningStandalone.start({ enableLmq: true, brokerName: 'b', namesrvAddresses }),
  )
  await b.server.broker.configure({ namesrvAddresses })
  for (const broker of [a, b]) {
    await createTopic(broker, 'LITE', { topic })
    await createLiteGroup(broker, topic, EXCLUSIVE, { groupName: 'G' })
  }
  const [one, other] = [a, b].map(
    ({ server }) => new LiteMember(server.grpcAddress, 'G', topic),
  ) as [LiteMember, LiteMember]
  for (const { client } of [one, other]) {
    await expect.poll(async () => (await client.route(topic)).messageQueues, SOON).toHaveLength(8)
  }
  const nameAt = (at: number) =>
    namesUpTo(20).find((name) => jumpHash(javaHash(name), 8) >> 2 === at)!
  return { a, b, one, other, ofA: nameAt(0), ofB: nameAt(1) }
}

test('while a home does not respond, only changes of its names fail', OPTIONS, async () => {
  await using stack = new AsyncDisposableStack()
  const { a, b, one, ofA, ofB } = await openTwo(stack)
  await one.subscribe(ofB)
  const next = new LiteMember(a.server.grpcAddress, 'G', topic)
  const change = Reflect.get(LiteConsumers.prototype, 'change')
  const hang = Promise.withResolvers<undefined>()
  using changes = vi.spyOn(LiteConsumers.prototype, 'change')
  // Only forwarded calls reach b, and a has the first call of all.
  changes.mockImplementation(function (this: LiteConsumers, ...given) {
    return this === changes.mock.contexts[0] ? change.apply(this, given) : hang.promise
  })
  const [SILENT, OK] = ['HA_NOT_AVAILABLE', 'OK']
  expect([
    await next.sync('PARTIAL_ADD', [ofB]),
    await one.sync('PARTIAL_REMOVE', [ofB]),
    await next.sync('PARTIAL_ADD', [ofA]),
    await next.sync('PARTIAL_REMOVE', [ofA]),
    await next.sync('PARTIAL_ADD', [ofB]),
  ]).toEqual([SILENT, SILENT, OK, OK, SILENT])
  hang.resolve(undefined)
  await b.server.broker.close()
  await expect.poll(() => next.sync('PARTIAL_ADD', [ofB]), SOON).toBe(OK)
})

test('after a long pause, a broker among others waits for the repetition', OPTIONS, async () => {
  using clock = new TestClock()
  await using stack = new AsyncDisposableStack()
  const { one, ofA } = await openTwo(stack)
  await (await one.subscribe(ofA)).send(ofA)
  await clock.skip(PAUSE_MS + 1)
  expect(await one.drain()).toEqual([])
  await clock.skip(2000)
  expect(await one.drain()).toEqual([])
  await one.sync('COMPLETE_ADD', [ofA])
  expect(await one.drain()).toEqual([ofA])
})

test('a subscription at one address reaches all brokers, and evicts there', OPTIONS, async () => {
  await using stack = new AsyncDisposableStack()
  const { b, one, other } = await openTwo(stack)
  const drainBoth = (member: LiteMember) =>
    Promise.all(
      ['a', 'b'].map((name) =>
        member.drain({ messageQueue: { topic: { name: topic }, broker: { name } } }),
      ),
    )
  const names = namesUpTo(10)
  await (await one.subscribe(...names)).send(...names)
  const shares = await drainBoth(one)
  expect(shares.flat().sort()).toEqual(names)
  expect(shares).not.toContainEqual([])
  expect(await other.sync('PARTIAL_ADD', names, { offset: 0 })).toBe('OK')
  expect(await drainBoth(one)).toEqual([[], []])
  expect(await drainBoth(other)).toEqual(shares)
  await b.server.broker.close()
  expect(await one.sync('PARTIAL_ADD', ['later'])).toBe('OK')
})

test('a subscription needs Sub on the parent and on the group', async () => {
  await using broker = await SecuredBroker.start({ enableLmq: true })
  const root = {
    ask: (code: number, fields?: Fields, body?: Buffer) =>
      broker.root.ask(code, fields, body?.toString()),
  }
  await createTopic(root, 'LITE', { topic })
  const group = await createLiteGroup(root, topic)
  const both = [`Allow Sub Topic:${topic}`, `Allow Sub Group:${group}`]
  for (const [at, policies] of [both, both.slice(1), both.slice(0, 1)].entries()) {
    const user = await broker.user(`user${at}`, ...policies)
    const options = { credentials: user.credentials, tls: { rejectUnauthorized: false } }
    const member = new LiteMember(broker.running.server.grpcAddress, group, topic, options)
    const subscriptionSet = [{ action: 'COMPLETE_ADD', clientId: 'c', group, topic }]
    const pop = {
      clientId: 'c',
      consumerGroup: group,
      topic,
      maxMsgNum: 1,
      invisibleTime: 1,
      pollTime: 0,
    }
    const { NO_PERMISSION, POLLING_TIMEOUT } = ResponseCode
    expect([
      await member.sync('PARTIAL_ADD', ['ann']),
      (await user.ask(RequestCode.LITE_SUBSCRIPTION_CTL, {}, { subscriptionSet })).code,
      (await user.ask(RequestCode.POP_LITE_MESSAGE, pop)).code,
    ]).toEqual(
      policies === both
        ? ['OK', 0, POLLING_TIMEOUT]
        : ['UNAUTHORIZED', NO_PERMISSION, NO_PERMISSION],
    )
  }
})

test(
  'a wildcard group gets more names than its set holds, and metrics name none',
  OPTIONS,
  async () => {
    const port = await freePort()
    await using broker = await RunningStandalone.start({
      enableLmq: true,
      metricsExporterType: 'PROM',
      metricsPromExporterPort: port,
    })
    await createTopic(broker, 'LITE', { topic })
    const group = await createLiteGroup(broker, topic, WILDCARD)
    const member = new LiteMember(broker.server.grpcAddress, group, topic)
    expect(await member.take()).toEqual([])
    const names = namesUpTo(WILDCARD_NAMES_MAX + 2000)
    const send = (name: string) =>
      broker.ask(
        RequestCode.SEND_MESSAGE_V2,
        sendFields(topic, { i: `__LITE_TOPIC\x01${name}\x02` }),
        Buffer.from(name),
      )
    for (let at = 0; at < names.length; at += 500)
      await Promise.all(names.slice(at, at + 500).map(send))
    const scrape = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
    const lag = async () =>
      Number(/^rocketmq_consumer_lag_messages\{.*topic="Chats".* (\d+)/m.exec(await scrape())?.[1])
    await expect.poll(lag, SOON).toBe(names.length)
    const bodies: string[] = []
    while (bodies.length < names.length) {
      const messages = await member.receive(Math.min(32, names.length - bodies.length))
      const entries = messages.map(({ systemProperties: { receiptHandle } }) => ({ receiptHandle }))
      await member.client.settle('AckMessage', group, messages[0], { entries })
      bodies.push(...bodiesOf(messages))
    }
    expect(bodies.sort()).toEqual(names.sort())
    await expect.poll(lag, SOON).toBe(0)
    expect(await scrape()).not.toContain('chat-')
  },
)
