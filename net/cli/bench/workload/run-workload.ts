/**
 * Runs a workload in the order of the OpenMessaging Benchmark. The producers never stop in between:
 *
 *   [find the rate] ─▶ warm-up ─▶ [build a backlog ─▶ drain it] ─▶ test, in rounds
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { GIB } from '../../../../engine/base/units.ts'
import type { MixShape } from '../../load/mix/message-mix.ts'
import { formatValue } from '../page/chart.ts'
import { type Measured, type Round, scenarioOf } from '../recorder.ts'
import type { Scenario } from '../results.ts'
import {
  connect,
  inRounds,
  measuredOf,
  sendAndConsume,
  sweepRates,
  type Times,
} from '../scenarios/loads.ts'
import type { Outcome } from '../scenarios/standard-suite.ts'
import { estimateLogBytes, type Run, type Testbed, withTestbed } from '../scenarios/testbed.ts'
import { medianOf } from '../statistics.ts'
import type { Workload } from './workload-file.ts'

const MS_PER_MINUTE = 60_000
/** More producers or consumers than this share connections. */
const CONNECTION_COUNT_MAX = 256
const IN_FLIGHT_COUNT = 2048
const IN_FLIGHT_MIN = 64
const STEP_MS_MAX = 2000
const STEP_COUNT_PER_ROUND = 4
const POLL_MS = 20
/** A backlog counts as drained with so many deliveries left, as in OMB. */
const DRAINED_COUNT = 1000
const BUILD_TITLE = 'send while consumers pause'
const DRAIN_TITLE = 'drain the backlog under load'

export async function runWorkload(run: Run, workload: Workload): Promise<Outcome> {
  const { options, generatorCount } = run
  const { topics, partitionsPerTopic, subscriptionsPerTopic, messageSize, producerRate } = workload
  const { rounds, seed } = options
  const testMs = options.duration ?? workload.testDurationMinutes * MS_PER_MINUTE
  const warmupMs = options.warmup ?? workload.warmupDurationMinutes * MS_PER_MINUTE
  const times = { rounds, warmupMs, durationMs: testMs / rounds }
  const stepMs = Math.max(POLL_MS, Math.min(STEP_MS_MAX, times.durationMs))
  const { isKeyed, payloads: payload } = workload
  const mix: MixShape = {
    name: 'minimal',
    seed,
    bodyBytes: messageSize,
    batchCount: 1,
    isKeyed,
    payload,
  }
  const count = connectionCount(run, 'producers', topics * workload.producersPerTopic)
  const connections = {
    count,
    inFlight: Math.max(IN_FLIGHT_MIN, Math.ceil(IN_FLIGHT_COUNT / count)),
  }
  const consumers = topics * Math.max(1, workload.consumerPerSubscription)
  const sweepMs = producerRate === 0 ? rounds * STEP_COUNT_PER_ROUND * stepMs : 0
  const shape = {
    mix,
    topics,
    queueCount: partitionsPerTopic,
    subscriptionCount: subscriptionsPerTopic,
    consumerCount: connectionCount(run, 'consumers of a subscription', consumers),
    logBytes:
      estimateLogBytes(messageSize, sweepMs + warmupMs + testMs, producerRate || undefined) +
      (workload.consumerBacklogSizeGB * GIB) / Math.max(1, subscriptionsPerTopic),
  }
  const queues = `${topics} × ${partitionsPerTopic} queues on each broker`
  const load = {
    messages: `workload "${workload.name}", bodies of ${formatValue('bytes', messageSize)}`,
    topics: `${queues}, subscriptions: ${subscriptionsPerTopic}`,
    generatorCount,
  }
  return withTestbed(run, shape, async (testbed) => {
    const conditions = await connect(testbed, connections)
    const isSearched = producerRate === 0
    if (isSearched && warmupMs > 0) await sendAndConsume(testbed, 'warm-up', stepMs)
    const steps = { connections, rounds, stepMs, p99LimitUs: options.p99 * 1000 }
    const sweep = isSearched ? await sweepRates(testbed, steps) : undefined
    const rate = sweep === undefined ? producerRate : medianOf(sweep.ratesPerSecond)
    const scenarios = rate === 0 ? [] : await hold(testbed, workload, { rate, conditions }, times)
    const { target, traffic } = testbed
    return { target, load, scenarios, sweep, verifiedCount: traffic.verifiedCount }
  })
}

