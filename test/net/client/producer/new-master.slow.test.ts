/**
 * Goal: when another broker of a group becomes the master, sends that wait reach it, whatever the
 * old master does, and the ordinary interval of route refreshes plays no part.
 * Method: fake brokers of one name, and a fake name server that shows them as a test says.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { beforeEach, describe, expect, test } from 'vitest'
import type { MessageQueue } from '../../../../net/client/message/message-queue.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { clockOfFile } from '../../../helpers/clock-of-file.ts'
import { type FakePeer, storedAnswer } from '../../../helpers/fake-cluster.ts'
import { ProducerPlace } from './producer-place.ts'

const QUIET = { warn: () => undefined, error: () => undefined, info: () => undefined }
const clock = clockOfFile()
/** Routes are not refreshed at their interval within a test, and no send runs out of time. */
const place = new ProducerPlace(['broker-a', 'broker-a'], {
  routeIntervalMs: 3_600_000,
  heartbeatIntervalMs: 3_600_000,
  sendTimeoutMs: 20_000,
  logger: QUIET,
})
let first: FakePeer
let second: FakePeer

beforeEach(() => {
  ;[first, second] = place.cluster.brokers as [FakePeer, FakePeer]
  for (const broker of [first, second]) {
    broker.on(RequestCode.SEND_MESSAGE_V2, (request) => storedAnswer(request))
  }
  show({ 0: first, 1: second })
})

/** Lets the name server show these members of the group. */
function show(members: Readonly<Record<number, FakePeer>>): void {
  place.cluster.setTopic('T', [{ broker: first, count: 2, members }])
}

const bodiesAt = (broker: FakePeer): string[] =>
  broker.requestsOf(RequestCode.SEND_MESSAGE_V2).map(({ body }) => body.toString())
const routesAsked = (): number =>
  place.cluster.nameServer.requestsOf(RequestCode.GET_ROUTEINFO_BY_TOPIC).length

/** Resolves when the client has asked for the route a few times more. */
async function untilAsked(): Promise<void> {
  const before = routesAsked()
  await clock.hurry(expect.poll(routesAsked).toBeGreaterThan(before + 2), 500)
}

describe.each([
  ['by round robin', {}],
  ['with a sharding key', { shardingKey: 'k' }],
])('a send %s', (_, way) => {
  test('of a new producer waits while the group has only slaves', async () => {
    show({ 1: second })
    const producer = await place.start()
    const sending = producer.send({ topic: 'T', body: 'x' }, way)
    await untilAsked()
    show({ 0: second })
    expect((await sending).status).toBe('SEND_OK')
    expect(bodiesAt(second)).toEqual(['x'])
  })

  test('goes to the new master when the old one is killed', async () => {
    const producer = await place.start()
    await producer.send({ topic: 'T', body: 'before' }, way)
    await first.stop()
    // The client knows of the loss. The dead master stays in the route for a while.
    await untilAsked()
    const sending = producer.send({ topic: 'T', body: 'x' }, way)
    await untilAsked()
    show({ 1: second })
    await untilAsked()
    show({ 0: second })
    expect((await sending).status).toBe('SEND_OK')
    expect(bodiesAt(second)).toEqual(['x'])
    await first.listen()
  })
})

describe('a send to a given queue, when the only known route is gone,', () => {
  const queueOf = (topic: string): MessageQueue => ({ topic, brokerName: 'broker-a', queueId: 0 })
  const showOther = () => {
    place.cluster.setTopic('U', [{ broker: first, count: 1, members: { 0: second } }])
  }

  test('finds the new master by its own topic', async () => {
    const producer = await place.start()
    await producer.send({ topic: 'T', body: 'before' }, { queue: queueOf('T') })
    place.cluster.removeTopic('T')
    await first.stop()
    await untilAsked()
    showOther()
    await producer.send({ topic: 'U', body: 'x' }, { queue: queueOf('U') })
    expect(bodiesAt(second)).toEqual(['x'])
    await first.listen()
  })

  test('succeeds at once after that route was forgotten', async () => {
    const producer = await place.start({ routeIntervalMs: 20, retryCountMax: 0 })
    await producer.send({ topic: 'T', body: 'before' }, { queue: queueOf('T') })
    place.cluster.removeTopic('T')
    // Refreshes end when the route is forgotten.
    for (let before = -1; before !== routesAsked(); await sleep(100)) before = routesAsked()
    showOther()
    await producer.send({ topic: 'U', body: 'x' }, { queue: queueOf('U') })
    expect([...bodiesAt(first), ...bodiesAt(second)]).toEqual(['before', 'x'])
  })
})

