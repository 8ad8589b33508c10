/** The scenarios of a run without a workload file. */
import { type MixShape, topicSuffixesOf } from '../../load/mix/message-mix.ts'
import { assertStampable, mixShapeOf } from '../../load/mix/mix-options.ts'
import { formatValue } from '../page/chart.ts'
import { type Round, scenarioOf } from '../recorder.ts'
import type { RunResults, Scenario } from '../results.ts'
import type { PartName, RunOptions } from '../run-options.ts'
import { measureLibrary } from './library.ts'
import {
  connect,
  drainBacklog,
  inRounds,
  sendAndConsume,
  sendAtRate,
  sendBacklog,
  sweepRates,
  type Times,
} from './loads.ts'
import { estimateLogBytes, isTemporary, type Run, type Testbed, withTestbed } from './testbed.ts'

/** The part of the results that depends on the load. */
export type Outcome = Pick<RunResults, 'target' | 'load' | 'scenarios' | 'sweep' | 'verifiedCount'>

type BrokerOutcome = Omit<Outcome, 'load'> & { readonly isSynced?: boolean }

const DURATION_MS = 4000
const WARMUP_MS = 3000
const QUEUE_COUNT = 8
/** As `agena bench send`. */
const SATURATED = { count: 16, inFlight: 16 }
const SERIAL = { count: 1, inFlight: 1 }
/** An open loop must not wait for responses. */
const PACED = { count: 4, inFlight: 512 }
/** Parts of the duration of a round. */
const SERIAL_SHARE = 0.25
const STEP_SHARE = 0.5
const NOTHING: BrokerOutcome = {
  target: undefined,
  scenarios: [],
  sweep: undefined,
  verifiedCount: 0,
}

export async function runStandardSuite(run: Run): Promise<Outcome> {
  const { options, generatorCount } = run
  const mix = mixShapeOf({ ...options, batch: 1 })
  assertStampable(mix)
  const times = timesOf(options)
  const chosen = (...names: PartName[]) => names.filter((name) => options.only.includes(name))
  const main = await measureBrokers(run, mix, chosen('send', 'latency', 'sweep'), [])
  const hasSyncedSends = main.isSynced === true && options.only.includes('send')
  // The settings of a cluster are not ours to change, and its host is not this one.
  const isOwn = isTemporary(options)
  const synced =
    isOwn && !hasSyncedSends && options.only.includes('sync')
      ? await measureBrokers(run, mix, ['send'], ['flushDiskType=SYNC_FLUSH'])
      : NOTHING
  const hasLibrary = isOwn && options.only.includes('library')
  const library = hasLibrary ? [await measureLibrary(run, mix, times)] : []
  const topicCount = options.topic === undefined ? topicSuffixesOf(mix.name).length : 1
  const bodies = options.payloadFile === undefined ? `seed ${mix.seed}` : 'from a file'
  return {
    target: main.target ?? synced.target,
    load: {
      messages: `${mix.name} mix, bodies of ${formatValue('bytes', mix.bodyBytes)}, ${bodies}`,
      topics: options.topic ?? `${topicCount} × ${QUEUE_COUNT} queues on each broker`,
      generatorCount,
    },
    scenarios: [...main.scenarios, ...synced.scenarios, ...library],
    sweep: main.sweep,
    verifiedCount: main.verifiedCount + synced.verifiedCount,
  }
}

function timesOf({ rounds, duration, warmup }: RunOptions): Times {
  return { rounds, durationMs: duration ?? DURATION_MS, warmupMs: warmup ?? WARMUP_MS }
}

