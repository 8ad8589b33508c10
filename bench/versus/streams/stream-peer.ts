/**
 * Sends the realistic mix to Redis or Kafka as `agena bench send` and `agena bench e2e` do to a
 * broker: prebuilt requests, one write for each read, the same schedule, and the same account of
 * the server's CPU time.
 */
import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { TAIL_MS } from '../../../net/cli/load/catch-up.ts'
import { CpuAccount } from '../../../net/cli/load/cpu-account.ts'
import { LatencyLog } from '../../../net/cli/load/latency-log.ts'
import { type LoadFigures, type LoadMeter, measurePhase } from '../../../net/cli/load/load-meter.ts'
import { LoadOutput } from '../../../net/cli/load/load-output.ts'
import { openLoadSocket } from '../../../net/cli/load/load-socket.ts'
import { realisticMix } from '../../../net/cli/load/mix/message-mix.ts'
import { routeRequests } from '../../../net/cli/load/mix/message-source.ts'
import { topicsOf } from '../../../net/cli/load/mix/mix-options.ts'
import { SendSchedule } from '../../../net/cli/load/send-schedule.ts'
import type { LoadTimes } from '../loads/bench-command.ts'
import { answerAsPeer } from '../loads/child-report.ts'
import { type Sample, sampleOf } from '../metrics.ts'
import type { SendShape } from '../row.ts'
import type { ServerName } from '../sides/server.ts'
import { kafkaProtocol } from './kafka-protocol.ts'
import { redisProtocol } from './redis-protocol.ts'
import { followStream, stampAt } from './redis-reader.ts'
import { QUEUE_COUNT, type ResponseReader } from './stream-protocol.ts'

export interface StreamRequest extends SendShape, LoadTimes {
  readonly server: ServerName
  readonly address: string
  readonly pid: number
}

interface Lane {
  readonly socket: Socket
  readonly output: LoadOutput
  /** When the requests in flight were sent, the oldest first. */
  readonly sinceMs: number[]
}

interface Phase {
  readonly meter: LoadMeter
  readonly done: PromiseWithResolvers<void>
  readonly endMs: number
}

class StreamLoad {
  readonly #request: StreamRequest
  readonly #frames: readonly Buffer[]
  readonly #lanes: Lane[] = []
  readonly #fail = (error: Error): void => this.#phase?.done.reject(error)
  #sentCount = 0
  /** Requests that are not acknowledged or, at a fixed rate, deliveries that are missing. */
  #openCount = 0
  #phase: Phase | undefined

  constructor(request: StreamRequest, frames: readonly Buffer[]) {
    this.#request = request
    this.#frames = frames
  }

  async connect(read: ResponseReader): Promise<void> {
    const socket = await openLoadSocket(this.#request.address, {
      onBytes: (received, length) => this.#onResponses(lane, read(received, length)),
      onFailure: this.#fail,
    })
    const lane: Lane = { socket, output: new LoadOutput(), sinceMs: [] }
    this.#lanes.push(lane)
  }

  /** Adds a reader. */
  follow(stream: string): Promise<void> {
    return followStream(this.#request.address, stream, this.#record.bind(this), this.#fail)
  }

  run(durationMs: number, latencies: LatencyLog): Promise<LoadFigures> {
    const { rate } = this.#request
    return measurePhase({ latencies, onProgress: () => undefined }, (meter, done) => {
      this.#phase = { meter, done, endMs: performance.now() + durationMs }
      if (rate === undefined) for (const lane of this.#lanes) this.#onResponses(lane, 0)
      else this.#sendDue(new SendSchedule(rate, performance.now()))
    })
  }

  #onResponses(lane: Lane, count: number): void {
    const answered = lane.sinceMs.splice(0, count)
    if (this.#request.rate !== undefined) return
    const nowMs = performance.now()
    for (const sinceMs of answered) this.#record(sinceMs, nowMs)
    if (nowMs >= this.#phase!.endMs) {
      this.#endWhenDone()
      return
    }
    while (lane.sinceMs.length < this.#request.inFlight) this.#send(lane, nowMs)
    lane.output.flush(lane.socket)
  }

  #sendDue(schedule: SendSchedule): void {
    const { endMs } = this.#phase!
    const nowMs = performance.now()
    for (; schedule.nextMs <= nowMs && schedule.nextMs < endMs; schedule.advance()) {
      this.#send(this.#lanes[this.#sentCount % this.#lanes.length]!, schedule.nextMs)
    }
    for (const { output, socket } of this.#lanes) output.flush(socket)
    if (schedule.nextMs < endMs) schedule.wait(nowMs, () => this.#sendDue(schedule))
    else this.#endWhenDone()
  }

  #send({ output, sinceMs }: Lane, dueMs: number): void {
    const frame = this.#frames[this.#sentCount++ % this.#frames.length]!
    if (this.#request.rate !== undefined) frame.writeDoubleBE(dueMs, stampAt(frame))
    const at = output.reserve(frame.length)
    output.buffer.set(frame, at)
    sinceMs.push(dueMs)
    this.#openCount += this.#request.groups ?? 1
  }

  #record(sinceMs: number, nowMs: number): void {
    const { batch, bodyBytes } = this.#request
    this.#phase!.meter.record(batch, batch * bodyBytes, sinceMs, nowMs)
    this.#openCount -= 1
  }

  /** Called when nothing more is sent. */
  #endWhenDone(): void {
    if (this.#openCount === 0) this.#phase!.done.resolve()
    else if (this.#request.rate !== undefined) setTimeout(() => this.#endWhenDone(), 1)
  }
}

async function measure(request: StreamRequest): Promise<Sample> {
  const { server, address, bodyBytes, batch, rate, groups = 1, mix = 'realistic' } = request
  const protocol = server === 'Kafka' ? kafkaProtocol : redisProtocol(batch)
  const topics = topicsOf({ mix, topic: rate === undefined ? undefined : 'Followed' })
  // A read of several streams costs Redis more, and its groups need no partitions.
  const queueCount = rate === undefined ? QUEUE_COUNT : 1
  const requests = routeRequests(
    { ...realisticMix(bodyBytes, batch), name: mix },
    topics,
    queueCount,
  )
  await protocol.prepare(address, requests)
  const frames = requests.map((one) => protocol.encode(one))
  const load = new StreamLoad(request, frames)
  const latencies = new LatencyLog()
  const cpu = new CpuAccount([request.pid])
  for (let lane = 0; lane < request.connections; lane++) await load.connect(protocol.createReader())
  const readerCount = rate === undefined ? 0 : groups
  for (let reader = 0; reader < readerCount; reader++) await load.follow(`${topics.name}:0`)
  if (request.warmupMs > 0) {
    await load.run(request.warmupMs, latencies)
    await sleep(TAIL_MS)
  }
  cpu.start()
  const figures = await load.run(request.durationMs, latencies)
  cpu.stopGenerator()
  await sleep(TAIL_MS)
  return sampleOf({ ...figures, messageCount: figures.messageCount / groups }, cpu)
}

await answerAsPeer(measure)
