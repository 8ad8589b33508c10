/**
 * Goal: a recall works at any broker, with no more rights than the client has at the message's.
 * Method: brokers in this process, and raw gRPC calls.
 */
import { expect, test } from 'vitest'
import { NameServer } from '../../../net/namesrv/index.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { BrokerPair } from '../../helpers/broker-pair.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { ROOT, SecuredBroker } from '../../helpers/secured-broker.ts'
import { bodiesOf, type Decoded, GrpcClient } from './grpc-client.ts'

const topic = { name: 'Orders' }

function dueIn(seconds: number) {
  return { deliveryTimestamp: { seconds: Math.ceil(Date.now() / 1000) + seconds } }
}

function recall(client: GrpcClient, { recallHandle }: Decoded): Promise<Decoded> {
  return client.ask('RecallMessage', { topic, recallHandle })
}

test('a recall reaches the master of its message, and fails while that is down', async () => {
  await using first = await RunningStandalone.start({ brokerName: 'a' })
  const namesrvAddresses = [first.server.nameServerAddress]
  await using second = await RunningStandalone.start({ brokerName: 'b', namesrvAddresses })
  using endpoint = new GrpcClient(first.server.grpcAddress)
  using owner = new GrpcClient(second.server.grpcAddress)

  const inProd = await owner.send('prod%Orders', 'later', dueIn(3600))
  const request = { topic, recallHandle: inProd.recallHandle }
  await expect
    .poll(() => endpoint.ask('RecallMessage', request, { 'x-mq-namespace': 'prod' }))
    .toMatchObject({ status: { code: 'OK' }, messageId: inProd.messageId })
  expect((await recall(endpoint, inProd)).status.code).toBe('TOPIC_NOT_FOUND')

  const due = dueIn(3)
  const recalled = await owner.send('Orders', 'recalled', due)
  expect((await recall(endpoint, recalled)).status.code).toBe('OK')
  const kept = await owner.send('Orders', 'kept', due)
  const received = async () => bodiesOf(await owner.receive('G', 'Orders'))
  await expect.poll(received, { timeout: 20_000 }).toEqual(['kept'])
  expect((await recall(endpoint, kept)).status.code).toBe('BAD_REQUEST')

  await second.server.broker.close()
  expect((await recall(endpoint, recalled)).status.code).toBe('HA_NOT_AVAILABLE')
})

test('a slave forwards a recall to its master', async () => {
  await using nameServer = await NameServer.start({ port: 0 })
  await using pair = new BrokerPair(nameServer.address)
  using toMaster = new GrpcClient(`127.0.0.1:${(await pair.startMaster()).grpcPort}`)
  using toSlave = new GrpcClient(`127.0.0.1:${(await pair.startSlave()).grpcPort}`)
  const sent = await toMaster.send('Orders', 'later', dueIn(3600))
  const { messageId } = sent
  await expect
    .poll(() => recall(toSlave, sent))
    .toMatchObject({ status: { code: 'OK' }, messageId })
})

test('both brokers check the user of a forwarded recall', async () => {
  const innerClientCredentials = { accessKey: 'brokers', secretKey: 'brokers-password' }
  await using first = await SecuredBroker.start({ brokerName: 'a', innerClientCredentials })
  const namesrvAddresses = [first.running.server.nameServerAddress]
  const joined = { brokerName: 'b', innerClientCredentials, namesrvAddresses }
  await using second = await SecuredBroker.start(joined)
  const connect = ({ running }: SecuredBroker, name: string) => {
    const credentials = { accessKey: name, secretKey: `${name}-password` }
    return new GrpcClient(running.server.grpcAddress, { credentials })
  }
  using owner = connect(second, 'root')
  const sent = await owner.send('Orders', 'later', dueIn(3600))
  const statusFor = async (name: string) => {
    using client = connect(first, name)
    const { code, message } = (await recall(client, sent)).status
    return `${code}: ${message}`
  }

  const allowed = 'Allow Pub Topic:Orders'
  await first.user('alice', allowed)
  await expect.poll(() => statusFor('alice')).toBe('UNAUTHORIZED: there is no user alice')
  await second.user('alice')
  expect(await statusFor('alice')).toMatch('UNAUTHORIZED: alice may not Pub')
  await second.root.grant('alice', allowed)
  expect(await statusFor('alice')).toBe('OK: OK')

  await first.user('bob')
  await second.user('bob', allowed)
  expect(await statusFor('bob')).toMatch('UNAUTHORIZED: bob may not Pub')
  await second.root.demand(RequestCode.AUTH_UPDATE_USER, { username: 'alice' }, { password: 'new' })
  expect(await statusFor('alice')).toBe('UNAUTHORIZED: the signature of alice is wrong')
})

test('a broker whose own user is rejected says so', async () => {
  const innerClientCredentials = { accessKey: 'brokers', secretKey: 'brokers-password' }
  const open = { innerClientCredentials, haAllowedHosts: ['127.0.0.1'] }
  await using first = await SecuredBroker.start({ ...open, brokerName: 'a' })
  const namesrvAddresses = [first.running.server.nameServerAddress]
  await using second = await SecuredBroker.start({ brokerName: 'b', namesrvAddresses })
  using endpoint = new GrpcClient(first.running.server.grpcAddress, { credentials: ROOT })
  using owner = new GrpcClient(second.running.server.grpcAddress, { credentials: ROOT })
  const sent = await owner.send('Orders', 'later', dueIn(3600))
  await expect
    .poll(async () => (await recall(endpoint, sent)).status)
    .toEqual({ code: 'HA_NOT_AVAILABLE', message: expect.stringContaining('innerClientAuth') })
})
