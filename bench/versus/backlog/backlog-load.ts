/** Measures consumers that catch up. A round repeats the catch-up until its time is used. */
import { setTimeout as sleep } from 'node:timers/promises'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { WINDOW_IDLE_MS } from '../../../engine/read/read-windows.ts'
import { CACHED_MS } from '../../../engine/read/resident-blocks.ts'
import { sumOf } from '../../../net/cli/bench/statistics.ts'
import { BrokerControl } from '../../../net/cli/load/broker-control.ts'
import { BrokerProcess } from '../../../net/cli/load/broker-process.ts'
import { pullFrames } from '../../../net/cli/load/consumer-frames.ts'
import { diskReadsOf } from '../../../net/cli/load/disk-account.ts'
import { LoadConnection } from '../../../net/cli/load/load-connection.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { createGroup, receiveCalls } from '../grpc/grpc-calls.ts'
import { GrpcConnection } from '../grpc/grpc-connection.ts'
import { runLoad } from '../loads/bench-command.ts'
import type { Sample } from '../metrics.ts'
import type { VersusOptions } from '../options.ts'
import type { BacklogLayout, Contender, WorkOf } from '../row.ts'
import { touchFreeMemory } from '../sides/page-supply.ts'
import { brokerName, type Side } from '../sides/side.ts'
import { warmUpMsOf } from '../sides/start-side.ts'
import {
  bareReader,
  evictLog,
  QUEUE_COUNT,
  queuesOf,
  topicsOf,
  writeBacklog,
} from './cold-store.ts'
import { countersOf, hostIdleMs, threadsUsOf, waitsBetween } from './host-counters.ts'

const PULL_COUNT = 32
const CONNECTIONS_MAX = 16
const LIVE_FLAGS = ['--size=1KiB', '--rate=1000', '--topic=Live']
/** The time to store and evict timers before they are due. */
const DUE_IN_MS = 12_000
const POLL_MS = 10
/** Twice the log of a dense backlog. */
const TOUCHED_BYTES = 640 * MIB

/** One catch-up. @returns the number of its messages */
type Pass = () => number | Promise<number>

interface Pulls {
  /** Each group reads its own part of every queue. @default 1 */
  readonly groupCount?: number | undefined
  /** @default as fast as possible */
  readonly ratePerSecond?: number
  readonly isOver?: () => boolean
}

const written = new WeakMap<Side, readonly BacklogLayout[]>()

export async function measureBacklog(
  work: WorkOf<'backlog'>,
  contender: Contender,
  side: Side,
  options: VersusOptions,
): Promise<Sample> {
  const { layout, use, catchUpRate } = work
  if (use === 'timers') return measureTimers(side, layout)
  const drain = () => (use === 'grpc' ? receiveAll(side, layout) : pullAll(side, layout, work))
  if (written.get(side)?.includes(layout) !== true) {
    written.set(side, [...(written.get(side) ?? []), layout])
    await writeBacklog(side, layout)
    const warmUpMs = warmUpMsOf(side.name, options.javaWarmupMs) * (use === 'grpc' ? 1 : 0.25)
    await measurePasses(side, drain, warmUpMs, 'memory')
    await measurePasses(side, drain, options.durationMs, 'disk')
  }
  const pullTenth = () => pullAll(side, { ...layout, messageCount: layout.messageCount / 10 }, {})
  const { durationMs } = options
  if (contender === 'Agena, in memory' || use === 'pulls from memory') {
    await drain()
    await sleep(WINDOW_IDLE_MS)
    return measurePasses(side, drain, durationMs / 2, 'memory')
  }
  switch (contender) {
    case 'Agena, a tenth':
      return measurePasses(side, pullTenth, durationMs, 'disk')
    case 'Agena, no catch-up':
      return measureLive(side, work, options)
    case 'bare reads': {
      const sample = await measurePasses(side, bareReader(side, layout), durationMs, 'disk')
      return { ...sample, cpuUs: undefined, rssAnonBytes: undefined }
    }
    default: {
      const from = work.isMemoryTouched === true ? 'disk, into touched memory' : 'disk'
      if (use !== 'live') return measurePasses(side, drain, durationMs, from)
      if (catchUpRate !== undefined) return measureBeside(side, work, catchUpRate, options)
      const top = await measurePasses(side, pullTenth, durationMs / 2, 'disk')
      return measureBeside(side, work, top.ratePerSecond! / 2, options)
    }
  }
}

