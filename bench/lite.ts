/** `npm run bench -- lite`: the cost of lite topics, see bench/README.md. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { PAUSE_SECONDS } from '../net/broker/offsets/light-journal.ts'
import { TAIL_MS } from '../net/cli/load/catch-up.ts'
import { packageRoot } from '../scripts/package-root.ts'
import {
  measureBusyNames,
  measureDisabled,
  measureGrpc,
  measureRelease,
  measureRemoting,
  measureRocketMq,
} from './lite/cpu-rows.ts'
import { liteTable, type Results, saveResults } from './lite/results.ts'
import type { Plan } from './lite/rounds.ts'
import { measureExpiry, measureFailover, measureMillion } from './lite/scale-rows.ts'
import { originNow } from './run-origin.ts'
import { numberOf } from './versus/command-line.ts'
import { rowsNamed } from './versus/rows.ts'

const ROWS = [
  { id: 'rocketmq', measure: measureRocketMq },
  { id: 'remoting', measure: measureRemoting },
  { id: 'grpc', measure: measureGrpc },
  { id: 'busy', measure: measureBusyNames },
  { id: 'million', measure: measureMillion },
  { id: 'failover', measure: measureFailover },
  { id: 'expiry', measure: measureExpiry },
  { id: 'disabled', measure: measureDisabled },
  { id: 'release', measure: measureRelease },
] as const

const FULL = {
  roundCount: 3,
  messageCount: 15_000,
  measuredCount: 60_000,
  settleMs: (PAUSE_SECONDS + 1) * 1000 + TAIL_MS,
  fewNameCount: 10_000,
  manyNameCount: 1_000_000,
  activeNameCount: 1000,
  expiringNameCount: 10_000_000,
  idleMs: 20_000,
  killCount: 3,
  javaWarmupMs: 48_000,
}
/** Shows that the rows work. Its figures mean nothing. */
const QUICK: typeof FULL = {
  roundCount: 1,
  messageCount: 500,
  measuredCount: 500,
  settleMs: TAIL_MS,
  fewNameCount: 100,
  manyNameCount: 2000,
  activeNameCount: 16,
  expiringNameCount: 2000,
  idleMs: 200,
  killCount: 1,
  javaWarmupMs: 600,
}

const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const
const { values: flags } = parseArgs({
  options: {
    rows: text,
    rounds: text,
    expiring: text,
    release: text,
    data: text,
    'java-warmup': text,
    'java-heap': text,
    'java-store': text,
    quick: flag,
    keep: flag,
  },
})
const sizes = flags.quick ? QUICK : FULL
const needsRelease = (id: string) => id === 'disabled' || id === 'release'
const possible = ROWS.filter(({ id }) => !needsRelease(id) || flags.release !== undefined)
const chosen = flags.rows === undefined ? possible : rowsNamed(possible, flags.rows.split(','))
if (flags.keep && flags.quick) throw new TypeError('--keep needs a run without --quick')
const scratch = mkdtempSync(join(tmpdir(), 'agena-bench-lite-'))
process.on('exit', () => rmSync(scratch, { recursive: true, maxRetries: 20 }))
const plan: Plan = {
  ...sizes,
  scratch,
  dataFolder: flags.data ?? scratch,
  roundCount: numberOf('rounds', flags.rounds, sizes.roundCount),
  expiringNameCount: numberOf('expiring', flags.expiring, sizes.expiringNameCount),
  javaWarmupMs: numberOf('java-warmup', flags['java-warmup'], sizes.javaWarmupMs),
  javaHeap: flags['java-heap'] ?? '2g',
  javaStore: flags['java-store'] ?? 'defaultRocksDB',
  release: flags.release && resolve(flags.release),
}
const rows: Results = {}
for (const { id, measure } of chosen) {
  const figures = await measure(plan)
  rows[id] = {
    ...originNow(plan.dataFolder),
    plan: { ...plan, scratch: undefined, dataFolder: undefined, release: undefined },
    figures,
  }
  if (flags.keep) saveResults(rows)
}
console.log(liteTable(rows))
if (flags.keep) execFileSync(process.execPath, [join(packageRoot, 'dist/bench/manual-tables.js')])
