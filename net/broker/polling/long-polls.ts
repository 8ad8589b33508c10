/**
 * Long polling: every pull, pop, notification and gRPC receive that waits, with one set of rules
 * for their limits and for all that ends a wait (PullRequestHoldService, PopLongPollingService).
 *
 * Parking and waking take constant time. Lines, deadlines and the list of a connection outlast
 * their requests, because the consumer's next one usually needs them again.
 */
import { getHeapStatistics } from 'node:v8'
import { LinkedList, unlink } from '../../../engine/base/linked-list.ts'
import { clearTimeout, performance, setTimeout } from '../../../engine/base/real-timers.ts'
import type { QueueListener, QueueTail } from '../../../workers/store/store.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Peer } from '../../remoting/peer.ts'
import { AccessError, type AccessGuard } from '../access/access-guard.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import { isAffected } from '../base/connection-state.ts'
import { needsToConsume } from '../base/permissions.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import { Lines, PULLS } from './lines.ts'
import { NewMessages, type PolledStore } from './new-messages.ts'
import type { Line, Poll } from './poll.ts'

/** So many requests expire or look again in one tick. Then other requests have their turn. */
const TURN_COUNT_MAX = 500
const BYTES_MAX = getHeapStatistics().heap_size_limit / 4

export interface LongPollsParts {
  readonly config: Pick<BrokerConfig, 'waitingPullsPerConnectionMax' | 'popPollingSize'>
  readonly store: PolledStore & { listen(listener: QueueListener): unknown }
  readonly groups: Pick<SubscriptionGroups, 'get' | 'onChange'>
  readonly guard: Pick<AccessGuard, 'recheck'>
}

export class LongPolls implements Capability, QueueListener {
  /** Number of waiting requests. */
  count = 0
  readonly #parts: LongPollsParts
  readonly lines: Lines
  readonly #messages: NewMessages
  /** Lines that were empty at some time in this second. */
  readonly #emptied = new Set<Line>()
  readonly #byConnection = new WeakMap<Peer, LinkedList<Poll>>()
  readonly #byDeadline = new Map<number, LinkedList<Poll>>()
  /** Requests that look again after others had their turn. */
  readonly #stale = new Set<Poll>()
  #bytes = 0
  #timer: NodeJS.Timeout | undefined
  /** When the timer fires. Nothing is due before. */
  #wakeMs = Number.POSITIVE_INFINITY

