/**
 * Polls a cluster while somebody watches, once a second for all viewers together. Polls alternate
 * between the consumer groups of each master and the runtime tables of all brokers. Groups that lag
 * or receive messages cost further requests.
 */
import type { Closable } from '../../../engine/base/lifecycle.ts'
import {
  clearInterval,
  clearTimeout,
  performance,
  setInterval,
  setTimeout,
  systemClock,
} from '../../../engine/base/real-timers.ts'
import { within } from '../../../engine/base/within.ts'
import { type AdminClient, ClientError, type ClusterBroker } from '../../client/admin/index.ts'
import type { GroupConflict } from '../../protocol/group-conflicts.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import type { Finding, GroupRow, Now, NowWithHistory, Rates } from '../answers.ts'
import { inLanguage } from '../request-language.ts'
import { type Language, t } from '../text/translate.ts'
import { calmSentence } from '../verdict/calm-sentence.ts'
import { clusterFindings } from '../verdict/cluster-findings.ts'
import { conflictFindings } from '../verdict/conflict-findings.ts'
import { failureFinding } from '../verdict/failure-finding.ts'
import { groupFinding } from '../verdict/group-finding.ts'
import { lossFindings } from '../verdict/loss-findings.ts'
import { orderFinding } from '../verdict/order-finding.ts'
import type { BrokerWatch } from './broker-watch.ts'
import { FailingGroups } from './failing-groups.ts'
import { type BrokerGroup, groupsOn } from './group-progress.ts'
import { GroupTrack } from './group-track.ts'
import { KnownBrokers } from './known-brokers.ts'
import { LateGroups } from './late-groups.ts'
import { replicationOf } from './replication-state.ts'
import { isSystemGroup } from './system-names.ts'

const LOOK_MS = 1_000
/** Thousands of groups take long, so they are looked at less often than the brokers. */
const REST_PER_WORK = 4
const GROUPS_EVERY_MS_MAX = 20_000
const HISTORY_MAX = 3_600
const ROWS_MAX = 40
/** Longest wait for a broker. Its answer may still come, and counts then. */
const ANSWER_MS_MAX = 3_000
/** The watch goes on for a moment after the last viewer left, who may only have reloaded. */
const LINGER_MS = 10_000

export class ClusterWatch implements Closable {
  readonly admin: AdminClient
  readonly known = new KnownBrokers()
  readonly #groups = new Map<string, GroupTrack>()
  readonly #late: LateGroups
  readonly #failing: FailingGroups
  readonly #lateMs: number
  readonly #history: Rates[] = []
  readonly #listeners = new Set<(now: Now) => void>()
  /** Brokers whose last answer has not come yet. */
  readonly #busy = new Set<BrokerWatch>()
  /** Requests that may outlast a poll. */
  #listing: Promise<void> | undefined
  #inspecting: Promise<unknown> | undefined
  /** As the name servers last listed them. */
  #brokers: readonly ClusterBroker[] = []
  #nameServerFailure: unknown
  #isGroupsTurn = true
  #groupsDueMs = 0
  #now: Now | undefined
  /** The rows of all groups in the newest look. */
  #rows: readonly GroupRow[] = []
  #loop: Promise<void> | undefined
  #lastViewerAtMs = Number.NEGATIVE_INFINITY
  #isClosed = false

  /** @param lateMs how far behind a group needs attention */
  constructor(admin: AdminClient, lateMs: number) {
    this.admin = admin
    this.#late = new LateGroups(admin, (name) => this.brokerOf(name), lateMs)
    this.#failing = new FailingGroups(admin, (name) => this.brokerOf(name))
    this.#lateMs = lateMs
  }

  get brokers(): readonly ClusterBroker[] {
    return this.#brokers
  }

  get masters(): readonly ClusterBroker[] {
    return this.#brokers.filter(({ brokerId }) => brokerId === MASTER_ID)
  }

