/** Median and extremes of several measurements. */
export interface Spread {
  readonly median: number
  readonly min: number
  readonly max: number
}

/** Undefined when there are no values. */
export function spreadOf(values: readonly number[]): Spread | undefined {
  const sorted = values.toSorted((left, right) => left - right)
  if (sorted.length === 0) return undefined
  const middle = (sorted.length - 1) / 2
  const median = (sorted[Math.floor(middle)]! + sorted[Math.ceil(middle)]!) / 2
  return { median, min: sorted[0]!, max: sorted.at(-1)! }
}

/**
 * Divides `values` by `others` that were measured in the same rounds. When the machine is slow in a
 * round, it slows both, and their ratio stays. Rounds with only one value are left out.
 */
export function ratioOf(
  values: readonly (number | undefined)[],
  others: readonly (number | undefined)[],
): Spread | undefined {
  const ratios: number[] = []
  for (const [round, value] of values.entries()) {
    const other = others[round]
    if (value !== undefined && other !== undefined && other > 0) ratios.push(value / other)
  }
  return spreadOf(ratios)
}

/** Half the distance between the extremes, in percent of the median. */
export function spreadPercent({ median, min, max }: Spread): number {
  return median === 0 ? 0 : (50 * (max - min)) / median
}

/** The median, or 0 without values. */
export function medianOf(values: readonly number[]): number {
  return spreadOf(values)?.median ?? 0
}

/**
 * Divides measurements whose rounds have nothing in common, as those of two runs. The extremes are
 * those of any round divided by any other.
 */
export function unpairedRatioOf(values: Spread, others: Spread): Spread {
  const divide = (value: number, other: number): number => (value === other ? 1 : value / other)
  return {
    median: divide(values.median, others.median),
    min: divide(values.min, others.max),
    max: divide(values.max, others.min),
  }
}

export function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0)
}
