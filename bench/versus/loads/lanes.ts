import { CpuAccount } from '../../../net/cli/load/cpu-account.ts'
import { LatencyLog } from '../../../net/cli/load/latency-log.ts'
import { measurePhase } from '../../../net/cli/load/load-meter.ts'
import { type Sample, sampleOf } from '../metrics.ts'
import type { LoadTimes } from './bench-command.ts'

/** Makes one call. @returns the number of its messages */
export type Lane = () => Promise<number>

/**
 * Calls each lane again and again, and measures the server's process.
 * @param settle waits for the server's work after a phase
 */
export async function measureLanes(
  lanes: readonly Lane[],
  { pid, warmupMs, durationMs }: LoadTimes & { readonly pid: number },
  warmUpCountMin = 0,
  settle?: () => Promise<void>,
): Promise<Sample> {
  const run = (ms: number, countMin: number) =>
    measurePhase({ latencies: new LatencyLog() }, (meter, done) => {
      const endMs = performance.now() + ms
      const running = lanes.map(async (lane) => {
        while (meter.messageCount < countMin || performance.now() < endMs) {
          const sinceMs = performance.now()
          const count = await lane()
          if (count > 0) meter.record(count, 0, sinceMs, performance.now())
        }
      })
      Promise.all(running).then(() => done.resolve(), done.reject)
    })
  await run(warmupMs, warmUpCountMin)
  await settle?.()
  const cpu = new CpuAccount([pid])
  cpu.start()
  const figures = await run(durationMs, 0)
  cpu.stopGenerator()
  if (figures.messageCount === 0) throw new Error('the warm-up has received all messages')
  await settle?.()
  return sampleOf(figures, cpu)
}
