/** Explains a run: what limited each load, and what makes its figures less trustworthy. */
import type { Usage } from './host/usage-meter.ts'
import { formatValue } from './page/chart.ts'
import type { Measurement, RunResults, Scenario } from './results.ts'
import { hasHeld, keptUp } from './scenarios/rate-search.ts'
import { medianOf, spreadOf, spreadPercent, sumOf } from './statistics.ts'

export interface Bottleneck {
  readonly title: string
  readonly text: string
  /** Whether a faster load generator, or one on another host, would measure more. */
  readonly isGenerator: boolean
}

/** A limit of the host, and how near the broker came to it. */
export interface LimitShare {
  readonly limit: string
  readonly host: string
  readonly reached: string
  /** From 0 to about 1; undefined where no scenario applies. */
  readonly share: number | undefined
}

type Analysed = Omit<RunResults, 'warnings'>

type Load = Pick<Scenario, 'id' | 'title' | 'kind' | 'isSynced' | 'rounds'>

/** A thread that runs for this part of the time is saturated. */
const THREAD_SHARE = 0.9
/** Threads that wake each other leave the cores idle for a part of the time even under overload. */
const HOST_SHARE = 0.75
const DISK_SHARE = 0.8
/** On a saturated host, a load generator with this part of the cores takes them from the broker. */
const GENERATOR_SHARE = 0.25
const NOISE_CORES_MIN = 0.3
const NOISE_SHARE = 0.1
const SPREAD_PERCENT_MAX = 20
/** So many messages can be on their way at the end of a round without being a backlog. */
const EDGE_COUNT = 8

/** The bottleneck of each closed loop, and of the open loops that were too fast. */
export function bottlenecksOf(results: Analysed): Bottleneck[] {
  const loads: Load[] = results.scenarios.filter(({ kind, rounds }) => {
    return kind !== 'paced' || rounds.some(isBehind)
  })
  const { sweep, target } = results
  if (sweep !== undefined && sweep.ratesPerSecond.length > 0) {
    const best = medianOf(sweep.ratesPerSecond)
    const rounds = sweep.steps.filter((step) => {
      return step.offeredPerSecond >= best && !hasHeld(step, sweep.p99LimitUs)
    })
    const isSynced = target?.settings['flushDiskType'] === 'SYNC_FLUSH'
    const load: Load = { id: 'sweep', title: 'rate sweep', kind: 'paced', isSynced, rounds }
    if (rounds.length > 0) loads.unshift(load)
  }
  return loads.map((load) => ({ title: load.title, ...bottleneckOf(load, results) }))
}

function bottleneckOf(load: Load, { host, limits, target }: Analysed): Omit<Bottleneck, 'title'> {
  const median = (read: (usage: Usage) => number | undefined): number =>
    medianOf(load.rounds.map(({ usage }) => read(usage) ?? 0))
  const found = (text: string, isGenerator = false) => ({ text, isGenerator })
  if (load.kind === 'serial') {
    return found(
      `Latency: each send waits for a round trip${load.isSynced ? ' and fdatasync' : ''}.`,
    )
  }
  const generatorThread = median((usage) => usage.generator.busiestThreadCores)
  if (generatorThread >= THREAD_SHARE) {
    return found(`The load generator: a thread used ${percent(generatorThread)} of a core.`, true)
  }
  const generator = median((usage) => usage.generator.cores)
  const brokerThread = median((usage) => usage.broker?.busiestThreadCores)
  const server = load.id === 'library' ? 'the process' : 'the broker'
  const networkThread = median((usage) => Math.max(0, ...(usage.broker?.networkCores ?? [])))
  if (networkThread >= THREAD_SHARE) {
    return found(`CPU: a network thread used ${percent(networkThread)} of a core (networkThreads).`)
  }
  if (brokerThread >= THREAD_SHARE) {
    return found(`CPU: a thread of ${server} used ${percent(brokerThread)} of a core.`)
  }
  const broker = median((usage) => usage.broker?.cores)
  const others = median((usage) => usage.otherCores)
  const busy = broker + generator + others
  const available = median((usage) => usage.availableCores ?? host.cores)
  const share = `${Math.min(busy, available).toFixed(1)} of ${available} cores were busy`
  if (busy >= HOST_SHARE * available) {
    const parts = Object.entries({ [server]: broker, 'the load generator': generator, others })
      .filter(([, cores]) => cores >= 0.05)
      .map(([name, cores]) => `${name} ${cores.toFixed(1)}`)
    return found(`CPU: ${share} (${parts.join(', ')}).`, generator >= GENERATOR_SHARE * available)
  }
  const written = median((usage) => usage.diskBytesPerSecond)
  if (limits !== undefined && written >= DISK_SHARE * limits.writeBytesPerSecond) {
    const part = percent(written / limits.writeBytesPerSecond)
    return found(`The disk: it wrote ${formatValue('bytes', written)}/s, ${part} of its limit.`)
  }
  if (target?.isLocal === false || load.rounds.every(({ usage }) => usage.broker === undefined)) {
    return found('The broker or the network: the load generator was not saturated.')
  }
  const wait = load.isSynced ? 'fdatasync' : 'each other'
  return found(`Waiting: no resource was saturated (${share}), so threads waited for ${wait}.`)
}

