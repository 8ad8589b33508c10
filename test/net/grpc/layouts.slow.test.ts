/**
 * Goal: no message group moves while a broker is down, whatever the other one has seen or lost.
 * Method: two brokers in this process, of which `b` restarts, and raw gRPC sends to that one.
 */
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { javaHash } from '../../../engine/format/java-hash.ts'
import { RollCalls } from '../../../net/broker/grpc/roll-calls.ts'
import { TopicLayouts } from '../../../net/broker/grpc/topic-layouts.ts'
import { Producer, silentLogger } from '../../../net/client/index.ts'
import { DeadLetterSender } from '../../../net/client/producer/dead-letter.ts'
import { withHome } from '../../../net/client/producer/queue-choice.ts'
import { NameServer } from '../../../net/namesrv/index.ts'
import { decodeBody } from '../../../net/protocol/json-shape.ts'
import { jumpHash } from '../../../net/protocol/jump-hash.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import { DEPARTURES, Departures } from '../../../net/protocol/topic-layout.ts'
import { parseAddress } from '../../../net/remoting/address.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { createResponse } from '../../../net/remoting/remoting-command.ts'
import { BrokerPair } from '../../helpers/broker-pair.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { requestOf } from '../../helpers/request-of.ts'
import { RunningStandalone, sendFields } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { closeAfterTest } from '../remoting/opened.ts'
import { createTopic } from './broker-setup.ts'
import { GrpcClient } from './grpc-client.ts'

const topic = 'Orders'
const SOON = { timeout: 20_000 }
const GROUPS = Array.from({ length: 16 }, (_, at) => `order-${at}`)
const GROUPS_OF_B = GROUPS.filter((group) => jumpHash(javaHash(group), 8) >= 4)

/** Leaves both brokers stopped. No gRPC client has connected so far. */
async function prepare(folder: string, type = 'FIFO', settings = {}) {
  const warnings: string[] = []
  const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) }
  const namesrvAddresses = [closeAfterTest(await NameServer.start({ port: 0 })).address]
  const start = async (brokerName: string) => {
    const dataDirectory = join(folder, brokerName)
    const running = await RunningStandalone.start(
      { brokerName, namesrvAddresses, ...settings },
      { dataDirectory, logger },
    )
    // Otherwise it asks its own name server first.
    await running.server.broker.configure({ namesrvAddresses })
    return running
  }
  const path = join(folder, 'b/agena/topic-layouts.json')
  const saved = () => expect.poll(() => readFileSync(path, 'utf8'))
  await using a = await start('a')
  await using b = await start('b')
  await createTopic(b, type, { topic })
  await saved().toContain(topic)
  await createTopic(a, type, { topic })
  await saved().toContain('"a"')
  const forget = () => {
    for (const file of [path, `${path}.bak`]) rmSync(file)
  }
  return { nameServer: namesrvAddresses[0]!, start, saved, forget, warnings }
}

async function acceptedAt({ server }: RunningStandalone, name = topic): Promise<string[]> {
  using client = new GrpcClient(server.grpcAddress)
  const sent = await Promise.all(
    GROUPS.map((messageGroup) => client.send(name, 'body', { messageGroup })),
  )
  return GROUPS.filter((_, at) => sent[at].status.code === 'OK')
}

async function permissionsAt(client: GrpcClient): Promise<string[]> {
  const { messageQueues } = await client.route(topic)
  return messageQueues.map((one: { permission: string }) => one.permission).sort()
}

test('the layout of a quiet topic outlasts a restart, until the absence is too long', async () => {
  using folder = temporaryFolder()
  const { start, saved } = await prepare(folder.path)
  await using b = await start('b')
  expect(await acceptedAt(b)).toEqual(GROUPS_OF_B)
  await b.server.broker.configure({ grpcAbsentBrokerMs: 1 })
  await expect.poll(() => acceptedAt(b)).toEqual(GROUPS)
  await saved().toContain('"brokers":{}')
})

