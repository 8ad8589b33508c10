import { expect, test } from 'vitest'
import { describeEachSideIfLong } from './lane.ts'
import { contents, numbered, Suite } from './suite.ts'
import { waitFor } from './wait-for.ts'

describeEachSideIfLong('a group of Java consumers', (side) => {
  const suite = new Suite(side)

  test('gets all messages when the broker allocates the queues', async () => {
    await suite.createTopic('Shared', 4)
    const subscription = { topic: 'Shared', group: 'G-shared', brokerRebalance: true }
    const first = await suite.startConsumer(subscription)
    const second = await suite.startConsumer(subscription)
    const messages = numbered('shared', 24)
    await suite.produce('Shared', messages)
    const received = await waitFor('24 messages', async () => {
      const both = [...(await suite.received(first, 0)), ...(await suite.received(second, 0))]
      return both.length >= 24 && both
    })
    expect(contents(received)).toEqual(contents(messages))
    for (const consumer of [first, second]) await suite.toolbox.stopConsumer(consumer)
  })

  test('gets all messages when it pulls with a newer subscription than it sent', async () => {
    await suite.createTopic('Ahead', 16)
    // With one thread, a response of the broker waits while another one is handled.
    const subscription = { topic: 'Ahead', group: 'G-ahead', callbackThreads: 1 }
    const consumer = await suite.startConsumer(subscription)
    const messages = numbered('ahead', 32)
    await suite.produce('Ahead', messages.slice(0, 1))
    expect(await suite.received(consumer, 1)).toHaveLength(1)
    await suite.toolbox.ask('consumerDo', { consumer, action: 'pullAhead', topic: 'Ahead' })
    // This message ends the waiting pull. The next pull has the newer subscription.
    await suite.produce('Ahead', messages.slice(1, 2))
    expect(await suite.received(consumer, 2)).toHaveLength(2)
    await suite.produce('Ahead', messages.slice(2))
    expect(contents(await suite.finishConsumer(consumer, 32))).toEqual(contents(messages))
  })
})
