/** Batches, whose messages get adjacent offsets. The audit of `topics.ts` checks them. */
import { type Capability, operation } from '../capability.ts'
import { attempt } from '../model/findings.ts'
import type { TopicModel } from '../model/topic-model.ts'
import { LOAD_TOPIC, physicalOffsetOf, TOPICS, type World } from '../world.ts'

export function batches(world: World): Capability {
  async function tryToSend(topic: TopicModel, length: number): Promise<boolean> {
    const options = { kind: 'batched', queueId: 0, padding: 300 }
    const messages = Array.from({ length }, () => topic.newMessage(options))
    const contents = messages.map(({ id, body }) => ({ topic: topic.name, body, keys: id }))
    const queue = { topic: topic.name, brokerName: world.group.brokerName, queueId: 0 }
    const producer = await world.producer()
    const results = await attempt(() => producer.sendBatch(contents, { queue }))
    if (results instanceof Error || results[0]?.status !== 'SEND_OK') return false
    const { queueOffset, offsetMessageIds } = results[0]
    for (const [at, message] of messages.entries()) {
      const physicalOffset = physicalOffsetOf({ offsetMessageId: offsetMessageIds[at]! })
      message.fate = 'required'
      message.physicalOffset = physicalOffset
      topic.place(0, queueOffset + at, { id: message.id, physicalOffset })
    }
    return true
  }

  return {
    operations: {
      sendBatch: operation({
        weight: 2,
        choices: { topic: TOPICS, count: [2, 10] },
        run: async ({ topic, count }) => tryToSend(await world.topic(topic), count),
      }),
    },
    load: async () => tryToSend(await world.topic(LOAD_TOPIC), 3),
  }
}
