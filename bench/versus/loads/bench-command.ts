import { sumOf } from '../../../net/cli/bench/statistics.ts'
import type { BenchReport } from '../../../net/cli/load/bench-report.ts'
import { commandLinePath } from '../../agena-program.ts'
import { networkSampleOf, percentilesOf, type Sample } from '../metrics.ts'
import { type Fill, flagsOf } from '../row.ts'
import type { BrokerPlace } from '../sides/server.ts'
import { runForJson } from './child-report.ts'

/** Duration of a load, after a warm-up that is not measured. */
export interface LoadTimes {
  readonly durationMs: number
  readonly warmupMs: number
}

/** For loads that end with `--count`. */
export const UNTIMED: LoadTimes = { durationMs: 1, warmupMs: 0 }

const FILL_ATTEMPTS = 5

/** Runs `agena bench`. The first of `words` is its subcommand; they may have other times. */
export function runBench<Report = BenchReport>(
  words: readonly string[],
  { durationMs, warmupMs }: LoadTimes,
  environment?: BrokerPlace['environment'],
): Promise<Report> {
  const times = flagsOf({ duration: `${durationMs}ms`, warmup: `${warmupMs}ms` }).filter(
    (flag) => !words.some((word) => word.split('=')[0] === flag.split('=')[0]),
  )
  const command = [commandLinePath, 'bench', ...words, ...times, '--json', '--quiet']
  return runForJson(command, environment)
}

export function reportOf(
  { broker, brokerPid: pid, dataDirectory: data, environment }: BrokerPlace,
  words: readonly string[],
  times: LoadTimes,
): Promise<BenchReport> {
  return runBench([...words, ...flagsOf({ broker, pid, data })], times, environment)
}

export async function runLoad(...load: Parameters<typeof reportOf>): Promise<Sample> {
  return sampleOfReport(await reportOf(...load))
}

/** Runs two loads on one broker. The latencies are those of the first. */
export async function runBoth(first: Promise<Sample>, second: Promise<Sample>): Promise<Sample> {
  const [one, other] = await Promise.all([first, second])
  const ratePerSecond = one.ratePerSecond! + other.ratePerSecond!
  // Each load has measured all of the broker's CPU time.
  const share = one.ratePerSecond! / ratePerSecond
  return { ...one, ratePerSecond, cpuUs: one.cpuUs! * share, loopCpuUs: one.loopCpuUs! * share }
}

/** RocketMQ rejects sends that have waited for 200 ms. Others are sent in their place. */
export async function fillTopics(place: BrokerPlace, { words, messageCount }: Fill): Promise<void> {
  let missingCount = messageCount
  for (let attempt = 0; attempt < FILL_ATTEMPTS && missingCount > 0; attempt++) {
    const report = await reportOf(place, [...words, `--count=${missingCount}`], UNTIMED)
    missingCount -= report.messageCount
  }
  if (missingCount > 0) throw new Error(`${missingCount} messages to fill the topics were rejected`)
}

export function sampleOfReport(report: BenchReport): Sample {
  const { ratePerSecond, generatorCpuUsPerMessage: generatorUs, disk, secondP99 } = report
  return {
    ratePerSecond,
    cpuUs: report.brokerCpuUsPerMessage,
    loopCpuUs: report.brokerLoopCpuUsPerMessage,
    ...networkSampleOf(report.brokerNetworkCpuUsPerMessage),
    ...percentilesOf(report.endToEnd ?? report.latency),
    typicalP99Us: secondP99?.typicalUs,
    worstP99Us: secondP99?.worstUs,
    rssAnonBytes: report.brokerRssAnonBytes,
    generatorUs,
    generatorCores: (generatorUs * ratePerSecond) / 10 ** 6,
    ...(report.durability.startsWith('SYNC') && {
      hostSyncUs: report.hostSync.p50Us,
      flushesPerAck: disk && (disk.flushCount * report.batchCount) / report.messageCount,
    }),
    refusalCount: sumOf(Object.values(report.refusals)),
  }
}
