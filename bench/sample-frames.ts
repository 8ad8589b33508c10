/** Creates the suites' input: frames as from the Java client, and records as from the broker. */
import { hostOf } from '../engine/format/host.ts'
import {
  createRecordSource,
  encodeRecord,
  type RecordSource,
  recordBytes,
} from '../engine/format/record-encoder.ts'
import { FrameSplitter, type RawFrame } from '../net/remoting/frame-splitter.ts'
import { RequestFrames } from './counts/request-frames.ts'

const TOPIC = 'BenchmarkTopic'
const BROKER_NAME = 'broker-a'
const HOST = hostOf('127.0.0.1', 10911)
const BORN_MS = 1_700_000_000_000
const FRAME_BYTES_MAX = 0x100_0000
const PROPERTIES =
  'UNIQ_KEY\u0001C0A801021F9014DAD5DC0A3B5C7D0001\u0002WAIT\u0001true\u0002TAGS\u0001TagA\u0002'

/** Creates `count` frames. Sends are of the realistic mix, with this mean body size. */
export function sampleFrames(request: 'send' | 'pull', count: number, bodyBytes?: number): Buffer {
  return new RequestFrames(BROKER_NAME, bodyBytes).take(request, count)
}

/** Finds the frames in `bytes`. */
export function splitFrames(bytes: Buffer): RawFrame[] {
  const frames: RawFrame[] = []
  const onFrame = (frame: RawFrame): boolean => frames.push({ ...frame }) > 0
  new FrameSplitter({ onFrame }, FRAME_BYTES_MAX).feed(bytes, bytes.length)
  return frames
}

/** A message as the send handler passes it to the log. */
export function sampleSource(bodyBytes: number): RecordSource {
  const [topic, properties] = [Buffer.from(TOPIC), Buffer.from(PROPERTIES)]
  const parts = { topic, properties, body: Buffer.alloc(bodyBytes, 'x') }
  const ends = { topicEnd: topic.length, propertiesEnd: properties.length, bodyEnd: bodyBytes }
  const origin = { bornTimestampMs: BORN_MS, bornHost: HOST, storeHost: HOST }
  return Object.assign(createRecordSource(), parts, ends, origin)
}

/** Creates `count` records. */
export function sampleRecords(count: number, bodyBytes: number): Buffer {
  const source = sampleSource(bodyBytes)
  const size = recordBytes(source)
  const records = Buffer.alloc(count * size)
  for (let index = 0; index < count; index++) {
    encodeRecord(records, index * size, source, index, index * size, BORN_MS)
  }
  return records
}
