import { I16_BYTES } from '../base/units.ts'
import { bodyAt, HOST_V4_BYTES, topicLengthBytes } from '../format/record-format.ts'
import { writeHosts } from '../format/record-head.ts'
import { copyBytes } from '../simd/copy-bytes.ts'
import type { LinearMemory } from '../simd/linear-memory.ts'
import type { CommitLog, StagingRoom } from './commit-log.ts'
import type { QueueTail } from './queue-tail.ts'
import { CODE } from './series-code.ts'
import {
  SERIES_BODIES,
  SERIES_BORN_TIMESTAMP,
  SERIES_BYTES,
  SERIES_COUNT,
  SERIES_COUNT_MAX,
  SERIES_HOSTS,
  SERIES_PHYSICAL_OFFSET,
  SERIES_QUEUE_ID,
  SERIES_QUEUE_OFFSET,
  SERIES_START,
  SERIES_TOPIC,
  SERIES_TOPIC_BYTES,
} from './series-memory.ts'

const BODY_AT = bodyAt(HOST_V4_BYTES, HOST_V4_BYTES)
/** Length of a record without its body and topic. */
const OVERHEAD_BYTES = BODY_AT + topicLengthBytes(false) + I16_BYTES

/** What the messages of a series have in common. */
export interface SeriesSource {
  /** UTF-8, at most 127 bytes. */
  readonly topic: Buffer
  /** Both hosts have 8 bytes. */
  readonly bornHost: Buffer
  readonly storeHost: Buffer
  readonly bornTimestampMs: number
}

/**
 * Appends messages without properties to one queue: JavaScript copies only the bodies, and
 * WebAssembly code writes the records around them in one step.
 */
export class RecordSeries {
  readonly #log: CommitLog
  readonly #memory: LinearMemory
  readonly #writeSeries: (series: number) => number
  readonly #bytes: Buffer
  readonly #view: DataView
  readonly #at: number
  readonly #lengths: Int32Array
  readonly #room: StagingRoom = { start: 0, end: 0, physicalOffset: 0, storeTimestampMs: 0 }

  /** Undefined when the log has no linear memory. */
  static open(log: CommitLog): RecordSeries | undefined {
    return log.memory === undefined ? undefined : new RecordSeries(log, log.memory)
  }

  private constructor(log: CommitLog, memory: LinearMemory) {
    this.#log = log
    this.#memory = memory
    this.#writeSeries = memory.load<'writeSeries'>(CODE).writeSeries
    this.#bytes = memory.allot(SERIES_BYTES)
    this.#at = memory.positionOf(this.#bytes)
    const { buffer, byteOffset, length } = this.#bytes
    this.#view = new DataView(buffer, byteOffset, length)
    this.#lengths = new Int32Array(buffer, byteOffset + SERIES_BODIES, SERIES_COUNT_MAX)
  }

  /**
   * Appends a message for each of `bodies` from `first` on, as far as there is room.
   * @returns the number of messages; 0 when the log cannot take them in this way
   */
  append(
    source: SeriesSource,
    tail: QueueTail,
    bodies: readonly Uint8Array[],
    first: number,
  ): number {
    const room = this.#room
    // Readers that wait for the next messages need the place of each.
    if (tail.recent !== undefined || !this.#log.findRoom(room)) return 0
    const { messageBytesMax } = this.#log
    const overhead = OVERHEAD_BYTES + source.topic.length
    const countMax = Math.min(bodies.length - first, SERIES_COUNT_MAX)
    let at = room.start
    let count = 0
    for (; count < countMax; count += 1) {
      const body = bodies[first + count]!
      const { length } = body
      const isTooLong = length > messageBytesMax || at + overhead + length > room.end
      if (isTooLong) break
      this.#memory.bytes.set(body, at + BODY_AT)
      this.#lengths[count] = length
      at += overhead + length
    }
    if (count === 0) return 0
    this.#write(source, tail, count)
    this.#log.takeRecords(room, at)
    const end = room.physicalOffset + at - room.start
    this.#log.takeQueue(tail, tail.nextQueueOffset + count, end)
    return count
  }

  #write(source: SeriesSource, tail: QueueTail, count: number): void {
    const { topic, bornHost, storeHost } = source
    const view = this.#view
    view.setInt32(SERIES_START, this.#room.start, true)
    view.setInt32(SERIES_COUNT, count, true)
    view.setFloat64(SERIES_PHYSICAL_OFFSET, this.#room.physicalOffset, true)
    view.setFloat64(SERIES_QUEUE_OFFSET, tail.nextQueueOffset, true)
    view.setInt32(SERIES_QUEUE_ID, tail.queueId, true)
    view.setInt32(SERIES_TOPIC_BYTES, topic.length, true)
    view.setFloat64(SERIES_BORN_TIMESTAMP, source.bornTimestampMs, true)
    writeHosts(view, SERIES_HOSTS, bornHost, this.#room.storeTimestampMs, storeHost)
    copyBytes(topic, 0, topic.length, this.#bytes, SERIES_TOPIC)
    this.#writeSeries(this.#at)
  }
}