test('a broker that returns as RocketMQ leaves like one that stays down', async () => {
  using folder = temporaryFolder()
  const { start } = await prepare(folder.path)
  // oxlint-disable-next-line typescript/unbound-method -- the mock calls it with its receiver
  const { invoke } = RemotingClient.prototype
  using spy = vi.spyOn(RemotingClient.prototype, 'invoke')
  spy.mockImplementation(async function (this: RemotingClient, address, request, ...rest) {
    return request.code === RequestCode.GET_GRPC_PORT
      ? createResponse(request, ResponseCode.REQUEST_CODE_NOT_SUPPORTED)
      : invoke.call(this, address, request, ...rest)
  })
  await using _a = await start('a')
  await using b = await start('b')
  using client = new GrpcClient(b.server.grpcAddress)
  const layout = async () => {
    await client.route(topic)
    return readFileSync(join(folder.path, 'b/agena/topic-layouts.json'), 'utf8')
  }
  const portOfA = async () => JSON.parse(await layout())[topic].brokers.a.queues.port
  expect(await portOfA()).toBeGreaterThan(0)
  await b.server.broker.configure({ grpcAbsentBrokerMs: 1 })
  await expect.poll(portOfA).toBe(0)
})

test.each([
  ['Agena', [RequestCode.GET_TOPIC_CONFIG]],
  ['RocketMQ', [RequestCode.GET_TOPIC_CONFIG, RequestCode.GET_GRPC_PORT]],
] as [string, number[]][])('%s with access control leaves with its topic', async (kind, denied) => {
  using folder = temporaryFolder()
  const settings = {
    enableLmq: true,
    autoCreateTopicEnable: false,
    grpcServerEnable: kind === 'Agena',
  }
  const { nameServer, start } = await prepare(folder.path, 'LITE', settings)
  rmSync(join(folder.path, 'a'), { recursive: true })
  // oxlint-disable-next-line typescript/unbound-method -- the mock calls it with its receiver
  const { invoke } = RemotingClient.prototype
  using spy = vi.spyOn(RemotingClient.prototype, 'invoke')
  spy.mockImplementation(async function (this: RemotingClient, address, request, ...rest) {
    if (!denied.includes(request.code)) return invoke.call(this, address, request, ...rest)
    return createResponse(request, ResponseCode.NO_PERMISSION)
  })
  await using _a = await start('a')
  await using _b = await start('b')
  const options = { nameServers: [nameServer], logger: silentLogger }
  const homes = async () => {
    await using producer = await Producer.start({ ...options, group: 'g' })
    const sends = GROUPS.map((liteTopic) => producer.send({ topic, liteTopic, body: 'body' }))
    const results = await Promise.allSettled(sends)
    return results.map((one) => one.status === 'fulfilled' && one.value.queue.brokerName)
  }
  await expect.poll(homes).toEqual(GROUPS.map(() => 'b'))
})

test('if nobody knows a layout, running brokers take all groups, with one warning', async () => {
  using folder = temporaryFolder()
  const { start, forget, warnings } = await prepare(folder.path)
  forget()
  await using b = await start('b')
  expect(await acceptedAt(b)).toEqual(GROUPS)
  expect(warnings.filter((line) => line.startsWith('broker a is absent'))).toHaveLength(1)
})

test('a rejection names the way out, which takes effect without a client', async () => {
  using folder = temporaryFolder()
  const { nameServer, start, saved } = await prepare(folder.path)
  await using b = await start('b')
  using client = new GrpcClient(b.server.grpcAddress)
  const messageGroup = GROUPS.find((group) => !GROUPS_OF_B.includes(group))
  const { status } = await client.send(topic, 'body', { messageGroup })
  expect(status.code).toBe('HA_NOT_AVAILABLE')
  expect(status.message).toContain('health --forget a')
  await callAgena(['health', '--forget', 'a', '-n', nameServer])
  await saved().toContain('"brokers":{}')
  await expect.poll(() => acceptedAt(b)).toEqual(GROUPS)
})

test('a broker applies --forget before the command ends', async () => {
  using folder = temporaryFolder()
  const { nameServer, start } = await prepare(folder.path)
  using _rollCalls = vi.spyOn(RollCalls.prototype, 'everySecond').mockReturnValue()
  {
    await using _b = await start('b')
    await callAgena(['health', '--forget', 'a', '-n', nameServer])
  }
  const dataDirectory = join(folder.path, 'b')
  await using b = await RunningStandalone.start({ brokerName: 'b' }, { dataDirectory })
  expect(await acceptedAt(b)).toEqual(GROUPS)
})

