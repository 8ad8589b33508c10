import { writeFileSync } from 'node:fs'
import * as hdr from 'hdr-histogram-js'
import { NS_PER_MS, SECOND_MS } from '../../../engine/base/units.ts'

/** Latencies are recorded in nanoseconds, with three significant digits, up to this. */
const LATENCY_NS_MAX = 600 * 10 ** 9
const SIGNIFICANT_DIGITS = 3
const BUCKET_BITS = 64
const NS_PER_US = 1000

/** Percentiles of latencies, in microseconds. */
export interface LatencySummary {
  readonly count: number
  readonly p50Us: number
  readonly p90Us: number
  readonly p99Us: number
  readonly p999Us: number
  readonly maxUs: number
}

/** The p99 of each second of a load, in microseconds: their median and their maximum. */
export interface SecondP99 {
  readonly typicalUs: number
  readonly worstUs: number
}

/** An HDR histogram of latencies in its binary encoding, which can be sent to another process. */
export type Latencies = Uint8Array

/** Records latencies in an HDR histogram, and by interval for a `.hlog` file. */
export class LatencyLog {
  readonly #total = createHistogram()
  readonly #interval = createHistogram()
  readonly #lines: string[] = []
  readonly #intervalP99sUs: number[] = []
  readonly #writer: hdr.HistogramLogWriter | undefined
  #intervalStartMs = 0

  /** @param isLogged whether to collect the intervals for {@link writeFile} */
  constructor(isLogged = false) {
    this.#writer = isLogged
      ? new hdr.HistogramLogWriter((line) => this.#lines.push(line))
      : undefined
  }

  /** Starts again, with the first interval. */
  start(nowMs: number): void {
    this.#total.reset()
    this.#interval.reset()
    this.#lines.length = 0
    this.#intervalP99sUs.length = 0
    this.#intervalStartMs = nowMs
    this.#writer?.outputLogFormatVersion()
    this.#writer?.outputStartTime(nowMs)
    this.#writer?.outputLegend()
  }

  record(latencyMs: number, count = 1): void {
    const latencyNs = Math.round(latencyMs * NS_PER_MS)
    const value = Math.min(Math.max(latencyNs, 0), LATENCY_NS_MAX)
    this.#interval.recordValueWithCount(value, count)
  }

  /** Ends an interval and returns its summary. @param nowMs the time since 1970 */
  endInterval(nowMs: number): LatencySummary {
    const summary = summarise(this.#interval)
    if (summary.count > 0) this.#intervalP99sUs.push(summary.p99Us)
    this.#total.add(this.#interval)
    this.#writer?.outputIntervalHistogram(
      this.#interval,
      this.#intervalStartMs / SECOND_MS,
      nowMs / SECOND_MS,
      NS_PER_MS,
    )
    this.#interval.reset()
    this.#intervalStartMs = nowMs
    return summary
  }

  /** The summary of all ended intervals. */
  summary(): LatencySummary {
    return summarise(this.#total)
  }

  secondP99(): SecondP99 | undefined {
    return secondP99Of(this.#intervalP99sUs)
  }

  /** Removes and returns the latencies since the last call, or since {@link start}. */
  take(): Latencies {
    this.#total.add(this.#interval)
    const latencies = this.#total.encode()
    this.#total.reset()
    this.#interval.reset()
    return latencies
  }

  /** Writes the intervals as an HdrHistogram log (values in nanoseconds, maxima in ms). */
  writeFile(path: string): void {
    writeFileSync(path, this.#lines.join(''))
  }
}

/** Undefined without a second. */
export function secondP99Of(p99sUs: readonly number[]): SecondP99 | undefined {
  if (p99sUs.length === 0) return undefined
  const sorted = p99sUs.toSorted((left, right) => left - right)
  return { typicalUs: sorted[sorted.length >> 1]!, worstUs: sorted.at(-1)! }
}

/** Adds up histograms. */
export function mergeLatencies(parts: readonly Latencies[]): Latencies {
  return withSum(parts, (sum) => sum.encode())
}

export function summariseLatencies(latencies: Latencies): LatencySummary {
  return withSum([latencies], summarise)
}

/** The latency at each of `percentiles`, in microseconds. */
export function latenciesAt(latencies: Latencies, percentiles: readonly number[]): number[] {
  return withSum([latencies], (sum) => percentiles.map((percentile) => usAt(sum, percentile)))
}

/** Histograms live in WebAssembly memory, which the garbage collector does not free. */
function withSum<T>(parts: readonly Latencies[], read: (sum: hdr.WasmHistogram) => T): T {
  const sum = createHistogram()
  try {
    for (const part of parts) {
      const histogram = hdr.WasmHistogram.decode(part, BUCKET_BITS, LATENCY_NS_MAX)
      sum.add(histogram as hdr.WasmHistogram)
      histogram.destroy()
    }
    return read(sum)
  } finally {
    sum.destroy()
  }
}

function createHistogram(): hdr.WasmHistogram {
  hdr.initWebAssemblySync()
  return hdr.WasmHistogram.build({
    lowestDiscernibleValue: 1,
    highestTrackableValue: LATENCY_NS_MAX,
    numberOfSignificantValueDigits: SIGNIFICANT_DIGITS,
    bitBucketSize: BUCKET_BITS,
  })
}

function summarise(histogram: hdr.Histogram): LatencySummary {
  const at = (percentile: number): number => usAt(histogram, percentile)
  return {
    count: histogram.totalCount,
    p50Us: at(50),
    p90Us: at(90),
    p99Us: at(99),
    p999Us: at(99.9),
    maxUs: histogram.maxValue / NS_PER_US,
  }
}

/** A histogram returns the upper bound of a bucket, which can exceed the largest value in it. */
function usAt(histogram: hdr.Histogram, percentile: number): number {
  return Math.min(histogram.getValueAtPercentile(percentile), histogram.maxValue) / NS_PER_US
}
