/** A group catches up from the disk, on a topic whose messages lie among those of another. */
import { KIB } from '../../../../engine/base/units.ts'
import { BrokerProcess } from '../../load/broker-process.ts'
import { diskReadsOf } from '../../load/disk-account.ts'
import { LatencyLog } from '../../load/latency-log.ts'
import { realisticMix } from '../../load/mix/message-mix.ts'
import { SendLoad } from '../../load/send-load.ts'
import { TopicNames } from '../../load/topic-names.ts'
import { dropFromCache } from '../host/page-cache.ts'
import type { ScenarioDescription } from '../results.ts'
import { sumOf } from '../statistics.ts'
import { drainBacklog, inRounds, type Times } from './loads.ts'
import { estimateLogBytes, type Run, type Testbed, withTestbed } from './testbed.ts'

const MIX = realisticMix(KIB)
const OTHER_MIX = { ...realisticMix(64 * KIB), name: 'minimal' } as const
const OTHER_TOPIC = new TopicNames('AgenaBench-others')
const QUEUE_COUNT = 4
/** Of each topic. */
const FILL_PER_SECOND = 2000
/** Hashing would bring the segments back into memory. A real backlog was hashed long before. */
const SETTINGS = ['blockHashBytesPerSecond=0']
const CATCH_UP: ScenarioDescription = {
  id: 'drain-disk',
  title: 'catch up from the disk',
  kind: 'saturated',
  isSynced: false,
  conditions: `1 KiB, about 2 % of the log, ${QUEUE_COUNT} queues, pulls of 32`,
}

export async function measureCatchUp(run: Run, times: Times): Promise<void> {
  const fillMs = times.warmupMs + times.rounds * times.durationMs
  const logBytes = estimateLogBytes(MIX.bodyBytes + OTHER_MIX.bodyBytes, fillMs, FILL_PER_SECOND)
  const consumers = { subscriptionCount: 1, consumerCount: QUEUE_COUNT }
  const shape = { mix: MIX, topics: 1, queueCount: QUEUE_COUNT, ...consumers, logBytes }
  await withTestbed(run, { ...shape, settings: SETTINGS }, async (testbed) => {
    const { cluster, traffic, probes, directory } = testbed
    const targets = await cluster.ensureTopics(OTHER_TOPIC, 1)
    await using others = new SendLoad(targets, { mix: OTHER_MIX, topics: OTHER_TOPIC })
    // With equal connections, the two loads also alternate when the disk holds them up.
    await others.connect(await traffic.connect({ count: targets.length, inFlight: 1 }), 1)
    const readBytes = () =>
      sumOf(probes.brokerPids.map((pid) => new BrokerProcess(pid).readBytes()))
    if (times.warmupMs > 0) {
      await fill(testbed, others, times.warmupMs)
      await drainBacklog(testbed, 'warm-up')
    }
    let isFromMemory = false
    await inRounds(testbed, CATCH_UP, times, async (title) => {
      await fill(testbed, others, times.durationMs)
      const before = { bytes: readBytes(), requests: diskReadsOf(directory).requests }
      const { measurement, latencies } = await drainBacklog(testbed, title)
      const count = Math.max(1, measurement.messageCount)
      const diskReads = {
        bytesPerMessage: (readBytes() - before.bytes) / count,
        requestsPerMessage: (diskReadsOf(directory).requests - before.requests) / count,
      }
      isFromMemory ||= diskReads.bytesPerMessage < MIX.bodyBytes
      return { measurement: { ...measurement, diskReads }, latencies }
    })
    if (isFromMemory)
      run.warn('The catch-up was served from memory, so it says nothing of the disk.')
  })
}

async function fill(testbed: Testbed, others: SendLoad, durationMs: number): Promise<void> {
  const { cluster, traffic, directory } = testbed
  const limits = { durationMs, messageCountMax: Number.POSITIVE_INFINITY }
  const pace = { ratePerSecond: FILL_PER_SECOND, waiting: 'tick' } as const
  await traffic.setConsumers('paused')
  await Promise.all([
    traffic.send(FILL_PER_SECOND, durationMs),
    others.run({ ...limits, ...pace, latencies: new LatencyLog() }),
  ])
  await cluster.caughtUp()
  dropFromCache(directory)
}
