/**
 * Goal: a send takes its place in the order, its share of the limits and its context at the call.
 * Method: a fake broker that records the requests, and responds when the test says so.
 */
import { AsyncLocalStorage, createHook } from 'node:async_hooks'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { beforeEach, expect, test, vi } from 'vitest'
import { type Message, silentLogger } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { type FakePeer, storedAnswer } from '../../../helpers/fake-cluster.ts'
import { ProducerPlace } from './producer-place.ts'

const ILLEGAL = 13
const KEY = { shardingKey: 'k' }
const QUEUE = { queue: { topic: 'T', brokerName: 'broker-a', queueId: 0 } }

const place = new ProducerPlace(['broker-a'], { logger: silentLogger, sendTimeoutMs: 20_000 })
let broker: FakePeer
/** The keys of each request. */
let arrived: string[]
let beforeResponse: (keys: string) => unknown

beforeEach(() => {
  broker = place.cluster.brokers[0]!
  arrived = []
  beforeResponse = () => undefined
  for (const code of [RequestCode.SEND_BATCH_MESSAGE, RequestCode.SEND_MESSAGE_V2]) {
    broker.on(code, async (request) => {
      const keys = /KEYS.([\w ]+)/.exec(request.extFields.get('i')!)![1]!
      arrived.push(keys)
      await beforeResponse(keys)
      return keys === 'bad' ? createResponse(request, ILLEGAL) : storedAnswer(request)
    })
  }
  place.cluster.setTopic('T', [{ broker, count: 1 }])
})

function named(keys: string, bytes = 1): Message {
  return { topic: 'T', keys, body: 'x'.repeat(bytes) }
}

test('every kind of ordered send keeps the place of its call', async () => {
  const producer = await place.start({ autoBatch: true, messageBytesMax: 10_000 })
  await Promise.all([
    producer.send(named('a', 5_000), KEY),
    producer.send({ ...named('b'), tags: 'open' }, QUEUE),
    producer.send({ ...named('c'), tags: 'close' }, QUEUE),
    producer.send({ ...named('d'), tags: 'open' }, QUEUE),
    producer.sendOneway(named('e'), KEY),
    producer.sendBatch([named('f', 6_000), named('g', 6_000)], QUEUE),
    producer.send(named('h'), { selector: ([queue]) => queue!, timeoutMs: 2_900 }),
    producer.send(named('i'), QUEUE),
  ])
  expect(arrived.join('')).toBe('abcdefghi')
})

test.each(['name server', 'broker'])(
  'sends that wait for the %s keep their order',
  async (name) => {
    const peer = name === 'broker' ? broker : place.cluster.nameServer
    const producer = await place.start()
    const port = Number(peer.address.split(':')[1])
    await peer.stop()
    const sends = []
    for (const keys of 'abcde') {
      sends.push(producer.send(named(keys), KEY))
      await sleep(20)
    }
    await peer.listen(port)
    await Promise.all([...sends, producer.send(named('f'), KEY)])
    expect(arrived.join('')).toBe('abcdef')
  },
)

test('a failed ordered send is not repeated, and those behind it continue', async () => {
  const producer = await place.start({ sendsInFlightMax: 1 })
  const ends = await Promise.allSettled(['bad', 'b'].map((keys) => producer.send(named(keys), KEY)))
  expect(ends.map(({ status }) => status)).toEqual(['rejected', 'fulfilled'])
  expect(arrived).toEqual(['bad', 'b'])
})

test('limits count bytes before compression, and a small send passes no large one', async () => {
  const producer = await place.start({ sendBytesInFlightMax: 10_000 })
  const late = Promise.resolve().then(() => producer.send(named('late', 7_000), { timeoutMs: 50 }))
  const failure = late.catch((error: unknown) => arrived.push('timeout') && error)
  beforeResponse = () => failure
  const first = producer.send(named('first', 6_000))
  await nextTurn()
  await Promise.all([first, producer.send(named('small')), producer.send(named('huge', 11_000))])
  expect(await failure).toMatchObject({ code: 'CLIENT_TIMEOUT' })
  expect(arrived.filter((keys) => keys !== 'first')).toEqual(['timeout', 'small', 'huge'])
})

