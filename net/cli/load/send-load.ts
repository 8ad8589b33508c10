import type { Deferred } from '../../../engine/base/deferred.ts'
import type { PhaseLimits } from './bench-options.ts'
import type { LatencyLog } from './latency-log.ts'
import { type LoadFigures, type LoadMeter, measurePhase, type OnProgress } from './load-meter.ts'
import type { MixShape } from './mix/message-mix.ts'
import { SendLane, type SendLaneOwner, type SendLaneShape } from './send-lane.ts'
import { SendSchedule, type Waiting } from './send-schedule.ts'

export interface SendPhase extends PhaseLimits {
  /** Messages a second, on a schedule; undefined sends as fast as acks come back. */
  readonly ratePerSecond: number | undefined
  /** How to wait for the next scheduled request. @default spin */
  readonly waiting?: Waiting | undefined
  readonly latencies: LatencyLog
  readonly onProgress: OnProgress
  /** Called for each acknowledged request, with the start of its latency. */
  readonly onAck?: (sinceMs: number) => void
  /** Called for each request that is rejected without ending the phase. */
  readonly onRefusal?: () => void
}

/** A phase in progress. */
interface RunningPhase {
  readonly meter: LoadMeter
  readonly onAck: SendPhase['onAck']
  readonly onRefusal: SendPhase['onRefusal']
  readonly schedule: SendSchedule | undefined
  readonly requestCountMax: number
  readonly endMs: number
  readonly done: Deferred<void>
  sentCount: number
  /** Nothing more is sent; requests in flight may still be answered. */
  isOver: boolean
}

/** Sends over many connections at once, in phases: a warm-up, a measurement. */
export class SendLoad implements SendLaneOwner {
  /** Mean size of the requests, with their headers. */
  readonly meanRequestBytes: number
  readonly mix: MixShape
  readonly #lanes: SendLane[] = []
  readonly #batchCount: number
  #running: RunningPhase | undefined
  #failure: Error | undefined
  #laneIndex = 0

  private constructor(shapes: readonly SendLaneShape[]) {
    const bytes = shapes.reduce((sum, { pool }) => sum + pool.meanRequestBytes, 0)
    this.meanRequestBytes = bytes / shapes.length
    this.mix = shapes[0]!.pool.shape.mix
    this.#batchCount = this.mix.batchCount
  }

  /** Connects one lane for each of `shapes`. @throws {RemotingError} `REMOTING_CONNECT_FAILED` */
  static async open(shapes: readonly SendLaneShape[]): Promise<SendLoad> {
    const load = new SendLoad(shapes)
    try {
      for (const shape of shapes) load.#lanes.push(await SendLane.open(shape, load))
    } catch (error) {
      load.close()
      throw error
    }
    return load
  }

  /** Runs one phase until its last ack. @throws {LoadError} {@link LoadMeter}'s codes */
  async run(phase: SendPhase): Promise<LoadFigures> {
    if (this.#failure !== undefined) throw this.#failure
    try {
      return await measurePhase(phase, (meter, done) => {
        const running = this.#begin(phase, meter, done)
        this.#running = running
        if (running.schedule === undefined) for (const lane of this.#lanes) this.onAcks(lane)
        else this.#sendDue(running, running.schedule)
      })
    } finally {
      this.#running = undefined
    }
  }

  /** Ends the running phase early: it sends nothing more, not even requests that are overdue. */
  stop(): void {
    if (this.#running === undefined) return
    this.#running.isOver = true
    this.#endWhenAnswered(this.#running)
  }

  close(): void {
    for (const lane of this.#lanes.splice(0)) lane.close()
  }

  onAck(bodyBytes: number, sinceMs: number, nowMs: number): void {
    this.#running?.meter.record(this.#batchCount, bodyBytes, sinceMs, nowMs)
    this.#running?.onAck?.(sinceMs)
  }

  onRefusal(code: number, remark: string, nowMs: number): void {
    this.#running?.meter.refuse(code, remark, nowMs)
    this.#running?.onRefusal?.()
  }

  onAcks(lane: SendLane): void {
    const running = this.#running
    if (running === undefined) return
    if (running.schedule === undefined) this.#refill(lane, running)
    this.#endWhenAnswered(running)
  }

  onFailure(error: Error): void {
    this.#failure ??= error
    this.#running?.done.reject(error)
  }

  #begin(phase: SendPhase, meter: LoadMeter, done: Deferred<void>): RunningPhase {
    const { ratePerSecond, messageCountMax, durationMs, waiting } = phase
    const startMs = performance.now()
    const requestRate = ratePerSecond === undefined ? undefined : ratePerSecond / this.#batchCount
    return {
      meter,
      done,
      onAck: phase.onAck,
      onRefusal: phase.onRefusal,
      schedule:
        requestRate === undefined ? undefined : new SendSchedule(requestRate, startMs, waiting),
      requestCountMax: Math.ceil(messageCountMax / this.#batchCount),
      endMs: startMs + durationMs,
      sentCount: 0,
      isOver: false,
    }
  }

  /** Sends as many requests as the lane has room for. */
  #refill(lane: SendLane, running: RunningPhase): void {
    const nowMs = performance.now()
    const wallMs = Date.now()
    while (!lane.isFull && this.#hasMore(running, nowMs)) {
      lane.send(nowMs, wallMs)
      running.sentCount += 1
    }
    lane.flush()
  }

  /** Sends the requests that are due, if the lanes have room, and waits for the next one. */
  #sendDue(running: RunningPhase, schedule: SendSchedule): void {
    if (this.#running !== running) return
    const nowMs = performance.now()
    const wallMs = Date.now()
    while (schedule.nextMs <= nowMs && this.#hasMore(running, schedule.nextMs)) {
      const lane = this.#nextFreeLane()
      if (lane === undefined) break
      lane.send(schedule.nextMs, wallMs)
      running.sentCount += 1
      schedule.advance()
    }
    for (const lane of this.#lanes) lane.flush()
    if (this.#hasMore(running, schedule.nextMs)) {
      schedule.wait(nowMs, () => this.#sendDue(running, schedule))
    } else this.#endWhenAnswered(running)
  }

  #nextFreeLane(): SendLane | undefined {
    for (let tried = 0; tried < this.#lanes.length; tried++) {
      const lane = this.#lanes[this.#laneIndex]!
      this.#laneIndex = (this.#laneIndex + 1) % this.#lanes.length
      if (!lane.isFull) return lane
    }
    return undefined
  }

  /** Whether a request that would start at `startMs` is still to be sent. */
  #hasMore(running: RunningPhase, startMs: number): boolean {
    running.isOver ||= running.sentCount >= running.requestCountMax || startMs >= running.endMs
    return !running.isOver
  }

  #endWhenAnswered(running: RunningPhase): void {
    if (running.isOver && this.#inFlightCount() === 0) running.done.resolve()
  }

  #inFlightCount(): number {
    let count = 0
    for (const lane of this.#lanes) count += lane.inFlightCount
    return count
  }
}
