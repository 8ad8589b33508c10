import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { clearImmediate, performance, setImmediate } from '../../../engine/base/real-timers.ts'
import { allocateMetrics } from '../../metrics/snapshot-layout.ts'
import { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import type { Retention } from '../retention/retention.ts'
import { BrokerRows, type BrokerRowsParts } from './broker-rows.ts'
import { clientRows } from './client-rows.ts'
import { ConsumerReports, type ConsumerReportsParts } from './consumer-reports.ts'
import { ProgressRows, type ProgressRowsParts } from './progress-rows.ts'
import { trafficRows } from './traffic-rows.ts'

/** Longest time for which one part of a snapshot holds up requests, in milliseconds. */
const SLICE_MS = 0.3
/** Snapshots take at most this share of the event loop's time. With many series, they are rarer. */
const SHARE_MAX = 0.005
/** The cheapest of so many snapshots counts: the others may include a pause of the process. */
const COST_SAMPLE_COUNT = 3
/** Prometheus usually scrapes every 15 seconds. */
const GAP_MS_MAX = 10_000

export interface MetricsCollectorParts
  extends BrokerRowsParts,
    ProgressRowsParts,
    ConsumerReportsParts {
  readonly retention: Pick<Retention, 'metricsRows'>
  /** Writes the rows of the other capabilities. */
  readonly writeOthers: (writer: SnapshotWriter) => void
}

/** Writes all numbers into shared memory, in slices between which the event loop goes on. */
export class MetricsCollector {
  readonly memory = allocateMetrics()
  readonly #writer = new SnapshotWriter(this.memory)
  readonly #first = Promise.withResolvers<void>()
  /** Resolves when a snapshot is published, or the collector is closed. */
  readonly firstSnapshot = this.#first.promise
  readonly #parts: MetricsCollectorParts
  readonly #log: LimitedLogger
  readonly #broker: BrokerRows
  readonly #progress: ProgressRows
  readonly #consumers: ConsumerReports
  #steps: Iterator<void> | undefined
  /** Time that the last snapshot took, and when the next one may begin. */
  #costMs = 0
  #nextMs = 0
  #recentCostsMs: readonly number[] = []
  #next: NodeJS.Immediate | undefined

  constructor(parts: MetricsCollectorParts) {
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
    this.#broker = new BrokerRows(parts, () => this.#writer.beat())
    this.#progress = new ProgressRows(parts)
    this.#consumers = new ConsumerReports(parts)
  }

  /** Starts a snapshot, unless the last one is still being written. */
  collect(nowMs: number): void {
    this.#broker.sample()
    this.#consumers.ask(nowMs)
    if (this.#steps !== undefined || nowMs < this.#nextMs) return
    this.#recentCostsMs = [...this.#recentCostsMs, this.#costMs].slice(-COST_SAMPLE_COUNT)
    const gapMs = Math.min(...this.#recentCostsMs) / SHARE_MAX
    this.#nextMs = nowMs + Math.min(gapMs, GAP_MS_MAX)
    this.#costMs = 0
    this.#steps = this.#write()
    this.#continue()
  }

  forgetTopic(topic: string): void {
    this.#progress.forgetTopic(topic)
  }

  close(): void {
    clearImmediate(this.#next)
    this.#steps = undefined
    this.#broker.close()
    this.#writer.close()
    this.#first.resolve()
  }

  #continue(): void {
    const steps = this.#steps
    const startMs = performance.now()
    let elapsedMs = 0
    let isDone = false
    while (!isDone && elapsedMs < SLICE_MS) {
      isDone = steps?.next().done !== false
      elapsedMs = performance.now() - startMs
    }
    this.#costMs += elapsedMs
    if (isDone) this.#steps = undefined
    else this.#next = setImmediate(() => this.#continue())
  }

  /** Pauses after each row or two. */
  *#write(): Generator<void, void, void> {
    const writer = this.#writer
    const { stats, topics, clients, groups } = this.#parts
    writer.begin()
    this.#broker.write(writer)
    yield
    this.#parts.writeOthers(writer)
    yield
    yield* trafficRows(writer, { stats, topics, groups })
    yield* this.#progress.write(writer)
    yield* this.#parts.retention.metricsRows(writer)
    yield* clientRows(writer, clients)
    this.#consumers.write(writer)
    writer.publish()
    this.#first.resolve()
    if (!writer.isFull) return
    this.#log.warn('metrics', 'there are more series than fit into memory: some are omitted')
  }
}
