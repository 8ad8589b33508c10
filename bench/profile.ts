/**
 * Profiles a broker under load: `npm run bench -- profile send`. Linux's `perf` also sees native
 * code and the kernel. Node's own profiler works everywhere, and Chrome's DevTools draw its files.
 */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import process from 'node:process'
import { describeError } from '../engine/base/errors.ts'
import { AgenaProgram, commandLinePath } from './agena-program.ts'
import { type ProfileRequest, runProfileCommand } from './profile-command.ts'

/** Works in virtual machines too, which often have no hardware counters. */
const RECORD = ['record', '--quiet', '--event', 'cpu-clock', '--freq', '499', '-g']
const REPORT = ['report', '--stdio', '--quiet', '--no-children', '-g', 'none', '--sort', 'pid,sym']
const PERF_NAMES = ['--perf-basic-prof', '--interpreted-frames-native-stack']

async function profile(request: ProfileRequest): Promise<void> {
  const folder = resolve(request.folder)
  const scratch = mkdtempSync(join(tmpdir(), 'agena-profile-'))
  mkdirSync(folder, { recursive: true })
  try {
    if (usesPerf(request)) {
      const data = join(folder, 'perf.data')
      const log = ['--no-logfile-per-isolate', `--logfile=${join(scratch, 'v8.log')}`]
      const record = ['perf', ...RECORD, `--delay=${request.warmupMs}`, `--output=${data}`]
      await runLoad(request, scratch, [...PERF_NAMES, ...log], record)
      await run(['perf', ...REPORT, '--percent-limit=0.5', `--input=${data}`])
      process.stdout.write(`All stacks: perf report --input ${data}\n`)
    } else {
      await runLoad(request, scratch, ['--cpu-prof', `--cpu-prof-dir=${folder}`])
      process.stdout.write(`A profile of each thread, for Chrome's DevTools: ${folder}\n`)
    }
  } finally {
    rmSync(scratch, { recursive: true, force: true })
  }
}

function usesPerf({ profiler }: ProfileRequest): boolean {
  if (profiler !== undefined) return profiler === 'perf'
  if (spawnSync('perf', [...RECORD, '--output=/dev/null', 'true']).status === 0) return true
  process.stderr.write('perf does not work here, so the profile shows JavaScript only\n')
  return false
}

/**
 * The log library has no broker: there, the load is recorded.
 * @param record a command that records while it runs another one
 */
async function runLoad(
  { benchmark, flags, fillFlags, settings }: ProfileRequest,
  scratch: string,
  nodeOptions: readonly string[],
  record: readonly string[] = [],
): Promise<void> {
  const bench = [commandLinePath, 'bench']
  if (benchmark === 'append') {
    await run([...record, process.execPath, ...nodeOptions, ...bench, benchmark, ...flags])
    return
  }
  const data = `--data=${join(scratch, 'store')}`
  const words = ['broker', data, '--broker-port=0', ...settings.map((one) => `--set=${one}`)]
  const broker = await AgenaProgram.start(words, scratch, nodeOptions)
  try {
    const target = [`--broker=${broker.fact('broker')}`, `--pid=${broker.pid}`, data]
    if (fillFlags !== undefined) {
      await run([process.execPath, ...bench, 'send', ...target, ...fillFlags], 'ignore')
    }
    const recorded = record.length === 0 ? [] : [...record, `--pid=${broker.pid}`]
    await run([...recorded, process.execPath, ...bench, benchmark, ...target, ...flags])
  } finally {
    await broker.stop()
  }
}

async function run(words: readonly string[], output: 'ignore' | 'inherit' = 'inherit') {
  const program = spawn(words[0]!, words.slice(1), { stdio: ['ignore', output, 'inherit'] })
  const [code] = await once(program, 'exit')
  if (code !== 0) throw new Error(`${words[0]} ended with code ${code}`)
}

try {
  await runProfileCommand(process.argv.slice(2), profile)
} catch (error) {
  process.stderr.write(`${describeError(error)}\n`)
  process.exitCode = 1
}
