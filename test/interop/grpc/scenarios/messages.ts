import { expect } from 'vitest'
import { SeededRandom } from '../../../helpers/seeded-random.ts'
import { waitFor } from '../../wait-for.ts'
import type { Outgoing } from '../requests.ts'
import { bodiesOf, type Scenario, withoutProxy } from './scenario.ts'

const BODY_BYTES_MAX = 4 * 1024 * 1024
/** Time for a send and a recall on a busy machine. */
const DELAY_MS = 12_000
/** Apache's timer delivers in steps of a second, rounded down. */
const TIMER_PRECISION_MS = 1_000

export const contents: Scenario = {
  title: 'keeps ids, bodies, tags, keys and properties',
  async run(stage) {
    const topic = await stage.topic()
    const messages: Outgoing[] = [
      { topic, body: 'x' },
      { topic, body: '龙井茶 ¥99 🎁', tag: '已支付', keys: ['订单-1', '1871234567890123457'] },
      { topic, body: '{"a":1}\n'.repeat(9_000), properties: { 地区: '杭州', url: 'a=1&b=2 c' } },
    ]
    const producer = await stage.producer([topic])
    const receipts = await Promise.all(messages.map((message) => producer.send(message)))
    const received = await (await stage.simpleConsumer(topic)).consume(messages.length)
    expect(received).toHaveLength(messages.length)
    for (const [at, { body, tag = null, keys = [], properties = {} }] of messages.entries()) {
      const message = received.find(({ messageId }) => messageId === receipts[at]!.messageId)!
      expect(message).toMatchObject({ topic, body, tag, attempt: 1, messageGroup: null })
      expect(message.keys.toSorted()).toEqual(keys.toSorted())
      expect(message.properties).toEqual(properties)
    }
  },
}

export const largestBody: Scenario = {
  title: 'carries a body of 4 MiB, and no larger one',
  async run(stage) {
    const topic = await stage.topic()
    // Node's limit of 4 MiB for a response includes the envelope.
    const bytes = BODY_BYTES_MAX - (stage.language === 'Node' ? 2_048 : 0)
    const body = new SeededRandom(1).bytes(bytes / 2).toString('hex')
    const producer = await stage.producer([topic])
    const tooLarge = { topic, body: 'x'.repeat(BODY_BYTES_MAX + 1) }
    await expect(producer.send(tooLarge)).rejects.toThrow(/41301|exceeds/)
    await producer.send({ topic, body })
    const received = await (await stage.simpleConsumer(topic)).consume(1)
    expect(received.map((message) => message.body === body)).toEqual([true])
  },
}

export const wrongType: Scenario = {
  title: 'cannot send a message of another type than the topic',
  async run(stage) {
    const topic = await stage.topic('FIFO')
    const producer = await stage.producer([topic])
    await expect(producer.send({ topic, body: 'no group' })).rejects.toThrow(/type not match/)
    expect(await stage.storedCount(topic)).toBe(0)
  },
}

export const filters: Scenario = {
  title: 'filters by tags and by SQL92',
  async run(stage) {
    const topic = await stage.topic('NORMAL', 1)
    const producer = await stage.producer([topic])
    // `Aa` and `BB` have the same hash code. The last message passes both filters.
    for (const [price, tag] of ['BB', 'Aa', 'other', '茶'].entries()) {
      await producer.send({ topic, body: tag, tag, properties: { price: String(price) } })
    }
    const byTags = await stage.simpleConsumer(topic, { expression: 'Aa || 茶' })
    expect(bodiesOf(await byTags.consume(2))).toEqual(['Aa', '茶'])
    const bySql = await stage.simpleConsumer(topic, { expression: 'price >= 2', isSql: true })
    expect(bodiesOf(await bySql.consume(2))).toEqual(['other', '茶'])
  },
}

export const scheduled: Scenario = {
  title: 'delivers a scheduled message at its time, and no recalled one',
  async run(stage) {
    const topic = await stage.topic('DELAY')
    const producer = await stage.producer([topic])
    const consumer = await stage.simpleConsumer(topic)
    // Python takes whole seconds.
    const recalledAtMs = Math.ceil((Date.now() + DELAY_MS) / 1000) * 1000
    const recalled = await producer.send({ topic, body: 'recalled', deliverAtMs: recalledAtMs })
    await producer.recall(topic, recalled)
    const deliverAtMs = recalledAtMs + TIMER_PRECISION_MS
    const { messageId } = await producer.send({ topic, body: 'kept', deliverAtMs })
    expect(await consumer.consume(1)).toMatchObject([{ messageId, body: 'kept', deliverAtMs }])
    expect(Date.now()).toBeGreaterThanOrEqual(deliverAtMs - TIMER_PRECISION_MS)
    expect(await stage.storedCount(topic)).toBe(1)
  },
}

export const priorities: Scenario = {
  title: 'receives the highest priority first',
  async run(stage) {
    const topic = await stage.topic('PRIORITY', 5)
    const producer = await stage.producer([topic])
    // Node takes a priority of 0 for none.
    for (const priority of [2, 4, 1, 3]) {
      await producer.send({ topic, body: `priority ${priority}`, priority })
    }
    await waitFor('stored messages', async () => (await stage.storedCount(topic)) === 4)
    const received = await (await stage.simpleConsumer(topic)).consume(4)
    expect(received.map(({ body }) => body)).toEqual([4, 3, 2, 1].map((one) => `priority ${one}`))
  },
}

export const betweenProtocols: Scenario = {
  title: 'exchanges messages with remoting clients, which compress them',
  // The proxy labels each compressed body as gzip.
  appliesTo: withoutProxy,
  async run(stage) {
    const topic = await stage.topic()
    const bodyOf = (name: string) => `${name} ${'压缩 '.repeat(2_000)}`
    const compressTypes = ['lz4', 'zlib', 'zstd'] as const
    for (const compressType of compressTypes) {
      const message = { topic, body: bodyOf(compressType), tags: 'old', keys: ['k'] }
      await (await stage.remotingProducer({ compressType })).send(message)
    }
    const consumer = await stage.simpleConsumer(topic)
    const received = await consumer.receiveAll(compressTypes.length)
    expect(bodiesOf(received)).toEqual(compressTypes.map(bodyOf))
    expect(received[0]).toMatchObject({ tag: 'old', keys: ['k'] })
    for (const message of received) await consumer.changeInvisible(message, 1_000)
    expect(bodiesOf(await consumer.consume(received.length))).toEqual(compressTypes.map(bodyOf))

    const back = await stage.topic()
    const message = { topic: back, body: bodyOf('new'), tag: 'new', properties: { 地区: '杭州' } }
    const { messageId } = await (await stage.producer([back])).send({ ...message, keys: ['k'] })
    const [read] = await stage.readByRemoting(back, 1)
    expect(read).toMatchObject({ messageId, tags: 'new', keys: ['k'] })
    expect([read!.body.toString(), read!.properties.get('地区')]).toEqual([message.body, '杭州'])
  },
}
