/** Goal: a thread's scan gives the event loop what its own would, and only for that frame. */
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { KIB } from '../../../../engine/base/units.ts'
import { ChannelRecord, PAYLOAD_BYTES_MAX } from '../../../../net/broker/network/channel.ts'
import { FrameScans } from '../../../../net/broker/network/frame-scans.ts'
import { Report } from '../../../../net/broker/network/records.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { signRequest } from '../../../../net/protocol/request-signature.ts'
import { RequestScanner } from '../../../../net/protocol/scanner/request-scanner.ts'
import * as Scanned from '../../../../net/protocol/scanner/scanned-request.ts'
import { encodeFrame } from '../../../../net/remoting/command-codec.ts'
import { markOneway } from '../../../../net/remoting/remoting-command.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { reservedMemory } from '../../../helpers/reserved-memory.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'
import { jsonFrame } from '../../protocol/request-fuzz.ts'

const { PULL_MESSAGE, SEND_MESSAGE_V2 } = RequestCode
const scans = FrameScans.open()!
const memory = reservedMemory(6 << 20)
const scanner = new RequestScanner(memory)
const batch = memory.allot(PAYLOAD_BYTES_MAX)
const int = (offset: number) => memory.view.getInt32(scanner.requestsAt + offset, true)

/** Takes a read through the thread's part, and offers its scans as the event loop does. */
function receive(input: Buffer): ChannelRecord<Report> {
  const { readBuffer } = scans
  const report = new ChannelRecord<Report>().as(Report.RECEIVED, 1, input.copy(readBuffer))
  scans.describe(report.carrying(readBuffer, 0, input.length))
  expect(report.end).toBeLessThanOrEqual(PAYLOAD_BYTES_MAX)
  readBuffer.copy(batch, 0, 0, report.end)
  expect(batch.subarray(0, input.length)).toEqual(input)
  const at = batch.byteOffset
  scanner.offerScans(at, at + input.length, at + report.end)
  return report
}

function scanAt(place: number, length: number) {
  const at = batch.byteOffset + place
  expect(scanner.scanRequest(at, at + length, scanner.requestsAt)).toBe(1)
  const text = (offset: number) =>
    memory.bytes.toString('hex', int(offset), int(offset) + int(offset + 4))
  const fields = Array.from({ length: int(Scanned.REQUEST_FIELD_COUNT) + 1 }, (_, number) => {
    const field = Scanned.REQUEST_FIELDS + number * Scanned.FIELD_BYTES
    return [text(field + Scanned.NAME_AT), text(field + Scanned.VALUE_AT)]
  })
  const head = memory.bytes.subarray(scanner.requestsAt)
  const numbers = head.subarray(Scanned.REQUEST_NUMBERS, Scanned.REQUEST_FIELDS).toString('hex')
  return { head: head.toString('hex', 0, Scanned.REQUEST_VERSION), numbers, fields }
}

function sendOf(body: Buffer = Buffer.from('hi'), encoding?: 'JSON' | 'ROCKETMQ') {
  return requestOf(SEND_MESSAGE_V2, sendFields('订单', { i: 'KEYS\u0001"a"' }), body, encoding)
}

test('scans are found in any order, and equal those of the event loop (seeded)', () => {
  const random = new SeededRandom()
  for (let round = 0; round < 200; round += 1) {
    const requests = Array.from({ length: 1 + random.below(6) }, () => {
      const encoding = random.pick(['JSON', 'ROCKETMQ'] as const)
      if (random.below(2) === 0) return sendOf(random.bytes(random.below(1500)), encoding)
      const fields = pullFields('T', { subscription: 'é'.repeat(random.below(300)) })
      return requestOf(PULL_MESSAGE, fields, undefined, encoding)
    })
    const frames = requests.map(encodeFrame)
    receive(Buffer.concat([...frames, frames[0]!.subarray(0, random.below(50))]))
    const order = Array.from({ length: 8 }, () => random.below(frames.length))
    const scanOf = (index: number) =>
      scanAt(Buffer.concat(frames.slice(0, index)).length, frames[index]!.length)
    const offered = order.map((index) => {
      const scan = scanOf(index)
      const { code, body } = requests[index]!
      const crc = code === SEND_MESSAGE_V2 ? crc32(body) & 0x7fff_ffff : Scanned.CRC_UNKNOWN
      expect(int(Scanned.REQUEST_BODY_CRC), `seed ${random.seed}`).toBe(crc)
      return scan
    })
    scanner.offerScans(0, 0, 0)
    expect(offered, `seed ${random.seed}`).toEqual(order.map(scanOf))
  }
})

test('a frame in the body of another one gets nothing of its scan', () => {
  const inner = encodeFrame(sendOf())
  const outer = encodeFrame(sendOf(inner))
  receive(Buffer.concat([outer, outer]))
  scanAt(outer.length - inner.length, inner.length)
  expect(int(Scanned.REQUEST_BODY_CRC)).toBe(Scanned.CRC_UNKNOWN)
})

test('only a read of one send that expects a response is reported as that', () => {
  const send = encodeFrame(sendOf())
  expect(receive(send).kind).toBe(Report.SEND)
  const others = [
    Buffer.concat([send, send]),
    Buffer.concat([send, send.subarray(0, 1)]),
    send.subarray(0, -1),
    encodeFrame(markOneway(sendOf())),
    encodeFrame(requestOf(PULL_MESSAGE, pullFields('T'))),
    encodeFrame(sendOf(Buffer.alloc(16 * KIB))),
  ]
  for (const input of others) expect(receive(input).kind).toBe(Report.RECEIVED)
})

test('the scans of very many small frames end with the payload', () => {
  const frame = jsonFrame('{"a":1}', Buffer.alloc(0))
  const input = Buffer.concat(Array(Math.floor((16 * KIB) / frame.length)).fill(frame))
  expect(receive(input).end).toBeGreaterThan(PAYLOAD_BYTES_MAX / 2)
})

test('a request names the key that has signed it, while the thread has that', () => {
  const keyOf = (secretKey: string, bodyBytes: number, isAltered = false): number => {
    const request = sendOf(Buffer.alloc(bodyBytes))
    signRequest(request, { accessKey: 'alice', secretKey })
    if (isAltered) request.body[0] = 1
    scanAt(0, receive(encodeFrame(request)).count)
    return int(Scanned.REQUEST_KEY)
  }
  scans.updateKeys({ keys: [{ number: 7, userName: 'alice', password: 'old' }], isFresh: true })
  for (const bytes of [1, 3000]) {
    expect([keyOf('old', bytes), keyOf('old', bytes, true), keyOf('new', bytes)]).toEqual([7, 0, 0])
  }
  scans.updateKeys({ keys: [{ number: 8, userName: 'alice', password: 'new' }], isFresh: true })
  expect([keyOf('old', 1), keyOf('new', 1)]).toEqual([0, 8])
})
