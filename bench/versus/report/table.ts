import { type Table, tableText } from '../../../net/cli/bench/report/report.ts'
import { type Spread, spreadPercent } from '../../../net/cli/bench/statistics.ts'
import { markdownTable } from '../../../scripts/markdown-table.ts'
import type { ComparedContender, Comparison, Figures } from '../measures/comparison.ts'
import {
  isOfLevel,
  leastShown,
  type MetricName,
  metricNames,
  metrics,
} from '../measures/metrics.ts'
import { type Level, levels } from '../row.ts'

export type TableStyle = 'text' | 'markdown'

const ROW_HEADINGS = ['what', 'body', 'in flight', 'batch', 'who']

export function formatTables(comparisons: readonly Comparison[], style: TableStyle): string {
  const texts = levelTables(comparisons).map(({ title, table }) => {
    if (style === 'text') return `\n${title}\n${tableText(table)}`
    return `${title}:\n\n${markdownTable(table.head, table.rows)}\n`
  })
  return texts.join('\n')
}

/** One table for each level, since figures of different levels are not comparable. */
export function levelTables(
  comparisons: readonly Comparison[],
): { readonly title: string; readonly table: Table }[] {
  return (Object.keys(levels) as Level[]).flatMap((level) => {
    const own = comparisons.filter(({ row }) => row.level === level)
    return own.length === 0 ? [] : { title: levels[level], table: tableOf(own, level) }
  })
}

function tableOf(comparisons: readonly Comparison[], level: Level): Table {
  const own = metricNames.filter((name) => isOfLevel(name, level))
  const names = own.filter((name) => comparisons.some((one) => isMeasured(one, name)))
  return {
    head: [...ROW_HEADINGS, ...names.map((name) => metrics[name].heading)],
    rows: comparisons.flatMap((comparison) => comparisonLines(comparison, names)),
    textColumns: [...ROW_HEADINGS.keys()],
  }
}

function isMeasured({ contenders }: Comparison, name: MetricName): boolean {
  return contenders.some(({ figures }) => {
    const spread = figures[name]
    return spread !== undefined && spread.max >= leastShown(name)
  })
}

function comparisonLines(
  { row, contenders }: Comparison,
  names: readonly MetricName[],
): readonly (readonly string[])[] {
  const lines = contenders.flatMap((contender) => contenderLines(contender, names))
  const batch = row.batch > 1 ? String(row.batch) : ''
  const about = [row.title, row.size, row.inFlight, batch]
  return lines.map((line, index) => [...about.map((text) => (index === 0 ? text : '')), ...line])
}

function contenderLines(
  { name, figures, advantages, failure, skipped }: ComparedContender,
  names: readonly MetricName[],
): readonly (readonly string[])[] {
  const lines: string[][] = []
  if (Object.keys(figures).length > 0) {
    lines.push([name, ...names.map((metric) => figureText(metric, figures[metric]))])
  }
  if (failure !== undefined) lines.push([`${name} failed: ${failure}`, ...names.map(() => '')])
  if (skipped !== undefined) lines.push([`${name} skipped: ${skipped}`, ...names.map(() => '')])
  if (Object.keys(advantages).length > 0) {
    lines.push([`Agena : ${name}`, ...names.map((metric) => advantageText(advantages, metric))])
  }
  return lines
}

function figureText(name: MetricName, spread: Spread | undefined): string {
  if (spread === undefined) return ''
  const text = metrics[name].format(spread.median)
  const percent = spreadPercent(spread)
  return percent < 1 ? text : `${text} ±${percent.toFixed(0)}%`
}

function advantageText(advantages: Figures, name: MetricName): string {
  const spread = advantages[name]
  if (spread === undefined) return ''
  const { median, min, max } = spread
  return `${times(median)} × (${times(min)}-${times(max)})`
}

export function times(value: number): string {
  return value.toFixed(value < 10 ? 1 : 0)
}
