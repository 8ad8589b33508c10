/**
 * Sends the realistic mix to Redis or Kafka as `agena bench send` does to a broker: prebuilt
 * requests, one write for each read, and the same account of the server's CPU time. Its argument is
 * a `StreamRequest` as JSON, its output a `Sample` as JSON.
 */
import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Deferred } from '../../../engine/base/deferred.ts'
import { TAIL_MS } from '../../../net/cli/load/catch-up.ts'
import { CpuAccount } from '../../../net/cli/load/cpu-account.ts'
import { LaneOutput } from '../../../net/cli/load/lane-output.ts'
import { closeLaneSocket, openLaneSocket } from '../../../net/cli/load/lane-socket.ts'
import { LatencyLog } from '../../../net/cli/load/latency-log.ts'
import { type LoadFigures, type LoadMeter, measurePhase } from '../../../net/cli/load/load-meter.ts'
import { realisticMix } from '../../../net/cli/load/mix/message-mix.ts'
import { routeRequests } from '../../../net/cli/load/mix/message-source.ts'
import { topicsOf } from '../../../net/cli/load/mix/mix-options.ts'
import { sampleOf } from '../measures/load-sample.ts'
import type { Sample } from '../measures/metrics.ts'
import { kafkaProtocol } from './kafka-protocol.ts'
import { redisProtocol } from './redis-protocol.ts'
import type { StreamRequest } from './stream-load.ts'
import { QUEUE_COUNT, type ResponseReader } from './stream-protocol.ts'

interface Lane {
  readonly socket: Socket
  readonly output: LaneOutput
  /** When the requests in flight were sent, the oldest first. */
  readonly sinceMs: number[]
}

interface Phase {
  readonly meter: LoadMeter
  readonly done: Deferred<void>
  readonly endMs: number
}

class StreamLoad {
  readonly #request: StreamRequest
  readonly #frames: readonly Buffer[]
  readonly #lanes: Lane[] = []
  #index = 0
  #phase: Phase | undefined

  constructor(request: StreamRequest, frames: readonly Buffer[]) {
    this.#request = request
    this.#frames = frames
  }

  async connect(read: ResponseReader): Promise<void> {
    const socket = await openLaneSocket(this.#request.address, {
      onBytes: (received, length) => this.#onResponses(lane, read(received, length)),
      onFailure: (error) => this.#phase?.done.reject(error),
    })
    const lane: Lane = { socket, output: new LaneOutput(), sinceMs: [] }
    this.#lanes.push(lane)
  }

  run(durationMs: number, latencies: LatencyLog): Promise<LoadFigures> {
    return measurePhase({ latencies, onProgress: () => undefined }, (meter, done) => {
      this.#phase = { meter, done, endMs: performance.now() + durationMs }
      for (const lane of this.#lanes) this.#onResponses(lane, 0)
    })
  }

  close(): void {
    for (const { socket } of this.#lanes) closeLaneSocket(socket)
  }

  #onResponses({ socket, output, sinceMs }: Lane, count: number): void {
    const { meter, done, endMs } = this.#phase!
    const { batch, bodyBytes, inFlight } = this.#request
    const nowMs = performance.now()
    for (const ms of sinceMs.splice(0, count)) meter.record(batch, batch * bodyBytes, ms, nowMs)
    if (nowMs >= endMs) {
      if (this.#lanes.every((lane) => lane.sinceMs.length === 0)) done.resolve()
      return
    }
    while (sinceMs.length < inFlight) {
      const frame = this.#frames[this.#index]!
      this.#index = (this.#index + 1) % this.#frames.length
      const at = output.reserve(frame.length)
      output.buffer.set(frame, at)
      sinceMs.push(nowMs)
    }
    output.flush(socket)
  }
}

async function measure(request: StreamRequest): Promise<Sample> {
  const { server, address, bodyBytes, batch } = request
  const protocol = server === 'Kafka' ? kafkaProtocol : redisProtocol(batch)
  const topics = topicsOf({ mix: 'realistic' })
  const requests = routeRequests(realisticMix(bodyBytes, batch), topics, QUEUE_COUNT)
  await protocol.prepare(address, requests)
  const frames = requests.map((one) => protocol.encode(one))
  const load = new StreamLoad(request, frames)
  const latencies = await LatencyLog.create(false)
  const cpu = new CpuAccount([request.pid])
  try {
    for (let lane = 0; lane < request.connections; lane++)
      await load.connect(protocol.createReader())
    if (request.warmupMs > 0) await load.run(request.warmupMs, latencies)
    await sleep(TAIL_MS)
    cpu.start()
    const figures = await load.run(request.durationMs, latencies)
    cpu.stopGenerator()
    await sleep(TAIL_MS)
    return sampleOf(figures, cpu)
  } finally {
    load.close()
  }
}

console.log(JSON.stringify(await measure(JSON.parse(process.argv[2] ?? '{}') as StreamRequest)))
