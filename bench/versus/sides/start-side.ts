import { join } from 'node:path'
import { BrokerProcess } from '../../../net/cli/load/broker-process.ts'
import { runLoads } from '../loads/bench-command.ts'
import type { Sample } from '../measures/metrics.ts'
import type { VersusOptions } from '../options.ts'
import type { BenchLoad } from '../row.ts'
import { startAgena } from './agena.ts'
import { startJava } from './java.ts'
import type { ServerName } from './server.ts'
import type { Side, SideName, SideShape } from './side.ts'

/** The loads of a warm-up, in which the brokers compile their code. */
const WARM_UP: readonly (readonly [benchmark: BenchLoad['benchmark'], words: string])[] = [
  ['send', '--size 1KiB'],
  ['send', '--size 128'],
  ['send', '--size 128 --connections 1 --in-flight 1'],
  ['consume', '--pull 32'],
]
const WARM_TOPICS = '--topic Warm --topics 4'
/** The warm-up of other servers as a part of that of a Java virtual machine, which is slower. */
const OTHER_SHARE = 0.2

/** The time that a start took, and the anonymous memory after it. */
export function startSample({ readyMs, brokerPid }: Side): Sample {
  return { readyMs, rssAnonBytes: new BrokerProcess(brokerPid).rssAnonBytes() }
}

/** Starts a side in its own folder below `directory`, with the store that is there. */
export function startSide(
  name: SideName,
  directory: string,
  shape: SideShape,
  { javaHeap, log }: VersusOptions,
): Promise<Side> {
  log(`${name} starts with ${JSON.stringify(shape)}`)
  const scratch = join(directory, name)
  const options = { ...shape, dataDirectory: join(scratch, 'store'), scratch }
  return name === 'RocketMQ' ? startJava(options, javaHeap) : startAgena(options)
}

/** Duration of a server's warm-up. */
export function warmUpMsOf(name: ServerName, javaWarmupMs: number): number {
  return name === 'RocketMQ' || name === 'Kafka' ? javaWarmupMs : javaWarmupMs * OTHER_SHARE
}

/** Runs a broker under load before it is measured. */
export async function warmUp(side: Side, { javaWarmupMs, log }: VersusOptions): Promise<void> {
  const totalMs = warmUpMsOf(side.name, javaWarmupMs)
  log(`${side.name} warms up for ${totalMs / 1000} s`)
  const times = { durationMs: Math.ceil(totalMs / WARM_UP.length), warmupMs: 0 }
  for (const [benchmark, words] of WARM_UP) {
    await runLoads([{ benchmark, words: `${words} ${WARM_TOPICS}`.split(' ') }], side, times)
  }
}
