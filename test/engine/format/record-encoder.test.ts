/** The encoder writes the same bytes as RocketMQ's MessageExtEncoder. */

import { describe, expect, it } from 'vitest'
import { AssertionFailure } from '../../../engine/base/assert.ts'
import { KIB } from '../../../engine/base/units.ts'
import { createBatchMessageView, readBatchMessage } from '../../../engine/format/batch-format.ts'
import { NO_HOST, parseHost } from '../../../engine/format/host.ts'
import {
  createRecordSource,
  encodeBlank,
  encodeRecord,
  RecordEncoder,
  type RecordSource,
  recordBytes,
} from '../../../engine/format/record-encoder.ts'
import { ChecksumBuffer } from '../../../engine/simd/checksum-buffer.ts'
import { reservedMemory } from '../../helpers/reserved-memory.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { bytesOf, type GoldenBatch, golden, sourceOf } from './golden.ts'

const FILL = 0xee
const ROOM_BYTES = 256 * KIB
const plainTarget = new ChecksumBuffer(ROOM_BYTES)

interface Place {
  readonly queueOffset: number
  readonly physicalOffset: number
  readonly storeTimestampMs: number
}

describe('encodeRecord', () => {
  it.each(golden.records)('writes the same bytes as Java: $name', (record) => {
    const source = sourceOf(record)
    const expected = bytesOf(record.bytes)
    const at = 5
    const target = Buffer.alloc(at + expected.length + 3, FILL)

    expect(recordBytes(source)).toBe(expected.length)
    const written = encodeRecord(
      target,
      at,
      source,
      record.queueOffset,
      record.physicalOffset,
      record.storeTimestampMs,
    )

    expect(written).toBe(expected.length)
    expect(target.subarray(at, at + written).toString('hex')).toBe(record.bytes)
    expect([...target.subarray(0, at)]).toEqual(Array(at).fill(FILL))
    expect([...target.subarray(at + written)]).toEqual(Array(3).fill(FILL))
  })

  it.each(golden.batches)('writes the same batch as Java: $name', (batch) => {
    expect(recordsOfBatch(batch).toString('hex')).toBe(batch.records)
  })

  it('takes the host bits from the hosts, not from the given sysFlag', () => {
    const [record] = golden.records
    const source = sourceOf(record!)
    source.sysFlag = 0x30
    const target = Buffer.alloc(recordBytes(source))
    encodeRecord(target, 0, source, record!.queueOffset, record!.physicalOffset, 1_700_000_000_456)
    expect(target.toString('hex')).toBe(record!.bytes)
  })

  it('refuses a target that is too small', () => {
    const source = sourceOf(golden.records[0]!)
    const target = Buffer.alloc(recordBytes(source) - 1)
    expect(() => encodeRecord(target, 0, source, 0, 0, 0)).toThrow(AssertionFailure)
    expect(() => encodeRecord(target, -1, source, 0, 0, 0)).toThrow(AssertionFailure)
  })

  it('refuses properties and topics that are too long for their length fields', () => {
    const source = sourceOf(golden.records[0]!)
    source.properties = Buffer.alloc(0x8000)
    source.propertiesStart = 0
    source.propertiesEnd = source.properties.length
    const target = Buffer.alloc(0x1_0000)
    expect(() => encodeRecord(target, 0, source, 0, 0, 0)).toThrow(AssertionFailure)

    source.propertiesEnd = 0
    source.topic = Buffer.alloc(0x8000)
    source.topicStart = 0
    source.topicEnd = source.topic.length
    expect(() => encodeRecord(target, 0, source, 0, 0, 0)).toThrow(AssertionFailure)
  })

  it('refuses a host of another length than 8 or 20 bytes', () => {
    const source = sourceOf(golden.records[0]!)
    source.bornHost = Buffer.alloc(12)
    expect(() => encodeRecord(Buffer.alloc(500), 0, source, 0, 0, 0)).toThrow(AssertionFailure)
  })
})

