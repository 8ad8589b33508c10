import type { Usage } from '../../../../net/cli/bench/host/usage-meter.ts'
import {
  type Measurement,
  RESULTS_FORMAT,
  type RunResults,
  type Scenario,
} from '../../../../net/cli/bench/results.ts'
import type { LatencySummary } from '../../../../net/cli/load/latency-log.ts'

export function latencyOf(p99Us: number): LatencySummary {
  return { count: 1000, p50Us: 100, p90Us: 200, p99Us, p999Us: p99Us, maxUs: p99Us }
}

/** The usage of processes that have one thread each. */
export function usageOf(broker: number, generator: number, more: Partial<Usage> = {}): Usage {
  const of = (cores: number) => ({ cores, busiestThreadCores: cores, memoryBytes: 2 ** 26 })
  return {
    broker: of(broker),
    generator: of(generator),
    otherCores: 0,
    diskBytesPerSecond: 0,
    ...more,
  }
}

export function roundOf(figures: Partial<Measurement>): Measurement {
  const rates = { sentPerSecond: 1000, receivedPerSecond: undefined }
  const latencies = { sendP99Us: 900, endToEndP99Us: undefined }
  const usage = { brokerCores: 1, generatorCores: 1, otherCores: 0, brokerMemoryBytes: 2 ** 26 }
  return {
    elapsedMs: 1000,
    messageCount: 1000,
    ratePerSecond: 1000,
    latency: latencyOf(900),
    rejectedCount: 0,
    cpuUs: 5,
    usage: usageOf(0.5, 0.2),
    seconds: [{ atSeconds: 1, ...rates, ...latencies, ...usage }],
    ...figures,
  }
}

/** A run on four cores with one scenario. */
export function resultsOf(
  rounds: readonly Partial<Measurement>[],
  scenario: Partial<Scenario> = {},
): RunResults {
  const software = { kernel: '6.18', fileSystem: 'ext4 (rw)', node: '20', agena: '1' }
  const syncs = { syncP50Us: 80, syncP99Us: 120, restedSyncUs: 200 }
  const about = { id: 'send', title: 'send', conditions: '16 connections', isSynced: false }
  const percentiles = [
    [0, 50],
    [90, 200],
    [99, 900],
  ] as const
  return {
    format: RESULTS_FORMAT,
    label: 'Agena',
    date: '2027-01-02T03:04:05.000Z',
    host: { cores: 4, processor: 'Any', memoryGib: 8, ...software },
    limits: { writeBytesPerSecond: 1e9, roundTripUs: 25, ...syncs },
    target: {
      isTemporary: true,
      isLocal: true,
      hasTls: false,
      hasCredentials: false,
      brokers: [],
      settings: {},
    },
    load: { messages: '128 B', topics: '1', generatorCount: 1 },
    scenarios: [
      { ...about, kind: 'saturated', percentiles, rounds: rounds.map(roundOf), ...scenario },
    ],
    sweep: undefined,
    verifiedCount: 1000,
    warnings: [],
  }
}
