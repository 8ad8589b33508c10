/**
 * The rules for the home of a message group or lite topic. Nothing here does I/O or reads a clock.
 *
 * 1. A group moves only when an operator changes the topic's layout, or when a broker has been
 *    absent for too long. So a layout keeps the brokers that are down: {@link revised},
 *    {@link Absences}.
 * 2. Only the absence of a known member rejects sends, and only those of its own groups. Whatever
 *    one running broker knows, all do: {@link reportOf}, {@link informed}.
 * 3. A layout is valid at once. Its save follows, and nothing waits for that.
 * 4. Every sender gets the home from {@link homeOf}.
 */
import { jumpHash } from './jump-hash.ts'
import { type Departures, type LayoutReport, Member, type TopicLayout } from './topic-layout.ts'

export const NO_LAYOUT: TopicLayout = { isComplete: false, brokers: new Map(), leftMs: new Map() }

/** Containers get a new name with each start. */
const LEFT_COUNT_MAX = 32
/** This share of the limit is left after a start, for the brokers that start at the same time. */
const GRACE_SHARE = 0.1
/** Roll calls may be so far apart, or by the grace period, and still count as continuous. */
const GAP_MS = 5000

export interface WritableBroker {
  readonly name: string
  readonly writeQueueCount: number
}

/**
 * As in RocketMQ's proxy, the hash of a group selects one of the writable queues of all brokers:
 *
 *     a:0  a:1  a:2  a:3 │ b:0  b:1  b:2  b:3
 *
 * @param brokers in the order of their names
 * @returns undefined when no queue is writable
 */
export function homeOf<Broker extends WritableBroker>(
  brokers: readonly Broker[],
  groupHash: number,
): { readonly broker: Broker; readonly queueId: number } | undefined {
  const queueCount = brokers.reduce((sum, { writeQueueCount }) => sum + writeQueueCount, 0)
  let queueId = jumpHash(groupHash, queueCount)
  for (const broker of brokers) {
    if (queueId < broker.writeQueueCount) return { broker, queueId }
    queueId -= broker.writeQueueCount
  }
  return undefined
}

/** For the error of a send whose home is down. */
export function wayOut(brokerName: string): string {
  return (
    `ordered messages stay on broker ${brokerName} for grpcAbsentBrokerMs: start ` +
    `it, or if it was removed for good, run agena health --forget ${brokerName}`
  )
}

/** Another broker that has the topic now. */
export interface Sighting {
  readonly member: Omit<Member, 'seenMs'>
  /** The members of its own layout. */
  readonly knows: readonly string[]
}

/** What a broker has found out about a topic by itself. */
export interface Findings {
  readonly sightings: readonly Sighting[]
  /** Whether a member that was not found is gone for good. */
  readonly hasLeft: (member: Member) => boolean
  /** These two are in milliseconds since 1970. */
  readonly nowMs: number
  readonly startedMs: number
}

/** Returns `layout` itself if the findings change nothing. */
export function revised(layout: TopicLayout, findings: Findings): TopicLayout {
  const { hasLeft, nowMs, sightings, startedMs } = findings
  const found = sightings.map(({ member }) => member)
  const added = sightings.filter(({ member }) => !layout.brokers.has(member.queues.name))
  // A broker that knows the name has only got its address.
  const isRenamed = ({ address, queues }: Member) =>
    added.some(({ knows, member }) => member.address === address && !knows.includes(queues.name))
  const left = [...layout.brokers]
    .filter(([name]) => !found.some(({ queues }) => queues.name === name))
    .filter(([, member]) => isRenamed(member) || hasLeft(member))
  // While this broker was down, another one may have recorded something that is outdated now.
  const changed = found.filter((one) => {
    const known = layout.brokers.get(one.queues.name)
    return known === undefined || known.seenMs < startedMs || textOf(known) !== textOf(one)
  })
  // The clock may have been set back since the start.
  const stampOf = (name: string) => Math.max(nowMs, startedMs, versionOf(layout, name) + 1)
  return merged(layout, {
    isComplete: false,
    brokers: new Map(
      changed.map((one) => [one.queues.name, { ...one, seenMs: stampOf(one.queues.name) }]),
    ),
    leftMs: new Map(left.map(([name]) => [name, stampOf(name)])),
  })
}

