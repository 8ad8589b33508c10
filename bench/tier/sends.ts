/** The cost of uploads: the same sends to a broker with a tier, and to one without. */
import { readdirSync } from 'node:fs'
import { setPriority } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { endOf } from '../../engine/tier/manifest.ts'
import type { BenchReport } from '../../net/cli/load/bench-report.ts'
import { ProcessMeter } from '../../net/cli/load/broker-process.ts'
import { TAIL_MS } from '../../net/cli/load/catch-up.ts'
import {
  type Broker,
  load,
  manifestOf,
  reach,
  SEGMENT_BYTES,
  startBroker,
  type TierRun,
  tierSettings,
} from './tiered-broker.ts'

const RATE = 30_000
const WARM_UP_COUNT = 100_000
/** A real bucket does not compete for the broker's cores. */
const SERVER_NICENESS = 10

type Sent = BenchReport & { readonly lagMs: number; readonly cpuUs: number }

/** @param segmentCount of a measurement, so that each has the same number of sealed ones */
export async function measureSends(
  run: TierRun,
  size: number,
  segmentCount: number,
): Promise<void> {
  const { server, note } = run
  await using tiered = await startBroker(run, tierSettings(server))
  await using plain = await startBroker(run)
  for (const id of readdirSync(`/proc/${server.pid}/task`)) setPriority(Number(id), SERVER_NICENESS)
  let endOffset = 0

  async function send(broker: Broker, flags: { count: number; rate?: number }): Promise<Sent> {
    broker.resume()
    const meter = new ProcessMeter([broker.brokerPid])
    const report = await load(broker, 'send', { size, ...flags })
    const sentMs = performance.now()
    const flushed = sleep(TAIL_MS)
    if (broker === tiered) {
      endOffset += report.logBytes!
      await reach(endOffset, async () => endOf(await manifestOf(server)))
    }
    const lagMs = performance.now() - sentMs
    await flushed
    broker.pause()
    return { ...report, lagMs, cpuUs: meter.usedUs() / report.messageCount }
  }

  await Promise.all([tiered, plain].map((broker) => send(broker, { count: WARM_UP_COUNT })))
  const count = Math.round((WARM_UP_COUNT * segmentCount * SEGMENT_BYTES) / endOffset)
  for (let round = 0; round < run.roundCount; round += 1) {
    for (const flags of [{ count, rate: RATE }, { count }]) {
      const [own, other] = [await send(tiered, flags), await send(plain, flags)]
      const pace = 'rate' in flags ? `at ${RATE / 1000} k/s` : 'at full speed'
      note(`CPU per send ${pace}, µs; no tier`, own.cpuUs, other.cpuUs)
      if ('rate' in flags) {
        note(`send p99 ${pace}, µs; no tier`, own.latency.p99Us, other.latency.p99Us)
        note(`upload lag at the end, ms; time of the sends`, own.lagMs, own.elapsedMs)
      } else note('full speed, k/s; no tier', own.ratePerSecond / 1000, other.ratePerSecond / 1000)
    }
  }
}
