import { spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { Cleanup } from '../../../net/cli/bench/cleanup.ts'
import { describeHost, type Host } from '../../../net/cli/bench/host/host-description.ts'
import { type HostLimits, measureHostLimits } from '../../../net/cli/bench/host/host-limits.ts'
import { kafkaVersion } from '../sides/kafka.ts'
import { redisVersion } from '../sides/single-process.ts'

type Latencies = Pick<HostLimits, 'roundTripUs' | 'restedSyncUs'>

/** The host of a comparison, with its limits and the versions of the contenders. */
export interface Machine extends Omit<Host, 'fileSystem'>, Omit<HostLimits, keyof Latencies> {
  readonly java: string
  /** Undefined in older results, and for a Redis that is not installed. */
  readonly redis?: string | undefined
  readonly kafka?: string | undefined
  /** Undefined in older results. */
  readonly limits?: Latencies
}

const PROBE_MS = 1500

/** Describes the machine, and measures its limits, with the disk of `directory`. */
export async function describeMachine(directory: string): Promise<Machine> {
  mkdirSync(directory, { recursive: true })
  const limits = await measureHostLimits(directory, PROBE_MS, new Cleanup())
  const { roundTripUs, restedSyncUs, ...disk } = limits
  return {
    ...describeHost(directory),
    java: javaVersion(),
    redis: redisVersion(),
    kafka: kafkaVersion(),
    ...disk,
    limits: { roundTripUs, restedSyncUs },
  }
}

/** Formats a machine, one line for each part. */
export function formatMachine(machine: Machine): string {
  const { agena, cores, processor, memoryGib, kernel, node, java, limits } = machine
  const megabytes = (machine.writeBytesPerSecond / 10 ** 6).toFixed(0)
  const sync = `${machine.syncP50Us.toFixed(0)} µs (p99 ${machine.syncP99Us.toFixed(0)} µs)`
  const trip = `round trip between two Node processes ${limits?.roundTripUs.toFixed(0)} µs`
  const rested = limits?.restedSyncUs.toFixed(0)
  return [
    `Agena ${agena}, Node ${node}, Java ${java}`,
    `${cores} cores (${processor}), ${memoryGib} GiB, Linux ${kernel}`,
    `disk: 4 KiB and fdatasync ${sync}, ${megabytes} MB/s written sequentially`,
    ...(limits === undefined ? [] : [`${trip}, fdatasync after a pause ${rested} µs`]),
  ].join('\n')
}

function javaVersion(): string {
  const { stderr } = spawnSync('java', ['-version'], { encoding: 'utf8' })
  return /"(.+)"/.exec(stderr ?? '')?.[1] ?? 'not installed'
}