test('a lost master can be forgotten while its slave runs, until it returns', async () => {
  await using b = await RunningStandalone.start({ brokerName: 'b' })
  const nameServer = b.server.nameServerAddress
  await using pair = new BrokerPair(nameServer)
  await pair.startMaster()
  const master = {
    ask: (code: number, fields = {}, body?: Buffer) => pair.ask('master', code, fields, body),
  }
  for (const broker of [b, master]) await createTopic(broker, 'FIFO', { topic })
  await pair.startSlave()
  using client = new GrpcClient(b.server.grpcAddress)
  const whenBothRun = () => expect.poll(() => permissionsAt(client), SOON).toHaveLength(8)
  const acceptedCount = async () => (await acceptedAt(b)).length
  await whenBothRun()
  await pair.stop('master')
  await expect.poll(acceptedCount, SOON).toBeLessThan(GROUPS.length)
  await callAgena(['health', '--forget', 'pair', '-n', nameServer])
  await expect.poll(acceptedCount, SOON).toBe(GROUPS.length)

  await pair.startMaster()
  await whenBothRun()
  await pair.stop('master')
  await callAgena(['health', '--forget', 'unrelated', '-n', nameServer])
  await expect.poll(acceptedCount, SOON).toBeLessThan(GROUPS.length)
})

test.each([true, false])('sharding keys keep their queues, with gRPC %s', async (isOn) => {
  using folder = temporaryFolder()
  const { nameServer, start, warnings } = await prepare(folder.path, 'FIFO', {
    grpcServerEnable: isOn,
  })
  const queuesOfKeys = async () => {
    const options = { nameServers: [nameServer], logger: silentLogger, sendTimeoutMs: 30_000 }
    await using producer = await Producer.start({ ...options, group: 'g' })
    const send = (shardingKey: string) =>
      producer.send({ topic: 'Steps', body: 'body' }, { shardingKey }).then(
        ({ queue }) => `${queue.brokerName}${queue.queueId}`,
        (error: Error) => /health --forget a/.exec(error.message)?.[0],
      )
    return await Promise.all(GROUPS.map(send))
  }
  const ofJava = GROUPS.map((key) => Math.abs(javaHash(key) % 8)).map(
    (at) => `${at < 4 ? 'a' : 'b'}${at % 4}`,
  )
  await using b = await start('b')
  {
    await using a = await start('a')
    for (const broker of [a, b]) await createTopic(broker, 'NORMAL', { topic: 'Steps' })
    expect(await queuesOfKeys()).toEqual(ofJava)
    const path = join(folder.path, 'b/agena/topic-layouts.json')
    await expect.poll(() => readFileSync(path, 'utf8')).toContain('Steps')
  }
  expect(await queuesOfKeys()).toEqual(ofJava.map((one) => one.replace(/a./, 'health --forget a')))
  expect(warnings.filter((line) => !isOn && line.includes('gRPC'))).toEqual([])
})

test('sharding keys leave a broker that was drained while no producer ran', async () => {
  using folder = temporaryFolder()
  const { nameServer, start, saved } = await prepare(folder.path, 'FIFO')
  const brokersOfKeys = async () => {
    const options = { nameServers: [nameServer], logger: silentLogger, sendTimeoutMs: 30_000 }
    await using producer = await Producer.start({ ...options, group: 'g' })
    const send = (shardingKey: string) =>
      producer.send({ topic: 'Steps', body: 'x' }, { shardingKey })
    const sent = await Promise.all(GROUPS.map(send))
    return new Set(sent.map(({ queue }) => queue.brokerName))
  }
  const path = join(folder.path, 'b/agena/topic-layouts.json')
  await using b = await start('b')
  {
    await using a = await start('a')
    for (const broker of [a, b]) await createTopic(broker, 'NORMAL', { topic: 'Steps' })
    expect(await brokersOfKeys()).toEqual(new Set(['a', 'b']))
    await saved().toContain('Steps')
    await createTopic(a, 'NORMAL', { topic: 'Steps', perm: 4 })
    await expect.poll(() => readFileSync(path, 'utf8'), SOON).toMatch(/"writeQueueCount": ?0/)
  }
  expect(await brokersOfKeys()).toEqual(new Set(['b']))
})

test('a new broker learns from a running one of those that are down', async () => {
  using folder = temporaryFolder()
  const { start } = await prepare(folder.path)
  await using _b = await start('b')
  await using c = await start('c')
  await createTopic(c, 'FIFO', { topic })
  const served = GROUPS.filter((group) => jumpHash(javaHash(group), 12) >= 4)
  await expect.poll(() => acceptedAt(c)).toEqual(served)
})

