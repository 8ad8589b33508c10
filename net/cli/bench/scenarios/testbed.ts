import { randomBytes } from 'node:crypto'
import { describeError } from '../../../../engine/base/errors.ts'
import { performance, sleep } from '../../../../engine/base/real-timers.ts'
import { toError } from '../../../../engine/base/realms.ts'
import { GIB, MIB } from '../../../../engine/base/units.ts'
import { accessFailureIn } from '../../../protocol/access-failure.ts'
import type { MixShape } from '../../load/mix/message-mix.ts'
import { assertFits } from '../../load/mix/mix-options.ts'
import { TopicNames } from '../../load/topic-names.ts'
import type { Cleanup } from '../cleanup.ts'
import type { Findings } from '../findings.ts'
import type { TopicPlan } from '../generator/generator.ts'
import { Traffic } from '../generator/traffic.ts'
import { assertSpace, localSpace } from '../host/disk-space.ts'
import type { Probes, Recorder } from '../recorder.ts'
import type { RunOptions } from '../run-options.ts'
import { Cluster } from '../target/cluster.ts'
import { startTemporaryBroker } from '../target/temporary-broker.ts'

/** What all parts of a run share. */
export interface Run {
  readonly options: RunOptions
  /** A temporary directory on the disk to measure. */
  readonly directory: string
  readonly generatorCount: number
  readonly recorder: Recorder
  readonly findings: Findings
  readonly cleanup: Cleanup
  /** Shows a warning, and adds it to the results. */
  readonly warn: (text: string) => void
}

/** The topics, messages and consumers of a testbed. */
export interface TestbedShape {
  /** The number of topics, or the endings of their names. */
  readonly topics: TopicPlan[1]
  readonly queueCount: number
  readonly mix: MixShape
  readonly subscriptionCount: number
  readonly consumerCount: number
  /** An estimate of the growth of the logs. */
  readonly logBytes: number
  /** Settings of a temporary broker, besides those of the options. */
  readonly settings?: readonly string[]
}

/** Brokers with topics, and the producers and consumers that use them. */
export interface Testbed extends Run {
  readonly cluster: Cluster
  readonly traffic: Traffic
  readonly probes: Probes
}

/** Two segments of the commit log, and the first index file. */
export const EMPTY_STORE_BYTES = 2.5 * GIB
/** The header and properties of a record of the realistic mix, with its queue and index entries. */
const RECORD_OVERHEAD_BYTES = 400
/** A host that is faster than these needs more space than estimated: later checks notice that. */
const ASSUMED_PER_SECOND = { messages: 300_000, bytes: 500 * MIB }
/** A run ends when less is left. */
const RESERVE_BYTES = 256 * MIB
/** The time for a restart or a failover, after which the topics of a run can be deleted. */
const OUTAGE_MS = 20_000
const RETRY_MS = 500

/** Estimates the bytes that a broker stores. @param ratePerSecond undefined for a closed loop */
export function estimateLogBytes(
  bodyBytes: number,
  durationMs: number,
  ratePerSecond: number = ASSUMED_PER_SECOND.messages,
): number {
  const rate = Math.min(ratePerSecond, ASSUMED_PER_SECOND.messages)
  const perSecond = Math.min(rate * (bodyBytes + RECORD_OVERHEAD_BYTES), ASSUMED_PER_SECOND.bytes)
  return (perSecond * durationMs) / 1000
}

export function isTemporary({ namesrv, broker }: RunOptions): boolean {
  return namesrv === undefined && broker === undefined
}

/**
 * Runs `use` with the cluster of the options, or with a temporary broker, and removes what it made.
 * @throws {LoadError} `LOAD_DISK_SHORT`
 */
