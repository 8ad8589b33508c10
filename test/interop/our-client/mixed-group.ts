import { expect, test } from 'vitest'
import { PushConsumer, type ReceivedMessage } from '../../../net/client/index.ts'
import { numbered, type Suite } from '../suite.ts'
import { waitFor } from '../wait-for.ts'

export function testMixedGroup(suite: Suite): void {
  test('shares the queues of a group with a Java consumer', async () => {
    await suite.createTopic('Shared', 4)
    const received: ReceivedMessage[] = []
    const java = await suite.startConsumer({ topic: 'Shared', group: 'G-shared' })
    await using agena = await PushConsumer.start({
      nameServers: [suite.cluster.nameServer],
      clientIp: '127.0.0.1',
      group: 'G-shared',
      consumeFrom: 'first',
      subscriptions: { Shared: '*' },
      onMessage: async (messages) => {
        received.push(...messages)
        return 'success'
      },
    })
    const ownQueues = () => agena.assigned.filter(({ topic }) => topic === 'Shared')
    await waitFor('half of the queues', async () => ownQueues().length === 2)
    const messages = numbered('shared', 40)
    await suite.produce('Shared', messages)
    await waitFor('20 messages', async () => received.length >= 20)
    const receivedByJava = await suite.finishConsumer(java, 20)
    expect(receivedByJava.length).toBeGreaterThan(0)
    const bodies = [...received, ...receivedByJava].map(({ body }) => body.toString())
    expect(new Set(bodies)).toEqual(new Set(messages.map(({ body }) => body)))
  })
}
