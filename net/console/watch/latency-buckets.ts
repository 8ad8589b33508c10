/** Percentiles from the runtime row `putLatencyBuckets`. */

/** Cumulative counts by upper bound in milliseconds, in ascending order. */
export type LatencyBuckets = readonly (readonly [boundMs: number, count: number])[]

/** @param text `0.1=17,0.2=20,…,Infinity=21` */
export function parseBuckets(text: string): LatencyBuckets {
  return text.split(',').map((bucket) => {
    const [boundMs, count] = bucket.split('=')
    return [Number(boundMs), Number(count)]
  })
}

/**
 * A percentile of the writes between two samples, interpolated as Prometheus' `histogram_quantile`
 * does. Null without any writes.
 */
export function percentileMs(
  before: LatencyBuckets,
  after: LatencyBuckets,
  share: number,
): number | null {
  const added = after.map(([boundMs, count], index) => {
    return { boundMs, count: count - (before[index]?.[1] ?? 0) }
  })
  const rank = share * (added.at(-1)?.count ?? 0)
  const index = added.findIndex(({ count }) => count >= rank)
  const upper = added[index]
  if (upper === undefined || rank <= 0) return null
  const lower = added[index - 1] ?? { boundMs: 0, count: 0 }
  if (!Number.isFinite(upper.boundMs)) return lower.boundMs
  const part = (rank - lower.count) / (upper.count - lower.count)
  return lower.boundMs + (upper.boundMs - lower.boundMs) * part
}
