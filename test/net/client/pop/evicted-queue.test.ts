/** Goal: a failing orderly queue keeps its pause when the consumer has no room for it. */
import { expect, test, vi } from 'vitest'
import { Producer, PushConsumer, silentLogger } from '../../../../net/client/index.ts'
import { Receipt } from '../../../../net/client/pop/receipt.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'

test('each pause at the broker is suspendMs', async () => {
  await using running = await RunningStandalone.start()
  const nameServers = [running.server.nameServerAddress]
  const options = { nameServers, group: 'g', logger: silentLogger }
  await using producer = await Producer.start(options)
  await producer.send({ topic: 'T', body: 'bad' })
  using change = vi.spyOn(Receipt.prototype, 'change')
  await using _consumer = await PushConsumer.start({
    ...options,
    subscriptions: { T: '*' },
    requestMode: 'pop',
    consumeMode: 'orderly',
    consumeFrom: 'first',
    queueCountMax: 1,
    suspendMs: 20,
    onMessage: async () => 'later',
  })
  await expect.poll(() => change.mock.calls.length).toBeGreaterThanOrEqual(3)
  const pauses = change.mock.calls.slice(0, 3).map(([{ invisibleMs }]) => invisibleMs)
  expect(pauses).toEqual([20, 20, 20])
})
