import type { CpuAccount } from '../../../net/cli/load/cpu-account.ts'
import type { LoadFigures } from '../../../net/cli/load/load-meter.ts'
import type { Sample } from './metrics.ts'

/** The sample of a load that this process has put on a server. */
export function sampleOf(figures: LoadFigures, cpu: CpuAccount): Sample {
  const { messageCount, elapsedMs, latency, refusals } = figures
  const { brokerUs = 0, generatorUs } = cpu.figures()
  return {
    ratePerSecond: (messageCount * 1000) / elapsedMs,
    cpuUs: brokerUs / messageCount,
    p50Us: latency.p50Us,
    p99Us: latency.p99Us,
    p999Us: latency.p999Us,
    rssAnonBytes: cpu.brokerRssAnonBytes ?? 0,
    generatorUs: generatorUs / messageCount,
    generatorCores: generatorUs / (1000 * elapsedMs),
    refusalCount: Object.values(refusals).reduce((sum, count) => sum + count, 0),
  }
}
