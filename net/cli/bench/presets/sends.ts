import { performance, systemClock } from '../../../../engine/base/real-timers.ts'
import type { EndToEndBenchOptions, SendBenchOptions } from '../../load/bench-options.ts'
import type { BenchReport } from '../../load/bench-report.ts'
import { waitUntilCaughtUp, whileFalling } from '../../load/catch-up.ts'
import { DiskAccount } from '../../load/disk-account.ts'
import { LoadError } from '../../load/errors.ts'
import { Follower } from '../../load/follower.ts'
import { LatencyLog } from '../../load/latency-log.ts'
import { askEach, queueEnds } from '../../load/load-target.ts'
import { toMachineMs } from '../../load/machine-clock.ts'
import {
  assertFits,
  assertStampable,
  mixReport,
  mixShapeOf,
  topicsOf,
} from '../../load/mix/mix-options.ts'
import { SendLoad } from '../../load/send-load.ts'
import { sumOf } from '../statistics.ts'
import { type Brokers, openBrokers, Session } from './session.ts'

/** Longest wait for the next message after the last ack. RocketMQ may wake a pull 5 s late. */
const ARRIVAL_MS_MAX = 7000

/** `agena bench send`: rate, latency and CPU time of sends. */
export async function runSend(options: SendBenchOptions): Promise<BenchReport> {
  const { rate: ratePerSecond, stamp = false } = options
  const waiting = stamp ? 'nap' : 'spin'
  const session = new Session(options, options.pid)
  await using brokers = await openBrokers(options)
  await using load = await openSends(options, brokers)
  const { cluster, targets } = brokers
  return await session.measure(async (goal) => {
    const logStart = (await cluster.logEnd()) ?? Number.NaN
    const disk = new DiskAccount(options.data)
    const measuredFromMs = stamp ? toMachineMs(performance.now()) : undefined
    const sent = await session.run(load, { ...goal, ratePerSecond, waiting })
    await waitUntilCaughtUp(targets)
    const logBytes = ((await cluster.logEnd()) ?? Number.NaN) - logStart
    return {
      benchmark: 'send',
      ...sendConditions(options, brokers, load),
      ...session.report(sent),
      secondP99: ratePerSecond === undefined ? undefined : session.latencies.secondP99(),
      disk: disk.figures(),
      measuredFromMs,
      logBytes: Number.isNaN(logBytes) ? undefined : logBytes,
    }
  })
}

/** `agena bench e2e`: latency from a send until a waiting consumer has the message. */
export async function runEndToEnd(options: EndToEndBenchOptions): Promise<BenchReport> {
  const session = new Session(options, options.pid)
  const arrivals = new LatencyLog(options.hlog !== undefined)
  await using brokers = await openBrokers(options)
  await using load = await openSends({ ...options, stamp: true }, brokers)
  using follower = new Follower(arrivals)
  const { group, groups: groupCount = 1, pull: messageCountMax } = options
  const ratePerSecond = options.rate === 0 ? undefined : options.rate
  const ends = await askEach([...session.topics], (topic) => {
    return Promise.all(brokers.targets.map((target) => queueEnds(target, [topic])))
  })
  // One connection for each group, topic and broker.
  const shapes = Array.from({ length: groupCount }, (_, index) => {
    const consumerGroup = index === 0 ? group : `${group}-${index}`
    return ends.flat().map((queues) => ({ queues, consumerGroup, messageCountMax }))
  })
  await follower.follow(shapes.flat())
  return await session.measure(async (goal) => {
    const disk = new DiskAccount(options.data)
    const countBefore = follower.tally.count
    follower.sinceMsMin = performance.now()
    arrivals.start(systemClock())
    const sent = await session.run(load, { ...goal, ratePerSecond }, arrivals)
    const dueCount = countBefore + groupCount * sent.messageCount
    const lostCount = await whileFalling(() => dueCount - follower.tally.count, ARRIVAL_MS_MAX)
    if (lostCount > 0 && goal.name === 'measure') {
      throw new LoadError('LOAD_STALLED', `${lostCount} acknowledged messages did not arrive`)
    }
    arrivals.endInterval(systemClock())
    return {
      benchmark: 'e2e',
      ...sendConditions(options, brokers, load),
      ...session.report(sent, arrivals),
      scheduledRatePerSecond: ratePerSecond,
      groupCount,
      endToEnd: arrivals.summary(),
      secondP99: arrivals.secondP99(),
      disk: disk.figures(),
    }
  })
}

/** Builds the frames, and connects. @throws {LoadError} `LOAD_PAYLOAD_INVALID` */
export async function openSends(
  options: SendBenchOptions,
  { targets }: Brokers,
  nextDueMs?: () => number,
): Promise<SendLoad> {
  const { transactional: isTransactional, delay: delayMs, stamp: isBodyStamped } = options
  const mix = mixShapeOf(options)
  assertFits(mix, targets)
  if (isBodyStamped === true) assertStampable(mix)
  const kind = { isTransactional, delayMs, nextDueMs, isBodyStamped, isAnyQueue: options.anyQueue }
  const load = new SendLoad(targets, { mix, topics: topicsOf(options), ...kind })
  await load.connect(options.connections, options.inFlight)
  return load
}

/** The part of a report that says what was sent, and where. */
export function sendConditions(
  options: SendBenchOptions,
  { conditions }: Brokers,
  { pools }: SendLoad,
) {
  return {
    isTransactional: options.transactional === true ? (true as const) : undefined,
    ...mixReport(options, pools[0]!.shape.mix),
    meanRequestBytes: sumOf(pools.map((pool) => pool.meanRequestBytes)) / pools.length,
    scheduledRatePerSecond: options.rate,
    ...conditions,
  }
}
