import { MIB } from '../../engine/base/units.ts'
import type { Step } from '../../net/cli/bench/scenarios/rate-search.ts'
import type { CpuAccount } from '../../net/cli/load/cpu-account.ts'
import type { LatencySummary } from '../../net/cli/load/latency-log.ts'
import type { LoadFigures } from '../../net/cli/load/load-meter.ts'

/** Result of one measurement, with the metrics that apply. */
export type Sample = { readonly [name in MetricName]?: number | undefined } & {
  /** The short steps of a sweep. */
  readonly steps?: readonly Step[] | undefined
  /** Whether the warm-up before this measurement ended in a steady state, and not at its limit. */
  readonly isSteady?: boolean
}

interface Metric {
  readonly heading: string
  readonly format: (value: number) => string
  /** Undefined for a metric of the load or the machine, which is not compared. */
  readonly better?: 'more' | 'less'
  /** Smallest value that is shown. @default 0 */
  readonly least?: number
}

const THOUSAND = 1000
const MILLION = 10 ** 6
const TIME = { better: 'less', format: formatTime } as const
const CPU = { better: 'less', format: (us: number) => us.toFixed(us < 10 ? 2 : 1) } as const
const FRACTION = { format: (value: number) => value.toFixed(2) }

/** All metrics, in the order of the table's columns. */
const metrics = {
  ratePerSecond: { heading: 'messages/s', better: 'more', format: formatRate },
  cpuUs: { heading: 'CPU µs', ...CPU },
  loopCpuUs: { heading: 'event loop µs', ...CPU },
  busiestNetworkCpuUs: { heading: 'busiest network thread µs', ...CPU },
  idlestNetworkCpuUs: { heading: 'idlest µs', ...CPU },
  /** `cpuUs` divided by the number of consumer groups. */
  deliveryCpuUs: { heading: 'CPU µs/delivery', ...CPU },
  /** In the rows of clients, where `cpuUs` is that of the client. */
  brokerCpuUs: { heading: 'broker µs', ...CPU },
  p50Us: { heading: 'p50', ...TIME },
  p99Us: { heading: 'p99', ...TIME },
  p999Us: { heading: 'p99.9', ...TIME },
  typicalP99Us: { heading: 'p99, median second', ...TIME },
  worstP99Us: { heading: 'p99, worst second', ...TIME },
  /** From the first connect until every producer has an acknowledgement. */
  lastFirstUs: { heading: 'last first ack', ...TIME },
  hostSyncUs: { heading: 'host fdatasync', format: formatTime },
  flushesPerAck: { heading: 'disk flushes/ack', better: 'less', least: 0.005, ...FRACTION },
  corePercent: { heading: '% of a core', better: 'less', ...FRACTION },
  /** Voluntary context switches of all threads. */
  wakeUpsPerSecond: { heading: 'wake-ups/s', better: 'less', format: formatRate },
  rssAnonBytes: { heading: 'RssAnon MiB', better: 'less', format: formatMib },
  addedBytes: { heading: 'of it added', format: formatMib },
  readyMs: { heading: 'ready', better: 'less', format: (ms) => formatTime(ms * THOUSAND) },
  readsPerMessage: { heading: 'disk reads/msg', ...FRACTION },
  readKibPerMessage: { heading: 'KiB read/msg', format: (kib) => kib.toFixed(1) },
  idleCores: { heading: 'idle cores', ...FRACTION },
  /** The share of the time in which the event loop is runnable, but has no core. */
  loopWaitPercent: { heading: 'loop waits %', format: (percent) => percent.toFixed(0) },
  /** The mean time of a request in the disk and its queue. */
  diskWriteUs: { heading: 'disk write', format: formatTime },
  diskFlushUs: { heading: 'disk flush', format: formatTime },
  generatorUs: { heading: 'generator µs', ...FRACTION },
  generatorCores: { heading: 'its cores', ...FRACTION },
  // When other programs keep more cores busy, a measurement says little.
  otherCores: { heading: 'others busy', least: 0.1, ...FRACTION },
  refusalCount: { heading: 'rejected', least: 1, format: String },
  /** Of the CPU time of a Java server. */
  collectingPercent: { heading: 'GC %', format: (percent) => percent.toFixed(0) },
  warmUpMs: { heading: 'warm-up s', format: (ms) => (ms / THOUSAND).toFixed(0) },
} as const satisfies Record<string, Metric>

export type MetricName = keyof typeof metrics

export const metricNames = Object.keys(metrics) as readonly MetricName[]

export function metricOf(name: MetricName): Metric {
  return metrics[name]
}

export function isShown(name: MetricName, value: number | undefined): value is number {
  return value !== undefined && value >= (metricOf(name).least ?? 0)
}

/** Formats a sample in one line. */
export function sampleText(sample: Sample): string {
  const parts = metricNames.flatMap((name) => {
    const value = sample[name]
    return isShown(name, value) ? `${metrics[name].heading} ${metrics[name].format(value)}` : []
  })
  return parts.join(', ')
}

export function percentilesOf({ p50Us, p99Us, p999Us }: LatencySummary): Sample {
  return { p50Us, p99Us, p999Us }
}

/** @param threadsUs the CPU time of each network thread per message */
export function networkSampleOf(threadsUs: readonly number[] = []): Sample {
  if (threadsUs.length === 0) return {}
  return { busiestNetworkCpuUs: Math.max(...threadsUs), idlestNetworkCpuUs: Math.min(...threadsUs) }
}

/** The sample of a load that this process has put on a server. */
export function sampleOf(figures: LoadFigures, cpu: CpuAccount): Sample {
  const { messageCount, elapsedMs, latency } = figures
  const { brokerUs = 0, brokerLoopUs = 0, brokerNetworkUs, generatorUs } = cpu.figures()
  return {
    ratePerSecond: (messageCount * THOUSAND) / elapsedMs,
    cpuUs: brokerUs / messageCount,
    loopCpuUs: brokerLoopUs / messageCount,
    ...networkSampleOf(brokerNetworkUs.map((us) => us / messageCount)),
    ...percentilesOf(latency),
    rssAnonBytes: cpu.brokerRssAnonBytes,
    generatorUs: generatorUs / messageCount,
    generatorCores: generatorUs / (THOUSAND * elapsedMs),
  }
}

function formatRate(rate: number): string {
  if (rate >= MILLION) return `${(rate / MILLION).toFixed(2)} M`
  if (rate >= THOUSAND) return `${(rate / THOUSAND).toFixed(rate < 10 * THOUSAND ? 2 : 0)} k`
  return rate.toFixed(0)
}

function formatTime(us: number): string {
  if (us < THOUSAND) return `${us.toFixed(us < 100 ? 1 : 0)} µs`
  if (us < MILLION) return `${(us / THOUSAND).toFixed(us < 10 * THOUSAND ? 2 : 1)} ms`
  return `${(us / MILLION).toFixed(2)} s`
}

function formatMib(bytes: number): string {
  return (bytes / MIB).toFixed(0)
}
