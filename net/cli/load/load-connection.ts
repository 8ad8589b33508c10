import type { Socket } from 'node:net'
import { performance } from '../../../engine/base/real-timers.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { type FrameSink, FrameSplitter, type RawFrame } from '../../remoting/frame-splitter.ts'
import { LoadOutput } from './load-output.ts'
import { closeLoadSocket, openLoadSocket, type SocketOwner } from './load-socket.ts'
import { OpaqueSlots } from './opaque-slots.ts'
import { ResponseHeader } from './response-header.ts'

/** Decides what a connection sends. `Request` is what it wants to know again with a response. */
export interface ConnectionDriver<Request> {
  /** Whether it needs the bodies of responses. Otherwise large ones are skipped, not collected. */
  readonly readsBodies: boolean
  /** Takes a response, of which the connection has the header and the times. */
  onResponse(request: Request, connection: LoadConnection<Request>, frame: RawFrame): void
  /** Called after all responses of one read. */
  onRead?(connection: LoadConnection<Request>): void
  onFailure(error: Error): void
}

const FRAME_BYTES_MAX = 64 * MIB
const SKIPPED_FRAME_BYTES_MIN = 16 * KIB

/** One connection of a load. The requests that follow a read leave with one write. */
export class LoadConnection<Request> implements SocketOwner, FrameSink {
  /** Its position among the connections of its driver. */
  readonly index: number
  readonly output = new LoadOutput()
  readonly slots: OpaqueSlots
  /** The current response, the size of its body, the start of its latency and its arrival. */
  readonly header = new ResponseHeader()
  bodyBytes = 0
  sinceMs = Number.NaN
  readMs = Number.NaN
  readonly #driver: ConnectionDriver<Request>
  readonly #splitter: FrameSplitter
  /** By slot. */
  readonly #requests: Request[] = []
  readonly #sinceMs: Float64Array
  #socket!: Socket

  private constructor(index: number, slotCount: number, driver: ConnectionDriver<Request>) {
    this.index = index
    this.slots = new OpaqueSlots(slotCount)
    this.#sinceMs = new Float64Array(slotCount)
    this.#driver = driver
    const frameBytesMax = driver.readsBodies ? FRAME_BYTES_MAX : SKIPPED_FRAME_BYTES_MIN
    this.#splitter = new FrameSplitter(this, frameBytesMax)
  }

  /**
   * Connects all connections or none. Each has a slot for each request in flight.
   * @throws {RemotingError} `REMOTING_CONNECT_FAILED`
   */
  static async open<Request>(
    plans: readonly (readonly [address: string, slotCount: number])[],
    driver: ConnectionDriver<Request>,
  ): Promise<LoadConnection<Request>[]> {
    const connections: LoadConnection<Request>[] = []
    try {
      for (const [address, slotCount] of plans) {
        const connection = new LoadConnection(connections.length, slotCount, driver)
        connection.#socket = await openLoadSocket(address, connection)
        connections.push(connection)
      }
    } catch (error) {
      for (const connection of connections) connection.close()
      throw error
    }
    return connections
  }

  /** Takes a slot, and returns the opaque for the frame, which the caller adds to the output. */
  expect(request: Request, sinceMs: number): number {
    const slot = this.slots.take()
    this.#requests[slot] = request
    this.#sinceMs[slot] = sinceMs
    return this.slots.opaqueOf(slot)
  }

  flush(): void {
    this.output.flush(this.#socket)
  }

  close(): void {
    closeLoadSocket(this.#socket)
  }

  onBytes(received: Buffer, length: number): void {
    this.readMs = performance.now()
    this.#splitter.feed(received, length)
    this.#driver.onRead?.(this)
    this.flush()
  }

  onFrame(frame: RawFrame): boolean {
    return this.onOversized(frame, frame.bodyEnd - frame.frameStart)
  }

  onOversized(frame: RawFrame, frameBytes: number): boolean {
    this.header.read(frame)
    const slot = this.slots.release(this.header.opaque)
    // Requests of the broker have opaques of their own.
    if (slot === -1) return true
    this.bodyBytes = frame.frameStart + frameBytes - frame.headerEnd
    this.sinceMs = this.#sinceMs[slot]!
    this.#driver.onResponse(this.#requests[slot]!, this, frame)
    return true
  }

  onFailure(error: Error): void {
    this.#driver.onFailure(error)
  }
}
