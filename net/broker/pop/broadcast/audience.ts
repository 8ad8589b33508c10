/** The members of a broadcasting group that consume one topic. */
import { performance } from '../../../../engine/base/real-timers.ts'
import type { Store } from '../../../../workers/store/store.ts'
import { RetryKind } from '../../../protocol/pop/retry-topics.ts'
import { type ConsumerOffsets, offsetKeyOf } from '../../offsets/consumer-offsets.ts'
import type { GroupTopics } from '../../offsets/group-topics.ts'
import { readerNameOf } from '../../subscriptions/reader-name.ts'
import type { TopicConfigs } from '../../topics/topic-configs.ts'
import type { TopicDeletions } from '../../topics/topic-deletions.ts'
import type { PopQueue } from '../pop-queue.ts'
import type { MemberQueueName, PopQueues } from '../pop-queues.ts'
import { SlowestMember } from './slowest-member.ts'

/** After a reset, new members start at its offsets for this long: a fleet starts one by one. */
const SHARED_START_MS = 60_000
/** Longer than the wait of a receive, and than the time between heartbeats or renewals. */
export const SILENCE_MS = 90_000
const QUEUES_PER_WEIGHT = 4

export interface AudienceParts {
  readonly store: Pick<Store, 'maxQueueOffset'>
  readonly offsets: ConsumerOffsets
  readonly groupTopics: Pick<GroupTopics, 'noteUse' | 'startOf'>
  readonly topics: Pick<TopicConfigs, 'find'>
  readonly deletions: Pick<TopicDeletions, 'isPending'>
  readonly queues: PopQueues
}

/** The slowest member's queues, and for how long they are that if no queue changes. */
interface Slowest {
  /** By queue id. */
  readonly queues: ReadonlyMap<number, PopQueue>
  readonly connected: readonly string[] | undefined
  readonly queueCount: number
  /** Then a member may have become silent. */
  readonly untilMs: number
}

/** All times are by `performance.now()`. */
export class Audience {
  readonly group: string
  readonly topic: string
  readonly #parts: AudienceParts
  /** When each member last called, by its client id. */
  readonly #seenMs = new Map<string, number>()
  /** Members that have registered with the broker. One that no longer is has left. */
  readonly #registered = new Set<string>()
  /** The ids of the group's clients, as last published. */
  #connected: readonly string[] | undefined
  /** The members that have registered since. */
  readonly #arrived = new Set<string>()
  /** By queue id. */
  readonly #sharedStarts = new Map<number, number>()
  #sharedUntilMs = 0
  /** No member has last called before this time. */
  #oldestMs = Number.NEGATIVE_INFINITY
  #slowest: Slowest | undefined

  constructor(parts: AudienceParts, group: string, topic: string) {
    this.#parts = parts
    this.group = group
    this.topic = topic
  }

  get size(): number {
    return this.#seenMs.size
  }