  get groups(): readonly GroupTrack[] {
    return [...this.#groups.values()]
  }

  /** The names of brokers without a master that reports its groups. */
  get unreported(): readonly string[] {
    const { all } = this.known
    const names = new Set(all.map(({ broker }) => broker.brokerName))
    for (const { broker, groupsFailure, hasReportedGroups, isLive, isMaster } of all) {
      const reports = isLive && isMaster && hasReportedGroups && groupsFailure === undefined
      if (reports) names.delete(broker.brokerName)
    }
    return [...names]
  }

  get late(): LateGroups {
    return this.#late
  }

  brokerOf(brokerName: string): ClusterBroker | undefined {
    return this.masters.find((broker) => broker.brokerName === brokerName)
  }

  groupOf(name: string): GroupTrack | undefined {
    return this.#groups.get(name)
  }

  rowOf(group: GroupTrack, atMs: number): GroupRow {
    const isFailing = failureFinding(this.#failing.factsOf(group))?.isUrgent === true
    const isAgeDenied = this.#late.isDenied(group.name)
    return group.row(atMs, { isAgeDenied, isInTrouble: this.#late.isLate(group.name), isFailing })
  }

  /** The problems of a group. */
  findingsOf(group: GroupTrack, atMs: number): readonly Finding[] {
    const conflicts = this.#conflicts.filter((conflict) => conflict.group === group.name)
    return [...this.#progressFindings(group, atMs), ...conflictFindings(conflicts)]
  }

  /** Also those of groups that have no offsets. */
  get #conflicts(): readonly GroupConflict[] {
    return this.known.all.flatMap((watch) => (watch.isLive ? watch.groupConflicts : []))
  }

  /** Its lag, its failed deliveries, lost messages and lost order. */
  #progressFindings(group: GroupTrack, atMs: number): readonly Finding[] {
    const lag = this.#late.isLate(group.name) ? this.#late.factsOf(group, atMs) : undefined
    const queues = group.queues.map(({ progress }) => progress)
    const findings = [
      lag && groupFinding(lag),
      failureFinding(this.#failing.factsOf(group)),
      ...lossFindings(group.name, queues),
      orderFinding(group.name, queues),
    ]
    return findings.filter((finding) => finding !== undefined)
  }

  /** Failed deliveries of the last minute. */
  failedCountOf(group: GroupTrack): number {
    return this.#failing.factsOf(group)?.failedCount ?? 0
  }

  /** The newest look, after the first two when the watch begins: one about groups, one about
   *  brokers. */
  async start(): Promise<NowWithHistory> {
    this.#lastViewerAtMs = performance.now()
    if (this.#loop === undefined) {
      this.#now = undefined
      this.#loop = this.#run()
    }
    const now = this.#now ?? (await this.#next())
    return { ...now, history: this.#history }
  }

  /** A look with the newest verdict in a language. Looks themselves are English. */
  translated(now: Now, language: Language): Now {
    return language === 'en' ? now : { ...now, ...this.#verdict(now.atMs, language) }
  }

  /** Calls `listener` with each look until the signal aborts. */
  follow(listener: (now: Now) => void, signal: AbortSignal): void {
    this.#listeners.add(listener)
    signal.addEventListener('abort', () => {
      this.#listeners.delete(listener)
      this.#lastViewerAtMs = performance.now()
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#loop
  }

  #next(): Promise<Now> {
    return new Promise((resolve) => {
      const listener = (now: Now): void => {
        this.#listeners.delete(listener)
        resolve(now)
      }
      this.#listeners.add(listener)
    })
  }

  async #run(): Promise<void> {
    // The line of a chart must not cross the time in which nobody watched.
    const last = this.#history.at(-1)
    if (last !== undefined) this.#history.push(emptyRates(last.atMs + 1))
    this.#isGroupsTurn = true
    this.#groupsDueMs = 0
    await this.#lookAtBrokers()
    while (!this.#isClosed && this.#isWatched()) {
      const startedMs = performance.now()
      await this.#look(startedMs)
      const restMs = Math.max(0, LOOK_MS - (performance.now() - startedMs))
      await new Promise((resolve) => setTimeout(resolve, restMs))
    }
    this.#loop = undefined
  }

  #isWatched(): boolean {
    if (this.#listeners.size > 0) this.#lastViewerAtMs = performance.now()
    return performance.now() - this.#lastViewerAtMs < LINGER_MS
  }

  async #look(atMs: number): Promise<void> {
    if (this.#isGroupsTurn && atMs >= this.#groupsDueMs) {
      await this.#lookAtGroups()
      const restMs = Math.min((performance.now() - atMs) * REST_PER_WORK, GROUPS_EVERY_MS_MAX)
      this.#groupsDueMs = performance.now() + restMs
      this.#isGroupsTurn = false
    } else {
      await this.#lookAtBrokers()
      this.#isGroupsTurn = true
    }
    this.#publish(systemClock())
  }

  async #listBrokers(): Promise<void> {
    const late = setTimeout(() => {
      this.#nameServerFailure = new NoResponse()
    }, ANSWER_MS_MAX)
    try {
      this.#brokers = await this.admin.brokers.list()
      this.known.update(this.#brokers, systemClock())
      this.#nameServerFailure = undefined
    } catch (error) {
      this.#nameServerFailure = error
    } finally {
      clearTimeout(late)
      this.#listing = undefined
    }
  }

  async #lookAtBrokers(): Promise<void> {
    if (this.#listing === undefined) {
      this.#listing = this.#listBrokers()
      await within(ANSWER_MS_MAX, Promise.allSettled([this.#listing]))
    }
    await this.#askEach(this.known.registered, async (watch) => {
      const runtime = await this.admin.brokers.runtime(watch.broker)
      watch.look(runtime, systemClock())
    })
  }

  async #lookAtGroups(): Promise<void> {
    const masters = this.known.registered.filter(({ isMaster }) => isMaster)
    await this.#askEach(masters, async (watch) => {
      try {
        this.#track(watch.broker.brokerName, await groupsOn(this.admin, watch.broker))
        watch.groupsFailure = undefined
        watch.hasReportedGroups = true
      } catch (error) {
        if (!(error instanceof ClientError) || error.responseCode === undefined) throw error
        watch.groupsFailure = error
      }
      watch.answered()
    })
    // The offsets of other brokers are stale, and would show a lag that may not exist.
    const current = masters.filter((watch) => watch.isLive && watch.groupsFailure === undefined)
    const names = new Set(current.map(({ broker }) => broker.brokerName))
    const atMs = systemClock()
    for (const [name, group] of this.#groups) {
      group.keepBrokers(names)
      if (group.queues.length === 0) this.#groups.delete(name)
      else group.sample(atMs)
    }
    await this.#inspect(atMs)
  }

  /** Applies the offsets of all groups on one broker. */
  #track(brokerName: string, progress: readonly BrokerGroup[]): void {
    const atMs = systemClock()
    const gone = new Set(this.#groups.keys())
    for (const part of progress) {
      if (isSystemGroup(part.group)) continue
      gone.delete(part.group)
      const group = this.#groups.getOrInsertComputed(part.group, () => new GroupTrack(part.group))
      group.look(brokerName, part, atMs)
    }
    for (const name of gone) {
      this.#groups.get(name)?.look(brokerName, { consumeTps: 0, queues: [] }, atMs)
    }
  }

  /** Looks for lag and failures. A frozen broker or consumer must not stall the polls. */
  async #inspect(atMs: number): Promise<void> {
    if (this.#inspecting !== undefined) return
    const { groups } = this
    const looks = Promise.all([this.#late.look(groups, atMs), this.#failing.look(groups, atMs)])
    this.#inspecting = looks.finally(() => {
      this.#inspecting = undefined
    })
    await within(ANSWER_MS_MAX, Promise.allSettled([this.#inspecting]))
  }

  /** Polls brokers concurrently, except those with an outstanding request. */
  async #askEach(
    watches: readonly BrokerWatch[],
    ask: (watch: BrokerWatch) => Promise<void>,
  ): Promise<void> {
    const free = watches.filter((watch) => !this.#busy.has(watch))
    const answers = free.map(async (watch) => {
      const sentMs = systemClock()
      this.#busy.add(watch)
      const late = setInterval(() => watch.failed(new NoResponse(), sentMs), ANSWER_MS_MAX)
      try {
        await ask(watch)
      } catch (error) {
        watch.failed(error, systemClock())
      } finally {
        clearInterval(late)
        this.#busy.delete(watch)
      }
    })
    await within(ANSWER_MS_MAX, Promise.allSettled(answers))
  }

  #publish(atMs: number): void {
    const watches = this.known.all
    const rates = ratesOf(watches, atMs)
    this.#history.push(rates)
    if (this.#history.length > HISTORY_MAX) this.#history.shift()
    const groups = this.groups.map((group) => this.rowOf(group, atMs)).sort(byTimeBehind)
    this.#rows = groups
    this.#now = {
      atMs,
      cluster: [...new Set(watches.map(({ broker }) => broker.clusterName))].join(', '),
      groupCount: groups.length,
      unreported: this.unreported,
      ...this.#verdict(atMs, 'en'),
      rates,
      brokers: watches.map((watch) => watch.row(atMs, replicationOf(watch, watches))),
      groups: groups.slice(0, ROWS_MAX),
    }
    for (const listener of this.#listeners) listener(this.#now)
  }

  #verdict(atMs: number, language: Language): Pick<Now, 'findings' | 'calm'> {
    const watches = this.known.all
    const groups = this.#rows.flatMap(({ name }) => this.#groups.get(name) ?? [])
    const lagging = this.#rows.filter(({ name }) => !this.#late.isBroadcast(name))
    return inLanguage(language, () => ({
      findings: [
        ...clusterFindings({
          watches,
          nameServers: this.admin.nameServers.addresses,
          nameServerFailure: this.#nameServerFailure,
        }),
        ...groups.flatMap((group) => this.#progressFindings(group, atMs)),
        ...conflictFindings(this.#conflicts),
      ].sort((left, right) => Number(right.isUrgent) - Number(left.isUrgent)),
      calm: calmSentence(watches, lagging, this.#lateMs),
    }))
  }
}

/** It is kept for viewers of all languages, so its message is written when it is read. */
class NoResponse extends Error {
  override get message(): string {
    return t('no response within {ms} ms', { ms: ANSWER_MS_MAX })
  }
}

/** Groups whose time is being looked up come after those that are behind for certain. */
export function byTimeBehind(left: GroupRow, right: GroupRow): number {
  const [leftMs, rightMs] = [left.behindMs ?? 0, right.behindMs ?? 0]
  return (
    rightMs - leftMs || right.waitingCount - left.waitingCount || (left.name < right.name ? -1 : 1)
  )
}

/** Slaves deliver messages too, but what they store is counted on their master. */
function ratesOf(watches: readonly BrokerWatch[], atMs: number): Rates {
  const live = watches.filter(({ isLive }) => isLive)
  if (live.length === 0) return emptyRates(atMs)
  const masters = live.filter(({ isMaster }) => isMaster)
  const latencies = masters.flatMap(({ writeP99Ms }) => writeP99Ms ?? [])
  return {
    atMs,
    receivedPerSecond: masters.reduce((sum, watch) => sum + watch.receivedPerSecond, 0),
    deliveredPerSecond: live.reduce((sum, watch) => sum + watch.deliveredPerSecond, 0),
    writeP99Ms: latencies.length === 0 ? null : Math.max(...latencies),
  }
}

function emptyRates(atMs: number): Rates {
  return { atMs, receivedPerSecond: null, deliveredPerSecond: null, writeP99Ms: null }
}
