/**
 * Goal: a simple consumer makes the right requests when brokers are many, old, lost or silent.
 * Method: two fake brokers that hand out given records.
 */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { COMPRESSED_FLAG } from '../../../../engine/format/sys-flag.ts'
import {
  SimpleConsumer,
  type SimpleConsumerOptions,
  silentLogger,
} from '../../../../net/client/index.ts'
import { encodeHeaderFields } from '../../../../net/protocol/header-table.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { BatchAckRequestBody, decodeAckBits } from '../../../../net/protocol/pop/batch-ack.ts'
import { encodeOffsetInfo } from '../../../../net/protocol/pop/offset-info.ts'
import { PopMessageResponseHeader } from '../../../../net/protocol/pop/pop-headers.ts'
import { retryKindOf } from '../../../../net/protocol/pop/retry-topics.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { createResponse, type RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { FakeCluster, type FakePeer } from '../../../helpers/fake-cluster.ts'
import { type FakeMessage, FakeMessageBroker } from '../../../helpers/fake-message-broker.ts'
import { bodiesOf, receiveCount } from '../../../helpers/popping.ts'

const { ACK_MESSAGE, BATCH_ACK_MESSAGE, CHANGE_MESSAGE_INVISIBLETIME, NOTIFICATION, POP_MESSAGE } =
  RequestCode
const HOUR_MS = 3_600_000
const POP_TIME_MS = 1_700_000_000_000

/** Responds to each pop with the next batch that a test has offered. */
class PopPeer {
  readonly peer: FakePeer
  readonly #records: FakeMessageBroker
  readonly #batches: { readonly topic: string; readonly queueOffsets: number[] }[] = []
  #count = 0
  #offered = Promise.withResolvers<void>()

