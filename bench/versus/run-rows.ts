/** Runs the rows of the comparison. A shared server runs from its first row to its last. */
import { assert } from '../../engine/base/assert.ts'
import { openFilesMax } from '../../engine/base/host.ts'
import { BrokerProcess } from '../../net/cli/load/broker-process.ts'
import { measureBacklog } from './backlog/backlog-load.ts'
import { measureAppend } from './loads/append-load.ts'
import { fillTopics, type LoadTimes, runBoth, runLoad } from './loads/bench-command.ts'
import { runPeer } from './loads/child-report.ts'
import { measureClient } from './loads/client-load.ts'
import type { IdleRequest } from './loads/idle-peer.ts'
import { measureInFlight } from './loads/in-flight-load.ts'
import type { PushRequest } from './loads/push-peer.ts'
import type { RouteRequest } from './loads/route-peer.ts'
import type { StormRequest } from './loads/storm-peer.ts'
import { measureSweep } from './loads/sweep-load.ts'
import type { Sample } from './metrics.ts'
import type { VersusOptions } from './options.ts'
import type { RowOutcome } from './outcome.ts'
import {
  type Contender,
  flushOf,
  type Row,
  sendWords,
  USUAL_SEND,
  type Work,
  type WorkOf,
} from './row.ts'
import { runRounds } from './run-rounds.ts'
import { useFreeMemory } from './sides/page-supply.ts'
import { isJava, NotInstalledError } from './sides/server.ts'
import {
  keyOf,
  measureGrpc,
  measureStreams,
  type ServerPlan,
  ServerSet,
} from './sides/server-set.ts'
import type { Side, SideName } from './sides/side.ts'
import { warmUp, warmUpMsOf, withNewSide } from './sides/start-side.ts'
import { threadsMsOf, warmUpUntilSteady } from './steady-warm-up.ts'

/** These rows start processes of their own. */
const UNSHARED_KINDS = new Set(['append', 'start', 'in flight'])
/** At a fixed rate, the load generator's own compiler would add to the latency before that. */
const PACED_WARM_UP_SHARE = 0.15

/** The fills that each broker has had. */
const filled = new WeakMap<Side, readonly Row['fill'][]>()

/** Measures the rows one after the other. */
export async function* runRows(
  rows: readonly Row[],
  options: VersusOptions,
): AsyncGenerator<RowOutcome> {
  const servers = new ServerSet(options)
  try {
    for (const [index, row] of rows.entries()) {
      await servers.start(plansOf(row))
      const outcome = await runRow(row, servers, options)
      yield outcome
      // A server that failed is replaced, so that the next row can measure it.
      const failed = outcome.contenders.filter(({ failure }) => failure !== undefined)
      const failedKeys = new Set(failed.map(({ name }) => keyOf(planOf(row, name))))
      const later = rows.slice(index + 1).flatMap(plansOf)
      await servers.keepOnly(later.filter((plan) => !failedKeys.has(keyOf(plan))))
    }
  } finally {
    await servers.keepOnly([])
  }
}

/** The server of a contender. Controls with another load run on the broker that they control. */
export function planOf(
  { level, protection, copies, hasMetrics, sendDisk, store, work, builds }: Row,
  contender: Contender,
): ServerPlan {
  if (contender === 'Redis') return { name: contender, isSynced: level === 'sync' }
  if (contender === 'Kafka') return { name: contender }
  if (contender === 'minimal server') return { name: contender, isLogging: work.kind === 'send' }
  const plain = { name: 'Agena', flush: flushOf({ level }), store } as const
  if (contender === 'Agena, plain send' || work.kind === 'client') return plain
  const build = builds?.get(contender)
  return {
    ...plain,
    ...(build !== undefined && { build }),
    ...(contender === 'RocketMQ' && { name: contender }),
    ...(contender === 'RocketMQ, async flush' && { name: 'RocketMQ', flush: 'async' }),
    ...(contender === 'Agena, index off' && { isIndexed: false }),
    ...(contender === 'Agena, no threads' && { networkThreads: 0 }),
    ...(contender === 'Agena, 2 threads' && { networkThreads: 2 }),
    ...(contender === 'Agena, auto' && { networkThreads: 'auto' }),
    ...(work.kind === 'grpc' && { hasGrpc: true }),
    ...(work.kind === 'backlog' && { backlogDisk: work.disk, hasGrpc: work.use === 'grpc' }),
    ...(protection && { protection }),
    ...(copies && { copies }),
    ...(sendDisk && { sendDisk }),
    ...(hasMetrics === true && { hasMetrics }),
  }
}

/** The arguments of `agena bench` for a contender in a row of sends. */
export function loadOf({ shape, words }: WorkOf<'send'>, contender: Contender): readonly string[] {
  const mix = contender === 'Agena, fixed mix' ? ['--mix=fixed'] : []
  return [...sendWords(shape), ...mix, ...(contender === 'Agena, plain send' ? [] : words)]
}

function plansOf(row: Row): readonly ServerPlan[] {
  return UNSHARED_KINDS.has(row.work.kind) ? [] : row.contenders.map((name) => planOf(row, name))
}

