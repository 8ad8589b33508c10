import { setTimeout as sleep } from 'node:timers/promises'
import { FollowLane, type FollowLaneOwner, type FollowShape } from './follow-lane.ts'
import type { LatencyLog, LatencySummary } from './latency-log.ts'
import { fromMachineMs } from './machine-clock.ts'

/** Longest wait for the last message after the last ack. */
const ARRIVAL_MS_MAX = 5000
const POLL_MS = 10

/** The measurements of a {@link Follower}. */
export interface FollowFigures {
  readonly messageCount: number
  /** Latency from the time when the send was due until the message arrived. */
  readonly latency: LatencySummary
}

/** Consumes the messages of a load, and measures the latency of each. */
export class Follower implements FollowLaneOwner {
  readonly #lanes: FollowLane[] = []
  readonly #latencies: LatencyLog
  #sinceMs = 0
  #messageCount = 0
  #failure: Error | undefined

  private constructor(latencies: LatencyLog) {
    this.#latencies = latencies
  }

  /** Opens one connection for each of `shapes`. */
  static async open(shapes: readonly FollowShape[], latencies: LatencyLog): Promise<Follower> {
    const follower = new Follower(latencies)
    try {
      for (const shape of shapes) follower.#lanes.push(await FollowLane.open(shape, follower))
    } catch (error) {
      follower.close()
      throw error
    }
    return follower
  }

  /** Starts again from 0: only messages that are sent from now on count. */
  start(): void {
    this.#sinceMs = performance.now()
    this.#messageCount = 0
    this.#latencies.start(Date.now())
  }

  /** Ends an interval; returns its latencies. */
  endInterval(): LatencySummary {
    return this.#latencies.endInterval(Date.now())
  }

  /** Waits until `messageCount` messages have arrived, but not longer than a few seconds. */
  async finish(messageCount: number): Promise<FollowFigures> {
    const endMs = performance.now() + ARRIVAL_MS_MAX
    while (this.#messageCount < messageCount && performance.now() < endMs) {
      if (this.#failure !== undefined) throw this.#failure
      await sleep(POLL_MS)
    }
    this.endInterval()
    return { messageCount: this.#messageCount, latency: this.#latencies.summary() }
  }

  close(): void {
    for (const lane of this.#lanes.splice(0)) lane.close()
  }

  onMessage(stampMs: number, nowMs: number): void {
    const sinceMs = fromMachineMs(stampMs)
    // Messages of other producers have no such time in their bodies.
    if (!(sinceMs >= this.#sinceMs && sinceMs <= nowMs)) return
    this.#messageCount += 1
    this.#latencies.record(nowMs - sinceMs)
  }

  onFailure(error: Error): void {
    this.#failure ??= error
  }
}
