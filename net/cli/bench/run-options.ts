import type { MessageOptions } from '../load/bench-options.ts'

/** The parts of a run without a workload file, for `--only`. */
export const PART_NAMES = [
  'limits',
  'send',
  'sync',
  'latency',
  'sweep',
  'catch-up',
  'library',
] as const
export type PartName = (typeof PART_NAMES)[number]

/** The figures that `agena bench compare` can check, for `--metrics`. */
export const METRIC_NAMES = ['throughput', 'p50', 'p99', 'cpu'] as const
export type MetricName = (typeof METRIC_NAMES)[number]

/** Options of `agena bench run`. Times are in milliseconds. */
export interface RunOptions extends Omit<MessageOptions, 'batch'> {
  /** With neither this nor `broker`, the run starts a temporary broker. */
  readonly namesrv?: string
  readonly broker?: string
  readonly pid: readonly number[]
  /** An existing topic and consumer group, which the run does not delete. */
  readonly topic?: string
  readonly group?: string
  /** Settings of the temporary broker, as `key=value`. */
  readonly set: readonly string[]
  /** The first number is that of the run. The others repeat its sends. */
  readonly shards?: readonly number[]
  /** The first number is that of the run. Each one gets a load of many producers. */
  readonly networkThreads?: readonly number[]
  readonly data: string
  readonly workload?: string
  readonly only: readonly PartName[]
  /** Messages per second of the latency scenario. */
  readonly rate: number
  /** The limit of the sweep. */
  readonly p99: number
  /** Time at each rate of the sweep. */
  readonly step?: number
  readonly rounds: number
  readonly duration?: number
  readonly warmup?: number
  /** Processes that send, and as many that consume. */
  readonly generators?: number
  readonly label?: string
  /** Path of the output files, without an extension. */
  readonly out?: string
  readonly json?: boolean
  readonly quiet?: boolean
}

/** Options of `agena bench compare`. */
export interface CompareOptions {
  /** Percentage by which a figure may be worse. */
  readonly threshold?: number
  readonly metrics: readonly MetricName[]
  /** Path of the report. */
  readonly out: string
  readonly json?: boolean
}
