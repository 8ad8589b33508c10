import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as hdr from 'hdr-histogram-js'
import type { BenchReport } from '../../../net/cli/load/bench-report.ts'
import { commandLinePath } from '../../agena-program.ts'
import type { Sample } from '../measures/metrics.ts'
import type { BenchLoad } from '../row.ts'
import type { BrokerPlace } from '../sides/server.ts'
import { runForJson } from './child-report.ts'

/** Duration of a load, after a warm-up that is not measured. */
export interface LoadTimes {
  readonly durationMs: number
  readonly warmupMs: number
}

/** For loads that end with `--count` and are not measured. */
export const UNTIMED: LoadTimes = { durationMs: 1, warmupMs: 0 }

const NS_PER_US = 1000

/** Sends the messages that `words` describe, without measuring. */
export async function sendMessages(place: BrokerPlace, words: readonly string[]): Promise<void> {
  await runLoads([{ benchmark: 'send', words }], place, UNTIMED)
}

/** Runs an `agena bench` for each load at the same time, and adds up the results. */
export async function runLoads(
  loads: readonly BenchLoad[],
  place: BrokerPlace,
  times: LoadTimes,
): Promise<Sample> {
  const folder = mkdtempSync(join(dirname(place.dataDirectory), 'hlog-'))
  try {
    const logs = loads.map((_, index) => join(folder, `${index}.hlog`))
    const reports = await Promise.all(
      loads.map((load, index) => runLoad(load, place, times, logs[index])),
    )
    return { ...sumOf(reports), ...percentilesOf(logs) }
  } finally {
    rmSync(folder, { recursive: true })
  }
}

/** Runs one `agena bench`. Also returns its report. */
export async function runReportedLoad(
  load: BenchLoad,
  place: BrokerPlace,
  times: LoadTimes,
): Promise<{ readonly sample: Sample; readonly report: BenchReport }> {
  const report = await runLoad(load, place, times)
  return { sample: sumOf([report]), report }
}

/** The arguments of the row come last, so they win over the others. */
function runLoad(
  { benchmark, words }: BenchLoad,
  { broker, brokerPid, dataDirectory, environment }: BrokerPlace,
  { durationMs, warmupMs }: LoadTimes,
  log?: string,
): Promise<BenchReport> {
  const where = ['--broker', broker, '--pid', String(brokerPid), '--data', dataDirectory]
  const how = ['--duration', `${durationMs}ms`, '--warmup', `${warmupMs}ms`]
  const output = ['--json', '--quiet', ...(log === undefined ? [] : ['--hlog', log])]
  const command = ['bench', benchmark, ...where, ...how, ...output, ...words]
  return runForJson(process.execPath, [commandLinePath, ...command], environment)
}

/**
 * Adds up the reports of loads that ran at the same time. Each has the CPU time of the same broker,
 * divided by its own messages. So the mean of these times is divided by all messages.
 */
export function sumOf(reports: readonly BenchReport[]): Sample {
  const messageCount = sum(reports, (report) => report.messageCount)
  const brokerUs =
    sum(reports, (report) => (report.brokerCpuUsPerMessage ?? 0) * report.messageCount) /
    reports.length
  const generatorUs = sum(
    reports,
    (report) => report.generatorCpuUsPerMessage * report.messageCount,
  )
  const elapsedUs = 1000 * Math.max(...reports.map((report) => report.elapsedMs))
  const refusals = reports.flatMap((report) => Object.values(report.refusals))
  return {
    ratePerSecond: sum(reports, (report) => report.ratePerSecond),
    cpuUs: brokerUs / messageCount,
    rssAnonBytes: Math.max(...reports.map((report) => report.brokerRssAnonBytes ?? 0)),
    generatorUs: generatorUs / messageCount,
    generatorCores: generatorUs / elapsedUs,
    ...ofOneLoad(reports),
    refusalCount: refusals.reduce((total, count) => total + count, 0),
  }
}

/** Figures of the disk, which cannot be divided between several loads. */
function ofOneLoad(reports: readonly BenchReport[]): Sample {
  const [report] = reports
  if (report === undefined || reports.length > 1) return {}
  const { batchCount, messageCount, elapsedMs, hostSync, disk, logBytes } = report
  return {
    ...(hostSync === undefined ? {} : { hostSyncUs: hostSync.p50Us }),
    ...(disk === undefined ? {} : { flushesPerAck: (disk.flushCount * batchCount) / messageCount }),
    ...(logBytes === undefined ? {} : { logBytesPerSecond: (logBytes * 1000) / elapsedMs }),
  }
}

/** Percentiles over the latencies of all loads. @param logs paths of their histogram logs */
export function percentilesOf(logs: readonly string[]): Sample {
  const total = hdr.build({ bitBucketSize: 64, numberOfSignificantValueDigits: 3 })
  for (const log of logs) {
    const reader = new hdr.HistogramLogReader(readFileSync(log, 'utf8'))
    for (;;) {
      const interval = reader.nextIntervalHistogram()
      if (interval === null) break
      total.add(interval)
    }
  }
  const at = (percentile: number): number => total.getValueAtPercentile(percentile) / NS_PER_US
  return { p50Us: at(50), p99Us: at(99), p999Us: at(99.9) }
}

function sum(reports: readonly BenchReport[], figureOf: (report: BenchReport) => number): number {
  return reports.reduce((total, report) => total + figureOf(report), 0)
}
