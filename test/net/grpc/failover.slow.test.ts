/**
 * Goal: every member of an elected group serves gRPC clients, and deliveries outlast their master.
 * Method: a group in this process, and raw gRPC calls.
 */
import { expect, test } from 'vitest'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { BrokerGroup } from '../../helpers/broker-group.ts'
import type { Fields } from '../../helpers/request-of.ts'
import { createGroup, createTopic } from './broker-setup.ts'
import { bodiesOf, type Decoded, GrpcClient, producerSettings, responsesOf } from './grpc-client.ts'

const OPTIONS = { timeout: 90_000 }
const NO_WAIT = { longPollingTimeout: {} }

function addressOf(group: BrokerGroup, name: string): string {
  return `127.0.0.1:${group.broker(name).grpcPort}`
}

function connect(group: BrokerGroup, name: string): GrpcClient {
  return new GrpcClient(addressOf(group, name))
}

function masterOf(group: BrokerGroup) {
  return {
    ask: (code: number, fields: Fields = {}, body?: Buffer) =>
      group.ask(group.master, code, fields, body),
  }
}

/** Waits until all are readable: a FIFO receive that gets only some of them locks their queue. */
async function fill(client: GrpcClient, topic: string, bodies: readonly string[]): Promise<void> {
  for (const body of bodies) await client.send(topic, body, { messageGroup: 'a' })
  await client.receive('Onlookers', topic, bodies.length)
}

async function addressesAt(client: GrpcClient, headers = {}, endpoints = client.endpoints) {
  const request = { topic: { name: 'Orders' }, endpoints }
  const { messageQueues } = await client.ask('QueryRoute', request, {
    'x-mq-language': 'JAVA',
    ...headers,
  })
  const { addresses } = messageQueues[0].broker.endpoints
  return addresses.map(({ host, port }: Decoded) => `${host}:${port}`)
}

test(
  'routes list all replicas, also a dead one, as far as a client can use them',
  OPTIONS,
  async () => {
    await using group = await BrokerGroup.start()
    await createTopic(masterOf(group), 'NORMAL', { topic: 'Orders' })
    const all = [...group.brokers.keys()].map((name) => addressOf(group, name))
    const master = addressOf(group, group.master)
    using client = connect(group, group.slaves[0]!)
    await expect.poll(() => addressesAt(client), { timeout: 20_000 }).toEqual(all)
    const of = (language: string, version = '') => {
      return { 'x-mq-language': language, 'x-mq-client-version': version }
    }
    const endpointsAt = (host: string, ...ports: number[]) => {
      return { addresses: ports.map((port) => ({ host, port })) }
    }
    const several = endpointsAt('127.0.0.1', 1, 2)
    expect(await addressesAt(client, of('PYTHON'))).toEqual(all)
    expect(await addressesAt(client, of('HTTP', '1.0.8'))).toEqual(all.with(0, `ipv4:${all[0]}`))
    expect(await addressesAt(client, of('HTTP', '2.0.0'), several)).toEqual([master])
    expect(await addressesAt(client, of(''), several)).toEqual(all)
    expect(await addressesAt(client, of('DOTNET'), several)).toEqual([master])
    expect(
      await addressesAt(client, {}, endpointsAt('localhost', group.broker().grpcPort)),
    ).toEqual(all)
    expect(await addressesAt(client, {}, endpointsAt('balancer', 80))).toEqual(['balancer:80'])
    const tls = { rejectUnauthorized: false }
    using secure = new GrpcClient(addressOf(group, group.slaves[0]!), { tls })
    expect(await addressesAt(secure, of('JAVA'), several)).toEqual(all)
    expect(await addressesAt(secure, of('PYTHON'), several)).toEqual([master])

    // Each slave learns of the other one with its next exchange.
    const listedBy = async (name: string) =>
      JSON.parse((await group.ask(name, RequestCode.GET_GRPC_PORT, {})).body.toString()).replicas
    for (const name of group.slaves) {
      await expect.poll(() => listedBy(name), { timeout: 20_000 }).toHaveLength(3)
    }
    await group.failOver()
    using after = connect(group, group.slaves[0]!)
    expect(await addressesAt(after)).toEqual(all)
  },
)

