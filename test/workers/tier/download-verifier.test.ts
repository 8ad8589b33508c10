import { expect, it } from 'vitest'
import { sampleSource } from '../../../bench/sample-frames.ts'
import { RecordEncoder, recordBytes } from '../../../engine/format/record-encoder.ts'
import { ChecksumBuffer } from '../../../engine/simd/checksum-buffer.ts'
import { DownloadVerifier } from '../../../workers/tier/download-verifier.ts'

it('vouches only for intact records that are in their place and within one block', () => {
  const source = sampleSource(1000)
  const size = recordBytes(source)
  const log = new ChecksumBuffer(8 * size)
  const encoder = new RecordEncoder(log)
  for (let at = 0; at < 8 * size; at += size) encoder.encode(at, source, 0, at, 1)
  log.bytes[2 * size + 500]! ^= 1
  const blocks = [log.bytes.subarray(10, 5 * size - 1), log.bytes.subarray(5 * size - 1)]
  const verifier = new DownloadVerifier()
  expect([...verifier.verify(10, blocks)].map((at) => (10 + at) / size)).toEqual([1, 3, 5, 6, 7])
  expect(verifier.verify(10 + size, blocks)).toHaveLength(0)
})
