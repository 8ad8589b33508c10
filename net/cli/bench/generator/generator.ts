import { once } from 'node:events'
import { connect } from 'node:net'
import { assert } from '../../../../engine/base/assert.ts'
import { MIB } from '../../../../engine/base/units.ts'
import type { LogStore } from '../../../../workers/index.ts'
import { FollowLane, type FollowLaneOwner, type FollowShape } from '../../load/follow-lane.ts'
import type { Latencies, LatencyLog } from '../../load/latency-log.ts'
import { LoadSigner } from '../../load/load-signer.ts'
import { fromMachineMs, toMachineMs } from '../../load/machine-clock.ts'
import type { MixShape } from '../../load/mix/message-mix.ts'
import type { AppendLoad, AppendLoadShape } from '../../load/run-append.ts'
import { SendLoad } from '../../load/send-load.ts'
import { LoadKeys, SendPool } from '../../load/send-pool.ts'
import { TopicNames } from '../../load/topic-names.ts'
import { sumOf } from '../statistics.ts'
import { MessageTally, type Tally } from './tally.ts'

/** The arguments of {@link TopicNames}. */
export type TopicPlan = readonly [name: string, topics: number | readonly string[]]

export interface ProducerPlan {
  readonly brokers: readonly { address: string; brokerName: string; queueCount: number }[]
  readonly topics: TopicPlan
  readonly mix: MixShape
  /** Position among the producer processes, from 0 to below 1. */
  readonly share: number
}

/** The latencies that a process has recorded in a span of time. */
export interface LatencySpan {
  readonly latencies: Latencies
  readonly elapsedMs: number
}

/** That of the library, which is raised only for larger bodies. */
const MESSAGE_BYTES_DEFAULT = 4 * MIB
const UNLIMITED = Number.POSITIVE_INFINITY
/** Each process measures its own offset to the machine's clock. */
const CLOCK_ERROR_MS = 1
/** The command takes its own samples. */
const onProgress = (): void => undefined

/**
 * The load of one process, which either sends, consumes, or appends to the log library. It only
 * executes calls of the command, which decides what to measure and when.
 */
export class Generator implements FollowLaneOwner {
  readonly #latencies: LatencyLog
  readonly #tally = new MessageTally()
  readonly #lanes: FollowLane[] = []
  #pools: readonly { readonly address: string; readonly pool: SendPool }[] = []
  #load: SendLoad | undefined
  #library: { readonly store: LogStore; readonly load: AppendLoad } | undefined
  #failure: Error | undefined
  #takenMs = performance.now()
  #rejectedCount = 0

  constructor(latencies: LatencyLog) {
    this.#latencies = latencies
  }

  /** Builds the requests for each broker. */
  prepareSends({ brokers, topics, mix, share }: ProducerPlan): void {
    const keys = new LoadKeys(Date.now(), share)
    const names = new TopicNames(...topics)
    const common = { mix, topics: names, isBodyStamped: true, signer: LoadSigner.given() }
    this.#pools = brokers.map(({ address, brokerName, queueCount }) => {
      return { address, pool: new SendPool({ ...common, brokerName, queueCount }, keys) }
    })
  }

  /** Replaces the connections: one for each of `brokerIndexes`, with `slotCount` in flight. */
  async connect(brokerIndexes: readonly number[], slotCount: number): Promise<void> {
    this.#load?.close()
    this.#load = await SendLoad.open(
      brokerIndexes.map((index) => ({ ...this.#pools[index]!, slotCount })),
    )
  }

  /** Sends until the time is over or {@link stopSending}. Returns the rejected requests. */
  async send(ratePerSecond: number | undefined, durationMs: number): Promise<number> {
    assert(this.#load !== undefined, 'a producer connects before it sends')
    const { refusals } = await this.#load.run({
      ratePerSecond,
      durationMs,
      messageCountMax: UNLIMITED,
      waiting: 'tick',
      latencies: this.#latencies,
      onProgress,
      onAck: (sinceMs) => this.#tally.add(toMachineMs(sinceMs)),
      onRefusal: () => {
        this.#rejectedCount += 1
      },
    })
    return sumOf(Object.values(refusals))
  }

  /** The requests that were rejected so far. */
  rejectedCount(): number {
    return this.#rejectedCount
  }

  stopSending(): void {
    this.#load?.stop()
  }

  async follow(shapes: readonly FollowShape[]): Promise<void> {
    for (const shape of shapes) this.#lanes.push(await FollowLane.open(shape, this))
  }

  pause(): void {
    for (const lane of this.#lanes) lane.pause()
  }

  resume(): void {
    for (const lane of this.#lanes) lane.resume()
  }

  /** Opens a store of the log library, and prepares appends for `durationMs`. */
  async openLibrary(directory: string, shape: AppendLoadShape, durationMs: number): Promise<void> {
    const { openStore } = await import('../../../../workers/index.ts')
    const appends = await import('../../load/run-append.ts')
    const messageBytesMax = Math.max(MESSAGE_BYTES_DEFAULT, shape.mix.bodyBytes)
    const store = await openStore(directory, { messageBytesMax })
    const load = new appends.AppendLoad(store, shape, { durationMs, messageCountMax: UNLIMITED })
    this.#library = { store, load }
  }

  async append(): Promise<void> {
    assert(this.#library !== undefined, 'appends need an open store')
    await this.#library.load.run(this.#latencies, onProgress)
  }

  /** Closes the store. Returns the number of messages in its queues. */
  async closeLibrary(): Promise<number> {
    assert(this.#library !== undefined, 'the store is open')
    await using store = this.#library.store
    return sumOf(store.queues().map(({ maxOffset }) => maxOffset))
  }

  /** Sends back whatever arrives from a port of this host. */
  async echo(port: number): Promise<void> {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true })
    socket.on('data', (bytes) => void socket.write(bytes))
    await once(socket, 'connect')
  }

  /** The messages that were acknowledged or received so far. @throws the failure of a pull */
  tally(): Tally {
    if (this.#failure !== undefined) throw this.#failure
    return this.#tally
  }

  /** The latencies since the last call. @throws the failure of a pull */
  takeLatencies(): LatencySpan {
    if (this.#failure !== undefined) throw this.#failure
    const fromMs = this.#takenMs
    this.#takenMs = performance.now()
    return { latencies: this.#latencies.take(), elapsedMs: this.#takenMs - fromMs }
  }

  onMessage(stampMs: number, nowMs: number): void {
    const sinceMs = fromMachineMs(stampMs)
    // Messages of other producers have no time of this run in their bodies.
    if (!(sinceMs >= 0 && sinceMs <= nowMs + CLOCK_ERROR_MS)) return
    this.#tally.add(stampMs)
    this.#latencies.record(nowMs - sinceMs)
  }

  onFailure(error: Error): void {
    this.#failure ??= error
  }
}
