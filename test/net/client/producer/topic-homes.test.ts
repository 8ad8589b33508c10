/** Goal: an occasional send gets current homes, but nothing keeps waiting for slow brokers. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { setTimeout } from '../../../../engine/base/real-timers.ts'
import { silentLogger } from '../../../../net/client/index.ts'
import { ClientInstance } from '../../../../net/client/instance/client-instance.ts'
import { TopicHomes } from '../../../../net/client/producer/topic-homes.ts'
import { encodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { GroupHomes } from '../../../../net/protocol/topic-layout.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { storedAnswer } from '../../../helpers/fake-cluster.ts'
import { until } from '../../../helpers/until.ts'
import { ProducerPlace } from './producer-place.ts'

const place = new ProducerPlace(['a', 'b'], { logger: silentLogger })
const homesOnA = (writeQueueCount: number) =>
  encodeBody(GroupHomes, { lacksLiteTopics: undefined, brokers: [{ name: 'a', writeQueueCount }] })

test('only the first send waits for slow brokers', async () => {
  let tookMs = 250
  let writeQueueCount = 0
  // Each response has one more queue.
  const askServer = async () => {
    await new Promise((resolve) => setTimeout(resolve, tookMs))
    return { code: 0, body: homesOnA(++writeQueueCount) }
  }
  const routes = {
    brokersOf: () => [{ brokerId: 0, address: '127.0.0.1:1' }],
    knownWriteRoute: () => undefined,
  }
  const homes = new TopicHomes({ routes, askServer } as unknown as ClientInstance)
  const find = () => homes.find('T').then(() => homes.of('T', 'groups', []))

  expect(homes.areKnown('T', 'groups', [])).toBe(false)
  expect(await find()).toHaveLength(1)
  expect(await find()).toHaveLength(1)
  await homes.renew('T')
  tookMs = 0
  expect(await find()).toHaveLength(3)
})

test('a send that names its queue stays behind one that waits for the homes', async () => {
  const a = place.cluster.brokers[0]!
  const told = Promise.withResolvers<void>()
  a.on(RequestCode.SEND_MESSAGE_V2, (request) => storedAnswer(request))
  a.on(RequestCode.GET_GROUP_HOMES, async (request) => {
    await told.promise
    return createResponse(request, 0, { body: homesOnA(1) })
  })
  place.cluster.setTopic('T', [{ broker: a, count: 1 }])
  const producer = await place.start()
  const { queue } = await producer.send({ topic: 'T', body: 'unordered' })
  const sent = Promise.all([
    producer.send({ topic: 'T', body: 'by key' }, { shardingKey: 'k' }),
    producer.send({ topic: 'T', body: 'by queue' }, { queue }),
  ])
  await until(() => a.requestsOf(RequestCode.GET_GROUP_HOMES).length > 0)
  told.resolve()
  await sent
  const bodies = a.requestsOf(RequestCode.SEND_MESSAGE_V2).map(({ body }) => String(body))
  expect(bodies).toEqual(['unordered', 'by key', 'by queue'])
})

test('a close does not wait for a hanging broker that was only asked', async () => {
  const [a, b] = [place.cluster.brokers[0]!, place.cluster.brokers[1]!]
  const asks = vi.spyOn(ClientInstance.prototype, 'askServer')
  onTestFinished(() => asks.mockRestore())
  a.on(RequestCode.SEND_MESSAGE_V2, (request) => storedAnswer(request))
  a.on(RequestCode.GET_GROUP_HOMES, (request) => createResponse(request, 0, { body: homesOnA(4) }))
  b.on(RequestCode.GET_GROUP_HOMES, () => new Promise(() => undefined))
  place.cluster.setTopic(
    'T',
    [a, b].map((broker) => ({ broker, count: 4 })),
  )
  const producer = await place.start()
  await producer.send({ topic: 'T', liteTopic: 'chat', body: 'hello' })
  await until(() => b.requestsOf(RequestCode.GET_GROUP_HOMES).length > 0)
  await producer.close()

  expect(b.requests.map(({ code }) => code)).toEqual([RequestCode.GET_GROUP_HOMES])
  const ofB = asks.mock.calls.findIndex(([, address]) => address === b.address)
  await expect(asks.mock.results[ofB]!.value).rejects.not.toMatchObject({ code: 'CLIENT_TIMEOUT' })
})
