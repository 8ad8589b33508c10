import type { Socket } from 'node:net'
import { LaneOutput } from './lane-output.ts'
import { closeLaneSocket, type LaneOwner, openLaneSocket } from './lane-socket.ts'
import { OpaqueSlots } from './opaque-slots.ts'
import { ResponseHeader } from './response-header.ts'
import { ResponseSplitter } from './response-splitter.ts'
import type { SendPool } from './send-pool.ts'
import type { SendTemplate } from './send-template.ts'

export interface SendLaneOwner {
  /** Called for each successful send. @param sinceMs from {@link SendLane.send} */
  onAck(bodyBytes: number, sinceMs: number, nowMs: number): void
  onRefusal(code: number, remark: string, nowMs: number): void
  /** Called after all responses of one read, to send more. */
  onAcks(lane: SendLane): void
  onFailure(error: Error): void
}

/** The sends of one connection. */
export interface SendLaneShape {
  readonly address: string
  readonly pool: SendPool
  /** Maximum number of requests in flight. */
  readonly slotCount: number
}

/** One connection that sends. The commits and sends that follow a read leave with one write. */
export class SendLane implements LaneOwner {
  readonly #owner: SendLaneOwner
  readonly #pool: SendPool
  readonly #slots: OpaqueSlots
  /** The request in each slot, its topic, and the start of its latency. */
  readonly #templates: SendTemplate[] = []
  readonly #topicIndexes: Int32Array
  readonly #sinceMs: Float64Array
  readonly #output = new LaneOutput()
  readonly #header = new ResponseHeader()
  readonly #splitter = new ResponseSplitter((buffer, start, end) => {
    this.#onHeader(buffer, start, end)
  })
  #readMs = 0
  #socket: Socket | undefined

  private constructor({ pool, slotCount }: SendLaneShape, owner: SendLaneOwner) {
    this.#owner = owner
    this.#pool = pool
    this.#slots = new OpaqueSlots(slotCount)
    this.#topicIndexes = new Int32Array(slotCount)
    this.#sinceMs = new Float64Array(slotCount)
  }

  /** Connects a lane. @throws {RemotingError} `REMOTING_CONNECT_FAILED` */
  static async open(shape: SendLaneShape, owner: SendLaneOwner): Promise<SendLane> {
    const lane = new SendLane(shape, owner)
    lane.#socket = await openLaneSocket(shape.address, lane)
    return lane
  }

  get isFull(): boolean {
    return this.#slots.isFull
  }

  get inFlightCount(): number {
    return this.#slots.takenCount
  }

  /**
   * Sends one request with the next {@link flush}. The lane must not be full.
   * @param sinceMs the start of its latency
   */
  send(sinceMs: number, wallMs: number): void {
    const slot = this.#slots.take()
    const opaque = this.#slots.opaqueOf(slot)
    this.#templates[slot] = this.#pool.write(this.#output, opaque, wallMs, sinceMs)
    this.#topicIndexes[slot] = this.#pool.topicIndex
    this.#sinceMs[slot] = sinceMs
  }

  /** Writes all requests since the last flush. */
  flush(): void {
    if (this.#socket !== undefined) this.#output.flush(this.#socket)
  }

  onBytes(received: Buffer, length: number): void {
    this.#readMs = performance.now()
    this.#splitter.feed(received, length)
    this.#owner.onAcks(this)
    // The last commits have no send behind them.
    this.flush()
  }

  onFailure(error: Error): void {
    this.#owner.onFailure(error)
  }

  close(): void {
    if (this.#socket !== undefined) closeLaneSocket(this.#socket)
  }

  #onHeader(buffer: Buffer, start: number, end: number): void {
    const header = this.#header
    header.read(buffer, start, end)
    const slot = this.#slots.release(header.opaque)
    // Requests of the broker have opaques of their own.
    if (slot === -1) return
    if (header.code !== 0) {
      this.#owner.onRefusal(header.code, header.remark, this.#readMs)
      return
    }
    const { bodyBytes, producerGroup } = this.#templates[slot]!
    this.#pool.commits?.write(
      this.#output,
      producerGroup,
      this.#topicIndexes[slot]!,
      buffer,
      start,
      end,
    )
    this.#owner.onAck(bodyBytes, this.#sinceMs[slot]!, this.#readMs)
  }
}
