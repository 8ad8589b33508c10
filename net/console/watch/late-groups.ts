/** Finds out why groups are behind: asks brokers how old their next messages are, and consumers
 *  what they do. */

import { systemClock } from '../../../engine/base/real-timers.ts'
import { isRefusal } from '../../client/admin/admin-calls.ts'
import { groupConfig } from '../../client/admin/group-requests.ts'
import type { AdminClient, BrokerAddress, RateLimitStatus } from '../../client/admin/index.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { PERMISSION } from '../../protocol/topic-route.ts'
import { KEEPS_UP_MS } from '../text/duration.ts'
import type { GroupFacts, Inspection } from '../verdict/group-facts.ts'
import { consumeLimits, delayingLimit } from './consume-limits.ts'
import { groupMembers } from './group-members.ts'
import { type GroupPart, type GroupTrack, partsOf } from './group-track.ts'
import { inspectionOf, isSame } from './inspection.ts'
import { confirmAges } from './message-ages.ts'
import type { QueueTrack } from './queue-track.ts'

/** Questions about the age of messages in one look, and how long an answer is good for. */
const CONFIRMED_MAX = 8
const CONFIRM_EVERY_MS = 10_000
/** Topics and brokers of one group per look, those with the highest lag first. */
const PARTS_MAX = 8
/** Groups whose consumers are asked in one look. */
const INSPECTED_MAX = 3
const INSPECT_EVERY_MS = 12_000

interface Inspected {
  readonly atMs: number
  readonly track: QueueTrack
  readonly inspection: Inspection
  /** By name of the broker, because the queue that waits longest changes. */
  readonly limits: ReadonlyMap<string, readonly RateLimitStatus[]>
}

export class LateGroups {
  readonly #admin: AdminClient
  readonly #brokerOf: (brokerName: string) => BrokerAddress | undefined
  /** When the age of a group's next message was last asked for. */
  readonly #confirmedAtMs = new Map<string, number>()
  readonly #inspected = new Map<string, Inspected>()
  readonly #late = new Set<string>()
  /** Groups about whose messages the user may not ask. */
  readonly #denied = new Set<string>()
  readonly #lateMs: number

  /** @param lateMs how far behind a group needs attention */
  constructor(
    admin: AdminClient,
    brokerOf: (brokerName: string) => BrokerAddress | undefined,
    lateMs: number,
  ) {
    this.#admin = admin
    this.#brokerOf = brokerOf
    this.#lateMs = lateMs
  }

  isLate(group: string): boolean {
    return this.#late.has(group)
  }

  isDenied(group: string): boolean {
    return this.#denied.has(group)
  }

  /** Asks the next questions about these groups. Never rejects: what failed is asked again. */
  async look(groups: readonly GroupTrack[], atMs: number): Promise<void> {
    this.#forgetGone(groups)
    await this.#confirm(groups, atMs)
    for (const group of groups) this.#judge(group, systemClock())
    await this.#inspect(groups, atMs)
  }

  /** Whether a lagging group has turned out to keep its offsets in the consumers. */
  isBroadcast(group: string): boolean {
    return this.#inspected.get(group)?.inspection.isBroadcast === true
  }

  factsOf(group: GroupTrack, atMs: number): GroupFacts | undefined {
    const worst = group.worstQueue(atMs)
    const behindMs = worst?.confirmedBehindMs(atMs)
    if (worst === undefined || behindMs === undefined) return undefined
    const inspected = this.#inspected.get(group.name)
    return {
      group: group.name,
      atMs,
      queue: worst.progress,
      behindMs,
      unmovedMs: worst.unmovedMs(atMs),
      hasMoved: worst.hasMoved,
      waitingCount: group.waitingCount,
      pace: group.pace,
      deliveredPerSecond: group.deliveredPerSecond,
      inspection:
        inspected !== undefined && isSame(inspected.track.progress, worst.progress)
          ? inspected.inspection
          : undefined,
      topicInspection:
        inspected?.track.progress.topic === worst.progress.topic ? inspected.inspection : undefined,
    }
  }

  #forgetGone(groups: readonly GroupTrack[]): void {
    const names = new Set(groups.map(({ name }) => name))
    for (const table of [this.#confirmedAtMs, this.#inspected, this.#late, this.#denied]) {
      for (const name of table.keys()) if (!names.has(name)) table.delete(name)
    }
  }

