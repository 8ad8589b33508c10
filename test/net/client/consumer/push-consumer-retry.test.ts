/**
 * Goal: messages that a listener fails to consume are sent back and never lost.
 * Method: a fake broker that accepts either request for that, or none.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { propertiesFromString } from '../../../../engine/format/properties-codec.ts'
import {
  COMPRESSED_FLAG,
  COMPRESSION_ZLIB_TYPE,
  COMPRESSION_ZSTD_TYPE,
} from '../../../../engine/format/sys-flag.ts'
import type { ReceivedMessage } from '../../../../net/client/index.ts'
import { decodeHeader } from '../../../../net/protocol/header-table.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import {
  fromShortNames,
  SendMessageRequestHeaderV2,
} from '../../../../net/protocol/send-message.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { storedAnswer } from '../../../helpers/fake-cluster.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { GROUP, PushPlace, RETRY } from './push-place.ts'

const place = new PushPlace()

interface SentBack {
  readonly offset: string | undefined
  readonly delayLevel: string | undefined
}

/** Lets the broker accept returned messages; returns their headers. */
function takeBack(): SentBack[] {
  const taken: SentBack[] = []
  place.peer.on(RequestCode.CONSUMER_SEND_MSG_BACK, (request) => {
    const { extFields } = request
    taken.push({ offset: extFields.get('offset'), delayLevel: extFields.get('delayLevel') })
    return createResponse(request, 0)
  })
  return taken
}

test.each([
  ['is put off', async () => 'later' as const],
  ['fails', async () => Promise.reject(new Error('on purpose'))],
  ['returns nothing', async () => undefined as never],
])('a message whose listener %s goes back to the broker', async (_, onMessage) => {
  const taken = takeBack()
  place.append('a')
  await place.start({ onMessage, persistIntervalMs: 10 })
  await expect.poll(() => taken).toEqual([{ offset: '0', delayLevel: '0' }])
  await expect.poll(place.committed).toBe(1)
  const [request] = place.peer.requestsOf(RequestCode.CONSUMER_SEND_MSG_BACK)
  expect(Object.fromEntries(request!.extFields)).toMatchObject({
    group: GROUP,
    originTopic: 'T',
    maxReconsumeTimes: '16',
    unitMode: 'false',
    bname: 'broker-a',
  })
})

test('the messages of a batch go back together, so that they share a flush', async () => {
  const { promise: flushed, resolve: flush } = Promise.withResolvers<void>()
  let count = 0
  place.peer.on(RequestCode.CONSUMER_SEND_MSG_BACK, async (request) => {
    if (++count === 3) flush()
    await flushed
    return createResponse(request, 0)
  })
  place.append('a', 'b', 'c')
  await place.start({ onMessage: async () => 'later', batchSizeMax: 3, persistIntervalMs: 10 })
  await expect.poll(place.committed).toBe(3)
  expect(place.peer.requestsOf(RequestCode.SEND_MESSAGE_V2)).toEqual([])
})

test('a listener chooses the delay', async () => {
  const taken = takeBack()
  place.append('a')
  await place.start({
    onMessage: async (_, context) => {
      context.delayLevel = -1
      return 'later'
    },
  })
  await expect.poll(() => taken).toEqual([{ offset: '0', delayLevel: '-1' }])
})

test('a message whose body cannot be read is sent back at once', async () => {
  const taken = takeBack()
  const sysFlag = COMPRESSED_FLAG | COMPRESSION_ZLIB_TYPE
  place.broker.append('T', 0, { body: 'not zlib', sysFlag })
  place.append('good')
  const bodies = await place.collect()
  await expect.poll(() => bodies).toEqual(['good'])
  await expect.poll(() => taken).toEqual([{ offset: '0', delayLevel: '0' }])
})

test('a broker without code 36 gets a delayed message to the retry topic', async () => {
  // The fake broker answers unknown requests with code 3.
  place.peer.on(RequestCode.SEND_MESSAGE_V2, (request) => storedAnswer(request))
  const properties = { UNIQ_KEY: 'ID', TAGS: 't', KEYS: 'k', own: 'value' }
  place.broker.append('T', 0, { body: 'x', properties, reconsumeTimes: 2 })
  await place.start({ onMessage: async () => 'later', persistIntervalMs: 10 })
  await expect.poll(() => place.peer.requestsOf(RequestCode.SEND_MESSAGE_V2).length).toBe(1)
  const [request] = place.peer.requestsOf(RequestCode.SEND_MESSAGE_V2)
  const header = fromShortNames(decodeHeader(SendMessageRequestHeaderV2, request!.extFields))
  expect(request!.body.toString()).toBe('x')
  expect(header).toMatchObject({
    producerGroup: 'CLIENT_INNER_PRODUCER',
    topic: RETRY,
    reconsumeTimes: 3,
    maxReconsumeTimes: 16,
  })
  expect(Object.fromEntries(propertiesFromString(header.properties!))).toEqual({
    ...properties,
    DELAY: '5',
    ORIGIN_MESSAGE_ID: 'ID',
    RETRY_TOPIC: 'T',
  })
  await expect.poll(place.committed).toBe(1)
})

