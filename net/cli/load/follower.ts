import { I64_BYTES } from '../../../engine/base/units.ts'
import {
  createRecordView,
  RecordVerdict,
  type RecordView,
  readRecord,
} from '../../../engine/format/record-decoder.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { RawFrame } from '../../remoting/frame-splitter.ts'
import { pullFrames } from './consumer-frames.ts'
import { LoadError, refusal } from './errors.ts'
import type { OffsetFrames } from './frame-template.ts'
import type { LatencyLog } from './latency-log.ts'
import { type ConnectionDriver, LoadConnection } from './load-connection.ts'
import { LoadSigner } from './load-signer.ts'
import type { QueueEnd } from './load-target.ts'
import { fromMachineMs } from './machine-clock.ts'
import { MessageTally } from './tally.ts'

/** The queues of one broker that one connection follows from their ends. */
export interface FollowShape {
  readonly queues: readonly QueueEnd[]
  readonly consumerGroup: string
  readonly messageCountMax: number
}

interface Cursor {
  readonly frames: OffsetFrames
  offset: number
}

/** As in the Java client. */
const SUSPEND_MS = 15_000
const STRUCTURE_ONLY = { checkCrc: false } as const
/** Each process measures its own offset to the machine's clock. */
const CLOCK_ERROR_MS = 1

/** Waits for messages by long polling, with one pull for each queue, and measures their latency. */
export class Follower implements ConnectionDriver<Cursor>, Disposable {
  readonly readsBodies = true
  /** Messages that were due earlier, by `performance.now()`, are ignored. */
  sinceMsMin = 0
  protected readonly latencies: LatencyLog
  readonly #tally = new MessageTally()
  readonly #view = createRecordView()
  #connections: readonly LoadConnection<Cursor>[] = []
  /** The pulls that wait for the end of a pause; undefined without one. */
  #paused: [Cursor, LoadConnection<Cursor>][] | undefined
  #failure: Error | undefined

  constructor(latencies: LatencyLog) {
    this.latencies = latencies
  }

  /** The messages of a load that have arrived. @throws the failure of a pull */
  get tally(): MessageTally {
    if (this.#failure !== undefined) throw this.#failure
    return this.#tally
  }

  /** Replaces the connections with one for each of `shapes`, and pulls from every queue. */
  async follow(shapes: readonly FollowShape[]): Promise<void> {
    this[Symbol.dispose]()
    const common = { suspendMs: SUSPEND_MS, signer: LoadSigner.given() }
    this.#connections = await LoadConnection.open(
      shapes.map(({ queues }) => [queues[0]!.address, queues.length]),
      this,
    )
    this.#paused = shapes.flatMap(({ queues, ...reading }, index) => {
      return queues.map((queue): [Cursor, LoadConnection<Cursor>] => {
        const frames = pullFrames({ ...reading, ...common }, queue, queue.queueId)
        return [{ frames, offset: queue.endOffset }, this.#connections[index]!]
      })
    })
    this.setPaused(false)
  }

  /** A pause sends no more pulls. Those in flight are still answered. */
  setPaused(isPaused: boolean): void {
    for (const [cursor, connection] of isPaused ? [] : (this.#paused ?? []))
      pull(cursor, connection)
    this.#paused = isPaused ? (this.#paused ?? []) : undefined
    for (const connection of this.#connections) connection.flush()
  }

  onResponse(cursor: Cursor, connection: LoadConnection<Cursor>, frame: RawFrame): void {
    const { header } = connection
    if (header.code === ResponseCode.SUCCESS) this.#readRecords(frame, connection.readMs)
    else if (!header.isQueueEnd) throw refusal('a pull', header.code, header.remark)
    cursor.offset = header.nextBeginOffset(frame)
    if (this.#paused === undefined) pull(cursor, connection)
    else this.#paused.push([cursor, connection])
  }

  onFailure(error: Error): void {
    this.#failure ??= error
  }

  [Symbol.dispose](): void {
    for (const connection of this.#connections) connection.close()
  }

  /** Measures a message whose body begins with the time when its send was due. */
  protected onRecord(buffer: Buffer, { bodyStart, bodyEnd }: RecordView, nowMs: number): void {
    const stampMs = bodyEnd - bodyStart < I64_BYTES ? Number.NaN : buffer.readDoubleBE(bodyStart)
    const sinceMs = fromMachineMs(stampMs)
    // Messages of other producers have no such time in their bodies.
    if (!(sinceMs >= this.sinceMsMin && sinceMs <= nowMs + CLOCK_ERROR_MS)) return
    this.#tally.add(stampMs)
    this.latencies.record(nowMs - sinceMs)
  }

  #readRecords({ buffer, headerEnd, bodyEnd }: RawFrame, nowMs: number): void {
    const view = this.#view
    for (let at = headerEnd; at < bodyEnd; at += view.totalBytes) {
      const verdict = readRecord(buffer, at, bodyEnd, view, STRUCTURE_ONLY)
      if (verdict !== RecordVerdict.WHOLE) {
        throw new LoadError('LOAD_REFUSED', `the broker answers a pull with no record: ${verdict}`)
      }
      this.onRecord(buffer, view, nowMs)
    }
  }
}

function pull(cursor: Cursor, connection: LoadConnection<Cursor>): void {
  cursor.frames.write(connection.output, connection.expect(cursor, 0), cursor.offset)
}
