/** The results of `npm run bench -- tier`, and their table. */
import { medianOf, type Spread, spreadOf } from '../../net/cli/bench/statistics.ts'
import { markdownTable } from '../../scripts/markdown-table.ts'
import { timeText, twoDigits } from '../page-figures.ts'
import { pageRatio } from '../page-ratio.ts'
import { type Origin, originLine } from '../run-origin.ts'
import { ratioText } from '../versus/report/table.ts'

/** The last run, from the package's root. */
export const TIER_RESULTS = 'bench/results/tier.json'

/** By `figure; control`, the two values of each round. */
export type Pairs = Record<string, (readonly [value: number, control: number])[]>

type Results = Origin & { readonly rows: Pairs }

/** The manual shows only the ratios of these, since its other tables have the same sends. */
const SEND_ROWS = /^1 KiB: (CPU|full speed)/
const REPLAY_ROWS = /replay, 32 per pull, MB\/s; download|p99 during a replay|memory/

export function tierTable({ rows, ...origin }: Results): string {
  const lines = Object.entries(rows).map(([name, pairs]) => {
    const [values, controls] = [pairs.map(([one]) => one), pairs.map(([, one]) => one)]
    const spreads = [spreadOf(values), spreadOf(controls), pageRatio(values, controls)]
    return [...name.split('; '), ...spreads.map((spread) => spreadText(spread!))]
  })
  const head = ['figure', 'compared with', 'value', 'control', 'ratio']
  return `${markdownTable(head, lines)}\n\n${originLine(origin)}`
}

/** The manual's part of {@link tierTable}. */
export function tierSummary({ rows, ...origin }: Results): string {
  const lines = Object.entries(rows).flatMap(([name, pairs]) => {
    if (!SEND_ROWS.test(name) && !REPLAY_ROWS.test(name)) return []
    const [, figure, unit, control] = /(.*), (\S+); (.*)/.exec(name)!
    const [values, controls] = [pairs.map(([one]) => one), pairs.map(([, one]) => one)]
    const median = medianOf(values)
    const value = unit === 'µs' ? timeText(median) : `${twoDigits(median)} ${unit}`
    const ratio = ratioText(pageRatio(values, controls))
    return [[figure!, SEND_ROWS.test(name) ? '' : value, control!, ratio]]
  })
  const table = markdownTable(['figure', 'value', 'compared with', 'ratio'], lines)
  return `${table}\n\n${originLine(origin)}`
}

function spreadText({ median, min, max }: Spread): string {
  const text = (value: number): string => value.toFixed(median < 100 ? 2 : 0)
  return min === max ? text(median) : `${text(median)} (${text(min)}-${text(max)})`
}