test(
  "a slave relays to the master under the client's address, and waits for an election",
  OPTIONS,
  async () => {
    await using group = await BrokerGroup.start()
    const topic = await createTopic(masterOf(group), 'NORMAL')
    const [first, second] = group.slaves as [string, string]
    using client = await connect(group, first).connected()
    const large = 'x'.repeat(100_000)
    expect((await client.send(topic, large)).status.code).toBe('OK')
    const [message] = await client.receive('G', topic)
    expect(bodiesOf([message])).toEqual([large])
    expect(message.systemProperties.bornHost).toBe(`127.0.0.1:${client.session.socket.localPort}`)
    const ticket = await group.ask(first, RequestCode.OPEN_GRPC_RELAY, {})
    expect(ticket.remark).toBe('this broker is not the master')

    const killed = group.kill(group.master)
    await expect.poll(() => client.session.destroyed || client.session.closed).toBe(true)
    using toFirst = connect(group, first)
    using toSecond = connect(group, second)
    await killed
    for (const one of [toFirst, toSecond]) {
      expect((await one.send(topic, 'after')).status.code).toBe('OK')
    }
  },
)

test('a slave that stops ends its relayed calls with a status', OPTIONS, async () => {
  await using group = await BrokerGroup.start()
  const topic = await createTopic(masterOf(group), 'NORMAL')
  const [stopping, staying] = group.slaves as [string, string]
  using ended = connect(group, stopping)
  using kept = connect(group, staying)
  const [endedReceive, keptReceive] = [ended, kept].map((one) => one.startReceive('G', topic))
  const telemetry = ended.introduce(producerSettings(topic))
  await telemetry.next('settings')
  await kept.route(topic)

  await group.stop(stopping)
  const [{ status }] = await responsesOf(endedReceive!)
  expect(status.code).toBe('MESSAGE_NOT_FOUND')
  expect((await telemetry.ended).details).toBe('the broker stops')
  await kept.send(topic, 'after')
  const messages = (await responsesOf(keptReceive!)).flatMap(({ message }) => message ?? [])
  expect(bodiesOf(messages)).toEqual(['after'])
})

test(
  'a failover keeps every FIFO delivery and acknowledgement that had its response',
  OPTIONS,
  async () => {
    await using group = await BrokerGroup.start()
    const topic = await createTopic(masterOf(group), 'FIFO')
    const name = await createGroup(masterOf(group), { consumeMessageOrderly: true })
    using before = connect(group, group.master)
    await fill(before, topic, ['1', '2', '3', '4'])
    const [one] = await before.receive(name, topic, 1, { attemptId: 'first' })
    expect(await before.settle('AckMessage', name, one)).toBe('OK')
    const [two, three] = await before.receive(name, topic, 2, { attemptId: 'second' })
    const killed = await group.failOver()

    using between = connect(group, group.slaves[0]!)
    const [{ status }] = await responsesOf(between.startReceive(name, topic, NO_WAIT))
    expect(status.code).toBe('MESSAGE_NOT_FOUND')
    await group.bringBack(killed)
    for (const message of [two, three]) {
      expect(await between.settle('AckMessage', name, message)).toBe('OK')
    }
    await group.failOver()

    using after = connect(group, group.master)
    expect(bodiesOf(await after.receive(name, topic, 1, NO_WAIT))).toEqual(['4'])
  },
)

test('acknowledgements keep a FIFO batch with its consumer after a failover', OPTIONS, async () => {
  await using group = await BrokerGroup.start()
  const topic = await createTopic(masterOf(group), 'FIFO')
  const name = await createGroup(masterOf(group), { consumeMessageOrderly: true })
  using before = connect(group, group.master)
  await fill(before, topic, ['1', '2'])
  const [one] = await before.receive(name, topic, 2, { autoRenew: true })
  await group.failOver()
  using after = connect(group, group.master)
  group.skip(40_000)
  expect(await after.settle('AckMessage', name, one)).toBe('OK')
  group.skip(40_000)
  const [{ status }] = await responsesOf(after.startReceive(name, topic, NO_WAIT))
  expect(status.code).toBe('MESSAGE_NOT_FOUND')
})
