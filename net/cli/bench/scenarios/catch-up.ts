/** A group catches up from the disk, on a topic whose messages lie among those of another. */
import { sleep } from '../../../../engine/base/real-timers.ts'
import { KIB } from '../../../../engine/base/units.ts'
import { CACHED_MS } from '../../../../engine/read/resident-blocks.ts'
import { BrokerProcess } from '../../load/broker-process.ts'
import { diskReadsOf } from '../../load/disk-account.ts'
import { LatencyLog, mergeLatencies } from '../../load/latency-log.ts'
import { realisticMix } from '../../load/mix/message-mix.ts'
import { SendLoad } from '../../load/send-load.ts'
import { TopicNames } from '../../load/topic-names.ts'
import { signalIfRunning } from '../child-process.ts'
import { DROP_SIGNAL, dropFromCache } from '../host/page-cache.ts'
import type { Measurement, ScenarioDescription } from '../results.ts'
import { sumOf } from '../statistics.ts'
import { inRounds, type Times } from './loads.ts'
import { joinPasses } from './passes.ts'
import { estimateLogBytes, type Run, type Testbed, withTestbed } from './testbed.ts'

const MIX = realisticMix(KIB)
const OTHER_MIX = { ...realisticMix(64 * KIB), name: 'minimal' } as const
const OTHER_TOPIC = new TopicNames('AgenaBench-others')
const QUEUE_COUNT = 4
/** Of each topic. */
const FILL_PER_SECOND = 2000
/** Multiples of the duration: the time to send the backlog, and the least time to read it. */
const FILL_SHARE = 2
const ROUND_SHARE = 0.25
/** Bounds the pauses of a round on the fastest disks. */
const PASSES_MAX = 6
/** For so long, a broker relies on what it has found in memory. */
const FORGETTING_MS = 4 * CACHED_MS
/** Hashing would bring the segments back into memory. A real backlog was hashed long before. */
const SETTINGS = ['blockHashBytesPerSecond=0']
/** For the report of a run that has no other messages. */
export const CATCH_UP_LOAD = {
  messages: 'bodies of 1 KiB, about 2 % of the log',
  topics: `1 × ${QUEUE_COUNT} queues on each broker`,
}
const CATCH_UP: ScenarioDescription = {
  id: 'drain-disk',
  title: 'catch up from the disk',
  kind: 'saturated',
  isSynced: false,
  conditions: `1 KiB, about 2 % of the log, ${QUEUE_COUNT} queues, pulls of 32`,
}

export async function measureCatchUp(run: Run, times: Times): Promise<void> {
  const fillMs = Math.max(FILL_SHARE, 1 + times.rounds) * times.durationMs
  const logBytes = estimateLogBytes(MIX.bodyBytes + OTHER_MIX.bodyBytes, fillMs, FILL_PER_SECOND)
  const consumers = { subscriptionCount: 1, consumerCount: QUEUE_COUNT }
  const shape = { mix: MIX, topics: 1, queueCount: QUEUE_COUNT, ...consumers, logBytes }
  await withTestbed(run, { ...shape, settings: SETTINGS }, async (testbed) => {
    const { cluster, traffic } = testbed
    // A portable broker keeps copies of what it has read, so each of its rounds is one new backlog.
    const isPortable = cluster.brokers.some((one) => one.settings.get('fileAccess') === 'portable')
    const passCountMax = isPortable ? 1 : PASSES_MAX
    const pass = async (title: string): Promise<Measurement> => {
      if (!isPortable) return readBacklog(testbed, title, () => traffic.replay())
      await fill(testbed, times.durationMs)
      return readBacklog(testbed, title, () => traffic.setConsumers('running'))
    }
    if (!isPortable) await fill(testbed, FILL_SHARE * times.durationMs)
    if (times.warmupMs > 0) await pass('warm-up')
    let isFromMemory = false
    await inRounds(testbed, CATCH_UP, times, async (title) => {
      const passes: Measurement[] = []
      let round: Measurement
      do {
        passes.push(await pass(`${title}, pass ${passes.length + 1}`))
        round = joinPasses(passes)
      } while (round.elapsedMs < ROUND_SHARE * times.durationMs && passes.length < passCountMax)
      isFromMemory ||= passes.some(({ diskReads }) => diskReads!.bytesPerMessage < MIX.bodyBytes)
      return { measurement: round, latencies: mergeLatencies([]) }
    })
    if (isFromMemory)
      run.warn('The catch-up was served from memory, so it says nothing of the disk.')
  })
}

async function fill({ cluster, traffic }: Testbed, durationMs: number): Promise<void> {
  const targets = await cluster.ensureTopics(OTHER_TOPIC, 1)
  await using others = new SendLoad(targets, { mix: OTHER_MIX, topics: OTHER_TOPIC })
  // With equal connections, the two loads also alternate when the disk holds them up.
  await others.connect(await traffic.connect({ count: targets.length, inFlight: 1 }), 1)
  const limits = { durationMs, messageCountMax: Number.POSITIVE_INFINITY }
  const pace = { ratePerSecond: FILL_PER_SECOND, waiting: 'tick' } as const
  await traffic.setConsumers('paused')
  await Promise.all([
    traffic.send(FILL_PER_SECOND, durationMs),
    others.run({ ...limits, ...pace, latencies: new LatencyLog() }),
  ])
  await cluster.caughtUp()
}

/** One pass over the whole backlog, from the disk. */
async function readBacklog(
  testbed: Testbed,
  title: string,
  startConsumers: () => Promise<void>,
): Promise<Measurement> {
  const { recorder, traffic, probes, directory } = testbed
  await evictLogs(testbed)
  const readBytes = () => sumOf(probes.brokerPids.map((pid) => new BrokerProcess(pid).readBytes()))
  const before = { bytes: readBytes(), requests: diskReadsOf(directory).requests }
  const { measurement } = await recorder.record(title, 'backlog', probes, async () => {
    await startConsumers()
    await traffic.verify()
    return {}
  })
  const count = Math.max(1, measurement.messageCount)
  const diskReads = {
    bytesPerMessage: (readBytes() - before.bytes) / count,
    requestsPerMessage: (diskReadsOf(directory).requests - before.requests) / count,
  }
  return { ...measurement, diskReads }
}

/** If a broker handles the signal too late, its pages stay, and the run warns of that. */
async function evictLogs({ probes, directory }: Testbed): Promise<void> {
  for (const pid of probes.brokerPids) signalIfRunning(pid, DROP_SIGNAL)
  await sleep(FORGETTING_MS)
  dropFromCache(directory)
}
