import type { Socket } from 'node:net'
import { I64_BYTES } from '../../../engine/base/units.ts'
import {
  createRecordView,
  RecordVerdict,
  readRecord,
} from '../../../engine/format/record-decoder.ts'
import { PULL_SYS_FLAG } from '../../protocol/pull-message.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { type FrameSink, FrameSplitter, type RawFrame } from '../../remoting/frame-splitter.ts'
import { LoadError, refusal } from './errors.ts'
import { closeLaneSocket, type LaneOwner, openLaneSocket } from './lane-socket.ts'
import type { QueuePosition } from './load-target.ts'
import { OpaqueSlots } from './opaque-slots.ts'
import { PullTemplate } from './pull-template.ts'
import { isQueueEnd, ResponseHeader, readNextBeginOffset } from './response-header.ts'

export interface FollowLaneOwner {
  /**
   * Called for each message.
   * @param stampMs the time in its body, by the machine's clock
   * @param nowMs the time of its arrival, by `performance.now()`
   */
  onMessage(stampMs: number, nowMs: number): void
  onFailure(error: Error): void
}

/** The queues to follow on one broker. */
export interface FollowShape {
  readonly address: string
  readonly brokerName: string
  readonly queues: readonly QueuePosition[]
  readonly consumerGroup: string
  readonly messageCountPerPull: number
}

interface FollowedQueue {
  readonly template: PullTemplate
  queueOffset: number
}

/** As in the Java client. */
const SUSPEND_MS = 15_000
const FRAME_BYTES_MAX = 64 * 1024 * 1024
const STRUCTURE_ONLY = { checkCrc: false } as const

/** One connection that waits for messages by long polling, one pull for each queue. */
export class FollowLane implements LaneOwner, FrameSink {
  readonly #owner: FollowLaneOwner
  readonly #queues: readonly FollowedQueue[]
  readonly #slots: OpaqueSlots
  readonly #splitter = new FrameSplitter(this, FRAME_BYTES_MAX)
  readonly #header = new ResponseHeader()
  readonly #view = createRecordView()
  #readMs = 0
  #isPaused = false
  #socket: Socket | undefined

  private constructor(queues: readonly FollowedQueue[], owner: FollowLaneOwner) {
    this.#owner = owner
    this.#queues = queues
    this.#slots = new OpaqueSlots(queues.length)
  }

  /** Connects, and pulls from every queue. */
  static async open(shape: FollowShape, owner: FollowLaneOwner): Promise<FollowLane> {
    const { address, brokerName, consumerGroup, messageCountPerPull } = shape
    const queues = shape.queues.map(({ topic, queueId, queueOffset }): FollowedQueue => {
      const template = new PullTemplate({
        topic,
        brokerName,
        queueId,
        consumerGroup,
        messageCountMax: messageCountPerPull,
        sysFlag: PULL_SYS_FLAG.SUBSCRIPTION | PULL_SYS_FLAG.SUSPEND,
        suspendMs: SUSPEND_MS,
      })
      return { template, queueOffset }
    })
    const lane = new FollowLane(queues, owner)
    lane.#socket = await openLaneSocket(address, lane)
    lane.#pull()
    return lane
  }

  onBytes(received: Buffer, length: number): void {
    this.#readMs = performance.now()
    this.#splitter.feed(received, length)
    if (!this.#isPaused) this.#pull()
  }

  onFailure(error: Error): void {
    this.#owner.onFailure(error)
  }

  onFrame(frame: RawFrame): boolean {
    const { buffer, headerStart, headerEnd, bodyEnd } = frame
    const header = this.#header
    header.read(buffer, headerStart, headerEnd)
    const slot = this.#slots.release(header.opaque)
    // Requests of the broker have opaques of their own.
    if (slot === -1) return true
    const queue = this.#queues[slot]!
    if (header.code === ResponseCode.SUCCESS) this.#readRecords(buffer, headerEnd, bodyEnd)
    else if (!isQueueEnd(header.code)) throw refusal('a pull', header.code, header.remark)
    queue.queueOffset = readNextBeginOffset(buffer, headerStart, headerEnd)
    return true
  }

  /** Sends no more pulls. Those in flight are still answered. */
  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#pull()
  }

  close(): void {
    this.pause()
    if (this.#socket !== undefined) closeLaneSocket(this.#socket)
  }

  #pull(): void {
    this.#socket?.cork()
    while (!this.#slots.isFull) {
      const slot = this.#slots.take()
      const { template, queueOffset } = this.#queues[slot]!
      this.#socket?.write(template.frame(this.#slots.opaqueOf(slot), queueOffset))
    }
    this.#socket?.uncork()
  }

  #readRecords(buffer: Buffer, start: number, end: number): void {
    const view = this.#view
    for (let at = start; at < end; at += view.totalBytes) {
      const verdict = readRecord(buffer, at, end, view, STRUCTURE_ONLY)
      if (verdict !== RecordVerdict.WHOLE) {
        throw new LoadError('LOAD_REFUSED', `the broker answers a pull with no record: ${verdict}`)
      }
      if (view.bodyEnd - view.bodyStart < I64_BYTES) continue
      this.#owner.onMessage(buffer.readDoubleBE(view.bodyStart), this.#readMs)
    }
  }
}
