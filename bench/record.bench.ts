/** Times writing and reading records of the commit log. */
import { KIB } from '../engine/base/units.ts'
import { createRecordView, RecordVerdict, readRecord } from '../engine/format/record-decoder.ts'
import { RecordEncoder, recordBytes } from '../engine/format/record-encoder.ts'
import { messagesIn } from '../engine/format/stored-message.ts'
import { ChecksumBuffer } from '../engine/simd/checksum-buffer.ts'
import type { BenchSuite, BenchTask } from './measure.ts'
import { sampleRecords, sampleSource } from './sample-frames.ts'

const RECORD_COUNT = 256
const BODY_SIZES = [128, KIB] as const

export const records: BenchSuite = { name: 'record', open: () => BODY_SIZES.flatMap(tasksOf) }

function tasksOf(bodyBytes: number): BenchTask[] {
  const source = sampleSource(bodyBytes)
  const size = recordBytes(source)
  const encoder = new RecordEncoder(new ChecksumBuffer(RECORD_COUNT * size))
  const encode = (): void => {
    for (let index = 0; index < RECORD_COUNT; index++) {
      encoder.encode(index * size, source, index, index * size, source.bornTimestampMs)
    }
  }
  const bytes = sampleRecords(RECORD_COUNT, bodyBytes)
  const view = createRecordView()
  const read = (checkCrc: boolean) => (): void => {
    for (let at = 0; at < bytes.length; at += view.totalBytes) {
      const verdict = readRecord(bytes, at, bytes.length, view, { checkCrc })
      if (verdict !== RecordVerdict.WHOLE) throw new Error(`no record: ${verdict}`)
    }
  }
  const decode = (): void => {
    let count = 0
    for (const _ of messagesIn(bytes)) count += 1
    if (count !== RECORD_COUNT) throw new Error(`${count} messages were found`)
  }
  const reads = { 'read, no CRC': read(false), 'read, with CRC': read(true) }
  return Object.entries({ encode, ...reads, 'decode to objects': decode }).map(([name, run]) => {
    return {
      name: `${name}, ${bodyBytes} B body`,
      unitCount: RECORD_COUNT,
      bytes: bytes.length,
      run,
    }
  })
}
