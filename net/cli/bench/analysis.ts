/** Explains a run: what limited each load, and what makes its figures less trustworthy. */
import { SECOND_MS, US_PER_MS } from '../../../engine/base/units.ts'
import type { FlushFigures } from './host/flush-meter.ts'
import type { Usage } from './host/usage-meter.ts'
import { formatValue } from './page/chart.ts'
import type { Measurement, RunResults, Scenario } from './results.ts'
import { hasHeld, keptUp } from './scenarios/rate-search.ts'
import { medianOf, spreadOf, spreadPercent, sumOf } from './statistics.ts'

export interface Bottleneck {
  readonly title: string
  readonly text: string
  readonly remedy: string
  /** Whether a faster load generator, or one on another host, would measure more. */
  readonly isGenerator: boolean
}

/** A limit of the host, and how near the broker came to it. */
export interface LimitShare {
  readonly limit: string
  readonly host: string
  readonly reached: string
  /** The rate that was reached, divided by the host's; undefined where no scenario applies. */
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

/** By the resource that has limited a load. */
const REMEDIES = {
  latency: 'Keep several sends in flight, or send batches.',
  generator: 'Run the load generator on another host, or with more --generators if cores are idle.',
  networkThread: 'Raise networkThreads (--network-threads).',
  brokerThread:
    'With idle cores, use network threads for many clients, then shards. Or add brokers.',
  libraryThread: 'Append in batches, or divide the data among stores in several processes.',
  otherPrograms: 'Stop the other programs, or use a host without them.',
  cores: 'Use a host with more cores, or add brokers on other hosts.',
  diskWrites: 'Use a disk with more bandwidth, or add brokers on other disks.',
  diskReads: 'Use a disk with more IOPS or lower latency, or more memory for the page cache.',
  flushes: 'Use a disk with a faster fdatasync, or keep more sends in flight to share each flush.',
  unknown: "Check the CPU, disk and network of the broker's host, or run there with --pid.",
  concurrency: 'Keep more requests in flight, from more clients.',
} as const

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

function bottleneckOf(load: Load, results: Analysed): Omit<Bottleneck, 'title'> {
  const [resource, text] = limitOf(load, results)
  const flushes = medianFlushOf(load)
  return {
    text: flushes === undefined ? text : `${text} ${describeFlush(flushes)}`,
    remedy: REMEDIES[resource],
    isGenerator: resource === 'generator',
  }
}

/** The flushes of the round with the median duration. */
function medianFlushOf({ rounds }: Load): FlushFigures | undefined {
  const all = rounds.flatMap(({ flushes }) => flushes ?? [])
  return all.toSorted((left, right) => left.durationUs - right.durationUs)[all.length >> 1]
}

function describeFlush({ durationUs, pauseUs, messageCount, disk }: FlushFigures): string {
  const writes = disk && ` and ${disk.writeCount.toFixed(1)} writes to ${disk.device}`
  const cost = `${formatValue('us', durationUs)}${writes ?? ''}`
  const outside = `${formatValue('us', pauseUs)} passed between two flushes`
  return `A flush took ${cost} for ${messageCount.toFixed(1)} messages, and ${outside}.`
}

function limitOf(
  load: Load,
  { host, limits, target }: Analysed,
): readonly [resource: keyof typeof REMEDIES, text: string] {
  const median = (read: (usage: Usage) => number | undefined): number =>
    medianOf(load.rounds.map(({ usage }) => read(usage) ?? 0))
  const flushes = medianFlushOf(load)
  const isDiskBusy = flushes === undefined || flushes.durationUs >= flushes.pauseUs
  if (load.kind === 'serial' && flushes !== undefined) {
    const share = percent(flushes.durationUs / (flushes.durationUs + flushes.pauseUs))
    return [isDiskBusy ? 'flushes' : 'latency', `Latency: ${share} of each send was its flush.`]
  }
  if (load.kind === 'serial') {
    const flush = load.isSynced ? ' and fdatasync' : ''
    return ['latency', `Latency: each send waits for a round trip${flush}.`]
  }
  const generatorThread = median((usage) => usage.generator.busiestThreadCores)
  if (generatorThread >= THREAD_SHARE) {
    return ['generator', `The load generator: a thread used ${percent(generatorThread)} of a core.`]
  }
  const generator = median((usage) => usage.generator.cores)
  const brokerThread = median((usage) => usage.broker?.busiestThreadCores)
  const isLibrary = load.id === 'library'
  const server = isLibrary ? 'the process' : 'the broker'
  const networkThread = median((usage) => Math.max(0, ...(usage.broker?.networkCores ?? [])))
  if (networkThread >= THREAD_SHARE) {
    return ['networkThread', `CPU: a network thread used ${percent(networkThread)} of a core.`]
  }
  if (brokerThread >= THREAD_SHARE) {
    const text = `CPU: a thread of ${server} used ${percent(brokerThread)} of a core.`
    return [isLibrary ? 'libraryThread' : 'brokerThread', text]
  }
  const broker = median((usage) => usage.broker?.cores)
  const others = median((usage) => usage.otherCores)
  const busy = broker + generator + others
  const available = median((usage) => usage.availableCores ?? host.cores)
  const cores = `${Math.min(busy, available).toFixed(1)} of ${available} cores were busy`
  if (busy >= HOST_SHARE * available) {
    const parts = Object.entries({ [server]: broker, 'the load generator': generator, others })
      .filter(([, used]) => used >= 0.05)
      .map(([name, used]) => `${name} ${used.toFixed(1)}`)
    const text = `CPU: ${cores} (${parts.join(', ')}).`
    if (generator >= GENERATOR_SHARE * available) return ['generator', text]
    // A broker whose processes are unknown is among the others.
    return [broker > 0 && others > broker ? 'otherPrograms' : 'cores', text]
  }
  const written = median((usage) => usage.diskBytesPerSecond)
  if (limits !== undefined && written >= DISK_SHARE * limits.writeBytesPerSecond) {
    const part = percent(written / limits.writeBytesPerSecond)
    const text = `The disk: it wrote ${formatValue('bytes', written)}/s, ${part} of its limit.`
    return ['diskWrites', text]
  }
  if (target?.isLocal === false || load.rounds.every(({ usage }) => usage.broker === undefined)) {
    return ['unknown', 'The broker or the network: the load generator was not saturated.']
  }
  const waiting = `Waiting: no resource was saturated (${cores}), so threads waited for`
  if (load.rounds[0]?.diskReads !== undefined) return ['diskReads', `${waiting} the disk's reads.`]
  if (load.isSynced && isDiskBusy) return ['flushes', `${waiting} fdatasync.`]
  return ['concurrency', `${waiting} each other.`]
}

/** Times are given as rates, too, so that each share is the broker's rate divided by the host's. */
export function limitSharesOf({ limits, scenarios }: Analysed): LimitShare[] {
  if (limits === undefined) return []
  const rounds = scenarios.flatMap((scenario) => scenario.rounds)
  const logRate = Math.max(0, ...rounds.map((round) => round.logBytesPerSecond ?? 0))
  const rateOf = (us: number): string =>
    `${formatValue('rate', (SECOND_MS * US_PER_MS) / us)}/s (${formatValue('us', us)})`
  const ofSerial = (limit: string, hostUs: number, isSynced: boolean): LimitShare => {
    const serial = scenarios.find((one) => one.kind === 'serial' && one.isSynced === isSynced)
    const host = rateOf(hostUs)
    if (serial === undefined) return { limit, host, reached: '', share: undefined }
    const p50Us = medianOf(serial.rounds.map(({ latency }) => latency?.p50Us ?? 0))
    return { limit, host, reached: rateOf(p50Us), share: hostUs / p50Us }
  }
  return [
    {
      limit: 'sequential write',
      host: `${formatValue('bytes', limits.writeBytesPerSecond)}/s`,
      reached: logRate === 0 ? '' : `${formatValue('bytes', logRate)}/s`,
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
    warnings.push(`The load generator limited ${titles}: the broker may be faster.`)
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
