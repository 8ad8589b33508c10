import { performance } from '../../../engine/base/real-timers.ts'
import type { RawFrame } from '../../remoting/frame-splitter.ts'
import { type ConnectionDriver, LoadConnection } from './load-connection.ts'
import { type LoadFigures, type LoadMeter, measurePhase, type Phase } from './load-meter.ts'

/** Drives many connections at once, in phases. A phase ends when it has nothing in flight. */
export abstract class Load<Request> implements ConnectionDriver<Request>, AsyncDisposable {
  readonly readsBodies = false
  protected connections: readonly LoadConnection<Request>[] = []
  /** Of the running phase. Between phases, there is no response. */
  protected meter!: LoadMeter
  protected messageCountMax = 0
  protected endMs = 0
  protected failure: Error | undefined
  readonly #addresses: readonly string[]
  #done: PromiseWithResolvers<void> | undefined

  /** @param addresses of the brokers */
  protected constructor(addresses: readonly string[]) {
    this.#addresses = addresses
  }

  /** Replaces the connections, which go to the brokers in turn. */
  async connect(length: number, inFlight: number): Promise<void> {
    for (const connection of this.connections) connection.close()
    const plans = Array.from({ length }, (_, index) => {
      return [this.#addresses[index % this.#addresses.length]!, inFlight] as const
    })
    this.connections = await LoadConnection.open(plans, this)
  }

  /** Runs one phase until its last response. @throws {LoadError} {@link LoadMeter}'s codes */
  async run(phase: Phase): Promise<LoadFigures> {
    if (this.failure !== undefined) throw this.failure
    return measurePhase(phase, (meter, done) => {
      const nowMs = performance.now()
      this.meter = meter
      this.messageCountMax = phase.messageCountMax
      this.endMs = nowMs + phase.durationMs
      this.#done = done
      this.begin(phase, nowMs)
      for (const connection of this.connections) connection.flush()
      this.endIfIdle()
    })
  }

  abstract onResponse(request: Request, connection: LoadConnection<Request>, frame: RawFrame): void

  onRead(connection: LoadConnection<Request>): void {
    if (connection.slots.takenCount === 0) this.endIfIdle()
  }

  onFailure(error: Error): void {
    this.failure ??= error
    this.#done?.reject(error)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.endMs = 0
    for (const connection of this.connections) connection.close()
  }

  /** Adds the first requests of a phase. */
  protected abstract begin(phase: Phase, nowMs: number): void

  /** Whether the phase has a request that starts at `startMs`, after `messageCount` messages. */
  protected hasMore(startMs: number, messageCount = this.meter.messageCount): boolean {
    return messageCount < this.messageCountMax && startMs < this.endMs
  }

  protected endIfIdle(): void {
    if (this.connections.every(({ slots }) => slots.takenCount === 0)) this.#done?.resolve()
  }
}
