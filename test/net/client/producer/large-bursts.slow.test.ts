/** Goal: sends beyond the room of a connection wait for their turn, and keep their order. */
import { beforeEach, expect, test } from 'vitest'
import { silentLogger } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { storedAnswer } from '../../../helpers/fake-cluster.ts'
import { ProducerPlace } from './producer-place.ts'

const COUNT = 200
const body = Buffer.alloc(1_000_000)
const FLAGS = Array.from({ length: COUNT }, (_, flag) => flag)
const place = new ProducerPlace(['a'], {
  logger: silentLogger,
  compressFromBytes: 2 * body.length,
  sendTimeoutMs: 60_000,
  requestTimeoutMs: 60_000,
  retryCountMax: 0,
})
let arrived: number[]

beforeEach(() => {
  const broker = place.cluster.brokers[0]!
  arrived = []
  place.cluster.setTopic('T', [{ broker, count: 1 }])
  broker.on(RequestCode.SEND_MESSAGE_V2, (request) => {
    broker.requests.length = 0
    arrived.push(Number(request.extFields.get('h')))
    return storedAnswer(request)
  })
})

test.each([
  ['send', {}],
  ['send', { shardingKey: 'k' }],
  ['sendOneway', { shardingKey: 'k' }],
] as const)('200 MB by %s with %j', async (method, options) => {
  const producer = await place.start()
  await Promise.all(FLAGS.map((flag) => producer[method]({ topic: 'T', body, flag }, options)))
  await expect.poll(() => arrived).toEqual(FLAGS)
})

test('a send whose time ends before its turn is not stored', async () => {
  const producer = await place.start()
  await producer.send({ topic: 'T', body: 'connects' })
  const earlier = FLAGS.map((flag) => producer.send({ topic: 'T', body, flag }))
  const late = producer.send({ topic: 'T', body, flag: -1 }, { timeoutMs: 1 })
  await expect(late).rejects.toMatchObject({ code: 'CLIENT_TIMEOUT', mayBeStored: false })
  await Promise.all(earlier)
  expect(arrived).not.toContain(-1)
})
