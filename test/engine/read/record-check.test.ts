/** The quick checks of a record agree with the decoder, whichever bit of it has changed. */
import { expect, it } from 'vitest'
import { KIB } from '../../../engine/base/units.ts'
import {
  createRecordView,
  RecordVerdict,
  readRecord,
} from '../../../engine/format/record-decoder.ts'
import type { LogSpan } from '../../../engine/read/log-span.ts'
import { mappedBodyCrc } from '../../../engine/read/mapped-crc.ts'
import { flawOf, isRecordOf } from '../../../engine/read/record-check.ts'
import { plainBodyCrc } from '../../../engine/simd/crc.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { bytesOf, type GoldenRecord, golden } from '../format/golden.ts'

const START = 7
const records = golden.records.filter((record) => record.bytes.length < 2000)

/** It ends with its memory, so a check that reads beyond it throws. */
function spanOf({ bytes: hex, physicalOffset }: GoldenRecord): LogSpan {
  const bytes = Buffer.concat([Buffer.alloc(START), bytesOf(hex)])
  const memory = { bytes, retain() {}, release() {} }
  return { memory, physicalOffset, start: START, lengthBytes: bytes.length - START }
}

it.each(records)('finds the flaws that the decoder finds: $name', (record) => {
  const span = spanOf(record)
  const { bytes } = span.memory
  const view = createRecordView()
  const queue = { queueId: record.queueId, topicBytes: Buffer.from(record.topic) } as never
  const isOwn = () => isRecordOf(span, queue, record.queueOffset)
  expect([flawOf(span), isOwn()]).toEqual([undefined, true])
  const differences: number[] = []
  for (let bit = 8 * START; bit < 8 * bytes.length; bit += 1) {
    bytes[bit >> 3]! ^= 1 << (bit & 7)
    const verdict = readRecord(bytes, START, bytes.length, view, { checkCrc: true })
    const isSame =
      view.queueId === record.queueId &&
      view.queueOffset === record.queueOffset &&
      view.physicalOffset === record.physicalOffset &&
      bytes.subarray(view.topicStart, view.topicEnd).equals(Buffer.from(record.topic))
    const [flaw, isTaken] = [flawOf(span), isOwn()]
    const agrees =
      verdict === RecordVerdict.WHOLE ? flaw === undefined && isTaken === isSame : flaw === verdict
    if (!agrees) differences.push(bit)
    bytes[bit >> 3]! ^= 1 << (bit & 7)
  }
  expect(differences).toEqual([])
})

it('computes the checksum of any range of shared memory (seeded)', () => {
  const random = new SeededRandom()
  const bytes = Buffer.from(new SharedArrayBuffer(160 * KIB), START)
  bytes.set(random.bytes(bytes.length))
  const lengths = Array.from({ length: 200 }, () => random.below(2 ** random.below(18)))
  for (const lengthBytes of [...lengths, 639, 640, 64 * KIB, 64 * KIB + 1]) {
    const start = random.below(KIB)
    const range = [bytes, start, start + lengthBytes] as const
    expect(mappedBodyCrc(...range), `seed ${random.seed}`).toBe(plainBodyCrc(...range))
  }
})
