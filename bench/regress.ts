/**
 * Looks for costs that have grown: `npm run bench:regress`. Counts system calls and bytes, and ends
 * with exit code 1 when there are more than in bench/results/counts.json. Then runs quick rows of
 * `bench:versus`, and warns when a ratio of the two brokers is worse than in
 * bench/results/baseline.json: other programs on the machine change these.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { packageRoot } from '../scripts/package-root.ts'
import { canAttach } from './counts/broker-trace.ts'
import { reportCosts } from './counts/cost-baseline.ts'
import { countRows } from './counts/count-row.ts'
import { formatRowList, optionTexts, parseVersusArguments } from './versus/command-line.ts'
import {
  type Baseline,
  findChanges,
  formatChange,
  regressionRows,
  toBaseline,
} from './versus/regression.ts'
import { ownOutcomes, readResults } from './versus/report/results-file.ts'
import { formatTables } from './versus/report/table.ts'
import { runRows } from './versus/run-rows.ts'

const BASELINE = join(packageRoot, 'bench/results/baseline.json')
const TOLERANCE_PERCENT = 25
const BURSTS = 16
const OWN_OPTIONS = { keep: { type: 'boolean' }, tolerance: { type: 'string' } }
const HELP = `npm run bench:regress -- [OPTIONS]
${optionTexts.trimEnd()}
  --from FILE         compare results of bench:versus instead of a run
  --tolerance PERCENT how much lower a ratio may be (${TOLERANCE_PERCENT})
  --keep              make counts and ratios the baselines

With --rows or --from, it counts nothing.
`

async function main(): Promise<void> {
  const given = parseVersusArguments(['--quick', ...process.argv.slice(2)], OWN_OPTIONS)
  const { keep: isKept = false, tolerance } = given.values as { keep?: boolean; tolerance?: string }
  const tolerancePercent = Number(tolerance ?? TOLERANCE_PERCENT)
  if (!(tolerancePercent > 0)) throw new TypeError('--tolerance wants a percentage above 0')
  const { from, isHelp, isList, isNamed, open } = given
  const isWhole = !isNamed && from === undefined
  const rows = isWhole ? regressionRows(given.rows) : given.rows
  if (isHelp || isList) {
    process.stdout.write(isHelp ? HELP : formatRowList(rows))
    return
  }
  if (isWhole && canAttach()) await reportCosts(countRows, BURSTS, isKept)
  else if (isWhole) console.log('nothing is counted: strace is missing, or may not trace processes')
  const outcomes = from === undefined ? [] : [...ownOutcomes(readResults(from))]
  if (from === undefined) for await (const outcome of runRows(rows, open())) outcomes.push(outcome)
  process.stdout.write(formatTables(outcomes, 'text'))
  const known = JSON.parse(readFileSync(BASELINE, 'utf8')) as Baseline
  if (isKept) {
    const baseline = { rows: { ...known.rows, ...toBaseline(outcomes).rows } }
    writeFileSync(BASELINE, `${JSON.stringify(baseline, undefined, 2)}\n`)
    return
  }
  const changes = findChanges(outcomes, known, tolerancePercent)
  for (const change of changes) process.stdout.write(`${formatChange(change)}\n`)
  if (changes.length === 0) throw new Error('the baseline has none of these rows')
}

await main()