/** @param settings of a second temporary broker, which measures only sends */
async function measureBrokers(
  run: Run,
  mix: MixShape,
  parts: readonly PartName[],
  settings: readonly string[],
): Promise<BrokerOutcome> {
  if (parts.length === 0) return NOTHING
  const { options, generatorCount } = run
  const times = timesOf(options)
  const { rounds, durationMs, warmupMs } = times
  // A sweep sends about as much as two rounds of a closed loop for each of its own.
  const closedCount = (parts.includes('send') ? 1 : 0) + (parts.includes('sweep') ? 2 : 0)
  const pacedMs = parts.includes('latency') ? rounds * durationMs : 0
  const logBytes =
    estimateLogBytes(mix.bodyBytes, warmupMs + closedCount * rounds * durationMs) +
    estimateLogBytes(mix.bodyBytes, pacedMs, options.rate)
  const topics = topicSuffixesOf(mix.name)
  const consumers = { subscriptionCount: 1, consumerCount: generatorCount }
  const shape = { mix, topics, queueCount: QUEUE_COUNT, ...consumers, logBytes, settings }
  return withTestbed(run, shape, async (testbed) => {
    await connect(testbed, SATURATED)
    // Somebody who asks only for a fixed rate may share the cluster with others.
    const pace = { ratePerSecond: options.rate, durationMs: warmupMs }
    if (warmupMs > 0 && closedCount === 0) await sendAtRate(testbed, 'warm-up', pace)
    else if (warmupMs > 0) await sendAndConsume(testbed, 'warm-up', warmupMs)
    const scenarios: Scenario[] = []
    if (parts.includes('send')) {
      const [sends, drains] = await saturatedSends(testbed, times)
      scenarios.push(sends, await serialSends(testbed, times))
      if (settings.length === 0) scenarios.push(drains)
    }
    if (parts.includes('latency')) scenarios.push(await endToEnd(testbed, options.rate, times))
    const steps = { rounds, stepMs: STEP_SHARE * durationMs, p99LimitUs: options.p99 * 1000 }
    const hasSweep = parts.includes('sweep')
    const sweep = hasSweep ? await sweepRates(testbed, { ...steps, connections: PACED }) : undefined
    const { target, traffic, cluster } = testbed
    const { verifiedCount } = traffic
    return { target, scenarios, sweep, verifiedCount, isSynced: cluster.flush === 'sync' }
  })
}

/** Each round of sends leaves a backlog for a round of pulls. */
async function saturatedSends(testbed: Testbed, times: Times): Promise<[Scenario, Scenario]> {
  const about = { ...aboutSends(testbed), conditions: await connect(testbed, SATURATED) }
  const title = 'drain a backlog'
  const drains: Round[] = []
  const sends = await inRounds(about.title, times, async (roundTitle) => {
    const round = await sendBacklog(testbed, roundTitle, times.durationMs)
    drains.push(await drainBacklog(testbed, title))
    return round
  })
  const conditions = 'one pull of 32 messages in flight for each queue'
  return [
    scenarioOf({ ...about, kind: 'saturated' }, sends),
    scenarioOf({ id: 'drain', title, kind: 'saturated', isSynced: false, conditions }, drains),
  ]
}

async function serialSends(testbed: Testbed, times: Times): Promise<Scenario> {
  const { recorder, traffic, probes } = testbed
  const { id, title: sends, isSynced } = aboutSends(testbed)
  const title = `${sends}, 1 in flight`
  const conditions = await connect(testbed, SERIAL)
  await traffic.pauseConsumers()
  const rounds = await inRounds(title, times, (roundTitle) =>
    recorder.record(roundTitle, 'sends', probes, async () => {
      return { rejectedCount: await traffic.send(undefined, SERIAL_SHARE * times.durationMs) }
    }),
  )
  await traffic.resumeConsumers()
  await traffic.verify()
  return scenarioOf({ id: `${id}-serial`, title, kind: 'serial', isSynced, conditions }, rounds)
}

async function endToEnd(testbed: Testbed, ratePerSecond: number, times: Times): Promise<Scenario> {
  const title = `end to end at ${formatValue('rate', ratePerSecond)} msg/s`
  const conditions = await connect(testbed, PACED)
  const rounds = await inRounds(title, times, (roundTitle) =>
    sendAtRate(testbed, roundTitle, { ratePerSecond, durationMs: times.durationMs }),
  )
  const { isSynced } = aboutSends(testbed)
  return scenarioOf({ id: 'end-to-end', title, kind: 'paced', isSynced, conditions }, rounds)
}

function aboutSends({ cluster: { flush } }: Testbed): Pick<Scenario, 'id' | 'title' | 'isSynced'> {
  const isSynced = flush === 'sync'
  const title = flush === undefined ? 'send' : `send, ${flush} flush`
  return { id: isSynced ? 'send-sync' : 'send', title, isSynced }
}
