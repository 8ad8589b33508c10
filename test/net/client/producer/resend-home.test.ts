/** Goal: a resend prefers the home of its message group, and only a lite topic depends on it. */
import { expect, test } from 'vitest'
import { PropertyName } from '../../../../engine/format/message-const.ts'
import { type ReceivedMessage, silentLogger } from '../../../../net/client/index.ts'
import { withHome } from '../../../../net/client/producer/queue-choice.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { type FakePeer, storedAnswer } from '../../../helpers/fake-cluster.ts'
import { ProducerPlace } from './producer-place.ts'

const SEND = RequestCode.SEND_MESSAGE_V2
const place = new ProducerPlace(['a', 'b'], { logger: silentLogger })

async function prepare(property: string) {
  const { brokers } = place.cluster
  for (const broker of brokers) broker.on(SEND, (request) => storedAnswer(request))
  const queues = brokers.map((broker) => ({ broker, count: 4 }))
  place.cluster.setTopic('T', queues)
  const producer = await place.start()
  const properties: ReadonlyMap<string, string> = new Map([[property, 'ann']])
  const stored = { topic: 'T', body: Buffer.from('body'), properties } as ReceivedMessage
  const resend = async () => (await producer.send({ ...withHome(stored), properties: {} })).queue
  const queue = await resend()
  expect(await resend()).toEqual(queue)
  const home = brokers.find(({ name }) => name === queue.brokerName)!
  home.requests.length = 0
  return { home, resend }
}

function fill(broker: FakePeer): void {
  broker.on(SEND, (request) => createResponse(request, ResponseCode.SERVICE_NOT_AVAILABLE))
}

test.each<[string, (home: FakePeer) => unknown]>([
  ['is full', fill],
  ['is down', (home) => home.stop()],
  ['hangs', (home) => home.on(SEND, () => new Promise(() => undefined))],
])('a message group moves after one attempt when its home %s', async (_, fail) => {
  const { home, resend } = await prepare(PropertyName.SHARDING_KEY)
  await fail(home)
  for (let count = 0; count < 3; count += 1) expect((await resend()).brokerName).not.toBe(home.name)
  expect(home.requestsOf(SEND).length).toBeLessThanOrEqual(1)
})

test('a lite topic stays on a full broker', async () => {
  const { home, resend } = await prepare(PropertyName.LITE_TOPIC)
  fill(home)
  await expect(resend()).rejects.toMatchObject({ responseCode: ResponseCode.SERVICE_NOT_AVAILABLE })
})
