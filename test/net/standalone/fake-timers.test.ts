/** Goal: fake timers hold up no request, and leave nothing behind that blocks later brokers. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { RunningStandalone, sendFields } from '../../helpers/running-standalone.ts'
import { createTopic } from '../grpc/broker-setup.ts'
import { GrpcClient } from '../grpc/grpc-client.ts'

/** Uses a new connection, and a route that is long enough to be paced. */
async function expectResponses(broker: RunningStandalone): Promise<void> {
  using client = new GrpcClient(broker.server.grpcAddress)
  expect((await client.route('Wide')).status.code).toBe('OK')
  const sent = await broker.ask(RequestCode.SEND_MESSAGE_V2, sendFields('Wide'), Buffer.from('x'))
  expect(sent.code).toBe(0)
}

test('brokers respond with fake timers, and after them', async () => {
  onTestFinished(() => void vi.useRealTimers())
  const wide = { topic: 'Wide', readQueueNums: 300 }
  await using first = await RunningStandalone.start()
  await createTopic(first, 'NORMAL', wide)
  vi.useFakeTimers({ now: 0 })
  await expectResponses(first)
  expect(vi.getTimerCount()).toBe(0)
  vi.useRealTimers()
  await using second = await RunningStandalone.start()
  await createTopic(second, 'NORMAL', wide)
  for (const broker of [first, second]) await expectResponses(broker)
})
