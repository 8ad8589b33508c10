/** Goal: after a topic has lost queues, no send fails for the old route, and none overtakes. */
import { describe, expect, test } from 'vitest'
import { javaHash } from '../../../../engine/format/java-hash.ts'
import { Producer, type ProducerOptions, silentLogger } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { storedAnswer } from '../../../helpers/fake-cluster.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { createTopic } from '../../grpc/broker-setup.ts'
import { ProducerPlace } from './producer-place.ts'

const OPTIONS = { logger: silentLogger, sendTimeoutMs: 30_000 }
const KEYS = Array.from({ length: 16 }, (_, at) => `key-${at}`)
const LOST_KEY = KEYS.find((key) => Math.abs(javaHash(key) % 8) === 7)!
const message = { topic: 'T', body: 'order' }

type Way = (producer: Producer, key: string) => Promise<unknown>

test.each<[string, Way, Partial<ProducerOptions>?]>([
  ['send', (producer) => producer.send(message)],
  ['collected send', (producer, tags) => producer.send({ ...message, tags }), { autoBatch: true }],
  ['send by key', (producer, shardingKey) => producer.send(message, { shardingKey })],
  ['send by selector', (producer) => producer.send(message, { selector: (all) => all.at(-1)! })],
  ['batch', (producer) => producer.sendBatch([message])],
  ['batch by selector', (one) => one.sendBatch([message], { selector: (all) => all.at(-1)! })],
  ['one-way send', (producer) => producer.sendOneway(message)],
  ['one-way send by key', (producer, shardingKey) => producer.sendOneway(message, { shardingKey })],
])('each %s is stored once', async (_, send, options = {}) => {
  await using running = await RunningStandalone.start()
  const resize = (count: number) =>
    createTopic(running, 'NORMAL', { topic: 'T', readQueueNums: count, writeQueueNums: count })
  await resize(8)
  const nameServers = [running.server.nameServerAddress]
  await using producer = await Producer.start({ ...OPTIONS, ...options, nameServers, group: 'g' })
  expect(await producer.fetchQueues('T')).toHaveLength(8)
  await resize(3)
  await Promise.all(KEYS.map((key) => send(producer, key)))
  const { store } = running.server.broker
  const count = () => [0, 1, 2].reduce((sum, id) => sum + store.maxQueueOffset('T', id), 0)
  await expect.poll(count).toBe(KEYS.length)
})

describe.each([29, 1])("with RocketMQ's rejection of code %i", (code) => {
  const place = new ProducerPlace(['a'], OPTIONS)

  /** The broker has two queues left. @param before delays its response to a body */
  async function shrunk(options = {}, before = async (_body: string): Promise<void> => undefined) {
    const broker = place.cluster.brokers[0]!
    const list = (count: number) => place.cluster.setTopic('T', [{ broker, count }])
    const stored: string[] = []
    broker.on(RequestCode.SEND_MESSAGE_V2, async (request) => {
      const [queueId, body] = [Number(request.extFields.get('e')), request.body.toString()]
      await before(body)
      const remark = `request queueId[${queueId}] is illegal, TopicConfig [] Producer: 127.0.0.1:1`
      if (queueId >= 2) return createResponse(request, code, { remark })
      stored.push(body)
      return storedAnswer(request)
    })
    list(8)
    const producer = await place.start(options)
    await producer.fetchQueues('T')
    const send = (body: string) => producer.send({ topic: 'T', body }, { shardingKey: LOST_KEY })
    const isListed = () => expect.poll(() => producer.fetchQueues('T')).toHaveLength(2)
    return { producer, list, stored, send, isListed }
  }

  test('only a send by key needs the name server', async () => {
    const { producer, stored, send } = await shrunk()
    await Promise.all(KEYS.map(() => producer.send(message)))
    await expect(send('keyed')).rejects.toHaveProperty('responseCode', code)
    expect(stored).toHaveLength(KEYS.length)
  })

  test('a send waits for the rejections of earlier ones', async () => {
    const late = Promise.withResolvers<void>()
    const { list, stored, send, isListed } = await shrunk({}, async (body) => {
      if (body === '2') await late.promise
    })
    list(2)
    const sends = [send('1'), send('2')]
    await isListed()
    sends.push(send('3'))
    late.resolve()
    await Promise.all(sends)
    expect(stored.filter((body) => body !== '2')).toEqual(['1', '3'])
    const bodies = place.cluster.brokers[0]!.requestsOf(RequestCode.SEND_MESSAGE_V2)
    expect(bodies.map(({ body }) => body.toString())).toEqual(['1', '2', '1', '2', '3'])
  })

  test('a send that was overtaken is not repeated', async () => {
    const late = Promise.withResolvers<void>()
    const { producer, list, stored, send, isListed } = await shrunk({}, async (body) => {
      if (body === '1') await late.promise
    })
    list(2)
    const first = send('1')
    const queue = { topic: 'T', brokerName: 'a', queueId: 5 }
    await expect(producer.send(message, { queue })).rejects.toHaveProperty('responseCode', code)
    await isListed()
    await send('2')
    late.resolve()
    await expect(first).rejects.toHaveProperty('responseCode', code)
    expect(stored).toEqual(['2'])
  })

  test('without retries, a rejection still renews the route', async () => {
    const { list, send, isListed } = await shrunk({ retryCountMax: 0 })
    list(2)
    await expect(send('1')).rejects.toHaveProperty('responseCode', code)
    await isListed()
  })
})
