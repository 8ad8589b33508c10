/**
 * Goal: for any bytes, the scanner of sends returns what protobufjs and the reference make of them,
 * or declines. It declines no usual request. Both obey the properties as a remoting send would.
 * Method: seeded random requests between random bytes; all that follows them is shared code.
 *
 * `AGENA_FUZZ_MINUTES=60 npm run test:slow -- send-fuzz` goes on with further seeds.
 */
import { deepStrictEqual, ok, throws } from 'node:assert'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { createRecordSource } from '../../../engine/format/record-encoder.ts'
import { SendProperties } from '../../../net/broker/send/send-properties.ts'
import { writeSendResponse } from '../../../net/grpc/calls/send-message.ts'
import { scanSend } from '../../../net/grpc/codec/send-scanner.ts'
import { decodeWithNumbers, loadService } from '../../../net/grpc/protocol/definitions.ts'
import { bodiesAtOnce } from '../../../net/grpc/protocol/gzip-bodies.ts'
import type { SentMessage } from '../../../net/grpc/protocol/messages.ts'
import { resolveNames } from '../../../net/grpc/protocol/namespaces.ts'
import { ResponseWriter } from '../../../net/grpc/protocol/response-writer.ts'
import {
  copyOfRequest,
  type NewMessage,
  type SendRequest,
} from '../../../net/grpc/protocol/send-request.ts'
import { sendRequestOf } from '../../../net/grpc/protocol/sent-message.ts'
import { Code, OK, overallStatus } from '../../../net/grpc/protocol/status.ts'
import { useFakeTimers, useRealTimers } from '../../helpers/product-timers.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { RandomSendRequests } from './random-send-requests.ts'

const MINUTES = Number(process.env['AGENA_FUZZ_MINUTES'] ?? 0)
const SEED_COUNT = 2000
const BODY_BYTES_MAX = 1000
const PREFIX_BYTES = 5
const namespaces = { separates: (name: string) => name !== 'ignored', checkNotHidden() {} }
const parts = { settings: { bodyBytesMax: BODY_BYTES_MAX }, broker: { namespaces } }
const method = loadService().methods['SendMessage']!
const writer = new ResponseWriter()
const { now } = Date

// A message without a born timestamp gets the present time. A spy would keep all calls.
beforeEach(() => useFakeTimers({ now: 1e12, toFake: ['Date'] }))
afterEach(() => useRealTimers())

test('scanned sends agree with protobufjs (seeded)', { timeout: 60_000 * (1 + MINUTES) }, () => {
  const endMs = now() + MINUTES * 60_000
  const first = new SeededRandom().seed
  const counts = { usual: 0, odd: 0, declined: 0 }
  for (let seed = first; seed < first + SEED_COUNT || now() < endMs; seed += 1) {
    try {
      counts[check(new SeededRandom(seed))] += 1
    } catch (cause) {
      throw new Error(`AGENA_SEED=${seed}`, { cause })
    }
  }
  if (MINUTES > 0) console.log(counts)
  for (const count of Object.values(counts)) expect(count).toBeGreaterThan(SEED_COUNT / 20)
})

test('requests with too many messages, or too many bytes of properties, are declined', () => {
  const scan = (count: number, value: string) => {
    const message = {
      topic: { name: 'Orders' },
      userProperties: { value },
      systemProperties: { messageId: '01' },
      body: Buffer.from('x'),
    }
    const request = { messages: Array.from({ length: count }, () => message) }
    const bytes = Buffer.from(method.resolvedRequestType!.encode(request).finish())
    return scanSend(bytes, 0, bytes.length, parts, '')?.messages.length
  }
  expect([scan(1024, 'v'), scan(1025, 'v')]).toEqual([1024, undefined])
  expect([scan(32, 'v'.repeat(16_000)), scan(33, 'v'.repeat(16_000))]).toEqual([32, undefined])
})

test('the scanner takes exactly the lite topics that the reference accepts', () => {
  const names = [
    ...Array.from({ length: 256 }, (_, code) => `a${String.fromCharCode(code)}`),
    'x'.repeat(64),
    'x'.repeat(65),
  ]
  const accepted = names.filter((liteTopic) => {
    const systemProperties = { messageId: '01', bornHost: 'host', liteTopic }
    const messages = [{ topic: { name: 'Chats' }, systemProperties, body: Buffer.from('x') }]
    const bytes = Buffer.from(method.resolvedRequestType!.encode({ messages }).finish())
    const scanned = scanSend(bytes, 0, bytes.length, parts, '')
    if (scanned === undefined) throws(() => referenceOf(bytes, ''), /lite topic/)
    else deepStrictEqual({ ...copyOfRequest(scanned), isScanned: false }, referenceOf(bytes, ''))
    return scanned !== undefined
  })
  expect(accepted).toHaveLength(2 * 26 + 10 + '_-'.length + 1)
})

function check(random: SeededRandom): 'usual' | 'odd' | 'declined' {
  const requests = new RandomSendRequests(random)
  const bytes = requests.next()
  const start = random.below(9)
  const buffer = Buffer.concat([random.bytes(start), bytes, random.bytes(random.below(9))])
  const header = ['', '', 'test', 'ignored'][random.below(4)]!
  const scanned = scanSend(buffer, start, start + bytes.length, parts, header)
  if (scanned === undefined) {
    ok(requests.isOdd, 'a usual request is declined')
    return 'declined'
  }
  const expected = referenceOf(bytes, header)
  deepStrictEqual({ ...copyOfRequest(scanned), isScanned: false }, expected)
  for (const message of expected.messages) checkFeatures(message)
  checkResponse(random, expected)
  return requests.isOdd ? 'odd' : 'usual'
}

function referenceOf(bytes: Buffer, header: string): SendRequest {
  const decoded: object = decodeWithNumbers(method.resolvedRequestType!, bytes)
  resolveNames(namespaces, header, decoded)
  const { messages } = decoded as { messages: SentMessage[] }
  return sendRequestOf(messages, bodiesAtOnce(messages)!, BODY_BYTES_MAX)
}

const SENT = new SendProperties()

function checkFeatures({ deliveryMs, id, priority, properties: bytes, type }: NewMessage): void {
  const read = SENT.readText(bytes.toString())
  const source = createRecordSource()
  read.store(source, Buffer.alloc(0))
  const stored = source.properties.subarray(source.propertiesStart, source.propertiesEnd)
  deepStrictEqual(
    [read.uniqueKey, read.priority, read.isTimed, read.isTransactional, stored],
    [id, priority, deliveryMs !== undefined, type === 'TRANSACTION', bytes],
  )
  ok(read.delayLevel === 0 && read.waitsForFlush && !read.countsMessages && !read.holdsNul)
}

function checkResponse(random: SeededRandom, { messages }: SendRequest): void {
  const entries = messages.map(({ id: messageId, type }) => ({
    status: random.below(4) > 0 ? OK : { code: Code.TOO_MANY_REQUESTS, message: messageId },
    messageId,
    offset: 2 ** random.below(53) - 1,
    transactionId: type === 'TRANSACTION' ? random.bytes(16).toString('hex') : undefined,
    recallHandle: type === 'DELAY' ? random.bytes(1 + random.below(99)).toString('hex') : undefined,
  }))
  const ids = messages.map(({ id }) => id)
  writeSendResponse(writer, ids, entries)
  const written = Buffer.concat(writer.finish()).subarray(PREFIX_BYTES)
  const type = method.resolvedResponseType!
  const expected = type.encode({ status: overallStatus(entries), entries }).finish()
  deepStrictEqual(type.decode(written).toJSON(), type.decode(expected).toJSON())
}
