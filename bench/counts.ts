/**
 * Counts what sends, pulls and acks cost a broker: system calls, context switches, page faults and
 * bytes (`npm run bench -- counts`). Unlike times, these are the same on every machine. Ends with
 * exit code 1 when a cost has grown since the baseline in bench/results/counts.json.
 */
import process from 'node:process'
import { parseArgs } from 'node:util'
import { describeError } from '../engine/base/errors.ts'
import { printAllocations } from './counts/allocating-functions.ts'
import { canAttach } from './counts/broker-trace.ts'
import { reportCosts } from './counts/cost-baseline.ts'
import { countRows } from './counts/count-row.ts'
import { numberOf } from './versus/command-line.ts'
import { rowsNamed } from './versus/rows.ts'

const HELP = `npm run bench -- counts [OPTIONS]

  --rows A,B    only these rows, by id or start of the id: send, pull-256
  --bursts N    number of bursts of each row (24)
  --functions   show which functions allocate, instead
  --keep        make the costs the baseline; "npm run format" then renews the manual

It needs strace, and the right to trace other processes.
`

const options = {
  rows: { type: 'string', default: '' },
  bursts: { type: 'string' },
  functions: { type: 'boolean', default: false },
  keep: { type: 'boolean', default: false },
  help: { type: 'boolean', default: false },
} as const

async function main(): Promise<void> {
  const { values } = parseArgs({ options })
  const burstCount = numberOf('bursts', values.bursts, 24)
  const rows = values.rows === '' ? countRows : rowsNamed(countRows, values.rows.split(','))
  if (values.help) process.stdout.write(HELP)
  else if (values.functions) await printAllocations(rows, burstCount)
  else if (canAttach()) await reportCosts(rows, burstCount, values.keep)
  else
    throw new Error('strace is not installed, or may not trace other processes: run this as root')
}

try {
  await main()
} catch (error) {
  process.stderr.write(`${describeError(error)}\n`)
  process.exitCode = 1
}
