/** Goal: a rejected send is repeated exactly where that can help and keeps the order. */
import { beforeEach, expect, test } from 'vitest'
import { silentLogger } from '../../../../net/client/index.ts'
import { RATE_LIMITED } from '../../../../net/protocol/rate-limit.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { storedAnswer } from '../../../helpers/fake-cluster.ts'
import { ProducerPlace } from './producer-place.ts'

const QUEUE = { topic: 'T', brokerName: 'a', queueId: 0 }
const REJECTED = { topic: 'T', body: 'rejected' }
const place = new ProducerPlace(['a', 'b'], { logger: silentLogger, sendTimeoutMs: 30_000 })

beforeEach(() => {
  const queues = place.cluster.brokers.map((broker) => ({ broker, count: 2 }))
  for (const topic of ['T', 'U']) place.cluster.setTopic(topic, queues)
})

/** Has the brokers reject the first `count` attempts with {@link REJECTED}. */
function reject(count: number, code: number, remark: string): void {
  let leftCount = count
  for (const broker of place.cluster.brokers) {
    broker.on(RequestCode.SEND_MESSAGE_V2, (request) => {
      const isRejected = request.body.toString() === REJECTED.body && leftCount-- > 0
      return isRejected ? createResponse(request, code, { remark }) : storedAnswer(request)
    })
  }
}

test.each([
  [{ topic: 'U' }, 'fulfilled'],
  [{ brokerName: 'b' }, 'fulfilled'],
  [{ queueId: 1 }, 'fulfilled'],
  [{}, 'rejected'],
])('before a send that differs in %o, a rate-limited ordered send is %s', async (change, end) => {
  reject(1, ResponseCode.SYSTEM_BUSY, RATE_LIMITED)
  const producer = await place.start()
  const queue = { ...QUEUE, ...change }
  const ends = await Promise.allSettled([
    producer.send(REJECTED, { queue: QUEUE }),
    producer.send({ topic: queue.topic, body: 'later' }, { queue }),
  ])
  expect(ends.map(({ status }) => status)).toEqual([end, 'fulfilled'])
})

test.each([
  ['user ann may not send to Topic:T', 2],
  ['topic T has no write permission', 3],
])('after "%s", two brokers get %i attempts', async (remark, length) => {
  reject(3, ResponseCode.NO_PERMISSION, remark)
  const sent = (await place.start()).send(REJECTED)
  await expect(sent).rejects.toHaveProperty('brokersTried.length', length)
  await expect(sent).rejects.toHaveProperty('responseCode', ResponseCode.NO_PERMISSION)
})

test('stats count messages, retries and durations', async () => {
  reject(4, ResponseCode.SYSTEM_ERROR, 'broken')
  const producer = await place.start()
  await expect(producer.send(REJECTED)).rejects.toThrow('failed 3 times')
  await producer.send(REJECTED)
  const { latency, ...counts } = producer.stats()
  expect(counts).toEqual({ sentCount: 1, failedCount: 1, retryCount: 3 })
  expect(latency.buckets.at(-1)).toEqual({ maxMs: Infinity, count: 2 })
  // The third attempt follows a pause.
  expect(latency.buckets[0]!.count).toBeLessThan(2)
  expect(latency.sumMs).toBeGreaterThan(1)
})

test.each([
  [ResponseCode.MESSAGE_ILLEGAL, 'too long', false],
  [ResponseCode.SYSTEM_BUSY, 'busy', false],
  [ResponseCode.SERVICE_NOT_AVAILABLE, 'the disk is full (STORE_SPACE_SHORT)', false],
  [ResponseCode.SERVICE_NOT_AVAILABLE, 'another broker is the master now', true],
])('after code %i, "%s", mayBeStored is %s', async (code, remark, mayBeStored) => {
  reject(1, code, remark)
  const producer = await place.start({ retryCountMax: 0 })
  await expect(producer.send(REJECTED)).rejects.toMatchObject({ responseCode: code, mayBeStored })
})

test('a lost response leaves the outcome open, whatever later attempts get', async () => {
  let count = 0
  for (const broker of place.cluster.brokers) {
    broker.on(RequestCode.SEND_MESSAGE_V2, (request, connection) => {
      if (count++ > 0) return createResponse(request, ResponseCode.MESSAGE_ILLEGAL)
      void connection.destroy(new Error('cut'))
      return undefined
    })
  }
  await expect((await place.start()).send(REJECTED)).rejects.toMatchObject({
    responseCode: ResponseCode.MESSAGE_ILLEGAL,
    mayBeStored: true,
    message: expect.stringMatching(/; the message may be stored all the same$/),
  })
})

test('a send that reaches no broker is certainly not stored', async () => {
  const producer = await place.start({ retryCountMax: 0 })
  await producer.fetchQueues('T')
  for (const broker of place.cluster.brokers) await broker.stop()
  await expect(producer.send(REJECTED)).rejects.toMatchObject({ mayBeStored: false })
})
