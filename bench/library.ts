/**
 * `npm run bench -- library`: the log library beside lmdb, better-sqlite3 and a write stream,
 * interleaved, each in a process of its own. bench/README.md has the flags.
 */
import { execFile, execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import process from 'node:process'
import { parseArgs, promisify } from 'node:util'
import { packageRoot } from '../scripts/package-root.ts'
import { diskBytes, EVENT_COUNT, PACKAGES_FOLDER, type Task } from './library/peer.ts'
import {
  CONTENDERS,
  type Contender,
  type Figures,
  flushOf,
  LIBRARY_RESULTS,
  type LibraryRow,
  libraryTable,
  ROWS,
  type Samples,
} from './library/rows.ts'
import { originNow } from './run-origin.ts'
import { numberOf } from './versus/command-line.ts'
import { rowsNamed } from './versus/rows.ts'

const text = { type: 'string' } as const
const options = { data: text, rows: text, only: text, rounds: text, streams: text }
const { data = tmpdir(), ...flags } = parseArgs({ options }).values
const ids = Object.keys(ROWS).map((id) => ({ id }))
const chosen = rowsNamed(ids, flags.rows?.split(',') ?? Object.keys(ROWS)).map(
  ({ id }) => ROWS[id]!,
)
const contenders = CONTENDERS.filter((one) => flags.only?.split(',').includes(one) ?? true)
if (contenders.length === 0) throw new TypeError(`--only takes some of ${CONTENDERS.join(',')}`)
const roundCount = numberOf('rounds', flags.rounds, 3)
const streamCount = numberOf('streams', flags.streams, 1_000_000)
const rows: Samples = {}

function note(name: string, contender: Contender, figures: Figures): void {
  const samples = (rows[name] ??= {})
  samples[contender] = [...(samples[contender] ?? []), figures]
}

async function run({ peer, ...row }: LibraryRow, contender: Contender): Promise<void> {
  const directory = join(folder, peer === 'stream' ? contender : 'empty')
  mkdirSync(directory, { recursive: true })
  execFileSync('sync')
  const task: Task = { ...row, flush: flushOf(row), contender, directory, streamCount }
  const words = [join(packageRoot, `dist/bench/library/${peer}-peer.js`), JSON.stringify(task)]
  const env = { ...process.env, ...(contender === 'portable' && { AGENA_FILE_ACCESS: 'portable' }) }
  const { stdout } = await promisify(execFile)(process.execPath, words, { env }).catch((error) => {
    // A fill kills itself after its report.
    if (error.signal !== 'SIGKILL' || error.stdout === '') throw error
    return error as { stdout: string }
  })
  note(row.name, contender, JSON.parse(stdout) as Figures)
  if (peer !== 'stream') rmSync(directory, { recursive: true })
}

/** The portable mode recovers a copy of the killed store, since the files are the same. */
async function prepareStreams(own: readonly Contender[]): Promise<void> {
  const filled = own.filter((one) => one !== 'portable' || !own.includes('Agena'))
  await Promise.all(filled.map((one) => run({ name: 'streams, filling', peer: 'stream' }, one)))
  for (const end of filled.length < own.length ? ['', '.count'] : []) {
    execFileSync('cp', ['-a', `Agena${end}`, `portable${end}`], { cwd: folder })
  }
  for (const contender of own) await recoverStreams(contender)
}

async function recoverStreams(contender: Contender): Promise<void> {
  await run({ name: 'streams, killed', peer: 'stream', opens: true }, contender)
  const [directory, events] = [join(folder, contender), EVENT_COUNT * streamCount]
  const [all, log] = [diskBytes(directory), join(directory, 'commitlog')]
  note('streams', contender, {
    'files and folders': readdirSync(directory, { recursive: true }).length,
    'disk per event, B': all / events,
    ...(existsSync(log) && { 'of that beyond the log, B': (all - diskBytes(log)) / events }),
  })
}

function takesPart(contender: Contender, { peer, reads }: LibraryRow, round: number): boolean {
  if (peer === 'footprint') return contender === 'Agena' && round === 0
  if (contender === 'write stream') return peer === 'load' && reads !== true && round === 0
  return contender !== 'portable' || round === 0
}

const cwd = PACKAGES_FOLDER
if (!existsSync(join(cwd, 'node_modules/lmdb'))) {
  console.error(`npm installs the packages of ${cwd}`)
  const quiet = ['--no-package-lock', '--ignore-scripts', '--no-audit', '--no-fund']
  execFileSync('npm', ['install', ...quiet], { cwd, stdio: 'ignore' })
}
const sqlite = join(cwd, 'node_modules/better-sqlite3/build/Release/better_sqlite3.node')
if (contenders.includes('better-sqlite3') && !existsSync(sqlite)) {
  console.error('npm builds better-sqlite3')
  execFileSync('npm', ['rebuild', 'better-sqlite3'], { cwd, stdio: 'ignore' })
}
const folder = mkdtempSync(join(data, 'agena-bench-library-'))
try {
  for (const row of chosen) {
    console.error(`${process.uptime().toFixed(0)} s: ${row.name}`)
    const of = (round: number) => contenders.filter((one) => takesPart(one, row, round))
    if (row === chosen.find(({ peer }) => peer === 'stream')) await prepareStreams(of(0))
    for (let round = 0; round < roundCount; round += 1) {
      for (const contender of of(round)) await run(row, contender)
    }
  }
} finally {
  rmSync(folder, { recursive: true })
}
const results = { ...originNow(data), rows }
console.log(libraryTable(results))
if (Object.keys(flags).length === 0) {
  writeFileSync(join(packageRoot, LIBRARY_RESULTS), `${JSON.stringify(results, null, 2)}\n`)
  execFileSync(process.execPath, [join(packageRoot, 'dist/bench/manual-tables.js')])
}
