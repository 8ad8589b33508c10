/**
 * Goal: a client stays the same client when a proxy gives each of its calls another connection.
 * Method: several connections with one client id.
 */
import { expect, test } from 'vitest'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { TestClock } from '../../helpers/test-clock.ts'
import { GrpcClient, producerSettings } from './grpc-client.ts'

test('heartbeats keep the connection of the telemetry stream from being idle', async () => {
  using clock = new TestClock()
  await using broker = await RunningStandalone.start({ idleMs: 30_000 })
  using first = new GrpcClient(broker.server.grpcAddress)
  using second = new GrpcClient(broker.server.grpcAddress, { clientId: first.clientId })
  await first.introduce(producerSettings()).next('settings')
  for (let count = 0; count < 40; count += 1) {
    await clock.skip(1000)
    expect((await second.ask('Heartbeat', {})).status.code).toBe('OK')
  }
})

test('a stream after the termination is ended on any connection', async () => {
  await using broker = await RunningStandalone.start()
  using first = new GrpcClient(broker.server.grpcAddress)
  using second = new GrpcClient(broker.server.grpcAddress, { clientId: first.clientId })
  await first.ask('NotifyClientTermination', {})
  await first.ask('NotifyClientTermination', {}, { 'x-mq-client-id': 'another' })
  const late = second.introduce(producerSettings())
  late.stream.end()
  expect([(await late.ended).status, late.responses]).toEqual([0, []])
})

test('a later client may have the id of a terminated one', async () => {
  using clock = new TestClock()
  await using broker = await RunningStandalone.start()
  using first = new GrpcClient(broker.server.grpcAddress)
  await first.ask('NotifyClientTermination', {})
  await clock.skip(30_000)
  using second = new GrpcClient(broker.server.grpcAddress, { clientId: first.clientId })
  expect(await second.introduce(producerSettings()).next('settings')).toBeDefined()
})