  /** How many members each counts as. Its memory grows with the queues of the topic. */
  get weight(): number {
    return Math.max(1, Math.ceil(this.#queueCount / QUEUES_PER_WEIGHT))
  }

  get isOver(): boolean {
    return this.size === 0 && performance.now() >= this.#sharedUntilMs
  }

  /** Notes a call. @returns false for an unknown member */
  touch(member: string): boolean {
    const seenMs = this.#seenMs.get(member)
    if (seenMs === undefined) return false
    const nowMs = performance.now()
    if (seenMs < nowMs - SILENCE_MS) this.#slowest = undefined
    this.#seenMs.set(member, nowMs)
    return true
  }

  /** Adds a member whose queues were restored. */
  resume(member: string): void {
    this.#seenMs.set(member, performance.now())
    if (this.#queueCount === 0) this.#startOver(member)
  }

  /** Adds a member that gets the messages from now on. */
  add(member: string): void {
    if (performance.now() >= this.#sharedUntilMs) this.#sharedStarts.clear()
    const { groupTopics, offsets, store } = this.#parts
    const key = offsetKeyOf(this.topic, this.group)
    const committed = offsets.queuesOf(this.group, this.topic)
    // The group has begun on another shard, so its members have missed what came here since.
    const isLate = this.size === 0 && committed.size === 0
    this.resume(member)
    for (let queueId = 0; queueId < this.#queueCount; queueId += 1) {
      const end = store.maxQueueOffset(this.topic, queueId)
      const start = isLate ? (groupTopics.startOf(key, queueId) ?? end) : end
      if (start < end && !this.#sharedStarts.has(queueId)) this.shareStart(queueId, start)
      this.#move(member, queueId, Math.min(end, this.#sharedStarts.get(queueId) ?? end))
    }
    groupTopics.noteUse(key)
  }

  noteRegistered(member: string): void {
    if (!this.#registered.has(member)) this.#slowest = undefined
    this.#registered.add(member)
    this.#arrived.add(member)
  }

  /** Makes the members that appear in the next minute start at this offset. */
  shareStart(queueId: number, offset: number): void {
    if (performance.now() >= this.#sharedUntilMs) this.#sharedStarts.clear()
    this.#sharedStarts.set(queueId, offset)
    this.#sharedUntilMs = performance.now() + SHARED_START_MS
  }

  /** Moves all members to where the group was reset. Call it before a member reads. */
  applyResets(): void {
    const { group, topic } = this
    const { resets } = this.#parts.offsets
    if (!resets.concerns(topic)) return
    for (let queueId = 0; queueId < this.#queueCount; queueId += 1) {
      const reset = resets.get(group, topic, queueId)
      if (reset === undefined) continue
      resets.remove(group, topic, queueId)
      const offset = Math.min(reset.offset, this.#parts.store.maxQueueOffset(topic, queueId))
      this.shareStart(queueId, offset)
      for (const member of this.#seenMs.keys()) this.#move(member, queueId, offset)
    }
  }

  /** The members continue with the first message of the next topic of this name. */
  onTopicDeleted(): void {
    this.#sharedStarts.clear()
    for (const member of this.#seenMs.keys()) this.#startOver(member)
  }

  /** Forgets the members that have not called after a time. */
  expire(untilMs: number): void {
    if (untilMs < this.#oldestMs) return
    this.#oldestMs = performance.now()
    for (const [member, seenMs] of this.#seenMs) {
      if (seenMs > untilMs) {
        this.#oldestMs = Math.min(this.#oldestMs, seenMs)
        continue
      }
      this.#seenMs.delete(member)
      this.#registered.delete(member)
      this.#forgetQueues(member)
    }
  }

  /**
   * Gives the group, in each queue, the progress of its slowest member that is still there.
   * @param connected the ids of the clients that are registered now
   */
  publish(connected: readonly string[] | undefined): void {
    this.#connected = connected
    this.#arrived.clear()
    const { group, topic } = this
    const { offsets } = this.#parts
    const slowest = this.#slowestQueues(connected)
    const key = offsetKeyOf(topic, group)
    for (let queueId = 0; queueId < this.#queueCount; queueId += 1) {
      const queue = slowest.get(queueId)
      offsets.popped.discard(key, queueId)
      if (queue === undefined || offsets.isReset(group, topic, queueId)) continue
      const progress = new SlowestMember(key, queue)
      offsets.popped.attach(progress)
      if (offsets.get(group, topic, queueId) === progress.committedOffset) continue
      offsets.commitPopped(progress)
    }
  }

  /** At a stop, all clients have just been disconnected, so those from before count. */
  publishAtStop(): void {
    this.publish([...(this.#connected ?? []), ...this.#arrived])
  }

  /** The group keeps its committed offsets. */
  close(): void {
    this.#parts.offsets.popped.discard(offsetKeyOf(this.topic, this.group))
    this.expire(Number.POSITIVE_INFINITY)
  }

  /** 0 while the topic does not exist. */
  get #queueCount(): number {
    const { deletions, topics } = this.#parts
    if (deletions.isPending(this.topic)) return 0
    return topics.find(this.topic)?.config.readQueueNums ?? 0
  }

  #slowestQueues(connected: readonly string[] | undefined): ReadonlyMap<number, PopQueue> {
    const known = this.#slowest
    const isCurrent =
      known !== undefined &&
      known.connected === connected &&
      known.queueCount === this.#queueCount &&
      known.untilMs >= performance.now() &&
      !this.#parts.queues.changedGroups.has(this.group)
    this.#slowest = isCurrent ? known : this.#findSlowest(connected)
    return this.#slowest.queues
  }

  #findSlowest(connected: readonly string[] | undefined): Slowest {
    const sinceMs = performance.now() - SILENCE_MS
    const present = new Set(connected)
    let untilMs = Number.POSITIVE_INFINITY
    const slowest = new Map<number, PopQueue>()
    const consumedOf = (queue: PopQueue): number => queue.nextOffset - queue.inFlightCount
    for (const [member, seenMs] of this.#seenMs) {
      if (seenMs < sinceMs || (this.#registered.has(member) && !present.has(member))) continue
      untilMs = Math.min(untilMs, seenMs + SILENCE_MS)
      for (const queue of this.#queuesOf(member)) {
        const other = slowest.get(queue.queueId)
        if (other === undefined || consumedOf(queue) < consumedOf(other)) {
          slowest.set(queue.queueId, queue)
        }
      }
    }
    return { queues: slowest, connected, queueCount: this.#queueCount, untilMs }
  }

  /** Opens those that were created after the member, and that it has not read yet. */
  #queuesOf(member: string): PopQueue[] {
    const { queues } = this.#parts
    const known = [...queues.of({ group: this.group, member }, this.topic)]
    const length = this.#queueCount
    if (known.length >= length) return known
    return Array.from({ length }, (_, id) => queues.open(this.#nameOf(member, id), 'first'))
  }

  /** One queue is enough to be remembered: a known member starts others at their first message. */
  #startOver(member: string): void {
    this.#forgetQueues(member)
    this.#move(member, 0, 0)
  }

  #forgetQueues(member: string): void {
    const reader = readerNameOf({ group: this.group, member })
    this.#parts.offsets.removeMember(offsetKeyOf(this.topic, reader))
  }

  #move(member: string, queueId: number, offset: number): void {
    this.#parts.queues.moveMember(this.#nameOf(member, queueId), offset)
  }

  #nameOf(member: string, queueId: number): MemberQueueName {
    return { group: this.group, member, topic: this.topic, retryKind: RetryKind.NONE, queueId }
  }
}