function connectionCount({ warn }: Run, what: string, count: number): number {
  if (count <= CONNECTION_COUNT_MAX) return count
  warn(`The ${count} ${what} share ${CONNECTION_COUNT_MAX} connections.`)
  return CONNECTION_COUNT_MAX
}

/** Sends at one rate through all phases. */
async function hold(
  testbed: Testbed,
  workload: Workload,
  { rate, conditions }: { readonly rate: number; readonly conditions: string },
  times: Times,
): Promise<Scenario[]> {
  const { recorder, traffic, cluster, probes } = testbed
  const sending = traffic.send(rate, Number.POSITIVE_INFINITY)
  // Each phase also waits for `sending`, which reports its failure.
  sending.catch(() => undefined)
  const phase: Phase = (title, measured, wait, offeredPerSecond) =>
    recorder.record(title, measured, probes, async () => {
      await Promise.race([sending, wait()])
      return { offeredPerSecond }
    })
  const measured = measuredOf(testbed)
  if (times.warmupMs > 0) await phase('warm-up', measured, () => sleep(times.warmupMs))
  const about = { isSynced: cluster.flush === 'sync', conditions }
  const scenarios: Scenario[] = []
  if (workload.consumerBacklogSizeGB > 0) {
    const [built, drained] = await buildAndDrain(testbed, workload, rate, phase)
    scenarios.push(
      scenarioOf({ ...about, id: 'backlog', title: BUILD_TITLE, kind: 'paced' }, [built]),
      scenarioOf({ ...about, id: 'catch-up', title: DRAIN_TITLE, kind: 'saturated' }, [drained]),
    )
  }
  const what = measured === 'sends' ? 'send' : 'end to end'
  const title = `${what} at ${formatValue('rate', rate)} msg/s`
  const rounds = await inRounds(title, times, (roundTitle) =>
    phase(roundTitle, measured, () => sleep(times.durationMs), rate),
  )
  await traffic.stopSending()
  // The producers count their rejections only in total.
  const last = rounds.pop()!
  rounds.push({ ...last, measurement: { ...last.measurement, rejectedCount: await sending } })
  await traffic.verify()
  return [scenarioOf({ ...about, id: 'workload', title, kind: 'paced' }, rounds), ...scenarios]
}

/** Measures until `wait` resolves, while the producers go on. */
type Phase = (
  title: string,
  measured: Measured,
  wait: () => Promise<void>,
  offeredPerSecond?: number,
) => Promise<Round>

async function buildAndDrain(
  { traffic }: Testbed,
  { consumerBacklogSizeGB, backlogDrainRatio, messageSize }: Workload,
  rate: number,
  phase: Phase,
): Promise<[Round, Round]> {
  const untilLag = async (isReached: (lag: number) => boolean): Promise<void> => {
    while (!isReached(await traffic.lag())) await sleep(POLL_MS)
  }
  const fullCount = (consumerBacklogSizeGB * GIB) / messageSize
  const emptyCount = Math.max(DRAINED_COUNT, (1 - backlogDrainRatio) * fullCount)
  await traffic.pauseConsumers()
  const built = await phase(BUILD_TITLE, 'sends', () => untilLag((lag) => lag >= fullCount), rate)
  const drained = await phase(DRAIN_TITLE, 'backlog', async () => {
    await traffic.resumeConsumers()
    await untilLag((lag) => lag <= emptyCount)
  })
  return [built, drained]
}