test('the name server tells a restarted broker for how long another one is down', async () => {
  using folder = temporaryFolder()
  const { nameServer } = await prepare(folder.path)
  await using client = new RemotingClient()
  const departures = async () => {
    const request = requestOf(RequestCode.GET_BROKER_CLUSTER_INFO, { [DEPARTURES]: 'true' })
    const { extFields } = await client.invoke(nameServer, request, 30_000)
    return decodeBody(Departures, Buffer.from(extFields.get(DEPARTURES)!))
  }
  await expect.poll(async () => (await departures()).absentMs.get('a')).toBeGreaterThan(0)
  await callAgena(['health', '--forget', 'a', '-n', nameServer])
  const { absentMs, forgotten } = await departures()
  expect([[...absentMs.keys()], forgotten]).toEqual([['b'], ['a']])
})

test('a route does not wait for the save of its layout', async () => {
  using folder = temporaryFolder()
  const { start } = await prepare(folder.path)
  await using b = await start('b')
  await using a = await start('a')
  const stalled = Promise.withResolvers<boolean>()
  using save = vi.spyOn(TopicLayouts.prototype, 'save').mockReturnValue(stalled.promise)
  try {
    for (const one of [a, b]) await createTopic(one, 'FIFO', { topic: 'New' })
    await expect.poll(() => acceptedAt(b, 'New')).toEqual(GROUPS)
    expect(save).toHaveBeenCalled()
  } finally {
    stalled.resolve(true)
  }
})

test('a new replica gets the layouts of its master', async () => {
  using folder = temporaryFolder()
  const { nameServer, start } = await prepare(folder.path)
  await using pair = new BrokerPair(nameServer)
  const master = await pair.startMaster()
  const atMaster = { ask: pair.ask.bind(pair, 'master') }
  const saved = ({ store }: typeof master) =>
    expect.poll(() => readFileSync(join(store.layout.work, 'topic-layouts.json'), 'utf8'))
  {
    // Brokers look at such a topic only for a client.
    await using a = await start('a')
    const attributes = '+message.type=FIFO,+message.group.routing=client'
    for (const one of [a, atMaster]) await createTopic(one, 'FIFO', { topic: 'Own', attributes })
    using client = new GrpcClient(pair.masterAddress)
    await client.route('Own')
    await saved(master).toContain('"a"')
  }
  await saved(await pair.startSlave()).toContain('"a"')
})

test('no group moves while a slave acts for its master', async () => {
  const { address } = closeAfterTest(await NameServer.start({ port: 0, supportActingMaster: true }))
  await using pair = new BrokerPair(address, ['enableSlaveActingMaster=true'])
  await pair.startMaster()
  const namesrvAddresses = [address]
  await using z = await RunningStandalone.start({ brokerName: 'z', namesrvAddresses })
  await z.server.broker.configure({ namesrvAddresses })
  for (const one of [z, { ask: pair.ask.bind(pair, 'master') }])
    await createTopic(one, 'FIFO', { topic })
  await pair.startSlave()
  await pair.inSync()
  expect(await acceptedAt(z)).toEqual(GROUPS)
  await pair.stop('master')
  using client = new GrpcClient(z.server.grpcAddress)
  // With the slave's queues, consumers resume as soon as the master is back.
  await expect
    .poll(() => permissionsAt(client))
    .toEqual([...Array(4).fill('READ'), ...Array(4).fill('READ_WRITE')])
  expect(await acceptedAt(z)).toEqual(GROUPS_OF_B)
})

test('a consumer gets a route while only an acting slave has its topic', async () => {
  const { address } = closeAfterTest(await NameServer.start({ port: 0, supportActingMaster: true }))
  await using pair = new BrokerPair(address, ['enableSlaveActingMaster=true'])
  await pair.startMaster()
  await createTopic({ ask: pair.ask.bind(pair, 'master') }, 'FIFO', { topic })
  const slave = await pair.startSlave()
  await pair.inSync()
  await pair.stop('master')
  using client = new GrpcClient(slave.address)
  await expect.poll(() => permissionsAt(client)).toEqual(Array(4).fill('READ'))
})

