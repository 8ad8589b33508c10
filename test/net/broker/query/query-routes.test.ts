/** Look-ups of queue offsets and of messages by time, key and id, over the wire. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { MIB } from '../../../../engine/base/units.ts'
import { encodeProperties } from '../../../../engine/format/properties-codec.ts'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { parseAddress } from '../../../../net/remoting/address.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { until, whenBuilt } from '../../../helpers/until.ts'
import { RawPeer } from '../../remoting/raw-peer.ts'

const { SEARCH_OFFSET_BY_TIMESTAMP, GET_MAX_OFFSET, GET_MIN_OFFSET } = RequestCode
const { GET_EARLIEST_MSG_STORETIME, SEND_MESSAGE_V2 } = RequestCode
const { QUERY_MESSAGE, VIEW_MESSAGE_BY_ID } = RequestCode
/** Java's `Long.MAX_VALUE`, which its client sends as the end of the time. */
const FOREVER = '9223372036854775807'

const running = await RunningStandalone.start()
afterAll(() => running[Symbol.asyncDispose]())

function built(): Promise<void> {
  return whenBuilt(running.server.broker.store)
}

test('a queue tells its ends and what was stored when', async () => {
  const before = Date.now()
  for (const text of ['a', 'b']) {
    await running.ask(SEND_MESSAGE_V2, sendFields('Two'), Buffer.from(text))
  }
  await built()
  const queue = { topic: 'Two', queueId: 0 }
  const offset = async (code: number, more: Record<string, string | number> = {}) => {
    const answer = await running.ask(code, { ...queue, ...more })
    return Number(answer.extFields.get('offset'))
  }
  expect(await offset(GET_MAX_OFFSET)).toBe(2)
  expect(await offset(GET_MIN_OFFSET)).toBe(0)
  expect(await offset(SEARCH_OFFSET_BY_TIMESTAMP, { timestamp: before })).toBe(0)
  expect(await offset(SEARCH_OFFSET_BY_TIMESTAMP, { timestamp: Date.now() + 60_000 })).toBe(2)
  const earliest = await running.ask(GET_EARLIEST_MSG_STORETIME, queue)
  expect(Number(earliest.extFields.get('timestamp'))).toBeGreaterThanOrEqual(before)
})

test('a queue that no topic has is answered as empty', async () => {
  const queue = { topic: 'Missing', queueId: 7, timestamp: 0 }
  const answers = await Promise.all([
    running.ask(GET_MAX_OFFSET, queue),
    running.ask(GET_MIN_OFFSET, queue),
    running.ask(SEARCH_OFFSET_BY_TIMESTAMP, queue),
  ])
  expect(answers.map(({ extFields }) => extFields.get('offset'))).toEqual(['0', '0', '0'])
  const earliest = await running.ask(GET_EARLIEST_MSG_STORETIME, queue)
  expect(earliest.extFields.get('timestamp')).toBe('-1')
})

