/**
 * Goal: clients wait for servers that are away for seconds, keep the order of messages, and log the
 * outage once.
 * Method: fake servers that restart on their ports when a client has tried often enough.
 */
import { expect, test } from 'vitest'
import type { Logger, SendHook } from '../../../../net/client/index.ts'
import { LitePullConsumer, Producer, PushConsumer } from '../../../../net/client/index.ts'
import { ClusterInfo } from '../../../../net/protocol/cluster-info.ts'
import { encodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { FakeCluster, type FakePeer, storedAnswer } from '../../../helpers/fake-cluster.ts'
import { FakeMessageBroker } from '../../../helpers/fake-message-broker.ts'
import { TestClock } from '../../../helpers/test-clock.ts'

/** Longer than any machine takes. */
const LONG_MS = 20_000

interface Lines extends Logger {
  readonly warnings: string[]
  readonly infos: string[]
}

function lines(): Lines {
  const warnings: string[] = []
  const infos: string[] = []
  const warn = (line: string): void => void warnings.push(line)
  return { warnings, infos, warn, error: warn, info: (line) => void infos.push(line) }
}

async function clusterWithTopic(): Promise<{ cluster: FakeCluster; broker: FakePeer }> {
  const cluster = await FakeCluster.start('broker-a')
  const broker = cluster.brokers[0]!
  broker.on(RequestCode.SEND_MESSAGE_V2, (request) => storedAnswer(request))
  broker.on(RequestCode.SEND_BATCH_MESSAGE, (request) => storedAnswer(request))
  cluster.setTopic('T', [{ broker, count: 1 }])
  return { cluster, broker }
}

const portOf = ({ address }: FakePeer): number => Number(address.split(':')[1])

/** Stops `peer` and returns a function that restarts it on the same port. */
async function takeAway(peer: FakePeer): Promise<() => Promise<void>> {
  const port = portOf(peer)
  await peer.stop()
  return () => peer.listen(port)
}

test('a send waits for its broker with growing pauses, and logs that once', async () => {
  using clock = new TestClock()
  const { broker, cluster } = await clusterWithTopic()
  await using _ = cluster
  const triedAtMs: number[] = []
  const noting: SendHook = { name: 'noting', before: () => void triedAtMs.push(performance.now()) }
  const logger = lines()
  const nameServers = [cluster.nameServer.address]
  const options = { nameServers, group: 'g', sendTimeoutMs: LONG_MS, sendHooks: [noting], logger }
  await using producer = await Producer.start(options)
  await producer.send({ topic: 'T', body: 'makes the connection' })
  const comeBack = await takeAway(broker)
  triedAtMs.length = 0
  const sending = producer.send({ topic: 'T', body: 'x' })
  await clock.hurry(expect.poll(() => triedAtMs.length).toBeGreaterThan(4), 750)
  await comeBack()
  expect((await clock.hurry(sending, 1000)).status).toBe('SEND_OK')
  const pausesMs = triedAtMs.slice(1, 4).map((atMs, index) => atMs - triedAtMs[index]!)
  // Timers may end a little early.
  expect(pausesMs[0]).toBeGreaterThan(45)
  expect(pausesMs[1]).toBeGreaterThan(95)
  expect(pausesMs[2]).toBeGreaterThan(195)
  expect(logger.warnings).toHaveLength(1)
  expect(logger.warnings[0]).toContain(`broker ${broker.address} is unreachable`)
  expect(logger.infos.join()).toMatch(/is back after [\d.]+ s and \d+ failed calls/)
})

test('without retries a send fails at once when its broker is away', async () => {
  const { broker, cluster } = await clusterWithTopic()
  await using _ = cluster
  const nameServers = [cluster.nameServer.address]
  const options = { nameServers, group: 'g', sendTimeoutMs: LONG_MS, retryCountMax: 0 }
  await using producer = await Producer.start({ ...options, logger: lines() })
  await producer.fetchQueues('T')
  const comeBack = await takeAway(broker)
  for (const way of [{}, { shardingKey: 'k' }]) {
    const failure = producer.send({ topic: 'T', body: 'x' }, way)
    await expect(failure).rejects.toMatchObject({ code: 'CLIENT_BROKER_UNREACHABLE' })
  }
  await comeBack()
})

test('messages with one sharding key that wait for a broker are sent in their order', async () => {
  const { broker, cluster } = await clusterWithTopic()
  await using _ = cluster
  const logger = lines()
  const nameServers = [cluster.nameServer.address]
  await using producer = await Producer.start({ nameServers, group: 'g', logger })
  await producer.fetchQueues('T')
  const comeBack = await takeAway(broker)
  const send = (body: string): Promise<unknown> =>
    producer.send({ topic: 'T', body }, { shardingKey: 'k', timeoutMs: LONG_MS })
  const sends = ['1', '2', '3'].map(send)
  const impatient = producer.send({ topic: 'T', body: '-' }, { shardingKey: 'k', timeoutMs: 200 })
  await expect(impatient).rejects.toMatchObject({ code: 'CLIENT_BROKER_UNREACHABLE' })
  sends.push(send('4'))
  await comeBack()
  // The others still wait, and this one must not overtake them.
  sends.push(send('5'))
  await Promise.all(sends)
  const bodies = broker.requestsOf(RequestCode.SEND_MESSAGE_V2).map(({ body }) => body.toString())
  expect(bodies).toEqual(['1', '2', '3', '4', '5'])
})

test('a send waits for the name server, and for the first broker that is registered', async () => {
  const { broker, cluster } = await clusterWithTopic()
  await using _ = cluster
  const { nameServer } = cluster
  const nameServers = [nameServer.address]
  const logger = lines()
  const options = { nameServers, group: 'g', sendTimeoutMs: LONG_MS, logger }
  cluster.forgetTopics()
  nameServer.on(RequestCode.GET_BROKER_CLUSTER_INFO, (request) => {
    const body = encodeBody(ClusterInfo, {
      brokerAddrTable: new Map(),
      clusterAddrTable: new Map(),
    })
    return createResponse(request, 0, { body })
  })
  const comeBack = await takeAway(nameServer)
  await using producer = await Producer.start(options)
  const sends = [
    producer.send({ topic: 'T', body: 'x' }),
    producer.send({ topic: 'T', body: 'x' }, { shardingKey: 'k' }),
    producer.sendOneway({ topic: 'T', body: 'x' }),
    producer.sendBatch([{ topic: 'T', body: 'x' }]),
  ]
  await expect.poll(() => logger.warnings.length).toBe(1)
  await comeBack()
  const asked = (): number => nameServer.requestsOf(RequestCode.GET_BROKER_CLUSTER_INFO).length
  await expect.poll(asked).toBeGreaterThan(3)
  cluster.setTopic('T', [{ broker, count: 1 }])
  await Promise.all(sends)
  await expect.poll(() => broker.requestsOf(RequestCode.SEND_MESSAGE_V2).length).toBe(3)
  expect(logger.warnings).toHaveLength(1)
})

test('a send outlasts a restart of all servers, one after the other', async () => {
  const { broker, cluster } = await clusterWithTopic()
  await using _ = cluster
  const { nameServer } = cluster
  const asked = (): number => nameServer.requestsOf(RequestCode.GET_ROUTEINFO_BY_TOPIC).length
  const logger = lines()
  const options = { nameServers: [nameServer.address], group: 'g', sendTimeoutMs: LONG_MS, logger }
  await using producer = await Producer.start({ ...options, routeIntervalMs: 10 })
  await producer.fetchQueues('T')
  const brokerComesBack = await takeAway(broker)
  // The broker has unregistered, which removed its topic and address.
  cluster.forgetTopics()
  const sending = producer.send({ topic: 'T', body: 'x' })
  const askedBefore = asked()
  await expect.poll(asked).toBeGreaterThan(askedBefore + 4)
  const nameServerComesBack = await takeAway(nameServer)
  await expect.poll(() => logger.warnings.length).toBe(2)
  await nameServerComesBack()
  cluster.setTopic('T', [{ broker, count: 1 }])
  await brokerComesBack()
  expect((await sending).status).toBe('SEND_OK')
})

test('look-ups wait for servers too', async () => {
  const { broker, cluster } = await clusterWithTopic()
  await using _ = cluster
  new FakeMessageBroker(broker).append('T', 0, { body: 'x' })
  const nameServers = [cluster.nameServer.address]
  const options = { nameServers, group: 'g', requestTimeoutMs: LONG_MS, logger: lines() }
  await using producer = await Producer.start(options)
  await using consumer = await LitePullConsumer.start(options)
  const [queue] = await consumer.fetchQueues('T')
  const comeBack = await takeAway(broker)
  const answers = [
    producer.maxOffset(queue!),
    consumer.assign([queue!]).then(() => consumer.seek(queue!, 'first')),
    consumer.committed(queue!),
  ]
  await expect.poll(() => options.logger.warnings.length).toBeGreaterThan(0)
  await comeBack()
  await expect(Promise.all(answers)).resolves.toEqual([1, undefined, undefined])
  expect((await consumer.poll())[0]!.body.toString()).toBe('x')
})

test('a consumer that starts before its name server waits for it, and logs that once', async () => {
  const { broker, cluster } = await clusterWithTopic()
  await using _ = cluster
  new FakeMessageBroker(broker).append('T', 0, { body: 'x' })
  cluster.setTopic('%RETRY%g', [{ broker, count: 1 }])
  const comeBack = await takeAway(cluster.nameServer)
  const logger = lines()
  const bodies: string[] = []
  const nameServers = [cluster.nameServer.address]
  const options = { nameServers, group: 'g', logger, subscriptions: { T: '*' } }
  const starting = PushConsumer.start({
    ...options,
    consumeFrom: 'first',
    onMessage: async ([message]) => {
      bodies.push(message!.body.toString())
      return 'success'
    },
  })
  await expect.poll(() => logger.warnings.length).toBe(1)
  const impatient = LitePullConsumer.start({ ...options, startTimeoutMs: 0 })
  await expect(impatient).rejects.toMatchObject({ code: 'CLIENT_NAME_SERVER_UNREACHABLE' })
  await comeBack()
  await using consumer = await starting
  await expect.poll(() => bodies).toEqual(['x'])
  expect(consumer.status).toBe('open')
  // One line for both clients.
  expect(logger.warnings).toHaveLength(1)
})

test('a consumer of many queues logs an outage once, and continues after it', async () => {
  const { broker, cluster } = await clusterWithTopic()
  await using _ = cluster
  const messages = new FakeMessageBroker(broker)
  cluster.setTopic('T', [{ broker, count: 16 }])
  cluster.setTopic('%RETRY%g', [{ broker, count: 1 }])
  const logger = lines()
  const bodies: string[] = []
  await using consumer = await PushConsumer.start({
    nameServers: [cluster.nameServer.address],
    group: 'g',
    logger,
    subscriptions: { T: '*' },
    consumeMode: 'orderly',
    persistIntervalMs: 50,
    heartbeatIntervalMs: 50,
    rebalanceIntervalMs: 50,
    lockIntervalMs: 50,
    onMessage: async ([message]) => {
      bodies.push(message!.body.toString())
      return 'success'
    },
  })
  const port = portOf(broker)
  for (const round of ['1', '2']) {
    await broker.stop()
    // While a broker is away, routes are refreshed often.
    const asked = (): number =>
      cluster.nameServer.requestsOf(RequestCode.GET_ROUTEINFO_BY_TOPIC).length
    const askedBefore = asked()
    await expect.poll(asked).toBeGreaterThan(askedBefore + 3)
    await broker.listen(port)
    messages.append('T', 0, { body: round })
    await expect.poll(() => bodies.at(-1)).toBe(round)
  }
  expect(consumer.status).toBe('open')
  expect(logger.warnings.filter((line) => !line.includes('is unreachable'))).toEqual([])
  expect(logger.warnings).toHaveLength(1)
})
