/** Goal: `pullIntervalMs` limits the throughput of pulls and pops. */
import { expect, test } from 'vitest'
import { Producer, PushConsumer, silentLogger } from '../../../../net/client/index.ts'
import { texts } from '../../../helpers/popping.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'

test.each(['pull', 'pop'] as const)('129 messages take four intervals by %s', async (mode) => {
  await using broker = await RunningStandalone.start()
  const nameServers = [broker.server.nameServerAddress]
  const options = { nameServers, group: 'g', logger: silentLogger, requestTimeoutMs: 30_000 }
  await using producer = await Producer.start({ ...options, sendTimeoutMs: 30_000 })
  await producer.sendBatch(texts('m', 129).map((body) => ({ topic: 'T', body })))
  const timesMs = [performance.now()]
  await using _consumer = await PushConsumer.start({
    ...options,
    subscriptions: { T: '*' },
    requestMode: mode,
    pullIntervalMs: 150,
    onMessage: async () => {
      timesMs.push(performance.now())
      return 'success'
    },
  })
  await expect.poll(() => timesMs.length).toBe(130)
  expect(timesMs.at(-1)! - timesMs[0]!).toBeGreaterThan(3.5 * 150)
})
