import type { Socket } from 'node:net'
import { decodeHeader } from '../../protocol/header-table.ts'
import { decodeOffsetInfo } from '../../protocol/pop/offset-info.ts'
import { POP_MESSAGE_COUNT_MAX, PopMessageResponseHeader } from '../../protocol/pop/pop-headers.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { LaneOutput } from './lane-output.ts'
import { closeLaneSocket, type LaneOwner, openLaneSocket } from './lane-socket.ts'
import type { LoadMeter } from './load-meter.ts'
import type { LoadTarget } from './load-target.ts'
import { OPAQUE_FIRST } from './opaque-slots.ts'
import { PopFrames, type PopShape } from './pop-frames.ts'
import { ResponseHeader } from './response-header.ts'
import { ResponseSplitter } from './response-splitter.ts'

/** The phase that a lane works for. */
export interface PopWork {
  readonly meter: LoadMeter
  /** The next pop from a broker; undefined when there is nothing more to pop. */
  next(target: LoadTarget): PopShape | undefined
  /** Called when a topic of the broker has no more messages for the group. */
  onDrained(target: LoadTarget, topic: string): void
  /** Called when the lane has no request in flight, and sends none. */
  onIdle(): void
}

/** Pops, acknowledges each message, and pops again when all of them are acknowledged. */
interface Reader {
  shape: PopShape | undefined
  sinceMs: number
  bytes: number
  ackedCount: number
  pendingCount: number
}

/** A reader has one opaque for its pop, followed by one for each acknowledgement. */
const READER_OPAQUES = 1 + POP_MESSAGE_COUNT_MAX

/** One connection with its readers. */
export class PopLane implements LaneOwner {
  readonly onFailure: (error: Error) => void
  readonly #target: LoadTarget
  readonly #readers: readonly Reader[]
  readonly #output = new LaneOutput()
  readonly #frames = new PopFrames(this.#output)
  readonly #header = new ResponseHeader()
  readonly #splitter = new ResponseSplitter((buffer, start, end, bodyBytes) => {
    this.#onHeader(buffer, start, end, bodyBytes)
  })
  #socket!: Socket
  #work!: PopWork
  #busyCount = 0
  #readMs = 0

  private constructor(target: LoadTarget, readerCount: number, onFailure: (error: Error) => void) {
    this.onFailure = onFailure
    this.#target = target
    this.#readers = Array.from({ length: readerCount }, () => {
      return { shape: undefined, sinceMs: 0, bytes: 0, ackedCount: 0, pendingCount: 0 }
    })
  }

  /** Connects a lane. @throws {RemotingError} `REMOTING_CONNECT_FAILED` */
  static async open(
    target: LoadTarget,
    readerCount: number,
    onFailure: (error: Error) => void,
  ): Promise<PopLane> {
    const lane = new PopLane(target, readerCount, onFailure)
    lane.#socket = await openLaneSocket(target.control.address, lane)
    return lane
  }

  begin(work: PopWork): void {
    this.#work = work
    this.#readMs = performance.now()
    this.#busyCount = this.#readers.length
    for (const index of this.#readers.keys()) this.#pop(index)
    this.#output.flush(this.#socket)
  }

  onBytes(received: Buffer, length: number): void {
    this.#readMs = performance.now()
    this.#splitter.feed(received, length)
    this.#output.flush(this.#socket)
  }

  close(): void {
    closeLaneSocket(this.#socket)
  }

  #pop(index: number): void {
    const shape = this.#work.next(this.#target)
    if (shape === undefined) {
      this.#busyCount -= 1
      if (this.#busyCount === 0) this.#work.onIdle()
      return
    }
    const start = { shape, sinceMs: this.#readMs, bytes: 0, ackedCount: 0, pendingCount: 1 }
    Object.assign(this.#readers[index]!, start)
    this.#frames.addPop(shape, OPAQUE_FIRST + index * READER_OPAQUES)
  }

  #onHeader(buffer: Buffer, start: number, end: number, bodyBytes: number): void {
    const header = this.#header
    header.read(buffer, start, end)
    const { code, opaque } = header
    const index = Math.floor((opaque - OPAQUE_FIRST) / READER_OPAQUES)
    const reader = this.#readers[index]
    // Requests of the broker have opaques of their own.
    if (reader === undefined || reader.pendingCount === 0) return
    const isPop = (opaque - OPAQUE_FIRST) % READER_OPAQUES === 0
    if (isPop && (code === ResponseCode.SUCCESS || code === ResponseCode.POLLING_TIMEOUT)) {
      reader.bytes = bodyBytes
      this.#acknowledge(reader, header.fieldsOf(buffer, start, end), opaque + 1)
    } else if (code === ResponseCode.SUCCESS) reader.ackedCount += 1
    else this.#work.meter.refuse(code, header.remark, this.#readMs)
    reader.pendingCount -= 1
    if (reader.pendingCount > 0) return
    const { ackedCount, bytes, sinceMs } = reader
    if (ackedCount > 0) this.#work.meter.record(ackedCount, bytes, sinceMs, this.#readMs)
    this.#pop(index)
  }

  #acknowledge(reader: Reader, fields: ReadonlyMap<string, string>, firstOpaque: number): void {
    const shape = reader.shape!
    const header = decodeHeader(PopMessageResponseHeader, fields)
    const ofPop = {
      popTimeMs: header.popTime,
      invisibleMs: header.invisibleTime,
      reviveQueueId: header.reviveQid,
      brokerName: shape.brokerName,
    }
    let count = 0
    for (const { queueId, queueOffsets, retryKind, startOffset } of decodeOffsetInfo(header)) {
      const info = { queueId, retryKind, startOffset, ...ofPop }
      this.#frames.addAcks(shape, info, queueOffsets, firstOpaque + count)
      count += queueOffsets.length
    }
    reader.pendingCount += count
    // RocketMQ also finds nothing while other pops have locked the queues.
    if (count === 0 && header.restNum === 0) this.#work.onDrained(this.#target, shape.topic)
  }
}