describe('a look-up by key', () => {
  // Ten messages with the same keys and two with another, in all queues. Each has its own id.
  beforeAll(async () => {
    for (let number = 0; number < 12; number += 1) {
      const own = { KEYS: number < 10 ? 'often shared' : 'rare', UNIQ_KEY: `ID${number}` }
      const properties = new Map(Object.entries({ ...own, TAGS: number === 3 ? 'red' : 'blue' }))
      const fields = sendFields('T', { e: number % 4, i: encodeProperties(properties).toString() })
      await running.ask(SEND_MESSAGE_V2, fields, Buffer.from(String(number)))
    }
    await built()
  })

  function query(key: string, more: Readonly<Record<string, string | number | boolean>> = {}) {
    return { topic: 'T', key, maxNum: 32, beginTimestamp: 0, endTimestamp: FOREVER, ...more }
  }

  function bodies(answer: RemotingCommand): string[] {
    return [...messagesIn(answer.body)].map(({ body }) => body.toString())
  }

  test.each([
    ['each of several keys', query('often'), ['0', '1', '2', '3', '4', '5', '6', '7', '8', '9']],
    ['a key of its own', query('rare'), ['10', '11']],
    ['no more than are wanted', query('shared', { maxNum: 3 }), ['7', '8', '9']],
    ['a unique key', query('ID5', { _UNIQUE_KEY_QUERY: true }), ['5']],
    ['a tag', query('red', { indexType: 'T' }), ['3']],
  ])('finds %s, in the order of the log', async (_what, fields, expected) => {
    const answer = await running.ask(QUERY_MESSAGE, fields)
    expect(answer.code).toBe(ResponseCode.SUCCESS)
    expect(bodies(answer)).toEqual(expected)
    const { log } = running.server.broker.store
    const indexedUntil = Number(answer.extFields.get('indexLastUpdatePhyoffset'))
    expect(indexedUntil).toBeGreaterThan(0)
    expect(indexedUntil).toBeLessThan(log.writtenOffset)
    const indexedMs = Number(answer.extFields.get('indexLastUpdateTimestamp'))
    expect(Math.abs(Date.now() - indexedMs)).toBeLessThan(60_000)
  })

  test('finds a message that repeats the key once, and counts it once', async () => {
    const i = encodeProperties(new Map([['KEYS', '订单 订单 订单']])).toString()
    for (const body of ['a', 'b']) {
      await running.ask(SEND_MESSAGE_V2, sendFields('T', { i }), Buffer.from(body))
    }
    expect(bodies(await running.ask(QUERY_MESSAGE, query('订单', { maxNum: 2 })))).toEqual([
      'a',
      'b',
    ])
  })

  test('and by id finds no message of a deleted topic of the same name', async () => {
    const topic = 'Again'
    const i = encodeProperties(new Map([['KEYS', 'k']])).toString()
    const offset = running.server.broker.store.log.appendedOffset
    await running.ask(SEND_MESSAGE_V2, sendFields(topic, { i }), Buffer.from('old'))
    expect(bodies(await running.ask(VIEW_MESSAGE_BY_ID, { topic, offset }))).toEqual(['old'])
    await running.ask(RequestCode.DELETE_TOPIC_IN_BROKER, { topic })
    await running.ask(SEND_MESSAGE_V2, sendFields(topic, { i }), Buffer.from('new'))
    expect(bodies(await running.ask(QUERY_MESSAGE, query('k', { topic })))).toEqual(['new'])
    expect(bodies(await running.ask(VIEW_MESSAGE_BY_ID, { topic, offset }))).toEqual([])
    const ofSlave = await running.ask(VIEW_MESSAGE_BY_ID, { offset })
    expect(bodies(ofSlave), 'slaves compare whole logs').toEqual(['old'])
  })

  test('finds what was acknowledged just before', async () => {
    for (let number = 0; number < 20; number += 1) {
      const properties = new Map([['KEYS', `k${number}`]])
      const fields = sendFields('T', { i: encodeProperties(properties).toString() })
      await running.ask(SEND_MESSAGE_V2, fields, Buffer.from(String(number)))
      const answer = await running.ask(QUERY_MESSAGE, query(`k${number}`))
      expect(bodies(answer)).toEqual([String(number)])
    }
  })

  test.each([
    ['key', QUERY_MESSAGE],
    ['id', VIEW_MESSAGE_BY_ID],
  ])('a look-up by %s is answered while an earlier one hangs', async (_by, code) => {
    const { store } = running.server.broker
    const message = [...messagesIn((await running.ask(QUERY_MESSAGE, query('rare'))).body)][0]!
    const fields = { ...query('rare'), offset: message.physicalOffset }
    const disk = Promise.withResolvers<void>()
    const readRecord = store.readRecord.bind(store)
    using reads = vi.spyOn(store, 'readRecord')
    reads.mockImplementationOnce((offset) => disk.promise.then(() => readRecord(offset)))
    const hanging = running.ask(code, fields)
    try {
      await expect.poll(() => reads.mock.calls.length).toBe(1)
      expect(bodies(await running.ask(code, fields))).toContain(String(message.body))
    } finally {
      disk.resolve()
    }
    expect(bodies(await hanging)).toContain(String(message.body))
  })

  test('waits for a slow reader, whose responses would exceed its output limit', async () => {
    const fields = sendFields('T', { i: 'KEYS\u0001large\u0002' })
    const body = Buffer.alloc(MIB / 2)
    for (let count = 0; count < 6; count += 1) await running.ask(SEND_MESSAGE_V2, fields, body)
    const peer = await RawPeer.connect(parseAddress(running.server.brokerAddress).port)
    peer.socket.pause()
    peer.send(...Array<RemotingCommand>(60).fill(requestOf(QUERY_MESSAGE, query('large'))))
    // Without the wait, the peer's look-ups would keep pace with these.
    for (let count = 0; count < 60; count += 1) await running.ask(QUERY_MESSAGE, query('large'))
    peer.socket.resume()
    await until(() => peer.isClosed || peer.commands.length === 60)
    await peer.close()
    expect(peer.commands.map(({ code }) => code)).toEqual(Array(60).fill(ResponseCode.SUCCESS))
  })

  test.each([
    ['a key that no message has', query('none')],
    ['a key of another topic', query('rare', { topic: 'U' })],
    ['another time', query('rare', { endTimestamp: 1 })],
  ])('says that it finds nothing for %s', async (_what, fields) => {
    const answer = await running.ask(QUERY_MESSAGE, fields)
    expect(answer.code).toBe(ResponseCode.QUERY_NOT_FOUND)
    expect(answer.remark).toContain('no message is found')
    expect(answer.body).toHaveLength(0)
  })
})

test.each([-1, 5, 2 ** 40])(
  'a look-up by id says that there is no message at %i',
  async (offset) => {
    await running.ask(SEND_MESSAGE_V2, sendFields('T'), Buffer.from('a'))
    const answer = await running.ask(VIEW_MESSAGE_BY_ID, { offset })
    expect(answer.code).toBe(ResponseCode.SYSTEM_ERROR)
    expect(answer.remark).toContain(String(offset))
  },
)