test('sends that a hanging master does not answer are sent again to the new one', async () => {
  const producer = await place.start()
  await producer.send({ topic: 'T', body: 'before' })
  first.on(RequestCode.SEND_MESSAGE_V2, () => Promise.withResolvers<RemotingCommand>().promise)
  const sends = ['1', '2', '3'].map((body) => producer.send({ topic: 'T', body }))
  const ordered = producer.send({ topic: 'T', body: '4' }, { shardingKey: 'k' })
  const failure = ordered.catch((error: unknown) => error)
  await untilAsked()
  expect(first.connections.size).toBe(1)
  show({ 0: second })
  await Promise.all(sends)
  expect(bodiesAt(second).toSorted()).toEqual(['1', '2', '3'])
  // Sent again, it could come after later ones.
  expect(await failure).toMatchObject({ code: 'CLIENT_BROKER_UNREACHABLE' })
})

test('a master that becomes a slave still answers its sends', async () => {
  const answer = Promise.withResolvers<void>()
  first.on(RequestCode.SEND_MESSAGE_V2, async (request) => {
    if (request.body.toString() !== 'stored') {
      return createResponse(request, 2, { remark: '[REJECTREQUEST]this broker is a slave' })
    }
    await answer.promise
    return storedAnswer(request)
  })
  const producer = await place.start()
  await producer.fetchQueues('T')
  const sending = producer.send({ topic: 'T', body: 'stored' })
  show({ 0: second, 1: first })
  await producer.send({ topic: 'T', body: 'refused' })
  answer.resolve()
  await sending
  expect(bodiesAt(second)).toEqual(['refused'])
})

test('a former master that hangs loses its sends to the new one', async () => {
  first.on(RequestCode.SEND_MESSAGE_V2, () => Promise.withResolvers<RemotingCommand>().promise)
  const producer = await place.start()
  const sending = producer.send({ topic: 'T', body: 'x' })
  await untilAsked()
  show({ 0: second, 1: first })
  await sending
  expect(bodiesAt(second)).toEqual(['x'])
})

test.each([
  [14, 'the message store was shut down'],
  [2, '[REJECTREQUEST]this broker is a slave'],
  [1, 'in-sync replicas not enough'],
])('a send outlasts refusals with code %i for lack of a master', async (code, remark) => {
  let refusedCount = 0
  first.on(RequestCode.SEND_MESSAGE_V2, (request) => {
    refusedCount += 1
    return createResponse(request, code, { remark })
  })
  const producer = await place.start()
  const sending = producer.send({ topic: 'T', body: 'x' })
  await clock.hurry(expect.poll(() => refusedCount).toBeGreaterThan(4), 800)
  show({ 0: second, 1: first })
  expect((await sending).status).toBe('SEND_OK')
  expect(bodiesAt(second)).toEqual(['x'])
})

test('with a fixed list of queues, a key waits for the master of its own', async () => {
  await place.cluster.addBroker('broker-b')
  const other = place.cluster.brokers[2]!
  other.on(RequestCode.SEND_MESSAGE_V2, (request) => storedAnswer(request))
  const ofOther = { broker: other, count: 1 }
  place.cluster.setOrder('T', 'broker-a:1;broker-b:1')
  place.cluster.setTopic('T', [{ broker: first, count: 1 }, ofOther])
  const producer = await place.start()
  const selector = (queues: readonly MessageQueue[]): MessageQueue => queues[0]!
  const { queue } = await producer.send({ topic: 'T', body: 'before' }, { selector })
  expect(queue.brokerName).toBe('broker-a')
  await first.stop()
  place.cluster.setTopic('T', [ofOther])
  await untilAsked()
  const sending = producer.send({ topic: 'T', body: 'x' }, { selector })
  await untilAsked()
  place.cluster.setTopic('T', [{ broker: first, count: 1, members: { 0: second } }, ofOther])
  expect((await sending).queue).toEqual(queue)
  expect(bodiesAt(second)).toEqual(['x'])
  await first.listen()
})

test('many sends that wait for a master share the requests for routes', async () => {
  const producer = await place.start()
  await producer.send({ topic: 'T', body: 'before' })
  await first.stop()
  show({ 1: second })
  const before = routesAsked()
  const sends = Array.from({ length: 500 }, () => producer.send({ topic: 'T', body: 'x' }))
  await untilAsked()
  await untilAsked()
  show({ 0: second })
  await Promise.all(sends)
  expect(bodiesAt(second)).toHaveLength(500)
  expect(routesAsked() - before).toBeLessThan(50)
  await first.listen()
})
