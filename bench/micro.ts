/**
 * Times the functions that every message goes through:
 * `npm run bench -- micro [WORD… --time MS --json]`.
 * With words, it runs only the suites whose names contain one of them.
 */
import process from 'node:process'
import { parseArgs } from 'node:util'
import { MIB } from '../engine/base/units.ts'
import { tableText } from '../net/cli/bench/report/report.ts'
import { type Measurement, measureSuite } from './measure.ts'
import { suites } from './suites.ts'

const TIME_MS_DEFAULT = 500

const { values, positionals: filters } = parseArgs({
  allowPositionals: true,
  options: {
    time: { type: 'string', default: String(TIME_MS_DEFAULT) },
    json: { type: 'boolean', default: false },
  },
})
const timeMs = Number(values.time)
if (!(timeMs > 0))
  throw new TypeError(`--time ${values.time}: it must be a number of milliseconds above 0`)

const measurements: Measurement[] = []
for (const suite of suites) {
  if (filters.length > 0 && !filters.some((filter) => suite.name.includes(filter))) continue
  process.stderr.write(`${suite.name} …\n`)
  measurements.push(...(await measureSuite(suite, timeMs)))
}
const text = values.json ? JSON.stringify(measurements, undefined, 2) : formatTable(measurements)
process.stdout.write(`${text}\n`)

function formatTable(all: readonly Measurement[]): string {
  const rows = all.map((row) => [
    row.suite,
    row.task,
    row.nsPerUnit.toFixed(1),
    `${row.spreadPercent.toFixed(0)} %`,
    Math.round(row.unitsPerSecond).toLocaleString('en-US'),
    row.bytesPerSecond === undefined ? '' : (row.bytesPerSecond / MIB).toFixed(0),
  ])
  const head = ['suite', 'task', 'ns each', '±', 'each/s', 'MiB/s']
  return tableText({ head, rows, textColumns: [0, 1] })
}
