/**
 * Runs a workload in the order of the OpenMessaging Benchmark. The producers never stop in between:
 *
 *   [find the rate] ─▶ warm-up ─▶ [build a backlog ─▶ drain it] ─▶ test, in rounds
 */
import { sleep } from '../../../../engine/base/real-timers.ts'
import { GIB, MINUTE_MS } from '../../../../engine/base/units.ts'
import type { MixShape } from '../../load/mix/message-mix.ts'
import { formatValue } from '../page/chart.ts'
import { type Measured, type Round, withoutGaps } from '../recorder.ts'
import type { ScenarioDescription } from '../results.ts'
import {
  connect,
  inRounds,
  measuredOf,
  sendAndConsume,
  sweepRates,
  type Times,
} from '../scenarios/loads.ts'
import { estimateLogBytes, type Run, type Testbed, withTestbed } from '../scenarios/testbed.ts'
import { medianOf } from '../statistics.ts'
import type { Workload } from './workload-file.ts'

/** More producers or consumers than this share connections. */
const CONNECTION_COUNT_MAX = 256
const IN_FLIGHT_COUNT = 2048
const IN_FLIGHT_MIN = 64
const STEP_MS_MAX = 2000
const STEP_COUNT_PER_ROUND = 4
const STEP_MS_MIN = 20
/** A backlog counts as drained with so many deliveries left, as in OMB. */
const DRAINED_COUNT = 1000
const BUILD_TITLE = 'send while consumers pause'
const DRAIN_TITLE = 'drain the backlog under load'

export async function runWorkload(run: Run, workload: Workload): Promise<void> {
  const { options, generatorCount } = run
  const { topics, partitionsPerTopic, subscriptionsPerTopic, messageSize, producerRate } = workload
  const { rounds, seed } = options
  const testMs = options.duration ?? workload.testDurationMinutes * MINUTE_MS
  const warmupMs = options.warmup ?? workload.warmupDurationMinutes * MINUTE_MS
  const times = { rounds, warmupMs, durationMs: testMs / rounds }
  const stepMs = options.step ?? Math.max(STEP_MS_MIN, Math.min(STEP_MS_MAX, times.durationMs))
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
  run.findings.load = {
    messages: `workload "${workload.name}", bodies of ${formatValue('bytes', messageSize)}`,
    topics: `${queues}, subscriptions: ${subscriptionsPerTopic}`,
    generatorCount,
  }
  await withTestbed(run, shape, async (testbed) => {
    const conditions = await connect(testbed, connections)
    const isSearched = producerRate === 0
    if (isSearched && warmupMs > 0) await sendAndConsume(testbed, 'warm-up', stepMs)
    const steps = { connections, rounds, stepMs, p99LimitUs: options.p99 * 1000 }
    const rate = isSearched ? medianOf(await sweepRates(testbed, steps)) : producerRate
    if (rate > 0) await hold(testbed, workload, { rate, conditions }, times)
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
): Promise<void> {
  const { recorder, traffic, cluster } = testbed
  let rejectedTotal = await traffic.totalRejectedCount()
  const probes = await withoutGaps(testbed.probes)
  const sending = traffic.send(rate, Number.POSITIVE_INFINITY)
  // Each phase also waits for `sending`, which reports its failure.
  sending.catch(() => undefined)
  const phase: Phase = (title, measured, wait, offeredPerSecond) =>
    recorder.record(title, measured, probes, async () => {
      await Promise.race([sending, wait()])
      const rejectedCount = (await traffic.totalRejectedCount()) - rejectedTotal
      rejectedTotal += rejectedCount
      return { offeredPerSecond, rejectedCount }
    })
  const measured = measuredOf(testbed)
  if (times.warmupMs > 0) await phase('warm-up', measured, () => sleep(times.warmupMs), rate)
  const about = { isSynced: cluster.flush === 'sync', conditions }
  if (workload.consumerBacklogSizeGB > 0) {
    await buildAndDrain(testbed, workload, { ...about, rate }, phase)
  }
  const what = measured === 'sends' ? 'send' : 'end to end'
  const title = `${what} at ${formatValue('rate', rate)} msg/s`
  await inRounds(testbed, { ...about, id: 'workload', title, kind: 'paced' }, times, (name) =>
    phase(name, measured, () => sleep(times.durationMs), rate),
  )
  await traffic.stopSending()
  await sending
  await traffic.verify()
}

/** Measures until `wait` resolves, while the producers go on. */
type Phase = (
  title: string,
  measured: Measured,
  wait: () => Promise<void>,
  offeredPerSecond?: number,
) => Promise<Round>

async function buildAndDrain(
  { traffic, findings }: Testbed,
  { consumerBacklogSizeGB, backlogDrainRatio, messageSize }: Workload,
  { rate, ...about }: Pick<ScenarioDescription, 'isSynced' | 'conditions'> & { rate: number },
  phase: Phase,
): Promise<void> {
  const fullCount = (consumerBacklogSizeGB * GIB) / messageSize
  const emptyCount = Math.max(DRAINED_COUNT, (1 - backlogDrainRatio) * fullCount)
  await traffic.setConsumers('paused')
  const built = await phase(BUILD_TITLE, 'sends', () => traffic.untilLag('rises', fullCount), rate)
  findings.add({ ...about, id: 'backlog', title: BUILD_TITLE, kind: 'paced' }, built)
  const drained = await phase(DRAIN_TITLE, 'backlog', async () => {
    await traffic.setConsumers('running')
    await traffic.untilLag('falls', emptyCount)
  })
  findings.add({ ...about, id: 'catch-up', title: DRAIN_TITLE, kind: 'saturated' }, drained)
}