test('a burst has only a few compressors at a time', async () => {
  const producer = await place.start()
  let count = 0
  const hook = createHook({
    init: (_, type) => {
      if (type === 'ZLIB') count += 1
    },
  }).enable()
  const sends = Array.from({ length: 50 }, () => producer.send(named('a', 5_000)))
  await new Promise((resolve) => process.nextTick(resolve))
  hook.disable()
  await Promise.all(sends)
  expect(count).toBe(4)
})

test('hooks and selectors run in the context of their send, and leak none', async () => {
  const storage = new AsyncLocalStorage<string>()
  const seen: string[] = []
  const before = () => storage.enterWith(`${storage.getStore()}+hook`)
  const after = () => void seen.push(storage.getStore()!)
  const producer = await place.start({
    sendsInFlightMax: 1,
    sendHooks: [{ name: 'h', before, after }],
  })
  const selector = () => {
    after()
    return QUEUE.queue
  }
  const send = async (keys: string) => {
    await producer.send(named(keys), { selector })
    return storage.getStore()
  }
  const stores = await Promise.all(['a', 'b'].map((keys) => storage.run(keys, send, keys)))
  storage.disable()
  expect(seen).toEqual(['a', 'a+hook', 'b', 'b+hook'])
  expect(stores).toEqual(['a', 'b'])
})

test('a failure is logged only if nobody handles it', async () => {
  const errors: string[] = []
  const producer = await place.start({
    logger: { ...silentLogger, error: (line) => errors.push(line) },
  })
  const awaited = async () => (await producer.send(named('bad'))).status
  const returned = async () => producer.send(named('bad'), { ...KEY, ...QUEUE })
  await Promise.allSettled([awaited(), returned(), producer.send(named('bad'))])
  await nextTurn()
  expect(errors).toEqual([])
  void producer.send(named('bad'))
  await producer.close()
  expect(errors).toEqual([expect.stringMatching(/unhandled failure.*code 13/)])
})

test('a send finds a broker that registers during its look-up', async () => {
  const { nameServer } = place.cluster
  place.cluster.forgetTopics()
  const usual = nameServer.handlerOf(RequestCode.GET_BROKER_CLUSTER_INFO)
  nameServer.on(RequestCode.GET_BROKER_CLUSTER_INFO, (request, connection) => {
    place.cluster.setTopic('T', [{ broker, count: 1 }])
    return usual?.(request, connection) ?? createResponse(request, 1)
  })
  const producer = await place.start()
  expect((await producer.send(named('a'))).status).toBe('SEND_OK')
})

test('a response that arrives during a stall of the event loop is no timeout', async () => {
  const producer = await place.start()
  await producer.send(named('a'))
  const stall = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 250)
  beforeResponse = () => void setImmediate(stall)
  expect((await producer.send(named('b'), { timeoutMs: 200 })).status).toBe('SEND_OK')
})

test('waiting behind a compression does not count against the time limit', async () => {
  const producer = await place.start({ sendsInFlightMax: 1 })
  await producer.send(named('a'))
  const sends = [producer.send(named('b', 5_000)), producer.send(named('c'))]
  const now = performance.now.bind(performance)
  // The compression has begun after a microtask, and ends in a later turn.
  await Promise.resolve()
  using _ = vi.spyOn(performance, 'now').mockImplementation(() => now() + 21_000)
  await Promise.all(sends)
  expect(arrived.join('')).toBe('abc')
})

test('ordered sends to a topic that does not exist yet follow its master', async () => {
  place.cluster.setTopic('TBW102', [{ broker, count: 1 }])
  const producer = await place.start()
  await producer.fetchQueues('New')
  await broker.stop()
  await broker.listen(0)
  place.cluster.setTopic('TBW102', [{ broker, count: 1 }])
  await producer.send({ ...named('a'), topic: 'New' }, KEY)
  expect(arrived).toEqual(['a'])
})
