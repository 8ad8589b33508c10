/** Tracks one broker by its responses to GET_BROKER_RUNTIME_INFO. */
import type { ClusterBroker } from '../../client/admin/index.ts'
import {
  GROUP_CONFLICTS_ROW,
  type GroupConflict,
  GroupConflicts,
} from '../../protocol/group-conflicts.ts'
import { type HealthCheck, HealthChecks } from '../../protocol/health.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import type { BrokerRow, Replication, TierState } from '../answers.ts'
import { type LatencyBuckets, parseBuckets, percentileMs } from './latency-buckets.ts'

interface Counters {
  readonly atMs: number
  readonly bootMs: number
  readonly received: number
  readonly delivered: number
  readonly failed: number
  /** End of the commit log. */
  readonly logEnd: number
  /** Undefined for Java's brokers. */
  readonly latencies: LatencyBuckets | undefined
}

/** Failures in a row after which a broker counts as unresponsive. One may be a late response. */
const SILENT_AFTER = 2
/** Window for rejected sends and for the disk forecast. */
const GROWTH_MS = 600_000
const GROWTH_MS_MIN = 60_000
const LATENCY_WINDOW_MS = 10_000
/** A forecast beyond this is not shown. */
const FORECAST_MS_MAX = 365 * 24 * 3_600_000

export class BrokerWatch {
  /** As the name servers last listed it. A failover changes its id. */
  broker: ClusterBroker
  listedAtMs = 0
  /** Whether the name servers no longer list it. */
  isMissing = false
  /** Why it rejects the request for its consumer groups; undefined when it does not. */
  groupsFailure: unknown
  hasReportedGroups = false
  /** Its health checks that fail; undefined for a broker that reports none, as RocketMQ's. */
  healthFailures: readonly HealthCheck[] | undefined
  /** RocketMQ's brokers report none. */
  groupConflicts: readonly GroupConflict[] = []
  #runtime: ReadonlyMap<string, string> = new Map()
  /** The oldest first. */
  readonly #counters: Counters[] = []
  #failureCount = 0
  #failedSinceMs = 0
  #failure: unknown

  constructor(broker: ClusterBroker) {
    this.broker = broker
  }

  get isMaster(): boolean {
    return this.broker.brokerId === MASTER_ID
  }

  /** The name servers list every master as 0. An elected one also has an id in its group. */
  get brokerId(): number {
    return this.number('replicationBrokerId') ?? this.broker.brokerId
  }

  /** Since when it has not responded; undefined while it responds. */
  get silentSinceMs(): number | undefined {
    return this.#failureCount >= SILENT_AFTER ? this.#failedSinceMs : undefined
  }

  /** Whether it is registered and not known to be unresponsive. */
  get isLive(): boolean {
    return !this.isMissing && this.silentSinceMs === undefined
  }

  /** Whether it has responded to the last request. */
  get hasResponded(): boolean {
    return this.#failureCount === 0 && this.#counters.length > 0
  }

  get failure(): unknown {
    return this.#failure
  }

  /** Of the last ten seconds; of the last whole minute on Java's brokers, where 0 means none. */
  get writeP99Ms(): number | null {
    const last = this.#counters.at(-1)
    if (last?.latencies === undefined) return this.number('putLatency99') || null
    const first = this.#counters.find(({ atMs }) => last.atMs - atMs <= LATENCY_WINDOW_MS)
    return percentileMs(first?.latencies ?? [], last.latencies, 0.99)
  }

  answered(): void {
    this.#failureCount = 0
    this.#failure = undefined
  }

