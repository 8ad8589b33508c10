import type { Comparison } from './measures/comparison.ts'
import { type MetricName, metrics } from './measures/metrics.ts'
import { BROKERS, type Row } from './row.ts'

/**
 * Factors by which Agena was better than Apache RocketMQ, by row. Unlike rates and times, they are
 * comparable between machines.
 */
export interface Baseline {
  readonly rows: Readonly<Record<string, Advantages>>
}

type Advantages = Partial<Readonly<Record<MetricName, number>>>

/** A ratio and its baseline. */
export interface RatioChange {
  readonly rowId: string
  readonly metric: MetricName
  readonly before: number
  /** Undefined when the row failed. */
  readonly now: number | undefined
  readonly isWorse: boolean
}

/** Without latencies, since percentiles of short runs vary too much. */
const KEPT: readonly MetricName[] = ['ratePerSecond', 'cpuUs']
const SIGNIFICANT_DIGITS = 3

/**
 * Leaves out the rows that take long: synced sends need brokers of their own, and appends in
 * process a Java program for each measurement. Only RocketMQ's ratios are kept, so the other
 * contenders are left out, too.
 */
export function regressionRows(rows: readonly Row[]): readonly Row[] {
  return rows
    .filter(({ level, work }) => level !== 'sync' && work.kind !== 'append')
    .map((row) => ({ ...row, contenders: BROKERS }))
}

/** The ratios of a comparison, as a baseline for later ones. */
export function toBaseline(comparisons: readonly Comparison[]): Baseline {
  const rows: Record<string, Advantages> = {}
  for (const comparison of comparisons) {
    const kept = KEPT.flatMap((metric) => {
      const ratio = ratioOf(comparison, metric)
      return ratio === undefined ? [] : [[metric, Number(ratio.toPrecision(SIGNIFICANT_DIGITS))]]
    })
    if (kept.length > 0) rows[comparison.row.id] = Object.fromEntries(kept) as Advantages
  }
  return { rows }
}

/** Compares ratios with a baseline. One is worse when it is more than `tolerancePercent` lower. */
export function findChanges(
  comparisons: readonly Comparison[],
  baseline: Baseline,
  tolerancePercent: number,
): readonly RatioChange[] {
  return comparisons.flatMap((comparison) => {
    const before = Object.entries(baseline.rows[comparison.row.id] ?? {})
    return before.map(([name, value]): RatioChange => {
      const metric = name as MetricName
      const now = ratioOf(comparison, metric)
      const isWorse = now === undefined || now < value * (1 - tolerancePercent / 100)
      return { rowId: comparison.row.id, metric, before: value, now, isWorse }
    })
  })
}

/** Describes a change in one line. */
export function formatChange({ rowId, metric, before, now, isWorse }: RatioChange): string {
  const verdict = isWorse ? 'WORSE' : 'ok   '
  const text = now === undefined ? 'not measured now' : `${now.toFixed(2)} × now`
  const what = `${rowId}, ${metrics[metric].heading}`
  return `${verdict} ${what}: ${before.toFixed(2)} × before, ${text}`
}

function ratioOf({ contenders }: Comparison, metric: MetricName): number | undefined {
  return contenders.find(({ name }) => name === 'RocketMQ')?.advantages[metric]?.median
}