function runRow(row: Row, servers: ServerSet, options: VersusOptions): Promise<RowOutcome> {
  const { work } = row
  if (work.kind === 'append') useFreeMemory(options.directory)
  const { roundsFactor = 1, roundsMax = Number.POSITIVE_INFINITY } = row
  const rounds = Math.min(options.rounds * roundsFactor, roundsMax)
  return runRounds(row, { ...options, rounds }, (contender, earlier) => {
    const name = contender as SideName
    switch (work.kind) {
      case 'append':
        return measureAppend(name, row, work, options)
      case 'start':
        return withNewSide(
          name,
          options,
          async ({ readyMs, brokerPid }) => {
            return { readyMs, rssAnonBytes: new BrokerProcess(brokerPid).rssAnonBytes() }
          },
          row.fill,
        )
      case 'in flight':
        // A second round would reuse the memory of the first.
        return withNewSide(name, options, async (side) => {
          await warmUp(side, options)
          await fillTopics(side, row.fill!)
          return measureInFlight(side, work.messageCount)
        })
      default:
        return servers.withServer(planOf(row, contender), (side) => {
          return measureShared(row, contender, earlier, side, options)
        })
    }
  })
}

async function measureShared(
  row: Row,
  contender: Contender,
  earlier: readonly Sample[],
  side: Side,
  options: VersusOptions,
): Promise<Sample> {
  const { work, fill } = row
  const fills = filled.get(side) ?? []
  if (fill !== undefined && !fills.includes(fill)) {
    filled.set(side, [...fills, fill])
    await fillTopics(side, fill)
  }
  if (work.kind === 'client') return measureClient(contender, work, side, options)
  if (work.kind === 'backlog') return measureBacklog(work, contender, side, options)
  if (work.kind === 'sweep') return measureSweep(side, work, earlier.at(-1), options)
  const isPaced = work.kind === 'send' && work.shape.rate !== undefined
  const warmupMs = Math.max(
    options.warmupMs,
    isPaced ? PACED_WARM_UP_SHARE * options.javaWarmupMs : 0,
  )
  const isLong = row.level === 'sustained' || (work.kind === 'idle' && work.clientCount > 0)
  const durationMs = isLong
    ? 2 * options.holdMs
    : Math.max(options.durationMs, row.durationMsMin ?? 0)
  const isCold = earlier.length === 0 && row.warmUpShare > 0
  const firstMs = isCold
    ? Math.ceil(row.warmUpShare * warmUpMsOf(side.name, options.javaWarmupMs))
    : 0
  const run = (ms = warmupMs) => runWork(work, contender, side, { durationMs, warmupMs: ms })
  // Without a steady state to wait for, the load's own warm-up saves a process and its tail.
  if (!isJava(side.name) && work.kind === 'send') return run(Math.max(warmupMs, firstMs))
  const warmed = isCold ? await warmUpRow(work, contender, side, firstMs, options) : {}
  if (!isJava(side.name)) return run()
  const read = () => [threadsMsOf(side.brokerPid, 'collectors'), threadsMsOf(side.brokerPid, 'all')]
  const [before, sample, after] = [read(), await run(), read()]
  const collectingPercent = (100 * (after[0]! - before[0]!)) / (after[1]! - before[1]!)
  return { ...sample, ...warmed, collectingPercent }
}

async function warmUpRow(
  work: Work,
  contender: Contender,
  side: Side,
  firstMs: number,
  { durationMs }: VersusOptions,
): Promise<Sample> {
  // The load generator warms a server up faster than Apache's clients do.
  const load = work.kind === 'grpc' ? { ...work, client: undefined } : work
  const run = (ms: number) => runWork(load, contender, side, { durationMs: ms, warmupMs: 0 })
  if (!isJava(side.name)) return run(firstMs).then(() => ({}))
  const times = { firstMs, windowMs: Math.max(durationMs, Math.ceil(firstMs / 5)) }
  return warmUpUntilSteady(run, () => threadsMsOf(side.brokerPid, 'compilers'), times)
}

async function runWork(
  work: Work,
  contender: Contender,
  side: Side,
  times: LoadTimes,
): Promise<Sample> {
  const { broker, brokerPid, dataDirectory, grpcEndpoint, nameServer, nameServerPid } = side
  const place = { broker, brokerPid, dataDirectory }
  if (work.kind === 'bench') {
    const load = runLoad(side, work.words, times)
    return work.beside === undefined ? load : runBoth(load, runLoad(side, work.beside, times))
  }
  if (work.kind === 'routes') {
    return runPeer<RouteRequest>('loads/route', { ...work, ...times, nameServer, nameServerPid })
  }
  if (work.kind === 'idle') {
    const { metricsUrl } = side
    return runPeer<IdleRequest>('loads/idle', { ...work, ...times, ...place, metricsUrl })
  }
  if (work.kind === 'storm') {
    return runPeer<StormRequest>('loads/storm', { ...work, ...times, ...place })
  }
  if (work.kind === 'push') {
    return runPeer<PushRequest>('loads/push', { ...times, rate: work.rate, place, nameServer })
  }
  if (work.kind === 'grpc') {
    if (grpcEndpoint === undefined) return runLoad(side, sendWords(USUAL_SEND), times)
    return measureGrpc(side, work, times)
  }
  assert(work.kind === 'send', 'the other kinds have their own loads')
  const { shape } = work
  const connectionsMax = openFilesMax('connections')
  if (shape.connections >= connectionsMax) {
    throw new NotInstalledError(`with this ulimit -n, a broker takes ${connectionsMax} connections`)
  }
  const sample = await (contender === 'Redis' || contender === 'Kafka'
    ? measureStreams(side, shape, times)
    : runLoad(side, loadOf(work, contender), times))
  return { ...sample, deliveryCpuUs: shape.groups && sample.cpuUs! / shape.groups }
}
