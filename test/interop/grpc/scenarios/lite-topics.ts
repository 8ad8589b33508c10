import { expect } from 'vitest'
import { waitFor } from '../../wait-for.ts'
import type { ConsumeResult, Incoming } from '../requests.ts'
import type { Stage } from '../stage.ts'
import { SHORT_RETRIES } from './consuming.ts'
import { bodiesOf, collectInto, type Scenario } from './scenario.ts'

export const litePush: Scenario = {
  title: 'consumes lite topics in order, with a dead letter and an exclusive takeover',
  async run(stage) {
    const { group, send, topic } = await prepare(stage, ',+lite.sub.model=Exclusive')
    const [first, second]: [Incoming[], Incoming[]] = [[], []]
    const failOnPoison = (message: Incoming): ConsumeResult =>
      message.body === 'poison' ? 'FAILURE' : collectInto(first)(message)
    await send('ann', '0', 'poison', '1')
    await send('cy', 'unwanted')
    await stage.pushConsumer(topic, failOnPoison, { group, liteTopics: ['ann', 'bo'] })
    await send('bo', '0', '1')
    await waitFor('4 messages', async () => first.length >= 4)
    for (const name of ['ann', 'bo']) {
      expect(first.filter(({ liteTopic }) => liteTopic === name)).toMatchObject([
        { body: '0' },
        { body: '1' },
      ])
    }
    await stage.pushConsumer(topic, collectInto(second), { group, liteTopics: ['bo'] })
    await send('bo', '2')
    await stage.awaitNoLag(group, topic)
    expect([first.length, bodiesOf(second)]).toEqual([4, ['2']])
    const [dead] = await stage.readByRemoting(`%DLQ%${group}`, 1)
    expect(String(dead!.body)).toBe('poison')
  },
}

export const liteSimple: Scenario = {
  title: 'receives and acknowledges a lite topic',
  // Neither the Node client nor the proxy of 5.5.0 has this consumer.
  appliesTo: ({ hasProxy }, language) => !hasProxy && language !== 'Node',
  async run(stage) {
    const { group, send, topic } = await prepare(stage, '')
    await send('cy', 'unwanted')
    await send('ann', 'hello')
    const consumer = await stage.simpleConsumer(topic, { group, liteTopics: ['ann'] })
    const [first] = await consumer.receiveAll(1)
    await consumer.changeInvisible(first!, 1_000)
    expect(await consumer.consume(1)).toMatchObject([{ liteTopic: 'ann', body: 'hello' }])
    await stage.awaitNoLag(group, topic)
  },
}

async function prepare(stage: Stage, moreAttributes: string) {
  const topic = await stage.topic('LITE')
  const attributeChanges = `+lite.bind.topic=${topic}${moreAttributes}`
  const group = await stage.group({
    ...SHORT_RETRIES,
    consumeMessageOrderly: true,
    attributeChanges,
  })
  const producer = await stage.producer([topic])
  const send = async (liteTopic: string, ...bodies: readonly string[]): Promise<void> => {
    for (const body of bodies) await producer.send({ topic, liteTopic, body })
  }
  return { group, send, topic }
}