async function measureLive(
  side: Side,
  { liveWords = [] }: WorkOf<'backlog'>,
  options: VersusOptions,
): Promise<Sample> {
  const counters = () => countersOf(side.brokerPid, side.dataDirectory)
  const start = counters()
  const { p50Us, p99Us, p999Us } = await runLoad(side, [...liveWords, ...LIVE_FLAGS], options)
  return { p50Us, p99Us, p999Us, ...waitsBetween(start, counters()) }
}

/** The latency of live messages, while the backlog is read at a fixed rate. */
async function measureBeside(
  side: Side,
  work: WorkOf<'backlog'>,
  ratePerSecond: number,
  options: VersusOptions,
): Promise<Sample> {
  await evict(side)
  let isOver = false
  const live = measureLive(side, work, options).finally(() => (isOver = true))
  const startMs = performance.now()
  const catchUp = async (): Promise<number> => {
    const count = await pullAll(side, work.layout, { ratePerSecond, isOver: () => isOver })
    const elapsedMs = performance.now() - startMs
    if (elapsedMs < options.warmupMs + options.durationMs) {
      throw new Error('the catch-up has ended before the live load: lower --duration')
    }
    return (count * 1000) / elapsedMs
  }
  const [sample, rate] = await Promise.all([live, catchUp()])
  return { ...sample, ratePerSecond: rate }
}

/** From the first delivery to the last, since RocketMQ's timer has a precision of a second. */
async function measureTimers(side: Side, layout: BacklogLayout): Promise<Sample> {
  await using client = new RemotingClient()
  const control = new BrokerControl(client, side.broker)
  const deliveredCount = async (): Promise<number> => {
    const ends = queuesOf(layout).map(({ topic, queueId }) => control.maxOffset(topic, queueId))
    return sumOf(await Promise.all(ends))
  }
  const dueMs = Date.now() + DUE_IN_MS
  const before = await deliveredCount()
  await writeBacklog(side, layout, dueMs)
  await evict(side)
  if (Date.now() > dueMs - 1000) throw new Error('the timers were due before they left memory')
  let first = before
  for (; first === before; first = await deliveredCount()) await sleep(POLL_MS)
  const end = before + layout.messageCount
  const rest = async (): Promise<number> => {
    while ((await deliveredCount()) < end) await sleep(POLL_MS)
    return end - first
  }
  return await measurePasses(side, rest, 0, 'as it is')
}

async function measurePasses(
  side: Side,
  pass: Pass,
  durationMs: number,
  from: 'disk' | 'disk, into touched memory' | 'memory' | 'as it is',
): Promise<Sample> {
  const endMs = performance.now() + durationMs
  const sums = { ms: 0, idleMs: 0, cpuUs: 0, loopUs: 0, requests: 0, bytes: 0 }
  let count = 0
  do {
    if (from.startsWith('disk')) await evict(side)
    if (from === 'disk, into touched memory') touchFreeMemory(TOUCHED_BYTES)
    const [threads, reads] = [threadsUsOf(side.brokerPid), diskReadsOf(side.dataDirectory)]
    const [idleMs, startMs] = [hostIdleMs(), performance.now()]
    count += await pass()
    sums.ms += performance.now() - startMs
    sums.idleMs += hostIdleMs() - idleMs
    for (const [id, us] of threadsUsOf(side.brokerPid)) {
      sums.cpuUs += us - (threads.get(id) ?? 0)
      if (id === side.brokerPid) sums.loopUs += us - threads.get(id)!
    }
    const after = diskReadsOf(side.dataDirectory)
    sums.requests += after.requests - reads.requests
    sums.bytes += after.bytes - reads.bytes
  } while (performance.now() < endMs)
  if (from !== 'memory' && sums.bytes < count * KIB) throw new Error('the log was in memory')
  return {
    ratePerSecond: (count * 1000) / sums.ms,
    cpuUs: sums.cpuUs / count,
    loopCpuUs: sums.loopUs / count,
    idleCores: sums.idleMs / sums.ms,
    readsPerMessage: sums.requests / count,
    readKibPerMessage: sums.bytes / KIB / count,
    rssAnonBytes: new BrokerProcess(side.brokerPid).rssAnonBytes(),
  }
}

