/**
 * Runs the soak test, by default for ten minutes: `npm run suite -- soak [MINUTES [SENDS_PER_S]]`.
 * Prints the numbers of messages and the figures of both processes. Ends with exit code 1 when a
 * message is missing, or when a figure grows or is too high. `AGENA_SEED` repeats the random
 * choices of a run.
 */
import process from 'node:process'
import { MIB } from '../../engine/base/units.ts'
import { SeededRandom } from '../helpers/seeded-random.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { FIGURE_NAMES, isTooMuch, type ProcessFigures, type Trend } from './process-figures.ts'
import { runSoak } from './soak.ts'

const MINUTES = 10
const MINUTE_MS = 60_000
/** Each one collects the garbage, which a long run should leave to the broker. */
const SAMPLE_COUNT = 120
const COLUMNS = 15

const [minutes = String(MINUTES), sendsPerSecond] = process.argv.slice(2)
const random = new SeededRandom()
console.log(`${minutes} minutes, AGENA_SEED=${random.seed}`)
using folder = temporaryFolder('soak')
const durationMs = Number(minutes) * MINUTE_MS
let shownMinutes = 0
console.log(['', ...FIGURE_NAMES].map((name) => name.padStart(COLUMNS)).join(''))
const report = await runSoak({
  durationMs,
  sampleEveryMs: durationMs / SAMPLE_COUNT,
  sendsPerSecond: sendsPerSecond === undefined ? undefined : Number(sendsPerSecond),
  random,
  folder: folder.path,
  onSample: ({ atMs, broker, clients }) => {
    if (atMs < shownMinutes * MINUTE_MS) return
    console.log(lineOf(`${shownMinutes} min broker`, broker))
    console.log(lineOf(`${shownMinutes} min clients`, clients))
    shownMinutes += 1
  },
})
const counts = Object.entries(report.counts).map(([name, count]) => `${name} ${count}`)
console.log(counts.join(', '))
const grown = [...printTrends('broker', report.broker), ...printTrends('clients', report.clients)]
for (const problem of report.problems) console.log(problem)
for (const name of grown) console.log(`${name} grows or is too high`)
process.exitCode = report.problems.length + grown.length > 0 ? 1 : 0

function lineOf(who: string, figures: ProcessFigures): string {
  const values = FIGURE_NAMES.map((name) => textOf(name, figures[name]))
  return [who, ...values].map((text) => text.padStart(COLUMNS)).join('')
}

/** Prints all figures. @returns the names of those that grow or are too high */
function printTrends(who: string, trends: readonly Trend[]): string[] {
  for (const { name, first, last, min, max, median, growth, allowed, most } of trends) {
    const bound = Number.isFinite(most) ? { median, most } : {}
    const values = { first, last, min, max, growth, allowed, ...bound }
    const words = Object.entries(values).map(([word, value]) => `${word} ${textOf(name, value)}`)
    console.log(`${who} ${name}: ${words.join(', ')}`)
  }
  return trends.filter(isTooMuch).map(({ name }) => `${who} ${name}`)
}

function textOf(name: string, value: number): string {
  return name.endsWith('Bytes') ? `${(value / MIB).toFixed(1)}M` : value.toFixed(1)
}
