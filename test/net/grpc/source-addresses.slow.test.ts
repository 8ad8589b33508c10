/**
 * Goal: forwarding gains a client no permission, and the broker foresees the loss of one.
 * Method: two brokers in this process, and a client with another loopback address.
 */
import { describe, expect, onTestFinished, test } from 'vitest'
import type { BrokerOptions } from '../../../net/broker/options/broker-config.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { hasLoopbackRange } from '../../helpers/host-abilities.ts'
import { SecuredBroker } from '../../helpers/secured-broker.ts'
import { GrpcClient } from './grpc-client.ts'

const [BROKER, CLIENT] = ['127.0.0.1', '127.0.0.2']
const SETTING = 'innerClientAuthenticationCredentials'
const INNER = { accessKey: 'brokers', secretKey: 'brokers-password' }
const ALICE = { accessKey: 'alice', secretKey: 'alice-password' }

async function start(ofFirst: BrokerOptions = {}, ofSecond = ofFirst) {
  const haAllowedHosts = ['127.0.0.1']
  const a = await SecuredBroker.start({ ...ofFirst, brokerName: 'a', haAllowedHosts })
  onTestFinished(() => a[Symbol.asyncDispose]())
  const namesrvAddresses = [a.running.server.nameServerAddress]
  const b = await SecuredBroker.start({ ...ofSecond, brokerName: 'b', namesrvAddresses })
  onTestFinished(() => b[Symbol.asyncDispose]())
  for (const broker of [a, b]) {
    await broker.user('alice', 'Allow Sub Group:G', 'Allow Pub,Sub Topic:Open*')
    for (const topic of ['Open', 'Orders']) await broker.root.createTopic(topic)
  }
  const [toA, toB] = [a, b].map(({ running }) => {
    const client = new GrpcClient(running.server.grpcAddress, {
      credentials: ALICE,
      localAddress: CLIENT,
    })
    onTestFinished(() => client[Symbol.dispose]())
    return client
  }) as [GrpcClient, GrpcClient]
  await expect.poll(async () => (await toA.route('Open')).messageQueues).toHaveLength(2)
  return { a, b, toA, toB }
}

/** @returns the status of a receive from an empty topic of the second broker */
function receive(client: GrpcClient, name = 'Orders', seconds = 0): Promise<unknown> {
  const messageQueue = { topic: { name }, broker: { name: 'b' } }
  return client
    .receive('G', name, 1, { messageQueue, longPollingTimeout: { seconds } })
    .catch(String)
}

function warningsOf({ log }: SecuredBroker): string[] {
  return log.filter((line) => line.includes('has source addresses') && line.includes(SETTING))
}

describe.runIf(hasLoopbackRange)('policies with source addresses', () => {
  test.each([{}, { innerClientCredentials: INNER }])(
    'a client gains nothing: %j',
    async (options) => {
      const { a, b, toA, toB } = await start(options)
      await a.root.grant('alice', 'Allow Sub Topic:Orders')
      await b.root.grant('alice', `Allow Sub Topic:Orders ${BROKER}`)
      for (const client of [toB, toA]) expect(await receive(client)).toMatch(`from ${CLIENT}: none`)

      const waiting = receive(toA, 'Open', 20)
      expect(await receive(toA, 'Open')).toMatch('MESSAGE_NOT_FOUND')
      await b.root.grant('alice', `Deny Sub Topic:Open ${CLIENT}`)
      expect(await waiting).toMatch('UNAUTHORIZED')
    },
  )

  test('a policy that allows both addresses needs no setting', async () => {
    const { a, b, toA } = await start()
    for (const { root } of [a, b]) await root.grant('alice', 'Allow Sub Topic:Orders 127.0.0.0/8')
    expect(await receive(toA)).toMatch('MESSAGE_NOT_FOUND')
  })

  test('an unproven address is not trusted, and the setting is named beforehand', async () => {
    const { a, b, toA, toB } = await start()
    expect(warningsOf(a)).toEqual([])
    for (const { root } of [a, b]) await root.grant('alice', `Allow Sub Topic:Orders ${CLIENT}`)
    await expect.poll(() => [a, b].flatMap(warningsOf)).toHaveLength(2)
    expect(await receive(toB)).toMatch('MESSAGE_NOT_FOUND')
    expect(await receive(toA)).toMatch(new RegExp(`UNAUTHORIZED.*${SETTING}.*from ${BROKER}`))

    for (const { running } of [b, a]) {
      await running.server.broker.configure({ innerClientCredentials: INNER })
    }
    expect(await receive(toA)).toMatch('MESSAGE_NOT_FOUND')
  })

  test('sends that another broker would deny stay where they arrive', async () => {
    const { a, b, toA } = await start({ grpcRoutes: 'forwarded' })
    for (const { root } of [a, b]) await root.grant('alice', `Allow Pub Topic:Orders ${CLIENT}`)
    using client = new GrpcClient(a.running.server.grpcAddress, {
      credentials: ALICE,
      localAddress: CLIENT,
    })
    await expect.poll(async () => (await client.route('Orders')).messageQueues).toHaveLength(2)
    const deniedCountOf = async (sender: GrpcClient) => {
      let count = 0
      for (const body of '123456')
        count += Number((await sender.send('Orders', body)).status.code !== 'OK')
      return count
    }
    expect(await deniedCountOf(client)).toBe(0)
    // The route of another topic has given the second broker a turn.
    expect(await deniedCountOf(toA)).toBe(1)
  })

  test('a ticket that anyone could get in report mode proves no address', async () => {
    const { b, toA } = await start({ accessControl: 'off' }, { accessControl: 'report' })
    await b.root.grant('alice', `Allow Sub Topic:Orders ${CLIENT}`)
    expect(await receive(toA)).toMatch('MESSAGE_NOT_FOUND')
    await b.root.demand(RequestCode.UPDATE_BROKER_CONFIG, {}, 'accessControl=enforce')
    expect(await receive(toA)).toMatch(`from ${BROKER}: none`)
  })
})
