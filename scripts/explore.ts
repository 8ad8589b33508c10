/**
 * Searches for faults that the fixed tests of `.ci/run` miss, within a time budget.
 *
 *     npm run suite -- explore [--minutes 30] [PART…]
 *
 * A PART selects a kind of trial (`seeds`, `mutants`, `long`), or files and mutants by their names.
 */
import { parseArgs } from 'node:util'
import { describeError } from '../engine/base/errors.ts'
import { explore } from './explore/exploration.ts'
import { chooseTrials } from './explore/trials.ts'

const MS_PER_MINUTE = 60_000
/** A week. */
const MINUTES_MAX = 10_080

function readArguments() {
  try {
    const { values, positionals } = parseArgs({
      options: { minutes: { type: 'string', default: '30' } },
      allowPositionals: true,
    })
    const minutes = Number(values.minutes)
    if (!(minutes > 0 && minutes <= MINUTES_MAX)) {
      throw new Error(`--minutes must be above 0 and at most ${MINUTES_MAX}`)
    }
    return { minutes, kinds: chooseTrials(positionals) }
  } catch (error) {
    console.error(
      `${describeError(error)}\nusage: npm run suite -- explore [--minutes N] [PART...]`,
    )
    return process.exit(2)
  }
}

const { minutes, kinds } = readArguments()
const end = new AbortController()
setTimeout(() => end.abort(), minutes * MS_PER_MINUTE).unref()
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => end.abort())
process.exitCode = await explore(kinds, end.signal, console.log)
