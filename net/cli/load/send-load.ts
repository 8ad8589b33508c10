import { performance, systemClock } from '../../../engine/base/real-timers.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { RawFrame } from '../../remoting/frame-splitter.ts'
import { Load } from './load.ts'
import type { LoadConnection } from './load-connection.ts'
import type { Phase } from './load-meter.ts'
import { LoadSigner } from './load-signer.ts'
import type { BrokerQueues } from './load-target.ts'
import { toMachineMs } from './machine-clock.ts'
import { LoadKeys, type Send, SendPool, type SendPoolShape } from './send-pool.ts'
import { SendSchedule } from './send-schedule.ts'
import { MessageTally } from './tally.ts'

/** Sends as fast as acks come back, or on a schedule. */
export class SendLoad extends Load<Send> {
  /** One for each broker. */
  readonly pools: readonly SendPool[]
  /** The acknowledged requests of all phases, and the number of rejected ones. */
  readonly tally = new MessageTally()
  rejectedCount = 0
  readonly #batchCount: number
  #schedule: SendSchedule | undefined
  #sentCount = 0
  #connectionIndex = 0

  /** Builds the frames. @param share see {@link LoadKeys} */
  constructor(
    brokers: readonly BrokerQueues[],
    shape: Omit<SendPoolShape, keyof BrokerQueues | 'signer'>,
    share = 0,
  ) {
    super(brokers.map(({ address }) => address))
    const keys = new LoadKeys(systemClock(), share)
    const signer = LoadSigner.given()
    this.pools = brokers.map(({ brokerName, queueCount }) => {
      return new SendPool({ ...shape, brokerName, queueCount, signer }, keys)
    })
    this.#batchCount = shape.mix.batchCount
  }

  /** Ends the running phase early: it sends nothing more, not even requests that are overdue. */
  stop(): void {
    this.endMs = 0
    this.endIfIdle()
  }

  onResponse(send: Send, connection: LoadConnection<Send>, frame: RawFrame): void {
    const { header, sinceMs, readMs } = connection
    if (header.code === ResponseCode.SUCCESS) {
      send.commits?.write(connection.output, send.producerGroup, send.topicIndex, frame)
      this.meter.record(this.#batchCount, send.bodyBytes, sinceMs, readMs)
      if (this.pools[0]!.shape.isBodyStamped === true) this.tally.add(toMachineMs(sinceMs))
    } else {
      this.meter.refuse(header.code, header.remark, readMs)
      this.rejectedCount += 1
    }
  }

  override onRead(connection: LoadConnection<Send>): void {
    if (this.#schedule === undefined) this.#fill(connection)
    super.onRead(connection)
  }

  protected begin({ ratePerSecond, waiting }: Phase, nowMs: number): void {
    this.#sentCount = 0
    this.#connectionIndex = 0
    this.#schedule = undefined
    if (ratePerSecond === undefined)
      for (const connection of this.connections) this.#fill(connection)
    else {
      this.#schedule = new SendSchedule(ratePerSecond / this.#batchCount, nowMs, waiting)
      this.#sendDue(this.#schedule)
    }
  }

  protected override endIfIdle(): void {
    const nextMs = this.#schedule?.nextMs
    if (nextMs === undefined || !this.hasMore(nextMs, this.#sentCount)) super.endIfIdle()
  }

  #fill(connection: LoadConnection<Send>): void {
    const nowMs = performance.now()
    const wallMs = systemClock()
    while (!connection.slots.isFull && this.hasMore(nowMs, this.#sentCount))
      this.#send(connection, nowMs, wallMs)
  }

  /** Sends the requests that are due, if the connections have room, and waits for the next one. */
  #sendDue(schedule: SendSchedule): void {
    if (this.#schedule !== schedule || this.failure !== undefined) return
    const nowMs = performance.now()
    const wallMs = systemClock()
    while (schedule.nextMs <= nowMs && this.hasMore(schedule.nextMs, this.#sentCount)) {
      const connection = this.#nextFreeConnection()
      if (connection === undefined) break
      this.#send(connection, schedule.nextMs, wallMs)
      schedule.advance()
    }
    for (const connection of this.connections) connection.flush()
    if (this.hasMore(schedule.nextMs, this.#sentCount))
      schedule.wait(nowMs, () => this.#sendDue(schedule))
  }

  #send(connection: LoadConnection<Send>, sinceMs: number, wallMs: number): void {
    const pool = this.pools[connection.index % this.pools.length]!
    pool.write(connection.output, connection.expect(pool.next, sinceMs), wallMs, sinceMs)
    this.#sentCount += this.#batchCount
  }

  #nextFreeConnection(): LoadConnection<Send> | undefined {
    for (let tried = 0; tried < this.connections.length; tried++) {
      const connection = this.connections[this.#connectionIndex]!
      this.#connectionIndex = (this.#connectionIndex + 1) % this.connections.length
      if (!connection.slots.isFull) return connection
    }
    return undefined
  }
}
