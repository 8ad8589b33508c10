/**
 * Goal: any broker serves the calls for another one, with the rights of the caller.
 * Method: two brokers in this process, and raw gRPC calls.
 */
import { readFileSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { GrpcCluster } from '../../../net/broker/grpc/grpc-cluster.ts'
import { type BrokerOptions, parseBrokerConfig } from '../../../net/broker/options/broker-config.ts'
import { SHARD_KEY_VARIABLE } from '../../../net/protocol/grpc-port.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { Issuer } from '../../helpers/certificates.ts'
import { hasLoopbackRange } from '../../helpers/host-abilities.ts'
import { requestOf } from '../../helpers/request-of.ts'
import { newName, RunningStandalone } from '../../helpers/running-standalone.ts'
import { ROOT, SignedClient } from '../../helpers/secured-broker.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { TestClock } from '../../helpers/test-clock.ts'
import { CLUSTER, ROOT_SETTING, RunningShards } from '../cli/shards/running-shards.ts'
import { createGroup, createTopic } from './broker-setup.ts'
import {
  bodiesOf,
  type ClientOptions,
  consumerSettings,
  type Decoded,
  GrpcClient,
  producerSettings,
  responsesOf,
} from './grpc-client.ts'

const topic = { name: 'Orders' }
const group = { name: 'G' }
const AT_B = { messageQueue: { topic, broker: { name: 'b' } } }
const NO_WAIT = { longPollingTimeout: {} }
const HALF = { messageType: 'TRANSACTION' }
const SECURED = {
  accessControl: 'enforce',
  initAuthenticationUser: ROOT,
  haAllowedHosts: ['127.0.0.1'],
} as const

async function start(options: BrokerOptions = {}) {
  const a = await RunningStandalone.start({ ...options, brokerName: 'a' })
  onTestFinished(() => a[Symbol.asyncDispose]())
  const namesrvAddresses = [a.server.nameServerAddress]
  const b = await RunningStandalone.start({ ...options, brokerName: 'b', namesrvAddresses })
  onTestFinished(() => b[Symbol.asyncDispose]())
  /** One client with a connection to each. It waits until both can forward. */
  const connect = async (more: ClientOptions = {}) => {
    const all = { clientId: newName('client'), ...more }
    const clients = [a, b].map(({ server }) => new GrpcClient(server.grpcAddress, all))
    for (const client of clients) {
      onTestFinished(() => client[Symbol.dispose]())
      for (const transactionId of ['@a', '@b']) {
        const undecided = () => client.ask('EndTransaction', { topic, transactionId })
        await expect.poll(async () => (await undecided()).status.message).not.toMatch('forward')
      }
    }
    return clients as [GrpcClient, GrpcClient]
  }
  return { a, b, connect }
}

async function commit(client: GrpcClient, half: Decoded, headers = {}): Promise<string> {
  const request = { ...half, topic, resolution: 'COMMIT' }
  return (await client.ask('EndTransaction', request, headers)).status.code
}

async function beat(client: GrpcClient, request = {}): Promise<void> {
  await expect.poll(async () => (await client.ask('Heartbeat', request)).status.code).toBe('OK')
}

async function ackAll(client: GrpcClient, messages: readonly Decoded[]): Promise<string[]> {
  const entries = messages.map(({ systemProperties }) => systemProperties)
  const response = await client.ask('AckMessage', { group, topic, entries })
  return response.entries.map(({ status }: Decoded) => status.code)
}

async function waitingCountOf(broker: RunningStandalone): Promise<string | undefined> {
  const fields = { consumerGroup: 'G', topic: 'Orders', queueId: -1 }
  return (await broker.ask(RequestCode.POLLING_INFO, fields)).extFields.get('pollingNum')
}

test('each call reaches the broker that it names', async () => {
  const [toA, toB] = await (await start()).connect()
  const large = 'x'.repeat(200_000)
  const inProd = await toB.send('prod%Orders', 'half', HALF)
  expect(await commit(toA, inProd)).toBe('INVALID_TRANSACTION_ID')
  expect(await commit(toA, inProd, { 'x-mq-namespace': 'prod' })).toBe('OK')
  expect(await commit(toA, await toB.send('Orders', large, HALF))).toBe('OK')
  const [first] = await toA.receive('G', 'Orders', 1, AT_B)
  expect(await toA.settle('ChangeInvisibleDuration', 'G', first)).toBe('OK')
  const [second] = await toA.receive('G', 'Orders', 1, AT_B)
  expect(await toA.settle('ForwardMessageToDeadLetterQueue', 'G', second)).toBe('OK')
  expect(bodiesOf([second, ...(await toB.receive('Readers', '%DLQ%G'))])).toEqual([large, large])

  const { messageId, transactionId } = await toA.send('Orders', 'near', HALF)
  expect(await commit(toA, { messageId, transactionId })).toBe('OK')
  await toB.send('Orders', 'far')
  const [[near], [far]] = [await toA.receive('G', 'Orders'), await toB.receive('G', 'Orders')]
  const invalid = { systemProperties: { receiptHandle: 'nonsense' } }
  expect(await ackAll(toA, [near, far, invalid])).toEqual(['OK', 'OK', 'INVALID_RECEIPT_HANDLE'])
  expect(await toB.settle('ChangeInvisibleDuration', 'G', far)).toBe('INVALID_RECEIPT_HANDLE')
})

test('a dead letter without a receipt handle is found by its id, at any broker', async () => {
  const { b, connect } = await start()
  const [toA, toB] = await connect()
  const name = await createGroup(b, { consumeMessageOrderly: true })
  const giveUp = (client: GrpcClient, message: Decoded) => {
    const byId = { receiptHandle: '', messageId: message.systemProperties.messageId }
    return client.settle('ForwardMessageToDeadLetterQueue', name, message, byId)
  }
  for (const body of ['1', '2', '3']) await toB.send('Orders', body, { messageGroup: 'a' })
  // A FIFO receive that gets only some of them would lock their queue.
  await toB.receive('Onlookers', 'Orders', 3)
  const [one, two] = await toB.receive(name, 'Orders', 2)
  expect([await giveUp(toB, two), await giveUp(toA, one)]).toEqual(['OK', 'OK'])
  expect(await giveUp(toA, one)).toBe('INVALID_RECEIPT_HANDLE')
  expect(bodiesOf(await toB.receive('Readers', `%DLQ%${name}`, 2))).toEqual(['2', '1'])
  const [three] = await toB.receive(name, 'Orders')
  await b.server.broker.close()
  expect(await giveUp(toA, three)).toBe('HA_NOT_AVAILABLE')
})

test('a call that cannot be forwarded can be repeated', async () => {
  const { b, connect } = await start()
  const [toA, toB] = await connect()
  const half = await toB.send('Orders', 'half', HALF)
  for (const client of [toA, toB]) await client.send('Orders', 'body')
  const [[near], [far]] = [await toA.receive('G', 'Orders'), await toB.receive('G', 'Orders')]
  // It has been forwarded already.
  expect(await commit(toA, half, { 'x-mq-language': 'BROKER:' })).toBe('HA_NOT_AVAILABLE')

  await b.server.broker.close()
  expect(await commit(toA, half)).toBe('HA_NOT_AVAILABLE')
  await expect(toA.receive('G', 'Orders', 1, AT_B)).rejects.toThrow('HA_NOT_AVAILABLE')
  expect(await ackAll(toA, [far, near])).toEqual(['HA_NOT_AVAILABLE', 'OK'])
  const { receiptHandle } = far.systemProperties
  expect(await toA.ask('ChangeInvisibleDuration', { group, topic, receiptHandle })).toMatchObject({
    status: { code: 'HA_NOT_AVAILABLE' },
    receiptHandle,
  })
})

test('a broker serves the calls for its earlier name, but not for one that is down', async () => {
  const { a, b } = await start()
  await b.server.broker.close()
  using client = new GrpcClient(a.server.grpcAddress)
  const half = await client.send('Orders', 'half', HALF)
  const commitAt = (name: string) =>
    commit(client, { ...half, transactionId: half.transactionId.replace(/a$/, name) })
  for (const name of ['b', 'a-1']) expect(await commitAt(name)).toBe('HA_NOT_AVAILABLE')
  await expect.poll(() => commitAt('earlier')).toBe('OK')
  const [own] = await client.receive('G', 'Orders')
  const receiptHandle = own.systemProperties.receiptHandle.replace(/a$/, 'earlier')
  const old = { systemProperties: { receiptHandle } }
  for (const messages of [[old], [old, own]]) {
    await expect
      .poll(async () => (await ackAll(client, messages))[0])
      .toBe('INVALID_RECEIPT_HANDLE')
  }
})

test('a forwarded receive ends with its client, and with the broker in between', async () => {
  const { a, b, connect } = await start()
  const [toA] = await connect()
  await createTopic(b, 'NORMAL', { topic: 'Orders' })
  const wait = { ...AT_B, longPollingTimeout: { seconds: 60 } }
  const cancelled = toA.startReceive('G', 'Orders', wait)
  const stopped = toA.startReceive('G', 'Orders', wait)
  await expect.poll(() => waitingCountOf(b)).toBe('2')
  cancelled.stream.destroy()
  await expect.poll(() => waitingCountOf(b)).toBe('1')
  await a.server.broker.close()
  expect(await responsesOf(stopped)).toMatchObject([{ status: { code: 'HA_NOT_AVAILABLE' } }])
  await expect.poll(() => waitingCountOf(b)).toBe('0')
})

test('brokers without a user of their own forward under mutual TLS', async () => {
  await using issuer = await Issuer.make()
  const { certPath, keyPath } = await issuer.issue('broker', { alternative: 'IP:127.0.0.1' })
  const overrides = Object.entries({ certPath, keyPath, trustCertPath: issuer.caPath })
    .flatMap(([key, path]) => [`tls.server.${key}=${path}`, `tls.client.${key}=${path}`])
    .concat('tls.server.mode=enforcing', 'tls.server.need.client.auth=require')
  const [ca, cert, key] = [issuer.caPath, certPath, keyPath].map((path) => readFileSync(path))
  const tls = { ca, cert, key }
  const { config } = parseBrokerConfig({ overrides })
  const { a, b, connect } = await start({ ...SECURED, tls: config.tls })
  for (const { server } of [a, b]) {
    await using root = new SignedClient(server.brokerAddress, ROOT, tls)
    await root.createUser('alice')
    const own = `Allow Sub Group:${server === a.server ? 'OnlyA' : 'OnlyB'}`
    await root.grant('alice', 'Allow Pub,Sub Topic:Orders', 'Allow Sub Group:G', own)
  }
  const credentials = { accessKey: 'alice', secretKey: 'alice-password' }
  const [toA, toB] = await connect({ credentials, tls })
  expect(await commit(toA, await toB.send('Orders', 'half', HALF))).toBe('OK')
  expect(await ackAll(toA, await toA.receive('G', 'Orders', 1, AT_B))).toEqual(['OK'])
  for (const name of ['OnlyA', 'OnlyB']) {
    await expect(toA.receive(name, 'Orders', 1, AT_B)).rejects.toThrow('UNAUTHORIZED')
  }
})

test.runIf(hasLoopbackRange)("shards check policies against the client's address", async () => {
  using folder = temporaryFolder('forwarding')
  const settings = [ROOT_SETTING, 'accessControl=enforce'].flatMap((one) => ['--set', one])
  await using shards = await RunningShards.start(folder.path, 2, ...settings)
  const localAddress = '127.0.0.2'
  const policy = `-s User:alice -r Topic:Orders -a Pub -d Allow -i ${localAddress}`
  await shards.admin('createUser', ...CLUSTER, '-u', 'alice', '-p', 'secret', '-t', 'Normal')
  await shards.admin('createAcl', ...CLUSTER, ...policy.split(' '))
  const credentials = { accessKey: 'alice', secretKey: 'secret' }
  using toA = new GrpcClient(shards.brokers[0], { credentials, localAddress })
  using toB = new GrpcClient(shards.brokers[1], { credentials, localAddress })
  using elsewhere = new GrpcClient(shards.brokers[0], { credentials })
  const half = await toB.send('Orders', 'half', HALF)
  expect(await commit(elsewhere, half)).toBe('UNAUTHORIZED')
  await expect.poll(() => commit(toA, half)).toBe('OK')
  expect(shards.server.stderr).not.toContain(SHARD_KEY_VARIABLE)

  await using client = new RemotingClient()
  const claim = { remoteHost: localAddress, remotePort: 1, localHost: localAddress, localPort: 1 }
  for (const proof of [Buffer.alloc(0), Buffer.alloc(32)]) {
    const request = requestOf(RequestCode.OPEN_GRPC_SHARD_RELAY, claim, proof)
    const { code } = await client.invoke(shards.brokers[1]!, request, 30_000)
    expect(code).toBe(ResponseCode.NO_PERMISSION)
  }
})

test('a producer gets the transaction checks of a broker without its stream', async () => {
  const [toA, toB] = await (await start({ transactionCheckIntervalMs: 1000 })).connect()
  const telemetry = toA.introduce(producerSettings('Orders'))
  await telemetry.next('settings')
  const body = 'x'.repeat(100_000)
  const fields = { ...HALF, orphanedTransactionRecoveryDuration: { seconds: 0 } }
  const { messageId } = await toB.send('Orders', body, fields)
  await beat(toB)
  const { transactionId } = await telemetry.next('recoverOrphanedTransactionCommand')
  expect(await commit(toA, { messageId, transactionId })).toBe('OK')
  expect(bodiesOf(await toB.receive('G', 'Orders'))).toEqual([body])
  telemetry.stream.destroy()
  await expect
    .poll(async () => (await toB.ask('Heartbeat', {})).status.code)
    .toBe('UNRECOGNIZED_CLIENT_TYPE')
})

test("a push consumer keeps another broker's messages until it terminates", async () => {
  const clock = new TestClock()
  onTestFinished(() => clock[Symbol.dispose]())
  const { connect } = await start()
  const [[toA, toB], [, other]] = [await connect(), await connect()]
  await toA.introduce(consumerSettings('G', 'Orders')).next('settings')
  await toB.send('Orders', 'slow')
  const [message] = await toA.receive('G', 'Orders', 1, { ...AT_B, autoRenew: true })
  for (let count = 0; count < 16; count += 1) {
    await beat(toA, { group })
    await clock.skip(5000)
  }
  await expect(other.receive('G', 'Orders', 1, NO_WAIT)).rejects.toThrow('MESSAGE_NOT_FOUND')
  await toA.ask('NotifyClientTermination', { group })
  const [again] = await other.receive('G', 'Orders', 1, { longPollingTimeout: { seconds: 20 } })
  const { messageId } = message.systemProperties
  expect(again.systemProperties).toMatchObject({ messageId, deliveryAttempt: 1 })
})

test('a termination reaches a broker that is too slow for the response to the client', async () => {
  const { b, connect } = await start()
  const [[toA, toB], [, other]] = [await connect(), await connect()]
  await toA.introduce(consumerSettings('G', 'Orders')).next('settings')
  await toB.send('Orders', 'slow')
  const [message] = await toA.receive('G', 'Orders', 1, { ...AT_B, autoRenew: true })
  const master = Promise.withResolvers<string>()
  using _ = vi.spyOn(GrpcCluster.prototype, 'masterOf').mockReturnValue(master.promise)
  expect((await toA.ask('NotifyClientTermination', { group })).status.code).toBe('OK')
  toA[Symbol.dispose]()
  master.resolve(b.server.brokerAddress)
  const [again] = await other.receive('G', 'Orders', 1, { longPollingTimeout: { seconds: 20 } })
  const { messageId } = message.systemProperties
  expect(again.systemProperties).toMatchObject({ messageId, deliveryAttempt: 1 })
})
