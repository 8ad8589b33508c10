import { ResponseCode } from '../../protocol/response-code.ts'
import type { RawFrame } from '../../remoting/frame-splitter.ts'
import { pullFrames, type Reading } from './consumer-frames.ts'
import type { OffsetFrames } from './frame-template.ts'
import { Load } from './load.ts'
import type { LoadConnection } from './load-connection.ts'
import type { Phase } from './load-meter.ts'
import { dealt, type FullQueue } from './load-target.ts'

/** A prime number. */
const STRIDE = 7919

/** Pulls from its queues in rotation. */
interface Reader {
  readonly cursors: readonly Cursor[]
  index: number
}

interface Cursor {
  readonly queue: FullQueue
  readonly frames: OffsetFrames
  offset: number
}

/** Pulls stored messages. At the end of a queue it starts again from the beginning. */
export class PullLoad extends Load<Reader> {
  readonly #reading: Reading
  readonly #queues: readonly (readonly FullQueue[])[]
  /** For each connection. */
  #readers: readonly (readonly Reader[])[] = []

  /** @param queues for each broker that has any */
  constructor(reading: Reading, queues: readonly (readonly FullQueue[])[]) {
    super(queues.map(([queue]) => queue!.address))
    this.#reading = reading
    this.#queues = queues.map(strided)
  }

  /** Each pull in flight has a reader of its own. */
  override connect(length: number, inFlight: number): Promise<void> {
    const brokerCount = this.#queues.length
    this.#readers = Array.from({ length }, (_, connection) => {
      const broker = connection % brokerCount
      const count = Math.ceil((length - broker) / brokerCount) * inFlight
      const first = Math.floor(connection / brokerCount) * inFlight
      return Array.from({ length: inFlight }, (_unused, index) => {
        return readerOf(this.#reading, this.#queues[broker]!, first + index, count)
      })
    })
    return super.connect(length, inFlight)
  }

  onResponse(reader: Reader, connection: LoadConnection<Reader>, frame: RawFrame): void {
    const { header, readMs } = connection
    const cursor = reader.cursors[reader.index]!
    const { minOffset, endOffset } = cursor.queue
    const nextOffset = header.nextBeginOffset(frame)
    if (header.code === ResponseCode.SUCCESS && nextOffset > cursor.offset) {
      this.meter.record(
        nextOffset - cursor.offset,
        connection.bodyBytes,
        connection.sinceMs,
        readMs,
      )
      cursor.offset = nextOffset < endOffset ? nextOffset : minOffset
    } else if (header.isQueueEnd) cursor.offset = minOffset
    else this.meter.refuse(header.code, header.remark, readMs)
    reader.index = (reader.index + 1) % reader.cursors.length
    if (this.hasMore(readMs)) pull(reader, connection, readMs)
  }

  protected begin(_phase: Phase, nowMs: number): void {
    for (const connection of this.connections) {
      for (const reader of this.#readers[connection.index]!) pull(reader, connection, nowMs)
    }
  }
}

function pull(reader: Reader, connection: LoadConnection<Reader>, nowMs: number): void {
  const { frames, offset } = reader.cursors[reader.index]!
  frames.write(connection.output, connection.expect(reader, nowMs), offset)
}

/**
 * The reader `number` of a broker's `count`. With fewer readers than queues, each gets several;
 * with more, several read the same queue from different offsets.
 */
function readerOf(
  reading: Reading,
  all: readonly FullQueue[],
  number: number,
  count: number,
): Reader {
  const isShared = all.length <= count
  const own = isShared ? [all[number % all.length]!] : dealt(all, number, count)
  const cursors = own.map((queue): Cursor => {
    const { minOffset, endOffset, queueId } = queue
    const passedCount = isShared ? Math.floor((number / count) * (endOffset - minOffset)) : 0
    return { queue, frames: pullFrames(reading, queue, queueId), offset: minOffset + passedCount }
  })
  return { cursors, index: 0 }
}

/**
 * Reorders many queues so that neighbours in the log are far apart. Topics are filled one after the
 * other; readers in that order would find each other's pages in memory.
 */
function strided(queues: readonly FullQueue[]): readonly FullQueue[] {
  if (queues.length <= STRIDE || queues.length % STRIDE === 0) return queues
  return queues.map((_, index) => queues[(index * STRIDE) % queues.length]!)
}
