import { expect } from 'vitest'
import { SeededRandom } from '../../../helpers/seeded-random.ts'
import { waitFor } from '../../wait-for.ts'
import type { Incoming } from '../requests.ts'
import { bodiesOf, collectInto, type Scenario, withoutProxy } from './scenario.ts'

export const quickStart: Scenario = {
  title: 'sends and receives with default options',
  async run(stage) {
    const { hasProxy, isSecured } = stage.server.kind
    // Agena creates both on first use, unless that is turned off.
    const isPrepared = hasProxy || isSecured
    const topic = isPrepared ? await stage.topic() : `${stage.name}-topic`
    const group = isPrepared ? await stage.group() : `${stage.name}-group`
    const connection = stage.required
    const producer = await stage.producer([topic], { connection })
    const { messageId } = await producer.send({ topic, body: 'hello' })
    const consumer = await stage.simpleConsumer(topic, { connection, group })
    const [message] = await consumer.consume(1)
    expect(message).toMatchObject({ messageId, body: 'hello' })
  },
}

export const mappedPort: Scenario = {
  title: 'stays on a mapped port',
  async run(stage) {
    const mapping = await stage.server.mapPort()
    const connection = { ...stage.connection, endpoints: `127.0.0.1:${mapping.port}` }
    const topic = await stage.topic()
    const body = new SeededRandom(1).bytes(100_000).toString('hex')
    await (await stage.producer([topic], { connection })).send({ topic, body })
    const received = [...(await (await stage.simpleConsumer(topic, { connection })).consume(1))]
    await stage.pushConsumer(topic, collectInto(received), { connection })
    await waitFor('pushed message', async () => received.length === 2)
    expect(bodiesOf(received)).toEqual([body, body])
    // The server's own port is open too, so only the traffic shows which one was used.
    expect(mapping.passedBytes).toBeGreaterThan(3 * body.length)
  },
}

export const brokerPort: Scenario = {
  title: 'sends and receives on the port of the remoting protocol',
  async run(stage) {
    const connection = { ...stage.connection, endpoints: stage.server.broker }
    const topic = await stage.topic()
    await (await stage.producer([topic], { connection })).send({ topic, body: 'hello' })
    const consumer = await stage.simpleConsumer(topic, { connection })
    expect(bodiesOf(await consumer.consume(1))).toEqual(['hello'])
  },
}

export const threeTopics: Scenario = {
  title: 'starts with three topics',
  // Node misses settings that come before its last route, and the proxy sends them only once.
  appliesTo: (server, language) => withoutProxy(server) || language !== 'Node',
  async run(stage) {
    const topics = [await stage.topic(), await stage.topic(), await stage.topic()]
    for (const topic of topics) await (await stage.producer(topics)).send({ topic, body: topic })
    const received: Incoming[] = []
    await stage.pushConsumer(topics[0]!, collectInto(received), { topics })
    await waitFor('a message of each topic', async () => received.length >= topics.length)
    expect(bodiesOf(received)).toEqual(topics)
  },
}

export const unauthorized: Scenario = {
  title: 'is rejected with a wrong password, and outside of its permissions',
  appliesTo: ({ isSecured }) => isSecured,
  async run(stage) {
    const own = await stage.topic()
    const foreign = await stage.topic('NORMAL', 1, `payroll-${stage.name}`)
    const send = async (topic: string, connection = stage.connection) => {
      await (await stage.producer([topic], { connection })).send({ topic, body: 'forbidden' })
    }
    const wrong = { ...stage.connection, secretKey: 'wrong' }
    // Python only logs the code.
    const rejection = stage.language === 'Python' ? /failed to fetch topic/ : /40100/
    await expect(send(own, wrong)).rejects.toThrow(rejection)
    await expect(send(foreign)).rejects.toThrow(rejection)
    expect([await stage.storedCount(own), await stage.storedCount(foreign)]).toEqual([0, 0])
  },
}
