/**
 * A preset is one load of `agena bench run`, with a warm-up and one round. It runs in the process
 * of the command, which leaves the cores of a small host to the load and the broker.
 */
import { systemClock } from '../../../../engine/base/real-timers.ts'
import type { BenchOptions, MeasureOptions, TopicOptions } from '../../load/bench-options.ts'
import { type ProgressGoal, ProgressView } from '../../load/bench-progress.ts'
import type { BenchReport } from '../../load/bench-report.ts'
import { CpuAccount } from '../../load/cpu-account.ts'
import { LoadError } from '../../load/errors.ts'
import { LatencyLog } from '../../load/latency-log.ts'
import type { LoadFigures, LoadProgress, Phase } from '../../load/load-meter.ts'
import type { LoadTarget } from '../../load/load-target.ts'
import { topicsOf } from '../../load/mix/mix-options.ts'
import { probeSync } from '../../load/sync-probe.ts'
import type { TopicNames } from '../../load/topic-names.ts'
import { Cluster } from '../target/cluster.ts'

/** The part of a report that the meters give. */
type Measured = Omit<BenchReport, 'benchmark' | 'messageBytes' | 'batchCount' | keyof Conditions>
type Conditions = Pick<BenchReport, 'target' | 'connectionCount' | 'inFlightCount' | 'durability'>

const UNLIMITED = Number.POSITIVE_INFINITY

/** Runs the phases of a preset, and measures them. */
export class Session {
  readonly topics: TopicNames
  readonly cpu: CpuAccount
  readonly latencies: LatencyLog
  readonly #options: MeasureOptions
  readonly #hostSync: BenchReport['hostSync']

  /** @throws {LoadError} `LOAD_PROCESS_UNKNOWN` */
  constructor(options: MeasureOptions & TopicOptions, pids: readonly number[]) {
    this.topics = topicsOf(options)
    this.cpu = new CpuAccount(pids)
    this.latencies = new LatencyLog(options.hlog !== undefined)
    this.#options = options
    this.#hostSync = probeSync(options.data)
  }

  /** Calls `run` for the warm-up and for the measurement, whose result it returns. */
  async measure<T>(run: (goal: ProgressGoal) => Promise<T>): Promise<T> {
    const { warmup, count, duration } = this.#options
    if (warmup > 0) await run({ name: 'warm-up', messageCountMax: UNLIMITED, durationMs: warmup })
    const durationMs = count === undefined ? duration : UNLIMITED
    return run({ name: 'measure', messageCountMax: count ?? UNLIMITED, durationMs })
  }

  /**
   * Runs one phase. The meters start again with it.
   * @param shown other latencies than those of the load, for the progress
   */
  async run(
    load: { run(phase: Phase): Promise<LoadFigures> },
    goal: ProgressGoal & Partial<Phase>,
    shown?: LatencyLog,
  ): Promise<LoadFigures> {
    using view = new ProgressView(this.#options.quiet === true ? undefined : process.stderr, goal)
    const onProgress = (seen: LoadProgress): void => {
      view.show({ ...seen, latency: shown?.endInterval(systemClock()) ?? seen.latency })
    }
    this.cpu.start()
    try {
      return await load.run({ latencies: this.latencies, onProgress, ...goal })
    } finally {
      this.cpu.stopGenerator()
    }
  }

  /** The figures of the last phase, with the broker's CPU time until now. Saves `latencies`. */
  report({ bytes, ...figures }: LoadFigures, latencies = this.latencies): Measured {
    const { brokerUs, brokerLoopUs, brokerNetworkUs, generatorUs } = this.cpu.figures()
    const { elapsedMs, messageCount } = figures
    if (this.#options.hlog !== undefined) latencies.writeFile(this.#options.hlog)
    return {
      topic: this.topics.name,
      topicCount: this.topics.count,
      hostSync: this.#hostSync,
      ...figures,
      ratePerSecond: (messageCount * 1000) / elapsedMs,
      bytesPerSecond: (bytes * 1000) / elapsedMs,
      brokerCpuUsPerMessage: brokerUs && brokerUs / messageCount,
      brokerLoopCpuUsPerMessage: brokerLoopUs && brokerLoopUs / messageCount,
      brokerNetworkCpuUsPerMessage:
        brokerNetworkUs.length === 0 ? undefined : brokerNetworkUs.map((us) => us / messageCount),
      brokerRssAnonBytes: this.cpu.brokerRssAnonBytes,
      generatorCpuUsPerMessage: generatorUs / messageCount,
    }
  }
}

/** The brokers of a preset, which have its topics. */
export interface Brokers extends AsyncDisposable {
  readonly cluster: Cluster
  readonly targets: readonly LoadTarget[]
  readonly conditions: Conditions
}

/** @throws {LoadError} `LOAD_CONNECTIONS_TOO_FEW`, and the codes of {@link Cluster.connect} */
export async function openBrokers(options: BenchOptions): Promise<Brokers> {
  const { connections } = options
  const cluster = await Cluster.connect(options)
  const dispose = (): Promise<void> => cluster[Symbol.asyncDispose]()
  try {
    const { length } = cluster.brokers
    // The figures would not include a broker without a connection.
    if (connections < length) {
      const message =
        `${length} brokers take ${length} connections or more, not ${connections}: ` +
        'see --connections, or --broker to drive one alone'
      throw new LoadError('LOAD_CONNECTIONS_TOO_FEW', message)
    }
    const targets = await cluster.ensureTopics(topicsOf(options), options.queues)
    const conditions = {
      target: targets.map(({ address }) => address).join(', '),
      connectionCount: connections,
      inFlightCount: connections * options.inFlight,
      durability: options.durability ?? [...new Set(targets.map(durabilityOf))].join(' and '),
    }
    return { cluster, targets, conditions, [Symbol.asyncDispose]: dispose }
  } catch (error) {
    await dispose()
    throw error
  }
}

/** The meaning of an ack by a broker's settings. */
function durabilityOf({ settings }: LoadTarget): string {
  const flush = settings.get('flushDiskType')
  if (flush === undefined) return 'unknown: the broker does not tell, see --durability'
  return settings.get('brokerRole') === 'SYNC_MASTER' ? `${flush}, SYNC_MASTER` : flush
}
