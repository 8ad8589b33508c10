import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { assert } from '../../../engine/base/assert.ts'
import type { Deferred } from '../../../engine/base/deferred.ts'
import { type LogMessage, openStore } from '../../../workers/index.ts'
import {
  type AppendBenchOptions,
  measureLimits,
  type PhaseLimits,
  warmUpLimits,
} from './bench-options.ts'
import { createProgressView, type ProgressView } from './bench-progress.ts'
import { type BenchReport, ratesOf } from './bench-report.ts'
import { LatencyLog } from './latency-log.ts'
import { type LoadFigures, type LoadMeter, measurePhase, type OnProgress } from './load-meter.ts'
import type { MixShape } from './mix/message-mix.ts'
import { MessageSource } from './mix/message-source.ts'
import { assertFits, mixReport, mixShapeOf, topicsOf } from './mix/mix-options.ts'
import { probeSync } from './sync-probe.ts'

/** The clock is read once for this number of acks: for each, it would cost a tenth of an append. */
const ACKS_PER_RECORD = 32

/** `agena bench append`: the log library in this process, with temporary stores. */
export async function runAppend(options: AppendBenchOptions): Promise<BenchReport> {
  mkdirSync(options.data, { recursive: true })
  const mix = mixShapeOf(options)
  assertFits({ ...mix, batchCount: 1 })
  const hostSync = probeSync(options.data)
  const latencies = await LatencyLog.create(options.hlog !== undefined)
  const progress = await createProgressView(process.stderr, options.quiet === true)
  const phases = new AppendPhases(options, mix, latencies, progress)
  try {
    if (options.warmup > 0) await phases.warmUp()
    const measured = await phases.measure()
    if (options.hlog !== undefined) latencies.writeFile(options.hlog)
    return { ...measured, hostSync }
  } finally {
    progress.end()
  }
}

/** The phases, each with its own store, so that the memory of the first is free for the next. */
class AppendPhases {
  readonly #options: AppendBenchOptions
  readonly #mix: MixShape
  readonly #latencies: LatencyLog
  readonly #progress: ProgressView

  constructor(
    options: AppendBenchOptions,
    mix: MixShape,
    latencies: LatencyLog,
    progress: ProgressView,
  ) {
    this.#options = options
    this.#mix = mix
    this.#latencies = latencies
    this.#progress = progress
  }

  async warmUp(): Promise<void> {
    await this.#run('warm-up', warmUpLimits(this.#options))
  }

  async measure(): Promise<Omit<BenchReport, 'hostSync'>> {
    const { batch, flush, segmentPreparation } = this.#options
    const topics = topicsOf(this.#options)
    const { figures, cpuUs } = await this.#run('measure', measureLimits(this.#options))
    return {
      benchmark: 'append',
      target: `the log library in this process, ${batch === 1 ? 'append' : 'appendBatch'}()`,
      topic: topics.name,
      topicCount: topics.count,
      ...mixReport(this.#options, this.#mix),
      connectionCount: 0,
      inFlightCount: this.#options.inFlight,
      durability: `${flush} flush, segments prepared by "${segmentPreparation}"`,
      ...ratesOf(figures),
      generatorCpuUsPerMessage: cpuUs / figures.messageCount,
    }
  }

  async #run(name: string, limits: PhaseLimits): Promise<{ figures: LoadFigures; cpuUs: number }> {
    const { flush, index, segmentPreparation, segmentSize: segmentBytes } = this.#options
    const directory = mkdtempSync(join(this.#options.data, 'agena-bench-append-'))
    try {
      const settings = { flush, index, segmentPreparation, segmentBytes }
      await using store = await openStore(directory, settings)
      const load = new AppendLoad(store, { ...this.#options, mix: this.#mix }, limits)
      this.#progress.begin({ name, ...limits })
      const cpuStart = process.cpuUsage()
      const figures = await load.run(this.#latencies, this.#progress.show)
      // Closing completes queues and index, whose CPU time belongs to the messages.
      await store.close()
      const { user, system } = process.cpuUsage(cpuStart)
      return { figures, cpuUs: user + system }
    } finally {
      this.#progress.end()
      rmSync(directory, { recursive: true, force: true })
    }
  }
}

/** The log to append to: ours, or one to compare it with. */
export interface AppendTarget {
  append(message: LogMessage): Promise<unknown>
  appendBatch(messages: readonly LogMessage[]): Promise<unknown>
}

/** The messages of an append load. */
export interface AppendLoadShape extends Pick<AppendBenchOptions, 'inFlight' | 'queues'> {
  readonly mix: MixShape
}

/**
 * Appends a number of messages or batches at the same time, and the next ones when all are done.
 */
export class AppendLoad {
  readonly #store: AppendTarget
  readonly #source: MessageSource
  readonly #limits: PhaseLimits
  readonly #batchCount: number
  readonly #inFlightMax: number
  #running: { readonly meter: LoadMeter; readonly done: Deferred<void> } | undefined
  #endMs = 0
  /** Start of the appends in flight. */
  #startMs = 0
  #startedCount = 0
  #finishedCount = 0
  #recordedCount = 0
  /** Size of the bodies that were appended since the last record. */
  #bodyBytes = 0

  constructor(store: AppendTarget, options: AppendLoadShape, limits: PhaseLimits) {
    this.#store = store
    this.#limits = limits
    const { mix, queues } = options
    this.#source = new MessageSource(mix, topicsOf({ mix: mix.name }), queues)
    this.#batchCount = mix.batchCount
    this.#inFlightMax = options.inFlight
  }

  run(latencies: LatencyLog, onProgress: OnProgress): Promise<LoadFigures> {
    return measurePhase({ latencies, onProgress }, (meter, done) => {
      this.#running = { meter, done }
      this.#endMs = performance.now() + this.#limits.durationMs
      this.#fill(done)
    })
  }

  /** Starts as many appends as may be in flight. */
  #fill(done: Deferred<void>): void {
    this.#startMs = performance.now()
    const appendCountMax = Math.ceil(this.#limits.messageCountMax / this.#batchCount)
    const leftCount = this.#startMs < this.#endMs ? appendCountMax - this.#startedCount : 0
    const count = Math.min(this.#inFlightMax, leftCount)
    for (let index = 0; index < count; index += 1) {
      this.#startedCount += 1
      this.#append().then(this.#onAppended, done.reject)
    }
    if (count === 0) done.resolve()
  }

  #append(): Promise<unknown> {
    if (this.#batchCount === 1) {
      const message = this.#source.next()
      this.#bodyBytes += message.body.length
      return this.#store.append(message)
    }
    const messages = this.#source.nextBatch()
    for (const { body } of messages) this.#bodyBytes += body.length
    return this.#store.appendBatch(messages)
  }

  readonly #onAppended = (): void => {
    assert(this.#running !== undefined, 'an append belongs to a run')
    const { meter, done } = this.#running
    this.#finishedCount += 1
    const isLast = this.#finishedCount === this.#startedCount
    if (isLast || this.#finishedCount - this.#recordedCount === ACKS_PER_RECORD) this.#record(meter)
    if (isLast) this.#fill(done)
  }

  #record(meter: LoadMeter): void {
    const count = this.#finishedCount - this.#recordedCount
    this.#recordedCount = this.#finishedCount
    const messageCount = count * this.#batchCount
    meter.record(messageCount, this.#bodyBytes, this.#startMs, performance.now(), count)
    this.#bodyBytes = 0
  }
}
