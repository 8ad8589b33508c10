/**
 * Goal: consumers share the event loop, their slots and their memory fairly, stop at a pause, and
 * tell the application what happens to its calls, queues and connections.
 * Method: a fake broker, and listeners that wait for the test.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { deflateSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { COMPRESSED_FLAG } from '../../../../engine/format/sys-flag.ts'
import { LitePullConsumer, silentLogger } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { until } from '../../../helpers/until.ts'
import { GROUP, PushPlace, RETRY } from './push-place.ts'

const MODES = ['concurrently', 'orderly'] as const
const place = new PushPlace()

const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`)
const work = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)

test.each([...MODES, 'lite'] as const)('a backlog lets the event loop turn: %s', async (mode) => {
  place.append(...numbers(60))
  let [count, inTurn, most] = [0, 0, 0]
  const onMessage = async () => {
    if (inTurn === 0)
      setTimeout(() => {
        inTurn = 0
      })
    work(2)
    count += 1
    inTurn += 1
    most = Math.max(most, inTurn)
    return 'success' as const
  }
  if (mode === 'lite') {
    const nameServers = [place.cluster.nameServer.address]
    const options = { nameServers, group: GROUP, subscriptions: { T: '*' }, pullCountMax: 60 }
    await using consumer = await LitePullConsumer.start({ ...options, consumeFrom: 'first' })
    for await (const _ of consumer) if ((await onMessage()) && count === 60) break
  } else await place.start({ consumeMode: mode, onMessage })
  await until(() => count === 60)
  expect(most).toBeLessThanOrEqual(10)
})

test('a quiet topic does not wait behind the backlog of another', async () => {
  place.cluster.setTopic('U', [{ broker: place.peer, count: 1 }])
  place.append(...numbers(500))
  const topics: string[] = []
  await place.start({
    subscriptions: { T: '*', U: '*' },
    consumeConcurrency: 1,
    pullCountMax: 500,
    onMessage: async ([message]) => {
      if (topics.push(message!.topic) === 1) place.broker.append('U', 0, { body: 'u' })
      return sleep(2, 'success' as const)
    },
  })
  await until(() => topics.includes('U'))
  expect(topics.indexOf('U')).toBeLessThan(100)
})

test.each(MODES)(
  'a paused topic waits with its retries, and others do not: %s',
  async (consumeMode) => {
    const bodies = await place.collect({ consumeMode })
    const consumer = place.consumers[0]!
    consumer.pauseTopic('T')
    consumer.resume()
    place.append('new')
    place.broker.append(RETRY, 0, { body: 'retry', properties: { RETRY_TOPIC: 'T' } })
    place.broker.append(RETRY, 0, { body: 'other', properties: { RETRY_TOPIC: 'U' } })
    await until(() => bodies.length > 0)
    expect(bodies).toEqual(['other'])
    consumer.resumeTopic('T')
    await until(() => bodies.length === 3)
    expect(() => consumer.pauseTopic('*')).toThrow(
      expect.objectContaining({ code: 'CLIENT_OPTION_INVALID' }),
    )
  },
)

test('a listener cannot change the queue that its consumer pulls', async () => {
  place.append('first')
  const changes: boolean[] = []
  await place.start({
    onMessage: async ([message]) => {
      changes.push(Reflect.set(message!.queue, 'topic', 'Other'))
      return 'success'
    },
  })
  await until(() => changes.length === 1)
  expect(changes).toEqual([false])
})

test('a hung listener is aborted, and loses its slot', async () => {
  place.peer.on(RequestCode.CONSUMER_SEND_MSG_BACK, (request) => createResponse(request, 0))
  place.append('hangs', 'next')
  const signals: AbortSignal[] = []
  await place.start({
    consumeConcurrency: 1,
    consumeTimeoutMs: 20,
    logger: silentLogger,
    onMessage: async (_, { signal }) =>
      signals.push(signal!) === 1 ? new Promise(() => {}) : 'success',
  })
  await until(() => signals.length === 2)
  expect(signals.map(({ reason }) => reason?.code)).toEqual(['CLIENT_TIMEOUT', undefined])
})

test.each(
  MODES.flatMap(
    (mode) =>
      [
        [mode, 'CLIENT_CLOSED'],
        [mode, 'CLIENT_QUEUE_NOT_ASSIGNED'],
      ] as const,
  ),
)('a call that is aborted uses no retry: %s, %s', async (consumeMode, code) => {
  place.append('a')
  let seen: AbortSignal | undefined
  const consumer = await place.start({
    consumeMode,
    reconsumeTimesMax: 0,
    onMessage: async (_, { signal }) => {
      seen = signal
      await once(signal!, 'abort')
      throw signal!.reason
    },
  })
  await until(() => seen !== undefined)
  if (code !== 'CLIENT_CLOSED') await consumer.unsubscribe('T')
  await consumer.close()
  expect(seen?.reason).toMatchObject({ code })
  expect(place.committed()).toBe(0)
  expect(place.peer.requestsOf(RequestCode.CONSUMER_SEND_MSG_BACK)).toEqual([])
  expect(place.peer.requestsOf(RequestCode.SEND_MESSAGE_V2)).toEqual([])
})

test.each(MODES)('each call begins in the context of the start: %s', async (consumeMode) => {
  const storage = new AsyncLocalStorage<string>()
  const enter = (name: string) => storage.enterWith(`${storage.getStore()} ${name}`)
  const seen: unknown[] = []
  const consumer = await storage.run('start', () =>
    place.start({
      consumeMode,
      subscriptions: {},
      consumeHooks: [{ name: 'h', before: () => enter('hook') }],
      onMessage: async () => {
        seen.push(storage.getStore())
        enter('listener')
        return 'success'
      },
    }),
  )
  place.append(...numbers(3))
  await storage.run('request', () => consumer.subscribe('T'))
  await until(() => seen.length === 3)
  storage.disable()
  expect(new Set(seen)).toEqual(new Set(['start hook']))
})

test('a pull is decompressed only as far as the limit allows', async () => {
  const body = deflateSync(Buffer.alloc(100_000))
  for (const _ of numbers(30)) place.broker.append('T', 0, { body, sysFlag: COMPRESSED_FLAG })
  const offsets: number[] = []
  let [decodedCount, most] = [0, 0]
  const wants = () => {
    decodedCount += 1
    most = Math.max(most, decodedCount - offsets.length)
    return true
  }
  await place.start({
    queueBytesMax: 400_000,
    filterHooks: [{ name: 'count', wants }],
    onMessage: async ([message]) => {
      offsets.push(await sleep(10, message!.queueOffset))
      return 'success'
    },
  })
  await until(() => offsets.length === 30)
  expect(offsets.map(String)).toEqual(numbers(30))
  expect(most).toBeLessThanOrEqual(4)
})

test('uncommitted messages beyond the memory limit do not stall their queue', async () => {
  place.append(...numbers(10))
  await place.start({
    consumeMode: 'orderly',
    totalBytesMax: 3,
    pullCountMax: 2,
    onMessage: async ([message], context) => {
      context.autoCommit = false
      return message!.queueOffset === 9 ? 'commit' : 'success'
    },
    persistIntervalMs: 10,
  })
  await expect.poll(place.committed).toBe(10)
})

test('queues and connections have their events, in pairs, also if a handler fails', async () => {
  const events: string[] = []
  const open = new Set<string>()
  place.append('a')
  const consumer = await place.start({
    logger: silentLogger,
    onConnected: (address) => {
      open.add(address)
      throw new Error('as the test wants')
    },
    onDisconnected: (address, error) => error ?? open.delete(address),
    onAssigned: ({ queueId, topic }) => events.push(`${topic}${queueId} assigned`),
    onRevoked: ({ queueId, topic }) =>
      events.push(`${topic}${queueId} revoked at ${place.committed()}`),
    onMessage: async () => {
      events.push('T0 consumed')
      return 'success'
    },
  })
  await until(() => events.length === 4)
  expect([...open]).toEqual([place.cluster.nameServer.address, place.peer.address])
  await consumer.unsubscribe('T')
  expect(events.filter((text) => text.startsWith('T0'))).toEqual([
    'T0 assigned',
    'T0 consumed',
    'T0 revoked at 1',
  ])
  await consumer.close()
  expect(events).toHaveLength(7)
  expect([...open]).toEqual([])
})
