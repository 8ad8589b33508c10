import { type Axis, type Chart, formatValue, type Point, type Series } from '../page/chart.ts'
import type { Measurement, RunResults, Scenario, Second } from '../results.ts'
import { type CurvePoint, keptUp } from '../scenarios/rate-search.ts'

/** The curve of a sweep, with the name of its run. */
export interface NamedCurve {
  readonly name: string
  readonly curve: readonly CurvePoint[]
}

const LATENCY: Axis = { label: 'latency', unit: 'us', isLogarithmic: true }
/** A longer pause between two samples is a gap in their line. */
const GAP_SECONDS = 1.6

/** One curve has three percentiles in three colours; several have two each in their own. */
export function sweepChart(curves: readonly NamedCurve[], p99LimitUs: number): Chart {
  const series = curves.flatMap(({ name, curve }, color): Series[] => {
    // Further overload only makes the backlog longer.
    const overloaded = curve.findLastIndex(keptUp) + 1
    const line = (read: (point: CurvePoint) => number): Point[] =>
      curve.slice(0, overloaded + 1).map((point) => [point.offeredPerSecond, read(point)])
    const p99 = { points: line((point) => point.p99Us), color, hasMarkers: true }
    const p50 = { points: line((point) => point.p50Us), color, isDashed: true }
    if (curves.length > 1)
      return [
        { ...p99, label: `${name} p99` },
        { ...p50, label: `${name} p50` },
      ]
    const p999 = { points: line((point) => point.p999Us), color: 1, isDashed: true }
    return [
      { ...p50, label: 'p50', color: 2 },
      { ...p99, label: 'p99' },
      { ...p999, label: 'p99.9' },
    ]
  })
  return {
    title: 'Latency against throughput',
    x: { label: 'offered load (msg/s)', unit: 'rate' },
    y: { ...LATENCY, label: 'latency since a send was due' },
    series,
    limit: { label: `p99 limit, ${formatValue('us', p99LimitUs)}`, y: p99LimitUs },
  }
}

export function percentileChart(
  title: string,
  scenarios: readonly (Pick<Scenario, 'percentiles'> & { readonly title: string })[],
): Chart {
  const series = scenarios.map(({ title: label, percentiles }, color): Series => {
    const points = percentiles.map(([percentile, us]): Point => {
      return [Number(Math.abs(Math.log10(1 - percentile / 100)).toFixed(2)), us]
    })
    return { label, color, points }
  })
  return { title, x: { label: 'percentile', unit: 'nines' }, y: LATENCY, series }
}

/** Throughput, latency, CPU and memory in each second of a run. */
export function timelineCharts({ scenarios, sweep }: RunResults): Chart[] {
  const loads = [
    ...scenarios,
    ...(sweep === undefined ? [] : [{ id: 'sweep', rounds: sweep.steps }]),
  ]
  const seconds = loads
    .flatMap(({ rounds }) => rounds.flatMap((round) => round.seconds))
    .sort((left, right) => left.atSeconds - right.atSeconds)
  // Drains alternate with the sends, inside their band.
  const bands = loads
    .filter(({ id }) => !id.startsWith('drain'))
    .map(({ id, rounds }) => ({ label: id.replace(/.*-serial/, 'serial'), ...spanOf(rounds) }))
    .sort((left, right) => left.from - right.from)
  const chart = (title: string, y: Axis, lines: Record<string, keyof Second>): Chart => {
    const series = Object.entries(lines).map(([label, key], color): Series => {
      return { label, color, points: pointsOf(seconds, key), hasMarkers: seconds.length < 300 }
    })
    const drawn = series.filter(({ points }) => points.some(([, value]) => value !== null))
    return { title, x: { label: 'time', unit: 'seconds' }, y, series: drawn, bands }
  }
  return [
    chart(
      'Throughput',
      { label: 'msg/s', unit: 'rate' },
      {
        sent: 'sentPerSecond',
        received: 'receivedPerSecond',
      },
    ),
    chart('p99', LATENCY, { send: 'sendP99Us', 'end to end': 'endToEndP99Us' }),
    chart(
      'CPU',
      { label: 'cores', unit: 'cores' },
      {
        broker: 'brokerCores',
        'load generator': 'generatorCores',
        others: 'otherCores',
      },
    ),
    chart(
      'Memory',
      { label: 'without the page cache', unit: 'bytes' },
      { broker: 'brokerMemoryBytes' },
    ),
  ].filter(({ series }) => series.length > 0)
}

function pointsOf(seconds: readonly Second[], key: keyof Second): Point[] {
  return seconds.flatMap((second, index): Point[] => {
    const point: Point = [second.atSeconds, second[key] ?? null]
    const isAfterGap = index > 0 && second.atSeconds - seconds[index - 1]!.atSeconds > GAP_SECONDS
    return isAfterGap ? [[second.atSeconds - GAP_SECONDS / 2, null], point] : [point]
  })
}

function spanOf(rounds: readonly Measurement[]): { readonly from: number; readonly to: number } {
  const first = rounds[0]!
  const from = first.seconds[0]!.atSeconds - Math.min(1, first.elapsedMs / 1000)
  return { from: Math.max(0, from), to: rounds.at(-1)!.seconds.at(-1)!.atSeconds }
}
