/** The loads that scenarios consist of. Each is one measurement. */
import { sleep } from '../../../../engine/base/real-timers.ts'
import { MIB } from '../../../../engine/base/units.ts'
import type { Connections } from '../generator/traffic.ts'
import { UsageMeter } from '../host/usage-meter.ts'
import { formatValue } from '../page/chart.ts'
import { type Measured, perMessage, type Round } from '../recorder.ts'
import type { ScenarioDescription, SweepStep } from '../results.ts'
import { searchRates } from './rate-search.ts'
import type { Run, Testbed } from './testbed.ts'

export interface Times {
  readonly rounds: number
  /** Of each round. */
  readonly durationMs: number
  readonly warmupMs: number
}

/** Requests that are overdue at the end of an open loop get this part of its time to leave. */
const OVERTIME_SHARE = 0.25
/** A load generator holds each request in flight in its memory. */
export const IN_FLIGHT_BYTES_MAX = 256 * MIB
/** A shorter step ends before a backlog or a stall can show. */
const TRUSTED_STEP_MS = 1000
/** The closed loop only gives the sweep its scale. */
const CEILING_MS_MAX = 3000

/** Measures the rounds of a scenario. Calls `measure` for each, with the title for its progress. */
export async function inRounds(
  { findings }: Pick<Run, 'findings'>,
  scenario: ScenarioDescription,
  { rounds }: Pick<Times, 'rounds'>,
  measure: (title: string) => Promise<Round>,
  afterRound?: () => Promise<void>,
): Promise<void> {
  for (let round = 1; round <= rounds; round++) {
    findings.add(scenario, await measure(`${scenario.title}, round ${round} of ${rounds}`))
    await afterRound?.()
  }
}

/** Connects the producers, and describes their connections. */
export async function connect({ traffic }: Testbed, wanted: Connections): Promise<string> {
  const fitting = Math.ceil(IN_FLIGHT_BYTES_MAX / traffic.plan.mix.bodyBytes / wanted.count)
  const connections = { ...wanted, inFlight: Math.min(wanted.inFlight, fitting) }
  const count = await traffic.connect(connections)
  const inFlight = (count * connections.inFlight).toLocaleString('en-US')
  return `${count} connection${count === 1 ? '' : 's'}, at most ${inFlight} in flight`
}

/** Sends in a closed loop while the consumers pause. */
export async function sendBacklog(
  { recorder, cluster, traffic, probes }: Testbed,
  title: string,
  durationMs: number,
): Promise<Round> {
  await traffic.setConsumers('paused')
  const logStart = await cluster.logEnd()
  const meter = new UsageMeter(probes)
  const { measurement, latencies } = await recorder.record(title, 'sends', probes, async () => {
    return { rejectedCount: await traffic.send(undefined, durationMs) }
  })
  // Building queues and index belongs to the cost of the messages, even after their acks.
  await cluster.caughtUp()
  const cpuUs = perMessage(meter.brokerUs(), measurement.messageCount)
  const logBytes = ((await cluster.logEnd()) ?? Number.NaN) - (logStart ?? Number.NaN)
  const logBytesPerSecond = logBytes >= 0 ? (logBytes * 1000) / measurement.elapsedMs : undefined
  return { measurement: { ...measurement, cpuUs, logBytesPerSecond }, latencies }
}

/** Consumes the messages of {@link sendBacklog}. */
export function drainBacklog(
  { recorder, traffic, probes }: Testbed,
  title: string,
): Promise<Round> {
  return recorder.record(title, 'backlog', probes, async () => {
    await traffic.setConsumers('running')
    await traffic.verify()
    return {}
  })
}

/**
 * Sends while the consumers run. The throughput counts the messages that arrived in time, so a
 * growing backlog lowers it, but not the seconds for which RocketMQ may miss the wake-up of the
 * last long poll. The latencies include the messages that arrived later.
 * @param offeredPerSecond undefined for a closed loop
 */
export function sendAndConsume(
  testbed: Testbed,
  title: string,
  durationMs: number,
  offeredPerSecond?: number,
): Promise<Round> {
  const { recorder, traffic, probes } = testbed
  return recorder.record(title, measuredOf(testbed), probes, async () => {
    const countBefore = await traffic.completedCount()
    const sending = traffic.send(offeredPerSecond, durationMs)
    const timed = async (): Promise<number> => {
      await sleep(durationMs)
      const count = (await traffic.completedCount()) - countBefore
      await Promise.race([sending, sleep(OVERTIME_SHARE * durationMs, undefined, { ref: false })])
      await traffic.stopSending()
      return count
    }
    const [rejectedCount, count] = await Promise.all([sending, timed()])
    await traffic.verify()
    return { rejectedCount, offeredPerSecond, ratePerSecond: (count * 1000) / durationMs }
  })
}

export interface SweepShape {
  readonly connections: Connections
  readonly p99LimitUs: number
  readonly stepMs: number
  readonly rounds: number
}

/** Measures latency at increasing rates. Returns the highest one that held in each round. */
export async function sweepRates(testbed: Testbed, shape: SweepShape): Promise<number[]> {
  const { p99LimitUs, stepMs, rounds } = shape
  const step = formatValue('seconds', stepMs / 1000)
  if (stepMs < TRUSTED_STEP_MS) {
    testbed.warn(`Steps of ${step} can overstate the highest rate: raise --step.`)
  }
  const conditions = `${await connect(testbed, shape.connections)}, ${step} per step`
  const closed = await sendAndConsume(
    testbed,
    'sweep, closed loop',
    Math.min(stepMs / 2, CEILING_MS_MAX),
  )
  const steps: SweepStep[] = []
  const ratesPerSecond: number[] = []
  testbed.findings.sweep = { p99LimitUs, conditions, stepMs, ratesPerSecond, steps }
  const measure = async (ratePerSecond: number): Promise<SweepStep> => {
    const title = `sweep at ${formatValue('rate', ratePerSecond)} msg/s`
    const { measurement } = await sendAndConsume(testbed, title, stepMs, ratePerSecond)
    steps.push({ ...measurement, offeredPerSecond: ratePerSecond, latency: measurement.latency! })
    return steps.at(-1)!
  }
  const ceiling = closed.measurement.ratePerSecond
  for await (const rate of searchRates(measure, { ceiling, p99LimitUs, rounds })) {
    ratesPerSecond.push(rate)
  }
  return ratesPerSecond
}

/** A load without subscriptions ends with the acks. */
export function measuredOf({ probes }: Testbed): Measured {
  return probes.subscriptionCount === 0 ? 'sends' : 'deliveries'
}
