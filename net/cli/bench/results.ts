/** The JSON file of `agena bench run`. Reports and comparisons are made of nothing else. */
import { readFileSync } from 'node:fs'
import { decodeText } from '../../protocol/text-encoding.ts'
import { LoadError } from '../load/errors.ts'
import type { LatencySummary, SecondP99 } from '../load/latency-log.ts'
import type { FlushFigures } from './host/flush-meter.ts'
import type { Host } from './host/host-description.ts'
import type { HostLimits } from './host/host-limits.ts'
import type { SlowPath } from './host/slow-paths.ts'
import type { Usage } from './host/usage-meter.ts'

export const RESULTS_FORMAT = 'agena-bench-run/1'

export interface RunResults {
  readonly format: typeof RESULTS_FORMAT
  readonly label: string
  /** Start of the run, in ISO 8601. */
  readonly date: string
  /** The host of the load generator. */
  readonly host: Host
  /** Undefined when the brokers run on other hosts. */
  readonly limits: HostLimits | undefined
  /** Undefined then too, and in the files of releases up to 0.5.0. */
  readonly slowPaths?: readonly SlowPath[] | undefined
  /** Undefined when only the host or the log library was measured. */
  readonly target: TargetDescription | undefined
  readonly load: LoadDescription
  readonly scenarios: readonly Scenario[]
  readonly sweep: Sweep | undefined
  /** Messages that were acknowledged, and that every subscription received. */
  readonly verifiedCount: number
  readonly warnings: readonly string[]
  /** Why the run ended early. It then has only the rounds that were finished. */
  readonly failure?: RunFailure | undefined
}

export interface RunFailure {
  /** The stable code of the error; undefined for an internal error. */
  readonly code: string | undefined
  readonly message: string
  /** The measurement that was in progress, if any. */
  readonly during: string | undefined
}

export interface TargetDescription {
  readonly isTemporary: boolean
  /** Whether the brokers run on the host of the load generator. */
  readonly isLocal: boolean
  readonly hasTls: boolean
  readonly hasCredentials: boolean
  readonly brokers: readonly { readonly address: string; readonly version: string | undefined }[]
  /** The settings that affect performance, by their Java names. */
  readonly settings: Readonly<Record<string, string>>
}

export interface LoadDescription {
  readonly messages: string
  readonly topics: string
  /** Processes that send, and as many that consume. */
  readonly generatorCount: number
}

/**
 * - `saturated`: a closed loop, as fast as the responses allow.
 * - `serial`: a closed loop with one request in flight.
 * - `paced`: an open loop at a fixed rate.
 */
export type LoadKind = 'saturated' | 'serial' | 'paced'

export interface ScenarioDescription {
  /** Scenarios of two runs are compared if their ids are equal. */
  readonly id: string
  readonly title: string
  readonly kind: LoadKind
  /** Whether each ack waits for `fdatasync`. */
  readonly isSynced: boolean
  readonly conditions: string
}

/** One load, measured several times. */
export interface Scenario extends ScenarioDescription {
  readonly rounds: readonly Measurement[]
  /** Latency by percentile over all rounds, as far as the number of samples supports it. */
  readonly percentiles: readonly (readonly [percentile: number, latencyUs: number])[]
}

export interface Measurement {
  readonly elapsedMs: number
  readonly messageCount: number
  /** Of an open loop, at most the offered rate: catching up on a backlog does not raise it. */
  readonly ratePerSecond: number
  /** Acks per second, where `ratePerSecond` is that of the consumers. */
  readonly sentPerSecond?: number | undefined
  /** The scheduled rate of an open loop. */
  readonly offeredPerSecond?: number | undefined
  /** Undefined for a backlog, where it would be the age of the messages. */
  readonly latency: LatencySummary | undefined
  /** Of the same latency, in an open loop. */
  readonly secondP99?: SecondP99 | undefined
  readonly rejectedCount: number
  /** CPU time of the broker per message; undefined without its process ids. */
  readonly cpuUs: number | undefined
  /** The part of its event loops, which limits one broker on a host with many cores. */
  readonly loopCpuUs?: number | undefined
  /** Growth of the brokers' commit logs. */
  readonly logBytesPerSecond?: number | undefined
  /** Of a catch-up. The requests are those of the whole disk, and 0 where it has no statistics. */
  readonly diskReads?: { readonly requestsPerMessage: number; readonly bytesPerMessage: number }
  /** Of sends with sync flush, if the brokers show their flushes. */
  readonly flushes?: FlushFigures | undefined
  readonly usage: Usage
  readonly seconds: readonly Second[]
}

/** One second of a measurement, or the shorter rest at its end. */
export interface Second {
  /** Its end, since the start of the run. */
  readonly atSeconds: number
  /** Undefined while the producers, or the consumers, are not part of the load. */
  readonly sentPerSecond: number | undefined
  readonly receivedPerSecond: number | undefined
  readonly sendP99Us: number | undefined
  readonly endToEndP99Us: number | undefined
  readonly brokerCores: number | undefined
  readonly generatorCores: number
  readonly otherCores: number
  readonly brokerMemoryBytes: number | undefined
}

export interface Sweep {
  readonly p99LimitUs: number
  readonly conditions: string
  /** The time for which each rate was offered. Missing in older files. */
  readonly stepMs?: number
  /** For each finished round, the highest rate up to which all its steps held; or 0. */
  readonly ratesPerSecond: readonly number[]
  /** In the order of their measurement. */
  readonly steps: readonly SweepStep[]
}

export interface SweepStep extends Measurement {
  readonly offeredPerSecond: number
  readonly latency: LatencySummary
}

/** @throws {LoadError} `LOAD_RESULTS_INVALID` */
export function readRunResults(path: string): RunResults {
  let results: Partial<RunResults> | null
  try {
    results = JSON.parse(decodeText(readFileSync(path)))
  } catch (cause) {
    throw new LoadError('LOAD_RESULTS_INVALID', `cannot read ${path}`, { cause })
  }
  if (results?.format === RESULTS_FORMAT && Array.isArray(results.scenarios)) {
    return results as RunResults
  }
  const message = `${path} is not a result of "agena bench run" in the format ${RESULTS_FORMAT}`
  throw new LoadError('LOAD_RESULTS_INVALID', message)
}
