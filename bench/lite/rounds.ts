/** Interleaved measurements of the CPU time that brokers take per message. */
import { setTimeout as sleep } from 'node:timers/promises'
import { ProcessMeter } from '../../net/cli/load/broker-process.ts'
import type { ProcessGroup } from '../versus/sides/paused-processes.ts'
import type { Figures } from './results.ts'
import type { Traffic } from './traffic.ts'

/** The sizes of a run. */
export interface Plan {
  readonly scratch: string
  /** Has the store with many names. */
  readonly dataFolder: string
  readonly roundCount: number
  /** Of a warm-up, and of other short loads. */
  readonly messageCount: number
  /** Of one measurement of CPU time. */
  readonly measuredCount: number
  /** It goes on for so long after the load, until the last offsets are in the log. */
  readonly settleMs: number
  readonly fewNameCount: number
  readonly manyNameCount: number
  readonly activeNameCount: number
  readonly expiringNameCount: number
  /** The time for which a broker is watched while it is idle, and the wait before that. */
  readonly idleMs: number
  readonly killCount: number
  readonly javaWarmupMs: number
  readonly javaHeap: string
  /** RocketMQ's `storeType`. */
  readonly javaStore: string
  /** The folder of another build. */
  readonly release: string | undefined
}

export interface Contender {
  readonly pid: number
  readonly traffic: Traffic
  readonly names: readonly string[]
  /** They are paused while the others are measured. */
  readonly processes?: ProcessGroup
}

/** @returns for each round, the CPU time per message as `nameUs`, and msg/s as `nameRate` */
export async function interleave(
  contenders: Readonly<Record<string, Contender>>,
  { measuredCount, messageCount, roundCount, settleMs }: Plan,
): Promise<Figures> {
  const figures: Figures = {}
  for (const { processes } of Object.values(contenders)) processes?.pause()
  for (let round = -1; round < roundCount; round += 1) {
    for (const [name, { names, pid, processes, traffic }] of Object.entries(contenders)) {
      processes?.resume()
      // Subscriptions lapse unless they are repeated.
      await traffic.use(names)
      const meter = new ProcessMeter([pid])
      const startMs = performance.now()
      await traffic.run(round < 0 ? 2 * messageCount : measuredCount)
      const rate = (1000 * measuredCount) / (performance.now() - startMs)
      await sleep(settleMs)
      const cpuUs = meter.usedUs() / measuredCount
      processes?.pause()
      if (round < 0) continue
      note(figures, `${name}Us`, cpuUs)
      note(figures, `${name}Rate`, rate)
    }
  }
  for (const { processes } of Object.values(contenders)) processes?.resume()
  return figures
}

/** Adds a sample, and shows it. */
export function note(figures: Figures, name: string, value: number): void {
  const rounded = Number(value.toFixed(2))
  figures[name] = [...(figures[name] ?? []), rounded]
  console.error(`${(performance.now() / 1000).toFixed(0).padStart(4)} s  ${name} ${rounded}`)
}
