/** `npm run bench -- tier`: what uploads cost a broker, and how fast it replays from a bucket. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { KIB } from '../engine/base/units.ts'
import { packageRoot } from '../scripts/package-root.ts'
import { startS3Server } from '../scripts/s3/s3-server.ts'
import { originNow } from './run-origin.ts'
import { measureReplays } from './tier/replays.ts'
import { type Pairs, TIER_RESULTS, tierTable } from './tier/results.ts'
import { measureSends } from './tier/sends.ts'
import type { TierRun } from './tier/tiered-broker.ts'
import { numberOf } from './versus/command-line.ts'
import { rowsNamed } from './versus/rows.ts'
import { useFreeMemory } from './versus/sides/page-supply.ts'

const LINK = { bytesPerSecond: 100_000_000, latencyMs: 20 }
const ROWS: readonly { id: string; title: string; measure: (run: TierRun) => Promise<void> }[] = [
  { id: 'send-128', title: '128 B', measure: (run) => measureSends(run, 128, 1) },
  { id: 'send-1k', title: '1 KiB', measure: (run) => measureSends(run, KIB, 2) },
  { id: 'replay-loopback', title: 'loopback', measure: (run) => measureReplays(run, 6) },
  { id: 'replay-link', title: 'slow link', measure: (run) => measureReplays(run, 4, LINK) },
]

const text = { type: 'string' } as const
const options = { data: text, rows: text, rounds: text, quick: { type: 'boolean' } } as const
const { data = tmpdir(), ...flags } = parseArgs({ options }).values
const isQuick = flags.quick === true
const roundCount = numberOf('rounds', flags.rounds, isQuick ? 1 : 3)
const chosen = flags.rows === undefined ? ROWS : rowsNamed(ROWS, flags.rows.split(','))
const rows: Pairs = {}
const folder = mkdtempSync(join(data, 'agena-bench-tier-'))
process.on('exit', () => rmSync(folder, { recursive: true, maxRetries: 3 }))
if (!isQuick) useFreeMemory(folder)
for (const { id, title, measure } of chosen) {
  console.error(`${process.uptime().toFixed(0)} s: ${id}`)
  await using server = await startS3Server({ parentFolder: folder })
  const note: TierRun['note'] = (name, ...pair) => (rows[`${title}: ${name}`] ??= []).push(pair)
  await measure({ server, folder, roundCount, isQuick, note })
}
const results = { ...originNow(data), rows }
console.log(tierTable(results))
if (Object.keys(flags).length === 0) {
  writeFileSync(join(packageRoot, TIER_RESULTS), `${JSON.stringify(results, null, 2)}\n`)
  execFileSync(process.execPath, [join(packageRoot, 'dist/bench/manual-tables.js')])
}