  constructor(parts: LongPollsParts) {
    this.#parts = parts
    this.#messages = new NewMessages(parts.store)
    this.lines = new Lines(this.#messages)
    parts.store.listen(this)
    parts.store.light?.listen({
      onReadable: (name) => this.lines.wakeAll(name),
      onReset: () => this.onSettingsChange(),
    })
    parts.groups.onChange((groups) => this.#onGroupsChange(groups))
  }

  /**
   * Lets a request wait, or keep waiting.
   * @param deadlineMs from `deadlineAfter`
   * @throws {BrokerError} over a limit: POLLING_FULL for a pop, SYSTEM_BUSY for a pull
   */
  park(poll: Poll, deadlineMs: number): void {
    if (poll.line === undefined) this.#add(poll)
    else if (deadlineMs === poll.deadlineMs) return
    else unlink(poll.deadlineLink)
    poll.deadlineMs = deadlineMs
    poll.deadlineLink = listOf(this.#byDeadline, deadlineMs).add(poll)
    this.#wakeBy(deadlineMs)
  }

  /** @returns false when the request does not wait */
  remove(poll: Poll): boolean {
    const { line } = poll
    if (line === undefined) return false
    poll.line = undefined
    unlink(poll.lineLink)
    unlink(poll.connectionLink)
    poll.turn?.leave()
    unlink(poll.deadlineLink)
    if (line.polls.size === 0) this.#emptied.add(line)
    if (this.#stale.size > 0) this.#stale.delete(poll)
    this.count -= 1
    this.#bytes -= poll.heapBytes
    return true
  }

  /** Lets the requests of a group look again, after a reset of its offsets. */
  releaseGroup(group: string, topic: string): void {
    for (const poll of this.lines.polls(topic)) {
      if (poll.group !== group) continue
      if (poll.line?.isOfMember === true) this.lines.wake(poll.line)
      else poll.look()
    }
  }

  /** Ends the pops of a member whose filters have changed: they would skip messages it wants. */
  endPops(connection: Peer, group: string, topics: readonly string[]): void {
    const ended = new Set(topics)
    for (const poll of [...(this.#byConnection.get(connection) ?? [])]) {
      const isEnded = poll.isPop && poll.group === group && ended.has(poll.topic)
      if (isEnded && this.remove(poll)) poll.expire()
    }
  }

  /** Wakes the pops that read a topic: those of one group, or all. */
  wakePops(storedTopic: string, group?: string): void {
    for (const line of this.lines.reading(storedTopic, group)) {
      if (line.group !== PULLS) this.lines.wake(line)
    }
  }

  /** Wakes the requests that wait for queues with new messages. */
  serve(tails: readonly QueueTail[]): void {
    if (this.count > 0) this.lines.wakeReaders(tails)
    this.#parts.store.light?.announce()
  }

  onReput(): void {
    const { unbuilt } = this.#messages
    if (unbuilt.size === 0) return
    const tails = [...unbuilt]
    unbuilt.clear()
    this.serve(tails)
  }

  /** A pull may wait at an offset that its queue no longer has. */
  onQueuesDeleted(): void {
    for (const poll of this.lines.polls()) if (!poll.isPop) this.#lookSoon(poll)
  }

  onTopicChange(topic: string, isDeleted: boolean): void {
    for (const poll of this.lines.polls(topic)) {
      if (!isDeleted || poll.topic !== topic) this.#lookSoon(poll)
      else this.#reject(poll, ResponseCode.TOPIC_NOT_EXIST, `topic ${topic} was deleted`)
    }
  }

  onSettingsChange(): void {
    for (const poll of this.lines.polls()) this.#lookSoon(poll)
  }

  onAccessChange(userName: string | undefined): void {
    for (const poll of this.lines.polls()) {
      if (!isAffected(poll, userName)) continue
      const needs = needsToConsume(poll.group, [poll.topic])
      const rejection = this.#parts.guard.recheck(poll, poll.code, needs)
      if (rejection !== undefined && this.remove(poll)) poll.fail(new AccessError(rejection))
    }
  }

  onConnectionClosed(connection: Peer): void {
    for (const poll of this.#byConnection.get(connection) ?? []) poll.cancel()
  }

  everySecond(): void {
    for (const line of this.#emptied) if (line.polls.size === 0) this.lines.delete(line)
    this.#emptied.clear()
  }

  close(): void {
    for (const poll of this.lines.polls()) {
      this.#reject(poll, ResponseCode.SERVICE_NOT_AVAILABLE, 'the broker is shutting down')
    }
    clearTimeout(this.#timer)
  }

  #add(poll: Poll): void {
    const { popPollingSize, waitingPullsPerConnectionMax } = this.#parts.config
    const ofConnection = listOf(this.#byConnection, poll.connection)
    if (ofConnection.size >= waitingPullsPerConnectionMax) {
      const why = 'requests of this connection are waiting (waitingPullsPerConnectionMax)'
      throw full(poll, `${ofConnection.size} ${why}`)
    }
    if (this.#bytes + poll.heapBytes > BYTES_MAX) {
      throw full(poll, `${this.count} requests take a quarter of the heap (--max-old-space-size)`)
    }
    const line = this.lines.of(poll)
    if (poll.isPop && line.polls.size >= popPollingSize) {
      this.#emptied.add(line)
      throw full(poll, `${line.polls.size} of the group wait for this queue (popPollingSize)`)
    }
    poll.line = line
    poll.lineLink = line.polls.add(poll)
    poll.connectionLink = ofConnection.add(poll)
    this.count += 1
    this.#bytes += poll.heapBytes
  }

  /** The request of a deleted group must not look again: that could create the group anew. */
  #onGroupsChange(groups: ReadonlySet<string>): void {
    for (const poll of this.lines.polls()) {
      const { group } = poll
      if (!groups.has(group)) continue
      if (this.#parts.groups.get(group) !== undefined) this.#lookSoon(poll)
      else
        this.#reject(poll, ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST, `group ${group} was deleted`)
    }
  }

  #lookSoon(poll: Poll): void {
    this.#stale.add(poll)
    this.#wakeBy(0)
  }

  #reject(poll: Poll, code: number, remark: string): void {
    this.remove(poll)
    poll.fail(new BrokerError(code, remark))
  }

  #wakeBy(atMs: number): void {
    if (atMs >= this.#wakeMs) return
    clearTimeout(this.#timer)
    this.#wakeMs = atMs
    const waitMs = Math.max(0, Math.ceil(atMs - performance.now()))
    this.#timer = setTimeout(() => this.#takeTurn(), waitMs).unref()
  }

  /** Serves the requests that are stale or due, and sleeps until the next ones are. */
  #takeTurn(): void {
    this.#wakeMs = Number.POSITIVE_INFINITY
    let countLeft = TURN_COUNT_MAX
    for (const poll of this.#stale) {
      if (countLeft-- === 0) return this.#wakeBy(0)
      this.#stale.delete(poll)
      poll.look()
    }
    const nowMs = performance.now()
    let nextMs = Number.POSITIVE_INFINITY
    for (const [deadlineMs, polls] of this.#byDeadline) {
      if (deadlineMs > nowMs) {
        nextMs = Math.min(nextMs, deadlineMs)
        continue
      }
      for (let poll = polls.first; poll !== undefined; poll = polls.first) {
        if (countLeft-- === 0) return this.#wakeBy(0)
        this.remove(poll)
        poll.expire()
      }
      this.#byDeadline.delete(deadlineMs)
    }
    this.#wakeBy(nextMs)
  }
}

function listOf<Key>(
  lists: {
    get(key: Key): LinkedList<Poll> | undefined
    set(key: Key, polls: LinkedList<Poll>): unknown
  },
  key: Key,
): LinkedList<Poll> {
  let polls = lists.get(key)
  if (polls === undefined) {
    polls = new LinkedList()
    lists.set(key, polls)
  }
  return polls
}

function full({ isPop }: Poll, why: string): BrokerError {
  const code = isPop ? ResponseCode.POLLING_FULL : ResponseCode.SYSTEM_BUSY
  return new BrokerError(code, `the request cannot wait for messages: ${why}`)
}