/** For each broker, the later record counts. Returns `own` itself if `other` has none. */
export function merged(own: TopicLayout, other: TopicLayout): TopicLayout {
  const seen = [...other.brokers].filter(([name, { seenMs }]) => seenMs > versionOf(own, name))
  const left = [...other.leftMs].filter(([name, atMs]) => atMs > versionOf(own, name))
  const isComplete = own.isComplete || other.isComplete
  if (seen.length + left.length === 0 && isComplete === own.isComplete) return own
  const brokers = new Map([...own.brokers, ...seen])
  const leftMs = new Map([...own.leftMs, ...left])
  for (const [name] of left) brokers.delete(name)
  for (const [name] of seen) leftMs.delete(name)
  const latest = [...leftMs].sort(([, one], [, next]) => next - one).slice(0, LEFT_COUNT_MAX)
  return { isComplete, brokers, leftMs: new Map(latest) }
}

/** @param listed the brokers that its recipient asks itself */
export function reportOf(layout: TopicLayout, listed: readonly string[]): LayoutReport {
  const brokers = new Map([...layout.brokers].filter(([name]) => !listed.includes(name)))
  return { layout: { ...layout, brokers }, members: [...layout.brokers.keys()] }
}

/** Adds a report, whose sender may still have the recipient under a former name. */
export function informed(
  layout: TopicLayout,
  report: LayoutReport,
  own: { readonly name: string; readonly address: string },
): TopicLayout {
  const isKnown = report.members.includes(own.name)
  const others = [...report.layout.brokers].filter(
    ([name, { address }]) => name !== own.name && (isKnown || address !== own.address),
  )
  return merged(layout, { ...report.layout, brokers: new Map(others) })
}

/** Whether two layouts differ at most in when their members were seen. */
export function isAlike(one: TopicLayout, other: TopicLayout): boolean {
  const membersOf = ({ brokers }: TopicLayout) => [...brokers.values()].map(textOf).join()
  return one.isComplete === other.isComplete && membersOf(one) === membersOf(other)
}

function versionOf({ brokers, leftMs }: TopicLayout, name: string): number {
  return brokers.get(name)?.seenMs ?? leftMs.get(name) ?? -1
}

function textOf(member: Omit<Member, 'seenMs'>): string {
  return JSON.stringify(Member.write({ ...member, seenMs: 0, seenBy: undefined }))
}

/** The response of one name server. RocketMQ's and earlier releases tell no departures. */
export interface Roll extends Departures {
  /** Their addresses, by broker name. */
  readonly masters: ReadonlyMap<string, string>
}

/**
 * For how long each broker has had no master: one clock for all topics. It is not saved, because a
 * broker may return while this one is down. Name servers know that, so their time counts.
 */
export class Absences {
  /** By the last roll call. */
  masters: ReadonlyMap<string, string> = new Map()
  #forgotten: ReadonlySet<string> = new Set()
  /** The latest time at which each broker is known to have been there. */
  readonly #presentMs = new Map<string, number>()
  /** The first and the last of the roll calls that have followed each other without a gap. */
  #firstMs = 0
  #lastMs = Number.NEGATIVE_INFINITY
  #limitMs = Number.POSITIVE_INFINITY

  /** @param rolls of the name servers that have responded. Without any, nobody leaves. */
  note(rolls: readonly Roll[], nowMs: number, limitMs: number): void {
    if (rolls.length === 0) return
    if (nowMs - this.#lastMs > Math.max(GAP_MS, GRACE_SHARE * limitMs)) {
      this.#presentMs.clear()
      this.#firstMs = nowMs
    }
    this.#lastMs = nowMs
    this.#limitMs = limitMs
    this.masters = new Map(rolls.flatMap(({ masters }) => [...masters]))
    this.#forgotten = new Set(rolls.flatMap(({ forgotten }) => forgotten))
    for (const [name, absentMs] of rolls.flatMap((roll) => [...roll.absentMs])) {
      const leftMs = nowMs - absentMs
      this.#presentMs.set(name, Math.max(leftMs, this.#presentMs.get(name) ?? leftMs))
    }
    for (const name of this.masters.keys()) this.#presentMs.set(name, nowMs)
  }

  /** Whether an operator has forgotten a broker, or it has been absent for too long. */
  hasLeft(name: string): boolean {
    if (this.masters.has(name)) return false
    if (this.isForgotten(name)) return true
    const absentMs = this.#lastMs - (this.#presentMs.get(name) ?? this.#firstMs)
    return absentMs >= this.#limitMs && this.#lastMs - this.#firstMs >= GRACE_SHARE * this.#limitMs
  }

  isForgotten(name: string): boolean {
    return this.#forgotten.has(name)
  }
}
