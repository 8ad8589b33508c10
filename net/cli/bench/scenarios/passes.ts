/** A round that consists of several passes over a backlog, without the pauses between them. */
import { SECOND_MS } from '../../../../engine/base/units.ts'
import type { ProcessUsage, Usage } from '../host/usage-meter.ts'
import type { Measurement } from '../results.ts'
import { sumOf } from '../statistics.ts'

/** Figures per message are means over the messages, and those of the usage over the time. */
export function joinPasses(passes: readonly Measurement[]): Measurement {
  const elapsedMs = sumOf(passes.map((pass) => pass.elapsedMs))
  const messageCount = sumOf(passes.map((pass) => pass.messageCount))
  const perMessage = (figure: Figure<Measurement>) => meanOf(passes, 'messageCount', figure)
  return {
    elapsedMs,
    messageCount,
    ratePerSecond: (messageCount * SECOND_MS) / elapsedMs,
    latency: undefined,
    rejectedCount: 0,
    cpuUs: perMessage((pass) => pass.cpuUs),
    loopCpuUs: perMessage((pass) => pass.loopCpuUs),
    diskReads: {
      bytesPerMessage: perMessage((pass) => pass.diskReads?.bytesPerMessage) ?? 0,
      requestsPerMessage: perMessage((pass) => pass.diskReads?.requestsPerMessage) ?? 0,
    },
    usage: joinUsage(passes),
    seconds: passes.flatMap((pass) => pass.seconds),
  }
}

type Figure<Source> = (source: Source) => number | undefined

function joinUsage(passes: readonly Measurement[]): Usage {
  const last = passes.at(-1)!.usage
  const mean = (figure: Figure<Usage>) => meanOf(passes, 'elapsedMs', ({ usage }) => figure(usage))
  const join = (name: 'broker' | 'generator', atEnd: ProcessUsage): ProcessUsage => ({
    cores: mean((usage) => usage[name]?.cores) ?? 0,
    busiestThreadCores: mean((usage) => usage[name]?.busiestThreadCores) ?? 0,
    loopCores: mean((usage) => usage[name]?.loopCores),
    networkCores: (atEnd.networkCores ?? []).map((_, thread) => {
      return mean((usage) => usage[name]?.networkCores?.[thread]) ?? 0
    }),
    memoryBytes: atEnd.memoryBytes,
  })
  return {
    ...last,
    broker: last.broker && join('broker', last.broker),
    generator: join('generator', last.generator),
    otherCores: mean((usage) => usage.otherCores) ?? 0,
    diskBytesPerSecond: mean((usage) => usage.diskBytesPerSecond),
  }
}

/** Undefined if no pass has the figure. Otherwise a pass without it was idle, and counts as 0. */
function meanOf(
  passes: readonly Measurement[],
  weight: 'messageCount' | 'elapsedMs',
  figure: Figure<Measurement>,
): number | undefined {
  const total = sumOf(passes.map((pass) => pass[weight]))
  if (total === 0 || passes.every((pass) => figure(pass) === undefined)) return undefined
  return sumOf(passes.map((pass) => (figure(pass) ?? 0) * pass[weight])) / total
}