  constructor(peer: FakePeer) {
    this.peer = peer
    this.#records = new FakeMessageBroker(peer)
    peer.on(POP_MESSAGE, (request) => this.#pop(request))
    peer.on(ACK_MESSAGE, (request) => createResponse(request, 0))
    peer.on(BATCH_ACK_MESSAGE, (request) => createResponse(request, 0))
    peer.on(NOTIFICATION, async (request) => {
      if (this.#batches.length === 0) await this.#offered.promise
      return createResponse(request, 0, { extFields: new Map([['hasMsg', 'true']]) })
    })
  }

  /** A test offers the messages of one stored topic only. */
  offer(messages: readonly (string | FakeMessage)[], topic = 'T'): void {
    for (const body of messages) {
      this.#records.append(topic, 0, typeof body === 'string' ? { body } : body)
    }
    this.#batches.push({ topic, queueOffsets: messages.map(() => this.#count++) })
    this.#offered.resolve()
    this.#offered = Promise.withResolvers()
  }

  fieldsOf(code: number, name: string): (string | undefined)[] {
    return this.peer.requestsOf(code).map(({ extFields }) => extFields.get(name))
  }

  #pop(request: RemotingCommand): RemotingCommand {
    const batch = this.#batches.shift()
    if (batch === undefined) return createResponse(request, ResponseCode.POLLING_TIMEOUT)
    const { queueOffsets, topic } = batch
    const queue = { retryKind: retryKindOf(topic), queueId: 0, startOffset: queueOffsets[0]! }
    const extFields = encodeHeaderFields(PopMessageResponseHeader, {
      ...encodeOffsetInfo([{ ...queue, queueOffsets }]),
      popTime: POP_TIME_MS,
      invisibleTime: HOUR_MS,
      reviveQid: 3,
      restNum: 0,
    })
    const records = queueOffsets.map((offset) => this.#records.recordOf(topic, 0, offset))
    return createResponse(request, 0, { extFields, body: Buffer.concat(records) })
  }
}

let cluster: FakeCluster
let a: PopPeer
let b: PopPeer

beforeEach(async () => {
  cluster = await FakeCluster.start('a', 'b')
  a = new PopPeer(cluster.brokers[0]!)
  b = new PopPeer(cluster.brokers[1]!)
  const queues = cluster.brokers.map((broker) => ({ broker, count: 1 }))
  cluster.setTopic('T', queues)
})
afterEach(() => cluster[Symbol.asyncDispose]())

function start(options: Partial<SimpleConsumerOptions> = {}): Promise<SimpleConsumer> {
  const common = { nameServers: [cluster.nameServer.address], logger: silentLogger }
  const patient = { requestTimeoutMs: 20_000, subscriptions: { T: '*' } }
  return SimpleConsumer.start({ ...common, ...patient, group: 'g', ...options })
}

test('a receive waits at all brokers, and leaves no pop behind', async () => {
  await using consumer = await start()
  const receiving = consumer.receive({ timeoutMs: HOUR_MS })
  await expect
    .poll(() => [a, b].map((one) => one.fieldsOf(NOTIFICATION, 'topic')))
    .toEqual([['T'], ['T']])
  b.offer(['late'])
  expect(bodiesOf(await receiving)).toEqual(['late'])
  const pollTimes = [a, b].flatMap((one) => one.fieldsOf(POP_MESSAGE, 'pollTime'))
  expect(pollTimes).toEqual(['0', '0', '0'])
})

test('brokers take turns', async () => {
  for (const body of ['a1', 'a2']) a.offer([body])
  for (const body of ['b1', 'b2']) b.offer([body])
  await using consumer = await start()
  expect(bodiesOf(await receiveCount(consumer, 4))).toEqual(['a1', 'b1', 'a2', 'b2'])
})

test('a broker that rejects the consumer or is lost does not stop the other', async () => {
  a.peer.on(POP_MESSAGE, (request) => createResponse(request, ResponseCode.NO_PERMISSION))
  await using consumer = await start()
  expect(await consumer.receive({ timeoutMs: 0 })).toEqual([])
  await a.peer.stop()
  b.offer(['one'])
  expect(bodiesOf(await receiveCount(consumer, 1))).toEqual(['one'])
  b.peer.on(POP_MESSAGE, (request) => createResponse(request, ResponseCode.SERVICE_NOT_AVAILABLE))
  expect(await consumer.receive({ timeoutMs: 0 })).toEqual([])
})

test('a close ends a receive', async () => {
  const consumer = await start()
  const receiving = consumer.receive({ timeoutMs: HOUR_MS })
  await consumer.close()
  expect(await receiving).toEqual([])
  await expect(consumer.receive()).rejects.toMatchObject({ code: 'CLIENT_CLOSED' })
})

test('acknowledgements of one tick share a request, which a close waits for', async () => {
  a.offer(['0', '1', '2'])
  a.offer(['3', '4'])
  const consumer = await start()
  const [first, , ...rest] = await receiveCount(consumer, 5)
  await Promise.all([consumer.ack(first!), consumer.ack(rest), consumer.close()])
  const [request, ...others] = a.peer.requestsOf(BATCH_ACK_MESSAGE)
  const { acks } = decodeBody(BatchAckRequestBody, request!.body)
  expect(acks.map((ack) => [...decodeAckBits(ack.so, ack.b)])).toEqual([
    [0, 2],
    [3, 4],
  ])
  expect(acks[0]).toMatchObject({ c: 'g', t: 'T', r: '0', q: 0, rq: 3, pt: POP_TIME_MS })
  expect([...others, ...a.peer.requestsOf(ACK_MESSAGE)]).toEqual([])
})

test('a broker without batches gets single acknowledgements', async () => {
  const { REQUEST_CODE_NOT_SUPPORTED } = ResponseCode
  a.peer.on(BATCH_ACK_MESSAGE, (request) => createResponse(request, REQUEST_CODE_NOT_SUPPORTED))
  a.offer(['0', '1', '2', '3'])
  await using consumer = await start()
  const messages = await receiveCount(consumer, 4)
  await consumer.ack(messages.slice(0, 2))
  await consumer.ack(messages.slice(2))
  expect(a.fieldsOf(ACK_MESSAGE, 'offset')).toEqual(['0', '1', '2', '3'])
  expect(a.peer.requestsOf(BATCH_ACK_MESSAGE)).toHaveLength(1)
})

test('an acknowledgement waits for an extension, and uses its handle', async () => {
  const extFields = new Map(
    Object.entries({ popTime: '77', invisibleTime: '9000', reviveQid: '5' }),
  )
  a.peer.on(CHANGE_MESSAGE_INVISIBLETIME, (request) => createResponse(request, 0, { extFields }))
  a.offer(['0', '1'])
  await using consumer = await start()
  const [, message] = await receiveCount(consumer, 2)
  await Promise.all([consumer.extend(message!, HOUR_MS), consumer.ack(message!)])
  expect(a.fieldsOf(ACK_MESSAGE, 'extraInfo')).toEqual(['1 77 9000 5 0 a 0 1'])
  const expired = { code: 'CLIENT_RECEIPT_EXPIRED' }
  await expect(consumer.extend(message!, 0)).rejects.toMatchObject(expired)
  expect(a.peer.requestsOf(CHANGE_MESSAGE_INVISIBLETIME)).toHaveLength(1)
})

test('a delivery that the broker has ended is expired', async () => {
  const { NO_MESSAGE } = ResponseCode
  a.peer.on(CHANGE_MESSAGE_INVISIBLETIME, (request) => createResponse(request, NO_MESSAGE))
  a.offer(['one'])
  await using consumer = await start()
  const messages = await receiveCount(consumer, 1)
  const expired = { code: 'CLIENT_RECEIPT_EXPIRED' }
  await expect(consumer.extend(messages, HOUR_MS)).rejects.toMatchObject(expired)
  await expect(consumer.ack(messages)).rejects.toMatchObject(expired)
})

test.each(['%RETRY%g_T', '%RETRY%g+T'])('a record of %s is a retry of the topic', async (topic) => {
  a.offer(['again'], topic)
  await using consumer = await start()
  const [message] = await receiveCount(consumer, 1)
  expect(message).toMatchObject({ topic: 'T', queue: { topic } })
  await consumer.ack(message!)
  expect(a.fieldsOf(ACK_MESSAGE, 'topic')).toEqual([topic])
})

test('a handle that was stored with a message does not count', async () => {
  a.offer([{ body: 'resent', properties: { POP_CK: '5 66 1000 0 1 a 0 5' } }])
  await using consumer = await start()
  await consumer.ack(await receiveCount(consumer, 1))
  expect(a.fieldsOf(ACK_MESSAGE, 'extraInfo')).toEqual([`0 ${POP_TIME_MS} ${HOUR_MS} 3 0 a 0 0`])
})

test('only an orderly pop whose response is lost is repeated with its attempt id', async () => {
  const respond = a.peer.handlerOf(POP_MESSAGE)!
  a.peer.on(POP_MESSAGE, (_request, connection) => {
    a.peer.on(POP_MESSAGE, respond)
    void connection.destroy(new Error('lost'))
    return undefined
  })
  for (const body of ['0', '1']) a.offer([body])
  await using consumer = await start({ consumeMode: 'orderly' })
  await receiveCount(consumer, 2)
  const [lost, repeated, next] = a.fieldsOf(POP_MESSAGE, 'attemptId')
  expect(repeated).toBe(lost)
  expect(next).not.toBe(lost)
})

test.each([
  ['concurrently', ['before', 'after']],
  ['orderly', ['before']],
] as const)('receiving %s leaves out an unreadable body', async (consumeMode, expected) => {
  a.offer(['before', { body: 'not zlib', sysFlag: COMPRESSED_FLAG }, 'after'])
  await using consumer = await start({ consumeMode })
  expect(bodiesOf(await consumer.receive({ timeoutMs: HOUR_MS }))).toEqual(expected)
})

test('bad arguments are rejected', async () => {
  const invalid = { code: 'CLIENT_OPTION_INVALID' }
  a.offer(['one'])
  await using consumer = await start()
  const [message] = await receiveCount(consumer, 1)
  for (const options of [{ countMax: 33 }, { invisibleMs: 999 }, { timeoutMs: Number.NaN }]) {
    await expect(consumer.receive(options)).rejects.toMatchObject(invalid)
  }
  await expect(consumer.ack({ ...message! })).rejects.toMatchObject(invalid)
  await expect(consumer.ack(undefined as never)).rejects.toMatchObject(invalid)
  await expect(consumer.extend(message!, -1)).rejects.toMatchObject(invalid)
  const unsupported = [{ consumeFrom: new Date() }, { messageModel: 'broadcasting' }]
  for (const options of [...unsupported, { consumeMode: 'fifo' }, { invisibleMs: 0 }]) {
    await expect(start(options as never)).rejects.toMatchObject(invalid)
  }
})

test('subscribe waits for a pop with the earlier filter', async () => {
  cluster.setTopic('T', [{ broker: a.peer, count: 1 }])
  const held = Promise.withResolvers<void>()
  a.peer.on(POP_MESSAGE, async (request) => {
    await held.promise
    return createResponse(request, ResponseCode.POLLING_TIMEOUT)
  })
  await using consumer = await start({ subscriptions: { T: 'paid' } })
  const receiving = consumer.receive({ timeoutMs: 0 })
  await expect.poll(() => a.fieldsOf(POP_MESSAGE, 'exp')).toEqual(['paid'])
  await consumer.subscribe('T', 'paid')
  const widening = consumer.subscribe('T', '*').then(() => 'resolved')
  for (const topic of ['U', 'V']) await consumer.subscribe(topic)
  const state = await Promise.race([widening, Promise.resolve('waiting')])
  held.resolve()
  await Promise.all([widening, receiving])
  expect(state).toBe('waiting')
})

test('a close releases the messages that its waiting pop gets', async () => {
  cluster.setTopic('T', [{ broker: a.peer, count: 1 }])
  const [usual, left] = [a.peer.handlerOf(POP_MESSAGE)!, Promise.withResolvers<void>()]
  a.peer.on(POP_MESSAGE, (...call) => left.promise.then(() => usual(...call)))
  a.peer.on(RequestCode.UNREGISTER_CLIENT, (request) => {
    left.resolve()
    return createResponse(request, 0)
  })
  a.peer.on(CHANGE_MESSAGE_INVISIBLETIME, (request) => createResponse(request, 0))
  a.offer(['late'])
  const consumer = await start()
  const receiving = consumer.receive({ timeoutMs: HOUR_MS })
  await consumer.close()
  expect(await receiving).toEqual([])
  await expect.poll(() => a.fieldsOf(CHANGE_MESSAGE_INVISIBLETIME, 'invisibleTime')).toEqual(['0'])
})
