/**
 * Goal: Agena's consumers that pop behave alike with RocketMQ's broker and with Agena's.
 * Method: the same tests for both, as a Normal user over TLS. They run at the same time, since they
 * mostly wait for redeliveries.
 */
import { describe, test } from 'vitest'
import type { ReceivedMessage } from '../../net/client/index.ts'
import { bodiesOf, receiveCount, texts } from '../helpers/popping.ts'
import { describeWithJava, sides } from './lane.ts'
import { PopPlace, type PushOptions } from './pop-place.ts'
import { waitFor } from './wait-for.ts'

const HOUR_MS = 3_600_000
/** The shortest invisible time within which a busy machine surely acknowledges. */
const SHORT_MS = 10_000
/** Long enough to be compressed. */
const LONG_BODY = '订单 and more '.repeat(1_000)

describeWithJava("Agena's consumers that pop", () => {
  describe.concurrent.each(sides)('with the broker of %s', (side) => {
    const place = new PopPlace(side)

    test('an acknowledged message or retry is not delivered again', async ({ expect }) => {
      const topic = await place.topic('acks', 4)
      await place.send([...texts('order', 40), LONG_BODY].map((body) => ({ topic, body })))
      await using consumer = await place.simple(topic, { invisibleMs: SHORT_MS })
      const bodies: string[] = []
      const retries: ReceivedMessage[] = []
      const isRejected = ({ body, reconsumeTimes }: ReceivedMessage): boolean =>
        reconsumeTimes === 0 && /^(order [0-3] |订单)/.test(body.toString())
      while (retries.length < 5 || bodies.length < 36) {
        const messages = await consumer.receive()
        const accepted = messages.filter((message) => !isRejected(message))
        await Promise.all([consumer.ack(accepted), consumer.extend(messages.filter(isRejected), 0)])
        bodies.push(...bodiesOf(accepted.filter(({ reconsumeTimes }) => reconsumeTimes === 0)))
        retries.push(...accepted.filter(({ reconsumeTimes }) => reconsumeTimes > 0))
      }
      expect(bodies.sort()).toEqual(texts('order', 40).slice(4).sort())
      expect(bodiesOf(retries).sort()).toEqual([...texts('order', 4), LONG_BODY])
      const queue = { topic: `%RETRY%${topic}-group_${topic}` }
      for (const retry of retries) expect(retry).toMatchObject({ topic, queue, reconsumeTimes: 1 })

      // All others would be delivered again before this one.
      await place.send([{ topic, body: 'last' }])
      const [last] = await receiveCount(consumer, 1)
      const again = await receiveCount(consumer, 1)
      again.push(...(await consumer.receive({ timeoutMs: 1_000 })))
      expect(again).toMatchObject([{ messageId: last!.messageId, reconsumeTimes: 1 }])
      await expect(consumer.ack(last!)).rejects.toMatchObject({ code: 'CLIENT_RECEIPT_EXPIRED' })
    })

    test('an extended message stays invisible, and can be acknowledged', async ({ expect }) => {
      const topic = await place.topic('extensions', 1)
      await place.send(['kept', 'acknowledged', 'left'].map((body) => ({ topic, body })))
      await using consumer = await place.simple(topic, { invisibleMs: SHORT_MS })
      const [kept, acknowledged] = await receiveCount(consumer, 3)
      await consumer.extend(kept!, HOUR_MS)
      await Promise.all([consumer.extend(acknowledged!, SHORT_MS / 2), consumer.ack(acknowledged!)])
      const again = await receiveCount(consumer, 1, { invisibleMs: HOUR_MS })
      again.push(...(await consumer.receive({ timeoutMs: 1_000 })))
      expect(bodiesOf(again)).toEqual(['left'])
      await consumer.extend(kept!, 0)
      expect(bodiesOf(await receiveCount(consumer, 1))).toEqual(['kept'])
    })

    test('a receive waits for all topics, each with its filter', async ({ expect }) => {
      const [tagged, selected] = [await place.topic('tags', 2), await place.topic('sql', 2)]
      const subscriptions = { [tagged]: 'Aa || 已付', [selected]: { sql: 'amount > 3' } }
      await using consumer = await place.simple(tagged, { subscriptions })
      expect(await consumer.receive({ timeoutMs: 0 })).toEqual([])
      const receiving = receiveCount(consumer, 3, { timeoutMs: HOUR_MS })
      // `BB` has the hash code of `Aa`.
      await place.send([
        ...['BB', 'open', 'Aa', '已付'].map((tags) => ({ topic: tagged, tags, body: tags })),
        ...['2', '9'].map((body) => ({ topic: selected, properties: { amount: body }, body })),
      ])
      expect(bodiesOf(await receiving).sort()).toEqual(['9', 'Aa', '已付'])
      expect(await consumer.receive({ timeoutMs: 0 })).toEqual([])
    })

    test('an orderly queue is closed until its messages are acknowledged', async ({ expect }) => {
      const topic = await place.topic('order', 1)
      await place.send(['a', 'b', 'c', 'd'].map((body) => ({ topic, body })))
      await using one = await place.simple(topic, { consumeMode: 'orderly' })
      await using other = await place.simple(topic, { consumeMode: 'orderly' })
      const [a] = await receiveCount(one, 1)
      await one.ack(a!)
      const [b] = await receiveCount(one, 1)
      expect(bodiesOf([a!, b!])).toEqual(['a', 'b'])
      expect(await other.receive({ timeoutMs: 200 })).toEqual([])
      await one.extend(b!, 0)
      // RocketMQ adds new messages to a redelivery, and Agena does not.
      const rest: ReceivedMessage[] = []
      while (rest.length < 3) {
        rest.push(...(await other.receive()))
        await other.ack(rest)
      }
      expect(bodiesOf(rest)).toEqual(['b', 'c', 'd'])
      expect(rest.map(({ reconsumeTimes }) => reconsumeTimes)).toEqual([1, 0, 0])
      await place.send([{ topic, body: 'e' }])
      expect(bodiesOf(await receiveCount(one, 1))).toEqual(['e'])
    })

    test('a consumer without permission gets an error', async ({ expect }) => {
      const topic = await place.topic('forbidden', 1)
      await using consumer = await place.simple(topic, { group: 'others' })
      const refusal = { code: 'CLIENT_REQUEST_REFUSED', responseCode: 16 }
      await expect(receiveCount(consumer, 1, { timeoutMs: 0 })).rejects.toMatchObject(refusal)
    })

    test('a push consumer retries a failed message, and then makes it a dead letter', async ({
      expect,
    }) => {
      const topic = await place.topic('retries', 2)
      const attempts: string[] = []
      await using _ = await place.push(topic, {
        reconsumeTimesMax: 1,
        onMessage: async ([message], context) => {
          attempts.push(`${message!.topic} ${message!.body.toString()} ${message!.reconsumeTimes}`)
          context.delayLevel = 1
          const failureCount = Number(message!.body.toString())
          return message!.reconsumeTimes < failureCount ? 'later' : 'success'
        },
      })
      await place.send(['0', '1', '9'].map((body) => ({ topic, body })))
      const dead = await waitFor('dead letter', () => place.deadLetter(`${topic}-group`))
      expect(dead.body.toString()).toBe('9')
      await waitFor('all attempts', async () => attempts.length >= 5)
      const expected = ['0 0', '1 0', '1 1', '9 0', '9 1'].map((attempt) => `${topic} ${attempt}`)
      expect(attempts.sort()).toEqual(expected)
    })

    test('a push consumer keeps a slow message, and releases it at its close', async ({
      expect,
    }) => {
      const topic = await place.topic('slow', 1)
      await place.send([{ topic, body: 'slow' }])
      const called = Promise.withResolvers<void>()
      await using slow = await place.push(topic, {
        invisibleMs: SHORT_MS,
        closeTimeoutMs: 0,
        onMessage: () => {
          called.resolve()
          return Promise.withResolvers<'success'>().promise
        },
      })
      await called.promise
      slow.pause()
      await using other = await place.simple(topic, { invisibleMs: SHORT_MS })
      // Without renewals, the slow message would be delivered again before one that is left.
      const seen: ReceivedMessage[] = []
      while (!seen.some(({ reconsumeTimes }) => reconsumeTimes > 0)) {
        if (seen.length === 0) await place.send([{ topic, body: 'left' }])
        seen.push(...(await other.receive({ timeoutMs: 500 })))
      }
      expect(bodiesOf(seen)).not.toContain('slow')
      await slow.close()
      const isSlow = ({ body }: ReceivedMessage): boolean => body.toString() === 'slow'
      const released = await waitFor('release', async () => (await other.receive()).find(isSlow))
      expect(released.reconsumeTimes).toBe(0)
    })

    test('orderly push consumers share a queue in order', async ({ expect }) => {
      const topic = await place.topic('steps', 1)
      const consumed: string[] = []
      let failuresLeft = 2
      const options: PushOptions = {
        consumeMode: 'orderly',
        pullCountMax: 5,
        suspendMs: 10,
        onMessage: async (messages) => {
          if (consumed.length === 7 && failuresLeft-- > 0) return 'later'
          consumed.push(...bodiesOf(messages))
          return 'success'
        },
      }
      await using _one = await place.push(topic, options)
      await using _other = await place.push(topic, options)
      await place.send(texts('step', 40).map((body) => ({ topic, body })))
      await waitFor('all steps', async () => consumed.length >= 40)
      expect(consumed).toEqual(texts('step', 40))
    })

    // A second start of RocketMQ's broker takes too long for this suite.
    if (side === 'java') return

    test('consumers go on after a restart', { concurrent: false }, async ({ expect }) => {
      const [topic, pushed] = [await place.topic('restart', 1), await place.topic('pushed', 1)]
      const consumed: string[] = []
      await using _ = await place.push(pushed, {
        onMessage: async (messages) => {
          consumed.push(...bodiesOf(messages))
          return 'success'
        },
      })
      await using consumer = await place.simple(topic)
      await place.send([{ topic, body: 'before' }])
      const before = await receiveCount(consumer, 1)
      const receiving = receiveCount(consumer, 2, { timeoutMs: 1_000 })
      await place.restart()
      await place.send([topic, pushed].map((name) => ({ topic: name, body: 'after' })))
      await consumer.extend(before, 0)
      expect(bodiesOf(await receiving).sort()).toEqual(['after', 'before'])
      await waitFor('pushed message', async () => consumed.length > 0)
      expect(consumed).toEqual(['after'])
    })
  })
})