test('a body that cannot be read keeps its compression on the way to the retry topic', async () => {
  place.peer.on(RequestCode.SEND_MESSAGE_V2, (request) => createResponse(request, 1))
  const sysFlag = COMPRESSED_FLAG | COMPRESSION_ZSTD_TYPE
  place.broker.append('T', 0, { body: 'not zstd', sysFlag })
  await place.start()
  await expect
    .poll(() => place.peer.requestsOf(RequestCode.SEND_MESSAGE_V2).length)
    .toBeGreaterThan(0)
  const [request] = place.peer.requestsOf(RequestCode.SEND_MESSAGE_V2)
  expect(request!.body.toString()).toBe('not zstd')
  expect(request!.extFields.get('f')).toBe(String(sysFlag))
})

test('a message that no broker takes back is not counted as consumed', async () => {
  place.append('a', 'b')
  const seen: string[] = []
  await place.start({
    persistIntervalMs: 10,
    onMessage: async ([message]) => {
      seen.push(message!.body.toString())
      return message!.body.toString() === 'a' ? 'later' : 'success'
    },
  })
  await expect.poll(() => seen).toEqual(['a', 'b'])
  await expect.poll(place.committed).toBe(0)
  await sleep(60)
  expect(place.committed()).toBe(0)
})

test('a message from the retry topic has its first topic and id', async () => {
  const properties = { RETRY_TOPIC: 'T', UNIQ_KEY: 'ID' }
  place.broker.append(RETRY, 0, { body: 'again', properties, reconsumeTimes: 1 })
  const got = Promise.withResolvers<ReceivedMessage>()
  await place.start({
    onMessage: async ([message]) => {
      got.resolve(message!)
      return 'success'
    },
  })
  expect(await got.promise).toMatchObject({
    topic: 'T',
    messageId: 'ID',
    reconsumeTimes: 1,
    queue: { topic: RETRY, brokerName: 'broker-a', queueId: 0 },
  })
})

test('while copies wait for a flush, the listener continues and no copy is repeated', async () => {
  const stored: string[] = []
  const disk = { isFlushed: false, repeatCount: 0 }
  place.peer.on(RequestCode.CONSUMER_SEND_MSG_BACK, (request) => {
    const offset = request.extFields.get('offset')!
    if (request.extFields.get('pendingCopy') === offset) disk.repeatCount += 1
    else stored.push(offset)
    if (disk.isFlushed) return createResponse(request, 0)
    return createResponse(request, 1, { extFields: new Map([['pendingCopy', offset]]) })
  })
  for (let count = 0; count < 100; count++) place.append('bad', 'good')
  let callCount = 0
  await place.start({
    persistIntervalMs: 10,
    onMessage: async ([message]) => {
      callCount += 1
      return message!.body.toString() === 'bad' ? 'later' : 'success'
    },
  })
  await expect.poll(() => callCount === 200 && disk.repeatCount >= 128).toBe(true)
  expect(stored).toHaveLength(64)
  await expect.poll(place.committed).toBe(0)
  disk.isFlushed = true
  await expect.poll(place.committed).toBe(200)
  expect(stored).toHaveLength(100)
  expect(place.peer.requestsOf(RequestCode.SEND_MESSAGE_V2)).toEqual([])
})

const putOff =
  (delayLevel: number, onCall = () => {}) =>
  async (_: unknown, context: { delayLevel: number }) => {
    onCall()
    context.delayLevel = delayLevel
    return 'later' as const
  }

test.each([
  [17, '17', 16],
  [-1, '3', 0],
])('a copy for the retry topic keeps the level %i', async (level, delay, maxReconsumeTimes) => {
  place.peer.on(RequestCode.SEND_MESSAGE_V2, (request) => storedAnswer(request))
  place.append('a')
  await place.start({ onMessage: putOff(level), persistIntervalMs: 10 })
  await expect.poll(place.committed).toBe(1)
  const [request] = place.peer.requestsOf(RequestCode.SEND_MESSAGE_V2)
  const header = fromShortNames(decodeHeader(SendMessageRequestHeaderV2, request!.extFields))
  expect(header).toMatchObject({ reconsumeTimes: 1, maxReconsumeTimes })
  expect(propertiesFromString(header.properties!).get('DELAY')).toBe(delay)
})

test.each([17, -1])('a message with level %i waits for a broker that takes it', async (level) => {
  using clock = new TestClock()
  const [failed, onCall] = [Promise.withResolvers<void>(), vi.fn<() => void>()]
  const logger = { info() {}, warn() {}, error: () => failed.resolve() }
  place.append('a')
  await using _ = await place.start({ onMessage: putOff(level, onCall), logger })
  await failed.promise
  const taken = takeBack()
  await sleep(1)
  await clock.skip(5_000)
  await expect.poll(() => taken).toEqual([{ offset: '0', delayLevel: `${level}` }])
  expect(onCall).toHaveBeenCalledOnce()
})
