import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { availableParallelism } from 'node:os'
import { dirname, join } from 'node:path'
import process from 'node:process'
import { BrokerProcess } from '../load/broker-process.ts'
import { LoadError } from '../load/errors.ts'
import { outputWidth } from '../output-width.ts'
import { warningsOf } from './analysis.ts'
import { type Cleanup, withCleanup } from './cleanup.ts'
import { describeHost } from './host/host-description.ts'
import { measureHostLimits } from './host/host-limits.ts'
import { Recorder } from './recorder.ts'
import { htmlPage } from './report/html-page.ts'
import { reportText } from './report/report.ts'
import { runReport } from './report/run-report.ts'
import { RESULTS_FORMAT, type RunResults } from './results.ts'
import type { RunOptions } from './run-options.ts'
import { runStandardSuite } from './scenarios/standard-suite.ts'
import { isTemporary, type Run } from './scenarios/testbed.ts'
import { runWorkload } from './workload/run-workload.ts'
import { readWorkload } from './workload/workload-file.ts'

/** The variables that describe a cluster. A temporary broker has neither TLS nor users. */
const CLUSTER_VARIABLE = /^(NAMESRV_ADDR|AGENA_(TLS.*|ACCESS_KEY|SECRET_KEY))$/
const GENERATOR_COUNT_MAX = 8
const PROBE_MS_MAX = 1000
const SIGNIFICANT_DIGITS = 8

/** `agena bench run`. */
export async function runBenchmark(options: RunOptions): Promise<void> {
  const date = new Date()
  const stamp = date
    .toISOString()
    .replace(/[-:]|\..*/g, '')
    .replace('T', '-')
  const out = (options.out ?? `agena-bench-${stamp}`).replace(/\.(json|html)$/, '')
  // Fails now, and not after the measurements.
  mkdirSync(dirname(out), { recursive: true })
  accessSync(dirname(out), constants.W_OK)
  for (const pid of options.pid) new BrokerProcess(pid).usedUs()
  if (isTemporary(options)) {
    for (const name of Object.keys(process.env)) {
      if (CLUSTER_VARIABLE.test(name)) delete process.env[name]
    }
  }
  const results = await withCleanup((cleanup) => measure(options, date, cleanup))
  const json = `${JSON.stringify(results, rounded)}\n`
  const report = runReport(results)
  writeFileSync(`${out}.json`, json)
  writeFileSync(`${out}.html`, htmlPage(report))
  const files = `Report: ${out}.html\nResults: ${out}.json\n`
  process.stdout.write(
    options.json === true ? json : `${reportText(report, outputWidth())}${files}`,
  )
}

async function measure(options: RunOptions, date: Date, cleanup: Cleanup): Promise<RunResults> {
  const workload = options.workload === undefined ? undefined : readWorkload(options.workload)
  // A directory that is created here might not be on the disk that was meant.
  if (!existsSync(options.data)) {
    throw new LoadError('LOAD_NO_DIRECTORY', `--data: there is no directory ${options.data}`)
  }
  const directory = mkdtempSync(join(options.data, '.agena-bench-'))
  cleanup.add(() => rmSync(directory, { recursive: true, force: true }))
  const recorder = new Recorder(options.quiet === true ? undefined : process.stderr)
  const warnings: string[] = []
  const warn = (text: string): void => {
    warnings.push(text)
    recorder.log(`warning: ${text}`)
  }
  for (const text of workload?.warnings ?? []) warn(text)
  const generatorCount = options.generators ?? generatorCountOf(options)
  const run: Run = { options, directory, generatorCount, recorder, cleanup, warn }
  const outcome = await (workload ? runWorkload(run, workload) : runStandardSuite(run))
  const hasLimits = options.only.includes('limits') && outcome.target?.isLocal !== false
  if (hasLimits) recorder.log('measuring the limits of the host')
  const probeMs = Math.min(PROBE_MS_MAX, options.duration ?? PROBE_MS_MAX)
  const measured: Omit<RunResults, 'warnings'> = {
    format: RESULTS_FORMAT,
    label: options.label ?? workload?.name ?? options.broker ?? options.namesrv ?? 'Agena',
    date: date.toISOString(),
    host: describeHost(directory),
    limits: hasLimits ? await measureHostLimits(directory, probeMs, cleanup) : undefined,
    ...outcome,
  }
  return { ...measured, warnings: [...warnings, ...warningsOf(measured)] }
}

/** Producers and consumers together get all cores, or half of them beside a broker. */
function generatorCountOf(options: RunOptions): number {
  const isShared = isTemporary(options) || options.pid.length > 0
  const count = Math.floor(availableParallelism() / (isShared ? 4 : 2))
  return Math.max(1, Math.min(count, GENERATOR_COUNT_MAX))
}

function rounded(_key: string, value: unknown): unknown {
  const isFraction = typeof value === 'number' && !Number.isInteger(value)
  return isFraction ? Number(value.toPrecision(SIGNIFICANT_DIGITS)) : value
}