describe('RecordEncoder in linear memory', () => {
  const memory = reservedMemory(ROOM_BYTES)
  const target = new ChecksumBuffer(ROOM_BYTES, memory)
  const encoder = new RecordEncoder(target)

  function encoded(source: RecordSource, place: Place, at: number): string {
    const { queueOffset, physicalOffset, storeTimestampMs } = place
    const bytes = encoder.encode(at, source, queueOffset, physicalOffset, storeTimestampMs)
    return target.bytes.toString('hex', at, at + bytes)
  }

  it.each(golden.records)(
    'writes the same bytes as Java, whatever record was before: $name',
    (record) => {
      for (const before of golden.records) {
        encoded(sourceOf(before), before, 7)
        expect(encoded(sourceOf(record), record, 3), before.name).toBe(record.bytes)
      }
    },
  )

  it.each(golden.records)('and in other memory: $name', (record) => {
    const { queueOffset, physicalOffset, storeTimestampMs } = record
    const elsewhere = new RecordEncoder(plainTarget)
    const source = sourceOf(record)
    const bytes = elsewhere.encode(1, source, queueOffset, physicalOffset, storeTimestampMs)
    expect(plainTarget.bytes.toString('hex', 1, 1 + bytes)).toBe(record.bytes)
  })

  it('writes the same bytes as in other memory, whatever differs from the record before', () => {
    const random = new SeededRandom(29)
    const hosts = ['127.0.0.1:1', '127.0.0.1:2', '10.1.2.3:1', '[::1]:9'].map(parseHost)
    const numbers = [0, 3, 2 ** 33 + 7, 2 ** 52 - 1]
    const sources: { readonly [Field in keyof RecordSource]?: readonly RecordSource[Field][] } = {
      queueId: [0, 0x1234_5678],
      flag: [0, -2],
      sysFlag: [0, 0x101],
      bornTimestampMs: numbers,
      bornHost: hosts,
      storeHost: hosts,
      reconsumeTimes: [0, 16],
      preparedTransactionOffset: numbers,
      bodyEnd: [1, 4],
      topicEnd: [5, 200],
    }
    const places = { queueOffset: numbers, physicalOffset: numbers, storeTimestampMs: numbers }
    const elsewhere = new RecordEncoder(plainTarget)
    const bytes = random.bytes(200)
    const source = { ...sourceOf(golden.records[0]!), topic: bytes, topicStart: 0, body: bytes }
    Object.assign(source, { bodyStart: 1, bodyEnd: 1, topicEnd: 5 })
    const place: Place = { queueOffset: 0, physicalOffset: 0, storeTimestampMs: 0 }
    for (let round = 0; round < 2000; round += 1) {
      const [changed, values] = random.pick([
        ...Object.entries(sources).map((field) => [source, field] as const),
        ...Object.entries(places).map((field) => [place, field] as const),
      ])
      Object.assign(changed, { [values[0]]: random.pick<unknown>(values[1]) })
      const { queueOffset, physicalOffset, storeTimestampMs } = place
      const length = elsewhere.encode(0, source, queueOffset, physicalOffset, storeTimestampMs)
      const expected = plainTarget.bytes.toString('hex', 0, length)
      expect(encoded(source, place, random.below(99)), `${round}: ${values[0]}`).toBe(expected)
    }
  })
})

describe('encodeBlank', () => {
  it('writes only the remaining size and the blank magic', () => {
    const target = Buffer.alloc(12, FILL)
    encodeBlank(target, 2, 0x0102_0304)
    expect(target.toString('hex')).toBe('eeee01020304cbd43194eeee')
  })

  it('refuses a target that is too small for a blank record', () => {
    expect(() => encodeBlank(Buffer.alloc(8), 0, 7)).toThrow(AssertionFailure)
    expect(() => encodeBlank(Buffer.alloc(8), 1, 8)).toThrow(AssertionFailure)
  })
})

/** Splits a batch and stores its messages, like a broker does. */
function recordsOfBatch(batch: GoldenBatch): Buffer {
  const body = bytesOf(batch.bytes)
  const source = createRecordSource()
  source.topic = Buffer.from(batch.topic)
  source.topicEnd = source.topic.length
  source.queueId = batch.queueId
  source.bornTimestampMs = batch.bornTimestampMs
  source.bornHost = parseHost(batch.bornHost)
  source.storeHost = parseHost(batch.storeHost)
  source.body = body
  source.properties = body

  const target = Buffer.alloc(64 * 1024)
  const view = createBatchMessageView()
  let end = 0
  let queueOffset = batch.firstQueueOffset
  for (let at = 0; at < body.length; at += view.totalBytes) {
    expect(readBatchMessage(body, at, body.length, view)).toBe(true)
    source.flag = view.flag
    source.bodyStart = view.bodyStart
    source.bodyEnd = view.bodyEnd
    source.propertiesStart = view.propertiesStart
    source.propertiesEnd = view.propertiesEnd
    const physicalOffset = batch.firstPhysicalOffset + end
    end += encodeRecord(target, end, source, queueOffset, physicalOffset, batch.storeTimestampMs)
    queueOffset++
  }
  return target.subarray(0, end)
}

it('a record without hosts has the same bytes from WebAssembly (seeded)', () => {
  const random = new SeededRandom()
  const target = new ChecksumBuffer(ROOM_BYTES)
  const encoder = new RecordEncoder(target)
  const properties = random.bytes(32_767)
  const large = () => random.pick([0, 1, 2 ** 31, 2 ** 32 + 5, Number.MAX_SAFE_INTEGER])
  for (let round = 0; round < 300; round += 1) {
    const source = createRecordSource()
    source.topic = random.bytes(random.pick([2, 30, 127, 130]))
    source.topicStart = random.below(2)
    source.topicEnd = source.topic.length
    source.body = random.bytes(random.pick([1, 17, 100, 3000]))
    source.bodyStart = random.below(2)
    source.bodyEnd = source.body.length
    source.properties = properties
    source.propertiesEnd = random.pick([0, 5, 300, 32_767])
    source.queueId = random.pick([0, 7, 2 ** 31 - 1])
    source.flag = random.pick([0, -1, 2 ** 31 - 1])
    source.sysFlag = random.pick([0, 0, 0, 1])
    source.reconsumeTimes = random.pick([0, 0, 0, 3])
    source.bornTimestampMs = random.pick([-1, large()])
    source.preparedTransactionOffset = large()
    const place = [large(), large(), large()] as const
    const at = random.below(9)
    const encodeWith = (host: Buffer) => {
      target.bytes.fill(FILL)
      const bytes = encoder.encode(at, { ...source, bornHost: host, storeHost: host }, ...place)
      return target.bytes.toString('latin1', 0, at + bytes + 32)
    }
    expect(encodeWith(NO_HOST), `seed ${random.seed}`).toBe(encodeWith(Buffer.from(NO_HOST)))
  }
})
