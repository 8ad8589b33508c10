/** The results of `npm run bench:tier`, and their table. */
import { type Spread, spreadOf } from '../../net/cli/bench/statistics.ts'
import { markdownTable } from '../../scripts/markdown-table.ts'
import { pageRatio } from '../page-ratio.ts'
import { type Origin, originLine } from '../run-origin.ts'

/** The last run, from the package's root. */
export const TIER_RESULTS = 'bench/results/tier.json'

/** By `figure; control`, the two values of each round. */
export type Pairs = Record<string, (readonly [value: number, control: number])[]>

export function tierTable({ rows, ...origin }: Origin & { readonly rows: Pairs }): string {
  const lines = Object.entries(rows).map(([name, pairs]) => {
    const [values, controls] = [pairs.map(([one]) => one), pairs.map(([, one]) => one)]
    const spreads = [spreadOf(values), spreadOf(controls), pageRatio(values, controls)]
    return [...name.split('; '), ...spreads.map((spread) => spreadText(spread!))]
  })
  const head = ['figure', 'compared with', 'value', 'control', 'ratio']
  return `${markdownTable(head, lines)}\n\n${originLine(origin)}`
}

function spreadText({ median, min, max }: Spread): string {
  const text = (value: number): string => value.toFixed(median < 100 ? 2 : 0)
  return min === max ? text(median) : `${text(median)} (${text(min)}-${text(max)})`
}
