/** Goal: the retries of a paused topic lose no try, and do not hold up the queue that all share. */
import { expect, test } from 'vitest'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { Producer, PushConsumer, silentLogger } from '../../../../net/client/index.ts'
import { createTopic } from '../../../helpers/popping.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { until, whenBuilt } from '../../../helpers/until.ts'

const PAUSED_COUNT = 5

test('a restart during a pause repeats no retry of another topic', async () => {
  await using running = await RunningStandalone.start({ store: { delayLevels: '1s 1s 1s 1s' } })
  const nameServers = [running.server.nameServerAddress]
  const common = { nameServers, requestTimeoutMs: 20_000, logger: silentLogger }
  await using admin = new AdminClient(common)
  await using producer = await Producer.start({ ...common, group: 'p', sendTimeoutMs: 20_000 })
  for (const topic of ['Paused', 'Other']) {
    await createTopic(admin, running.server.brokerAddress, topic, 1)
  }
  const tries = { Paused: [] as number[], Other: [] as number[] }
  async function startPaused(isPaused: boolean): Promise<PushConsumer> {
    const consumer: PushConsumer = await PushConsumer.start({
      ...common,
      group: 'readers',
      consumeFrom: 'first',
      reconsumeTimesMax: 2,
      batchSizeMax: PAUSED_COUNT,
      onMessage: async (messages) => {
        const topic = messages[0]!.topic as keyof typeof tries
        tries[topic].push(...messages.map(({ reconsumeTimes }) => reconsumeTimes))
        if (topic === 'Other') return 'later'
        if (messages[0]!.reconsumeTimes > 0) return 'success'
        consumer.pauseTopic('Paused')
        return 'later'
      },
    })
    if (isPaused) consumer.pauseTopic('Paused')
    for (const topic of Object.keys(tries)) await consumer.subscribe(topic)
    return consumer
  }
  for (let count = 0; count < PAUSED_COUNT; count += 1)
    await producer.send({ topic: 'Paused', body: 'a' })
  // The first call pauses the topic, so one pull has to return them all.
  await whenBuilt(running.server.broker.store)
  {
    await using _ = await startPaused(false)
    await until(() => tries.Paused.length === PAUSED_COUNT)
    await producer.send({ topic: 'Other', body: 'always fails' })
    await until(() => tries.Other.length === 3)
  }
  await using consumer = await startPaused(true)
  await producer.send({ topic: 'Other', body: 'fails later' })
  await until(() => tries.Other.length >= 6)
  // The close may have come before the last try was committed.
  expect(tries.Other.filter((count) => count < 2)).toEqual([0, 1, 0, 1])
  expect(tries.Paused).toHaveLength(PAUSED_COUNT)
  consumer.resumeTopic('Paused')
  await until(() => tries.Paused.length === 2 * PAUSED_COUNT)
  expect(new Set(tries.Paused.slice(PAUSED_COUNT))).toEqual(new Set([1]))
})
