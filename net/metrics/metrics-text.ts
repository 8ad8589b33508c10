/** Prometheus' text format, version 0.0.4. */
import { type Column, TABLES, type Table } from './series.ts'
import { rowsOf, type Snapshot } from './snapshot-reader.ts'

export const TEXT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

/** The columns of one metric, which have to follow each other in the text. */
interface Metric {
  readonly head: string
  readonly columns: readonly (readonly [place: number, column: Column])[]
}

const METRICS: ReadonlyMap<Table, readonly Metric[]> = new Map(
  TABLES.map((table) => [table, metricsOf(table)]),
)

/** @param common labels of all series */
export function metricsText(snapshot: Snapshot, common: ReadonlyMap<string, string>): string {
  const { numbers } = snapshot
  const escaped = snapshot.names.map(escapeLabel)
  const commonText = [...common].map(([name, value]) => `${name}="${escapeLabel(value)}"`).join()
  let text = ''
  for (const [table, starts] of rowsOf(snapshot)) {
    const labels = starts.map((start) => labelsAt(table, numbers, start, escaped) + commonText)
    const valuesAt = table.labels.length
    for (const { head, columns } of METRICS.get(table)!) {
      let lines = ''
      for (let row = 0; row < starts.length; row += 1) {
        for (const [place, { metric, suffix, label }] of columns) {
          const value = numbers[starts[row]! + valuesAt + place]!
          if (Number.isNaN(value)) continue
          const extra = label === '' ? '' : `${label},`
          lines += `${metric}${suffix}{${extra}${labels[row]}} ${value}\n`
        }
      }
      if (lines !== '') text += head + lines
    }
  }
  return text
}

/** One text of several from {@link metricsText}. The series of a metric follow each other. */
export function joinedText(texts: readonly string[]): string {
  const series = new Map<string, string>()
  for (const metric of texts.flatMap((text) => text.split(/^(?=# HELP )/m))) {
    const headEnd = metric.indexOf('\n', metric.indexOf('\n') + 1) + 1
    const head = metric.slice(0, headEnd)
    series.set(head, (series.get(head) ?? '') + metric.slice(headEnd))
  }
  return [...series].map(([head, lines]) => head + lines).join('')
}

function metricsOf({ columns }: Table): Metric[] {
  const names = [...new Set(columns.map(({ metric }) => metric))]
  return names.map((name) => {
    const own = [...columns.entries()].filter(([, { metric }]) => metric === name)
    const { help, type } = own[0]![1]
    return { head: `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`, columns: own }
  })
}

/** Each label with a comma behind it. */
function labelsAt(
  { labels }: Table,
  numbers: Float64Array,
  start: number,
  escaped: readonly string[],
): string {
  let text = ''
  for (let place = 0; place < labels.length; place += 1) {
    text += `${labels[place]}="${escaped[numbers[start + place]!]}",`
  }
  return text
}

function escapeLabel(value: string): string {
  return /[\\"\n]/.test(value)
    ? value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')
    : value
}
