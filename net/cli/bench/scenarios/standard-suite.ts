/** The scenarios of a run without a workload file. */
import { openFilesMax } from '../../../../engine/base/host.ts'
import { LoadError } from '../../load/errors.ts'
import { type MixShape, topicSuffixesOf } from '../../load/mix/message-mix.ts'
import { assertStampable, mixShapeOf } from '../../load/mix/mix-options.ts'
import { formatValue } from '../page/chart.ts'
import type { ScenarioDescription } from '../results.ts'
import { PART_NAMES, type PartName, type RunOptions } from '../run-options.ts'
import { CATCH_UP_LOAD, measureCatchUp } from './catch-up.ts'
import { measureLibrary } from './library.ts'
import {
  connect,
  drainBacklog,
  IN_FLIGHT_BYTES_MAX,
  inRounds,
  sendAndConsume,
  sendBacklog,
  sweepRates,
  type Times,
} from './loads.ts'
import { estimateLogBytes, isTemporary, type Run, type Testbed, withTestbed } from './testbed.ts'

const DURATION_MS = 4000
const WARMUP_MS = 3000
const QUEUE_COUNT = 8
/** As `agena bench send`. */
const SATURATED = { count: 16, inFlight: 16 }
/** As many applications, each of which awaits its send. */
const PRODUCER_COUNT = 256
/** Of the connections that a broker takes with this process's limit of open files. */
const CONNECTIONS_SHARE = 0.75
const SERIAL = { count: 1, inFlight: 1 }
/** An open loop must not wait for responses. */
const PACED = { count: 4, inFlight: 512 }
/** Parts of the duration of a round. */
const SERIAL_SHARE = 0.25
const PRODUCERS_SHARE = 0.5
const STEP_SHARE = 0.5
const DRAIN: ScenarioDescription = {
  id: 'drain',
  title: 'drain a backlog',
  kind: 'saturated',
  isSynced: false,
  conditions: 'one pull of 32 messages in flight for each queue',
}

/** The settings of a cluster are not ours to change, and its host is not this one. */
const OWN_HOST_PARTS: readonly PartName[] = ['sync', 'catch-up', 'library']

export async function runStandardSuite(run: Run): Promise<void> {
  const { options, generatorCount, findings } = run
  if (!isTemporary(options)) checkPartsForCluster(run)
  const mix = mixShapeOf({ ...options, batch: 1 })
  assertStampable(mix)
  const topicCount = options.topic === undefined ? topicSuffixesOf(mix.name).length : 1
  const bodies = options.payloadFile === undefined ? `seed ${mix.seed}` : 'from a file'
  findings.load = {
    messages: `${mix.name} mix, bodies of ${formatValue('bytes', mix.bodyBytes)}, ${bodies}`,
    topics: options.topic ?? `${topicCount} × ${QUEUE_COUNT} queues on each broker`,
    generatorCount,
  }
  const has = (name: PartName): boolean => options.only.includes(name)
  await measureBrokers(run, mix, (['send', 'latency', 'sweep'] as const).filter(has), [])
  if (!isTemporary(options)) return
  for (const shards of options.shards?.slice(1) ?? []) {
    await measureBrokers({ ...run, options: { ...options, shards: [shards] } }, mix, ['shards'], [])
  }
  const threadCounts = options.networkThreads ?? []
  for (const count of threadCounts.length > 1 ? threadCounts : []) {
    const withThreads = { ...run, options: { ...options, networkThreads: [count] } }
    await measureBrokers(withThreads, mix, ['threads'], [])
  }
  const hasSyncedSends = has('send') && findings.target?.settings['flushDiskType'] === 'SYNC_FLUSH'
  if (has('sync') && !hasSyncedSends) {
    await measureBrokers(run, mix, ['send'], ['flushDiskType=SYNC_FLUSH'])
  }
  if (has('catch-up')) {
    const isAlone = findings.target === undefined && !has('library')
    if (isAlone) findings.load = { ...CATCH_UP_LOAD, generatorCount }
    await measureCatchUp(run, timesOf(options))
  }
  if (has('library')) await measureLibrary(run, mix, timesOf(options))
}

/** Without `--only`, nobody has asked for the parts that are left out. */
function checkPartsForCluster({ options: { only }, warn }: Run): void {
  const omitted = only.filter((name) => OWN_HOST_PARTS.includes(name))
  if (omitted.length === 0 || only.length === PART_NAMES.length) return
  const text = `${omitted.join(', ')} cannot run against a cluster: use --data on the broker's host`
  if (omitted.length === only.length) throw new LoadError('LOAD_NOT_FOR_CLUSTERS', text)
  warn(`--only ${text}.`)
}

function timesOf({ rounds, duration, warmup }: RunOptions): Times {
  return { rounds, durationMs: duration ?? DURATION_MS, warmupMs: warmup ?? WARMUP_MS }
}

