/** Writes records around bodies that are already in their places, see RecordSeries. */
import {
  headBytes,
  LENGTHS_BYTES,
  setHead,
  setHosts,
  writeHead,
} from '../../format/assembly/record.ts'
import { BODY_CRC_AT } from '../../format/record-offsets.ts'
import { copyExactly, write32 } from '../../simd/assembly/bytes.ts'
import { crc } from '../../simd/assembly/crc.ts'
import {
  SERIES_BODIES,
  SERIES_BORN_TIMESTAMP,
  SERIES_COUNT,
  SERIES_HOSTS,
  SERIES_HOSTS_BYTES,
  SERIES_PHYSICAL_OFFSET,
  SERIES_QUEUE_ID,
  SERIES_QUEUE_OFFSET,
  SERIES_START,
  SERIES_TOPIC,
  SERIES_TOPIC_BYTES,
} from '../series-memory.ts'

const BODY_LENGTH_BYTES: usize = 4

/** Writes everything but the bodies of the records that `series` describes. */
export function writeSeries(series: usize): void {
  setHosts(series + SERIES_HOSTS, SERIES_HOSTS_BYTES)
  const bornTimestampMs = <i64>load<f64>(series, SERIES_BORN_TIMESTAMP)
  setHead(0, 0, bornTimestampMs, 0)
  const queueId = load<i32>(series, SERIES_QUEUE_ID)
  const topicBytes = <usize>load<u32>(series, SERIES_TOPIC_BYTES)
  let queueOffset = <i64>load<f64>(series, SERIES_QUEUE_OFFSET)
  let physicalOffset = <i64>load<f64>(series, SERIES_PHYSICAL_OFFSET)
  let record = <usize>load<u32>(series, SERIES_START)
  let length = series + SERIES_BODIES
  const end = length + <usize>load<u32>(series, SERIES_COUNT) * BODY_LENGTH_BYTES
  for (; length < end; length += BODY_LENGTH_BYTES) {
    const bodyBytes = load<i32>(length)
    const body = record + headBytes
    const bodyEnd = body + bodyBytes
    const recordBytes = <i32>headBytes + bodyBytes + LENGTHS_BYTES + <i32>topicBytes
    writeHead(record, recordBytes, queueId, queueOffset, physicalOffset, bodyBytes)
    write32(record + BODY_CRC_AT, crc(body, bodyEnd))
    store<u8>(bodyEnd, <u8>topicBytes)
    copyExactly(bodyEnd + 1, series + SERIES_TOPIC, topicBytes)
    store<u16>(bodyEnd + 1 + topicBytes, 0)
    record += recordBytes
    physicalOffset += recordBytes
    queueOffset += 1
  }
}
