/**
 * Long polling: requests that found no message wait in one line for each group and topic, and are
 * served in the order of their arrival (PopLongPollingService).
 */
import { ALL_QUEUES } from '../../protocol/pop/pop-headers.ts'
import { RetryKind, storedTopicOf } from '../../protocol/pop/retry-topics.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from '../base/broker-error.ts'
import { offsetKeyOf } from '../offsets/consumer-offsets.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { deadlineAfter } from '../pull/pull-holder.ts'
import type { PopSelection } from './pop-operations.ts'

/** Most waiting requests of a broker (`maxPopPollingSize`). */
const WEIGHT_MAX = 100_000
/** A request counts once more for so many characters of its filter. */
const CHARACTERS_PER_WEIGHT = 256
const WAIT_MS_MAX = 60 * 60 * 1000

export interface Waiter {
  readonly selection: PopSelection
  /** Whether it takes messages. If it finds none, later ones for its queues find none either. */
  readonly isTaker: boolean
  /** Looks for messages. @returns true when the request is settled */
  serve(): boolean
  /** Settles the request without messages. */
  expire(): void
  fail(error: unknown): void
}

interface Line {
  readonly key: string
  /** The topic and its retry topics. */
  readonly storedTopics: readonly string[]
  /** With the deadline of each. */
  readonly waiters: Map<Waiter, Deadline>
  readonly countByQueue: Map<number, number>
}

/** Requests whose waits end together share a timer. */
interface Deadline {
  readonly timer: NodeJS.Timeout
  readonly waiters: Set<Waiter>
}

export class PopHolder {
  readonly #config: Pick<BrokerConfig, 'popPollingSize'>
  /** By `topic@group`. */
  readonly #lines = new Map<string, Line>()
  readonly #byStoredTopic = new Map<string, Set<Line>>()
  readonly #deadlines = new Map<number, Deadline>()
  #weight = 0

  constructor(config: Pick<BrokerConfig, 'popPollingSize'>) {
    this.#config = config
  }

  get isEmpty(): boolean {
    return this.#lines.size === 0
  }

  /** Number of requests that wait with this group, topic and queue id. */
  countOf(selection: Pick<PopSelection, 'group' | 'topic' | 'queueId'>): number {
    return this.#lineOf(selection)?.countByQueue.get(queueOf(selection)) ?? 0
  }

  /** @throws {BrokerError} POLLING_FULL */
  park(waiter: Waiter, waitMs: number): void {
    const { selection } = waiter
    const count = this.countOf(selection)
    if (count >= this.#config.popPollingSize) {
      throw full(`${count} requests of the group wait for this queue (popPollingSize)`)
    }
    if (this.#weight + weightOf(selection) > WEIGHT_MAX) throw full('too many requests wait')
    const line = this.#lineOf(selection) ?? this.#openLine(selection)
    const deadline = this.#deadlineAt(deadlineAfter(Math.min(waitMs, WAIT_MS_MAX)))
    deadline.waiters.add(waiter)
    line.waiters.set(waiter, deadline)
    line.countByQueue.set(queueOf(selection), count + 1)
    this.#weight += weightOf(selection)
  }

  /** @returns false when the request does not wait here */
  unpark(waiter: Waiter): boolean {
    const { selection } = waiter
    const line = this.#lineOf(selection)
    const deadline = line?.waiters.get(waiter)
    if (line === undefined || deadline === undefined) return false
    // The timer stays: the consumer's next request usually has the same deadline.
    deadline.waiters.delete(waiter)
    line.waiters.delete(waiter)
    line.countByQueue.set(queueOf(selection), line.countByQueue.get(queueOf(selection))! - 1)
    this.#weight -= weightOf(selection)
    if (line.waiters.size === 0) this.#closeLine(line)
    return true
  }

  /** Serves the requests that read a topic, which may have new messages or may have changed. */
  wakeTopic(storedTopic: string): void {
    for (const line of this.#byStoredTopic.get(storedTopic) ?? []) this.#wake(line)
  }

  wakeGroup(group: string, topic: string): void {
    const line = this.#lineOf({ group, topic })
    if (line !== undefined) this.#wake(line)
  }

  close(error: BrokerError): void {
    for (const { timer, waiters } of this.#deadlines.values()) {
      clearTimeout(timer)
      for (const waiter of waiters) if (this.unpark(waiter)) waiter.fail(error)
    }
    this.#deadlines.clear()
  }

  #wake(line: Line): void {
    const drained = new Set<number>()
    for (const waiter of line.waiters.keys()) {
      const queueId = queueOf(waiter.selection)
      if (drained.has(queueId)) continue
      if (waiter.serve()) this.unpark(waiter)
      else if (waiter.isTaker) drained.add(queueId)
      if (drained.has(ALL_QUEUES)) return
    }
  }

  #lineOf({ group, topic }: Pick<PopSelection, 'group' | 'topic'>): Line | undefined {
    return this.#lines.get(offsetKeyOf(topic, group))
  }

  #openLine({ group, topic }: PopSelection): Line {
    const line: Line = {
      key: offsetKeyOf(topic, group),
      storedTopics: Object.values(RetryKind).map((kind) => storedTopicOf(topic, group, kind)),
      waiters: new Map(),
      countByQueue: new Map(),
    }
    this.#lines.set(line.key, line)
    for (const name of line.storedTopics) {
      this.#byStoredTopic.set(name, (this.#byStoredTopic.get(name) ?? new Set<Line>()).add(line))
    }
    return line
  }

  #closeLine(line: Line): void {
    this.#lines.delete(line.key)
    for (const name of line.storedTopics) {
      const lines = this.#byStoredTopic.get(name)
      lines?.delete(line)
      if (lines?.size === 0) this.#byStoredTopic.delete(name)
    }
  }

  #deadlineAt(atMs: number): Deadline {
    const known = this.#deadlines.get(atMs)
    if (known !== undefined) return known
    const waiters = new Set<Waiter>()
    const expire = () => {
      this.#deadlines.delete(atMs)
      for (const waiter of waiters) if (this.unpark(waiter)) waiter.expire()
    }
    const deadline = {
      timer: setTimeout(expire, Math.max(0, atMs - performance.now())).unref(),
      waiters,
    }
    this.#deadlines.set(atMs, deadline)
    return deadline
  }
}

function queueOf({ queueId }: Pick<PopSelection, 'queueId'>): number {
  return Math.max(ALL_QUEUES, queueId)
}

function weightOf({ filter }: PopSelection): number {
  return 1 + Math.floor((filter?.expression.length ?? 0) / CHARACTERS_PER_WEIGHT)
}

function full(why: string): BrokerError {
  return new BrokerError(ResponseCode.POLLING_FULL, `the request cannot wait for messages: ${why}`)
}
