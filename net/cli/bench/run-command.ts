import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import process from 'node:process'
import { AgenaError, describeError, systemErrorCode } from '../../../engine/base/errors.ts'
import { systemClock } from '../../../engine/base/real-timers.ts'
import { EXIT_INTERRUPTED } from '../exit-codes.ts'
import { BrokerProcess } from '../load/broker-process.ts'
import { LoadError } from '../load/errors.ts'
import { outputWidth } from '../output-width.ts'
import { warningsOf } from './analysis.ts'
import { withCleanup } from './cleanup.ts'
import { Findings } from './findings.ts'
import { describeHost } from './host/host-description.ts'
import { measureHostLimits } from './host/host-limits.ts'
import { type SlowPath, slowPathsOrWarn } from './host/slow-paths.ts'
import { Recorder } from './recorder.ts'
import { htmlPage } from './report/html-page.ts'
import { reportText } from './report/report.ts'
import { runReport } from './report/run-report.ts'
import { RESULTS_FORMAT, type RunFailure, type RunResults } from './results.ts'
import type { RunOptions } from './run-options.ts'
import { runStandardSuite } from './scenarios/standard-suite.ts'
import { isTemporary, type Run } from './scenarios/testbed.ts'
import { runWorkload } from './workload/run-workload.ts'
import { readWorkload, type Workload } from './workload/workload-file.ts'

/** The variables that describe a cluster. A temporary broker has neither TLS nor users. */
const CLUSTER_VARIABLE = /^(NAMESRV_ADDR|AGENA_(TLS.*|ACCESS_KEY|SECRET_KEY))$/
const GENERATOR_COUNT_MAX = 8
const PROBE_MS_MAX = 1000
const SIGNIFICANT_DIGITS = 8

/** `agena bench run`. If it ends early, it reports the finished rounds and then fails. */
export async function runBenchmark(options: RunOptions): Promise<void> {
  const date = new Date(systemClock()).toISOString()
  const stamp = date.replace(/[-:]|\..*/g, '').replace('T', '-')
  const out = (options.out ?? `agena-bench-${stamp}`).replace(/\.(json|html)$/, '')
  prepare(options, out)
  const workload = options.workload === undefined ? undefined : readWorkload(options.workload)
  const label = options.label ?? workload?.name ?? options.broker ?? options.namesrv ?? 'Agena'
  const about = { format: RESULTS_FORMAT, label, date, host: describeHost(options.data) } as const
  const recorder = new Recorder(options.quiet === true ? undefined : process.stderr)
  const findings = new Findings()
  const warnings: string[] = []
  let ownSlowPaths: SlowPath[] | undefined
  const warn = (text: string): void => {
    warnings.push(text)
    recorder.log(`warning: ${text}`)
  }
  const report = async (failure?: RunFailure): Promise<void> => {
    const measurements = findings.measurements()
    if (measurements === undefined) return
    const slowPaths = measurements.target?.isLocal === false ? undefined : ownSlowPaths
    const measured = { ...about, ...measurements, slowPaths, failure }
    const results = { ...measured, warnings: [...warnings, ...warningsOf(measured)] }
    await publish(results, out, options)
  }
  try {
    await withCleanup((cleanup) => {
      const directory = mkdtempSync(join(options.data, '.agena-bench-'))
      cleanup.add(() => rmSync(directory, { recursive: true, force: true }))
      ownSlowPaths = slowPathsOrWarn(directory, warn)
      const generatorCount = options.generators ?? generatorCountOf(options, about.host.cores)
      const run = { options, directory, generatorCount, recorder, findings, cleanup, warn }
      return measure(run, workload)
    })
  } catch (error) {
    const code = error instanceof AgenaError ? error.code : systemErrorCode(error)
    await report({ code, message: describeError(error), during: recorder.unfinished })
    if (code === 'LOAD_INTERRUPTED') process.exit(EXIT_INTERRUPTED)
    throw error
  }
  await report()
}

/** Fails now, and not after the measurements. */
function prepare(options: RunOptions, out: string): void {
  if (process.platform !== 'linux') {
    const message = 'bench run measures a host through /proc, which only Linux has: use bench send'
    throw new LoadError('LOAD_PLATFORM_UNSUPPORTED', message)
  }
  mkdirSync(dirname(out), { recursive: true })
  accessSync(dirname(out), constants.W_OK)
  // A directory that is created here might not be on the disk that was meant.
  if (!existsSync(options.data)) {
    throw new LoadError('LOAD_NO_DIRECTORY', `--data: there is no directory ${options.data}`)
  }
  for (const pid of options.pid) new BrokerProcess(pid).usedUs()
  if (!isTemporary(options)) return
  for (const name of Object.keys(process.env)) {
    if (CLUSTER_VARIABLE.test(name)) delete process.env[name]
  }
}

async function measure(run: Run, workload: Workload | undefined): Promise<void> {
  const { options, directory, recorder, findings, cleanup } = run
  for (const text of workload?.warnings ?? []) run.warn(text)
  await (workload ? runWorkload(run, workload) : runStandardSuite(run))
  if (!options.only.includes('limits') || findings.target?.isLocal === false) return
  recorder.log('measuring the limits of the host')
  const probeMs = Math.min(PROBE_MS_MAX, options.duration ?? PROBE_MS_MAX)
  findings.limits = await measureHostLimits(directory, probeMs, cleanup)
}

/** Writes the files and the summary. Resolves when a pipe has taken it, so the process may exit. */
async function publish(results: RunResults, out: string, options: RunOptions): Promise<void> {
  const json = `${JSON.stringify(results, rounded)}\n`
  const report = runReport(results)
  writeFileSync(`${out}.json`, json)
  writeFileSync(`${out}.html`, htmlPage(report))
  const files = `Report: ${out}.html\nResults: ${out}.json\n`
  const text = options.json === true ? json : `${reportText(report, outputWidth())}${files}`
  await new Promise((resolve) => process.stdout.write(text, resolve))
}

/**
 * Producers and consumers together get all cores, or half of them beside a broker. A producer needs
 * about as much CPU time as a network thread, so a comparison of threads gets one for each.
 */
function generatorCountOf(options: RunOptions, cores: number): number {
  const isShared = isTemporary(options) || options.pid.length > 0
  const threadCount = Math.min(Math.max(0, ...(options.networkThreads ?? [])), cores / 2)
  const count = Math.floor(Math.max(cores / (isShared ? 4 : 2), threadCount))
  return Math.max(1, Math.min(count, GENERATOR_COUNT_MAX))
}

function rounded(_key: string, value: unknown): unknown {
  const isFraction = typeof value === 'number' && !Number.isInteger(value)
  return isFraction ? Number(value.toPrecision(SIGNIFICANT_DIGITS)) : value
}