/** @param settings of a second temporary broker, which measures only sends */
async function measureBrokers(
  run: Run,
  mix: MixShape,
  parts: readonly (PartName | 'shards' | 'threads')[],
  settings: readonly string[],
): Promise<void> {
  if (parts.length === 0) return
  const { options, generatorCount } = run
  const times = timesOf(options)
  const { rounds, durationMs, warmupMs } = times
  const stepMs = options.step ?? STEP_SHARE * durationMs
  // A round of a sweep sends about as much as a closed loop in the time of four steps.
  const sweepMs = parts.includes('sweep') ? 4 * stepMs : 0
  const sendMs = parts.includes('send') ? (1 + PRODUCERS_SHARE) * durationMs : 0
  const isScaling = parts.includes('shards') || parts.includes('threads')
  const closedMs = sweepMs + sendMs + (isScaling ? durationMs : 0)
  const pacedMs = parts.includes('latency') ? rounds * durationMs : 0
  const logBytes =
    estimateLogBytes(mix.bodyBytes, warmupMs + rounds * closedMs) +
    estimateLogBytes(mix.bodyBytes, pacedMs, options.rate)
  const topics = topicSuffixesOf(mix.name)
  const consumers = { subscriptionCount: 1, consumerCount: generatorCount }
  const shape = { mix, topics, queueCount: QUEUE_COUNT, ...consumers, logBytes, settings }
  await withTestbed(run, shape, async (testbed) => {
    await connect(testbed, SATURATED)
    // Somebody who asks only for a fixed rate may share the cluster with others.
    const pace = closedMs === 0 ? options.rate : undefined
    if (warmupMs > 0) await sendAndConsume(testbed, 'warm-up', warmupMs, pace)
    if (parts.includes('send')) {
      await saturatedSends(testbed, times, settings.length === 0)
      if (settings.length === 0) await producerSends(testbed, times)
      await serialSends(testbed, times)
    }
    if (parts.includes('shards')) await saturatedSends(testbed, times, false, options.shards?.[0])
    if (parts.includes('threads')) await producerSends(testbed, times, options.networkThreads?.[0])
    if (parts.includes('latency')) await endToEnd(testbed, options.rate, times)
    const steps = { rounds, stepMs, p99LimitUs: options.p99 * 1000 }
    if (parts.includes('sweep')) await sweepRates(testbed, { ...steps, connections: PACED })
  })
}

/** Each round of sends leaves a backlog for a round of pulls. */
async function saturatedSends(
  testbed: Testbed,
  times: Times,
  reportsDrain: boolean,
  otherShards?: number,
): Promise<void> {
  const conditions = await connect(testbed, SATURATED)
  const about: ScenarioDescription = {
    ...aboutSends(testbed),
    ...(otherShards && { id: `send-${otherShards}-shards`, title: `send, shards: ${otherShards}` }),
    kind: 'saturated',
    conditions,
  }
  const send = (title: string) => sendBacklog(testbed, title, times.durationMs)
  await inRounds(testbed, about, times, send, async () => {
    const round = await drainBacklog(testbed, DRAIN.title)
    if (reportsDrain) testbed.findings.add(DRAIN, round)
  })
}

/** Each read of the broker has only one request, so its fixed cost is not shared. */
async function producerSends(testbed: Testbed, times: Times, threads?: number): Promise<void> {
  const { id, title, isSynced } = aboutSends(testbed)
  const fitting = Math.ceil(IN_FLIGHT_BYTES_MAX / testbed.traffic.plan.mix.bodyBytes)
  const accepted = Math.ceil(CONNECTIONS_SHARE * openFilesMax('connections'))
  const count = Math.min(PRODUCER_COUNT, fitting, accepted)
  const about: ScenarioDescription = {
    id: `${id}-producers`,
    title: `${title}, many producers`,
    ...(threads !== undefined && {
      id: `send-${threads}-threads`,
      title: `many producers, network threads: ${threads}`,
    }),
    kind: 'saturated',
    isSynced,
    conditions: await connect(testbed, { count, inFlight: 1 }),
  }
  const durationMs = PRODUCERS_SHARE * times.durationMs
  await inRounds(testbed, about, times, (round) => sendBacklog(testbed, round, durationMs))
  await testbed.traffic.setConsumers('running')
  await testbed.traffic.verify()
}

async function serialSends(testbed: Testbed, times: Times): Promise<void> {
  const { recorder, traffic, probes } = testbed
  const { id, title: sends, isSynced } = aboutSends(testbed)
  const title = `${sends}, 1 in flight`
  const conditions = await connect(testbed, SERIAL)
  const about = { id: `${id}-serial`, title, kind: 'serial', isSynced, conditions } as const
  await traffic.setConsumers('paused')
  await inRounds(testbed, about, times, (roundTitle) =>
    recorder.record(roundTitle, 'sends', probes, async () => {
      return { rejectedCount: await traffic.send(undefined, SERIAL_SHARE * times.durationMs) }
    }),
  )
  await traffic.setConsumers('running')
  await traffic.verify()
}

async function endToEnd(testbed: Testbed, ratePerSecond: number, times: Times): Promise<void> {
  const title = `end to end at ${formatValue('rate', ratePerSecond)} msg/s`
  const conditions = await connect(testbed, PACED)
  const { isSynced } = aboutSends(testbed)
  const about = { id: 'end-to-end', title, kind: 'paced', isSynced, conditions } as const
  await inRounds(testbed, about, times, (roundTitle) =>
    sendAndConsume(testbed, roundTitle, times.durationMs, ratePerSecond),
  )
}

function aboutSends({
  cluster: { flush },
}: Testbed): Pick<ScenarioDescription, 'id' | 'title' | 'isSynced'> {
  const isSynced = flush === 'sync'
  const title = flush === undefined ? 'send' : `send, ${flush} flush`
  return { id: isSynced ? 'send-sync' : 'send', title, isSynced }
}