export function limitSharesOf({ limits, scenarios }: Analysed): LimitShare[] {
  if (limits === undefined) return []
  const rounds = scenarios.flatMap((scenario) => scenario.rounds)
  const logRate = Math.max(0, ...rounds.map((round) => round.logBytesPerSecond ?? 0))
  const ofSerial = (limit: string, hostUs: number, isSynced: boolean): LimitShare => {
    const serial = scenarios.find((one) => one.kind === 'serial' && one.isSynced === isSynced)
    const host = formatValue('us', hostUs)
    if (serial === undefined) return { limit, host, reached: '', share: undefined }
    const p50Us = medianOf(serial.rounds.map(({ latency }) => latency?.p50Us ?? 0))
    const reached = `${formatValue('us', p50Us)} (p50 of ${serial.title})`
    return { limit, host, reached, share: hostUs / p50Us }
  }
  return [
    {
      limit: 'sequential write',
      host: `${formatValue('bytes', limits.writeBytesPerSecond)}/s`,
      reached: logRate === 0 ? '' : `${formatValue('bytes', logRate)}/s (commit log)`,
      share: logRate === 0 ? undefined : logRate / limits.writeBytesPerSecond,
    },
    ofSerial('loopback round trip', limits.roundTripUs, false),
    ofSerial('fdatasync of 4 KiB', limits.syncP50Us, true),
  ]
}

export function warningsOf(results: Analysed): string[] {
  const { scenarios, sweep } = results
  const warnings: string[] = []
  const limited = bottlenecksOf(results).filter(({ isGenerator }) => isGenerator)
  if (limited.length > 0) {
    const titles = limited.map(({ title }) => `"${title}"`).join(', ')
    const advice = 'Run it on another host, or with more --generators if cores are idle.'
    warnings.push(`The load generator limited ${titles}. ${advice}`)
  }
  warnings.push(...noiseWarnings(results))
  for (const { title, kind, rounds } of scenarios) {
    const rates = spreadOf(rounds.map(({ ratePerSecond }) => ratePerSecond))!
    const spread = spreadPercent(rates)
    if (kind !== 'paced' && spread > SPREAD_PERCENT_MAX) {
      warnings.push(`The rounds of "${title}" differ by ±${spread.toFixed(0)} %.`)
    }
    if (rounds.some(isBehind)) {
      const lowest = `${formatValue('rate', rates.min)} msg/s`
      warnings.push(`"${title}" fell to ${lowest}: its latency is that of a growing backlog.`)
    }
    const rejectedCount = sumOf(rounds.map((round) => round.rejectedCount))
    if (rejectedCount > 0)
      warnings.push(`The broker rejected ${rejectedCount} sends of "${title}".`)
  }
  const highest = spreadOf(sweep?.ratesPerSecond ?? [])
  if (highest !== undefined && spreadPercent(highest) > SPREAD_PERCENT_MAX) {
    warnings.push(`The rounds of the sweep differ by ±${spreadPercent(highest).toFixed(0)} %.`)
  }
  if (sweep?.ratesPerSecond.includes(0) === true) {
    const limit = formatValue('us', sweep.p99LimitUs)
    warnings.push(`A round of the sweep found no rate with p99 ≤ ${limit}: see --p99.`)
  }
  if (/^(tmpfs|ramfs) /.test(results.host.fileSystem) && results.target?.isTemporary !== false) {
    warnings.push('The data was in memory and not on a disk: see --data.')
  }
  return warnings
}

function noiseWarnings({ host, target, scenarios, sweep }: Analysed): string[] {
  const all = [...scenarios.flatMap(({ rounds }) => rounds), ...(sweep?.steps ?? [])]
  // A broker on this host whose processes are unknown is among the other programs.
  const known = all.filter(({ usage }) => usage.broker !== undefined || target?.isLocal === false)
  const limit = Math.max(NOISE_CORES_MIN, NOISE_SHARE * host.cores)
  const noisy = known.map(({ usage }) => usage.otherCores).filter((cores) => cores >= limit)
  if (noisy.length === 0) return []
  const most = `up to ${Math.max(...noisy).toFixed(1)} cores`
  const when = `in ${noisy.length} of ${known.length} measurements`
  return [`The host was noisy: other programs, the kernel or a hypervisor took ${most} ${when}.`]
}

/** Whether an open loop was too fast for the broker or the consumers. */
export function isBehind({ offeredPerSecond, ratePerSecond, elapsedMs }: Measurement): boolean {
  if (offeredPerSecond === undefined || keptUp({ offeredPerSecond, ratePerSecond })) return false
  return ((offeredPerSecond - ratePerSecond) * elapsedMs) / 1000 > EDGE_COUNT
}

export function percent(share: number): string {
  return `${(100 * share).toFixed(0)} %`
}