export async function withTestbed(
  run: Run,
  shape: TestbedShape,
  use: (testbed: Testbed) => Promise<void>,
): Promise<void> {
  const { options, directory, generatorCount, findings, cleanup } = run
  const threads = options.networkThreads?.slice(0, 1) ?? []
  const set = [...options.set, ...threads.map((count) => `networkThreads=${count}`)]
  const shards = options.shards?.[0]
  if (isTemporary(options)) {
    assertSpace(localSpace(options.data), shape.logBytes + (shards ?? 1) * EMPTY_STORE_BYTES)
  }
  const settings = [...set, ...(shape.settings ?? [])]
  await using own = isTemporary(options)
    ? await startTemporaryBroker({ directory, shards, settings }, cleanup)
    : undefined
  await using cluster = await Cluster.connect(own ?? options)
  assertFits(shape.mix, cluster.brokers)
  for (const address of own === undefined ? await cluster.checkSpace(shape.logBytes) : []) {
    run.warn(`The broker ${address} does not show its free disk space, so that was not checked.`)
  }
  const { topics, groups } = namesOf(options, shape)
  const names = new TopicNames(...topics)
  if (own === undefined && options.namesrv === undefined && options.topic === undefined) {
    run.warn(`Without --namesrv, name servers may keep the routes of the topics ${names.name}*.`)
  }
  const created = cluster.ensureTopics(names, shape.queueCount)
  await using _names = cleanup.add(async () => {
    if (own !== undefined) return
    // A topic that is still being created would stay.
    const [creation] = await Promise.allSettled([created])
    const ownTopics = options.topic === undefined ? names : undefined
    // The first pull creates a group.
    const ownGroups = options.group === undefined && creation.status === 'fulfilled' ? groups : []
    await removeNames(run, cluster, ownTopics, ownGroups).catch((error: unknown) => {
      // A user who may not create the topics has left none, and gets an error that says so.
      if (creation.status === 'fulfilled' || !isDenied(creation.reason)) throw error
    })
  })
  const targets = await created
  const plan = { ...shape, targets, topics, groups, generatorCount }
  await using traffic = await Traffic.open(plan, cleanup)
  const { producers, consumers } = traffic
  const probes: Probes = {
    producers,
    consumers,
    subscriptionCount: groups.length,
    brokerPids: own?.pids ?? options.pid,
    generatorPids: [...producers, ...consumers].map(({ pid }) => pid),
    directory,
    flushes:
      cluster.flush === 'sync'
        ? { brokers: cluster.brokers, directory: own && directory }
        : undefined,
    checkSpace: () =>
      own === undefined ? cluster.checkSpace(RESERVE_BYTES) : checkReserve(options.data),
  }
  const described = await cluster.describe(set.map((setting) => setting.split('=', 1)[0]!))
  findings.target ??= { isTemporary: own !== undefined, ...described }
  findings.checks.push(traffic)
  try {
    await use({ ...run, cluster, traffic, probes })
  } catch (error) {
    // The end of the broker explains a lost connection better than that does.
    cleanup.failure = (await own?.failure()) ?? toError(error)
    throw cleanup.failure
  }
}

/** @throws {LoadError} `LOAD_DISK_SHORT` */
export function checkReserve(directory: string): void {
  assertSpace(localSpace(directory), RESERVE_BYTES)
}

/** Deletes the topics and groups of a run. Waits for brokers that restart or fail over. */
async function removeNames(
  { recorder, cleanup }: Run,
  cluster: Cluster,
  topics: TopicNames | undefined,
  groups: readonly string[],
): Promise<void> {
  const what = [
    ...(topics === undefined ? [] : [`the topics ${topics.name}*`]),
    ...(groups.length > 1 ? [`the groups ${groups[0]} to ${groups.at(-1)}`] : []),
    ...(groups.length === 1 ? [`the group ${groups[0]}`] : []),
  ].join(' and ')
  if (what === '') return
  const endMs = performance.now() + OUTAGE_MS
  for (let attempt = 1; ; attempt++) {
    try {
      return await cluster.delete(topics ?? [], groups)
    } catch (cause) {
      if (isDenied(cause) || cleanup.isInterrupted || performance.now() > endMs) {
        throw new Error(`${what} may remain`, { cause })
      }
    }
    if (attempt === 1) recorder.log(`waiting up to ${OUTAGE_MS / 1000} s to delete ${what}`)
    await sleep(RETRY_MS)
  }
}

function isDenied(error: unknown): boolean {
  return accessFailureIn(describeError(error)) !== undefined
}

/** Names that no other run uses, unless the options give them. */
function namesOf(
  { topic, group }: RunOptions,
  shape: TestbedShape,
): { readonly topics: TopicPlan; readonly groups: readonly string[] } {
  const id = randomBytes(2).toString('hex')
  const base = group ?? `agena_bench_${id}`
  const { subscriptionCount: length } = shape
  return {
    topics: topic === undefined ? [`AgenaBench-${id}`, shape.topics] : [topic, 1],
    groups: Array.from({ length }, (_, index) => (length === 1 ? base : `${base}_${index}`)),
  }
}
