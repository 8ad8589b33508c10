/** Finds the lines in which requests wait by the topics that they read. */

import { LinkedList } from '../../../engine/base/linked-list.ts'
import type { QueueTail } from '../../../workers/store/store.ts'
import { ALL_QUEUES } from '../../protocol/pop/pop-headers.ts'
import { RetryKind, storedTopicOf } from '../../protocol/pop/retry-topics.ts'
import { isMemberName, readerNameOf } from '../subscriptions/reader-name.ts'
import { FanOut } from './fan-out.ts'
import type { NewMessages } from './new-messages.ts'
import { type Line, type Poll, wake } from './poll.ts'

/** The group of the lines that the pulls of all groups share. */
export const PULLS = ''

/** The lines of one topic and group. Those of pops are also listed under their retry topics. */
interface GroupLines {
  readonly topic: string
  readonly byQueue: Map<number, Line>
}

export class Lines {
  /** By stored topic and group. */
  readonly #topics = new Map<string, Map<string, GroupLines>>()
  readonly #fanOut = new FanOut()
  #writeCount = 0
  #isWaking = false
  readonly #messages: NewMessages
  readonly #offerToPull = (pull: Poll): boolean => pull.skips(this.#messages) || pull.look()

  constructor(messages: NewMessages) {
    this.#messages = messages
  }

  /** The number of the write whose readers are being woken; undefined at any other time. */
  get wakingWrite(): number | undefined {
    return this.#isWaking ? this.#writeCount : undefined
  }

  /** The line of a request. It is made if there is none. */
  of(poll: Poll): Line {
    const { topic, queueId } = poll
    const group = poll.isPop ? readerNameOf(poll) : PULLS
    const { byQueue } = this.#topics.get(topic)?.get(group) ?? this.#add(topic, group)
    let line = byQueue.get(queueId)
    if (line === undefined) {
      const isOfMember = poll.member !== undefined
      line = { topic, group, isOfMember, queueId, polls: new LinkedList(), lastWrite: 0 }
      byQueue.set(queueId, line)
    }
    return line
  }

  /** The lines that read a topic: those of one group, or all. */
  *reading(storedTopic: string, group?: string): Generator<Line> {
    const groups = this.#topics.get(storedTopic)
    for (const lines of group === undefined ? (groups?.values() ?? []) : [groups?.get(group)]) {
      if (lines !== undefined) yield* lines.byQueue.values()
    }
  }

  /** The requests that read a topic, or all. */
  *polls(storedTopic?: string): Generator<Poll> {
    for (const topic of storedTopic === undefined ? this.#topics.keys() : [storedTopic]) {
      for (const line of this.reading(topic)) {
        if (topic === (storedTopic ?? line.topic)) yield* line.polls
      }
    }
  }

  /** Wakes the requests that may want the new messages of these queues, once. */
  wakeReaders(tails: readonly QueueTail[]): void {
    this.#writeCount += 1
    this.#isWaking = true
    for (const tail of tails) {
      const { topic: storedTopic, queueId } = tail
      const groups = this.#topics.get(storedTopic)
      if (groups === undefined) continue
      this.#messages.turnTo(tail)
      for (const { topic, byQueue } of groups.values()) {
        if (topic === storedTopic) {
          this.#offer(byQueue.get(queueId))
          this.#offer(byQueue.get(ALL_QUEUES))
        } else for (const line of byQueue.values()) this.#wakeOnce(line)
      }
    }
    this.#isWaking = false
  }

  /** Wakes all requests that read a topic. */
  wakeAll(storedTopic: string): void {
    if (this.#topics.has(storedTopic)) for (const line of this.reading(storedTopic)) this.wake(line)
  }

  wake(line: Line): void {
    if (line.isOfMember) this.#fanOut.add(line)
    else wake(line)
  }

  delete({ topic, group, queueId }: Line): void {
    const { byQueue } = this.#topics.get(topic)!.get(group)!
    byQueue.delete(queueId)
    if (byQueue.size > 0) return
    for (const name of storedTopicsOf(topic, group)) {
      const groups = this.#topics.get(name)!
      groups.delete(group)
      if (groups.size === 0) this.#topics.delete(name)
    }
  }

  #add(topic: string, group: string): GroupLines {
    const lines: GroupLines = { topic, byQueue: new Map() }
    for (const name of storedTopicsOf(topic, group)) {
      this.#topics.set(name, (this.#topics.get(name) ?? new Map()).set(group, lines))
    }
    return lines
  }

  /** The pops of a line share their offsets. Members may be thousands, and look in their turns. */
  #offer(line: Line | undefined): void {
    const first = line?.polls.first
    if (line === undefined || first === undefined || line.lastWrite === this.#writeCount) return
    if (first.isPop) {
      if (line.isOfMember || !first.skips(this.#messages)) this.#wakeOnce(line)
    } else if (line.polls.size === 1) first.look()
    else line.polls.every(this.#offerToPull)
  }

  #wakeOnce(line: Line): void {
    if (line.lastWrite === this.#writeCount) return
    line.lastWrite = this.#writeCount
    this.wake(line)
  }
}

function storedTopicsOf(topic: string, group: string): string[] {
  if (group === PULLS || isMemberName(group)) return [topic]
  return Object.values(RetryKind).map((kind) => storedTopicOf(topic, group, kind))
}