  async #confirm(groups: readonly GroupTrack[], atMs: number): Promise<void> {
    const due = groups.filter((group) => {
      const most = group.worstQueue(atMs)?.behindMsMax(atMs) ?? 0
      const askedAtMs = this.#confirmedAtMs.get(group.name) ?? 0
      return most > this.#confirmFromMs && atMs - askedAtMs > CONFIRM_EVERY_MS
    })
    // Groups that were never asked about come first, so that each gets its turn.
    due.sort((left, right) => {
      const [leftMs = 0, rightMs = 0] = [left, right].map(({ name }) =>
        this.#confirmedAtMs.get(name),
      )
      return leftMs - rightMs || right.waitingCount - left.waitingCount
    })
    await Promise.all(due.slice(0, CONFIRMED_MAX).map((group) => this.#confirmGroup(group, atMs)))
  }

  async #confirmGroup(group: GroupTrack, atMs: number): Promise<void> {
    this.#confirmedAtMs.set(group.name, atMs)
    const lagging = group.queues.filter((queue) => queue.behindMsMax(atMs) > this.#confirmFromMs)
    lagging.sort((left, right) => right.behindMsMax(atMs) - left.behindMsMax(atMs))
    const parts = partsOf(lagging).slice(0, PARTS_MAX)
    const failures = await Promise.all(parts.map((part) => this.#confirmPart(group, part)))
    const isDenied = failures.some((error) => isRefusal(error, ResponseCode.NO_PERMISSION))
    if (isDenied) this.#denied.add(group.name)
    else this.#denied.delete(group.name)
  }

  get #confirmFromMs(): number {
    return Math.min(KEEPS_UP_MS, this.#lateMs)
  }

  /** @returns why it failed */
  async #confirmPart(group: GroupTrack, { brokerName, topic }: GroupPart): Promise<unknown> {
    const broker = this.#brokerOf(brokerName)
    if (broker === undefined) return undefined
    try {
      await confirmAges(this.#admin, broker, group, topic)
      return undefined
    } catch (error) {
      // A broker that does not answer is a finding of its own. The next turn asks again.
      return error
    }
  }

  #judge(group: GroupTrack, atMs: number): void {
    const behindMs = group.worstQueue(atMs)?.confirmedBehindMs(atMs)
    if (behindMs === undefined) {
      if (group.waitingCount === 0) this.#late.delete(group.name)
    } else if (behindMs >= this.#lateMs) this.#late.add(group.name)
    else if (behindMs < this.#lateMs / 2) this.#late.delete(group.name)
  }

  async #inspect(groups: readonly GroupTrack[], atMs: number): Promise<void> {
    const due = groups.filter(({ name }) => {
      return (
        this.#late.has(name) && atMs - (this.#inspected.get(name)?.atMs ?? 0) > INSPECT_EVERY_MS
      )
    })
    due.sort((left, right) => {
      const [leftMs = 0, rightMs = 0] = [left, right].map(
        ({ name }) => this.#inspected.get(name)?.atMs,
      )
      return leftMs - rightMs || right.waitingCount - left.waitingCount
    })
    await Promise.all(due.slice(0, INSPECTED_MAX).map((group) => this.#inspectGroup(group, atMs)))
  }

  async #inspectGroup(group: GroupTrack, atMs: number): Promise<void> {
    const track = group.worstQueue(atMs)
    if (track === undefined) return
    const names = new Set(group.queues.map(({ progress }) => progress.brokerName))
    const brokers = [...names].flatMap((name) => this.#brokerOf(name) ?? [])
    try {
      const [members, settings, limitsNow] = await Promise.all([
        groupMembers(this.#admin, brokers, group.name),
        this.#settings(group.name, track),
        this.#limits(group.name, track),
      ])
      const { brokerName } = track.progress
      const limits = new Map(this.#inspected.get(group.name)?.limits)
      const limitedBy = delayingLimit(limits.get(brokerName) ?? [], limitsNow)
      limits.set(brokerName, limitsNow)
      const inspection = inspectionOf(members, track.progress, { ...settings, limitedBy })
      this.#inspected.set(group.name, { atMs, track, inspection, limits })
    } catch {
      // Without facts, there is no cause to name. The next turn asks again.
      this.#inspected.delete(group.name)
    }
  }

  async #limits(group: string, { progress: { brokerName, topic } }: QueueTrack) {
    const broker = this.#brokerOf(brokerName)
    return broker === undefined ? [] : consumeLimits(this.#admin, broker, { group, topic })
  }

  async #settings(group: string, { progress }: QueueTrack) {
    const broker = this.#brokerOf(progress.brokerName)
    if (broker === undefined) return { isEnabled: true, isReadable: true }
    const [own, topic] = await Promise.all([
      groupConfig(this.#admin, broker, group),
      this.#admin.topics.config(broker, progress.topic),
    ])
    const permission = topic?.perm ?? PERMISSION.READ
    return {
      isEnabled: own?.consumeEnable !== false,
      isReadable: (permission & PERMISSION.READ) !== 0,
      readQueueCount: topic?.readQueueNums,
    }
  }
}