test("a store's copy in another cluster keeps the layout, but not the addresses", async () => {
  using folder = temporaryFolder()
  const { start } = await prepare(folder.path)
  await using a = await start('a')
  const dataDirectory = join(folder.path, 'b')
  await using copy = await RunningStandalone.start({ brokerName: 'b' }, { dataDirectory })
  expect(await acceptedAt(copy)).toEqual(GROUPS_OF_B)
  using client = new GrpcClient(copy.server.grpcAddress)
  const route = JSON.stringify(await client.route(topic))
  const [own, original] = [copy, a].map(({ server }) => parseAddress(server.grpcAddress!).port)
  expect(route).toContain(`"port":${own}`)
  expect(route).not.toContain(`"port":${original}`)

  const health = ['health', '-n', copy.server.nameServerAddress]
  expect((await callAgena(health)).stdout).toMatch(/ a is missing/)
  expect((await callAgena([...health, '--forget', 'a'])).stdout).not.toContain('missing')
  await expect.poll(() => acceptedAt(copy)).toEqual(GROUPS)
})

test.each([true, false])('our senders keep each lite topic at home, with gRPC %s', async (isOn) => {
  using folder = temporaryFolder()
  const settings = { enableLmq: true, grpcServerEnable: isOn }
  const { nameServer, start } = await prepare(folder.path, 'LITE', settings)
  await using b = await start('b')
  const options = { nameServers: [nameServer], logger: silentLogger }
  await using producer = await Producer.start({ ...options, group: 'g', sendTimeoutMs: 30_000 })
  const send = (liteTopic: string) => producer.send({ topic, liteTopic, body: 'body' })
  const homeOf = (name: string) => jumpHash(javaHash(name), 8) - 4
  for (const name of GROUPS.filter((one) => !GROUPS_OF_B.includes(one))) {
    await expect(send(name)).rejects.toThrow('health --forget a')
  }
  await using sender = new DeadLetterSender(options)
  for (const name of GROUPS_OF_B) {
    const { offsetMessageId, queue } = await send(name)
    expect(queue).toEqual({ topic, brokerName: 'b', queueId: homeOf(name) })
    const stored = (await producer.viewMessage(topic, offsetMessageId))!
    expect((await sender.send(stored, 'g', true)).queue).toEqual(queue)
    await callAgena([
      'admin',
      'queryMsgById',
      '-t',
      topic,
      '-i',
      offsetMessageId,
      '-s',
      'true',
      '-n',
      nameServer,
    ])
  }
  const count = (id: number) => b.server.broker.store.maxQueueOffset(topic, id)
  const counts = [0, 1, 2, 3].map(
    (id) => 3 * GROUPS_OF_B.filter((one) => homeOf(one) === id).length,
  )
  await expect.poll(() => [0, 1, 2, 3].map(count)).toEqual(counts)
})

test("a resent message goes to its group's home, or elsewhere while that is down", async () => {
  using folder = temporaryFolder()
  const { nameServer, start } = await prepare(folder.path)
  await using b = await start('b')
  const options = { nameServers: [nameServer], logger: silentLogger }
  await using producer = await Producer.start({ ...options, group: 'g', sendTimeoutMs: 30_000 })
  await using sender = new DeadLetterSender(options)
  for (const shardingKey of GROUPS) {
    const fields = sendFields(topic, { i: `__SHARDINGKEY\x01${shardingKey}\x02` })
    const { extFields } = await b.ask(RequestCode.SEND_MESSAGE_V2, fields, Buffer.from('body'))
    const stored = (await producer.viewMessage(topic, extFields.get('msgId')!))!
    const hash = javaHash(shardingKey)
    const queueId = GROUPS_OF_B.includes(shardingKey) ? jumpHash(hash, 8) - 4 : jumpHash(hash, 4)
    const queue = { topic, brokerName: 'b', queueId }
    expect((await sender.send(stored, 'g', true)).queue).toEqual(queue)
    expect((await producer.send(withHome(stored))).queue).toEqual(queue)
  }
})

test('a store without layouts gets them at its start', async () => {
  using folder = temporaryFolder()
  const { start, saved, forget } = await prepare(folder.path)
  forget()
  await using a = await start('a')
  await using b = await start('b')
  await saved().toContain('"a"')
  await a.server.broker.close()
  expect(await acceptedAt(b)).toEqual(GROUPS_OF_B)
})
