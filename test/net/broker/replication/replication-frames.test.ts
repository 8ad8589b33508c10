import { expect, it } from 'vitest'
import {
  encodeReport,
  FRAME_HEAD_BYTES,
  FrameReader,
  PLAIN_HEAD,
  ReportReader,
  writeFrameHead,
} from '../../../../net/broker/replication/replication-frames.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'

function frame(offset: number, body: Buffer): Buffer {
  const head = Buffer.alloc(FRAME_HEAD_BYTES)
  writeFrameHead(head, 0, offset, body.length)
  return Buffer.concat([head, body])
}

/** The bytes in pieces of random length. */
function pieces(bytes: Buffer, random: SeededRandom): Buffer[] {
  const found: Buffer[] = []
  for (let at = 0; at < bytes.length;) {
    const end = Math.min(bytes.length, at + 1 + random.below(20))
    found.push(bytes.subarray(at, end))
    at = end
  }
  return found
}

it('a report and a frame have the bytes that a 5.5.0 broker sends', () => {
  expect(encodeReport(0x4a6).toString('hex')).toBe('00000000000004a6')
  expect(frame(0x4a6, Buffer.alloc(0)).toString('hex')).toBe('00000000000004a600000000')
})

it('reads frames and reports from pieces of any length (seeded)', () => {
  const random = new SeededRandom()
  const bodies = Array.from({ length: 50 }, () => random.bytes(random.below(40)))
  const starts: [number, number][] = []
  const received: Buffer[] = []
  const reader = new FrameReader(PLAIN_HEAD, {
    onFrame: ({ physicalOffset, lengthBytes }) => starts.push([physicalOffset, lengthBytes]),
    onLogBytes: (bytes) => received.push(Buffer.from(bytes)),
  })
  const sent = Buffer.concat(bodies.map((body, index) => frame(index, body)))
  for (const piece of pieces(sent, random)) reader.read(piece)
  const seed = `seed ${random.seed}`
  expect(starts, seed).toEqual(bodies.map((body, index) => [index, body.length]))
  expect(Buffer.concat(received), seed).toEqual(Buffer.concat(bodies))

  const reports = new ReportReader()
  const stream = Buffer.concat([7, 8, 9].map((offset) => encodeReport(offset)))
  const found = pieces(stream, random).map((piece) => reports.read(piece))
  expect(
    found.findLast((offset) => offset !== undefined),
    seed,
  ).toBe(9)
  expect(reports.read(encodeReport(10).subarray(0, 7)), seed).toBeUndefined()
  expect(reports.read(encodeReport(10).subarray(7)), seed).toBe(10)
})
