/**
 * Counts what sends, pulls and acks cost a broker: system calls, context switches, page faults and
 * bytes (`npm run bench:counts`). Unlike times, these are the same on every machine. Ends with exit
 * code 1 when a cost has grown since the baseline in bench/results/counts.json.
 */
import process from 'node:process'
import { parseArgs } from 'node:util'
import { describeError } from '../engine/base/errors.ts'
import { canAttach } from './counts/broker-trace.ts'
import { keepCosts, readCostBaseline } from './counts/cost-baseline.ts'
import { checkCosts } from './counts/cost-check.ts'
import { formatCostChange } from './counts/cost-growth.ts'
import { formatCosts } from './counts/costs-table.ts'
import { countAllocations, formatAllocations } from './counts/count-allocations.ts'
import { countCosts } from './counts/count-costs.ts'
import { type CountRow, countRows } from './counts/count-row.ts'

const HELP = `npm run bench:counts -- [OPTIONS]

  --rows A,B    only these rows, by id or start of the id: send, pull-256
  --bursts N    number of bursts of each row (24)
  --functions   show which functions allocate, instead
  --keep        make the costs the baseline; "npm run format" then renews the manual

It needs strace, and the right to trace other processes.
`

const options = {
  rows: { type: 'string', default: '' },
  bursts: { type: 'string', default: '24' },
  functions: { type: 'boolean', default: false },
  keep: { type: 'boolean', default: false },
  help: { type: 'boolean', default: false },
} as const

async function main(): Promise<void> {
  const { values } = parseArgs({ options })
  if (values.help) {
    process.stdout.write(HELP)
    return
  }
  const burstCount = Number(values.bursts)
  if (!(Number.isInteger(burstCount) && burstCount > 0)) {
    throw new TypeError(`--bursts ${values.bursts}: it must be a whole number above 0`)
  }
  const rows = chooseRows(values.rows)
  if (values.functions) {
    process.stdout.write(formatAllocations(await countAllocations(rows, burstCount)))
    return
  }
  if (!canAttach()) {
    throw new Error('strace is not installed, or may not trace other processes: run this as root')
  }
  if (values.keep) {
    const costs = await countCosts(rows, burstCount)
    keepCosts(costs)
    process.stdout.write(`${formatCosts(costs)}\n`)
    return
  }
  const { costs, grown } = await checkCosts(rows, burstCount, readCostBaseline())
  process.stdout.write(`${formatCosts(costs)}\n`)
  for (const change of grown) process.stdout.write(`${formatCostChange(change)}\n`)
  if (grown.length > 0) process.exitCode = 1
}

/** @throws {TypeError} when a word matches no row */
function chooseRows(text: string): readonly CountRow[] {
  if (text === '') return countRows
  const chosen = text.split(',').map((word) => {
    const own = countRows.filter(({ id }) => id === word || id.startsWith(`${word}-`))
    if (own.length > 0) return own
    throw new TypeError(`no row "${word}": ${countRows.map(({ id }) => id).join(', ')}`)
  })
  return [...new Set(chosen.flat())]
}

try {
  await main()
} catch (error) {
  process.stderr.write(`${describeError(error)}\n`)
  process.exitCode = 1
}