  failed(error: unknown, atMs: number): void {
    if (this.#failureCount === 0) this.#failedSinceMs = atMs
    this.#failureCount += 1
    this.#failure = error
  }

  look(runtime: ReadonlyMap<string, string>, atMs: number): void {
    this.answered()
    this.#runtime = runtime
    const problems = this.text('healthProblems')
    this.healthFailures =
      problems === undefined ? undefined : decodeBody(HealthChecks, Buffer.from(problems))
    const conflicts = this.text(GROUP_CONFLICTS_ROW) ?? '[]'
    this.groupConflicts = decodeBody(GroupConflicts, Buffer.from(conflicts))
    const buckets = this.text('putLatencyBuckets')
    const next: Counters = {
      atMs,
      bootMs: this.number('bootTimestamp') ?? 0,
      received: this.number('msgPutTotalTodayNow') ?? 0,
      delivered: this.number('msgGetTotalTodayNow') ?? 0,
      failed: this.number('putMessageFailedTimes') ?? 0,
      logEnd: this.number('commitLogMaxOffset') ?? 0,
      latencies: buckets === undefined ? undefined : parseBuckets(buckets),
    }
    // A restart resets the counters.
    if (next.bootMs !== this.#counters.at(-1)?.bootMs) this.#counters.length = 0
    this.#counters.push(next)
    while (atMs - this.#counters[0]!.atMs > GROWTH_MS) this.#counters.shift()
  }

  /** In msg/s between the last two polls. After the first, it is the broker's own figure. */
  get receivedPerSecond(): number {
    return this.#rate(({ received }) => received) ?? this.number('putTps') ?? 0
  }

  get deliveredPerSecond(): number {
    return this.#rate(({ delivered }) => delivered) ?? this.number('getTransferredTps') ?? 0
  }

  /** The sends that it has rejected while it was watched, in the last ten minutes at most. */
  get rejected(): { readonly count: number; readonly sinceMs: number } {
    const [first] = this.#counters
    const count = (this.#counters.at(-1)?.failed ?? 0) - (first?.failed ?? 0)
    return { count, sinceMs: first?.atMs ?? 0 }
  }

  get diskUsedRatio(): number | null {
    return this.#unlessNegative('commitLogDiskRatio')
  }

  row(atMs: number, replication: Replication): BrokerRow {
    const oldestMs = this.#unlessNegative('earliestMessageTimeStamp')
    const { address, brokerName } = this.broker
    return {
      name: brokerName,
      address,
      role: this.isMaster ? 'master' : 'slave',
      brokerId: this.brokerId,
      silentSinceMs: this.silentSinceMs ?? null,
      missingSinceMs: this.isMissing ? this.listedAtMs : null,
      version: this.#version,
      diskUsedRatio: this.diskUsedRatio,
      diskFreeBytes: this.#freeBytes,
      diskFullInMs: this.#fullInMs(),
      oldestMessageMs: oldestMs === null || oldestMs === 0 ? null : Math.max(0, atMs - oldestMs),
      receivedPerSecond: this.receivedPerSecond,
      deliveredPerSecond: this.deliveredPerSecond,
      replication,
      tier: this.#tier,
      busiestThread: this.#busiestThread,
    }
  }

  /** A row of its last runtime table. */
  text(name: string): string | undefined {
    return this.#runtime.get(name)
  }

  /** The first number in a row of its last runtime table. */
  number(name: string): number | null {
    const value = Number.parseFloat(this.text(name) ?? '')
    return Number.isNaN(value) ? null : value
  }

  get #tier(): TierState | undefined {
    const location = this.text('tierLocation')
    if (location === undefined) return undefined
    const lag = { bytes: this.number('tierLagBytes') ?? 0, ms: this.number('tierLagMs') ?? 0 }
    return {
      location,
      sizeBytes: (this.number('tierMaxOffset') ?? 0) - (this.number('tierMinOffset') ?? 0),
      lag: this.text('tierWriter') === 'true' ? lag : null,
      problem: this.healthFailures?.find(({ name }) => name === 'tier')?.code ?? null,
    }
  }

  get #busiestThread(): BrokerRow['busiestThread'] {
    const name = this.text('busiestThread')
    const utilization = this.number('busiestThreadUtilization') ?? 0
    return name === undefined ? undefined : { name, utilization }
  }

  /** Agena's brokers also report the version of RocketMQ that they behave like. */
  get #version(): string {
    const own = this.text('agenaVersion')
    return own === undefined ? (this.text('brokerVersionDesc') ?? '') : `Agena ${own}`
  }

  /** Brokers report -1 for an unknown value. */
  #unlessNegative(name: string): number | null {
    const value = this.number(name)
    return value === null || value < 0 ? null : value
  }

  #rate(read: (counters: Counters) => number): number | undefined {
    const [before, last] = this.#counters.slice(-2)
    if (before === undefined || last === undefined || last.atMs === before.atMs) return undefined
    return (Math.max(0, read(last) - read(before)) * 1000) / (last.atMs - before.atMs)
  }

  get #freeBytes(): number | null {
    return this.#unlessNegative('commitLogDirAvailableBytes')
  }

  #fullInMs(): number | null {
    const [first] = this.#counters
    const last = this.#counters.at(-1)
    const freeBytes = this.#freeBytes
    if (first === undefined || last === undefined || freeBytes === null) return null
    const ms = last.atMs - first.atMs
    const grownBytes = last.logEnd - first.logEnd
    if (ms < GROWTH_MS_MIN || grownBytes <= 0) return null
    const fullInMs = (freeBytes * ms) / grownBytes
    return fullInMs > FORECAST_MS_MAX ? null : fullInMs
  }
}