/** Agena relies for a moment on what it has found in memory. */
async function evict(side: Side): Promise<void> {
  const forgotten = sleep(4 * CACHED_MS)
  evictLog(side)
  await forgotten
}

/** Keeps one pull in flight for each queue and group, as push consumers do. */
async function pullAll(side: Side, layout: BacklogLayout, pulls: Pulls): Promise<number> {
  const { groupCount = 1, ratePerSecond = Number.POSITIVE_INFINITY, isOver = () => false } = pulls
  const queues = queuesOf(layout)
  const readerCount = queues.length * groupCount
  const partCount = layout.messageCount / readerCount
  const failed = Promise.withResolvers<never>()
  const length = Math.min(readerCount, CONNECTIONS_MAX)
  const plans = Array.from({ length }, () => [side.broker, readerCount] as const)
  const connections = await LoadConnection.open<PromiseWithResolvers<number>>(plans, {
    readsBodies: false,
    onResponse(next, { header }, frame) {
      if (header.code === ResponseCode.SUCCESS) next.resolve(header.nextBeginOffset(frame))
      else next.reject(new Error(`a pull has failed: ${header.remark}`))
    },
    onFailure: failed.reject,
  })
  const startMs = performance.now()
  let requestedCount = 0
  const read = async (_: unknown, index: number): Promise<number> => {
    const { topic, queueId } = queues[index % queues.length]!
    const [connection, group] = [connections[index % length]!, Math.floor(index / queues.length)]
    const reading = { consumerGroup: `backlog_${group}`, messageCountMax: PULL_COUNT }
    const frames = pullFrames(reading, { brokerName, topic }, queueId)
    let offset = group * partCount
    while (offset < (group + 1) * partCount && !isOver()) {
      const earlyMs = startMs + (requestedCount * 1000) / ratePerSecond - performance.now()
      requestedCount += PULL_COUNT
      if (earlyMs > 0) await sleep(earlyMs)
      const next = Promise.withResolvers<number>()
      frames.write(connection.output, connection.expect(next, 0), offset)
      connection.flush()
      offset = await next.promise
    }
    return offset - group * partCount
  }
  try {
    const counts = Promise.all(Array.from({ length: readerCount }, read))
    return sumOf(await Promise.race([counts, failed.promise]))
  } finally {
    for (const connection of connections) connection.close()
  }
}

/** A new group has one receive in flight for each queue. It stops before one would wait. */
async function receiveAll(side: Side, layout: BacklogLayout): Promise<number> {
  const group = await createGroup(side.broker)
  const calls = receiveCalls(topicsOf(layout), { group, brokerName, batch: PULL_COUNT })
  let count = 0
  const receive = async (): Promise<void> => {
    const connection = await GrpcConnection.open(side.grpcEndpoint!, false, calls.settings)
    while (count < 0.9 * layout.messageCount) {
      const receivedCount = await calls.next(connection)
      count += receivedCount
    }
    connection.close()
  }
  await Promise.all(Array.from({ length: QUEUE_COUNT }, receive))
  return count
}
