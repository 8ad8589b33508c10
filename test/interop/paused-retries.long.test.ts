/** Goal: on either broker, our client postpones the retries of a paused topic, and uses no try. */
import { expect, test } from 'vitest'
import { Producer, PushConsumer, silentLogger } from '../../net/client/index.ts'
import { describeEachSide } from './lane.ts'
import { CONSUME_TIMEOUT_MS, Suite } from './suite.ts'

const PATIENT = { timeout: CONSUME_TIMEOUT_MS }

describeEachSide('a paused topic', (side) => {
  const suite = new Suite(side, { messageDelayLevel: '1s 1s 1s 1s 1s 1s 1s 1s' })

  test('keeps its last try while the retries of another one go on', async () => {
    const tries = { Paused: [] as number[], Other: [] as number[] }
    for (const topic of Object.keys(tries)) await suite.createTopic(topic, 1)
    const common = { nameServers: [suite.cluster.nameServer], logger: silentLogger }
    await using producer = await Producer.start({ ...common, group: 'P-paused' })
    await using consumer: PushConsumer = await PushConsumer.start({
      ...common,
      group: 'G-paused',
      subscriptions: { Paused: '*', Other: '*' },
      consumeFrom: 'first',
      reconsumeTimesMax: 1,
      onMessage: async ([message]) => {
        tries[message!.topic as keyof typeof tries].push(message!.reconsumeTimes)
        if (message!.reconsumeTimes > 0) return 'success'
        consumer.pauseTopic('Paused')
        return 'later'
      },
    })
    await producer.send({ topic: 'Paused', body: 'x'.repeat(10_000) })
    await expect.poll(() => tries.Paused, PATIENT).toEqual([0])
    for (let count = 1; count <= 4; count += 1) {
      await producer.send({ topic: 'Other', body: 'other' })
      await expect.poll(() => tries.Other, PATIENT).toHaveLength(2 * count)
    }
    expect(tries.Paused).toEqual([0])
    consumer.resumeTopic('Paused')
    await expect.poll(() => tries.Paused, PATIENT).toEqual([0, 1])
  })
})
