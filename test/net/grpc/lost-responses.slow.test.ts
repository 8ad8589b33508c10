/**
 * Goal: a response that was written but not read keeps no message from its group.
 * Method: a connection that drops the broker's bytes. A client that ignores a response stands for
 * a proxy that acknowledges the ping and loses the response.
 */
import { expect, test } from 'vitest'
import { CuttingProxy } from '../../helpers/cutting-proxy.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { TestClock } from '../../helpers/test-clock.ts'
import { createGroup, createTopic } from './broker-setup.ts'
import { bodiesOf, consumerSettings, GrpcClient } from './grpc-client.ts'

test('only a receive that repeats an unconfirmed one gets its messages again', async () => {
  await using broker = await RunningStandalone.start()
  await using proxy = await CuttingProxy.start(() => broker.server.broker.grpcPort)
  const topic = await createTopic(broker, 'NORMAL')
  using client = new GrpcClient(broker.server.grpcAddress)
  using before = new GrpcClient(`127.0.0.1:${proxy.port}`, { clientId: client.clientId })
  const attempt = { autoRenew: true, attemptId: 'the same' }
  const lost = before.startReceive('G', topic, attempt)
  await before.roundTrip()
  proxy.cutAfter(0)
  await client.send(topic, 'lost')
  expect((await lost.ended).status).toBe(-1)

  const another = { autoRenew: true, attemptId: 'another', longPollingTimeout: {} }
  await expect(client.receive('G', topic, 1, another)).rejects.toThrow('MESSAGE_NOT_FOUND')
  const messages = await client.receive('G', topic, 1, attempt)
  expect(bodiesOf(messages)).toEqual(['lost'])
  expect(messages[0].systemProperties.deliveryAttempt).toBe(1)

  await client.settle('AckMessage', 'G', messages[0])
  const late = { ...attempt, longPollingTimeout: { nanos: 100_000_000 } }
  await expect(client.receive('G', topic, 1, late)).rejects.toThrow('MESSAGE_NOT_FOUND')
})

test('a repeat gets the messages that a proxy has lost, and a second loss counts', async () => {
  await using broker = await RunningStandalone.start()
  using client = new GrpcClient(broker.server.grpcAddress)
  const attempt = { autoRenew: true, attemptId: 'the same' }
  await client.send('T', 'lost')
  for (const _ of [1, 2]) {
    const [message] = await client.receive('G', 'T', 1, attempt)
    expect(message.systemProperties.deliveryAttempt).toBe(1)
    await client.roundTrip()
  }
  const short = { ...attempt, longPollingTimeout: { nanos: 300_000_000 } }
  await expect(client.receive('G', 'T', 1, short)).rejects.toThrow('MESSAGE_NOT_FOUND')
})

test.each([false, true])(
  'after a broken stream, only confirmed messages are renewed (FIFO: %s)',
  async (consumeMessageOrderly) => {
    using clock = new TestClock()
    await using broker = await RunningStandalone.start()
    using client = new GrpcClient(broker.server.grpcAddress)
    const group = await createGroup(broker, { consumeMessageOrderly })
    const poll = async (topic: string) => {
      const call = client.startReceive(group, topic, { longPollingTimeout: {} })
      await call.ended
      return call.responses[0].status.code
    }
    const take = async (topic: string) => {
      for (const body of ['a', 'b']) await client.send(topic, body, { messageGroup: 'one' })
      await client.receive('Onlookers', topic, 2)
      return client.receive(group, topic, 2, { autoRenew: true, attemptId: topic })
    }
    const telemetry = client.introduce(consumerSettings(group, 'Lost'))
    await telemetry.next('settings')
    await take('Heartbeat')
    await clock.skip(2000)
    await client.ask('Heartbeat', {})
    const [earlier] = await take('Earlier')
    await take('Received')
    await client.settle('AckMessage', group, earlier)
    await poll('Received')
    const [first] = await take('Acknowledged')
    await take('Lost')
    await client.roundTrip()

    telemetry.stream.close(8)
    await client.introduce(consumerSettings(group, 'Lost')).next('settings')
    await client.settle('AckMessage', group, first)
    await clock.skip(41_000)
    await clock.skip(21_000)
    await expect.poll(() => poll('Lost')).toBe('OK')
    for (const topic of ['Heartbeat', 'Received', 'Acknowledged']) {
      expect(await poll(topic), topic).toBe('MESSAGE_NOT_FOUND')
    }
  },
)

test('a consumer that asks again late, and for no full cache, may have had an error', async () => {
  using clock = new TestClock()
  await using broker = await RunningStandalone.start()
  using client = new GrpcClient(broker.server.grpcAddress)
  const poll = async (topic: string) => {
    const call = client.startReceive('G', topic, { longPollingTimeout: {} })
    await call.ended
    return call.responses[0].status.code
  }
  const take = async (topic: string) => {
    await client.send(topic, 'a')
    const [message] = await client.receive('G', topic, 1, { autoRenew: true })
    await clock.skip(1000)
    return message
  }
  await client.introduce(consumerSettings('G', 'Lost')).next('settings')
  const earlier = await take('Earlier')
  await take('Cached')
  await client.settle('AckMessage', 'G', earlier)
  await poll('Cached')
  await take('Lost')
  await poll('Lost')

  await clock.skip(41_000)
  await clock.skip(21_000)
  await expect.poll(() => poll('Lost')).toBe('OK')
  expect(await poll('Cached')).toBe('MESSAGE_NOT_FOUND')
})
