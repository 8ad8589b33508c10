/** Clients with a topic that stores batches as one record (`queue.type=BatchCQ`). */
import { afterEach, expect, test } from 'vitest'
import { decodeMessage } from '../../../../engine/format/stored-message.ts'
import { PushConsumer } from '../../../../net/client/consumer/push-consumer.ts'
import { Producer } from '../../../../net/client/producer/producer.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { createRequest } from '../../../../net/remoting/remoting-command.ts'
import { createBatchTopic } from '../../../helpers/batch-topic.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { until, whenBuilt } from '../../../helpers/until.ts'

const TOPIC = 'Batches'
const closers: (() => Promise<void>)[] = []
afterEach(async () => {
  for (const close of closers.splice(0).toReversed()) await close()
})

async function start(): Promise<RunningStandalone> {
  const running = await RunningStandalone.start()
  closers.push(() => running[Symbol.asyncDispose]())
  await createBatchTopic(running, TOPIC)
  await awaitRoute(running)
  return running
}

/** Waits for the route of the new topic: until then producers use the queues of the template. */
async function awaitRoute({ client, server }: RunningStandalone): Promise<void> {
  const request = createRequest(RequestCode.GET_ROUTEINFO_BY_TOPIC, {
    extFields: new Map([['topic', TOPIC]]),
  })
  await expect
    .poll(async () => (await client.invoke(server.nameServerAddress, request, 10_000)).code)
    .toBe(ResponseCode.SUCCESS)
}

async function produce(running: RunningStandalone, autoBatch = false): Promise<Producer> {
  const nameServers = [running.server.nameServerAddress]
  const producer = await Producer.start({ nameServers, group: 'writers', autoBatch })
  closers.push(() => producer.close())
  return producer
}

test('an unused queue has the minimum -1 as in RocketMQ, which clients take for 0', async () => {
  const running = await start()
  const producer = await produce(running)
  const queue = { topic: TOPIC, queueId: 0 }
  const onWire = async () =>
    (await running.ask(RequestCode.GET_MIN_OFFSET, queue)).extFields.get('offset')
  expect(await onWire()).toBe('-1')
  const { brokerName } = running.server.broker.config
  expect(await producer.minOffset({ ...queue, brokerName })).toBe(0)
  await producer.send({ topic: TOPIC, body: 'first' })
  await whenBuilt(running.server.broker.store)
  expect(await onWire()).toBe('0')
})

type Row = readonly [body: string, queueOffset: number, tags: string | undefined]

/** The messages that a new group gets. Those in `failing` are consumed only at the second try. */
async function consume(running: RunningStandalone, filter: string, failing: string[] = []) {
  const rows: Row[] = []
  const ids = new Map<string, string>()
  const consumer = await PushConsumer.start({
    nameServers: [running.server.nameServerAddress],
    group: `readers-${closers.length}`,
    consumeFrom: 'first',
    subscriptions: { [TOPIC]: filter },
    onMessage: async ([message]) => {
      const body = message!.body.toString()
      if (failing.includes(body)) return 'later'
      rows.push([body, message!.queueOffset, message!.tags])
      ids.set(body, message!.messageId)
      return 'success'
    },
  })
  closers.push(() => consumer.close())
  const inOrder = () => rows.toSorted((left, right) => left[1] - right[1])
  return { rows, ids, inOrder }
}

test('the messages of a batch are delivered one by one, with their own tags and ids', async () => {
  const running = await start()
  const producer = await produce(running)
  const [sent] = await producer.sendBatch([
    { topic: TOPIC, body: 'a', tags: 'x' },
    { topic: TOPIC, body: 'b', tags: 'y' },
  ])
  await producer.send({ topic: TOPIC, body: 'c', tags: 'x' })
  const { rows, ids, inOrder } = await consume(running, '*')
  await until(() => rows.length >= 3)
  expect(inOrder()).toEqual([
    ['a', 0, 'x'],
    ['b', 1, 'y'],
    ['c', 2, 'x'],
  ])
  expect([ids.get('a'), ids.get('b')]).toEqual(sent?.messageIds)
  expect(sent?.offsetMessageIds).toHaveLength(1)
})

test('messages of an automatic batch are filtered by their common tags', async () => {
  const running = await start()
  const producer = await produce(running, true)
  const results = await Promise.all(
    ['a', 'b', 'c', 'd'].map((body, at) =>
      producer.send({ topic: TOPIC, body, tags: at < 2 ? 'x' : 'y', keys: body }),
    ),
  )
  expect(new Set(results.map(({ offsetMessageId }) => offsetMessageId)).size).toBe(2)
  const { rows, inOrder } = await consume(running, 'y')
  await until(() => rows.length >= 2)
  expect(inOrder().map(([body, , tags]) => [body, tags])).toEqual([
    ['c', 'y'],
    ['d', 'y'],
  ])
})

test('a message of a batch that fails is sent to the retry topic alone', async () => {
  const running = await start()
  const producer = await produce(running)
  await producer.sendBatch(['a', 'b', 'c'].map((body) => ({ topic: TOPIC, body })))
  const { rows } = await consume(running, '*', ['b'])
  const { store } = running.server.broker
  // Delay level of the first retry, 10 s.
  await until(() => store.maxQueueOffset('SCHEDULE_TOPIC_XXXX', 2) === 1)
  await whenBuilt(store)
  const { records } = await store.read('SCHEDULE_TOPIC_XXXX', 2, {
    queueOffset: 0,
    messageCountMax: 1,
  })
  expect(decodeMessage(records).body.toString()).toBe('b')
  expect(rows.map(([body]) => body).toSorted()).toEqual(['a', 'c'])
})
